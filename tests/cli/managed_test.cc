// The default of managed services: volatile-lru, one replica behind one address, and no CONFIG.
// HOLDFAST_TEST_FAILOVERS is a number of failovers to run with the example file's real times.
#include "cli/program.h"
#include "support/managed_service.h"
#include "support/status_matchers.h"

namespace holdfast::testing::managed_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

const Words kWithoutConfig = {"--rename-command", "CONFIG", ""};
// The overlap is then 3 s instead of 12 s.
const Words kShortLag = {"--min-replicas-max-lag", "1"};

std::string ReadFile(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

// Writes 3 MB of expiring keys per second, so that an idle key is evicted within seconds.
class CacheLoad {
 public:
  explicit CacheLoad(std::uint16_t port)
      : thread_([port](const std::stop_token& stop) { Write(port, stop); }) {}

 private:
  static void Write(std::uint16_t port, const std::stop_token& stop) {
    const std::string value(30'000, 'x');
    std::optional<RedisConnection> connection;
    for (int key = 0; !stop.stop_requested(); ++key) {
      if (!connection || !connection->IsOpen()) connection.emplace(port);
      connection->Command({"SET", absl::StrCat("cache:", key), value, "EX", "3600"});
      std::this_thread::sleep_for(milliseconds(10));
    }
  }

  std::jthread thread_;
};

class ManagedTest : public ::testing::Test {
 protected:
  // Starts the servers, and writes a configuration that only names them.
  void StartService(const Words& settings) {
    service_.emplace(settings);
    Configure("");
  }
  void DeclareNew() {
    const Finished end = Run({"run", "--new-installation", "first", "--", "true"});
    ASSERT_EQ(end.exit_status, 0) << end;
  }

  void Configure(const std::string& keys) const {
    folder_.Write("holdfast.yaml", "nodes: [" + service_->address().url() + "]\n" + keys);
  }
  std::string ExampleFile() const {
    const std::string text = ReadFile(HOLDFAST_SOURCE_DIR "/docs/examples/config/managed.yaml");
    EXPECT_THAT(text, HasSubstr("primary.example:6379"));
    return absl::StrReplaceAll(text, {{"primary.example:6379", service_->address().address()}});
  }

  // Runs the program in the test's folder. Its stderr is appended to the file `log`, if named.
  std::unique_ptr<Process> Start(const Words& arguments, const std::string& log = "") const {
    const std::string redirection = log.empty() ? "" : " 2>>" + log;
    Words argv = {"sh", "-c", "cd \"$0\" && exec \"$@\"" + redirection, folder_.path()};
    for (const std::string& word : ProgramWith(arguments)) argv.push_back(word);
    const Words variables = {"HOLDFAST_CONFIG=" + folder_.File("holdfast.yaml")};
    return std::make_unique<Process>(argv, variables);
  }
  Finished Run(const Words& arguments) const { return Start(arguments)->Wait(); }
  Json RunForJson(Words arguments) const {
    arguments.emplace_back("--json");
    return Json::parse(Run(arguments).out);
  }

  // Holds the lock "held" until the file "stop" exists.
  std::unique_ptr<Process> StartHolder() const {
    const char* const script = "echo holding; until [ -e stop ]; do sleep 0.5; done";
    auto holder = Start({"run", "held", "--", "sh", "-c", script});
    EXPECT_TRUE(holder->WaitForOutput("holding"));
    return holder;
  }

  Words LinesOf(const std::string& file) const {
    return absl::StrSplit(ReadFile(folder_.File(file)), '\n', absl::SkipEmpty());
  }

  TempDir folder_;
  std::optional<ManagedService> service_;
};

TEST_F(ManagedTest, InitAndDoctorPassAndDoctorSaysWhatStopsLocks) {
  StartService(kWithoutConfig);
  const auto asks_nothing = Not(AnyOf(HasSubstr("warning"), HasSubstr("fail-over")));
  for (const Words& command : {Words{"init", "--new-installation"}, Words{"doctor"}}) {
    const Finished end = Run(command);
    EXPECT_EQ(end.exit_status, 0) << end;
    EXPECT_THAT(end.out + end.err, asks_nothing);
  }
  EXPECT_THAT(LastFinished().out,
              HasSubstr(absl::StrCat("note: ", service_->address().address(),
                                     " hears 1 of 1 replica. Locks stop there if")));
  EXPECT_EQ(RunForJson({"doctor"})["nodes"][0]["watched_replicas"],
            Json({{"expected", 1}, {"heard", 1}}));

  Configure("acknowledgedWarnings: [fail-over]");
  EXPECT_THAT(Run({"doctor"}).out, HasSubstr("Locks stop there"));

  Configure("acknowledgedWarnings: [lost-replicas]");
  EXPECT_THAT(Run({"doctor"}).out, Not(HasSubstr("Locks stop there")));
  EXPECT_FALSE(RunForJson({"doctor"})["nodes"][0].contains("watched_replicas"));
}

TEST_F(ManagedTest, DoctorSaysBeforehandWhatAFailoverCosts) {
  StartService(kWithoutConfig);
  DeclareNew();
  const Finished end = Run({"doctor", "--verbose"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, AllOf(HasSubstr("extended for 12 s, and none is granted for 42 s"),
                             HasSubstr("survives with a TTL of at least 26 s"),
                             HasSubstr("a TTL of 10 s, so a failover would stop its command"),
                             HasSubstr("Set HOLDFAST_MIN_TTL=26s"), Not(HasSubstr("maxTtl")),
                             HasSubstr("due in those 42 s are refused"), HasSubstr("1d: 12 h"),
                             HasSubstr("--unknown run")));
  Json expected = {
      {"extension_pause_ms", 12'000}, {"grant_pause_ms", 42'000}, {"min_ttl_ms", 26'000}};
  Json report = RunForJson({"doctor"});
  EXPECT_EQ(report["nodes"][0]["failover"], expected);
  expected.update({{"server", service_->address().address()},
                   {"ttl_ms", 10'000},
                   {"ttl_survives", false},
                   {"refuses_jobs", true}});
  EXPECT_EQ(report["failover"], expected);
}

TEST_F(ManagedTest, DoctorSaysWhatTrustingFailoversMeans) {
  StartService(kWithoutConfig);
  DeclareNew();
  Configure("trustFailover: true");
  EXPECT_THAT(Run({"doctor"}).out, HasSubstr("until the new master has run for maxTtl (30 s)"));
  const Finished end = Run({"doctor", "--verbose"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, AllOf(HasSubstr("are trusted, so no lock is granted for only 2 s"),
                             HasSubstr("two holders"), HasSubstr("10 s, which is enough"),
                             HasSubstr("until the new master has run for maxTtl (30 s)"),
                             Not(HasSubstr("no effect")), Not(HasSubstr("Locks stop there")),
                             Not(HasSubstr("refused"))));
  Json report = RunForJson({"doctor"});
  EXPECT_EQ(report["failover"]["trusted"], true);
  EXPECT_EQ(report["failover"]["refuses_jobs"], false);
}

TEST_F(ManagedTest, OnlyTheHostThatRunsAJobWarnsAndInOneLine) {
  StartService({});
  DeclareNew();
  EXPECT_EQ(Run({"run", "--once-per", "1d", "healthy", "--", "true"}).err, "");
  service_->master().Command({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  const Words daily = {"run", "--once-per", "1d", "report", "--", "true"};
  const Finished ran = Run(daily);
  EXPECT_THAT(ran.err, HasSubstr("allkeys-lru"));
  EXPECT_EQ(std::ranges::count(ran.err, '\n'), 1) << ran;
  const Finished skipped = Run(daily);
  EXPECT_EQ(skipped.exit_status, 0) << skipped;
  EXPECT_EQ(skipped.err, "");
}

TEST_F(ManagedTest, ALockIsExtendedByItsTokenDuringThePause) {
  StartService(kWithoutConfig);
  Configure("trustFailover: true\nmaxTtl: 2s");
  DeclareNew();
  const std::string token = RunForJson({"acquire", "--keep-for", "1h", "a"})["token"];
  ASSERT_TRUE(Eventually([this] { return service_->replica_uptime() > seconds(2); }));
  ASSERT_NO_FATAL_FAILURE(service_->FailOver());
  EXPECT_EQ(Run({"extend", "a", token}).exit_status, 0);
}

TEST_F(ManagedTest, ACommandThatBeginsTheTrustedPauseWaitsItOutAndTriesOnce) {
  StartService(kWithoutConfig);
  Configure("trustFailover: true\nmaxTtl: 2s");
  DeclareNew();
  const std::string token = RunForJson({"acquire", "--keep-for", "1h", "held"})["token"];
  ASSERT_TRUE(Eventually([this] { return service_->replica_uptime() > seconds(2); }));
  const std::pair<Words, int> commands[] = {
      {{"acquire", "--ttl", "2s", "-n", "a"}, 0},
      {{"run", "-w", "500ms", "b", "--", "true"}, 0},
      {{"run", "-n", "held", "--", "true"}, 75},
      {{"run", "-n", "--token", token, "held", "--", "true"}, 0},
      {{"inspect", "-q", "free"}, 0},
      {{"wait", "-w", "100ms", "free"}, 0},
      {{"resize", "permits", "3"}, 0},
      {{"doctor"}, 0}};
  for (const auto& [arguments, exit_status] : commands) {
    ASSERT_NO_FATAL_FAILURE(service_->FailOver());
    const Finished end = Run(arguments);
    EXPECT_EQ(end.exit_status, exit_status) << arguments.front() << ": " << end;
  }
}

// The new master has just started, so its pause lasts almost 30 s.
TEST_F(ManagedTest, AYoungMasterFailsAnExtensionByTokenButNotTheCheckOfJobs) {
  StartService(kWithoutConfig);
  Configure("trustFailover: true");
  DeclareNew();
  ASSERT_EQ(Run({"run", "--once-per", "1d", "report", "--", "true"}).exit_status, 0);
  const std::string token = RunForJson({"acquire", "--keep-for", "1h", "a"})["token"];
  ASSERT_NO_FATAL_FAILURE(service_->FailOver());
  EXPECT_EQ(Run({"extend", "a", token}).exit_status, 69);
  EXPECT_EQ(Run({"run", "-n", "b", "--", "true"}).exit_status, 69);
  EXPECT_EQ(Run({"jobs", "--check"}).exit_status, 0);
}

// The connection stays on a server that is demoted and promoted again, so nothing breaks it.
TEST_F(ManagedTest, AnIdleConnectionOutlastsTwoTrustedFailovers) {
  StartService(kWithoutConfig);
  ClientOptions options = {.max_ttl = seconds(2), .trust_failover = true};
  const auto connect = [&](bool is_new) {
    options.nodes = {service_->master().url()};
    options.new_installation = is_new;
    return NewClient(options, kNoWait);
  };
  const AcquireOptions patient = {.ttl = seconds(2), .wait = kPatience};
  ASSERT_THAT(connect(/*is_new=*/true).Nodes(), IsOk());
  for (int round = 0; round < 2; ++round) {
    const BlockingClient idle = connect(/*is_new=*/false);
    ASSERT_THAT(idle.Acquire("a", patient), IsOk());
    ASSERT_NO_FATAL_FAILURE(service_->FailOver());
    ASSERT_THAT(connect(/*is_new=*/false).Acquire("b", patient), IsOk());
    ASSERT_NO_FATAL_FAILURE(service_->FailOver());
    ASSERT_THAT(idle.Acquire("c", patient), IsOk());
    EXPECT_THAT(service_->master().Command({"HGET", "holdfast:guard", "trusted"}),
                EndsWith(service_->master().Command({"HGET", "holdfast:guard", "till"})))
        << "a full quarantine has followed the failover";
  }
}

TEST_F(ManagedTest, DoctorApprovesOfTheExampleFile) {
  StartService(kWithoutConfig);
  folder_.Write("holdfast.yaml", ExampleFile());
  DeclareNew();
  EXPECT_THAT(Run({"doctor", "--verbose"}).out,
              AllOf(HasSubstr("has a TTL of 30 s, which is enough"),
                    HasSubstr("start late, and are marked as possible repeats")));
  Json report = RunForJson({"doctor"});
  EXPECT_EQ(report["failover"]["ttl_survives"], true);
  EXPECT_EQ(report["failover"]["refuses_jobs"], false);
}

TEST_F(ManagedTest, DoctorSaysIfNoAllowedTtlSurvives) {
  StartService(kWithoutConfig);
  Configure("maxTtl: 20s");
  EXPECT_THAT(Run({"doctor", "--verbose"}).out,
              AllOf(HasSubstr("granted for 32 s"), HasSubstr("raise maxTtl")));
}

TEST_F(ManagedTest, DoctorIsSilentIfNoFailoverStopsLocks) {
  StartService(kWithoutConfig);
  const Nodes others(2);
  const Words urls = others.urls();
  EXPECT_THAT(RunAlone({"doctor", "--verbose", "--nodes", urls[0]}).out,
              Not(HasSubstr("failover")));

  const std::string three = absl::StrCat(service_->address().url(), ",", urls[0], ",", urls[1]);
  const Json report = Json::parse(RunAlone({"doctor", "--json", "--nodes", three}).out);
  EXPECT_FALSE(report.contains("failover")) << report;
  EXPECT_TRUE(report["nodes"][0].contains("failover")) << report;
}

TEST_F(ManagedTest, TheLibraryReportsTheCost) {
  StartService(kShortLag);
  const auto nodes =
      NewClient({.nodes = {service_->address().url()}, .max_ttl = seconds(20)}, kNoWait).Nodes();
  ASSERT_THAT(nodes, IsOk());
  const FailoverCost cost = nodes->front().failover.value_or(FailoverCost());
  EXPECT_EQ(cost.extension_pause, seconds(3));
  EXPECT_EQ(cost.grant_pause, seconds(23));
  EXPECT_EQ(cost.min_ttl, seconds(12));
}

TEST_F(ManagedTest, TheDefaultTtlIsLostAndTheReasonNamesTheFailover) {
  StartService(kWithoutConfig);
  DeclareNew();
  const auto holder = StartHolder();
  service_->FailOver();
  const Finished refused = Run({"run", "-n", "other", "--", "true"});
  EXPECT_EQ(refused.exit_status, 69) << refused;
  EXPECT_THAT(refused.err, HasSubstr("failover"));
  const Finished lost = holder->Wait();
  EXPECT_EQ(lost.exit_status, 74) << lost;
  EXPECT_THAT(lost.err, AllOf(HasSubstr("failover"), Not(HasSubstr("TLS"))));
}

// A new server refuses jobs as a promoted one does, but its quarantine can be short.
TEST_F(ManagedTest, AFlagOverridesTheConfiguredUnknown) {
  const RedisServer server(Durability::kNone);
  folder_.Write("holdfast.yaml",
                "nodes: [" + server.url() + "]\nmaxTtl: 2s\nprogram: {ttl: 2s, unknown: run}\n");
  const Finished refused = Run({"run", "--once-per", "1d", "--unknown", "skip", "a", "--", "true"});
  EXPECT_EQ(refused.exit_status, 69) << refused;
  const Finished ran = Run({"run", "--once-per", "1d", "a", "--", "echo", "ran"});
  EXPECT_EQ(ran.out, "ran\n") << ran;
  EXPECT_EQ(Run({"run", "no-job", "--", "true"}).exit_status, 0);
}

TEST_F(ManagedTest, AJobsFileOverridesTheConfiguredDefaults) {
  folder_.Write("holdfast.yaml", "program: {unknown: run, missed: all}\n");
  folder_.Write("jobs.yaml",
                "jobs:\n"
                "  a: {every: 1h, command: a}\n"
                "  b: {every: 1h, command: b, unknown: skip, missed: none}\n");
  folder_.Write("crontab", "@every 1h a\n# holdfast: unknown=skip missed=none\n@every 1h b\n");
  for (const char* const file : {"jobs.yaml", "crontab"}) {
    Json jobs = RunForJson({"schedule", "--check", file})["jobs"];
    EXPECT_EQ(jobs[0]["unknown"], "run") << file;
    EXPECT_EQ(jobs[0]["missed"], "all") << file;
    EXPECT_EQ(jobs[1]["unknown"], "skip") << file;
    EXPECT_EQ(jobs[1]["missed"], "none") << file;
  }
}

// A lock, a job of two schedulers, and daily jobs of two cron hosts go through planned failovers.
class ManagedFailoverTest : public ManagedTest {
 protected:
  static constexpr absl::Duration kInterval = absl::Seconds(5);
  static constexpr milliseconds kPauseAndPatience = seconds(42) + kPatience;

  // The short form uses the shortest overlap, and the TTL that doctor names for it.
  void SetUp() override {
    const char* const count = std::getenv("HOLDFAST_TEST_FAILOVERS");
    if (count != nullptr) {
      failovers_ = std::stoi(count);
      StartService(kWithoutConfig);
      folder_.Write("holdfast.yaml", ExampleFile());
    } else {
      StartService(kShortLag);
      const std::string text = absl::StrReplaceAll(
          ExampleFile(), {{"ttl: 30s", "ttl: 12s"}, {"minTtl: 30s", "minTtl: 12s"}});
      folder_.Write("holdfast.yaml", text + "maxTtl: 12s\n");
    }
    folder_.Write("jobs.yaml",
                  "jobs:\n  tick:\n    every: 5s\n"
                  "    command: echo $HOLDFAST_INSTANT >> ticks\n");
    DeclareNew();
  }

  // Returns how often each scheduled time has run.
  std::map<absl::Time, int> Ticks() const {
    std::map<absl::Time, int> runs;
    for (const std::string& line : LinesOf("ticks")) {
      absl::Time time;
      if (absl::ParseTime(absl::RFC3339_sec, line, &time, nullptr)) ++runs[time];
    }
    return runs;
  }

  bool SchedulersCatchUp() const {
    const absl::Time now = absl::Now();
    const auto has_later_run = [&] {
      std::this_thread::sleep_for(milliseconds(100));  // The long form polls for minutes.
      const std::map<absl::Time, int> runs = Ticks();
      return runs.upper_bound(now) != runs.end();
    };
    return Eventually(has_later_run, kPauseAndPatience);
  }

  // Returns how many runs of this scheduled time the schedulers have logged as possible repeats.
  int MarkedRunsOf(absl::Time time) const {
    const std::string text = absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone());
    const auto is_marked = [&text](const std::string& line) {
      return absl::StrContains(line, text) && absl::StrContains(line, "may be a repeat");
    };
    return static_cast<int>(std::ranges::count_if(LinesOf("log"), is_marked));
  }

  std::unique_ptr<Process> StartDaily(const std::string& name) const {
    return Start({"run", "--once-per", "1d", name, "--", "sh", "-c", "echo ran >> " + name});
  }

  // One daily job has run before the failover, and the other is due during its pause.
  void FailOverAmidDailyJobs(int number) {
    const std::string done = absl::StrCat("done-", number);
    const std::string due = absl::StrCat("due-", number);
    ASSERT_EQ(StartDaily(done)->Wait().exit_status, 0);
    ASSERT_NO_FATAL_FAILURE(service_->FailOver());
    const std::array hosts = {StartDaily(done), StartDaily(due), StartDaily(due)};
    for (const auto& host : hosts) {
      const Finished end = host->Wait(kPauseAndPatience);
      EXPECT_EQ(end.exit_status, 0) << end;
    }
    EXPECT_EQ(LinesOf(done).size(), 1U) << "the new master has the run record";
    EXPECT_EQ(LinesOf(due).size(), 1U);
    EXPECT_EQ(RunForJson({"jobs", "history", due})["runs"][0]["may_repeat"], true);
  }

  void ExpectEachTickRanAndRepeatsAreMarked() const {
    const std::map<absl::Time, int> runs = Ticks();
    absl::Time expected = runs.begin()->first;
    int repeats = 0;
    int marked = 0;
    for (const auto& [time, count] : runs) {
      EXPECT_EQ(time, expected) << "a run is lost:\n" << ReadFile(folder_.File("log"));
      expected = time + kInterval;
      const int marked_runs = MarkedRunsOf(time);
      EXPECT_GE(marked_runs, count - 1) << time;
      repeats += count - 1;
      marked += marked_runs;
    }
    EXPECT_GE(marked, failovers_) << "each pause delays a run";
    std::cout << failovers_ << " failovers, " << runs.size() << " scheduled times, " << repeats
              << " repeats, " << marked << " runs marked\n";
  }

  int failovers_ = 1;
};

TEST_F(ManagedFailoverTest, TheExampleFileLosesNoLockAndNoRun) {
  const CacheLoad load(service_->address().port());
  const auto holder = StartHolder();
  const Words schedule = {"schedule", "jobs.yaml"};
  const std::array schedulers = {Start(schedule, "log"), Start(schedule, "log")};
  ASSERT_TRUE(SchedulersCatchUp());

  for (int number = 0; number < failovers_; ++number) {
    ASSERT_TRUE(Eventually([this] { return service_->evicted_keys() > 0; }));
    // Each failover meets the lock at another time after its last extension.
    std::this_thread::sleep_for(seconds(number % 10));
    ASSERT_NO_FATAL_FAILURE(FailOverAmidDailyJobs(number));
    ASSERT_TRUE(SchedulersCatchUp()) << ReadFile(folder_.File("log"));
    EXPECT_EQ(Run({"run", "-n", "held", "--", "true"}).exit_status, 75) << "failover " << number;
  }

  folder_.Write("stop", "");
  const Finished held = holder->Wait();
  EXPECT_EQ(held.exit_status, 0) << held;
  for (const auto& scheduler : schedulers) {
    scheduler->Signal(SIGTERM);
    EXPECT_EQ(scheduler->Wait().exit_status, 0);
  }
  ExpectEachTickRanAndRepeatsAreMarked();
  std::cout << service_->evicted_keys() << " keys evicted by the last master\n";
}

}  // namespace
}  // namespace holdfast::testing::managed_test
