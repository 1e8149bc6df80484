// Many processes with the same jobs and one office of leader, by clocks that differ, while nodes
// and processes are killed. Each job runs once each second, or not at all if its process was
// killed, and there are never two leaders.
//
//   chaos jobs SERVERS SECONDS [--seed S]
//
// Prints what was done and what came of it. Exit 0: no violation.
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "chaos/suite.h"
#include "holdfast/sync/leader.h"
#include "holdfast/sync/scheduler.h"

namespace holdfast::testing {
namespace jobs_run {
namespace {

constexpr int kProcesses = 12, kJobs = 20;
constexpr int kClocksApartMs = 300;
constexpr char kOffice[] = "office";

// Short, so that the lock of a killed process is gone when the job is due again.
constexpr milliseconds kTtl{500};

// --- A process with jobs -------------------------------------------------------------------------

// A log to which all processes append whole lines.
class Journal {
 public:
  explicit Journal(const std::string& path)
      : file_(open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600)) {}

  void Write(const std::string& line) const {
    const std::string text = line + "\n";
    if (write(file_, text.data(), text.size()) != static_cast<ssize_t>(text.size())) abort();
  }

 private:
  int file_;
};

struct WorkerPlan {
  std::string journal;
  std::string store;  // The socket of a server that nothing happens to.
  int clock_ms = 0;
  std::vector<std::string> nodes;
};

void RunJob(const std::string& job, const JobRun& run, const WorkerPlan& plan,
            const Journal& journal) {
  const auto planned = run.planned().time_since_epoch().count();
  std::ostringstream line;
  line << "run " << job << " " << planned << " " << run.fence() << " " << getpid();
  journal.Write(line.str());
  RedisConnection store(plan.store);
  const std::string reply = store.Command(
      FencedSetCommand({.key = job, .value = std::to_string(planned), .fence = run.fence()}));
  if (!reply.starts_with("1") && !run.stop().stop_requested()) journal.Write("stale " + job);
}

// A leader says that it leads, again and again.
void Lead(const Term& term, const Journal& journal) {
  while (!term.stop().stop_requested()) {
    const std::int64_t now = BootTime();
    if (term.stop().stop_requested()) return;
    journal.Write("leads " + std::to_string(now) + " " + std::to_string(term.fence()));
    std::this_thread::sleep_for(5ms);
  }
}

int Work(const WorkerPlan& plan) {
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);
  SetWallClock(std::int64_t{plan.clock_ms} * 1'000'000);
  const Journal journal(plan.journal);
  const auto client = BlockingClient::Create({.nodes = plan.nodes,
                                              .owner = "w" + std::to_string(getpid()),
                                              .max_ttl = 1s,
                                              .connect_timeout = 800ms,
                                              .command_timeout = 800ms,
                                              .trust_persistence = true});
  if (!client.ok()) return 1;
  const auto note_reason = [&journal](const JobEvent& event) {
    if (event.status.ok()) return;
    const auto planned = event.planned.time_since_epoch().count();
    const std::string reason = absl::StrReplaceAll(event.status.message(), {{"\n", " "}});
    journal.Write(absl::StrCat("reason ", std::string(event.job), " ", planned, " ", reason));
  };
  Scheduler scheduler(*client, {.on_event = note_reason});
  for (int i = 0; i < kJobs; ++i) {
    const std::string name = "job" + std::to_string(i);
    const auto run = [&plan, &journal, name](const JobRun& each) {
      RunJob(name, each, plan, journal);
    };
    const absl::Status added = scheduler.Add(name, CronTimes::Every(1s).value(), run,
                                             {.missed = Missed::kNone, .ttl = kTtl});
    if (!added.ok()) return 1;
  }
  Leader leader(*client, kOffice, {.ttl = kTtl});
  std::stop_source stop;
  std::thread leads([&] {
    const auto lead = [&journal](const Term& term) { Lead(term, journal); };
    while (!stop.stop_requested()) static_cast<void>(leader.Run(lead, stop.get_token()));
  });
  std::thread runs([&] { static_cast<void>(scheduler.Run(stop.get_token())); });
  int signal = 0;
  sigwait(&ends, &signal);
  stop.request_stop();
  runs.join();
  leads.join();
  return 0;
}

// --- The run -------------------------------------------------------------------------------------

struct RunOfJob {
  std::string job;
  std::int64_t planned;

  // NOLINTNEXTLINE(modernize-use-nullptr): it takes the operator for a comparison with 0.
  auto operator<=>(const RunOfJob&) const = default;
};

class JobChaos {
 public:
  explicit JobChaos(const RunOptions& options)
      : options_(options), random_(options.seed), nodes_(options.servers) {}

  int Do() {
    Install();
    for (int i = 0; i < kProcesses; ++i) workers_.push_back(StartWorker());
    const std::int64_t end = BootTime() + options_.seconds * std::int64_t{1'000'000'000};
    // A process that has just started, and one that was ended, may leave the rest to the others.
    const std::int64_t first = UnixSeconds() + 3;
    while (BootTime() < end) Step();
    const std::int64_t last = UnixSeconds() - 2;
    Heal();
    for (const pid_t worker : workers_) kill(worker, SIGTERM);
    for (const pid_t worker : workers_) {
      int status = 0;
      waitpid(worker, &status, 0);
      // A process that has only just started does not handle the signal yet.
      if (status != 0 && status != SIGTERM) {
        violations_.push_back("a process ended with " + std::to_string(status));
      }
    }
    NoteClaims();
    return Judge(first, last) ? 0 : 1;
  }

 private:
  static std::int64_t UnixSeconds() {
    return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now())
        .time_since_epoch()
        .count();
  }
  int Draw(int low, int high) { return std::uniform_int_distribution(low, high)(random_); }
  std::int64_t In(int low_ms, int high_ms) {
    return BootTime() + Draw(low_ms, high_ms) * std::int64_t{1'000'000};
  }

  // Makes the nodes look as if they had been running for a long time.
  void Install() {
    const auto client = BlockingClient::Create({.nodes = nodes_.urls(), .max_ttl = 1s}).value();
    if (!client.Acquire("first", {.ttl = kTtl, .wait = 10s}).ok()) abort();
    for (const auto& node : nodes_) node->Command({"HSET", "holdfast:guard", "till", "1"});
  }

  pid_t StartWorker() {
    std::vector<std::string> argv = {"/proc/self/exe", "job-worker", journal_, store_.socket_path(),
                                     std::to_string(Draw(0, kClocksApartMs))};
    for (const std::string& url : nodes_.urls()) argv.push_back(url);
    return Spawn(argv, {.err = STDERR_FILENO});
  }

  void Step() {
    const std::int64_t now = BootTime();
    if (now >= next_kill_) {
      pid_t& worker = workers_[static_cast<std::size_t>(Draw(0, kProcesses - 1))];
      kill(worker, SIGKILL);
      waitpid(worker, nullptr, 0);
      killed_.insert("w" + std::to_string(worker));
      worker = StartWorker();
      next_kill_ = In(300, 2'000);
    }
    if (now >= next_fault_) {
      down_ < 0 ? KillNode() : RestartNode();
    }
    if (now >= next_note_) {
      NoteClaims();
      next_note_ = In(5'000, 5'000);
    }
    Yield();
  }

  // At most one node is down, and none if there are fewer than three servers.
  void KillNode() {
    next_fault_ = In(500, 3'000);
    if (options_.servers < 3) return;
    down_ = Draw(0, options_.servers - 1);
    nodes_[static_cast<std::size_t>(down_)].Kill();
    ++node_kills_;
  }
  void RestartNode() {
    nodes_[static_cast<std::size_t>(down_)].Restart();
    down_ = -1;
    next_fault_ = In(1'000, 4'000);
  }
  void Heal() {
    if (down_ >= 0) RestartNode();
  }

  // Notes which processes have claimed which runs. The nodes keep only the last twenty runs of a
  // job.
  void NoteClaims() {
    for (const auto& node : nodes_) {
      for (int i = 0; i < kJobs && node->runs(); ++i) {
        const std::string job = "job" + std::to_string(i);
        for (const std::string& line :
             Lines(node->Command({"GET", "holdfast:fired:lock:" + job}))) {
          const std::int64_t planned = atoll(line.c_str()) / 1'000;
          claims_[{job, planned}].insert(line.substr(line.rfind(':') + 1));
        }
      }
    }
  }

  bool Judge(std::int64_t first, std::int64_t last) {
    std::map<RunOfJob, int> runs;
    std::map<std::int64_t, std::uint64_t> leaders;
    std::ifstream file(journal_);
    for (std::string kind; file >> kind;) {
      if (kind == "run") {
        RunOfJob run;
        std::string fence, pid;
        file >> run.job >> run.planned >> fence >> pid;
        if (++runs[run] > 1) violations_.push_back(Text(run) + " ran more than once");
      } else if (kind == "reason") {
        RunOfJob run;
        std::string reason;
        file >> run.job >> run.planned >> std::ws;
        std::getline(file, reason);
        reasons_[run].insert(reason);
      } else if (kind == "leads") {
        std::int64_t when = 0;
        std::uint64_t fence = 0;
        file >> when >> fence;
        leaders[when] = std::max(leaders[when], fence);
      } else {
        std::string job;
        file >> job;
        violations_.push_back(job + ": a run had a fence that was older than that of the last one");
      }
    }
    JudgeMissing(runs, first, last);
    const int terms = JudgeLeaders(leaders);
    const int expected = static_cast<int>(last - first + 1) * kJobs;
    printf("%zu runs of jobs, %d of %d expected ones are missing since their process was killed\n",
           runs.size(), excused_, expected);
    printf("%d terms of leaders; %zu processes and %d nodes were killed\n", terms, killed_.size(),
           node_kills_);
    PrintViolations(violations_);
    return violations_.empty() &&
           DidEnough("runs", static_cast<int>(runs.size()), 60 * kJobs / 2, options_);
  }

  // Only the process that claimed the run knows whether it began.
  void JudgeMissing(const std::map<RunOfJob, int>& runs, std::int64_t first, std::int64_t last) {
    for (int i = 0; i < kJobs; ++i) {
      for (std::int64_t planned = first; planned <= last; ++planned) {
        const RunOfJob run = {"job" + std::to_string(i), planned};
        if (runs.contains(run)) continue;
        const std::set<std::string>& claimants = claims_[run];
        const bool died = std::any_of(claimants.begin(), claimants.end(),
                                      [this](const auto& who) { return killed_.contains(who); });
        ++excused_;
        if (died) continue;
        --excused_;
        violations_.push_back(Text(run) + " did not run, and nobody was killed who wanted to: " +
                              absl::StrJoin(reasons_[run], "; "));
      }
    }
  }

  // The fences of the leaders must rise in the order of time. Returns the number of terms.
  int JudgeLeaders(const std::map<std::int64_t, std::uint64_t>& leaders) {
    std::set<std::uint64_t> terms;
    for (const auto& [when, fence] : leaders) {
      if (!terms.empty() && fence < *terms.rbegin()) {
        violations_.push_back("two leaders at " + std::to_string(when));
      }
      terms.insert(fence);
    }
    return static_cast<int>(terms.size());
  }

  static std::string Text(const RunOfJob& run) {
    return run.job + " of " + std::to_string(run.planned);
  }

  const RunOptions options_;
  std::mt19937_64 random_;
  TempDir folder_;
  const std::string journal_ = folder_.File("journal");
  RedisServer store_{ServerSetup{.unix_socket = true}};
  Nodes nodes_;
  std::vector<pid_t> workers_;
  std::set<std::string> killed_;
  std::map<RunOfJob, std::set<std::string>> claims_;
  std::map<RunOfJob, std::set<std::string>> reasons_;  // What the schedulers said of each run.
  std::vector<std::string> violations_;
  std::int64_t next_kill_ = In(2'000, 3'000);
  std::int64_t next_fault_ = In(2'000, 3'000);
  std::int64_t next_note_ = 0;
  int down_ = -1;  // The node that is killed, if there is one.
  int node_kills_ = 0;
  int excused_ = 0;
};

}  // namespace
}  // namespace jobs_run

int RunJobs(const RunOptions& options) { return jobs_run::JobChaos(options).Do(); }

int RunJobWorker(int argc, char** argv) {
  if (argc < 5) return kWrongUsage;
  return jobs_run::Work({.journal = argv[1],
                         .store = argv[2],
                         .clock_ms = atoi(argv[3]),
                         .nodes = std::vector<std::string>(argv + 4, argv + argc)});
}

}  // namespace holdfast::testing
