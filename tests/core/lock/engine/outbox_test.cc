// Which questions go to a node as one call of a script, and how.
#include "core/suite.h"

namespace holdfast::core::outbox_test {
namespace {

using Names = std::vector<std::string>;

class JoinedCallsTest : public ::testing::Test {
 protected:
  // All within one turn.
  void InOneTurn(const std::function<void()>& what) {
    const EngineHarness::Caller turn = h_.engine();
    what();
  }

  void Acquire(const Names& names, const AcquireOptions& options = {}) {
    const std::size_t i = results_.size();
    results_.emplace_back(absl::UnknownError("none"));
    const auto& [kept_names, kept_options] = asked_for_.emplace_back(names, options);
    h_.engine()->Acquire(
        i + 1, kept_names, kept_options,
        [this, i](Engine&, absl::StatusOr<LeaseId> id) { results_[i] = std::move(id); }, h_.now());
  }
  // Acquires `count` locks on all nodes.
  void Hold(int count, const AcquireOptions& options = {}) {
    for (int i = 0; i < count; ++i) ids_.push_back(h_.Hold(options, {"held" + std::to_string(i)}));
    h_.history().clear();
  }
  void Release(int i) { h_.engine()->Release(ids_.at(i), {}, h_.now()); }
  void Extend(int i, milliseconds ttl = 10s) { h_.engine()->Extend(ids_.at(i), ttl, {}, h_.now()); }

  // The number of requests in each call to `node`, in order.
  std::vector<std::size_t> Calls(int node = 0) const {
    std::vector<std::size_t> calls;
    std::size_t left = 0;
    for (const Sent& sent : const_cast<Connected&>(h_).history()) {
      if (sent.node != node) continue;
      if (left == 0) calls.push_back(left = sent.together);
      --left;
    }
    return calls;
  }

  Connected h_{3};
  std::deque<std::pair<Names, AcquireOptions>> asked_for_;
  std::vector<absl::StatusOr<LeaseId>> results_;
  std::vector<LeaseId> ids_;
};

TEST_F(JoinedCallsTest, AttemptsOfOneTurnGoOutAsOne) {
  h_.history().clear();
  InOneTurn([&] {
    for (const char* name : {"a", "b", "c"}) Acquire({name});
    EXPECT_THAT(h_.sent(), SizeIs(0));
  });
  for (int node = 0; node < 3; ++node) EXPECT_THAT(Calls(node), ElementsAre(3));
  for (int node = 0; node < 3; ++node) {
    EXPECT_THAT(h_.At(node).keys, ElementsAre("holdfast:guard", "lock:a", "holdfast:fence:lock:a"));
    h_.Grant(node);
    EXPECT_THAT(h_.At(node).keys, ElementsAre("holdfast:guard", "lock:b", "holdfast:fence:lock:b"));
    h_.Busy(node);
    h_.Grant(node);
  }
  EXPECT_TRUE(results_[0].ok());
  EXPECT_FALSE(results_[1].ok());
  EXPECT_TRUE(results_[2].ok());
  EXPECT_NE(h_.engine()->token(*results_[0]), h_.engine()->token(*results_[2]));
}

TEST_F(JoinedCallsTest, SoDoExtensionsAndReleases) {
  Hold(3);
  InOneTurn([&] {
    for (const int i : {0, 1, 2}) Extend(i);
  });
  EXPECT_THAT(Calls(), ElementsAre(3));
  h_.AnswerAll("EXTENDED");
  InOneTurn([&] {
    for (const int i : {0, 1, 2}) Release(i);
  });
  EXPECT_THAT(Calls(), ElementsAre(3, 3));
  h_.AnswerAll(EngineHarness::kDeleted);
  EXPECT_EQ(h_.engine()->leases_in_use(), 0U);
}

TEST_F(JoinedCallsTest, QuestionsOfSeveralTurnsAreSeveralCalls) {
  h_.history().clear();
  for (const char* name : {"a", "b"}) Acquire({name});
  EXPECT_THAT(Calls(), ElementsAre(1, 1));
}

// The scripts read these arguments for each joined call.
TEST_F(JoinedCallsTest, EachHasItsOwnArguments) {
  InOneTurn([&] {
    for (const int i : {0, 1}) {
      h_.SetUnixMicros(5'000'000 + i);
      Acquire({std::string(1, static_cast<char>('a' + i))});
    }
  });
  const std::vector<Sent> asked(h_.sent().begin(), h_.sent().begin() + 2);
  for (int node = 0; node < 3; ++node) {
    h_.Grant(node, ":70");
    h_.Grant(node, ":80");
  }
  std::vector<std::string> tokens;
  for (const auto& result : results_) tokens.emplace_back(h_.engine()->token(result.value()));
  for (const int i : {0, 1}) {
    const std::vector<std::string>& arguments = asked[i].arguments;
    ASSERT_THAT(arguments, SizeIs(7));
    EXPECT_EQ(arguments[0], tokens[i]);
    EXPECT_EQ(arguments[4], std::to_string(5'000'000 + i)) << "the hint";
  }
  InOneTurn([&] {
    for (const auto& result : results_) h_.engine()->Release(*result, {}, h_.now());
  });
  EXPECT_THAT(h_.sent()[0].arguments, ElementsAre(tokens[0], "usual", "70"));
  EXPECT_THAT(h_.sent()[1].arguments, ElementsAre(tokens[1], "usual", "80"));
}

TEST_F(JoinedCallsTest, ReleasesPassTheAttemptsOfOtherLeases) {
  Hold(2);
  InOneTurn([&] {
    Acquire({"a"});
    Release(0);
    Acquire({"b"});
    Release(1);
  });
  EXPECT_EQ(h_.Waiting(0), "release release acquire acquire");
  EXPECT_THAT(Calls(), ElementsAre(2, 2));
}

// Else a release could overtake the acquire that it is to undo.
TEST_F(JoinedCallsTest, QuestionsKeepTheirOrder) {
  Hold(2);
  InOneTurn([&] {
    Acquire({"a"});
    Acquire({"b"});
    h_.engine()->Cancel(2, h_.now());
    Release(0);
    Release(1);
    Acquire({"c"});
  });
  EXPECT_EQ(h_.Waiting(0), "acquire acquire release release release acquire");
  EXPECT_THAT(Calls(), ElementsAre(2, 3, 1));
}

// --- What is not joined -------------------------------------------------------------------------

TEST_F(JoinedCallsTest, AttemptsWithAnotherTtlAreApart) {
  h_.history().clear();
  InOneTurn([&] {
    Acquire({"a"}, {.ttl = 10s});
    Acquire({"b"}, {.ttl = 11s});
    Acquire({"c"}, {.ttl = 11s});
  });
  EXPECT_THAT(Calls(), ElementsAre(1, 2));
}

TEST_F(JoinedCallsTest, AttemptsWithAnotherDeadlineAreApart) {
  h_.history().clear();
  InOneTurn([&] {
    Acquire({"a"});
    h_.Freeze(1ms);
    Acquire({"b"});
    Acquire({"c"});
  });
  EXPECT_THAT(Calls(), ElementsAre(1, 2));
}

TEST_F(JoinedCallsTest, AttemptsOnAnotherNumberOfNamesAreApart) {
  h_.history().clear();
  InOneTurn([&] {
    Acquire({"a"});
    Acquire({"b", "c"});
    Acquire({"d", "e"});
    Acquire({"f"});
  });
  EXPECT_THAT(Calls(), ElementsAre(1, 2, 1));
}

TEST_F(JoinedCallsTest, AttemptsOnLongNamesAreApart) {
  h_.history().clear();
  const std::string name(kLongestJoinedKeys / 2, 'x');
  InOneTurn([&] {
    Acquire({"a"});
    Acquire({name});
    Acquire({"b"});
    Acquire({"c"});
  });
  EXPECT_THAT(Calls(), ElementsAre(1, 1, 2));
}

TEST_F(JoinedCallsTest, ExtensionsOfAnotherTtlAreApart) {
  Hold(3);
  InOneTurn([&] {
    Extend(0, 20s);
    Extend(1, 20s);
    Extend(2, 25s);
  });
  EXPECT_THAT(Calls(), ElementsAre(2, 1));
}

// Nodes that do not know a taken-over token's history may extend other locks, but not that lock.
TEST_F(JoinedCallsTest, ExtensionsOfLocksThatWereTakenOverAreApart) {
  Hold(1);
  for (const char digit : {'a', 'b'}) ids_.push_back(h_.Attach(std::string(32, digit)));
  InOneTurn([&] {
    for (const int i : {0, 1, 2}) Extend(i);
  });
  EXPECT_THAT(Calls(), ElementsAre(1, 1, 1));
}

TEST_F(JoinedCallsTest, QuestionsForOtherNodesAreApart) {
  h_.Down(2);
  h_.history().clear();
  InOneTurn([&] {
    Acquire({"a"});
    Acquire({"b"});
    h_.Up(2);
    Acquire({"c"});
  });
  EXPECT_THAT(Calls(), ElementsAre(2, 1));
}

// Requests that got NOSCRIPT must be resent with the text, so that they do not get NOSCRIPT again.
TEST_F(JoinedCallsTest, QuestionsWithTheTextAreApart) {
  Acquire({"a"});
  h_.history().clear();
  InOneTurn([&] {
    Acquire({"b"});
    h_.Error(0, "NOSCRIPT No matching script.");
    Acquire({"c"});
  });
  EXPECT_THAT(Calls(), ElementsAre(1, 1, 1));
  EXPECT_FALSE(h_.history()[0].with_text);
  EXPECT_TRUE(h_.history()[3].with_text);
}

TEST_F(JoinedCallsTest, QueriesAreApart) {
  h_.history().clear();
  InOneTurn([&] {
    for (const char* name : {"a", "b"}) {
      h_.engine()->Run({.script = &kInspectScript, .keys = {name}}, [](auto) {}, h_.now());
    }
  });
  EXPECT_THAT(Calls(), ElementsAre(1, 1));
}

// --- How much -----------------------------------------------------------------------------------

TEST_F(JoinedCallsTest, SoManyAreJoinedAndNoMore) {
  h_.history().clear();
  InOneTurn([&] {
    for (std::size_t i = 0; i < 2 * kMostJoinedCalls + 1; ++i) Acquire({std::to_string(i)});
  });
  EXPECT_THAT(Calls(), ElementsAre(64, 64, 1));
}

// Answers grow with the names.
TEST_F(JoinedCallsTest, SoManyKeysAreJoinedAndNoMore) {
  h_.history().clear();
  InOneTurn([&] {
    for (int i = 0; i < 20; ++i) {
      Names names;
      for (char name = 'a'; name < 'i'; ++name) names.push_back(name + std::to_string(i));
      Acquire(names);
    }
  });
  EXPECT_THAT(Calls(), ElementsAre(16, 4)) << "each has 16 keys";
}

// --- Errors -------------------------------------------------------------------------------------

TEST_F(JoinedCallsTest, ThoseWhoseScriptWasForgottenAreAskedAgainTogether) {
  InOneTurn([&] {
    for (const char* name : {"a", "b"}) Acquire({name});
  });
  h_.history().clear();
  InOneTurn([&] {
    for (int i = 0; i < 2; ++i) h_.Error(0, "NOSCRIPT No matching script.");
    Acquire({"c"});
  });
  EXPECT_THAT(Calls(), ElementsAre(2, 1));
  EXPECT_TRUE(h_.At(0).with_text);
}

// The forbidden key may belong to another call, and the offending calls must not be joined again.
TEST_F(JoinedCallsTest, ThoseThatWereRefusedForKeysAreAskedAgainEachAlone) {
  constexpr std::string_view kForbidden = "NOPERM No permissions to access a key";
  InOneTurn([&] {
    for (const char* name : {"a", "b"}) Acquire({name});
  });
  h_.history().clear();
  InOneTurn([&] {
    for (int i = 0; i < 2; ++i) h_.Error(0, kForbidden);
  });
  EXPECT_THAT(Calls(), ElementsAre(1, 1));
  h_.history().clear();
  InOneTurn([&] {
    for (int i = 0; i < 2; ++i) h_.Error(0, "NOSCRIPT No matching script.");
  });
  EXPECT_THAT(Calls(), ElementsAre(1, 1)) << "also with the text";
}

// Releases that were joined again would be refused again, forever.
TEST_F(JoinedCallsTest, ReleasesThatWereRefusedForKeysStayAlone) {
  Hold(2);
  InOneTurn([&] {
    for (const int i : {0, 1}) Release(i);
  });
  ASSERT_THAT(Calls(), ElementsAre(2));
  for (int tries = 0; tries < 2; ++tries) {
    for (int i = 0; i < 2; ++i) h_.Error(0, "NOPERM No permissions to access a key");
  }
  h_.AnswerAll(EngineHarness::kDeleted);  // The other nodes.
  h_.history().clear();
  InOneTurn([&] { h_.Advance(500ms); });
  EXPECT_THAT(Calls(), ElementsAre(1));
  h_.Deleted(0);
  EXPECT_THAT(Calls(), ElementsAre(1, 1));
}

TEST_F(JoinedCallsTest, EachHearsThatTheyCouldNotBeSent) {
  h_.FullUp(true);
  InOneTurn([&] {
    for (const char* name : {"a", "b"}) Acquire({name});
  });
  for (const auto& result : results_) {
    ASSERT_FALSE(result.ok());
    const std::vector<NodeVote> votes = GetFailure(result.status()).value().votes;
    EXPECT_THAT(votes, SizeIs(3));
    for (const NodeVote& vote : votes) EXPECT_EQ(vote.vote, Vote::kNoAnswer);
  }
}

// Rule 4: a node that takes no more must not get a release for each.
TEST_F(JoinedCallsTest, WhatCouldNotBeSentNeedNotBeUndone) {
  h_.FullUp(true);
  Acquire({"a"});
  EXPECT_FALSE(results_[0].ok());
  EXPECT_THAT(h_.sent(), SizeIs(0));
  EXPECT_EQ(h_.engine()->leases_in_use(), 0U);
}

}  // namespace
}  // namespace holdfast::core::outbox_test
