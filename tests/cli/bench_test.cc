// `holdfast bench`.
#include "cli/program.h"

namespace holdfast::testing::bench_test {
namespace {

class BenchTest : public ProgramTest {
 protected:
  // The runs are too short for their figures to be checked.
  Finished Bench(const Words& more) {
    Words words = {"bench", "--duration", "200ms", "--clients", "3"};
    words.insert(words.end(), more.begin(), more.end());
    return Run(words);
  }

  // Runs a line of bash in the test's folder, in which $0 is the program.
  Finished Shell(const std::string& line) {
    Words env = Env();
    env.push_back("XDG_RUNTIME_DIR=" + dir_.path());
    return Process({"bash", "-c", "cd \"$1\" && " + line, HOLDFAST_PROGRAM, dir_.path()}, env)
        .Wait();
  }

  static std::string Read(const std::string& file) {
    std::ostringstream text;
    text << std::ifstream(file).rdbuf();
    return text.str();
  }
  std::string Page() const { return Read(page_); }

  // Flushes the servers after a second of the first run. They grant no locks for the next 30 s.
  Finished BenchThroughFlush(const std::string& options) {
    const std::string line = "cd \"$1\" && exec \"$0\" bench --progress --duration 8s " + options;
    Process bench({"sh", "-c", line + " 2>&1 >out", HOLDFAST_PROGRAM, dir_.path()}, Env());
    EXPECT_TRUE(bench.WaitForOutput("locks after 1"));
    for (const auto& node : nodes_) node->Command({"FLUSHALL"});
    Finished end = bench.Wait();
    end.err = std::exchange(end.out, Read(dir_.File("out")));
    return end;
  }

  // Returns the file of an earlier result, whose only run has the keys of `run`.
  std::string EarlierResult(Json run) const {
    run["name"] = "one_client";
    run["arrivals"] = nullptr;
    run["acquire_ms"] = {{"p50", 1}, {"p95", 1}, {"p99", 1}, {"p999", 1}, {"max", 1}};
    std::string file = dir_.File("earlier.json");
    std::ofstream(file) << Json{{"runs", {run}}};
    return file;
  }

  TempDir dir_;
  const std::string page_ = dir_.File("page.html");
};

TEST_F(BenchTest, MeasuresAndLeavesNothingBehind) {
  const Finished end = Bench({"--json", "--names", "2", "--hold", "1ms"});
  ASSERT_EQ(end.exit_status, 0) << end;
  const Json result = Json::parse(end.out);
  EXPECT_EQ(result["sound"], true);
  EXPECT_EQ(result["nodes"].size(), 3U);
  ASSERT_EQ(result["runs"].size(), 3U);
  for (const Json& run : result["runs"]) {
    EXPECT_GT(run["acquired"], 0) << run;
    EXPECT_GT(run["acquire_ms"]["p50"], 0) << run;
    EXPECT_LE(run["acquire_ms"]["p99"], run["acquire_ms"]["max"]) << run;
    EXPECT_TRUE(run["errors"].empty()) << run;
  }
  EXPECT_EQ(result["runs"][1]["names"], 2);
  EXPECT_EQ(result["runs"][2]["names"], 1) << "all want the same lock";
  for (const auto& node : nodes_) {
    // This key lasts for 10 minutes. The other keys of queues expire within 10 s.
    node->Command({"DEL", "holdfast:guard:waits"});
    EXPECT_TRUE(Eventually([&] { return node->Command({"KEYS", "*"}) == "holdfast:guard\n"; }))
        << "only what was there before";
  }
}

// A run may end while its lock is left to polling clients. The queue then keeps the mark of that.
TEST_F(BenchTest, RemovesAQueueThatGivesWay) {
  const auto bench = Start({"bench", "--duration", "1s", "--clients", "3", "--names", "1"});
  std::string queue;
  ASSERT_TRUE(Eventually([&] {
    queue = nodes_[0].Command({"KEYS", "holdfast:wait:*own-1"});
    return queue.starts_with("holdfast:");
  }));
  queue.replace(queue.rfind("own-1"), queue.npos, "same");
  nodes_[0].Command({"ZADD", queue, "0", "way:99999999999999:300:0:1"});
  const Finished end = bench->Wait();
  ASSERT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(nodes_[0].Command({"KEYS", "*"}), Not(HasSubstr(queue)));
}

// Bursts leave the servers to other users most of the time.
TEST_F(BenchTest, OnSharedServersManyClientsWorkInBursts) {
  const Json shared = Json::parse(Run({"bench", "--json", "--duration", "3s"}).out)["runs"];
  const Json full = Json::parse(Run({"bench", "--json", "--duration", "1s", "--full"}).out)["runs"];
  EXPECT_EQ(shared[1]["in_bursts"], true);
  EXPECT_EQ(full[1]["in_bursts"], false);
  EXPECT_LT(shared[1]["acquired"], 3 * shared[1]["per_second"].get<double>() / 2);
  EXPECT_GT(full[1]["acquired"], full[1]["per_second"].get<double>() / 2);
}

TEST_F(BenchTest, ARateCountsFromWhenACallWasDue) {
  const Finished end =
      Run({"bench", "--duration", "1s", "--clients", "1", "--rate", "20", "--json"});
  ASSERT_EQ(end.exit_status, 0) << end;
  const Json run = Json::parse(end.out)["runs"][0];
  EXPECT_GE(run["acquired"], 10);
  EXPECT_LE(run["acquired"], 21);
}

TEST_F(BenchTest, AnUnreachableRateOnlyWarns) {
  // By their end, calls would be 3 s late.
  const Finished end = Run({"bench", "--duration", "3s", "--clients", "1", "--rate", "5000",
                            "--hold", "20ms", "--check", "p50=1s", "--json"});
  ASSERT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(Json::parse(end.out)["runs"][0]["reached_rate"], false);
  EXPECT_THAT(end.err, AllOf(HasSubstr("did not reach --rate 5,000"), HasSubstr("at most 50 ")));
}

TEST_F(BenchTest, CallsThatStartLateFailTheCheckIfTheServersAreTooSlow) {
  const Finished end = Run(
      {"bench", "--duration", "3s", "--clients", "1", "--rate", "1000000", "--check", "max=2s"});
  EXPECT_EQ(end.exit_status, 1) << end;
  EXPECT_THAT(end.err, HasSubstr("--check: max of 1 client is "));
}

// A hold delays nobody in the first run. In the second, each client waits for the two others.
TEST_F(BenchTest, LimitsApplyToTheSecondRun) {
  const Finished end = Run({"bench", "--duration", "2s", "--clients", "3", "--names", "1", "--hold",
                            "300ms", "--check", "p50=250ms"});
  EXPECT_EQ(end.exit_status, 1) << end;
  EXPECT_THAT(end.err, HasSubstr("--check: p50 of 3 clients, 1 lock is "));
  EXPECT_THAT(end.err, Not(HasSubstr("of 3 clients, the same lock"))) << "it has no limits";
}

TEST_F(BenchTest, AnOverloadedServerFailsEveryLimitOnLatency) {
  const Words overload = {"bench", "--duration", "1s", "--rate", "1000000", "--check", "max=1m"};
  const Finished end = Run(overload);
  EXPECT_EQ(end.exit_status, 1) << end;
  EXPECT_THAT(end.err, HasSubstr("--check: the run with 8 clients, each its own lock did not"));
  EXPECT_THAT(end.err, Not(HasSubstr("--check: the run with 1 client")));

  Words impossible = overload;
  impossible.insert(impossible.end(), {"--hold", "20ms"});
  EXPECT_EQ(Run(impossible).exit_status, 0) << "no server could reach this rate";
}

TEST_F(BenchTest, LimitsMayBeBelowAMillisecond) {
  const Finished end = Bench({"--check", "p99.9=0.001ms", "--check", "p50=2us"});
  EXPECT_EQ(end.exit_status, 1) << end;
  EXPECT_THAT(end.err, AllOf(HasSubstr("limit of 0.001 ms"), HasSubstr("limit of 0.002 ms")));
  EXPECT_EQ(Bench({"--check", "max=60000.5ms"}).exit_status, 0);
  EXPECT_EQ(Bench({"--hold", "500us"}).exit_status, 64) << "it would be rounded to 0";
}

TEST_F(BenchTest, LostLocksFailALimitOnErrors) {
  const auto check = [this](const std::string& limit) {
    return Run({"bench", "--duration", "1s", "--clients", "1", "--hold", "400ms", "--ttl", "200ms",
                "--check", limit});
  };
  const Finished end = check("errors=0");
  EXPECT_EQ(end.exit_status, 1) << end;
  EXPECT_THAT(end.err, HasSubstr("returned an error, above the limit of 0"));
  EXPECT_EQ(check("errors=1000").exit_status, 0);
}

TEST_F(BenchTest, RandomCallsCompeteEvenIfEachClientCouldHaveItsOwnLock) {
  const Finished end = Run({"bench", "--duration", "2s", "--clients", "8", "--hold", "200ms",
                            "--rate", "15", "--arrivals", "random", "--json", "--report", page_});
  ASSERT_EQ(end.exit_status, 0) << end;
  const Json run = Json::parse(end.out)["runs"][1];
  EXPECT_EQ(run["shares_names"], true);
  EXPECT_GT(run["hand_over_ms"]["max"], 0) << "a client has waited for another";
  EXPECT_THAT(run["errors"], IsEmpty());
  EXPECT_THAT(Page(), AllOf(Not(HasSubstr("its own")), Not(HasSubstr("never compete"))));
}

TEST_F(BenchTest, ANoteSaysIfTheClientsCannotCompete) {
  EXPECT_THAT(Bench({"--names", "4", "--report", page_}).out,
              AllOf(HasSubstr("each client has its own set of locks, so the clients never compete"),
                    HasSubstr("add --rate and --arrivals random")));
  EXPECT_THAT(Page(), HasSubstr("never compete"));
  EXPECT_THAT(Bench({"--names", "2", "--max-holders", "2", "--json"}).err,
              HasSubstr("each lock has a permit for every client that uses it"));
  EXPECT_THAT(Bench({"--max-holders", "3"}).out,
              AllOf(HasSubstr("the same 3 permits: there is a permit for every client"),
                    Not(HasSubstr("fairness"))));
  EXPECT_THAT(Bench({"--names", "2"}).out, Not(HasSubstr("never compete")));
}

TEST_F(BenchTest, ASingleClientUsesItsNames) {
  const Finished end =
      Run({"bench", "--duration", "200ms", "--clients", "1", "--names", "5", "--json"});
  EXPECT_EQ(Json::parse(end.out)["runs"][0]["names_requested"], 5) << end;
}

TEST_F(BenchTest, TheServicesRunAndTheCheckHeadTheReport) {
  const Finished failed =
      Bench({"--names", "2", "--check", "max=0s", "--check", "errors=0", "--report", page_});
  EXPECT_EQ(failed.exit_status, 1) << failed;
  EXPECT_TRUE(failed.out.starts_with("3 clients, 2 locks: ")) << failed;
  EXPECT_THAT(failed.out, HasSubstr("\n--check failed.\n"));
  const std::string head = Page().substr(0, Page().find("<table>"));
  EXPECT_THAT(head, AllOf(ContainsRegex("<p>3 clients, 2 locks: [0-9.,]+ acquire/release"),
                          HasSubstr("--check failed.</b></p>\n<ul>\n"
                                    "<li class=\"bad\">max of 3 clients, 2 locks is "),
                          HasSubstr("<li>0 calls returned an error, within the limit of 0")));
  EXPECT_EQ(Page().find("<h2>"), Page().find("<h2>3 clients, 2 locks"));

  const Finished passed = Bench({"--check", "max=1m", "--report", page_});
  EXPECT_THAT(passed.out, HasSubstr("\n--check passed.\n"));
  EXPECT_THAT(passed.err, Not(HasSubstr("--check")));
  EXPECT_THAT(Page(), HasSubstr("--check passed."));
  EXPECT_THAT(Bench({}).out, Not(HasSubstr("--check")));
}

TEST_F(BenchTest, AComparisonWarnsOfAResultInWhichRandomCallsNeverMet) {
  Json earlier = Json::parse(Bench({"--json", "--rate", "50", "--arrivals", "random"}).out);
  const std::string before = dir_.File("before.json");
  const auto warnings = [&] {
    std::ofstream(before) << earlier;
    return Bench({"--rate", "50", "--arrivals", "random", "--compare", before}).err;
  };
  EXPECT_THAT(warnings(), Not(HasSubstr("differ")));
  for (Json& run : earlier["runs"]) run.erase("shares_names");
  EXPECT_THAT(warnings(), AllOf(HasSubstr("competition for locks was off and is on"),
                                Not(HasSubstr("the same lock: the workloads differ"))));
}

TEST_F(BenchTest, AComparisonWarnsOfOtherArrivals) {
  const Finished random = Bench({"--json", "--rate", "50", "--arrivals", "random"});
  EXPECT_EQ(Json::parse(random.out)["runs"][0]["arrivals"], "random") << random;
  const std::string before = dir_.File("before.json");
  std::ofstream(before) << random.out;
  EXPECT_THAT(Bench({"--rate", "50", "--compare", before}).err,
              HasSubstr("--arrivals was random and is even"));
}

TEST_F(BenchTest, WaitersThatCannotSubscribeAreReportedOnlyWhereItWasAskedFor) {
  for (const auto& node : nodes_) node->Command({"ACL", "SETUSER", "default", "resetchannels"});
  const Finished end = Bench({"--json", "--hold", "5ms"});
  ASSERT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.err, AllOf(HasSubstr("waiters poll"), HasSubstr("NOPERM")));
  EXPECT_TRUE(Json::parse(end.out)["runs"][2]["polling_cause"].is_string());

  ASSERT_EQ(Run({"acquire", "--ttl", "30s", "a"}).exit_status, 0);
  EXPECT_THAT(Run({"run", "-w", "1s", "a", "--", "true"}).err, Not(HasSubstr("waiters poll")));
  EXPECT_THAT(Run({"run", "--verbose", "-w", "1s", "a", "--", "true"}).err,
              HasSubstr("waiters poll"));
}

TEST_F(BenchTest, AnUnresponsiveServerIsNamedAfterAShortRun) {
  nodes_[2].Stop();
  const Finished end = Run({"bench", "--duration", "100ms", "--clients", "1"});
  nodes_[2].Continue();
  EXPECT_THAT(end.out, HasSubstr(nodes_[2].address() + " was unavailable")) << end;
}

TEST_F(BenchTest, ASignalEndsItWhileTheClientsConnect) {
  const auto connections = [this] {
    const std::string stats = nodes_[0].Command({"INFO", "stats"});
    const std::string field = "total_connections_received:";
    return std::stoi(stats.substr(stats.find(field) + field.size()));
  };
  const std::string command = "exec \"$0\" bench --progress --duration 2s --clients 300 2>&1";
  Process bench({"sh", "-c", command, HOLDFAST_PROGRAM}, Env());
  ASSERT_TRUE(bench.WaitForOutput("each its own lock: connecting"));
  bench.Signal(SIGTERM);
  const int at_signal = connections();
  const Finished end = bench.Wait();
  EXPECT_EQ(end.signal, SIGTERM) << end;
  EXPECT_LT(connections(), at_signal + 100) << "only the batches that had begun";
}

// The run ends before the release, which therefore cannot report the loss.
TEST_F(BenchTest, AHoldThatOutlastsAGivenTtlLosesItsLock) {
  const Finished end =
      Run({"bench", "--duration", "8s", "--clients", "1", "--hold", "1m", "--ttl", "3s", "--json"});
  ASSERT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(Json::parse(end.out)["runs"][0]["errors"]["lost"], 1) << end;
  EXPECT_EQ(Json::parse(end.out)["runs"][0]["errors_by_cause"]["lost"], 1) << end;
}

TEST_F(BenchTest, AHoldThatOutlastsTheDefaultTtlKeepsItsLock) {
  const Finished end =
      Run({"bench", "--duration", "15s", "--clients", "1", "--hold", "11s", "--json"});
  ASSERT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(Json::parse(end.out)["runs"][0]["errors"], IsEmpty());
}

TEST_F(BenchTest, ItReportsOnlyTheNamesThatItHasUsed) {
  const Finished end = Run({"bench", "--clients", "3", "--names", "1000", "--hold", "50ms",
                            "--duration", "1s", "--json", "--report", page_});
  ASSERT_EQ(end.exit_status, 0) << end;
  const Json run = Json::parse(end.out)["runs"][1];
  EXPECT_EQ(run["names_requested"], 1000);
  EXPECT_GE(run["names"], run["acquired"]) << "each cycle has another name";
  EXPECT_LE(run["names"], run["acquired"].get<int>() + 3);
  EXPECT_THAT(Page(), HasSubstr("3 clients, " + run["names"].dump() + " of 1,000 locks"));
}

TEST_F(BenchTest, ClientsShareConnections) {
  const auto accepted = [this] {
    std::smatch count;
    const std::string info = nodes_[0].Command({"INFO", "stats"});
    std::regex_search(info, count, std::regex("total_connections_received:([0-9]+)"));
    return std::stoi(count[1]);
  };
  const int before = accepted();
  const Finished end =
      Run({"bench", "--duration", "1s", "--clients", "100", "--connections", "2", "--json"});
  ASSERT_EQ(end.exit_status, 0) << end;
  EXPECT_LT(accepted() - before, 50);
  const Json runs = Json::parse(end.out)["runs"];
  EXPECT_EQ(runs[0]["connections"], 1);
  EXPECT_EQ(runs[1]["connections"], 2);
  EXPECT_EQ(runs[1]["clients"], 100);
  EXPECT_GT(runs[0]["server_cpu_ms_per_cycle"], 0);
}

TEST_F(BenchTest, AnUnfinishedOutageFailsTheCheckOfTheLongestWait) {
  const Finished end = BenchThroughFlush("--clients 1 --check max=1s --report page.html");
  EXPECT_EQ(end.exit_status, 1) << end;
  EXPECT_THAT(end.err, HasSubstr("--check: max of 1 client is "));
  for (const std::string& report : {end.out, Page().substr(0, Page().find("<h2>"))}) {
    EXPECT_THAT(report, AllOf(HasSubstr("1 client: no lock was granted for at least "),
                              ContainsRegex("errors by cause: [a-z0-9, ]*quarantine [0-9]+"),
                              HasSubstr("The servers fsync each write")));
  }
  EXPECT_THAT(Page(), HasSubstr("<path class=\"outage\""));
}

TEST_F(BenchTest, AServerThatIsDownIsNamedAlthoughTheOthersGrantLocks) {
  const std::string before = dir_.File("before.json");
  std::ofstream(before) << Bench({"--json"}).out;
  nodes_[2].Kill();
  const Finished end = Bench({"--json", "--compare", before});
  ASSERT_EQ(end.exit_status, 0) << end;
  EXPECT_TRUE(Json::parse(end.out)["runs"][0]["unavailable_nodes"].contains(nodes_[2].address()));
  EXPECT_THAT(end.err, AllOf(HasSubstr(nodes_[2].address() + " was unavailable"),
                             HasSubstr("the number of available servers was 3 and is 2")));
}

TEST_F(BenchTest, TheFinishedRunsAreReportedIfALaterOneCannotStart) {
  const Finished end = BenchThroughFlush("--json --check max=1s --report page.html");
  EXPECT_EQ(end.exit_status, 69) << end;
  const Json result = Json::parse(end.out);
  EXPECT_EQ(result["error"]["code"], 69);
  EXPECT_EQ(result["error"]["kind"], "no_quorum");
  ASSERT_EQ(result["runs"].size(), 1U);
  const Json run = result["runs"][0];
  EXPECT_GT(run["acquired"], 0);
  EXPECT_GT(run["errors_by_cause"]["quarantine"], 0);
  ASSERT_THAT(run["outages"], Not(IsEmpty()));
  EXPECT_EQ(run["outages"].back()["unfinished"], true);
  EXPECT_THAT(end.err, HasSubstr("--check: max of 1 client is "));
  EXPECT_THAT(Page(), AllOf(HasSubstr("<h2>1 client: "),
                            HasSubstr("8 clients, each its own lock: could not run")));
}

// The run itself is too short for a variation or an outage of its own. Its rate is from 0 to 10.
TEST_F(BenchTest, AChangeWithinTheVariationIsMarkedAsNoise) {
  const auto compare = [this](const Json& run) {
    return Run({"bench", "--duration", "400ms", "--clients", "1", "--rate", "10", "--compare",
                EarlierResult(run)})
        .out;
  };
  EXPECT_THAT(compare({{"per_second", 20}, {"seconds", 3}, {"by_second", {60, 0, 0}}}),
              HasSubstr("% (noise)"));
  const Json outage = {{"length_ms", 2000}};
  EXPECT_THAT(compare({{"per_second", 20}, {"by_second", {60, 0, 0}}, {"outages", {outage}}}),
              HasSubstr("% (outage)"));
  // The mark would seem to say that the latencies have not changed.
  const Json reached = {{"per_second", 10}, {"by_second", {30, 0, 0}}, {"reached_rate", true}};
  const Finished fixed = Run({"bench", "--duration", "100ms", "--clients", "1", "--rate", "1",
                              "--compare", EarlierResult(reached)});
  EXPECT_THAT(fixed.out, AllOf(HasSubstr("Change since"), Not(HasSubstr("noise"))));
  // Neither the incomplete last second nor the pauses between bursts are variation.
  EXPECT_THAT(compare({{"per_second", 20}, {"seconds", 2.1}, {"by_second", {21, 19, 0}}}),
              AllOf(HasSubstr("Change since"), Not(HasSubstr("noise"))));
  EXPECT_THAT(
      compare({{"per_second", 20}, {"burst_period_ms", 2000}, {"by_second", {4, 0, 4, 0, 4}}}),
      AllOf(HasSubstr("Change since"), Not(HasSubstr("noise"))));
}

TEST_F(BenchTest, AComparisonWarnsOfAnotherWorkload) {
  const std::string before = dir_.File("before.json");
  std::ofstream(before) << Bench({"--json"}).out;
  const Finished same = Bench({"--compare", before});
  EXPECT_THAT(same.err, Not(HasSubstr("differ")));
  EXPECT_THAT(same.out, HasSubstr("(short runs)"));
  const Finished end = Bench({"--compare", before, "--hold", "1ms", "--connections", "1"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("(not comparable)"));
  EXPECT_THAT(end.err, AllOf(HasSubstr("1 client: the workloads differ: --hold was 0ms and is 1ms"),
                             HasSubstr("--connections was 3 and is 1")));
}

TEST_F(BenchTest, ComparesAndReports) {
  const std::string before = dir_.File("before.json");
  std::ofstream(before) << Bench({"--json"}).out;
  const Finished end = Bench({"--compare", before, "--report", page_});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, AllOf(HasSubstr("1 client: "), HasSubstr("Change since the earlier result:"),
                             HasSubstr("No two clients held a lock at once")));
  EXPECT_THAT(Page(), AllOf(HasSubstr("<h2>3 clients, the same lock: time to acquire a lock</h2>"),
                            HasSubstr(nodes_[2].address()), HasSubstr("</html>")));
}

// At most 81 locks: enough for a median, which needs 20, but not for p95.
TEST_F(BenchTest, ThePageHasDateDurationAxesAndOnlyQuantilesWithEnoughSamples) {
  const Finished end = Run({"bench", "--duration", "2s", "--clients", "1", "--rate", "40", "--json",
                            "--report", page_, "--check", "p99=1m"});
  ASSERT_EQ(end.exit_status, 0) << end;
  const Json result = Json::parse(end.out), run = result["runs"][0];
  const bool has_median = run["acquired"] >= 20;
  Json too_few = {"p50", "p95", "p99", "p999"};
  if (has_median) too_few.erase(0);
  EXPECT_EQ(run["too_few_samples"]["acquire_ms"], too_few);
  EXPECT_GT(run["acquire_ms"]["p999"], 0) << "scripts still find a number";
  EXPECT_GE(result["seconds"], 2);
  EXPECT_THAT(end.err, HasSubstr("p99 of 1 client is uncertain: it needs 1000 locks"));
  EXPECT_EQ(Page().find(">median: ") != std::string::npos, has_median);
  const std::string day = result["started"].get<std::string>().substr(0, 10);
  EXPECT_THAT(Page(),
              AllOf(ContainsRegex("Measured on " + day + " at [0-9:]+ UTC, for [0-9]"),
                    HasSubstr(">slowest: "), Not(ContainsRegex(">p9[0-9.]*:|\\(p9")),
                    HasSubstr("The p95 needs 200 cycles."), HasSubstr(">time to acquire (ms"),
                    HasSubstr(">cycles per second<"), HasSubstr("of the run (s)<")));
}

TEST_F(BenchTest, AFewLocksGiveNoMedianInTheTextOrTheComparison) {
  const std::string before = dir_.File("before.json");
  std::ofstream(before) << R"({"runs":[{"name":"one_client","per_second":9,"arrivals":null,)"
                        << R"("acquire_ms":{"p50":1,"p95":1,"p99":1,"p999":1,"max":1}}]})";
  const Finished end =
      Run({"bench", "--duration", "1s", "--clients", "1", "--rate", "10", "--compare", before});
  ASSERT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, AllOf(Not(HasSubstr("median")), HasSubstr("too few samples"),
                             HasSubstr(" UTC, for "), ContainsRegex("[0-9]( +-){4} +[0-9]"),
                             ContainsRegex("%[ (a-z)]*( +-){4} +[-+0-9]+ %")));
}

TEST_F(BenchTest, BoundsDecideTheExitStatus) {
  const Finished kept = Bench({"--check", "p50=1m", "--check", "max=1m"});
  EXPECT_EQ(kept.exit_status, 0) << kept;
  const Finished exceeded = Bench({"--check", "p50=1m", "--check", "p99=0s"});
  EXPECT_EQ(exceeded.exit_status, 1) << exceeded;
  EXPECT_THAT(exceeded.err, HasSubstr("--check: p99 of 1 client is "));
}

TEST_F(BenchTest, WhatCannotWorkIsSaidAtOnce) {
  for (const Words& words :
       {Words{"--check", "p98=1s"}, Words{"--check", "p99"}, Words{"--check", "p99=0.5"},
        Words{"--check", "p99=-1us"}, Words{"--check", "errors=-1"}, Words{"--arrivals", "poisson"},
        Words{"--arrivals", "random"}, Words{"--compare", dir_.File("nothing")},
        Words{"--clients", "0"}, Words{"--names", "0"}, Words{"--rate", "nan"},
        Words{"--connections", "0"}, Words{"--connections", "9"},
        Words{"--private", "--nodes", nodes_.urls()[0]}}) {
    Words all = {"bench", "--duration", "1h"};
    all.insert(all.end(), words.begin(), words.end());
    const Finished end = Run(all);
    EXPECT_EQ(end.exit_status, 64) << end;
    EXPECT_THAT(end.err, HasSubstr(words[0])) << end;
  }
  EXPECT_EQ(Run({"bench", "--report", dir_.File("no/page.html")}).exit_status, 71);
  EXPECT_EQ(RunAlone({"bench", "--nodes", "redis://127.0.0.1:1"}).exit_status, 69);
}

TEST_F(BenchTest, TheEarlierResultIsCheckedBeforeTheRuns) {
  ASSERT_EQ(mkfifo(dir_.File("fifo").c_str(), 0600), 0);
  std::ofstream(dir_.File("deep"))
      << R"({"a":)" << std::string(100'000, '[') << std::string(100'000, ']') << R"(,"b":1,"c":2})";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {".", "Is a directory"},
      {"fifo", "a pipe without a writer"},
      {"fifo 3<>fifo", "did not end within 5 s"},
      {"/dev/zero", "larger than 4 MiB"},
      {"deep", "it has no runs"},
      {R"(<(echo '{"runs":['))", "not valid JSON"},
      {R"(<(echo '{"runs":5}'))", "it has no runs"},
      {R"(<(echo '{"runs":[5]}'))", "run 1 has no valid name"},
      {R"(<(echo '{"runs":[{"name":"one_client","per_second":"1"}]}'))", "no valid per_second"},
      {R"(<(echo '{"runs":[{"name":"one_client","per_second":1}]}'))", "no valid acquire_ms.p50"},
      {R"(<(echo '{"runs":[{"name":"one_client","per_second":1,)"
       R"("acquire_ms":{"p50":1,"p95":1,"p99":1,"p999":1,"max":1}}]}'))",
       "(1.5.0 or later): run 1 has no valid arrivals"},
      {"deep --report ./deep", "would overwrite"}};
  for (const auto& [file, problem] : cases) {
    const Finished end = Shell("exec \"$0\" bench --duration 1h --compare " + file);
    EXPECT_EQ(end.exit_status, 64) << file << end;
    EXPECT_THAT(end.err, AllOf(HasSubstr("--compare"), HasSubstr(problem))) << file;
  }
}

TEST_F(BenchTest, OutputsAreCheckedBeforeTheRuns) {
  ASSERT_EQ(mkfifo(dir_.File("fifo").c_str(), 0600), 0);
  for (const std::string output : {"--report .", "--report fifo", ">&-"}) {
    const Finished end = Shell("exec \"$0\" bench --duration 1h " + output);
    EXPECT_EQ(end.exit_status, 71) << output << end;
    EXPECT_THAT(end.err, HasSubstr("cannot write")) << output;
  }
  EXPECT_EQ(Shell("exec \"$0\" bench --ttl 1h --report page").exit_status, 64);
  EXPECT_FALSE(std::filesystem::exists(dir_.File("page")));
}

TEST_F(BenchTest, AFullDiskDoesNotCostTheFigures) {
  const Finished end = Bench({"--report", "/dev/full"});
  EXPECT_EQ(end.exit_status, 71) << end;
  EXPECT_THAT(end.out, HasSubstr("1 client: "));
  EXPECT_THAT(end.err, HasSubstr("No space left on device"));
}

TEST_F(BenchTest, OnlyTheHardLimitOnFilesCounts) {
  const Finished refused = Shell("ulimit -n 100; exec \"$0\" bench --duration 1h --clients 20");
  EXPECT_EQ(refused.exit_status, 71) << refused;
  EXPECT_THAT(refused.err, AllOf(HasSubstr("too many open files"), HasSubstr("--clients")));
  const Finished raised = Shell("ulimit -Sn 64; exec \"$0\" bench --duration 200ms --clients 20");
  EXPECT_EQ(raised.exit_status, 0) << raised;
}

// Sanitizers cannot start under a limit on the address space.
TEST_F(BenchTest, RefusedThreadsAreAnErrorAndLeaveNothingBehind) {
  const std::string limited = "ulimit -c 0 -v 1000000; ulimit -Ss 8192; exec \"$0\" ";
  if (Shell(limited + "--version").exit_status != 0) GTEST_SKIP() << "built with a sanitizer";
  const Finished end =
      Shell(limited + "bench --private --duration 1h --clients 200 --threads 200 --report page");
  EXPECT_EQ(end.exit_status, 71) << end;
  EXPECT_THAT(end.err, HasSubstr("use fewer --"));
  EXPECT_TRUE(std::filesystem::is_empty(dir_.path()));
  // No thread gets a stack of this size.
  const Finished other = Shell("ulimit -v 1000000 -s 2000000; exec \"$0\" doctor");
  EXPECT_EQ(other.exit_status, 71) << other;
}

TEST_F(BenchTest, ASignalEndsItWithWhatWasMeasured) {
  const Words env = {"HOLDFAST_NODES=", "XDG_RUNTIME_DIR=" + dir_.path()};
  const std::string command = "exec \"$0\" bench --private --progress --duration 1m 2>&1";
  Process bench({"sh", "-c", command, HOLDFAST_PROGRAM}, env);
  ASSERT_TRUE(bench.WaitForOutput("locks after 1"));
  bench.Signal(SIGINT);
  const Finished end = bench.Wait();
  EXPECT_EQ(end.signal, SIGINT) << end;
  EXPECT_THAT(end.out, AllOf(HasSubstr("1 client: "), HasSubstr("this host's disk"),
                             HasSubstr("ended the benchmark early")));
  EXPECT_TRUE(std::filesystem::is_empty(dir_.path())) << "its servers are gone";
}

}  // namespace
}  // namespace holdfast::testing::bench_test
