// Host names that lead to several masters (docs/internals/failover.md, F18).
#include "core/lock/connections/connection_harness.h"

namespace holdfast::core::name_check_test {
namespace {

using namespace connection_harness;

const std::string kOtherMaster = "run_id:" + std::string(40, 'b') + "\n";
const std::string kOtherReplica = kOtherMaster + "role:slave\n";

// The connection always reaches kMaster, at the address "1".
class NameCheckTest : public NodeConnectionTest {
 protected:
  using Addresses = std::vector<std::string>;

  NameCheckTest() {
    NameCheck::Io io;
    io.alarm = std::make_unique<LoopAlarm>(loop_);
    io.make_link = [this](LinkBase::Owner& owner, const std::string& address) {
      return asked_[address] = std::make_shared<FakeLink>(owner, 5s);
    };
    io.with_login = [](Endpoint endpoint) {
      endpoint.password = "latest";
      return endpoint;
    };
    name_check_ = std::make_shared<NameCheck>(std::move(io), kLongestWaitForAddresses);
  }

  static void Resolve(FakeLink& resolving, const Addresses& addresses) {
    resolving.own_address = "1";
    resolving.addresses_of_name = addresses;
  }
  void GreetAt(const Addresses& addresses) {
    if (!connection_) Start();
    Resolve(link(), addresses);
    Greet();
  }
  void Answer(const std::string& address, const std::string& info) {
    const std::shared_ptr<FakeLink> asked = asked_.at(address);
    asked->LogIn();
    asked->Receive(Bulk(info));
    EXPECT_TRUE(asked->ended);
  }
  void Refuse(const std::string& address) { asked_.at(address)->Fail({Vote::kDenied, "no login"}); }
  void FindTwoMasters() {
    GreetAt({"1", "2"});
    Answer("2", kOtherMaster);
    ASSERT_THAT(Heard(), ElementsAre("ready a:1"));
    ASSERT_THAT(handshake_.master_addresses, ElementsAre("1", "2"));
  }
  // Returns whether the name is resolved again within a second.
  bool ResolvesAgain() {
    asked_.clear();
    Pass(1s);
    return asked_.contains("");
  }
  void SurveyAgain(const Addresses& addresses) {
    ASSERT_TRUE(ResolvesAgain());
    Resolve(*asked_.at(""), addresses);
    Answer("", kMaster);
  }
  void ExpectReconnectWith(const Addresses& masters) {
    Pass(0s);
    EXPECT_THAT(Heard(), ElementsAre("down the masters at its host name have changed"));
    connection_->EndBackoff();
    GreetAt({"1"});
    EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
    EXPECT_EQ(handshake_.master_addresses, masters);
  }

  std::map<std::string, std::shared_ptr<FakeLink>> asked_;  // By address. "" is the name itself.
};

TEST_F(NameCheckTest, OneAddressCostsNothing) {
  GreetAt({"1"});
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  EXPECT_THAT(asked_, IsEmpty());
  EXPECT_FALSE(ResolvesAgain());
}

TEST_F(NameCheckTest, AsksAllAtOnceAndCountsEachMasterOnce) {
  GreetAt({"1", "2", "3", "4", "5", "6"});
  ASSERT_EQ(asked_.size(), 5);
  EXPECT_EQ(asked_.at("2")->endpoint().host, "a") << "the certificate is for the name";
  EXPECT_EQ(asked_.at("2")->endpoint().password, "latest");
  Answer("2", kMaster);
  Answer("3", "run_id:" + std::string(40, 'c') + "\nrole:slave\n");
  Answer("4", "run_id:" + std::string(40, 'd') + "\nredis_mode:sentinel\n");
  Answer("5", kOtherMaster);
  EXPECT_THAT(Heard(), IsEmpty());
  Answer("6", kOtherMaster);
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  EXPECT_THAT(handshake_.master_addresses, ElementsAre("1", "5"));
  EXPECT_THAT(handshake_.unchecked_addresses, IsEmpty());
}

TEST_F(NameCheckTest, NotesWhatHasNotAnsweredAfter250Ms) {
  GreetAt({"1", "2", "3", "4", "::1"});
  Refuse("2");
  Answer("3", "no fields");
  Refuse("::1");
  Pass(249ms);
  EXPECT_THAT(Heard(), IsEmpty());
  Pass(1ms);
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  EXPECT_THAT(handshake_.master_addresses, ElementsAre("1"));
  EXPECT_THAT(
      handshake_.unchecked_addresses,
      ElementsAre("2 (no login)", "3 (its INFO cannot be read)", "4 (it has not replied yet)"));
  Refuse("4");
  EXPECT_FALSE(ResolvesAgain());
  EXPECT_THAT(Heard(), IsEmpty());
}

TEST_F(NameCheckTest, ALateMasterStillCounts) {
  GreetAt({"1", "2", "3"});
  Pass(250ms);
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  Answer("2", kOtherMaster);
  ExpectReconnectWith({"1", "2"});
}

TEST_F(NameCheckTest, AStoppedProcessWaitsAgain) {
  GreetAt({"1", "2"});
  Pass(2s);
  EXPECT_THAT(Heard(), IsEmpty());
  Answer("2", kOtherMaster);
  EXPECT_THAT(handshake_.master_addresses, ElementsAre("1", "2"));
}

TEST_F(NameCheckTest, AReconnectChecksNothing) {
  GreetAt({"1"});
  link().Fail({Vote::kDown, "reset"});
  connection_->EndBackoff();
  GreetAt({"1", "2"});
  EXPECT_THAT(Heard(), ElementsAre("ready a:1", "down reset", "ready a:1"));
  EXPECT_THAT(asked_, IsEmpty());
}

TEST_F(NameCheckTest, TheFirstSurveyOutlivesItsConnection) {
  GreetAt({"1", "2", "3"});
  link().Fail({Vote::kDown, "reset"});
  connection_->EndBackoff();
  GreetAt({"1"});
  Answer("2", kOtherMaster);
  link().Fail({Vote::kDown, "reset"});
  Refuse("3");
  EXPECT_THAT(Heard(), ElementsAre("down reset", "down reset"));
  connection_->EndBackoff();
  GreetAt({"1"});
  EXPECT_THAT(handshake_.master_addresses, ElementsAre("1", "2"));
}

TEST_F(NameCheckTest, RecoversWhenTheNameIsCorrected) {
  FindTwoMasters();
  SurveyAgain({"1", "2"});
  Answer("2", kOtherMaster);
  SurveyAgain({"1"});
  ExpectReconnectWith({"1"});
  EXPECT_FALSE(ResolvesAgain());
}

TEST_F(NameCheckTest, RecoversWhenTheOtherMasterBecomesAReplica) {
  FindTwoMasters();
  SurveyAgain({"1", "3", "2"});
  Answer("3", kOtherReplica);
  Pass(3s);
  EXPECT_THAT(Heard(), IsEmpty()) << "the second master may only be slow";
  Answer("2", kOtherReplica);
  ExpectReconnectWith({"1"});
  EXPECT_FALSE(ResolvesAgain());
}

TEST_F(NameCheckTest, ANameThatLeadsNowhereProvesNothing) {
  FindTwoMasters();
  ASSERT_TRUE(ResolvesAgain());
  Refuse("");
  EXPECT_TRUE(ResolvesAgain());
  EXPECT_THAT(Heard(), IsEmpty());
}

TEST_F(NameCheckTest, AMasterThatWasDownIsFoundAgain) {
  FindTwoMasters();
  SurveyAgain({"1", "2"});
  Refuse("2");
  ExpectReconnectWith({"1"});
  SurveyAgain({"1", "2"});
  Answer("2", kOtherMaster);
  ExpectReconnectWith({"1", "2"});
}

TEST_F(NameCheckTest, ClosingEndsIt) {
  GreetAt({"1", "2"});
  connection_->Close({Vote::kDown, "closed"});
  EXPECT_TRUE(asked_.at("2")->ended);
  EXPECT_THAT(loop_.events, IsEmpty());
}

TEST_F(NameCheckTest, AnAlarmThatWasDueMayOutliveIt) {
  GreetAt({"1", "2"});
  const auto due = loop_.events.begin()->second.second;
  connection_->Close({Vote::kDown, "closed"});
  due();
  connection_ = nullptr;
  name_check_ = nullptr;
  due();
  EXPECT_THAT(Heard(), ElementsAre("down closed"));
}

TEST_F(NameCheckTest, ClustersAreExempt) {
  for (const char* tag : {"{a}", ""}) {
    Start(tag);
    Resolve(link(), {"1", "2"});
    Greet(kMaster + "cluster_enabled:1\n");
    EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  }
  EXPECT_THAT(asked_, IsEmpty());
}

TEST_F(NameCheckTest, SentinelGroupsAreExempt) {
  StartGroup();
  sentinels_->Name("a");
  GreetAt({"1", "2"});
  sentinels_->Name("a");
  EXPECT_THAT(Heard(), ElementsAre("ready a:1"));
  EXPECT_THAT(asked_, IsEmpty());
}

}  // namespace
}  // namespace holdfast::core::name_check_test
