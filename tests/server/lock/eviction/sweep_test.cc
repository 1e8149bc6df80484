// Expired shadows go away (docs/internals/eviction.md, E5 and E13).
#include "server/lock/eviction/evicting_server.h"

namespace holdfast::testing::eviction::sweep_test {
namespace {

// Lets all keys and their shadows expire at once, as no client could.
constexpr char kExpireAll[] = R"lua(
  local fields = redis.call('HGETALL', KEYS[1])
  for i = 1, #fields, 2 do
    if string.find(fields[i], '^[lj]%d+$') then
      local bucket = string.gsub(fields[i + 1], string.rep('%d', 13) .. '(s%d+:%d+:)', '1000000000000%1')
      redis.call('HSET', KEYS[1], fields[i], bucket)
    end
  end
  for _, key in ipairs(redis.call('KEYS', '*')) do
    if key ~= KEYS[1] then
      redis.call('DEL', key)
    end
  end
)lua";

class SweepTest : public EvictionTest {
 protected:
  static constexpr int kNames = 4'000;

  void ExpireAll() { ASSERT_EQ(server().Command({"EVAL", kExpireAll, "1", kGuard}), "(nil)"); }
  void LeaveExpiredShadows() {
    for (int first = 0; first < kNames; first += 50) {
      std::vector<std::string> names;
      for (int i = first; i < first + 50; ++i) names.push_back(absl::StrCat("burst:", i));
      alice_.Acquire(names, kExclusive).value().Detach();
    }
    ASSERT_EQ(Counts(), "2000:4000");
    ExpireAll();
  }
  int Shadows(const char* table = "shadows") {
    const std::string counts = server().Command({"HGET", kGuard, table});
    return std::stoi(counts.substr(counts.find(':') + 1));
  }
  int Fields() { return std::stoi(server().Command({"HLEN", kGuard})); }
  // Returns whether calls for one name remove all shadows, whether they succeed or not.
  bool IsSweptBy(const BlockingClient& client, const AcquireOptions& options) {
    return Eventually([&] {
      absl::StatusOr<BlockingLock> lock = client.Acquire("a", options);
      if (lock.ok()) lock->Release().IgnoreError();
      return Shadows() <= 1;  // A semaphore's limit stays.
    });
  }
};

TEST_F(SweepTest, ExpiredShadowsAreDropped) {
  server().Command({"HSET", kGuard, "shadows", "1:0"});  // All shadows share one bucket.
  alice_.Acquire("a", {.ttl = 2s}).value().Detach();
  ASSERT_TRUE(Eventually([&] { return bob_.Inspect("a").value().verdict.state == State::kFree; }));
  const BlockingLock lock = alice_.Acquire("b", kExclusive).value();
  EXPECT_EQ(Counts(), "1:1");
}

TEST_F(SweepTest, ShadowsOfNamesThatNobodyUsesGoAway) {
  LeaveExpiredShadows();
  EXPECT_TRUE(IsSweptBy(bob_, kExclusive));
  EXPECT_LT(Fields(), 50);
}

TEST_F(SweepTest, CallsThatWaitSweepToo) {
  LeaveExpiredShadows();
  EXPECT_TRUE(IsSweptBy(bob_, {.ttl = 30s, .wait = kPatience}));
}

TEST_F(SweepTest, OneCallSweepsAtMost1024BucketsAndSparesLiveShadows) {
  LeaveExpiredShadows();
  const int fields_before = Fields();
  server().Command({"HSET", kGuard, "shadows_swept", "1"});
  const BlockingLock lock = bob_.Acquire("held", kExclusive).value();
  EXPECT_THAT(fields_before - Fields(), AllOf(::testing::Gt(700), ::testing::Le(1'024)));
  ASSERT_TRUE(IsSweptBy(bob_, kExclusive));
  Evict(server());
  EXPECT_TRUE(IsHeldByOther(alice_.Acquire("held").status()));
}

TEST_F(SweepTest, WithoutHdelTheBucketsStayEmptyAndNothingIsDenied) {
  const BlockingClient client = ClientWith("+set +del +pexpire +hset");
  LeaveExpiredShadows();
  server().Command({"ACL", "LOG", "RESET"});
  EXPECT_TRUE(IsSweptBy(client, kExclusive));
  EXPECT_GT(Fields(), 1'000);
  EXPECT_EQ(server().Command({"ACL", "LOG"}), "");
}

TEST_F(SweepTest, AFullServerSweepsAlthoughItRefusesTheCalls) {
  for (const AcquireOptions& options : {kExclusive, kOneOfTwo}) {
    LeaveExpiredShadows();
    Fill(server());
    EXPECT_TRUE(IsSweptBy(bob_, options));
    server().Command({"HSET", kGuard, "shadows_swept", "1"});
    EXPECT_THAT(bob_.Acquire("a", options).status().message(), HasSubstr("OOM"));
    server().Command({"CONFIG", "SET", "maxmemory", "0"});
  }
}

TEST_F(SweepTest, JobsSweepTheRecordsOfOtherJobs) {
  for (int i = 0; i < 100; ++i) {
    ASSERT_THAT(RunOnce(alice_, absl::StrCat("customer:", i), {.instant = Now()}, [] {}), IsOk());
  }
  ExpireAll();
  EXPECT_TRUE(Eventually([&] {
    RunOnce(alice_, "job", {.instant = Now()}, [] {}).IgnoreError();
    return Shadows("job_shadows") <= 2;  // The run records and the job record of "job".
  }));
}

}  // namespace
}  // namespace holdfast::testing::eviction::sweep_test
