#include "lock/core/admission/opening_policy.h"

#include <algorithm>

namespace holdfast::core {

bool OpeningPolicy::ShouldEndQuarantine(int index) const {
  const GuardState& node = nodes_[index];
  if (!MayEndQuarantines() || !node.is_quarantined()) return false;
  const bool has_ended_before_reread =
      node.history.quarantine_ends_at <= counter_reread_started_at_;
  return has_ended_before_reread && IsRereadComplete() && HaveEnoughNodesAnswered(index);
}

bool OpeningPolicy::IsLeavingQuarantine(int index) const {
  const GuardState& node = nodes_[index];
  if (!MayEndQuarantines() || !node.is_quarantined() || !node.answer.was_quarantine_over) {
    return false;
  }
  // The startup does not wait for an excluded seat, except through a node that needs its counter.
  const auto is_awaited_despite_filter = [](const GuardState& other) {
    return other.history.exclusion && !other.history.has_first_check_ended;
  };
  if (std::ranges::any_of(nodes_, is_awaited_despite_filter)) return true;
  const bool are_answers_outstanding =
      node.has_pending_request() || node.history.quarantine_ends_at > counter_reread_started_at_ ||
      !IsRereadComplete();
  return are_answers_outstanding || HaveEnoughNodesAnswered(index);
}

void OpeningPolicy::StartRereadIfDue(TimePoint now) {
  if (!MayEndQuarantines()) return;
  const bool was_reread_recently = counter_reread_started_at_ != kLongAgo &&
                                   now < counter_reread_started_at_ + kGuardPollInterval;
  if (was_reread_recently) return;
  if (IsAnyGuardRequestPending()) return;  // The previous reading may still be in progress.
  for (int i = 0; i < node_count(); ++i) {
    // The fencing counters that have been read suffice to end this node's quarantine. Reading all
    // nodes again would discard them.
    if (ShouldEndQuarantine(i)) return;
  }
  const auto has_served_quarantine = [&](const GuardState& node) {
    return node.is_quarantined() && node.history.quarantine_ends_at <= now;
  };
  if (std::ranges::any_of(nodes_, has_served_quarantine)) counter_reread_started_at_ = now;
}

TimePoint OpeningPolicy::RereadDueAt(const GuardState& node) const {
  if (!node.is_quarantined() || IsAnyGuardRequestPending() || !MayEndQuarantines()) return kNever;
  if (counter_reread_started_at_ == kLongAgo) return node.history.quarantine_ends_at;
  return std::max(node.history.quarantine_ends_at, counter_reread_started_at_ + kGuardPollInterval);
}

bool OpeningPolicy::IsAnyGuardRequestPending() const {
  return std::ranges::any_of(nodes_, &GuardState::has_pending_request);
}

bool OpeningPolicy::IsRereadComplete() const {
  const auto is_awaited = [&](const GuardState& node) {
    if (!node.is_connected() || node.is_refused()) return false;
    if (node.has_pending_request()) return true;
    // A node whose request has failed is treated like one that is down.
    if (!node.connection.is_guard_info_current) return !node.has_request_failed();
    return node.connection.request_sent_at < counter_reread_started_at_;
  };
  return std::ranges::none_of(nodes_, is_awaited);
}

// To end a quarantine, the fencing counters of any of these sets of nodes will do:
//   1. N-q+1 other nodes that have lost no counters, where N is the number of nodes and q the
//      quorum. Each fencing token is stored on a quorum, and so on at least one of them.
//   2. All nodes, because there is nobody else to ask.
//   3. A quorum, if all other nodes that answered are new or have lost data, as at a first start.
bool OpeningPolicy::HaveEnoughNodesAnswered(int index) const {
  if (has_conflicting_quorum_) return false;
  if (IsCounterFloorCertain(index)) return true;
  int answer_count = 0;
  bool are_others_new = true;
  for (int i = 0; i < node_count(); ++i) {
    const GuardState& other = nodes_[i];
    if (!other.has_usable_guard_info()) continue;
    ++answer_count;
    if (i == index) continue;
    const bool is_new = other.is_open()
                            ? other.answer.may_lack_counters
                            : other.history.quarantine_ends_at <= counter_reread_started_at_;
    if (!is_new) are_others_new = false;
  }
  if (answer_count == node_count()) return true;
  return are_others_new && answer_count >= options_.quorum;
}

bool OpeningPolicy::IsCounterFloorCertain(int index) const {
  int complete_nodes = 0;
  for (int i = 0; i < node_count(); ++i) {
    if (i != index && nodes_[i].is_open() && !nodes_[i].answer.may_lack_counters) ++complete_nodes;
  }
  return complete_nodes >= node_count() - options_.quorum + 1;
}

// A result that is too high does no harm, because fencing counters may always be raised.
std::int64_t OpeningPolicy::CounterFloor() const {
  std::int64_t floor = 0;
  for (const GuardState& node : nodes_) {
    if (node.has_usable_guard_info()) floor = std::max(floor, node.answer.largest_counter);
  }
  return floor;
}

}  // namespace holdfast::core
