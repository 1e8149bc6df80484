#include "sim/locks/recovering_user.h"

#include "jobs/core/refused_run.h"
#include "lock/core/failure.h"
#include "lock/core/run_outcome.h"

namespace holdfast::core {
namespace {

constexpr milliseconds kTimeToConnect{100};
// A call that finds its run unfinished waits at least this long.
constexpr milliseconds kExtendedWait = RecoveryScene::kTtl + 1s;
// On a quick network, the check for an earlier run takes no longer than this.
constexpr milliseconds kTimeOfCheck{40};

}  // namespace

RecoveringUser::RecoveringUser(RecoveryScene& scene, ModelClient& client, int recoveries)
    : scene_(scene),
      client_(client),
      stage_(client.stage()),
      world_(stage_.world),
      random_(world_.NewStream()),
      recoveries_(recoveries) {}

void RecoveringUser::Say(const std::string& what) const {
  if (stage_.trace.on()) stage_.trace.Say(client_.name(), what);
}

void RecoveringUser::After(nanoseconds pause, std::function<void()> action) {
  world_.After(pause, [this, action = std::move(action)] { client_.Do(action); });
}

void RecoveringUser::CallSoon() {
  After(kTimeToConnect + UpTo(400ms), [this] {
    if (!world_.healed()) Call(scene_.AnyRun());
  });
}

// A new process often finds servers that have not loaded the scripts of jobs.
void RecoveringUser::CallOnce(JobTime run) {
  may_repeat_call_ = true;
  After(kTimeToConnect, [this, run] {
    if (random_.Chance(50)) {
      for (const auto& node : stage_.nodes) node->ForgetScriptsOfJobs();
    }
    Call(run);
  });
}

RecoveringUser::Fate RecoveringUser::DrawFate() {
  using enum Fate;
  constexpr std::array kMishaps = {kLoadsScript,  kCrashesAtRecord, kCrashes,   kCrashes,
                                   kCrashesAtEnd, kFreezes,         kIsStopped, kIsStopped,
                                   kFreezesAtEnd, kLosesLockUnseen, kHangs};
  if (!scene_.InterruptsNextCall()) return kFinishes;
  const Fate fate = kMishaps[random_.Below(kMishaps.size())];
  // A shadow would bring the lock back.
  return fate == kLosesLockUnseen && stage_.shape.evicts() ? kCrashes : fate;
}

void RecoveringUser::Call(JobTime run) {
  run_ = run;
  fate_ = DrawFate();
  has_struck_ = false;
  start_ = nullptr;
  options_ = {.ttl = RecoveryScene::kTtl,
              .wait = milliseconds(random_.Chance(40) ? 0 : 100 + random_.Below(200)),
              .retry_delay = milliseconds(40 + random_.Below(60)),
              .retry_jitter = 10ms,
              .max_hold = fate_ == Fate::kHangs ? RecoveryScene::kTtl : 0ms,
              .firing = scene_.FiringOf(run)};
  options_.firing->recoveries = recoveries_;
  options_.firing->waits_for_result = world_.healed() || random_.Chance(80);
  // Client::Acquire does not sync.
  if (random_.Chance(40)) return Acquire();
  Sync(nullptr, [this](const JobNodes&, const JobState&) { After(0ms, [this] { Acquire(); }); });
}

void RecoveringUser::Acquire() {
  Say(absl::StrCat("calls for ", UnixMs(options_.firing->instant), " with ", recoveries_,
                   " recoveries, fate ", std::to_underlying(fate_), ", and waits for ",
                   FormatDuration(options_.wait)));
  called_ = world_.now();
  holder_ = starts().ValidHolder();
  if (holder_ != nullptr) holder_valid_until_ = holder_->valid_until;
  // A job waits out restarts (F10), and each switch to a higher number gets a command's time.
  const milliseconds limit = options_.wait + kExtendedWait + 2 * stage_.shape.max_ttl +
                             (recoveries_ + 2) * ModelLink::kCommandTimeout;
  const auto done = [this, call = client_.BeginCall(limit)](Engine&, absl::StatusOr<LeaseId> id) {
    client_.EndCall(call);
    id.ok() ? BeginWork(*id) : OnRefused(id.status());
  };
  engine().Acquire(0, names_, options_, done, client_.now());
}

void RecoveringUser::Sync(const StartedRun* run,
                          std::function<void(const JobNodes&, const JobState&)> done) {
  const auto record = std::make_shared<JobState>();
  if (run != nullptr) record->MergeFact(*run);
  SyncJob(RecoveryScene::SenderOf(client_), RecoveryScene::kLockKey, *record, std::nullopt,
          [this, record, done = std::move(done)](const JobSyncResult& result) {
            NoteSpreadResults(result, *record);
            if (done) done(result.nodes, *record);
          });
}

// Once a sync has reached all nodes, one node's result is as good as a quorum's.
void RecoveringUser::NoteSpreadResults(const JobSyncResult& result, const JobState& record) {
  if (!result.is_complete || result.nodes.Count(&JobNode::answered) < stage_.shape.nodes) return;
  for (const auto& [time, known] : record.runs()) {
    Start* const start = starts().Find(known.nonce);
    if (start == nullptr) {
      return stage_.findings.Add(Checker::kFirings, "a run is recorded that never was");
    }
    const bool has_result = known.run.ended && start->state == Start::State::kFinished;
    if (has_result && !start->is_overtaken) start->is_final = true;
  }
}

void RecoveringUser::OnRefused(const absl::Status& status) {
  Say("does not start: " + TextOf(status));
  ++stage_.happenings.refused;
  const bool is_recoverable = awaits_result() && scene_.IsUndisturbed(run_) &&
                              !starts().HasFinished(run_) && !starts().HasUsedUpRecoveries(run_);
  stage_.findings.Expect(!is_recoverable || !IsAlreadyRun(status), Checker::kFirings,
                         "a run that may yet be recovered counts as already run");
  CheckWait(status);
  // A model's connection takes so few requests that a quick series of attempts can fill it.
  const bool lacks_votes = IsNoQuorum(status) || IsUndecided(status);
  if (lacks_votes && std::exchange(may_repeat_call_, false)) {
    return After(kTimeToConnect, [this] { Call(run_); });
  }
  if (!IsRefusal(status)) return CallSoon();
  Sync(nullptr, [this, status](const JobNodes& nodes, const JobState& record) {
    const Failure refusal = GetFailure(status).value_or(Failure());
    const Failure told = ExplainRefusal(*options_.firing, refusal, nodes, record).failure;
    if (told.kind == Failure::Kind::kAlreadyRun) outcome_ = told.outcome;
    if (nodes.has_quorum()) CheckExplanation(told);
    CallSoon();
  });
}

void RecoveringUser::CheckExplanation(const Failure& told) {
  if (!awaits_result() || !IsHolderWorking() || world_.now() >= holder_->valid_until) return;
  stage_.findings.Expect(told.kind != Failure::Kind::kAlreadyRun, Checker::kFirings,
                         "a run in progress counts as already run");
  stage_.findings.Expect(!scene_.is_healthy() || told.outcome == kOutcomeUnfinished,
                         Checker::kFirings, "a caller is not told that its run is unfinished");
}

void RecoveringUser::CheckWait(const absl::Status& status) {
  if (!scene_.is_healthy() || options_.wait == 0ms || !IsHeldByOther(status)) return;
  if (!IsHolderWorking() || holder_valid_until_ < called_ + kTimeOfCheck) return;
  stage_.findings.Expect(awaits_result(), Checker::kLiveness,
                         "a call waits although it leaves the run to its holder");
  stage_.findings.Expect(world_.now() > called_ + kExtendedWait - kTimeOfCheck, Checker::kLiveness,
                         "a call gives up before a dead holder's lock expires");
}

bool RecoveringUser::IsHolderWorking() const {
  if (recoveries_ == 0 || holder_ == nullptr || !scene_.IsUndisturbed(run_)) return false;
  return holder_->run == run_ && holder_->state == Start::State::kWorking;
}

void RecoveringUser::BeginWork(LeaseId id) {
  ++stage_.happenings.acquired;
  id_ = id;
  is_lost_ = false;
  Start start = {.run = run_, .nonce = std::string(engine().token(id)), .owner = client_.name()};
  if (recoveries_ > 0) start.number = engine().run_start(id).recovery;
  if (!stage_.AnyNodeForgot()) start.fence = engine().fence(id);
  Say(absl::StrCat("starts with number ", start.number.value_or(-1), " and token ", start.fence));
  start_ = &scene_.AddStart(std::move(start), called_);
  stage_.leases[start_->nonce].fence = engine().fence(id);
  engine().Observe(id, this);
  if (random_.Chance(60)) ReportStart();

  const nanoseconds length = fate_ == Fate::kHangs ? 2 * RecoveryScene::kTtl : UpTo(300ms);
  After(length, [this] { EndWork(); });
  const nanoseconds in_mid_run = random_.Between(0ms, length) / 2;
  if (fate_ == Fate::kCrashes) world_.After(in_mid_run, [this] { scene_.Replace(client_); });
  if (fate_ == Fate::kFreezes) world_.After(in_mid_run, [this] { Freeze(); });
}

// The sync gives a cutoff to the nodes that have missed the run record.
void RecoveringUser::ReportStart() {
  const StartedRun started = {
      .run = {.planned = engine().run_start(id_).recorded_time,
              .began = JobTime(milliseconds(stage_.nodes.front()->UnixUs() / 1000)),
              .owner = client_.name()},
      .nonce = start_->nonce,
      .mark = start_->number};
  Sync(&started);
}

void RecoveringUser::OnScript(const Request& request, ReplyView reply) {
  constexpr std::size_t kOwnerOfFire = 5;
  if (has_struck_ || client_.dead()) return;
  const bool is_own_record = request.script == &kFireScript && reply.text() == "FIRED" &&
                             request.arguments.at(kOwnerOfFire) == client_.name();
  const bool is_own_end =
      request.script == &kEndedScript && has_started() && request.nonce() == start_->nonce;
  const bool crashes = (is_own_record && fate_ == Fate::kCrashesAtRecord) ||
                       (is_own_end && fate_ == Fate::kCrashesAtEnd && !reply.is_error());
  const bool freezes = is_own_end && fate_ == Fate::kFreezesAtEnd;
  has_struck_ = crashes || freezes;
  // The crash loses some of the requests that are still on their way.
  if (crashes) world_.After(0ms, [this] { scene_.Replace(client_); });
  if (freezes) Freeze();
}

void RecoveringUser::Freeze() {
  if (client_.dead()) return;
  Say("freezes");
  ++stage_.happenings.faults[Fault::kSleepingClient];
  client_.Sleep(UpTo(3 * RecoveryScene::kTtl));
}

RunEnd RecoveringUser::DrawEnd() {
  if (fate_ != Fate::kIsStopped) return {.result = random_.Chance(60) ? kOutcomeOk : "exit 3"};
  if (random_.Chance(25)) return {.result = "CANCELLED"};
  if (random_.Chance(25)) return {.result = kClosedByUser};
  return {.result = random_.Chance(50) ? kOutcomeOk : "signal 15", .was_told_to_stop = true};
}

void RecoveringUser::EndWork() {
  const RunEnd end = DrawEnd();
  is_lost_ = is_lost_ || client_.now() >= lost_at_;
  Say(absl::StrCat("ends with ", end.result, is_lost_ ? ", after the loss of its lock" : ""));
  if (is_lost_ || fate_ == Fate::kIsStopped) {
    start_->state = Start::State::kInterrupted;
  } else {
    starts().Finish(*start_, end.result);
    PrepareRelease();
  }
  if (is_lost_) client_.keys().LetExpire(start_->nonce);
  stage_.ended_runs.push_back({start_->nonce, &client_});
  engine().SetRunEnd(id_, end);
  engine().Release(id_, std::bind_front(&RecoveringUser::OnReleased, this), client_.now());
}

void RecoveringUser::PrepareRelease() {
  const bool survives = fate_ == Fate::kFinishes || fate_ == Fate::kLoadsScript;
  if (survives && scene_.is_healthy()) start_->is_final = true;
  for (int node = 0; node < stage_.shape.nodes; ++node) {
    if (fate_ == Fate::kLoadsScript) {
      stage_.nodes[node]->ForgetScriptsOfJobs();
      client_.link(node).StallReplies(ModelLink::kCommandTimeout / 2);
    }
    if (fate_ == Fate::kLosesLockUnseen) stage_.nodes[node]->DeleteLock(RecoveryScene::kLockKey);
  }
  if (fate_ == Fate::kLosesLockUnseen) start_->valid_until = world_.now();
}

void RecoveringUser::OnReleased(const absl::Status& status) {
  Say("has released: " + TextOf(status));
  const Loss loss = LossShownBy(status);
  const bool must_notice_loss = fate_ == Fate::kLosesLockUnseen && scene_.is_healthy();
  if (loss == Loss::kLost || must_notice_loss) start_->state = Start::State::kInterrupted;
  if (loss == Loss::kMaxHold) starts().Finish(*start_, kOutcomeMaxHold);
  if (random_.Chance(50)) Sync(nullptr);
  CallSoon();
}

bool RecoveringUser::OnValidity(TimePoint valid_until, TimePoint lost_at) {
  start_->valid_until = valid_until;
  lost_at_ = lost_at;
  stage_.leases[start_->nonce].Prolong(valid_until);
  return true;
}

}  // namespace holdfast::core
