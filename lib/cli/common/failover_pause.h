// Waits out the short pause after a trusted failover (F9). The first client that reaches the new
// master begins that pause, so a command that tries only once would fail however late it comes.
#ifndef HOLDFAST_CLI_COMMON_FAILOVER_PAUSE_H_
#define HOLDFAST_CLI_COMMON_FAILOVER_PAUSE_H_

#include <chrono>
#include <functional>

#include "cli/common/context.h"
#include "holdfast/sync/client.h"

namespace holdfast::cli {

// After its pause or quarantine, a node needs a few more requests before it grants locks.
inline constexpr std::chrono::seconds kLongestOpening{2};

// Both wait for the client's first connections, and then for each node whose pause ends within
// 2 s. They report nothing, because the command's next request meets any problem that remains.
void AwaitFailoverPause(const BlockingClient& client);
void AwaitFailoverPause(CommandContext& context, const std::function<bool()>& is_interrupted);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_FAILOVER_PAUSE_H_
