// A server that gets an eviction policy while it has locks and run records (E1).
#include "server/lock/eviction/evicting_server.h"

namespace holdfast::testing::eviction {
namespace {

class TurningEvictionOnTest : public ::testing::Test {
 protected:
  TurningEvictionOnTest() {
    const BlockingClient client = NewClient(options_);
    EXPECT_THAT(RunOnce(client, "job", run_, [] {}), IsOk());
    BlockingLock lock = client.Acquire("a", {.ttl = options_.max_ttl}).value();
    valid_until_ = std::chrono::steady_clock::now() + lock.valid_for();
    lock.Detach();
  }

  void SetPolicy() { server_.Command({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"}); }
  std::string Field(const std::string& name) { return server_.Command({"HGET", kGuard, name}); }

  RedisServer server_;
  ClientOptions options_ = {.nodes = {server_.url()}, .max_ttl = 3s};
  const RunOnceOptions run_ = {.instant = Now(), .ttl = 1s};
  std::chrono::steady_clock::time_point valid_until_;
};

TEST_F(TurningEvictionOnTest, AnEvictionBeforeTheFirstClientIsALossOfData) {
  SetPolicy();
  Evict(server_);
  const BlockingClient client = NewClient(options_, kNoWait);
  ASSERT_THAT(client.Acquire("a", {.ttl = 1s, .wait = kPatience}), IsOk());
  EXPECT_GE(std::chrono::steady_clock::now(), valid_until_);
  EXPECT_THAT(RunOnce(client, "job", run_, [] { FAIL(); }), FailsAs(IsRunRefused));

  const std::string quarantine_end = Field("till");
  Evict(server_);
  NewClient(options_);
  EXPECT_EQ(Field("till"), quarantine_end) << "later evictions meet the shadows";
}

TEST_F(TurningEvictionOnTest, WithoutAnEvictionThereIsNoQuarantine) {
  const std::string quarantine_end = Field("till");
  SetPolicy();
  const BlockingClient client = NewClient(options_);
  EXPECT_EQ(Field("till"), quarantine_end);
  EXPECT_THAT(RunOnce(client, "job", run_, [] { FAIL(); }), FailsAs(IsAlreadyRun));
}

// Shadows alone would hide the loss from the next client.
TEST_F(TurningEvictionOnTest, AReaderReportsTheLossAndLeavesTheGuardAlone) {
  SetPolicy();
  Evict(server_);
  options_.read_only = true;
  const BlockingClient reader = NewClient(options_, kNoWait);
  EXPECT_THAT(reader.Nodes().value().at(0).reason, HasSubstr("evicted"));
  EXPECT_EQ(Field("shadows"), "(nil)");
}

}  // namespace
}  // namespace holdfast::testing::eviction
