// Runs our scripts with random arguments. The model must give the same answers and end with the
// same data as a real server, which validates the simulated nodes.
#include "sim/suite.h"

namespace holdfast::core::scripts_test {
namespace {

const std::string kNonceA(32, 'a');
const std::string kNonceB(32, 'b');
constexpr char kPass[] = "1700000000000001";

const Texts kGuard = {"guard"};
const Texts kLocks = {"lock:a", "lock:b"};
const Texts kCounters = {"fence:a", "fence:b"};
const Texts kNonces = {kNonceA, kNonceB};
const Texts kOwners = {"me", "", "a:b:c", std::string(300, 'o')};
// Instants and durations are so far apart that the test's running time does not matter.
const Texts kTtls = {"100000", "200000", "400000", "600000"};
const Texts kTimes = {"1", "9000000000000"};
const Texts kRetention = {"604800000"};
const Texts kNumbers = {"0", "1", "5", "17", "1700000000000003", "9007199254740990"};
const Texts kNone = {"0"};
const Texts kHints = {"1", "5", "17", "1700000000000003", "9007199254740990"};
const Texts kPasses = {kPass, kPass, kPass, "", "1700000000000002"};
const Texts kRunIds = {std::string(40, '1'), std::string(40, '2')};
const Texts kFingerprints = {"schema=1 nodes=3", "schema=1 nodes=3", "schema=1 nodes=5",
                             "schema=1 seats=3 groups=1 q", "schema=1 seats=5 groups=1 q"};
const Texts kConfigs = {"1700000000000005", "1700000000000005", ""};
const Texts kUptimes = {"0", "100"};
const Texts kFlag = {"0", "0", "0", "1"};

const Texts kLockValues = {"",
                           kNonceA + ":0:me",
                           kNonceA + ":5:me",
                           kNonceB + ":17:you",
                           kNonceB + ":1700000000000003:",
                           "zz:1:other",
                           "data"};
const Texts kMarks = {"mark:a"};
const Texts kInstants = {"1000", "1700000000000", "1700000060000", "9000000000000"};
const std::string kRunA = "1700000000000:" + kNonceA + ":5:1700000000001:::me";
const Texts kMarkValues = {kRunA, "1700000060000::0:1700000000002::resumed:you\n" + kRunA,
                           "9007199254740991:::1700000000003::paused:you",
                           "1000:" + kNonceB + ":1:2:3:ok:you: too", "x"};
const Texts kFences = {"", "0", "5"};
const Texts kRecords = {"", "success:1"};
const Texts kOutcomes = {"", "ok", "exit 3"};

const Texts kOddWords = {"", "x", "zz:1:other", "0", "-5", "900000", "1e3x"};

// The queue's key follows from that of the counter.
const Texts kQueued = {"holdfast:fence:a"};
const Texts kClients = {"c1", "c2", ""};
const Texts kTickets = {"1", "2", "1700000000000005"};
const Texts kPlaces = {":c1:100:1", ":c2:100:1", "::100:1"};
const Texts kWays = {"0", "100000:2:0", "100000:2:1", "100000:3:1", "100000:3:1:if-polled", "keep"};

// A script, and what its words are drawn from.
struct Shape {
  const Script* script;
  std::vector<Texts> keys;
  std::vector<Texts> arguments;
};

const std::vector<Shape> kScripts = {
    {&kAcquireScript,
     {kGuard, kLocks, kCounters},
     {kNonces, kTtls, kTimes, kPasses, kNumbers, kRetention, kOwners}},
    {&kAcquireAllScript,
     {kGuard, {"lock:a"}, {"fence:a"}, {"lock:b"}, {"fence:b"}},
     {kNonces, kTtls, kTimes, kPasses, kNumbers, kRetention, kOwners}},
    {&kFinaliseScript, {kGuard, kLocks, kCounters}, {kNonces, kRetention, kNumbers, kNumbers}},
    {&kFinaliseScript,
     {kGuard, {"lock:a"}, {"fence:a"}, {"lock:b"}, {"fence:b"}},
     {kNonces, kRetention, kNumbers, kNumbers, kNumbers, kNumbers}},
    {&kExtendScript, {kGuard, kLocks}, {kNonces, kTtls, kTimes, kConfigs}},
    {&kExtendScript, {kGuard, kLocks, kLocks}, {kNonces, kTtls, kTimes, kConfigs}},
    {&kReleaseScript, {kGuard, kLocks, kCounters}, {kNonces, kRetention, kNumbers}},
    {&kReleaseScript,
     {kGuard, {"lock:a"}, {"fence:a"}, {"lock:b"}, {"fence:b"}},
     {kNonces, kRetention, kNumbers, kNumbers}},
    {&kWaitScript,
     {kGuard, kLocks, kQueued},
     {kNonces, kTtls, kTimes, kPasses, kHints, kRetention, kOwners, kClients, kTickets}},
    {&kLeaveScript,
     {kGuard, kLocks, kQueued},
     {kNonces, kRetention, kPasses, kHints, kPlaces, kWays, kNumbers}},
    {&kLeaveScript,
     {kGuard, {"lock:a"}, {"holdfast:fence:lock:a"}, {"lock:b"}, {"holdfast:fence:lock:b"}},
     {kNonces, kRetention, kPasses, kHints, kPlaces, kWays, kNumbers, kNumbers}},
    {&kPresentScript, {kGuard}, {kClients, kOwners}},
    {&kInspectScript, {kLocks, kCounters}, {{""}}},
    {&kFireScript,
     {kGuard, kLocks, kMarks},
     {kNonces, kInstants, kTtls, kFences, kRetention, kOwners, kInstants, kNonces}},
    {&kWithdrawScript, {kGuard, kLocks, kMarks}, {kNonces, kRetention}},
    {&kEndedScript, {kGuard, kLocks, kMarks}, {kNonces, kRetention, kOutcomes}},
    {&kJobScript, {kGuard, kLocks, kMarks, {"job:a"}}, {{""}}},
    {&kJobScript,
     {kGuard, kLocks, kMarks, {"job:a"}},
     {{""}, kRecords, {"", "5:::1::closed:"}, kRecords, kRetention, {""}}},
    {&kAdmitScript, {kGuard}, {}},  // See RandomAdmitArguments().
    {&kOpenScript, {kGuard}, {kRunIds, kFingerprints, kTimes, kNumbers, kTtls}},
    {&kFencedSetScript, {{"data"}, {"fence:a"}}, {kLockValues, kNumbers}},
    {&kFencedSetScript, {{"data"}, {"fence:a"}}, {kLockValues, kNumbers, kTtls}}};

const Texts kLockA = {"lock:a"};
const Texts kLockB = {"lock:b"};
const Texts kLockC = {"lock:c"};
const Texts kCounterA = {"fence:a"};
const Texts kCounterB = {"fence:b"};
const Texts kCounterC = {"fence:c"};

// Two and three attempts or leases at once. (A client fences all of its attempts, or none.)
const std::vector<Shape> kJoinedScripts = {
    {&kAcquireScript,
     {kGuard, kLocks, kCounters, kLocks, kCounters},
     {kNonces, kTtls, kTimes, kPasses, kHints, kRetention, kOwners, kNonces, kHints}},
    {&kAcquireScript,
     {kGuard, kLocks, kCounters, kLocks, kCounters, kLocks, kCounters},
     {kNonces, kTtls, kTimes, kPasses, kHints, kRetention, kOwners, kNonces, kHints, kNonces,
      kHints}},
    {&kAcquireScript,
     {kGuard, kLocks, kCounters, kLocks, kCounters, kLocks, kCounters},
     {kNonces, kTtls, kTimes, kPasses, kNone, kRetention, kOwners, kNonces, kNone, kNonces, kNone}},
    {&kAcquireAllScript,
     {kGuard, kLockA, kCounterA, kLockB, kCounterB, kLocks, kCounters, kLockC, kCounterC},
     {kNonces, kTtls, kTimes, kPasses, kHints, kRetention, kOwners, kNonces, kHints}},
    {&kAcquireAllScript,
     {kGuard, kLockA, kCounterA, kLockB, kCounterB, kLocks, kCounters, kLockC, kCounterC},
     {kNonces, kTtls, kTimes, kPasses, kNone, kRetention, kOwners, kNonces, kNone}},
    {&kAcquireAllScript,
     {kGuard, kLockA, kCounterA, kLockB, kCounterB, kLocks, kCounters, kLockC, kCounterC, kLockB,
      kCounterB, kLockC, kCounterC},
     {kNonces, kTtls, kTimes, kPasses, kHints, kRetention, kOwners, kNonces, kHints, kNonces,
      kHints}},
    {&kExtendScript, {kGuard, kLocks, kLocks}, {kNonces, kTtls, kTimes, kConfigs, kNonces}},
    {&kExtendScript,
     {kGuard, kLocks, kLocks, kLocks},
     {kNonces, kTtls, kTimes, kConfigs, kNonces, kNonces}},
    {&kExtendScript,
     {kGuard, kLocks, kLockC, kLocks, kLockC},
     {kNonces, kTtls, kTimes, kConfigs, kNonces}},
    {&kExtendScript,
     {kGuard, kLocks, kLockC, kLocks, kLocks, kLocks, kLockC},
     {kNonces, kTtls, kTimes, kConfigs, kNonces, kNonces}},
    {&kReleaseScript,
     {kGuard, kLocks, kCounters, kLocks, kCounters},
     {kNonces, kRetention, kNumbers, kNonces, kNumbers}},
    {&kReleaseScript,
     {kGuard, kLocks, kCounters, kLocks, kCounters, kLocks, kCounters},
     {kNonces, kRetention, kNumbers, kNonces, kNumbers, kNonces, kNumbers}},
    {&kReleaseScript,
     {kGuard, kLocks, kCounters, kLocks, kCounters, kLocks, kCounters},
     {kNonces, kRetention, kNone, kNonces, kNone, kNonces, kNone}},
    {&kReleaseScript,
     {kGuard, kLockA, kCounterA, kLockB, kCounterB, kLocks, kCounters, kLockC, kCounterC},
     {kNonces, kRetention, kNumbers, kNumbers, kNonces, kNumbers, kNumbers}},
    {&kReleaseScript,
     {kGuard, kLockA, kCounterA, kLockB, kCounterB, kLocks, kCounters, kLockC, kCounterC, kLockB,
      kCounterB, kLockC, kCounterC},
     {kNonces, kRetention, kNumbers, kNumbers, kNonces, kNumbers, kNumbers, kNonces, kNumbers,
      kNumbers}}};

// What makes a state that the scripts alone would rarely or never get to.
const std::vector<std::vector<Texts>> kCommands = {{{"SET"}, kLocks, kLockValues},
                                                   {{"SET"}, kLocks, kLockValues, {"PX"}, kTtls},
                                                   {{"SET"}, kCounters, kNumbers, {"PX"}, kTtls},
                                                   {{"SET"}, kCounters, kOddWords},
                                                   {{"SET"}, kGuard, kLockValues},
                                                   {{"HSET"}, kLocks, {"f"}, {"v"}},
                                                   {{"HSET"}, kCounters, {"f"}, {"v"}},
                                                   {{"HSET"}, kGuard, {"hwm", "floor"}, kNumbers},
                                                   {{"HSET"}, kGuard, {"till", "young"}, kTimes},
                                                   {{"DEL"}, kLocks},
                                                   {{"DEL"}, kCounters},
                                                   {{"DEL"}, kGuard},
                                                   {{"FLUSHALL"}}};

class ScriptsTest : public ::testing::Test {
 protected:
  Texts OneOfEach(const std::vector<Texts>& pools) {
    Texts words;
    for (const Texts& pool : pools) words.push_back(random_.Of(pool));
    return words;
  }

  void Spoil(Texts& words) {
    for (std::string& word : words) {
      if (random_.OneIn(40)) word = random_.Of(kOddWords);
    }
    if (!words.empty() && random_.OneIn(40)) words.pop_back();
  }

  Texts RandomAdmitArguments() {
    const auto pick = [this](const Texts& pool) {
      return random_.Of(random_.OneIn(40) ? kOddWords : pool);
    };
    return AdmitArguments({{"run_id", pick(kRunIds)},
                           {"fingerprint", pick(kFingerprints)},
                           {"max_ttl_ms", pick(kTtls)},
                           {"uptime_s", pick(kUptimes)},
                           {"trusts_disk", pick(kFlag)},
                           {"is_declared_new", pick(kFlag)},
                           {"saw_data_loss", pick(kFlag)},
                           {"reconfigures", pick(kFlag)},
                           {"durability", pick(kFlag)},
                           {"seen_counter", pick(kNumbers)},
                           {"client_now", pick(kTimes)},
                           {"waited_till", pick(kTimes)},
                           {"other_leases_ms", pick(kTtls)},
                           {"overlap_ms", pick(kTtls)},
                           {"is_overlap_exact", pick(kFlag)},
                           {"overlap_by_address_ms", pick(kTtls)},
                           {"io_threads", pick(kFlag)},
                           {"is_read_only", pick(kFlag)}});
  }

  void SetUpGuard() {
    twins_.Command({"DEL", "guard"});
    twins_.Command({"HSET",        "guard",
                    "run_id",      random_.Of(kRunIds),
                    "fingerprint", random_.Of(kFingerprints),
                    "pass",        random_.Of(kPasses),
                    "hwm",         random_.Of(kNumbers),
                    "floor",       random_.Of(kNumbers),
                    "till",        random_.Of(kTimes),
                    "young",       random_.Of(kTimes),
                    "max_ttl",     "300000",
                    "config",      random_.Of(kConfigs)});
  }

  void CallScript() {
    const Shape& shape = random_.Of(random_.OneIn(4) ? kJoinedScripts : kScripts);
    const Texts keys = OneOfEach(shape.keys);
    Texts arguments = OneOfEach(shape.arguments);
    Spoil(arguments);
    if (shape.script == &kAdmitScript) {
      arguments = RandomAdmitArguments();
      // The script compares the times of two calls, which might otherwise share a millisecond.
      twins_.Advance();
    }
    if (random_.OneIn(3)) return twins_.Eval(*shape.script, keys, arguments);
    twins_.EvalSha(*shape.script, keys, arguments);
  }

  void Step() {
    if (random_.OneIn(15)) return SetUpGuard();
    if (random_.OneIn(8)) return twins_.Command(OneOfEach(random_.Of(kCommands)));
    CallScript();
  }

  void LookAtEverything() {
    for (const char* key : {"lock:a", "lock:b", "lock:c", "fence:a", "fence:b", "fence:c", "guard",
                            "data", "holdfast:fence:a", "holdfast:wait:a"}) {
      twins_.Command({"TYPE", key});
      twins_.Command({"PTTL", key});
      twins_.Command({"GET", key});
      twins_.Command({"HMGET", key, "run_id", "fingerprint", "till", "pass", "hwm", "floor",
                      "young", "max_ttl", "config"});
    }
  }

  const std::uint32_t seed_ = TestSeed();
  RandomWords random_{seed_};
  Twins twins_;
};

TEST_F(ScriptsTest, DoInTheModelWhatTheyDoInRedis) {
  SCOPED_TRACE(SeedText(seed_));
  // With this many rounds, almost every run sees the rarest answer, FINAL.
  for (int i = 0; i < 600 && !HasFailure(); ++i) {
    twins_.Reset();
    for (int j = 0; j < 100; ++j) Step();
    LookAtEverything();
    twins_.Compare();
  }
  // Brackets mark the answer to the first of several joined calls.
  for (const char* word :
       {"[OK]",    "[OWN]",  "[BUSY]",   "[SHUT]", "[LATE]", "OK",       "OWN",
        "BUSY",    "SHUT",   "LATE",     "FINAL",  "GONE",   "EXTENDED", "ABSENT",
        "FOREIGN", "number", "[number]", "STATE",  "EMPTY",  "MISMATCH"}) {
    EXPECT_TRUE(twins_.words().contains(word)) << "never answered: " << word;
  }
}

}  // namespace
}  // namespace holdfast::core::scripts_test
