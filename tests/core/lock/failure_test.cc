// Errors and what they carry.
#include "lock/core/failure.h"

#include "absl/strings/cord.h"
#include "core/suite.h"

namespace holdfast::core::failure_test {
namespace {

using Kind = Failure::Kind;

constexpr char kPayload[] = "holdfast/failure";

Failure Example() {
  Failure failure;
  failure.kind = Kind::kHeld;
  failure.summary = "held by host:7";
  failure.holder = "host:7";
  failure.remaining = std::chrono::milliseconds(8200);
  failure.votes = {{"a:1", Vote::kHeld, "host:7, 8.2 s left"},
                   {"[::1]:2", Vote::kNoAnswer, ""},
                   {"c:3", Vote::kDown, "5:colons: and\nlines;"}};
  failure.votes[0].round_trip = std::chrono::microseconds(312);
  failure.queue_position = 3;
  failure.queue_length = 5;
  failure.holders = 6;
  failure.max_holders = 7;
  failure.votes[2].cause = NodeCause::kTooFewReplicas;
  failure.votes[2].remedies = {"Try 1:this", "Or that"};
  failure.paused = true;
  failure.refused_up_to.emplace(std::chrono::seconds(8));
  failure.outcome = "exit 3";
  failure.kept_until.emplace(std::chrono::seconds(9));
  failure.may_stay_taken = true;
  return failure;
}

void ExpectSame(const Failure& a, const Failure& b) {
  EXPECT_EQ(a.kind, b.kind);
  EXPECT_EQ(a.summary, b.summary);
  EXPECT_EQ(a.holder, b.holder);
  EXPECT_EQ(a.remaining, b.remaining);
  EXPECT_EQ(a.queue_position, b.queue_position);
  EXPECT_EQ(a.queue_length, b.queue_length);
  EXPECT_EQ(a.holders, b.holders);
  EXPECT_EQ(a.max_holders, b.max_holders);
  EXPECT_EQ(a.paused, b.paused);
  EXPECT_EQ(a.refused_up_to, b.refused_up_to);
  EXPECT_EQ(a.outcome, b.outcome);
  EXPECT_EQ(a.kept_until, b.kept_until);
  EXPECT_EQ(a.may_stay_taken, b.may_stay_taken);
  ASSERT_EQ(a.votes.size(), b.votes.size());
  for (std::size_t i = 0; i < a.votes.size(); ++i) {
    EXPECT_EQ(a.votes[i].node, b.votes[i].node);
    EXPECT_EQ(a.votes[i].vote, b.votes[i].vote);
    EXPECT_EQ(a.votes[i].reason, b.votes[i].reason);
    EXPECT_EQ(a.votes[i].cause, b.votes[i].cause);
    EXPECT_EQ(a.votes[i].round_trip, b.votes[i].round_trip);
    EXPECT_EQ(a.votes[i].remedies, b.votes[i].remedies);
  }
}

std::string PayloadOf(const absl::Status& status) {
  return std::string(status.GetPayload(kPayload).value());
}

std::optional<Failure> Decoded(std::string_view payload) {
  absl::Status status = absl::UnavailableError("x");
  status.SetPayload(kPayload, absl::Cord(absl::string_view(payload.data(), payload.size())));
  return GetFailure(status);
}

TEST(FailureTest, EveryFieldSurvivesTheStatus) {
  const auto failure = GetFailure(MakeFailure("order:42", Example()));
  ASSERT_TRUE(failure);
  ExpectSame(*failure, Example());
}

TEST(FailureTest, EveryKindAndVoteSurvives) {
  for (int kind = 0; kind <= static_cast<int>(Kind::kAlreadyRun); ++kind) {
    for (int vote = 0; vote <= static_cast<int>(Vote::kRefused); ++vote) {
      Failure failure;
      failure.kind = static_cast<Kind>(kind);
      failure.votes = {{"n", static_cast<Vote>(vote), ""}};
      const auto read = GetFailure(MakeFailure("x", failure));
      ASSERT_TRUE(read);
      ExpectSame(*read, failure);
    }
  }
}

TEST(FailureTest, NoRemainingTimeIsNotZero) {
  Failure failure;
  EXPECT_EQ(GetFailure(MakeFailure("x", failure))->remaining, std::nullopt);
  failure.remaining = std::chrono::milliseconds(0);
  EXPECT_EQ(GetFailure(MakeFailure("x", failure))->remaining, std::chrono::milliseconds(0));
}

TEST(FailureTest, CodeFollowsFromTheKind) {
  const std::pair<Kind, absl::StatusCode> codes[] = {
      {Kind::kHeld, absl::StatusCode::kAborted},
      {Kind::kUndecided, absl::StatusCode::kDeadlineExceeded},
      {Kind::kNoQuorum, absl::StatusCode::kUnavailable},
      {Kind::kLost, absl::StatusCode::kFailedPrecondition},
      {Kind::kMisconfigured, absl::StatusCode::kFailedPrecondition},
      {Kind::kCancelled, absl::StatusCode::kCancelled},
      {Kind::kAlreadyRun, absl::StatusCode::kAlreadyExists},
      {Kind::kOther, absl::StatusCode::kPermissionDenied},
  };
  for (const auto& [kind, code] : codes) {
    const absl::Status status = MakeFailure("x", {.kind = kind});
    EXPECT_EQ(status.code(), code);
    EXPECT_EQ(IsHeldByOther(status), kind == Kind::kHeld);
    EXPECT_EQ(IsHeldByOther(status), kind == Kind::kHeld);
    EXPECT_EQ(IsUndecided(status), kind == Kind::kUndecided);
    EXPECT_EQ(IsNoQuorum(status), kind == Kind::kNoQuorum);
    EXPECT_EQ(IsLost(status), kind == Kind::kLost);
    EXPECT_EQ(IsMisconfigured(status), kind == Kind::kMisconfigured);
    EXPECT_EQ(IsAlreadyRun(status), kind == Kind::kAlreadyRun);
  }
}

TEST(FailureTest, StatusOfOthersIsNoneOfOurs) {
  for (const absl::Status& status :
       {absl::OkStatus(), absl::AbortedError("x"), absl::UnavailableError("x"),
        absl::FailedPreconditionError("x"), absl::DeadlineExceededError("x")}) {
    EXPECT_EQ(GetFailure(status), std::nullopt);
    EXPECT_FALSE(IsHeldByOther(status) || IsUndecided(status) || IsNoQuorum(status) ||
                 IsLost(status));
  }
}

TEST(FailureTest, MessageNamesTheLockTheCauseAndEachVote) {
  Failure failure = Example();
  failure.votes.pop_back();
  failure.kept_until.reset();
  failure.may_stay_taken = false;
  EXPECT_EQ(MakeFailure("order:42", failure).message(),
            "order:42: held by host:7, and this call is number 3 of 5 in the queue "
            "(a:1 held: host:7, 8.2 s left; "
            "[::1]:2 no answer)");
  EXPECT_EQ(MakeFailure("a\n\x1b", {.summary = "cancelled"}).message(), "a\\x0a\\x1b: cancelled");
}

TEST(FailureTest, DamagedPayloadIsNone) {
  for (const std::string_view payload :
       {"", "x", ":", "1", "1:", "1:1", "99999999999999999999:1", "18446744073709551615:1", "-1:1",
        "1:x0:0:1:0", "1:1 0:0:1:0", "0:0:0:1:0"}) {
    EXPECT_EQ(Decoded(payload), std::nullopt) << payload;
  }
}

TEST(FailureTest, CutPayloadIsNoneOrEndsBetweenTwoVotes) {
  const std::string whole = PayloadOf(MakeFailure("x", Example()));
  std::size_t read = 0;
  for (std::size_t cut = 0; cut < whole.size(); ++cut) {
    const auto failure = Decoded(whole.substr(0, cut));
    if (!failure) continue;
    Failure expected = Example();
    expected.votes.resize(failure->votes.size());
    ExpectSame(*failure, expected);
    ++read;
  }
  EXPECT_EQ(read, Example().votes.size());
}

TEST(FailureTest, NumbersThatAreNoKindAndNoVoteAreNone) {
  EXPECT_TRUE(Decoded("1:10:0:2:-11:01:01:01:01:02:-12:-11:00:1:n1:11:00:2:-11:0"));
  EXPECT_EQ(Decoded("1:90:0:2:-11:01:01:01:01:02:-12:-11:00:"), std::nullopt) << "kind 9";
  EXPECT_EQ(Decoded("2:-10:0:2:-11:01:01:01:01:02:-12:-11:00:"), std::nullopt) << "kind -1";
  EXPECT_EQ(Decoded("1:10:0:2:-11:01:01:01:01:02:-12:-11:00:1:n2:111:00:2:-11:0"), std::nullopt)
      << "vote 11";
}

TEST(FailureTest, TheFirstWaitIsExplainedOnce) {
  const NodeVote waiting = {.node = "n",
                            .vote = Vote::kQuarantined,
                            .reason = "all look new",
                            .cause = NodeCause::kFirstWait};
  Failure failure = {
      .kind = Failure::Kind::kNoQuorum, .summary = "no quorum", .votes = {waiting, waiting}};
  EXPECT_EQ(MakeFailure("x", failure).message(), "x: all look new");
  EXPECT_EQ(GetFailure(MakeFailure("x", failure))->summary, "all look new");

  failure.kind = Failure::Kind::kLost;
  failure.summary = "lost";
  EXPECT_EQ(MakeFailure("x", failure).message(), "x: lost (all look new)");
}

TEST(FailureTest, EachRemedyFollowsTheVotesOnce) {
  const auto down = [](const char* node) {
    return NodeVote{
        .node = node, .vote = Vote::kDown, .reason = "gone. Start it", .remedies = {"Start it"}};
  };
  Failure failure = {
      .kind = Kind::kNoQuorum, .summary = "no quorum", .votes = {down("a"), down("b")}};
  EXPECT_EQ(MakeFailure("x", failure).message(),
            "x: no quorum (a down: gone; b down: gone). Start it");

  failure.kind = Kind::kHeld;
  failure.summary = "held";
  EXPECT_EQ(MakeFailure("x", failure).message(), "x: held (a down: gone; b down: gone)");
}

TEST(FailureTest, RandomlyDamagedPayloadsDoNoHarm) {
  const std::uint32_t seed = TestSeed();
  SCOPED_TRACE(SeedText(seed));
  std::mt19937 random(seed);
  const std::string whole = PayloadOf(MakeFailure("x", Example()));
  for (int i = 0; i < 5'000; ++i) {
    std::string damaged = whole;
    for (unsigned n = 1 + random() % 3; n > 0; --n) {
      damaged[random() % damaged.size()] = "0123456789:-x"[random() % 13];
    }
    const auto failure = Decoded(damaged);
    EXPECT_LE(failure ? failure->votes.size() : 0, damaged.size());
  }
}

TEST(VoteNameTest, EveryVoteHasANameOfItsOwn) {
  std::string names;
  for (int vote = 0; vote <= static_cast<int>(Vote::kRefused); ++vote) {
    const std::string name = "<" + std::string(VoteName(static_cast<Vote>(vote))) + ">";
    EXPECT_THAT(names, Not(HasSubstr(name)));
    names += name;
  }
  EXPECT_THAT(names, Not(HasSubstr("unknown")));
}

TEST(FailureTest, EachErrorForMocksIsRecognisedAsItselfOnly) {
  const std::vector<std::pair<absl::Status, bool (*)(const absl::Status&)>> errors = {
      {HeldByOtherError("a"), IsHeldByOther},     {UndecidedError("a"), IsUndecided},
      {NoQuorumError("a"), IsNoQuorum},           {LostError("a"), IsLost},
      {MisconfiguredError("a"), IsMisconfigured}, {AlreadyRunError("a"), IsAlreadyRun}};
  for (const auto& made : errors) {
    for (const auto& asked : errors) EXPECT_EQ(asked.second(made.first), &made == &asked);
  }
  EXPECT_EQ(HeldByOtherError("a", "bob").message(), "a: held by bob");
  const absl::Status full = MakeError("a", {.kind = Failure::Kind::kHeld, .holders = 3});
  EXPECT_EQ(GetFailure(full).value().holders, 3);
}

}  // namespace
}  // namespace holdfast::core::failure_test
