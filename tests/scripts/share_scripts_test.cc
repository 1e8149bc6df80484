// The scripts for readers and permits, and repair, with random words: the model answers as a real
// server does, and is left with the same data.
#include "sim/suite.h"

namespace holdfast::core::share_scripts_test {
namespace {

const Texts kKeys = {"guard", "lock:a", "holdfast:fence:a"};
const Texts kNonces = {std::string(32, 'a'), std::string(32, 'b'), std::string(32, 'c')};
// The ttls are so long and so different that the test's running time does not matter.
const Texts kTtls = {"100000", "200000", "400000"};
constexpr char kFarAway[] = "9000000000000";

void AddLease(RandomWords& random, unsigned limit, Texts& arguments) {
  const std::string slot = std::to_string(limit == 0 ? 0 : 1 + random.Below(limit));
  const std::string place = ":c1:100000:7/" + std::to_string(limit) + "/" + slot;
  arguments.insert(arguments.end(),
                   {random.Of(kNonces), random.Of<std::string>({"0", "1", "50"}),
                    std::to_string(limit), slot, random.OneIn(3) ? place : "",
                    std::to_string(random.Below(4)), random.OneIn(3) ? "70" : "0"});
}

void CallShare(const Script& script, unsigned limit, RandomWords& random, Twins& twins) {
  const bool only_moves = &script == &kShareExtendScript && random.OneIn(3);
  // A refused permit hears a bound of the first expiry, which may or may not be exact (ReadAll).
  const std::string& ttl =
      limit == 0 && &script == &kShareAcquireScript ? random.Of(kTtls) : kTtls[1];
  Texts keys = {kKeys[0]};
  Texts arguments = {only_moves ? "0" : ttl,
                     random.OneIn(20) ? "1" : kFarAway,
                     random.OneIn(20) ? "" : "7",
                     random.OneIn(20) ? "" : "8",
                     "604800000",
                     "me:too",
                     "1"};
  for (int leases = random.OneIn(4) ? 2 : 1; leases > 0; --leases) {
    keys.insert(keys.end(), {kKeys[1], kKeys[2]});
    AddLease(random, limit, arguments);
  }
  twins.Eval(script, keys, arguments);
}

void CallAny(unsigned usual_limit, RandomWords& random, Twins& twins) {
  const unsigned limit = random.OneIn(8) ? random.Below(4) : usual_limit;
  const unsigned kind = random.Below(30);
  if (kind < 10) return CallShare(kShareAcquireScript, limit, random, twins);
  if (kind < 16) return CallShare(kShareExtendScript, limit, random, twins);
  if (kind < 23) return CallShare(kShareReleaseScript, limit, random, twins);
  if (kind < 24) return CallShare(kShareResizeScript, 1 + random.Below(3), random, twins);
  if (kind < 25) return twins.Eval(kWantScript, kKeys, {random.Of(kTtls)});
  const std::string& nonce = random.Of(kNonces);
  if (kind < 27) return twins.Eval(kFinaliseScript, kKeys, {nonce, "604800000", "50", "60"});
  twins.Eval(kAcquireScript, kKeys, {nonce, "200000", kFarAway, "7", "1", "604800000", "you"});
}

// Not the summary: when its bounds are made exact depends on which holders share a millisecond.
void ReadAll(Twins& twins) {
  twins.Command({"HMGET", kKeys[1], kNonces[0], kNonces[1], kNonces[2]});
  twins.Command({"PTTL", kKeys[1]});
  twins.Eval(kInspectScript, {kKeys[1], kKeys[2]}, {""});
  twins.Eval(kListScript, {kKeys[1], "lock:none", kKeys[0], "none", "none", kKeys[0]}, {""});
  twins.Eval(kJobScript, {kKeys[0], kKeys[1], "fired:a", "job:a"}, {""});
  twins.Command({"MGET", kKeys[1], kKeys[2], "holdfast:limit:lock:a", "holdfast:wanted:lock:a"});
  twins.Command({"ZRANGE", "holdfast:wait:lock:a", "0", "0", "WITHSCORES"});
}

TEST(ShareScriptsTest, RunOnTheModelAsOnRedis) {
  const std::uint32_t seed = TestSeed();
  SCOPED_TRACE(SeedText(seed));
  RandomWords random(seed);
  Twins twins;
  for (unsigned i = 0; i < 60 && !HasFailure(); ++i) {
    twins.Reset();
    twins.Command({"HSET", kKeys[0], "pass", "7", "config", "8"});
    for (int j = 0; j < 20; ++j) {
      CallAny(i % 4, random, twins);
      ReadAll(twins);
      // Not with repairs: behind a ticket of 0, they leave an entry for each millisecond.
      twins.Eval(kListScript, {kKeys[1], "holdfast:wait:lock:a"}, {""});
    }
    twins.Compare();
  }
  for (const char* word : {"OK", "SLOT", "LIMIT", "BUSY", "EXTENDED", "ABSENT", "RESIZED"}) {
    EXPECT_TRUE(twins.words().contains(word)) << word;
  }
}

// Repairs a writer, a reader or a permit, or releases it by its token.
void CallRepair(unsigned limit, RandomWords& random, Twins& twins) {
  const std::string& nonce = random.Of(kNonces);
  if (random.OneIn(15)) {
    // A handover would leave a key for 500 ms, which makes the speed of the test matter.
    twins.Command({"DEL", "holdfast:wait:lock:a"});
    twins.Eval(kReleaseScript, kKeys, {nonce, "604800000", "-400000"});
    return;
  }
  const bool several = limit == 0 && random.OneIn(3);
  Texts keys = kKeys;
  Texts arguments = {kTtls[1],
                     random.OneIn(20) ? "1" : kFarAway,
                     random.OneIn(20) ? "" : "7",
                     "8",
                     "604800000",
                     "me:too",
                     several ? "2" : "1"};
  AddLease(random, limit, arguments);
  if (limit == 0 && random.OneIn(2)) arguments[10] = "-1";
  if (several) {
    keys.insert(keys.end(), {"lock:b", "holdfast:fence:b"});
    arguments.emplace_back("90");
  }
  twins.Eval(kRepairScript, keys, arguments);
}

TEST(ShareScriptsTest, RepairRunsOnTheModelAsOnRedis) {
  const std::uint32_t seed = TestSeed();
  SCOPED_TRACE(SeedText(seed));
  RandomWords random(seed);
  Twins twins;
  for (unsigned i = 0; i < 60 && !HasFailure(); ++i) {
    twins.Reset();
    twins.Command({"HSET", kKeys[0], "pass", "7", "config", "8"});
    for (int j = 0; j < 6; ++j) {
      CallAny(i % 3, random, twins);
      for (int k = 0; k < 3; ++k) {
        CallRepair(i % 3, random, twins);
        ReadAll(twins);
        twins.Command({"MGET", "holdfast:fence:b", "guard:revoked:" + kNonces[0]});
      }
      // A suspension of hand-overs lasts for a second, so it would make the speed of the test
      // matter.
      twins.Command({"DEL", "holdfast:wait:lock:a"});
    }
    twins.Compare();
  }
  for (const char* word : {"EXTENDED", "FOREIGN", "REVOKED", "SHUT", "LATE"}) {
    EXPECT_TRUE(twins.words().contains(word)) << word;
  }
}

}  // namespace
}  // namespace holdfast::core::share_scripts_test
