// The headers that the tests of connections have in common.
#ifndef HOLDFAST_TESTS_NET_SUITE_H_
#define HOLDFAST_TESTS_NET_SUITE_H_

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <future>

#include "holdfast/command.h"
#include "holdfast/errors.h"
#include "holdfast/reply.h"
#include "holdfast/sync/client.h"
#include "net/async.h"
#include "net/clock.h"
#include "net/io_thread.h"
#include "net/loss_watch.h"
#include "net/poll_set.h"
#include "net/seat_harness.h"
#include "net/system.h"
#include "net/tls.h"
#include "net/tls_peer.h"
#include "redis/core/resp.h"
#include "support/clients.h"
#include "support/eventually.h"
#include "support/fake_node.h"
#include "support/googletest.h"
#include "support/scripted_peer.h"
#include "support/socket.h"
#include "support/status_matchers.h"
#include "support/temp_dir.h"

namespace holdfast::net {

// Whether the caller runs on the strand.
inline bool IsOnStrand(const asio::any_io_executor& strand) {
  if (const auto* on_io = TargetOf<IoStrand>(strand)) return on_io->running_in_this_thread();
  const auto* on_any = TargetOf<AnyStrand>(strand);
  return on_any != nullptr && on_any->running_in_this_thread();
}

}  // namespace holdfast::net

#endif  // HOLDFAST_TESTS_NET_SUITE_H_
