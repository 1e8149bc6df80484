// Decides when a node may be opened after its quarantine, and with which floor. A survey reads all
// guards again first, because only counters that were read after the quarantine make a safe floor.
#ifndef HOLDFAST_LOCK_CORE_NODES_SURVEY_H_
#define HOLDFAST_LOCK_CORE_NODES_SURVEY_H_

#include <cstdint>
#include <vector>

#include "lock/core/nodes/guard_state.h"

namespace holdfast::core {

class Survey {
 public:
  // The arguments are members of the Admission that owns the survey.
  Survey(const AdmissionOptions& options, const std::vector<GuardState>& nodes, const bool& rivals)
      : options_(options), nodes_(nodes), rivals_(rivals) {}

  void StartIfDue(TimePoint now);
  // The answers so far do not count any more.
  void Restart(TimePoint now) {
    if (started_ != kLongAgo) started_ = now;
  }
  TimePoint started() const { return started_; }
  // Returns when a survey is due for this node, or kNever.
  TimePoint DueAt(const GuardState& node) const;

  bool IsToBeOpened(int node) const;
  bool IsOpening(int node) const;  // See Admission::opening().
  // Whether enough other nodes have a history to vouch for the floor.
  bool EnoughGrown(int node) const;
  std::int64_t Floor() const;

 private:
  int count() const { return static_cast<int>(nodes_.size()); }
  // An engine without locks on these seats knows no safe floor for them.
  bool OpensNodes() const { return options_.witnesses != Witnesses::kOnly; }
  bool AnyPending() const;
  bool Surveyed() const;
  bool CanOpen(int node) const;

  const AdmissionOptions& options_;
  const std::vector<GuardState>& nodes_;
  const bool& rivals_;
  TimePoint started_ = kLongAgo;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_SURVEY_H_
