// The actors of a scene: schedulers, single calls, and operators.
#ifndef HOLDFAST_TESTS_SIM_JOBS_STAGE_H_
#define HOLDFAST_TESTS_SIM_JOBS_STAGE_H_

#include "jobs/core/scheduler_core.h"
#include "sim/jobs/attempt.h"

namespace holdfast::core::job_sim {

class Stage;

// Where a scheduler runs.
struct Site {
  std::string host = "host";
  std::string file = "jobs";
  bool is_old = false;  // The scheduler is of format 8, which knows nothing of recoveries.
};

// What a scheduler reads at its start or reload.
struct JobsFile {
  std::map<std::string, std::string> times = {};  // By the job's name. "" disables the job.
  std::string group = {};
  bool has_skipped_files = false;
};

// What the health check concludes from the heartbeats and a job's record.
struct Health {
  bool is_retired = false;
  bool is_retirement_guessed = false;
  bool is_unattended = false;
  bool is_unmonitored = false;
  std::optional<JobRecord::Standby> standby = {};
  std::optional<JobRecord::Sharing> sharing = {};
  bool has_failed_reload = false;  // Of any live scheduler.
};

// A scheduler process with the real SchedulerCore.
class Host : JobHost, JobRunner {
 public:
  struct PastLoad {
    JobTime at;
    JobsFile file;
  };

  Host(Stage& stage, Process& its_process);
  Host(Stage& stage, Process& its_process, Site its_site);

  // Takes the jobs as they are deployed now.
  void Load();
  // Takes these jobs, and removes those that only the previous file had.
  void LoadFile(JobsFile file);
  // Finds an error in its file, and keeps its jobs.
  void FailReload();
  // Takes a job from the crontab of `user` that has the name of the first job. Empty `times`
  // disable it.
  void LoadCrontab(const std::string& user, const std::string& times);
  // Changes the board, as SchedulerIo does.
  void Tell(const std::function<void(SchedulerCore&)>& change);
  void EndAttempt(std::uint64_t id, const std::string& error = "", bool failed_start = false);
  // Ends the process once the board is idle.
  void Stop();
  bool was_stopped() const { return stopping_; }
  void CheckEnd(JobTime calm_from);

  Process& process;
  const Site site;
  std::vector<PastLoad> loads;  // The calls of LoadFile().
  std::size_t calm_syncs = 0;   // Since the end of the faults.
  int record_writes = 0;        // One for each server.
  int listings = 0;
  bool has_failed_reload = false;
  std::vector<std::string> notices;
  std::vector<JobAttempt> started_attempts;
  std::vector<std::pair<JobGap, std::string>> gaps;  // With their details.

 private:
  JobTime Now() override;
  JobTimes ParseStoredSchedule(const std::string& times) override;
  int GroupOf(const std::string& job) override { return job.back() % 2; }
  void Send(int group, Query query, QueryDone done) override;
  void ListJobs(JobNamesDone done) override;
  void ReadmitNodes() override { process.sessions.clear(); }

  void StartAttempt(const JobAttempt& attempt) override;
  void OnRunElsewhere(const std::string& job, const JobRecord::Run& run) override;
  void OnGap(const std::string& job, const JobGap& gap, const std::string& detail) override;
  void OnLogLine(const std::string& job, const std::string& text) override;

  void WakeIn(milliseconds delay);
  // Fails if `count` exceeds `at_once`, plus one for each `spacing` of the host's life, per job.
  void Bound(const char* what, std::size_t count, int at_once, milliseconds spacing);

  Stage& stage_;
  World& world_;
  SchedulerCore scheduler_;
  const JobTime started_;
  const std::int64_t pid_;  // Identifies the host among the heartbeats.
  std::string times_;       // Of the first job.
  std::uint64_t timer_ = 0;
  std::size_t syncs_ = 0;
  std::size_t attempts_ = 0;  // Those in progress.
  bool stopping_ = false;
};

class Stage {
 public:
  Stage(std::uint64_t seed, LuaRunner& lua, std::FILE* trace);

  Ledger& AddJob(Overlap overlap, Missed missed, milliseconds delay = 0ms);
  Ledger& job(const std::string& name);
  Ledger& job() { return jobs.front(); }
  // Changes the schedule of the first job, for the hosts that start or load from now on.
  void Deploy(const std::string& times);

  // The time that is `periods` after the start.
  JobTime T(int periods) const { return kEpoch + periods * period; }

  Process& NewProcess(const std::string& role);
  Host& StartHost();
  Host& StartOldHost();
  Host& StartHost(Site site, JobsFile jobs_file);
  // Writes this heartbeat regularly, until the process is killed.
  Process& StartHeartbeats(SchedulerHeartbeat heartbeat);
  // Starts a heartbeat that leaves at most `room` bytes for all others.
  Process& FillHeartbeats(std::size_t room);
  void Kill(Process& process);
  // Runs `job` once, as `run --once-at` does.
  void Call(Ledger& job, AttemptPlan plan);
  // An operator changes the first job.
  void Command(JobChange change);
  // Starts a scheduler of a spool folder. See Host::LoadCrontab.
  Host& StartSpoolHost(const std::string& user, const std::string& times);
  // Returns the user whom the health check names in a conflict about the first job, or "".
  std::string ConflictingUser();
  Health HealthOf(const std::string& name) const;

  World world;
  milliseconds period = 10s;
  milliseconds most_skew = 200ms;  // Of the processes, in both directions.
  std::size_t max_running = 0;
  int recoveries = 0;         // Of the jobs that are added from now on.
  std::string file = "jobs";  // Of the hosts that start from now on.
  Mishaps mishaps;
  bool listing_fails = false;
  milliseconds extra_listing_time{0};
  std::deque<Ledger> jobs;
  std::deque<Process> processes;
  std::deque<Host> hosts;
  std::optional<bool> changed;  // The result of the last command.

 private:
  void RepeatHeartbeat(Process& process, Query heartbeat);
};

}  // namespace holdfast::core::job_sim

#endif  // HOLDFAST_TESTS_SIM_JOBS_STAGE_H_
