// How a client recognizes its cluster (docs/internals/failover.md, C1 and C2).
#include "redis/core/cluster/known_cluster.h"

#include "core/fake_link.h"
#include "core/suite.h"

namespace holdfast::core::known_cluster_test {
namespace {

using Answer = KnownCluster::Answer;
using Membership = KnownCluster::Membership;

constexpr char kOwn[] = "[[0 99 ['a' 1 'aa'] ['c' 3 'cc']] [100 16383 ['b' 2 'bb']]]";
constexpr char kWithoutReplica[] = "[[0 16383 ['a' 1 'aa']]]";
constexpr char kAfterTakeover[] = "[[0 16383 ['c' 3 'cc']]]";
constexpr char kOther[] = "[[0 16383 ['a' 1 'xx'] ['b' 2 'yy']]]";
constexpr char kThird[] = "[[0 16383 ['a' 1 'zz']]]";

Topology TopologyOf(std::string_view slots) {
  return ReadClusterSlots(ReplyText(slots).reply(), {"asked", 7000}).value();
}

class KnownClusterTest : public ::testing::Test {
 protected:
  KnownClusterTest() {
    known_.Accept(TopologyOf(kOwn));
    known_.set_replacement_wait(45s);
  }

  Membership MembershipOf(std::string_view slots) const {
    return known_.MembershipOf(ReplyText(slots).reply());
  }
  std::string RefusalOf(ReplyView reply) const {
    return known_.Check(reply).problem.value_or(NodeProblem()).reason;
  }
  std::string RefusalOf(std::string_view slots) const { return RefusalOf(ReplyText(slots).view()); }
  std::string RefusalOfError(std::string_view error) const {
    Reply reply;
    reply.AddText(Reply::kNone, ReplyType::kError, error);
    return RefusalOf(reply.root());
  }

  // Returns how long the client has to wait after this search, or nullopt if it has to stay.
  std::optional<nanoseconds> WaitAfter(const std::vector<Answer>& answers) {
    const auto replacement = known_.FindReplacement(answers, now_);
    if (!replacement) return std::nullopt;
    return replacement->wait_left;
  }

  KnownCluster known_;
  TimePoint now_{1000s};
  const Topology other_ = TopologyOf(kOther);
  const Topology third_ = TopologyOf(kThird);
  const Answer silent_ = {};
  const Answer silent_root_ = {.is_configured = true};
  const Answer own_ = {.membership = Membership::kOwn};
  const Answer other_node_ = {false, Membership::kOther, &other_};
  const Answer other_root_ = {true, Membership::kOther, &other_};
  const Answer third_root_ = {true, Membership::kOther, &third_};
};

TEST_F(KnownClusterTest, OneSharedIdIsEnoughAtAnyAddressAndInAnyRole) {
  EXPECT_EQ(MembershipOf(kOwn), Membership::kOwn);
  EXPECT_EQ(MembershipOf("[[0 16383 ['new' 9 'cc']]]"), Membership::kOwn);
  EXPECT_EQ(MembershipOf("[[0 16383 ['new' 9 'xx'] ['new' 8 'aa']]]"), Membership::kOwn);
  EXPECT_EQ(MembershipOf("[[0 5 ['' 0 'bb']] [6 16383 ['new' 9 'xx']]]"), Membership::kOwn);
  EXPECT_EQ(RefusalOf(kOwn), "");
}

TEST_F(KnownClusterTest, TheSameAddressesWithOtherIdsAreAnotherCluster) {
  EXPECT_EQ(MembershipOf(kOther), Membership::kOther);
  EXPECT_EQ(RefusalOf(kOther), "it belongs to another cluster");
}

TEST_F(KnownClusterTest, WithoutIdsOnEitherSideAnyServerMayBeUsed) {
  constexpr char kWithoutIds[] = "[[0 16383 ['a' 1] ['b' 2 '']]]";
  EXPECT_EQ(MembershipOf(kWithoutIds), Membership::kUnknown);
  EXPECT_EQ(RefusalOf(kWithoutIds), "");
  known_.Accept(TopologyOf(kWithoutIds));
  EXPECT_EQ(MembershipOf(kOther), Membership::kUnknown);
  EXPECT_EQ(KnownCluster().MembershipOf(ReplyText(kOther).reply()), Membership::kUnknown);
}

TEST_F(KnownClusterTest, AServerThatIsInNoClusterIsRefused) {
  EXPECT_EQ(RefusalOf("[]"), "it knows no owner of any slot");
  EXPECT_THAT(RefusalOfError("ERR This instance has cluster support disabled"),
              HasSubstr("cluster support disabled"));
}

TEST_F(KnownClusterTest, AServerThatRefusesTheCheckIsRefusedWithItsReason) {
  EXPECT_THAT(RefusalOfError("NOPERM this user has no permissions"),
              AllOf(HasSubstr("NOPERM"), HasSubstr("+cluster|slots")));
  EXPECT_THAT(RefusalOfError("ERR unknown command 'CLUSTER', with args beginning with: 'SLOTS'"),
              AllOf(HasSubstr("unknown command"), HasSubstr("CLUSTER SLOTS (+cluster|slots)")));
  EXPECT_THAT(RefusalOfError("NOAUTH Authentication required."), HasSubstr("NOAUTH"));
}

TEST_F(KnownClusterTest, OnlyTheLatestTopologyCounts) {
  known_.Accept(TopologyOf("[[0 99 ['d' 4 'dd']] [100 16383 ['b' 2 'bb']]]"));
  EXPECT_EQ(MembershipOf("[[0 16383 ['d' 4 'dd']]]"), Membership::kOwn);
  EXPECT_EQ(MembershipOf("[[0 16383 ['a' 1 'aa'] ['c' 3 'cc']]]"), Membership::kOther);
}

TEST_F(KnownClusterTest, APollDoesNotForgetAReplicaThatMayBeTakingOver) {
  for (int poll = 0; poll < 2; ++poll) known_.AcceptPolled(TopologyOf(kWithoutReplica));
  EXPECT_THAT(known_.servers(),
              ElementsAre(KnownServer{{"a", 1}, "aa", KnownServer::Role::kMaster},
                          KnownServer{{"c", 3}, "cc", KnownServer::Role::kOmittedReplica}));
  EXPECT_EQ(MembershipOf(kAfterTakeover), Membership::kOwn);
  known_.Accept(TopologyOf(kWithoutReplica));
  EXPECT_EQ(MembershipOf(kAfterTakeover), Membership::kOther);
}

TEST_F(KnownClusterTest, AnOmittedReplicaDoesNotVouchForTheClusterThatItHasJoined) {
  known_.AcceptPolled(TopologyOf(kWithoutReplica));
  EXPECT_EQ(MembershipOf("[[0 16383 ['x' 9 'xx'] ['c' 3 'cc']]]"), Membership::kOther);
}

TEST_F(KnownClusterTest, APollForgetsAReplicaIfThereIsANewServerOrAnotherMaster) {
  for (const char* const slots : {"[[0 16383 ['a' 1 'aa'] ['d' 4 'dd']]]",
                                  "[[0 99 ['a' 1 'aa']] [100 16383 ['b' 2 'bb']]]"}) {
    known_.Accept(TopologyOf(kOwn));
    known_.AcceptPolled(TopologyOf(slots));
    EXPECT_EQ(MembershipOf(kAfterTakeover), Membership::kOther) << slots;
  }
}

TEST_F(KnownClusterTest, TheCheckShowsWhetherOneMasterHasAllAssignedSlots) {
  const auto replicas = [this](std::string_view slots) {
    return known_.Check(ReplyText(slots).view()).replicas_of_only_master;
  };
  EXPECT_EQ(replicas("[[0 16383 ['a' 1 'aa']]]"), 0);
  EXPECT_EQ(replicas("[[0 5 ['a' 1 'aa'] ['c' 3 'cc']] [7 9 ['a' 1 'aa'] ['c' 3 'cc']]]"), 1);
  EXPECT_EQ(replicas(kOwn), std::nullopt);
  EXPECT_EQ(replicas("[[0 5 ['a' 1 'aa']] [6 16383 ['a' 0 'bb']]]"), std::nullopt);
  EXPECT_EQ(replicas("[[0 5]]"), std::nullopt);
}

TEST_F(KnownClusterTest, OnlyAConfiguredAddressLeadsToAReplacement) {
  EXPECT_EQ(WaitAfter({other_node_, other_node_, silent_root_}), std::nullopt);
  now_ += 1h;
  EXPECT_EQ(WaitAfter({other_node_, other_node_, silent_root_}), std::nullopt);
  EXPECT_EQ(WaitAfter({other_root_, silent_root_}), 45s) << "the wait has not begun before";
}

TEST_F(KnownClusterTest, NoWaitIsNeededIfAllConfiguredAddressesAgree) {
  EXPECT_EQ(WaitAfter({silent_, other_node_, other_root_, other_root_}), 0s);
  EXPECT_EQ(WaitAfter({other_root_, third_root_}), 45s);
}

TEST_F(KnownClusterTest, NothingReplacesAClusterThatStillAnswers) {
  EXPECT_EQ(WaitAfter({other_root_, own_}), std::nullopt);
}

TEST_F(KnownClusterTest, TheWaitRunsWhileTheKnownClusterStaysAway) {
  EXPECT_EQ(WaitAfter({other_root_, silent_root_}), 45s);
  now_ += 44s;
  EXPECT_EQ(WaitAfter({silent_root_, silent_root_}), std::nullopt);
  EXPECT_EQ(WaitAfter({other_root_, silent_root_}), 1s);
  now_ += 2s;
  EXPECT_EQ(WaitAfter({other_root_, silent_root_}), 0s);
}

TEST_F(KnownClusterTest, AnyAnswerOfTheKnownClusterRestartsTheWait) {
  EXPECT_EQ(WaitAfter({other_root_, silent_root_}), 45s);
  now_ += 40s;
  known_.Accept(TopologyOf(kOwn));
  EXPECT_EQ(WaitAfter({other_root_, silent_root_}), 45s);
  now_ += 40s;
  EXPECT_EQ(WaitAfter({other_root_, silent_root_, own_}), std::nullopt);
  EXPECT_EQ(WaitAfter({other_root_, silent_root_}), 45s);
}

TEST_F(KnownClusterTest, TheClusterAtMostConfiguredAddressesIsChosen) {
  const std::vector<Answer> answers = {other_node_, other_node_, other_root_, third_root_,
                                       third_root_};
  EXPECT_EQ(known_.FindReplacement(answers, now_).value_or(KnownCluster::Replacement()).answer, 3U);
}

struct EndedLinks final : LinkBase::Owner {
  void OnEnd(NodeProblem problem) override { reasons.push_back(problem.reason); }
  void OnReply(Tag, ReplyView) override {}
  void OnNoReply(Tag) override {}

  std::vector<std::string> reasons;
};

TEST_F(KnownClusterTest, AReplacementEndsAllConnectionsAndForgetsTheOldCluster) {
  EndedLinks owner;
  const auto link = std::make_shared<FakeLink>(owner, 1s);
  known_.Track(link);
  known_.Track(std::make_shared<FakeLink>(owner, 1s));
  known_.Accept(TopologyOf(kOwn));
  EXPECT_FALSE(link->ended);
  known_.Replace(other_);
  EXPECT_THAT(owner.reasons, ElementsAre("its cluster was replaced by another"));
  EXPECT_EQ(MembershipOf(kOwn), Membership::kOther);
  EXPECT_EQ(MembershipOf(kOther), Membership::kOwn);
}

}  // namespace
}  // namespace holdfast::core::known_cluster_test
