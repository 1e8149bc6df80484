// Users that run jobs, each for an instant.
#include "sim/locks/model_user.h"

namespace holdfast::core {

// Many users try to run the same job for the same instant, by clocks that differ. The instants are
// in the future, because a node refuses instants within a second of its start.
void ModelUser::BeJob() {
  constexpr std::int64_t kPeriodMs = 50;
  names_ = {"job"};
  std::int64_t now_ms = stage_.nodes.front()->UnixUs() / 1000 + 850 + random_.Below(150) -
                        (random_.Chance(20) ? 6 * kPeriodMs : 0);
  // A host that comes late may ask for a run whose record the nodes have lost.
  const bool has_late_hosts =
      stage_.shape.has_maintenance() || stage_.shape.scene == Scene::kClockSetLate;
  if (has_late_hosts && !stage_.runs.empty() && random_.Chance(50)) now_ms = *stage_.runs.rbegin();
  const auto at = [](std::int64_t unix_ms) { return Firing::Time(milliseconds(unix_ms)); };
  Firing firing = {.instant = at(now_ms / kPeriodMs * kPeriodMs)};
  stage_.last_run = std::max(stage_.last_run, firing.instant.time_since_epoch().count());
  firing.apart = milliseconds(random_.Chance(50) ? kPeriodMs / 2 : 0);
  if (random_.Chance(30)) firing.overlap = Overlap::kSkip;
  if (stage_.shape.overlaps) firing.overlap = Overlap::kAllow;
  if (random_.Chance(5)) {
    firing.catch_up_to = firing.instant;
    stage_.caught_up_to = std::max(stage_.caught_up_to, stage_.last_run);
  }
  options_.firing = firing;
}

void ModelUser::RunJob() {
  if (!options_.firing) return;
  const std::int64_t instant = options_.firing->instant.time_since_epoch().count();
  ++happenings_.jobs;
  if (stage_.runs.insert(instant).second) return;
  // Only in this scene does a trusted failover hide the loss of a run record (F10).
  const bool may_lack_record = stage_.shape.loss_amid_trust == LossAmidTrust::kYoungReplica;
  if (may_lack_record && engine().may_repeat(id_)) return;
  stage_.findings.Add(Checker::kFirings, "a job runs twice for " + std::to_string(instant));
}

// F10: a job does not give up because of a restart's quarantine.
void ModelUser::CheckFailedJob(const absl::Status& status) {
  if (!IsNoQuorum(status) || world_.now() >= stage_.quarantined_until) return;
  const std::vector<NodeVote> votes = GetFailure(status).value_or(Failure()).votes;
  Expect(std::ranges::count(votes, NodeCause::kRestarted, &NodeVote::cause) == 0, Checker::kFirings,
         "a job does not wait out the quarantine after a restart");
}

// Other users may hold the job's lock during this run, so no belief is recorded.
void ModelUser::RunOnWithoutLock() {
  if (stage_.trace.on()) Say("runs the job, and lets others run it");
  After(UpTo(300), &ModelUser::EndJob);
}

void ModelUser::EndJob() {
  if (random_.Chance(30)) engine().SetRunEnd(id_, {.result = "ok"});
  NoteEndOfRun();
  engine().Release(id_, nullptr, client_.now());
  Pause(100);
}

void ModelUser::NoteEndOfRun() {
  if (options_.firing) stage_.ended_runs.push_back({std::string(engine().token(id_)), &client_});
}

}  // namespace holdfast::core
