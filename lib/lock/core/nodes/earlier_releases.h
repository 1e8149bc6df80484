// Finds out whether an earlier release of Holdfast uses a server. Its polling callers leave no
// mark, but the server has its scripts in the script cache (docs/protocol.md, Q3).
#ifndef HOLDFAST_LOCK_CORE_NODES_EARLIER_RELEASES_H_
#define HOLDFAST_LOCK_CORE_NODES_EARLIER_RELEASES_H_

#include <array>
#include <string_view>

#include "base/time.h"
#include "redis/core/errors.h"
#include "redis/core/reply.h"

namespace holdfast::core {

// The state of the check on one connection.
class EarlierReleaseCheck {
 public:
  // The script acquire of 1f7ebf5; acquire, acquire_all and share_acquire of 98848d2.
  static constexpr std::array<std::string_view, 6> kCommand = {
      "SCRIPT",
      "EXISTS",
      "c971a617ed40406868f43b6fd1fa821e589e6474",
      "6bee695dba84701064dc9c18e62d2e21d751b10f",
      "a32f84505629d37955d6d7490e10920298f37d2b",
      "90a2cc42e29339f27b660ed235d28db5ac36fe17"};

  // Returns whether kCommand should be sent now.
  bool TakeTurn(TimePoint now) {
    if (now < next_) return false;
    next_ = now + kInterval;
    return true;
  }

  // Returns whether an earlier release may use the server. A server that denies the command is
  // asked rarely, because it logs each refusal.
  bool Read(ReplyView reply) {
    if (reply.is_error() && IsDenial(reply.text())) next_ += kAfterDenial;
    bool found = reply.size() == 0;
    for (const ReplyView cached : reply) found = found || cached.integer() != 0;
    return found;
  }

 private:
  static constexpr milliseconds kInterval{1'000};
  static constexpr milliseconds kAfterDenial{60'000};

  TimePoint next_ = kLongAgo;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_EARLIER_RELEASES_H_
