// Some scripts answer the usual call by a shortcut, which repeats the rules of the general path.
// This test sends random calls to a real server. It runs each call twice on the same data, with the
// shortcuts and without them, and compares the answers, the keys and the notifications.
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "core/seed.h"
#include "net/sha1.h"
#include "scripts/frozen_server.h"
#include "sim/random.h"
#include "support/googletest.h"

namespace holdfast::testing::shortcuts_test {
namespace {

using core::Script;

// Changes the text of a script, which has no indentation.
struct Edit {
  const char* before;
  const char* after;
};

struct Shortcut {
  const char* name;
  const Script* script;
  bool is_in_wrapper;
  Edit off;      // Leaves all calls to the general path.
  Edit mistake;  // The comparison must notice it.
};

void PrintTo(const Shortcut& shortcut, std::ostream* out) { *out << shortcut.name; }

const Shortcut kShortcuts[] = {
    {"Grant",
     &core::kAcquireScript,
     true,
     {"= grant_usual(lock_count, can_queue, ARGV[#ARGV])", ""},
     {"new_buckets[field] = new_bucket", ""}},
    {"Release",
     &core::kReleaseScript,
     false,
     {"local usual_answers = not queues and", "local usual_answers = false and"},
     {"local usual_answers = not queues and", "local usual_answers ="}},
    {"WrappedRelease",
     &core::kReleaseScript,
     true,
     {"if usual_lock_count then", "if false then"},
     {"new_buckets[field] = new_bucket", ""}},
    {"HandOver",
     &core::kLeaveScript,
     false,
     {"if lock_count == 1 and mode == HAND_OVER and is_open then", "if false then"},
     {"counter and proposed > counter + 0 and", "counter and"}},
    {"WrappedHandOver",
     &core::kLeaveScript,
     true,
     {"if is_one_handover then", "if false then"},
     {"shadow .. older_shadows", "shadow"}},
    {"WaitForHeldLock",
     &core::kWaitScript,
     true,
     {"if type(found) == 'string' then", "if false then"},
     {"if has_shadow and not is_of_previous_attempt", "if has_shadow"}},
    {"WaitForFreeLock",
     &core::kWaitScript,
     true,
     {"if is_unwanted and previous_entry == '' then", "if false then"},
     {"if is_unwanted and", "if not found and"}},
    {"HandOverPermit",
     &core::kShareReleaseScript,
     false,
     {"if is_one_permit and is_open then", "if false then"},
     {"least_ttl_ms = last_expiry_ms - now_ms", "least_ttl_ms = 0"}},
    {"QueueForPermit",
     &core::kShareAcquireScript,
     false,
     {"if limit ~= 0 then\n", "if false then\n"},
     {"is_full and left_ms >= 0 and", "is_full and"}},
    {"RefuseShare",
     &core::kShareAcquireScript,
     false,
     {"redis.pcall('MGET', lock_key)[1]", "nil"},
     {"describe_holder(value), redis.call('PTTL', lock_key)", "describe_holder(value), 1"}},
    {"GrantShare",
     &core::kShareAcquireScript,
     false,
     {"local _, answer = grant_usual_share()", "local answer"},
     {"if found.err or writer_waits or", "if found.err or"}},
    {"WrappedGrantShare",
     &core::kShareAcquireScript,
     true,
     {"= shadow_usual_share(grant_usual_share, COUNT_CHANGE)", ""},
     {"if share.own_holder then", "if false then"}},
    {"ReleaseShare",
     &core::kShareReleaseScript,
     false,
     {"if release_usual_share() then", "if false then"},
     {"count < MANY_HOLDERS and expiry_ms == last_ms and", "false and"}},
    {"WrappedReleaseShare",
     &core::kShareReleaseScript,
     true,
     {"= shadow_usual_share(release_usual_share, COUNT_CHANGE)", ""},
     {"if line_start then", "if false then"}},
};

std::string Edited(std::string_view text, const Edit& edit) {
  std::string result(text);
  const int count = absl::StrReplaceAll({{edit.before, edit.after}}, &result);
  // A part that a wrapper shares with its script stands twice in the text.
  if (count != 1 && count != 2) {
    throw std::logic_error(absl::StrCat(count, " places have: ", edit.before));
  }
  return result;
}

const std::vector<std::string> kListeningClients = {std::string(16, '1'), std::string(16, '2')};
const std::string kDeadClient(16, '3');
const std::vector<std::string> kNames = {"a", "b", "c", "d", "e"};
const std::vector<std::string> kQueuedNames = {"a", "b"};
// Only a nonce with this mark gets a shadow (E7).
constexpr char kNonceStart[] = "e71caaaaaaaaaaaa";
constexpr char kSemaphore[] = "s";
constexpr char kRetentionMs[] = "3600000";
constexpr char kWriterWaitsKey[] = "holdfast:wanted:lock:s";
constexpr char kWaitsKey[] = "holdfast:guard:waits";

std::string QueueKey(const std::string& name) { return "holdfast:wait:" + LockKey(name); }

struct Call {
  const Script* script;
  Words keys;
  Words arguments;
};

// Draws calls that are mostly usual, and sometimes odd in one way. Between them, it changes the
// server's data as other clients, time and evictions would.
class Callers {
 public:
  // Draws the calls that matter to `shortcut`.
  Callers(FrozenServer& server, std::uint32_t seed, const Shortcut& shortcut)
      : server_(server),
        random_(seed),
        has_shadows_(shortcut.is_in_wrapper),
        uses_permits_(shortcut.script->name.starts_with("share_")),
        has_free_shares_(std::string_view(shortcut.name).ends_with("Share")),
        needs_waiters_(shortcut.script == &core::kLeaveScript ||
                       shortcut.script == &core::kWaitScript) {}

  // Starts again with an open server that has no locks.
  void Reset() {
    server_.Command({"FLUSHDB"});
    server_.Command({"HSET", kGuard, "pass", kPass, "config", kConfig});
    server_.Command({"HSET", kGuard, "fingerprint", "quorum=1 max_ttl=30000 membership=x"});
    if (has_shadows_) {
      server_.Command(
          {"HSET", kGuard, "shadows", Pick({"1:0", "2:0", "4:0", "256:0"}), "job_shadows", "1:0"});
    }
    has_waiters_ = needs_waiters_ || random_.Chance(40);
    // 0 stands for readers. Many holders need pages (E14), and change how expiries are found.
    permits_ = has_free_shares_ ? Pick({"0", "0", "2", "12", "40"}) : "2";
    if (!has_free_shares_) return;
    if (random_.Chance(20)) {
      server_.Command({"SET", LockKey(kSemaphore), NewNonce() + ":7:writer", "PX", "30"});
      return;
    }
    for (int holders = random_.Chance(50) ? random_.Below(36) : 0; holders > 0; --holders) {
      const Call call = AcquirePermit();
      server_.Run((has_shadows_ ? call.script->wrapped : call.script)->Text(), call.keys,
                  call.arguments);
    }
  }

  Call Next() {
    server_.Advance(std::chrono::milliseconds(random_.Chance(5) ? 12'000 : random_.Below(3)));
    if (random_.Chance(20)) Disturb();
    if (uses_permits_) return random_.Chance(60) ? AcquirePermit() : ReleasePermit();
    if (has_waiters_ && !needs_waiters_ && random_.Chance(10)) ChangeQueue();
    const bool uses_queue = has_waiters_ && random_.Chance(needs_waiters_ ? 90 : 30);
    if (uses_queue) return random_.Chance(60) ? Wait() : Leave();
    if (random_.Chance(15)) return AcquireOrReleasePair();
    return random_.Chance(50) ? Acquire() : Release();
  }

 private:
  struct Holder {
    std::string nonce;
    std::string fence;
    std::string slot = "1";
  };

  bool IsOdd() { return random_.Chance(6); }
  std::string Pick(const Words& words) { return words[random_.Below(std::ssize(words))]; }
  std::string NowUs(std::int64_t plus = 0) const { return absl::StrCat(server_.now_us() + plus); }
  std::string NewNonce() {
    return absl::StrCat(kNonceStart, absl::Hex(random_.Next(), absl::kZeroPad16));
  }
  std::string Ttl() { return Pick({"10000", "10000", "30000"}); }
  std::string Pass() { return IsOdd() ? Pick({"", "1"}) : kPass; }
  std::string CounterRule() { return Pick({"never", "if-overtaken", kRetentionMs}); }
  std::string Client() { return IsOdd() ? kDeadClient : Pick(kListeningClients); }
  std::string Deadline() { return absl::StrCat(server_.now_us() / 1000 - (IsOdd() ? 1 : 0)); }

  std::string ProposedFence() {
    constexpr std::int64_t kMaxTtlUs = 30'000'000;
    ++proposal_count_;
    if (!IsOdd()) return NowUs(proposal_count_ % 900);
    return Pick({"7", NowUs(-5'000), NowUs(kMaxTtlUs + 1), NowUs(kMaxTtlUs), NowUs()});
  }

  // Returns the holder of the lock, or sometimes a lease that does not hold it in just this way.
  Holder HolderOf(const std::string& name) {
    const std::string value = server_.Command({"GET", LockKey(name)});
    const Words fields = absl::StrSplit(value, ':');
    if (fields.size() != 3 || IsOdd()) return {NewNonce(), ProposedFence()};
    return {fields[0], IsOdd() ? Pick({"0", NowUs()}) : fields[1]};
  }

  Holder HolderOfPermit() {
    const Words nonces = absl::StrSplit(server_.Command({"HKEYS", LockKey(kSemaphore)}), '\n');
    const std::string nonce = Pick(nonces);
    if (nonce.size() != kAlice.size() || IsOdd()) return {NewNonce(), ProposedFence()};
    const Words fields = absl::StrSplit(server_.Command({"HGET", LockKey(kSemaphore), nonce}), ':');
    return {.nonce = nonce, .fence = IsOdd() ? NowUs() : fields[0], .slot = fields[2]};
  }

  Call Acquire() {
    const bool is_fenced = !IsOdd();
    Call call = {&core::kAcquireScript, {kGuard}, {}};
    for (int count = Count(); count > 0; --count) {
      const std::string name = Pick(kNames);
      const std::string fence = is_fenced ? ProposedFence() : "0";
      call.keys.insert(call.keys.end(), {LockKey(name), CounterKey(name)});
      if (call.arguments.empty()) {
        call.arguments = {NewNonce(), Ttl(), Deadline(), Pass(), fence, CounterRule(), "alice"};
      } else {
        call.arguments.insert(call.arguments.end(), {NewNonce(), fence});
      }
    }
    AddBuckets(call);
    if (random_.Chance(70)) AddKeysToFindQueues(call);
    return call;
  }

  Call Release() {
    const bool is_usual = !IsOdd();
    Call call = {&core::kReleaseScript, {kGuard}, {}};
    for (int count = Count(); count > 0; --count) {
      const std::string name = Pick(kNames);
      const Holder holder = HolderOf(name);
      if (is_usual && std::ranges::count(call.arguments, holder.nonce) > 0) continue;
      call.keys.insert(call.keys.end(), {LockKey(name), CounterKey(name)});
      call.arguments.push_back(holder.nonce);
      if (call.arguments.size() == 1) {
        call.arguments.emplace_back(is_usual ? "usual" : kRetentionMs);
      }
      call.arguments.push_back(IsOdd() ? "polls" : holder.fence);
    }
    AddBuckets(call);
    if (is_usual) {
      AddKeysToFindQueues(call);
    } else {
      call.keys.emplace_back(kWaitsKey);
    }
    return call;
  }

  // Returns a call for one lease of two locks, which takes them if they are free.
  Call AcquireOrReleasePair() {
    const Holder first = HolderOf("d");
    const bool is_free = server_.Command({"EXISTS", LockKey("d")}) == "0";
    Call call = {is_free ? &core::kAcquireAllScript : &core::kReleaseScript,
                 {kGuard, LockKey("d"), CounterKey("d"), LockKey("e"), CounterKey("e")},
                 {first.nonce, kRetentionMs, first.fence, HolderOf("e").fence}};
    if (is_free) {
      call.arguments = {NewNonce(),      Ttl(),        Deadline(), Pass(),
                        ProposedFence(), kRetentionMs, "dan"};
    }
    AddBuckets(call);
    if (!is_free) call.keys.emplace_back(kWaitsKey);
    return call;
  }

  // Adds the queue of each lock, or the key that a client sends if its ACL lacks EXISTS.
  void AddKeysToFindQueues(Call& call) {
    if (random_.Chance(25)) {
      call.keys.emplace_back(kWaitsKey);
      return;
    }
    const std::size_t key_count = call.keys.size();
    for (std::size_t i = 1; i < key_count; i += 2) {
      call.keys.push_back("holdfast:wait:" + call.keys[i]);
    }
  }

  // Adds the last arguments of a wrapped call. In odd ones, a proxy has since put "hold" in front
  // of the guard's key, and changed the other keys too.
  void AddBuckets(Call& call) {
    if (!has_shadows_) return;
    const bool are_keys_changed = IsOdd();
    std::string hashes = are_keys_changed ? "fast:guard" : kGuard;
    for (std::size_t i = 1; i < call.keys.size(); i += 2) {
      const std::string hash(net::Sha1Hex(are_keys_changed ? "other" : "", call.keys[i]).data(), 7);
      hashes += hash;
      call.arguments.push_back(
          absl::StrCat("l", std::stoi(hash, nullptr, 16) % core::kBucketsOfNewTable));
    }
    call.arguments.push_back(hashes);
  }

  // The number of requests in a joined call.
  int Count() { return random_.Chance(50) ? 1 : 2 + random_.Below(2); }

  Call Wait() {
    const std::string name = Pick(kQueuedNames);
    // The lock may have been handed over to the caller's previous attempt.
    const std::string previous_entry = random_.Chance(10) ? HolderOf(name).nonce + ":gone" : "";
    return {&core::kWaitScript,
            {kGuard, LockKey(name), CounterKey(name), QueueKey(name)},
            {NewNonce(), Ttl(), Deadline(), Pass(), ProposedFence(), CounterRule(), "bob", Client(),
             NowUs(), previous_entry}};
  }

  Call Leave() {
    const std::string name = Pick(kQueuedNames);
    const Holder holder = HolderOf(name);
    constexpr char kHandOver[] = "0";
    // The holder's client is none of the waiters', whom only the shortcut notifies in its answer.
    const std::string entry_tail = ":" + std::string(16, '4');
    return {
        &core::kLeaveScript,
        {kGuard, LockKey(name), CounterKey(name), kWaitsKey, QueueKey(name)},
        {holder.nonce, kRetentionMs, Pass(), ProposedFence(), entry_tail, kHandOver, holder.fence}};
  }

  Call PermitCall(const Script& script, const std::string& ttl, const Words& lease) {
    Call call = {&script,
                 {kGuard, LockKey(kSemaphore), CounterKey(kSemaphore)},
                 {ttl, Deadline(), Pass(), kConfig, kRetentionMs, "carol", "1"}};
    call.arguments.insert(call.arguments.end(), lease.begin(), lease.end());
    return call;
  }

  Call AcquirePermit() {
    constexpr char kNoPreviousEntry[] = "0";
    // While a writer waits, the two paths of a refusal suggest different times for the next poll.
    // Both are safe.
    if (!has_free_shares_ || permits_ != "0") server_.Command({"DEL", kWriterWaitsKey});
    const std::string ttl = Ttl();
    const std::string limit = IsOdd() ? "3" : permits_;
    const std::string slot = limit == "0" ? "0" : IsOdd() ? "-1" : Pick({"1", "2"});
    const bool queues = random_.Chance(has_free_shares_ ? 3 : 80);
    const std::string entry_tail =
        queues ? absl::StrCat(":", Client(), ":", ttl, ":", kPass, "/", limit, "/", slot) : "";
    const std::string ticket = queues ? NowUs() : Pick({"0", "9007199254740992"});
    return PermitCall(
        core::kShareAcquireScript, ttl,
        {NewNonce(), ProposedFence(), limit, slot, entry_tail, ticket, kNoPreviousEntry});
  }

  Call ReleasePermit() {
    const Holder holder = HolderOfPermit();
    const std::string limit_confirmed_at_ms = absl::StrCat(server_.now_us() / 1000);
    return PermitCall(core::kShareReleaseScript, "0",
                      {holder.nonce, ProposedFence(), permits_, holder.slot, "",
                       limit_confirmed_at_ms, holder.fence});
  }

  // Pauses or empties a queue. A paused queue may stand beside a free lock.
  void ChangeQueue() {
    const std::string queue_key = QueueKey(Pick(kNames));
    if (random_.Chance(40)) {
      server_.Command({"DEL", queue_key});
      return;
    }
    const std::string pause = absl::StrCat("way:", server_.now_us() / 1000 + 300, ":300:0:1");
    server_.Command({"ZADD", queue_key, "0", pause});
    server_.Command({"PEXPIRE", queue_key, "600000"});
    server_.Command({"SET", kWaitsKey, "1", "PX", "600000"});
  }

  void Disturb() {
    const std::string name =
        uses_permits_ ? kSemaphore : Pick(needs_waiters_ ? kQueuedNames : kNames);
    const std::string soon = NowUs(3'000);
    const std::vector<Words> changes = {
        {"DEL", LockKey(name)},
        {"DEL", CounterKey(name)},
        {"DEL", "holdfast:client:" + Client()},
        {"SET", LockKey(name), "foreign", "NX", "PX", "5"},
        {"SET", CounterKey(name), soon, "PX", kRetentionMs},
        {"SET", CounterKey(name), Pick({"5", "junk", "99999999999999999"}), "PX", kRetentionMs},
        {"SET", kWriterWaitsKey, "1", "PX", "5"},
        {"HSET", kGuard, "floor", soon},
        {"HSET", kGuard, "hwm", soon}};
    server_.Command(changes[random_.Below(std::ssize(changes))]);
  }

  FrozenServer& server_;
  core::Random random_;
  const bool has_shadows_;
  const bool uses_permits_;
  const bool has_free_shares_;
  const bool needs_waiters_;
  std::string permits_;
  bool has_waiters_ = false;
  int proposal_count_ = 0;
};

// Returns the first difference between `shortcut`'s script and its general path, or "".
std::string FindDifference(const Shortcut& shortcut, bool with_mistake, std::uint32_t seed) {
  constexpr int kCalls = 1'000;
  constexpr int kCallsUntilReset = 60;
  FrozenServer server(kListeningClients);
  Callers callers(server, seed, shortcut);
  const auto text_of = [&](const Script& script) {
    return shortcut.is_in_wrapper ? script.wrapped->Text() : script.Text();
  };
  const std::string intact = text_of(*shortcut.script);
  const std::string with_shortcut = with_mistake ? Edited(intact, shortcut.mistake) : intact;
  std::string general = intact;
  for (const Shortcut& each : kShortcuts) {
    const bool is_in_text =
        each.script == shortcut.script && (shortcut.is_in_wrapper || !each.is_in_wrapper);
    if (is_in_text) general = Edited(general, each.off);
  }

  for (int number = 0; number < kCalls; ++number) {
    if (number % kCallsUntilReset == 0) callers.Reset();
    const Call call = callers.Next();
    if (call.script != shortcut.script) {
      server.Run(text_of(*call.script), call.keys, call.arguments);
      continue;
    }
    const std::string before = server.Data();
    const std::string expected = server.RunOnCopy(general, call.keys, call.arguments);
    std::string found = server.Run(with_shortcut, call.keys, call.arguments);
    found += server.Data();
    if (found == expected) continue;
    return absl::StrCat("call ", number, ": ", absl::StrJoin(call.keys, " "), " , ",
                        absl::StrJoin(call.arguments, " "), "\n--- before\n", before,
                        "--- with the shortcut\n", found, "--- without\n", expected);
  }
  return "";
}

using ShortcutTest = ::testing::TestWithParam<Shortcut>;

TEST_P(ShortcutTest, DoesWhatTheGeneralPathDoes) {
  const std::uint32_t seed = core::TestSeed();
  const std::string difference = FindDifference(GetParam(), /*with_mistake=*/false, seed);
  EXPECT_TRUE(difference.empty()) << core::SeedText(seed) << ", " << difference;
}

// The seed is fixed, so that this shows what the search above finds within its number of calls.
TEST_P(ShortcutTest, APlantedMistakeIsFound) {
  EXPECT_NE(FindDifference(GetParam(), /*with_mistake=*/true, /*seed=*/1), "");
}

INSTANTIATE_TEST_SUITE_P(All, ShortcutTest, ::testing::ValuesIn(kShortcuts),
                         [](const auto& each) { return each.param.name; });

}  // namespace
}  // namespace holdfast::testing::shortcuts_test
