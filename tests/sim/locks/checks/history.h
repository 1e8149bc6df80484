// What the holders of one name did, and whether one simple lock could have done the same
// (linearizability; Herlihy and Wing 1990, the search as by Wing and Gong 1993). A second opinion
// beside Beliefs and Tokens, which watch while things happen.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_CHECKS_HISTORY_H_
#define HOLDFAST_TESTS_SIM_LOCKS_CHECKS_HISTORY_H_

#include "base/time.h"
#include "support/standard.h"

namespace holdfast::core {

class History {
 public:
  // Histories with more holds pass unchecked, because overlapping holds make the search slow.
  static constexpr std::size_t kMostHolds = 16;

  // Records a lock requested at `asked` and acquired at `got`, with `token` (0: none). Returns an
  // index for End.
  std::size_t Begin(TimePoint asked, TimePoint got, std::int64_t token);

  // `when` is the earliest end of the hold: the release begins or the lease expires. A later call
  // overrides an earlier call.
  void End(std::size_t hold, TimePoint when) { holds_[hold].ended = when; }

  // Returns the violation, or "". The reference lock is free or held, and its tokens increase.
  std::string Check() const;

  std::size_t size() const { return holds_.size(); }
  void Clear() { holds_.clear(); }

 private:
  struct Hold {
    TimePoint asked;
    TimePoint got;
    TimePoint ended = kNever;
    std::int64_t token = 0;
  };
  struct State {
    TimePoint free_since = kLongAgo;
    std::int64_t token = 0;
    std::uint32_t done = 0;  // Holds, as bits.
  };

  bool Follows(std::size_t hold, const State& state) const;
  bool CanGoOn(const State& state) const;

  std::vector<Hold> holds_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_CHECKS_HISTORY_H_
