// Decides when a node may be opened after its quarantine, and with which floor.
#include <algorithm>

#include "lock/core/nodes/admission.h"

namespace holdfast::core {

bool Admission::IsToBeOpened(int index) const {
  const Node& node = nodes_[index];
  return OpensNodes() && IsShut(node) && node.till <= survey_ && Surveyed() && CanOpen(index);
}

bool Admission::opening(int index) const {
  const Node& node = nodes_[index];
  if (!OpensNodes() || WaitsForWitnesses() || !IsShut(node) || !node.over) return false;
  return node.pending() || node.till > survey_ || !Surveyed() || CanOpen(index);
}

void Admission::StartSurvey(TimePoint now) {
  if (!OpensNodes()) return;
  if (survey_ != kLongAgo && now < survey_ + kAgain) return;
  if (AnyPending()) return;  // A survey is still under way.
  for (int i = 0; i < count(); ++i) {
    if (IsToBeOpened(i)) return;  // The last survey is still needed.
  }
  const auto due = [&](const Node& node) { return IsShut(node) && node.till <= now; };
  if (std::any_of(nodes_.begin(), nodes_.end(), due)) survey_ = now;
}

bool Admission::AnyPending() const {
  return std::any_of(nodes_.begin(), nodes_.end(), [](const Node& node) { return node.pending(); });
}

bool Admission::Surveyed() const {
  const auto missing = [&](const Node& node) {
    if (!node.connected || !node.refusal.empty()) return false;
    // A node that cannot answer counts as down.
    const bool failed = !node.known && !node.pending() && !node.problem.reason.empty();
    return !failed && (!node.known || node.pending() || node.sent < survey_);
  };
  return std::none_of(nodes_.begin(), nodes_.end(), missing);
}

// A token that was made final while this node had a vote is known to the other nodes of that
// quorum, and any N-q+1 other nodes that forgot nothing include one of them. If there are not
// enough such nodes, the answers of all other nodes will do, because more cannot be asked. If no
// node has a history, as at a first start, a quorum of answers will do.
bool Admission::CanOpen(int index) const {
  if (rivals_) return false;
  if (EnoughGrown(index)) return true;
  int answering = 0;
  bool all_new = true;
  for (int i = 0; i < count(); ++i) {
    const Node& other = nodes_[i];
    if (!Counts(other)) continue;
    ++answering;
    if (i == index) continue;
    all_new = all_new && (IsOpen(other) ? other.young : other.till <= survey_);
  }
  return answering == count() || (all_new && answering >= options_.quorum);
}

bool Admission::EnoughGrown(int index) const {
  int grown = 0;
  for (int i = 0; i < count(); ++i) {
    grown += i != index && IsOpen(nodes_[i]) && !nodes_[i].young ? 1 : 0;
  }
  return grown >= count() - options_.quorum + 1;
}

// A floor that is too high does no harm, because counters may always be raised.
std::int64_t Admission::Floor() const {
  std::int64_t floor = 0;
  for (const Node& node : nodes_) floor = std::max(floor, Counts(node) ? node.mark : 0);
  return floor;
}

}  // namespace holdfast::core
