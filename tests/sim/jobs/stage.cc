#include "sim/jobs/stage.h"

#include "absl/strings/str_join.h"
#include "sim/jobs/old_format.h"

namespace holdfast::core::job_sim {

Host::Host(Stage& stage, Process& its_process) : Host(stage, its_process, {.file = stage.file}) {}

Host::Host(Stage& stage, Process& its_process, Site its_site)
    : process(its_process),
      site(std::move(its_site)),
      stage_(stage),
      world_(stage.world),
      scheduler_(*this, *this, {"", world_.max_ttl, stage.max_running}),
      started_(world_.now()),
      pid_(std::ssize(stage.processes)) {
  scheduler_.StartHeartbeat(process.name, {.host = site.host, .pid = pid_, .file = site.file});
}

void Host::Load() {
  times_ = stage_.job().spec.zone_and_expression;
  world_.Say(process.name, "loads ", times_);
  for (const Ledger& job : stage_.jobs) {
    JobSpec spec = job.spec;
    if (site.is_old) spec.recoveries = 0;
    scheduler_.Put(std::move(spec), Now());
  }
  WakeIn(0ms);
}

void Host::LoadFile(JobsFile file) {
  world_.Say(process.name, "loads ", site.host, ":", site.file, " in the group '", file.group,
             file.has_skipped_files ? "', with skipped files: " : "': ",
             absl::StrJoin(file.times, ", ", absl::PairFormatter("=")));
  scheduler_.SetGroup(file.group);
  scheduler_.SetHasUnreadableJobs(file.has_skipped_files);
  scheduler_.SetHasReloadFailed(false);
  has_failed_reload = false;
  for (Ledger& job : stage_.jobs) {
    job.deploys = true;
    job.is_removed = true;
    const auto times = file.times.find(job.spec.name);
    if (times == file.times.end()) {
      scheduler_.Remove(job.spec.name);
      continue;
    }
    JobSpec spec = job.spec;
    spec.zone_and_expression = times->second;
    spec.next_time_after = TimesOf(times->second, stage_.period);
    scheduler_.Put(std::move(spec), Now());
  }
  loads.push_back({world_.now(), std::move(file)});
  WakeIn(0ms);
}

void Host::FailReload() {
  world_.Say(process.name, "fails to reload");
  has_failed_reload = true;
  Tell([](SchedulerCore& scheduler) { scheduler.SetHasReloadFailed(true); });
}

void Host::LoadCrontab(const std::string& user, const std::string& times) {
  world_.Say(process.name, "loads the crontab of ", user, ": ", times);
  JobSpec spec = stage_.job().spec;
  spec.zone_and_expression = times;
  spec.next_time_after = TimesOf(times, stage_.period);
  spec.origin = absl::StrCat("/var/spool/cron/", user, ":1");
  spec.user = user;
  scheduler_.Put(std::move(spec), Now());
  WakeIn(0ms);
}

void Host::Tell(const std::function<void(SchedulerCore&)>& change) {
  change(scheduler_);
  WakeIn(0ms);
}

void Host::Stop() {
  stopping_ = true;
  Tell([](SchedulerCore& board) { board.Stop(); });
}

void Host::WakeIn(milliseconds delay) {
  world_.After(process, delay, [this, timer = ++timer_] {
    if (timer != timer_) return;
    const JobTime next = scheduler_.Advance();
    if (stopping_ && scheduler_.is_idle()) return stage_.Kill(process);
    if (next <= Now()) world_.Fail("the board asks to be called again at once");
    WakeIn(next - Now());
  });
}

JobTime Host::Now() { return world_.now() + process.skew; }

JobTimes Host::ParseStoredSchedule(const std::string& times) {
  return {.next_time_after = TimesOf(times, stage_.period)};
}

void Host::Send(int, Query query, QueryDone done) {
  if (query.arguments.empty()) {
    ++calm_syncs;
    Bound("syncs", ++syncs_, 150, 200ms);
  } else if (query.script == &kJobScript) {
    ++record_writes;
  }
  const bool hides_marks = site.is_old && query.script == &kJobScript;
  if (hides_marks) RestoreMarks(query);
  world_.Send(process, std::move(query),
              [this, hides_marks, done = std::move(done)](QueryResult result) mutable {
                if (hides_marks) HideMarks(result);
                done(std::move(result));
                WakeIn(0ms);
              });
}

void Host::ListJobs(JobNamesDone done) {
  world_.Say(process.name, "lists the jobs");
  ++listings;
  const milliseconds duration = world_.Between(1ms, 500ms) + stage_.extra_listing_time;
  world_.After(process, duration, [this, done = std::move(done)]() mutable {
    std::vector<std::string> names;
    for (const Ledger& job : stage_.jobs) names.push_back(job.spec.name);
    if (stage_.listing_fails) {
      done(absl::PermissionDeniedError("SCAN is refused"));
    } else {
      done(std::move(names));
    }
    WakeIn(0ms);
  });
}

void Host::Bound(const char* what, std::size_t count, int at_once, milliseconds spacing) {
  const auto most = static_cast<std::size_t>(at_once + (world_.now() - started_) / spacing);
  if (count > most * stage_.jobs.size()) world_.Fail(process.name + " has too many " + what);
}

void Host::StartAttempt(const JobAttempt& attempt) {
  if (++attempts_ > stage_.max_running && stage_.max_running > 0) {
    world_.Fail(process.name + " exceeds max_running");
  }
  started_attempts.push_back(attempt);
  Ledger& job = stage_.job(attempt.job);
  const std::uint64_t id = attempt.id;
  AttemptPlan plan = {attempt.planned, attempt.wait};
  plan.recoveries = site.is_old ? 0 : job.spec.recoveries;
  plan.is_told_to_stop = [this] { return stopping_; };
  plan.may_start = [this, id, &job, due = attempt.planned + job.spec.delay] {
    if (!scheduler_.MayStartRun(id)) return false;
    if (job.spec.missed == Missed::kNone && job.spec.overlap != Overlap::kQueue &&
        Now() > std::max(due, job.repeat_ends_at) + 60s) {
      world_.Fail("a job with `missed: none` starts more than a minute late");
    }
    return true;
  };
  plan.on_run = [this, id](const StartedRun& run) {
    Tell([&](SchedulerCore& board) { board.OnRunStartedOrEnded(id, run); });
  };
  plan.on_over = std::bind_front(&Host::EndAttempt, this, id);
  job_sim::StartAttempt(world_, process, job, stage_.mishaps, std::move(plan));
}

void Host::EndAttempt(std::uint64_t id, const std::string& error, bool failed_start) {
  --attempts_;
  Tell([&](SchedulerCore& board) { board.OnAttemptOver(id, error, failed_start); });
}

void Host::OnRunElsewhere(const std::string& job, const JobRecord::Run& run) {
  const bool takes_recovery_for_timer = site.is_old && run.trigger == Trigger::kTimer;
  if (takes_recovery_for_timer) return;
  stage_.job(job).OnRunElsewhere(process, run.planned);
}

void Host::OnGap(const std::string& job, const JobGap& gap, const std::string& detail) {
  gaps.emplace_back(gap, detail);
  stage_.job(job).OnGap(process, gap);
  if (stage_.mishaps.on_gap) stage_.mishaps.on_gap(process, stage_.job(job), gap);
}

void Host::OnLogLine(const std::string& job, const std::string& text) {
  world_.Say(process.name, job, job.empty() ? "" : ": ", text);
  notices.push_back(text);
  Bound("notices", notices.size(), 10, 2s);
}

void Host::CheckEnd(JobTime calm_from) {
  if (!process.alive) return;
  if (stopping_) return world_.Fail(process.name + " does not stop");
  // The periodic syncs, and some for each scheduled time.
  const milliseconds calm = world_.now() - calm_from;
  const auto enough = calm / (world_.max_ttl / 3) + 15 * (calm / stage_.period + 1);
  // A sync may write, and an attempt may lose against other hosts.
  const auto requests =
      process.requests.end() - std::ranges::lower_bound(process.requests, calm_from);
  if (calm_syncs > enough * stage_.jobs.size() ||
      requests > 3 * enough * world_.size() * std::ssize(stage_.jobs)) {
    world_.Fail(process.name + " does not come to rest");
  }
  const Heartbeats heartbeats = world_.AllHeartbeats();
  const auto is_this_host = [this](const SchedulerRecord& scheduler) {
    return scheduler.pid == pid_ && scheduler.alive;
  };
  if (std::ranges::none_of(heartbeats.Schedulers(), is_this_host)) {
    world_.Fail(process.name + " seems to be gone");
  }
  if (times_ != stage_.job().spec.zone_and_expression) return;
  const auto absence = heartbeats.AbsenceOf(world_.Record(stage_.job().spec.name));
  if (absence && absence->is_unattended) world_.Fail("a job seems unattended");
  for (Ledger& job : stage_.jobs) {
    job.CheckReports(process, std::max(calm_from, started_ + 2s), world_.now() - 3s);
  }
}

Stage::Stage(std::uint64_t seed, LuaRunner& lua, std::FILE* trace) : world(seed, lua, trace) {
  world.on_script = [this](int node, const Query& query, const holdfast::Reply& reply) {
    for (Ledger& job : jobs) {
      if (!job.run_starts || !std::ranges::contains(query.keys, job.spec.name)) continue;
      job.run_starts->Observe(node, *query.script, query.arguments, reply.text());
    }
  };
}

Ledger& Stage::AddJob(Overlap overlap, Missed missed, milliseconds delay) {
  if (recoveries > 0 && overlap == Overlap::kAllow) overlap = Overlap::kQueue;
  const std::string name = absl::StrCat("job", jobs.size());
  world.Say("scene", name, ": overlap ", static_cast<int>(overlap), ", missed ",
            static_cast<int>(missed), ", delay ", delay.count(), " ms");
  JobSpec spec = {name, "UTC all", TimesOf("UTC all", period), delay, overlap, missed};
  spec.recoveries = recoveries;
  return jobs.emplace_back(world, std::move(spec), period);
}

Ledger& Stage::job(const std::string& name) {
  return *std::find_if(jobs.begin(), jobs.end(),
                       [&](const Ledger& job) { return job.spec.name == name; });
}

void Stage::Deploy(const std::string& times) {
  job().deploys = true;
  job().spec.zone_and_expression = times;
  job().spec.next_time_after = TimesOf(times, period);
}

Process& Stage::NewProcess(const std::string& role) {
  const std::string name = absl::StrCat(role, processes.size());
  return processes.emplace_back(Process{name, world.Between(-most_skew, most_skew)});
}

Host& Stage::StartHost() {
  Host& host = hosts.emplace_back(*this, NewProcess("host"));
  host.Load();
  return host;
}

Host& Stage::StartOldHost() {
  Host& host = hosts.emplace_back(*this, NewProcess("old"), Site{.is_old = true});
  host.Load();
  return host;
}

Host& Stage::StartHost(Site site, JobsFile jobs_file) {
  Host& host = hosts.emplace_back(*this, NewProcess("host"), std::move(site));
  host.LoadFile(std::move(jobs_file));
  return host;
}

Process& Stage::StartHeartbeats(SchedulerHeartbeat heartbeat) {
  Process& process = NewProcess("other");
  heartbeat.id = process.name;
  RepeatHeartbeat(process, HeartbeatQuery("", &heartbeat));
  return process;
}

void Stage::RepeatHeartbeat(Process& process, Query heartbeat) {
  world.Send(process, heartbeat, [](const QueryResult&) {});
  world.After(process, kHeartbeatInterval,
              [this, &process, heartbeat] { RepeatHeartbeat(process, heartbeat); });
}

Process& Stage::FillHeartbeats(std::size_t room) {
  constexpr std::size_t kRoomForLines = 59'000;  // As in heartbeat.lua.
  constexpr std::size_t kRoomForOtherFields = 50;
  world.Say("scene", "the heartbeats have room for ", room, " bytes");
  const std::string long_path(kRoomForLines - kRoomForOtherFields - room, 'x');
  return StartHeartbeats({.scheduler = {.file = long_path}});
}

Host& Stage::StartSpoolHost(const std::string& user, const std::string& times) {
  job().deploys = true;
  const std::string usual_file = std::exchange(file, "spool of " + user);
  Host& host = hosts.emplace_back(*this, NewProcess("host"));
  file = usual_file;
  host.LoadCrontab(user, times);
  return host;
}

std::string Stage::ConflictingUser() {
  const auto heartbeats = std::make_shared<Heartbeats>();
  world.Send(NewProcess("check"), HeartbeatQuery(""),
             [heartbeats](const QueryResult& result) { *heartbeats = Heartbeats(result); });
  world.RunUntil(world.now() + 500ms);
  return heartbeats->NameConflictOf(job().spec.name).value_or(JobRecord::Conflict()).user;
}

Health Stage::HealthOf(const std::string& name) const {
  const Heartbeats heartbeats = world.AllHeartbeats();
  const JobState record = world.Record(name);
  const SchedulerAbsence absence = heartbeats.AbsenceOf(record).value_or(SchedulerAbsence());
  const bool is_watched = !absence.is_dropped && !record.schedule().zone_and_expression.empty();
  const auto has_failed_reload = [](const SchedulerRecord& scheduler) {
    return scheduler.alive && scheduler.reload_failed_since;
  };
  return {.is_retired = absence.is_dropped,
          .is_retirement_guessed = absence.is_drop_guessed,
          .is_unattended = is_watched && heartbeats.ReportsAsUnattended(name, record, absence),
          .is_unmonitored = is_watched && absence.is_unmonitored,
          .standby = heartbeats.StandbyOf(name, record),
          .sharing = heartbeats.SharingOf(name, record),
          .has_failed_reload = std::ranges::any_of(heartbeats.Schedulers(), has_failed_reload)};
}

void Stage::Kill(Process& process) {
  if (std::exchange(process.alive, false)) world.Say(process.name, "ends");
}

void Stage::Call(Ledger& job, AttemptPlan plan) {
  plan.recoveries = job.spec.recoveries;
  job_sim::StartAttempt(world, NewProcess("call"), job, mishaps, std::move(plan));
}

void Stage::Command(JobChange change) {
  Process& process = NewProcess("admin");
  Ledger& ledger = job();
  const bool pauses = change == JobChange::kPause, resumes = change == JobChange::kResume;
  world.Say(process.name, pauses ? "pauses" : resumes ? "resumes" : "changes the job");
  if (pauses || resumes) ledger.paused.reset();
  if (resumes) ledger.paused_from = kJobNever;
  const auto done = [this, &process, &ledger, pauses, resumes](const JobChangeResult& outcome) {
    const std::optional<bool> result = outcome.changed;
    changed = result;
    world.Say(process.name, !result ? "fails" : *result ? "is done" : "changes nothing");
    if (result && (pauses || resumes)) ledger.paused = pauses;
    if (result && pauses) ledger.paused_from = std::min(ledger.paused_from, world.now());
  };
  const auto send = [this, &process](Query query, QueryDone answered) {
    world.Send(process, std::move(query), std::move(answered));
  };
  ChangeJob(send, ledger.spec.name, change, process.name, done);
}

}  // namespace holdfast::core::job_sim
