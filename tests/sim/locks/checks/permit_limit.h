// The number of permits of one name, as far as the nodes must know it (rule S6).
#ifndef HOLDFAST_TESTS_SIM_LOCKS_CHECKS_PERMIT_LIMIT_H_
#define HOLDFAST_TESTS_SIM_LOCKS_CHECKS_PERMIT_LIMIT_H_

#include "base/time.h"
#include "support/standard.h"

namespace holdfast::core {

class PermitLimit {
 public:
  void OnAsked(int limit) { asked_.insert(limit); }

  // An extension by a quorum settles the limit, unless another limit was ever requested.
  void OnExtended(int limit, TimePoint now) {
    if (asked_.size() == 1 && resize_began_ == kLongAgo && since_ == kNever) Settle(limit, now);
  }

  // Resizes that overlap may reach the nodes in different orders.
  void OnResizeBegun(TimePoint now) {
    alone_ = resize_began_ < now - kLongestWay;
    resize_began_ = now;
    since_ = kNever;
  }
  void OnResized(int limit, TimePoint began, TimePoint now) {
    newest_ = limit;
    if (alone_ && began == resize_began_) Settle(limit, now);
  }

  // The limit of the last successful resize, or 0.
  int newest() const { return newest_; }

  // Whether nodes that forgot nothing may grant a call that began at `asked`.
  bool Allows(int limit, TimePoint asked) const { return asked <= since_ || limit == settled_; }

 private:
  static constexpr milliseconds kLongestWay{400};  // The longest delay of an effective request.

  void Settle(int limit, TimePoint now) {
    settled_ = limit;
    since_ = now;
  }

  std::set<int> asked_;
  TimePoint resize_began_ = kLongAgo;
  bool alone_ = false;
  int newest_ = 0;
  int settled_ = 0;
  TimePoint since_ = kNever;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_CHECKS_PERMIT_LIMIT_H_
