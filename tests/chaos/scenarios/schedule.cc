// Three hosts run `holdfast schedule` with 20 jobs, while schedulers and runs are killed, the file
// is reloaded and changed, jobs are paused, clocks are set, and the servers, which persist nothing,
// are restarted one by one. No scheduled time runs twice, each has an outcome, and the outcomes
// agree with a ledger that the commands write.
//
//   chaos schedule SERVERS SECONDS [--seed S]
//
// If HOLDFAST_TEST_OLD_PROGRAM names the program of the last release, one host runs that program.
// Prints what was done and what came of it. Exit 0: no violation.
#include "chaos/judges/schedule_judge.h"
#include "chaos/suite.h"

namespace holdfast::testing {
namespace schedule_run {
namespace {

using Time = JobRecord::Time;

constexpr int kHosts = 3, kJobs = 20;
constexpr milliseconds kMaxTtl = 3s;

Time Now() { return std::chrono::floor<milliseconds>(std::chrono::system_clock::now()); }

std::string NameOf(int job) { return "job" + std::to_string(job); }

// Otherwise the nodes would refuse the first times, which then belong to no schedule.
BlockingClient Install(Nodes& nodes) {
  for (const auto& node : nodes) node->MarkAsNew();
  return NewImpatientClient({.nodes = nodes.urls(), .max_ttl = kMaxTtl}, kNoWait);
}

class ScheduleChaos {
 public:
  explicit ScheduleChaos(const RunOptions& options)
      : options_(options),
        random_(options.seed),
        nodes_(options.servers, Durability::kNone),
        client_(Install(nodes_)) {}

  int Do() {
    for (int job = 0; job < kJobs; ++job) periods_.push_back(Draw(2, 7));
    WriteFile();
    for (int host = 0; host < kHosts; ++host) {
      hosts_.push_back({host == 0 && old_program_ != nullptr ? old_program_ : HOLDFAST_PROGRAM});
      Start(hosts_.back());
    }
    if (!Eventually([this] { return HasOutcomesUpTo(Time()); })) abort();
    const Time end = Now() + std::chrono::seconds(options_.seconds);
    while (Now() < end) Step();
    Heal();
    // A missing outcome shows in the judgement.
    Eventually([&] { return HasOutcomesUpTo(end); });
    for (const Host& host : hosts_) kill(host.pid, SIGTERM);
    for (const Host& host : hosts_) waitpid(host.pid, nullptr, 0);
    Observe();
    return Judge(end) ? 0 : 1;
  }

 private:
  struct Host {
    std::string program;
    ClockFile clock{0};
    pid_t pid = 0;
  };
  struct Fault {
    const char* name;
    void (ScheduleChaos::*strike)();
    int longest_pause_ms;
    Time next{};
    int count = 0;
  };

  int Draw(int low, int high) { return std::uniform_int_distribution(low, high)(random_); }
  Host& AnyHost() { return hosts_[Draw(0, kHosts - 1)]; }

  // Some jobs fail, and some take longer than their period.
  void WriteFile() const {
    constexpr const char* kMissed[] = {"latest", "all", "none"};
    constexpr const char* kOverlap[] = {"skip", "queue", "allow", "skip"};
    std::string text = "jobs:\n";
    for (int job = 0; job < kJobs; ++job) {
      const int status = job % 7 == 6 ? 3 : 0;
      const std::string run = " $HOLDFAST_NAME $HOLDFAST_INSTANT ";
      absl::StrAppend(&text, "  ", NameOf(job), ": {every: ", periods_[job],
                      "s, ttl: 2s, missed: ", kMissed[job % 3], ", overlap: ", kOverlap[job % 4],
                      ", spread: ", job % 5 == 0 ? "3s" : "0s", ", command: 'echo begin", run,
                      "$HOLDFAST_FENCE >>", ledger_, "; sleep ", job % 6 == 0 ? "2.5" : "0.1",
                      "; echo end", run, status, " >>", ledger_, "; exit ", status, "'}\n");
    }
    std::filesystem::rename(folder_.Write("new.yaml", text), file_);
  }

  void Start(Host& host) {
    std::vector<std::string> environment = host.clock.environment();
    environment.push_back("HOLDFAST_NODES=" + absl::StrJoin(nodes_.urls(), ","));
    environment.push_back(absl::StrCat("HOLDFAST_MAX_TTL=", kMaxTtl.count(), "ms"));
    const std::size_t started = CountStarts();
    const Fd log(open(log_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600));
    host.pid = Spawn({host.program, "schedule", file_}, {.err = log.get()}, environment);
    // Before its first line, a signal would end the scheduler.
    if (!Eventually([&] { return CountStarts() > started; })) abort();
  }

  std::vector<std::string> Log() const {
    std::ifstream file(log_);
    return Lines({std::istreambuf_iterator<char>(file), {}});
  }
  std::size_t CountStarts() const {
    return std::ranges::count_if(Log(), [](const std::string& line) {
      return line.find("jobs: 20") != line.npos && line.find("reload") == line.npos;
    });
  }

  void Step() {
    for (Fault& fault : faults_) {
      if (Now() < fault.next) continue;
      (this->*fault.strike)();
      ++fault.count;
      fault.next = Now() + milliseconds(Draw(fault.longest_pause_ms / 4, fault.longest_pause_ms));
    }
    Roll();
    Observe();
    std::this_thread::sleep_for(200ms);
  }

  static std::vector<pid_t> RunsOf(const Host& host) {
    std::ifstream list(absl::StrCat("/proc/", host.pid, "/task/", host.pid, "/children"));
    return {std::istream_iterator<pid_t>(list), {}};
  }

  // Kills a scheduler, its runs, or both. While it is stopped, it cannot reap its runs.
  void Kill() {
    Host& host = AnyHost();
    const int what = Draw(0, 2);
    kill(host.pid, SIGSTOP);
    waitpid(host.pid, nullptr, WUNTRACED);
    for (const pid_t run : what == 0 ? std::vector<pid_t>() : RunsOf(host)) kill(run, SIGKILL);
    what == 1 ? static_cast<void>(kill(host.pid, SIGCONT)) : Replace(host);
  }

  void Replace(Host& host) {
    kill(host.pid, SIGKILL);
    waitpid(host.pid, nullptr, 0);
    Start(host);
  }

  static void Reload(const Host& host) { kill(host.pid, SIGHUP); }
  void ReloadAny() { Reload(AnyHost()); }

  // A job's schedule changes again only long after the judge has seen the last change.
  void Deploy() {
    int& period = periods_[deploys_++ % kJobs];
    period = 2 + (period - 2 + Draw(1, 5)) % 6;
    WriteFile();
    for (Host& host : hosts_) Reload(host);
  }

  void PauseOrResume() {
    if (!paused_.empty()) return Resume();
    paused_ = NameOf(Draw(0, kJobs - 1));
    const bool confirmed = client_.PauseJob(paused_, "chaos").ok();
    // A run may start a second before its time.
    paused_from_ = confirmed ? Now() + 1s : Time::max();
  }

  void Resume() {
    judge_.NotePause(paused_, paused_from_, Now());
    if (!Eventually([this] { return client_.ResumeJob(paused_, "chaos").ok(); })) abort();
    paused_.clear();
  }

  // At most one clock is far off.
  void SetClocks() {
    for (Host& host : hosts_) host.clock.Set(std::int64_t{Draw(-150, 150)} * 1'000'000);
    if (Draw(0, 1) == 0) AnyHost().clock.Set(std::int64_t{Draw(-20, 60)} * 1'000'000'000);
  }

  // As the documented procedure: the next server restarts when all others vote.
  void Roll() {
    if (Now() < next_restart_ || nodes_.size() < 3) return;
    RedisServer& node = nodes_[restarts_ % nodes_.size()];
    if (!node.runs()) {
      node.RestartEmpty();
      const bool is_last = ++restarts_ % nodes_.size() == 0;
      next_restart_ = Now() + kMaxTtl + milliseconds(Draw(500, is_last ? 10'000 : 2'000));
    } else if (const auto check = client_.CheckRestart({.patience = 0ms});
               check.ok() && check->missing.empty()) {
      node.Kill();
      next_restart_ = Now() + milliseconds(Draw(0, 1'000));
    }
  }

  void Heal() {
    for (const auto& node : nodes_) {
      if (!node->runs()) node->RestartEmpty();
    }
    if (!paused_.empty()) Resume();
    for (Host& host : hosts_) {
      host.clock.Set(0);
      Reload(host);
    }
  }

  std::vector<JobRecord> Observe() {
    std::vector<JobRecord> jobs = client_.ListJobs().value_or(JobList()).jobs;
    for (const JobRecord& job : jobs) judge_.Observe(job);
    return jobs;
  }

  bool HasOutcomesUpTo(Time end) {
    std::this_thread::sleep_for(100ms);
    return kJobs == std::ranges::count_if(Observe(), [end](const JobRecord& job) {
             return job.schedule && job.schedule->due > end + job.schedule->delay;
           });
  }

  bool Judge(Time end) {
    std::ifstream ledger(ledger_);
    judge_.ReadLedger(ledger);
    const std::vector<std::string> violations = judge_.Judge(end);
    for (const Fault& fault : faults_) printf("%d %s, ", fault.count, fault.name);
    printf("%zu restarts of servers\n", restarts_);
    std::map<std::string, int> counts = judge_.counts();
    printf("scheduled times: %s\n", absl::StrJoin(counts, ", ", absl::PairFormatter(" ")).c_str());
    if (!violations.empty()) PrintLogOf(violations.front());
    PrintViolations(violations);
    return violations.empty() && DidEnough("runs", counts["ran"], 3 * kJobs, options_);
  }

  // A violation begins with "JOB of TIME". Prints the lines of that job and minute.
  void PrintLogOf(const std::string& violation) const {
    const std::string job = violation.substr(0, violation.find(' '));
    const std::string minute = violation.substr(job.size() + 4, 16);
    for (const std::string& line : Log()) {
      if (line.find(job + ":") != line.npos && line.find(minute) != line.npos) puts(line.c_str());
    }
  }

  const RunOptions options_;
  const char* const old_program_ = getenv("HOLDFAST_TEST_OLD_PROGRAM");
  std::mt19937_64 random_;
  TempDir folder_;
  const std::string file_ = folder_.File("jobs.yaml");
  const std::string ledger_ = folder_.File("ledger");
  const std::string log_ = folder_.File("log");
  Nodes nodes_;
  BlockingClient client_;
  ScheduleJudge judge_;
  std::vector<int> periods_;
  std::vector<Host> hosts_;
  std::vector<Fault> faults_ = {{"kills", &ScheduleChaos::Kill, 6'000},
                                {"reloads", &ScheduleChaos::ReloadAny, 5'000},
                                {"changed schedules", &ScheduleChaos::Deploy, 10'000},
                                {"pauses or resumes", &ScheduleChaos::PauseOrResume, 16'000},
                                {"clock steps", &ScheduleChaos::SetClocks, 8'000}};
  int deploys_ = 0;
  std::string paused_;
  Time paused_from_{};
  std::size_t restarts_ = 0;
  Time next_restart_{};
};

}  // namespace
}  // namespace schedule_run

int RunSchedule(const RunOptions& options) { return schedule_run::ScheduleChaos(options).Do(); }

}  // namespace holdfast::testing
