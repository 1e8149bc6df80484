#include "lock/core/nodes/survey.h"

#include <algorithm>

namespace holdfast::core {

bool Survey::IsToBeOpened(int index) const {
  const GuardState& node = nodes_[index];
  return OpensNodes() && node.in_quarantine() && node.till <= started_ && Surveyed() &&
         CanOpen(index);
}

bool Survey::IsOpening(int index) const {
  const GuardState& node = nodes_[index];
  if (!OpensNodes() || !node.in_quarantine() || !node.over) return false;
  return node.pending() || node.till > started_ || !Surveyed() || CanOpen(index);
}

void Survey::StartIfDue(TimePoint now) {
  if (!OpensNodes()) return;
  if (started_ != kLongAgo && now < started_ + kGuardPoll) return;
  if (AnyPending()) return;  // A survey is still under way.
  for (int i = 0; i < count(); ++i) {
    if (IsToBeOpened(i)) return;  // The last survey is still needed.
  }
  const auto due = [&](const GuardState& node) { return node.in_quarantine() && node.till <= now; };
  if (std::any_of(nodes_.begin(), nodes_.end(), due)) started_ = now;
}

TimePoint Survey::DueAt(const GuardState& node) const {
  if (!node.in_quarantine() || AnyPending() || !OpensNodes()) return kNever;
  return started_ == kLongAgo ? node.till : std::max(node.till, started_ + kGuardPoll);
}

bool Survey::AnyPending() const {
  return std::any_of(nodes_.begin(), nodes_.end(),
                     [](const GuardState& node) { return node.pending(); });
}

bool Survey::Surveyed() const {
  const auto missing = [&](const GuardState& node) {
    if (!node.connected || !node.refusal.empty()) return false;
    // A node that cannot answer counts as down.
    const bool failed = !node.known && !node.pending() && !node.problem.reason.empty();
    return !failed && (!node.known || node.pending() || node.sent < started_);
  };
  return std::none_of(nodes_.begin(), nodes_.end(), missing);
}

// A token that was made final while this node had a vote is known to the other nodes of that
// quorum, and any N-q+1 other nodes that forgot nothing include one of them. If there are not
// enough such nodes, the answers of all other nodes will do, because more cannot be asked. If no
// node has a history, as at a first start, a quorum of answers will do.
bool Survey::CanOpen(int index) const {
  if (rivals_) return false;
  if (EnoughGrown(index)) return true;
  int answering = 0;
  bool all_new = true;
  for (int i = 0; i < count(); ++i) {
    const GuardState& other = nodes_[i];
    if (!other.counts()) continue;
    ++answering;
    if (i == index) continue;
    all_new = all_new && (other.open() ? other.young : other.till <= started_);
  }
  return answering == count() || (all_new && answering >= options_.quorum);
}

bool Survey::EnoughGrown(int index) const {
  int grown = 0;
  for (int i = 0; i < count(); ++i) {
    grown += i != index && nodes_[i].open() && !nodes_[i].young ? 1 : 0;
  }
  return grown >= count() - options_.quorum + 1;
}

// A floor that is too high does no harm, because counters may always be raised.
std::int64_t Survey::Floor() const {
  std::int64_t floor = 0;
  for (const GuardState& node : nodes_)
    floor = std::max(floor, node.counts() ? node.largest_counter : 0);
  return floor;
}

}  // namespace holdfast::core
