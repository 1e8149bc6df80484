#include "sim/locks/scenes/recovery_scene.h"

#include "sim/locks/recovering_user.h"

namespace holdfast::core {

RecoveryScene::RecoveryScene(Stage& stage, std::function<ModelClient&()> add_client)
    : stage_(stage),
      world_(stage.world),
      add_client_(std::move(add_client)),
      random_(world_.NewStream()),
      starts_({.quorum = stage.shape.quorum,
               .most_recoveries = stage.shape.recoveries,
               .now = [this] { return world_.now(); },
               .fail = [this](const auto& text) { stage_.findings.Add(Checker::kFirings, text); }}),
      trouble_ends_(world_.now() + stage.shape.trouble),
      first_run_(floor<std::chrono::seconds>(Clock())),
      last_run_(first_run_ + std::chrono::seconds(random_.Chance(65) ? 0 : 1 + random_.Below(2))),
      window_(random_.Chance(25) ? 400 : 0),
      interrupted_percent_(std::array{50, 80, 100}[random_.Below(3)]),
      unmarked_percent_(random_.Chance(15) ? 40 : 0) {
  starts_.may_skip_numbers = window_ > 0ms;
  stage.at_script = std::bind_front(&RecoveryScene::OnScript, this);
  if (random_.Chance(15)) ChangeLater(JobChange::kPause);
}

RecoveryScene::~RecoveryScene() = default;

void RecoveryScene::AddUser(ModelClient& client) {
  if (stage_.shape.is_partitioned) Partition(client, trouble_ends_ - world_.now());
  const int recoveries = random_.Chance(unmarked_percent_) ? 0 : stage_.shape.recoveries;
  users_.push_back(std::make_unique<RecoveringUser>(*this, client, recoveries));
  users_.back()->CallSoon();
}

void RecoveryScene::Replace(ModelClient& client) {
  if (client.dead()) return;
  if (stage_.trace.on()) stage_.trace.Say(client.name(), "crashes");
  ++stage_.happenings.faults[Fault::kDeadClient];
  client.Die();
  AddUser(add_client_());
}

void RecoveryScene::Partition(ModelClient& client, nanoseconds length) {
  const int first = random_.Below(stage_.shape.nodes);
  for (int i = stage_.shape.quorum; i < stage_.shape.nodes; ++i) {
    ++stage_.happenings.faults[Fault::kBlockedConnection];
    client.link((first + i) % stage_.shape.nodes).Block(length);
  }
}

void RecoveryScene::Redeliver() {
  ModelClient& client = add_client_();
  // With a window, a node that has the record of a dead attempt may refuse the run for good. So
  // does one that has the late result of an earlier start, and has missed the next start.
  const bool needs_all_nodes = window_ > 0ms || starts_.HasFinished(last_run_);
  if (stage_.shape.is_partitioned && !needs_all_nodes) Partition(client, 2s);
  const RunStarts::Start* const last = starts_.LastOf(last_run_);
  const bool is_finished = last != nullptr && last->state == RunStarts::Start::State::kFinished;
  is_start_owed_ =
      !is_finished && IsUndisturbed(last_run_) && !starts_.HasUsedUpRecoveries(last_run_);
  users_.push_back(std::make_unique<RecoveringUser>(*this, client, stage_.shape.recoveries));
  last_caller_ = users_.back().get();
  last_caller_->CallOnce(last_run_);
}

void RecoveryScene::CheckEnd() {
  stage_.findings.Expect(!is_start_owed_ || last_caller_->has_started(), Checker::kLiveness,
                         "an interrupted run is not recovered");
  const RunStarts::Start* const last = starts_.LastOf(last_run_);
  if (last == nullptr || !last->is_final || last->is_corrected || last->is_overtaken) return;
  if (!IsUndisturbed(last_run_) || window_ > 0ms || !last_caller_->outcome()) return;
  stage_.findings.Expect(last_caller_->outcome() == last->result, Checker::kFirings,
                         "a refusal lacks the result of the last start");
}

// Callbacks of the engine must not call the engine, so each query is sent in an event of its own.
SendJobQuery RecoveryScene::SenderOf(ModelClient& client) {
  return [&client](Query query, QueryDone done) {
    const auto send = [&client, query, done = std::make_shared<QueryDone>(std::move(done))] {
      client.engine().Run(query, std::move(*done), client.now());
    };
    client.stage().world.After(0ms, [&client, send] { client.Do(send); });
  };
}

JobTime RecoveryScene::Clock() const {
  return JobTime(milliseconds(stage_.nodes.front()->UnixUs() / 1000));
}

JobTime RecoveryScene::AnyRun() {
  const JobTime due = std::min<JobTime>(floor<std::chrono::seconds>(Clock()), last_run_);
  return due > first_run_ && random_.Chance(30) ? due - 1s : due;
}

Firing RecoveryScene::FiringOf(JobTime run) {
  // The hosts' timers often differ by less than the milliseconds that recoveries take.
  const int spread_ms = random_.Chance(50) ? 4 : 300;
  const milliseconds delay(window_ > 0ms ? random_.Below(spread_ms) : 0);
  return {.instant = run + delay,
          .apart = window_,
          .overlap = random_.Chance(50) ? Overlap::kSkip : Overlap::kQueue};
}

bool RecoveryScene::IsUndisturbed(JobTime run) const {
  return !has_asked_for_pause_ && !stage_.AnyNodeForgot() && starts_.IsLatestAndMarked(run);
}

RunStarts::Start& RecoveryScene::AddStart(RunStarts::Start start, TimePoint called) {
  const bool has_lost_data = stage_.AnyNodeForgot();
  const bool is_blocked = called > paused_at_ && start.run < blocked_before_;
  stage_.findings.Expect(!is_blocked || has_lost_data, Checker::kFirings,
                         "a run starts despite a pause");
  starts_.may_have_lost_locks = has_lost_data;
  const bool is_first = starts_.LastOf(start.run) == nullptr;
  ++(is_first ? stage_.happenings.jobs : stage_.happenings.recoveries);
  return starts_.Add(std::move(start));
}

void RecoveryScene::OnScript(int node, const Request& request, ReplyView reply) {
  starts_.Observe(node, *request.script, request.arguments, reply.text());
  for (const auto& user : users_) user->OnScript(request, reply);
}

void RecoveryScene::ChangeLater(JobChange change) {
  world_.After(random_.Between(0ms, 1'200ms), [this, change] {
    if (world_.healed()) return;
    if (operator_ == nullptr) operator_ = &add_client_();
    const bool pauses = change == JobChange::kPause;
    if (stage_.trace.on()) stage_.trace.Say(operator_->name(), pauses ? "pauses" : "resumes");
    has_asked_for_pause_ = true;
    starts_.may_skip_numbers = true;
    constexpr milliseconds kClockDifference{50};
    if (!pauses) blocked_before_ = Clock() - window_ - kClockDifference;
    const auto done = [this, pauses](const JobChangeResult& result) {
      if (pauses && result.changed) OnPaused();
    };
    ChangeJob(SenderOf(*operator_), kLockKey, change, "operator", done);
  });
}

void RecoveryScene::OnPaused() {
  paused_at_ = world_.now();
  blocked_before_ = kJobNever;
  if (random_.Chance(70)) ChangeLater(JobChange::kResume);
}

}  // namespace holdfast::core
