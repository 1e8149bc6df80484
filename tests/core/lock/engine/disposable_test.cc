// Rule 18: when a client runs waive.lua, and how calls wait for it.
#include "core/lock/engine/engine_harness.h"
#include "core/suite.h"
#include "lock/core/admission/fingerprint.h"

namespace holdfast::core::disposable_test {
namespace {

class Declared : public EngineHarness {
 public:
  explicit Declared(Disposability disposability = Disposability::kDeclared,
                    std::string fingerprint = "F")
      : EngineHarness(OptionsWith(disposability, std::move(fingerprint))) {}

  void Greet(const std::string& run_id = "first", std::int64_t uptime_s = 0) {
    HandshakeResult greeting = GreetingOf(0);
    greeting.info.run_id = run_id;
    greeting.info.uptime_s = uptime_s;
    greeting.info.shows_promotions = true;
    engine()->OnNodeReady(0, greeting, now());
  }
  void Open() {
    Greet();
    Answer(0, {"OPEN"});
    ReportOpenSince("1");
  }
  void ReportQuarantine(std::string_view cause) { AnswerState(0, "", ":30000", ":0", "0", cause); }
  void ReportOpenSince(std::string_view till) {
    Answer(0, {"STATE", kPass, ":0", ":0", "0", ":1", kConfig, till, ""});
  }
  NodeStatus Status() {
    NodeStatus status;
    engine()->AfterStartup([&](std::vector<NodeStatus> nodes) { status = nodes.at(0); }, now());
    return status;
  }

 private:
  static EngineOptions OptionsWith(Disposability disposability, std::string fingerprint) {
    EngineOptions options = OptionsFor(1);
    options.admission.disposability = disposability;
    options.admission.fingerprint = std::move(fingerprint);
    return options;
  }
};

TEST(DisposableTest, TheScriptRunsBeforeAdmitAndAgainForTheQuarantineThatAdmitBegins) {
  Declared h;
  h.Greet();
  h.Acquire();
  ASSERT_EQ(h.Waiting(0), "waive");
  h.Answer(0, {"EMPTY"});
  h.ReportQuarantine("empty");
  ASSERT_EQ(h.Waiting(0), "waive");
  EXPECT_EQ(h.At(0).arguments.at(1), "0");
  h.Answer(0, {"OPEN"});
  h.Admit(0);
  h.Grant(0);
  EXPECT_TRUE(h.acquired());
}

TEST(DisposableTest, TheScriptLearnsThatARestartHasInterruptedNoQuarantine) {
  Declared h;
  h.Greet();
  h.Answer(0, {"OPEN"});
  h.ReportQuarantine("restart");
  EXPECT_EQ(h.At(0).arguments.at(1), "1");
}

TEST(DisposableTest, AnAttemptThatAFlushHasRefusedIsRepeated) {
  Declared h;
  h.Open();
  h.Acquire();
  h.Answer(0, {"SHUT"});
  h.Advance(1ms);
  h.ReportQuarantine("flushed");
  ASSERT_EQ(h.Waiting(0), "release waive");
  h.Deleted(0);
  h.Answer(0, {"OPEN"});
  h.Admit(0);
  h.Grant(0);
  EXPECT_TRUE(h.acquired());
}

TEST(DisposableTest, TwoQuarantinesWithTheSameEndAreBothWaived) {
  for (const std::string_view answer : {"EMPTY", "OPEN"}) {
    Declared h;
    h.Greet();
    h.Answer(0, {"EMPTY"});
    h.ReportQuarantine("flushed");
    h.Answer(0, {answer});
    h.ReportQuarantine("flushed");
    EXPECT_EQ(h.Waiting(0), "waive");
  }
}

TEST(DisposableTest, TheScriptRunsAfterAQuarantineThatOthersHaveWaitedOut) {
  Declared h;
  h.Open();
  h.Acquire();
  h.Answer(0, {"SHUT"});
  h.ReportOpenSince("2");
  EXPECT_EQ(h.Waiting(0), "release waive");
}

TEST(DisposableTest, AQueryThatShowsAQuarantineIsRepeatedOnce) {
  Declared h;
  h.Open();
  std::string reply;
  h.engine()->Run(
      {.script = &kJobScript,
       .keys = {"a"},
       .shows_quarantine = [](const holdfast::Reply& given) { return given.text() != "open"; }},
      [&](const QueryResult& result) { reply = result.nodes.at(0).reply.text(); }, h.now());
  h.AnswerText(0, "first");
  ASSERT_EQ(h.Waiting(0), "admit");
  h.ReportOpenSince("1");
  h.AnswerText(0, "second");
  EXPECT_EQ(reply, "second");
}

TEST(DisposableTest, OtherQueriesAreNotRepeated) {
  const auto shows_quarantine = [](const holdfast::Reply& reply) { return reply.text() != "open"; };
  int finished = 0;
  const auto ask = [&](Declared& h, const Query& query) {
    h.engine()->Run(query, [&](const QueryResult&) { ++finished; }, h.now());
  };
  const Query of_job = {.script = &kJobScript, .keys = {"a"}, .shows_quarantine = shows_quarantine};
  Declared open;
  open.Open();
  ask(open, of_job);
  open.AnswerText(0, "open");
  ask(open, of_job);
  open.Error(0, "ERR failed");
  EXPECT_EQ(finished, 2);

  Declared shut;
  shut.Greet();
  shut.Answer(0, {"STAYS"});
  shut.ReportQuarantine("evicted");
  ask(shut, of_job);
  shut.AnswerText(0, "shut");
  EXPECT_EQ(finished, 3);
}

TEST(DisposableTest, AReadOnlyClientUsesAnEmptyServerUnlessAnOperatorHasShutIt) {
  for (const std::string_view cause : {"", "forced"}) {
    Declared h;
    h.Greet();
    h.Answer(0, {"EMPTY"});
    h.Answer(0, {"EMPTY", cause});
    EXPECT_EQ(h.Status().ready, cause.empty());
  }
}

TEST(DisposableTest, AnOrdinaryClientNoticesAWaiverWithinASecond) {
  for (const std::string_view cause : {"lost", "flushed", "flushed or evicted", "restart"}) {
    Declared h(Disposability::kNotDeclared);
    h.Greet();
    h.ReportQuarantine(cause);
    h.Advance(1s);
    EXPECT_EQ(h.Waiting(0), "admit") << cause;
  }
}

TEST(DisposableTest, ANewConfigurationIsNotWaived) {
  Declared h;
  h.Greet();
  h.Answer(0, {"OPEN"});
  h.ReportQuarantine("setup");
  EXPECT_EQ(h.Waiting(0), "");
}

TEST(DisposableTest, ACallDoesNotWaitForTheBackoffAfterARestart) {
  for (const milliseconds wait : {0ms, 5000ms}) {
    Declared h;
    h.Open();
    h.Down(0);
    h.Acquire({.wait = wait});
    EXPECT_GT(h.hurried_until(0), h.now());
    h.Open();
    EXPECT_THAT(h.Waiting(0), AnyOf("acquire", "wait"));
  }
}

TEST(DisposableTest, AQuarantineThatStaysIsNotWaivedAfterAnEmptyRestart) {
  Declared h;
  h.Greet();
  h.Answer(0, {"STAYS"});
  h.ReportQuarantine("forced");
  h.Answer(0, {"STAYS"});
  h.ReportQuarantine("forced");
  EXPECT_EQ(h.Waiting(0), "");
  EXPECT_THAT(h.Status().reason, HasSubstr("disposable=true does not end this wait"));

  h.Down(0);
  h.Greet("second");
  h.ReportQuarantine("empty");
  EXPECT_EQ(h.Waiting(0), "");
}

TEST(DisposableTest, NothingIsWaivedIfTheAddressHasMovedToAnEmptyServer) {
  Declared h;
  h.Open();
  h.Down(0);
  h.Greet("second", /*uptime_s=*/100);
  h.ReportQuarantine("empty");
  EXPECT_EQ(h.Waiting(0), "");
}

TEST(DisposableTest, NothingIsWaivedOnceTheScriptHasSeenReplication) {
  for (const auto& [answer, warning] :
       {std::pair("HAS_REPLICA", "only while a replica is connected"),
        std::pair("WAS_REPLICA", "it is or was a replica")}) {
    Declared h;
    h.Greet();
    h.Answer(0, {answer});
    h.ReportOpenSince("1");
    h.Down(0);
    h.Greet("second");
    h.ReportQuarantine("empty");
    EXPECT_EQ(h.Waiting(0), "");
    EXPECT_THAT(h.Status().warning, HasSubstr(warning));
  }
}

TEST(DisposableTest, NothingIsWaivedOnceAHandshakeHasShownReplication) {
  const ServerInfo replicated[] = {
      {.run_id = "a", .shows_promotions = true, .replicas = 1},
      {.run_id = "a", .replica = true, .shows_promotions = true},
      {.run_id = "a", .has_replicated = true, .shows_promotions = true}};
  for (const ServerInfo& info : replicated) {
    Declared h;
    h.engine()->OnNodeReady(0, {.info = info}, h.now());
    h.Down(0);
    h.Greet("second");
    ASSERT_EQ(h.Waiting(0), "admit");
    h.ReportQuarantine("empty");
    EXPECT_EQ(h.Waiting(0), "");
  }
}

TEST(DisposableTest, TheScriptIsRepeatedOnlyForAnotherAddressOfTheSameServer) {
  const auto fingerprint_with = [](milliseconds max_ttl, std::string_view address) {
    return MakeFingerprint(1, 1, max_ttl, address);
  };
  Declared h(Disposability::kDeclared, fingerprint_with(30s, "localhost:1"));
  h.Greet();
  EXPECT_EQ(h.At(0).arguments.at(2), fingerprint_with(30s, "localhost:1"));
  h.Answer(0, {"MISMATCH", fingerprint_with(60s, "127.0.0.1:1")});
  ASSERT_EQ(h.Waiting(0), "waive");
  EXPECT_EQ(h.At(0).arguments.at(2), fingerprint_with(30s, "127.0.0.1:1"));
  h.Answer(0, {"MISMATCH", fingerprint_with(60s, "127.0.0.1:1")});
  EXPECT_EQ(h.Waiting(0), "admit");
}

TEST(DisposableTest, EachObstacleIsNamed) {
  Declared with_tls(Disposability::kDeclaredWithTls);
  with_tls.Greet();
  with_tls.ReportQuarantine("empty");
  EXPECT_EQ(with_tls.Waiting(0), "");
  EXPECT_THAT(with_tls.Status().warning, HasSubstr("no effect, because it uses TLS"));
  EXPECT_THAT(with_tls.Status().warning, HasSubstr("Remove disposable=true from the URL"));

  Declared hidden;
  hidden.Connect(0);
  hidden.ReportQuarantine("flushed");
  EXPECT_EQ(hidden.Waiting(0), "");
  EXPECT_THAT(hidden.Status().reason, HasSubstr("lacks the replication fields"));

  Declared unfit;
  unfit.Greet();
  unfit.Answer(0, {"UNFIT", "its scripts cannot call INFO"});
  unfit.Admit(0);
  unfit.Answer(0, {"UNFIT", "its scripts cannot call INFO"});
  unfit.Admit(0);
  EXPECT_THAT(unfit.Status().warning, HasSubstr("because its scripts cannot call INFO"));

  Declared failing;
  failing.Greet();
  failing.Error(0, "ERR unknown command");
  failing.Admit(0);
  failing.Error(0, "ERR unknown command");
  failing.Admit(0);
  EXPECT_THAT(failing.Status().warning, HasSubstr("unknown command"));
}

TEST(DisposableTest, TheFirstWaitNamesTheParameterOnlyWhereItCanHelp) {
  for (const Disposability kind : {Disposability::kNotDeclared, Disposability::kNotPossible}) {
    Declared h(kind);
    h.Greet();
    h.ReportQuarantine("empty");
    const bool is_named = h.Status().reason.find("In development only") != std::string::npos;
    EXPECT_EQ(is_named, kind == Disposability::kNotDeclared);
  }
}

TEST(DisposableTest, TheFirstWaitDoesNotNameTheParameterWhereItHasNoEffect) {
  const ServerInfo unfit[] = {{.run_id = "a"},
                              {.run_id = "a", .shows_promotions = true, .replicas = 1},
                              {.run_id = "a", .has_replicated = true, .shows_promotions = true}};
  for (const ServerInfo& info : unfit) {
    Declared h(Disposability::kNotDeclared);
    h.engine()->OnNodeReady(0, {.info = info}, h.now());
    h.ReportQuarantine("empty");
    EXPECT_THAT(h.Status().reason, Not(HasSubstr("disposable")));
  }
}

TEST(DisposableTest, TheParameterIsOnlyForOneIndependentServer) {
  const std::string url = "redis://a?disposable=true";
  EXPECT_THAT(CheckClient({.nodes = {url}}), IsOk());
  EXPECT_THAT(CheckClient({.nodes = {"redis://a?disposable=false", "redis://b"}}), IsOk());
  const ClientOptions mistakes[] = {{.nodes = {"redis://b", url, "redis://c"}},
                                    {.clusters = {{url}}},
                                    {.nodes = {url}, .clusters = {{"redis://b"}}},
                                    {.sentinel_groups = {{.name = "main", .sentinels = {url}}}}};
  for (const ClientOptions& options : mistakes) {
    EXPECT_THAT(CheckClient(options), StatusIs(absl::StatusCode::kInvalidArgument,
                                               HasSubstr("a:6379 has disposable=true")));
  }
  EXPECT_FALSE(ParseUrl("redis://a?disposable=perhaps").ok());
  EXPECT_THAT(FormatUrl(ParseUrl(url).value()), EndsWith("?disposable=true"));
}

}  // namespace
}  // namespace holdfast::core::disposable_test
