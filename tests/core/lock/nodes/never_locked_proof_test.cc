// Rule 14: the order of the steps that prove servers unused.
#include "lock/core/nodes/never_locked_proof.h"

#include "core/suite.h"

namespace holdfast::core::never_locked_proof_test {
namespace {

using Purpose = NeverLockedProof::Purpose;
using State = NeverLockedProof::State;

constexpr std::string_view kStamped = "*2\r\n+STAMPED\r\n+s1\r\n";
constexpr std::string_view kProven = "*1\r\n+PROVEN\r\n";
constexpr std::string_view kNoMarker = "*1\r\n:0\r\n";
constexpr std::string_view kMarker = "*1\r\n:1\r\n";

// Returns the action and stamp of the server's next command, "marker", or "nothing".
std::string Next(NeverLockedProof& proof, int server) {
  const auto words = proof.TakeCommand(server);
  if (!words) return "nothing";
  if (words->front() == "SCRIPT") return "marker";
  return words->end()[-2] + " " + words->back();
}

void Answer(NeverLockedProof& proof, int server, std::string_view bytes) {
  ReplyReader reader(ReplyLimits{});
  reader.Feed(bytes);
  ASSERT_EQ(reader.Next(), ReplyReader::Result::kReply);
  proof.OnReply(server, detail::ReplyAccess::Copy(reader.reply().root()));
}

void PassFirstTwoSteps(NeverLockedProof& proof, int server) {
  EXPECT_EQ(Next(proof, server), "stamp ");
  EXPECT_EQ(Next(proof, server), "nothing");
  Answer(proof, server, kStamped);
  EXPECT_EQ(Next(proof, server), "marker");
  Answer(proof, server, kNoMarker);
}

TEST(NeverLockedProofTest, NothingIsWrittenBeforeAllServersHavePassed) {
  NeverLockedProof proof({"a", "b"}, Purpose::kShortenQuarantine);
  PassFirstTwoSteps(proof, 0);
  EXPECT_EQ(Next(proof, 0), "nothing");
  PassFirstTwoSteps(proof, 1);
  for (const int server : {0, 1}) {
    EXPECT_EQ(proof.state(), State::kUnderWay);
    EXPECT_EQ(Next(proof, server), "use s1");
    Answer(proof, server, kProven);
  }
  EXPECT_EQ(proof.state(), State::kProven);
  EXPECT_EQ(Next(proof, 0), "nothing");
}

TEST(NeverLockedProofTest, AMarkerIsADoubtUnlessAProofWasRecordedMeanwhile) {
  for (const std::string_view second_look : {kStamped, kProven}) {
    NeverLockedProof proof({"a"}, Purpose::kShortenQuarantine);
    Next(proof, 0);
    Answer(proof, 0, kStamped);
    Next(proof, 0);
    Answer(proof, 0, kMarker);
    EXPECT_EQ(Next(proof, 0), "stamp s1");
    Answer(proof, 0, second_look);
    EXPECT_EQ(Next(proof, 0), second_look == kProven ? "use s1" : "nothing");
    EXPECT_EQ(proof.obstacle(),
              second_look == kProven ? "" : "a: a client has used it since its start");
  }
}

TEST(NeverLockedProofTest, OnlyARecordGoesOnWithoutAnUnavailableServer) {
  for (const Purpose purpose : {Purpose::kShortenQuarantine, Purpose::kStoreOnly}) {
    NeverLockedProof proof({"a", "b"}, purpose);
    Next(proof, 1);
    proof.OnUnavailable(1, "down");
    EXPECT_EQ(proof.state(), State::kUnderWay) << "the other server may have a doubt";
    PassFirstTwoSteps(proof, 0);
    EXPECT_EQ(Next(proof, 0), purpose == Purpose::kShortenQuarantine ? "nothing" : "record s1");
    if (purpose == Purpose::kStoreOnly) Answer(proof, 0, kProven);
    EXPECT_EQ(proof.state(), State::kInterrupted);
    EXPECT_EQ(proof.obstacle(), "b: it could not be examined: down");
  }
}

TEST(NeverLockedProofTest, TheFirstDoubtEndsTheProof) {
  NeverLockedProof proof({"a", "b", "c", "d"}, Purpose::kShortenQuarantine);
  for (const int server : {0, 1, 2}) Next(proof, server);
  proof.OnUnavailable(0, "down");
  Answer(proof, 1, "*2\r\n+DOUBT\r\n+it is old\r\n");
  proof.OnRefused(2, "NOPERM");
  EXPECT_EQ(proof.state(), State::kMayHaveHadLocks);
  EXPECT_EQ(proof.obstacle(), "b: it is old");
  EXPECT_EQ(Next(proof, 3), "nothing");
}

TEST(NeverLockedProofTest, AnUnknownAnswerProvesNothing) {
  NeverLockedProof proof({"a"}, Purpose::kShortenQuarantine);
  Next(proof, 0);
  Answer(proof, 0, "+OK\r\n");
  EXPECT_EQ(proof.state(), State::kMayHaveHadLocks);
}

}  // namespace
}  // namespace holdfast::core::never_locked_proof_test
