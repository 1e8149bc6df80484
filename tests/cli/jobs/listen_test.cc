// `holdfast schedule --listen`.
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "absl/strings/str_replace.h"
#include "cli/jobs/scheduler.h"
#include "cli/manual.h"

namespace holdfast::testing::listen_test {
namespace {

constexpr char kRareJob[] = "job: {cron: '0 0 29 2 *', command: 'true'}";
constexpr char kReadAt[] = "holdfast_jobs_read_timestamp_seconds";

std::string Exchange(std::uint16_t port, const std::string& request) {
  TcpClient client(port);
  if (!client.AwaitConnected() || !client.Send(request)) return "";
  return client.ReceiveAll();
}

std::string Get(std::uint16_t port, const std::string& target) {
  return Exchange(port, "GET " + target + " HTTP/1.1\r\nHost: test\r\n\r\n");
}

std::string BodyOf(const std::string& response) {
  return std::pair<std::string, std::string>(absl::StrSplit(response, "\r\n\r\n")).second;
}

// Returns the line of the metric's first sample.
std::string SampleOf(const std::string& page, const std::string& metric) {
  return manual::Part(page, "\n" + metric, "\n");
}

class ListenTest : public SchedulerProgramTest {
 protected:
  Process& StartListening(const std::string& line = "exec \"$@\" 2>&1") {
    Process& host = StartHost({"--listen", address_}, line);
    EXPECT_TRUE(Logs(host, "listening on " + address_));
    return host;
  }
  Process& StartWithRareJob(const std::string& line = "exec \"$@\" 2>&1") {
    WriteJobs(kRareJob);
    Process& host = StartListening(line);
    EXPECT_TRUE(Logs(host, "job: registered the schedule"));
    return host;
  }

  std::string Metrics() const { return BodyOf(Get(port_, "/metrics")); }
  bool IsHealthy() const { return Get(port_, "/healthz").starts_with("HTTP/1.1 200 "); }
  ::testing::AssertionResult Serves(const std::string& text) const {
    if (Eventually([&] { return absl::StrContains(Metrics(), "\nholdfast_" + text); })) {
      return ::testing::AssertionSuccess();
    }
    return ::testing::AssertionFailure() << "no '" << text << "' in:\n" << Metrics();
  }

  // Stores an hourly job whose scheduler has been gone for two hours.
  void StoreUnattendedJob() {
    const auto now = absl::ToUnixMillis(absl::Now());
    const auto hours_ago = [now](int hours) { return now - hours * std::int64_t{3'600'000}; };
    server_.Command({"SET", "holdfast:job:lock:alone",
                     absl::StrCat("schedule:1:", hours_ago(24), ":", now, ":0:UTC 0 * * * *\n",
                                  "sponsor:1:", hours_ago(24), ":tab:7\t", hours_ago(2),
                                  "\tid\th\t1\tv\ttab\t1\t0\t1\t\t0\n")});
    server_.Command({"SET", "holdfast:fired:lock:alone", "1:::1::closed:"});
  }

  const std::uint16_t port_ = FreePort();
  const std::string address_ = absl::StrCat("127.0.0.1:", port_);
};

TEST_F(ListenTest, RefusesBadAddressesBeforeItRegistersAJob) {
  WriteJobs(kRareJob);
  for (const char* address : {"", "host", "::1:80", "[::1]", "[host]:80", "http://host:80", ":",
                              ":65536", ":-1", "127.0.0.1:80/metrics"}) {
    const Finished end = Run({"schedule", "--check", "--listen", address, "jobs.yaml"});
    EXPECT_EQ(end.exit_status, 64) << address << end;
  }
  EXPECT_THAT(Run({"schedule", "--listen", "9750", "jobs.yaml"}).err,
              AllOf(HasSubstr("127.0.0.1:9750 for this host only"), HasSubstr(" :9750 for all")));
  const std::string taken = server_.address();
  for (const std::string& address : Words{taken, ":0", "[::1]:80", "localhost:80"}) {
    EXPECT_EQ(Run({"schedule", "--check", "--listen", address, "jobs.yaml"}).exit_status, 0);
  }
  const Finished end = Run({"schedule", "--listen", taken, "jobs.yaml"});
  EXPECT_EQ(end.exit_status, 71);
  EXPECT_THAT(end.err, HasSubstr("cannot listen on " + taken));
  EXPECT_EQ(server_.Command({"EXISTS", "holdfast:job:lock:job"}), "0");
}

TEST_F(ListenTest, LogsThePortThatItHasPicked) {
  WriteJobs(kRareJob);
  Process& host = StartHost({"--json", "--listen", "localhost:0"});
  ASSERT_TRUE(Logs(host, "/healthz"));
  const manual::Set ports = manual::Matches(host.out(), R"re("address":"127.0.0.1:(\d+)")re");
  ASSERT_EQ(ports.size(), 1U) << host.out();
  EXPECT_EQ(BodyOf(Get(std::stoi(*ports.begin()), "/healthz")), "ok\n");
}

TEST_F(ListenTest, ServesTwoPathsAndNothingElse) {
  StartWithRareJob();
  const std::vector<std::pair<std::string, std::string>> statuses = {
      {"GET /healthz?verbose=1 HTTP/1.1\r\n\r\n", "200"},
      {"GET /metrics?a=/b HTTP/1.0\n\n", "200"},
      {"GET / HTTP/1.1\r\n\r\n", "404"},
      {"GET /metrics/ HTTP/1.1\r\n\r\n", "404"},
      {"POST /metrics HTTP/1.1\r\nContent-Length: 20000\r\n\r\n" + std::string(20'000, 'x'), "405"},
      {"GET /metrics\r\n\r\n", "400"},
      {"PRI * HTTP/2.0\r\n\r\n", "400"},
      {"\r\n\r\n", "400"},
      {"GET /healthz HTTP/1.1\r\nCookie: " + std::string(20'000, 'x') + "\r\n\r\n", "431"}};
  for (const auto& [request, status] : statuses) {
    EXPECT_THAT(Exchange(port_, request), StartsWith("HTTP/1.1 " + status))
        << request.substr(0, 40);
  }
  const std::string head = Exchange(port_, "HEAD /healthz HTTP/1.1\r\n\r\n");
  EXPECT_THAT(head, HasSubstr("\r\nContent-Length: 3\r\n"));
  EXPECT_EQ(head + "ok\n", Get(port_, "/healthz"));
}

TEST_F(ListenTest, HasTheSeriesOfAllJobsAndThoseOfTheReference) {
  StoreUnattendedJob();
  StartWithRareJob();
  ASSERT_TRUE(Serves("job_unattended{job_name=\"alone\"} 1"));
  const std::string page = Metrics();
  const std::string job_series = "\n(holdfast_job[^ ]+) ";
  EXPECT_EQ(manual::Matches(page, job_series),
            manual::Matches(Run({"jobs", "--prometheus"}).out, job_series));
  const std::string own_name = "(holdfast_scheduler[a-z_]+)";
  const manual::Set own = manual::Matches(page, own_name);
  const std::string reference =
      manual::Part(manual::Read("docs/reference/monitoring.md"), "\n## Job metrics\n", "\n## ");
  EXPECT_EQ(own, manual::Matches(reference, own_name));
  EXPECT_THAT(
      own, IsSupersetOf(manual::Matches(manual::Read("docs/examples/job-alerts.yaml"), own_name)));
}

TEST_F(ListenTest, CountsRunsAndFollowsReloads) {
  WriteJob(absl::StrCat(kAwaitGo, "; exit 3"));
  Process& host = StartListening();
  EXPECT_TRUE(Serves("scheduler_running_jobs 1"));
  WriteJobs("job: [");
  host.Signal(SIGHUP);
  EXPECT_TRUE(Serves("scheduler_last_reload_successful 0"));
  WriteJobs(absl::StrCat(kRareJob, ", off: {every: 1h, command: 'true', enabled: false}"));
  host.Signal(SIGHUP);
  EXPECT_TRUE(Serves("scheduler_jobs 2"));
  Go();
  EXPECT_TRUE(Serves("scheduler_runs_total{job_name=\"job\",result=\"failed\"} 1"));
  EXPECT_TRUE(Serves("scheduler_running_jobs 0"));
  EXPECT_TRUE(Serves("scheduler_last_reload_successful 1"));
}

TEST_F(ListenTest, CountsTheJobsForWhichItStandsBy) {
  Process& host = StartWithRareJob();
  WriteJobs("job: {cron: '1 0 29 2 *', command: 'true'}");
  ASSERT_TRUE(Logs(StartHost(), "changed the schedule"));
  ASSERT_TRUE(Logs(host, "standing by"));
  EXPECT_TRUE(Serves("scheduler_standby_jobs 1"));
}

TEST_F(ListenTest, ScansOnlyOnceForManyScrapesAndReloads) {
  Process& host = StartWithRareJob();
  ASSERT_TRUE(IsHealthy());
  EXPECT_EQ(server_.CallsOf("scan"), 0) << "nobody has scraped";
  manual::Set readings;
  const auto took = TimeOf([&] {
    for (int i = 0; i < 200; ++i) readings.insert(SampleOf(Metrics(), kReadAt));
  });
  readings.erase("");
  EXPECT_LE(std::ssize(readings), 1 + took / std::chrono::seconds(5));
  host.Signal(SIGHUP);
  EXPECT_TRUE(Eventually([&] { return !readings.contains(SampleOf(Metrics(), kReadAt)); }));
  EXPECT_EQ(server_.CallsOf("scan"), 1);
}

TEST_F(ListenTest, ServesItsOwnJobsWithoutPermissionToScan) {
  ASSERT_EQ(server_.Command({"ACL", "SETUSER", "default", "-scan"}), "OK");
  Process& host = StartWithRareJob();
  EXPECT_TRUE(Serves("job_healthy{job_name=\"job\"} 1"));
  EXPECT_TRUE(Logs(host, "may lack the jobs of other schedulers"));
}

TEST_F(ListenTest, NoJobIsHealthyWhileTheServerRefusesWrites) {
  StartWithRareJob();
  ASSERT_EQ(server_.Command({"CONFIG", "SET", "min-replicas-to-write", "1"}), "OK");
  EXPECT_TRUE(Serves("job_healthy{job_name=\"job\"} 0"));
  EXPECT_TRUE(Serves("jobs_server_up{lock_node=\"" + server_.address() + "\"} 0"));
  EXPECT_TRUE(IsHealthy()) << "a restart of the scheduler would not help";
}

TEST_F(ListenTest, AnOutageLeavesItHealthyAndTheJobsOld) {
  StartWithRareJob();
  ASSERT_TRUE(Serves("job_healthy{job_name=\"job\"} 1"));
  server_.Kill();
  const std::string read_at = SampleOf(Metrics(), kReadAt);
  EXPECT_TRUE(Serves("jobs_server_up{lock_node=\"" + server_.address() + "\"} 0"));
  EXPECT_EQ(SampleOf(Metrics(), kReadAt), read_at);
  EXPECT_TRUE(Serves("scheduler_jobs 1"));
  EXPECT_TRUE(IsHealthy());
  server_.Restart();
  EXPECT_TRUE(Eventually([&] { return SampleOf(Metrics(), kReadAt) > read_at; }));
}

TEST_F(ListenTest, AHungServerHoldsUpNeitherAScrapeNorTheStop) {
  env_ = {"HOLDFAST_NODES=" + UrlWithTimeout(server_.url(), 2s)};
  Process& host = StartWithRareJob();
  server_.Stop();
  TcpClient waiting(port_);
  ASSERT_TRUE(waiting.AwaitConnected() && waiting.Send("GET /metrics HTTP/1.1\r\n\r\n"));
  EXPECT_TRUE(IsHealthy());
  EXPECT_THAT(waiting.ReceiveAll(),
              AllOf(HasSubstr("\nholdfast_scheduler_jobs 1"), Not(HasSubstr(kReadAt))));
  const TcpClient idle(port_);
  EXPECT_EQ(Stop(host).exit_status, 0);
}

TEST_F(ListenTest, FollowsTheConfigurationToOtherServers) {
  RedisServer other;
  env_ = {"HOLDFAST_CONFIG=" + folder_.Write("holdfast.yaml", "nodes: [" + server_.url() + "]")};
  StoreUnattendedJob();
  Process& host = StartWithRareJob();
  ASSERT_TRUE(Serves("jobs_watched 2"));
  folder_.Write("holdfast.yaml", "nodes: [");
  host.Signal(SIGHUP);
  EXPECT_TRUE(Serves("scheduler_configuration_valid 0"));
  folder_.Write("holdfast.yaml", "nodes: [" + other.url() + "]");
  host.Signal(SIGHUP);
  EXPECT_TRUE(Serves("jobs_server_up{lock_node=\"" + other.address() + "\"} 1"));
  EXPECT_THAT(Metrics(), AllOf(Not(HasSubstr("alone")), Not(HasSubstr(server_.address() + "\""))));
}

TEST_F(ListenTest, AThousandStalledClientsBlockNeitherJobsNorProbes) {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = std::max<rlim_t>(limit.rlim_cur, 2048);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &limit), 0);
  WriteJob("[ ! -e go ] || touch ran");
  Process& host = StartListening("ulimit -n 128; exec \"$@\" 2>&1");
  const Words beginnings = {"", "GET /metr", "GET /metrics HTTP/1.1\r\n\r\n"};
  std::deque<TcpClient> stalled;
  for (std::size_t i = 0; i < 1000; ++i) {
    // The scheduler may have closed the connection already.
    TcpClient& client = stalled.emplace_back(port_);
    if (client.AwaitConnected()) client.Send(beginnings[i % beginnings.size()]);
  }
  EXPECT_TRUE(IsHealthy());
  EXPECT_THAT(Metrics(), HasSubstr("\nholdfast_scheduler_jobs 1"));
  Go();
  EXPECT_TRUE(Appears("ran"));
  EXPECT_THAT(Stop(host).out, Not(HasSubstr("open files")));
}

TEST_F(ListenTest, AJobKeepsNoSocketOfAKilledScheduler) {
  WriteJobs(kRareJob);
  Process& host = StartListening();
  TcpClient connected(port_);
  ASSERT_TRUE(IsHealthy());
  WriteJob(absl::StrCat("touch started; ", kAwaitGo));
  host.Signal(SIGHUP);
  ASSERT_TRUE(Appears("started"));
  host.Signal(SIGKILL);
  connected.ReceiveAll();
  EXPECT_TRUE(connected.ended());
  ASSERT_TRUE(Eventually([&] { return !Running(host.pid()); }));
  StartListening();
  EXPECT_TRUE(IsHealthy());
}

TEST_F(ListenTest, IsHealthyWhileItWaitsForItsJobs) {
  WriteJob(absl::StrCat("touch started; ", kAwaitGo));
  Process& host = StartListening();
  ASSERT_TRUE(Appears("started"));
  host.Signal(SIGTERM);
  ASSERT_TRUE(Logs(host, "stopping"));
  EXPECT_TRUE(IsHealthy());
  EXPECT_TRUE(Serves("scheduler_running_jobs 1"));
}

TEST_F(ListenTest, ReportsAHungLoopAndClosesIdleConnections) {
  const pid_t pid = StartWithRareJob().pid();
  TcpClient idle(port_);
  // Unlike SIGSTOP, this stops only the main thread.
  if (ptrace(PTRACE_SEIZE, pid, nullptr, nullptr) != 0) GTEST_SKIP() << "ptrace is not available";
  ASSERT_EQ(ptrace(PTRACE_INTERRUPT, pid, nullptr, nullptr), 0);
  ASSERT_EQ(waitpid(pid, nullptr, 0), pid);
  EXPECT_TRUE(Eventually([&] { return Get(port_, "/healthz").starts_with("HTTP/1.1 503 "); }));
  idle.ReceiveAll();
  EXPECT_TRUE(idle.ended());
  ASSERT_EQ(ptrace(PTRACE_DETACH, pid, nullptr, nullptr), 0);
  EXPECT_TRUE(Eventually([&] { return IsHealthy(); }));
}

TEST_F(ListenTest, IsReadyFromItsFirstHeartbeatOn) {
  const auto is_ready = [this] { return Get(port_, "/readyz").starts_with("HTTP/1.1 200 "); };
  server_.Command({"ACL", "SETUSER", "jobs", "on", ">old", "~*", "&*", "+@all"});
  env_ = {"HOLDFAST_NODES=redis://jobs:new@" + server_.address()};
  WriteJobs(kRareJob);
  Process& host = StartListening();
  ASSERT_TRUE(Logs(host, "WRONGPASS"));
  EXPECT_THAT(Get(port_, "/readyz"), StartsWith("HTTP/1.1 503 "));
  EXPECT_TRUE(IsHealthy());
  server_.Command({"ACL", "SETUSER", "jobs", ">new"});
  EXPECT_TRUE(Eventually(is_ready));
  server_.Kill();
  ASSERT_TRUE(Serves("jobs_server_up{lock_node=\"" + server_.address() + "\"} 0"));
  EXPECT_TRUE(is_ready());
}

TEST_F(ListenTest, PrometheusScrapesTwoSchedulersAndTheRulesFireAndClear) {
  if (!manual::IsInstalled("prometheus")) GTEST_SKIP() << "prometheus is not installed";
  StoreUnattendedJob();
  WriteJobs("job: {cron: '0 0 29 2 *', command: 'test -e go'}");
  RunJobNow();
  const std::string second = absl::StrCat("127.0.0.1:", FreePort());
  Process& host = StartListening();
  StartHost({"--listen", second});
  const std::string of_manual =
      manual::Part(manual::Read("docs/advanced/scheduler.md"), "time() - ", "\n```");
  const Json rule = {{"alert", "HoldfastJobNoSuccess"},
                     {"expr", absl::StrReplaceAll(of_manual, {{"report", "job"}})}};
  const std::string own_rules =
      folder_.Write("rules.yaml", "groups: [{name: own, rules: [" + rule.dump() + "]}]");
  const std::string config = folder_.Write(
      "prometheus.yaml",
      absl::StrCat("global: {scrape_interval: 1s, evaluation_interval: 1s}\n", "rule_files: ['",
                   manual::PathOf("docs/examples/job-alerts.yaml"), "', '", own_rules, "']\n",
                   "scrape_configs: [{job_name: s, static_configs: [{targets: ['", address_, "', '",
                   second, "']}]}]\n"));
  const std::uint16_t port = FreePort();
  const Process prometheus({"prometheus", "--config.file=" + config, "--log.level=error",
                            "--storage.tsdb.path=" + folder_.File("data"),
                            absl::StrCat("--web.listen-address=127.0.0.1:", port)});
  const auto ask = [port](const std::string& path) {
    return Exchange(port, "GET /api/v1/" + path + " HTTP/1.0\r\n\r\n");
  };
  EXPECT_TRUE(Eventually([&] { return Count(ask("targets"), R"("health":"up")") == 2; }));
  // This includes the alerts that wait for their `for`.
  const auto expect_alerts = [&](const manual::Set& expected) {
    const auto alerts = [&] {
      return manual::Matches(ask("alerts"), "alertname\":\"HoldfastJob(\\w+)");
    };
    EXPECT_TRUE(Eventually([&] { return alerts() == expected; })) << ask("alerts");
  };
  expect_alerts({"Failed", "NoSuccess", "Unattended"});
  Run({"jobs", "retire", "alone"});
  Run({"jobs", "ack", "job"});
  expect_alerts({"NoSuccess"});
  RunJobNow();
  expect_alerts({"Failed", "NoSuccess"});
  Go();
  RunJobNow();
  expect_alerts({"FailedRecently"});
  Run({"jobs", "ack", "job"});
  WriteJobs("[");
  host.Signal(SIGHUP);
  expect_alerts({"ReloadFailed"});
  WriteJobs(kRareJob);
  host.Signal(SIGHUP);
  expect_alerts({});
  EXPECT_THAT(ask("rules"), Not(HasSubstr(R"("health":"err")")));
  const Finished check = Process({"promtool", "check", "metrics"}, {}, Metrics()).Wait();
  EXPECT_EQ(check.exit_status, 0) << check;
}

}  // namespace
}  // namespace holdfast::testing::listen_test
