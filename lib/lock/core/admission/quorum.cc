#include "lock/core/admission/quorum.h"

#include <utility>

namespace holdfast::core {

void Tally::Reset(int nodes, int quorum) {
  quorum_ = static_cast<std::uint8_t>(quorum);
  node_count_ = static_cast<std::uint8_t>(nodes);
  votes_.fill(Vote::kPending);
  counts_ = {};
  counts_[static_cast<std::size_t>(Vote::kPending)] = static_cast<std::uint8_t>(nodes);
  reasons_.clear();
}

void Tally::Cast(int node, NodeProblem problem) {
  const bool is_first_vote = RecordIfFirst(node, problem.vote);
  if (!is_first_vote) return;
  reasons_.resize(node_count_);
  reasons_[node] = std::move(problem);
}

const NodeProblem& Tally::ProblemWith(int node) const {
  static const NodeProblem none;
  return reasons_.empty() ? none : reasons_[node];
}

Verdict Tally::verdict() const {
  const int granted = count(Vote::kGranted);
  if (granted >= quorum_) return Verdict::kWon;
  if (granted + count(Vote::kPending) < quorum_) return Verdict::kLost;
  return Verdict::kUndecided;
}

}  // namespace holdfast::core
