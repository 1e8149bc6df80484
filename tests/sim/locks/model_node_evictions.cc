// How a node evicts keys, and what it checks of their shadows (docs/internals/eviction.md).
#include "sim/locks/model_node.h"

namespace holdfast::core {
namespace {

constexpr std::string_view kDeletedLockOwner = "(deleted lock)";
constexpr std::string_view kUnknownHoldersOwner = "(evicted holders)";

// A shadow may expire this much before or after its key (E4).
constexpr std::int64_t kMaxEarlyMs = 1;
constexpr std::int64_t kMaxLateMs = 50;

bool IsSameEntry(const RedisModel::Entry& a, const RedisModel::Entry& b) {
  return a.expires_ms == b.expires_ms && a.value == b.value;
}

}  // namespace

// --- Evicting ---------------------------------------------------------------------------------

ModelNode::KeyKind ModelNode::KindOf(std::string_view key) const {
  key.remove_prefix(tag_.size());
  if (key == kGuardKey) return KeyKind::kGuard;
  if (key.starts_with(kCounterPrefix)) return KeyKind::kCounter;
  if (key.starts_with(kTombstonePrefix)) return KeyKind::kTombstone;
  const bool needs_shadow = key.starts_with(kKeyPrefix) || key.starts_with(kPermitLimitPrefix) ||
                            key.starts_with(kRunRecordsPrefix) || key.starts_with(kJobPrefix);
  return needs_shadow ? KeyKind::kShadowed : KeyKind::kForWaiters;
}

Shadows ModelNode::ShadowsOn(const LuaNode& server) const {
  return {server.redis(), GuardKeyOf(tag_)};
}

bool ModelNode::IsFull() const {
  return policy_ != Policy::kNoEviction && IsRefusing() &&
         refusal_->kind() == Refusal::Kind::kOutOfMemory;
}

bool ModelNode::MayEvict(const std::string& key, const Shadows& shadows) const {
  const Evictions& evictions = stage_.shape.evictions;
  switch (KindOf(key)) {
    case KeyKind::kGuard:
      return false;  // Its loss is a fault with a number of its own.
    case KeyKind::kCounter:
      return true;
    case KeyKind::kShadowed:
      // A key from before a change of policy is unsafe until a wrapper has touched it.
      // CheckShadows() demands a shadow for all other keys.
      return !evictions.policy_changes || shadows.Find(key) != nullptr;
    case KeyKind::kTombstone:
    case KeyKind::kForWaiters:
      return !evictions.spares_aids;
  }
  return false;
}

// Only scripts and copies of the data can see an eviction. So it covers all times to evict before
// and after each script.
void ModelNode::EvictSome(LuaNode& server) {
  if (policy_ == Policy::kNoEviction) return;
  const int percent = IsFull() ? 100 : stage_.shape.evictions.percent;
  const Shadows shadows = ShadowsOn(server);
  const std::int64_t now_ms = UnixUs() / 1000;
  std::vector<std::string> victims;
  for (const auto& [key, entry] : server.redis().entries()) {
    if (entry.expires_ms < now_ms || !MayEvict(key, shadows)) continue;
    const bool has_ttl = entry.expires_ms != RedisModel::kForever;
    if (!has_ttl && policy_ == Policy::kVolatile) continue;
    if (eviction_random_.Chance(percent)) victims.push_back(key);
  }
  for (const std::string& key : victims) Evict(key, server);
}

void ModelNode::Evict(const std::string& key, LuaNode& server) {
  if (stage_.trace.on()) stage_.trace.Say(name_, "evicts " + key);
  ++stage_.happenings.faults[Fault::kEvictedKey];
  server.redis().Evict(key);
  if (!ShadowsOn(server).are_on()) forgot_ = true;  // Turning them on begins a quarantine (E1).
  const KeyKind kind = KindOf(key);
  if (kind == KeyKind::kForWaiters) stage_.has_evicted_queue = true;
  if (kind == KeyKind::kTombstone) {
    stage_.evicted_tombstones.insert(key.substr(key.size() - kNonceDigits));
  }
  // The largest counter stands in for an evicted one, unless the node has lost its guard before.
  if (kind == KeyKind::kCounter && forgot_) stage_.LookAtTokens();
}

void ModelNode::EvictGuard() {
  forgot_ = true;
  revoked_.clear();
  node_.redis().Evict(GuardKeyOf(tag_));
}

void ModelNode::TurnEvictionOn() {
  NextLife();
  policy_ = stage_.shape.evictions.policy;
  std::vector<std::string> victims;
  for (const auto& [key, entry] : node_.redis().Live(UnixUs())) {
    if (KindOf(key) != KeyKind::kGuard) victims.push_back(key);
  }
  for (const std::string& key : victims) Evict(key, node_);
}

void ModelNode::ResetStatistics() {
  // The statistics are the only sign that a guard was evicted. Without them, the scenes that
  // declare a used node new would do what the manual forbids.
  if (forgot_) return;
  stage_.may_block = true;
  node_.redis().ResetEvictionCount();
}

// The runs have few names. So a new table gets one bucket, with some shadows of bystanders in it.
// Without bystanders, it may get a few buckets, over which joined calls spread their locks.
void ModelNode::ShrinkNewTable(LuaNode& server) {
  constexpr int kMostBystanders = 6;
  constexpr std::int64_t kYearMs = 365LL * 24 * 3'600'000;
  const std::string guard_key = GuardKeyOf(tag_);
  // The shortcut of acquire needs a table with room (E10).
  const int bystanders =
      eviction_random_.Chance(40) ? 0 : 1 + eviction_random_.Below(kMostBystanders);
  std::string bucket;
  for (int i = 0; i < bystanders; ++i) {
    const std::string key =
        tag_ + std::string(kPermitLimitPrefix) + "bystander " + std::to_string(i);
    bucket += FormatShadow(key, "1:0", UnixUs() / 1000 + kYearMs);
  }
  const bool has_few_buckets = bystanders == 0 && stage_.shape.evictions.seed % 2 == 0;
  const std::string new_counts = (has_few_buckets ? "5:" : "1:") + std::to_string(bystanders);
  const std::vector<std::string_view> command = {"HSET",     guard_key, kLockShadows.field,
                                                 new_counts, "l0",      bucket};
  Reply reply;
  server.redis().Execute(command, UnixUs(), reply);
}

// --- Other libraries --------------------------------------------------------------------------

bool ModelNode::LockAsOtherLibrary(const std::string& nonce, milliseconds ttl) {
  const std::string key = tag_ + std::string(kKeyPrefix) + "a";
  const Shadows shadows = ShadowsOn(node_);
  const Shadow* const shadow = shadows.Find(key);
  // Such a library would take an evicted lock, which is documented as unsafe.
  if (shadow != nullptr && shadow->expires_ms >= UnixUs() / 1000) return false;
  return Ask({"SET", key, nonce + ":1:other", "NX", "PX", Digits(ttl.count()).view()}) == "OK";
}

void ModelNode::ReleaseAsOtherLibrary(const std::string& nonce) {
  const std::string key = tag_ + std::string(kKeyPrefix) + "a";
  if (Ask({"GET", key}).starts_with(nonce)) Ask({"DEL", key});
  stage_.findings.Expect(!Holds("a", nonce, Role()), Checker::kShadows,
                         "another library has released its lock, and a shadow keeps it");
}

// --- What an evicted lock still keeps out -----------------------------------------------------

void ModelNode::AddEvictedLocks(const LuaNode& server, std::vector<Lock>& locks) const {
  const std::int64_t now_ms = UnixUs() / 1000;
  const Shadows shadows = ShadowsOn(server);
  for (const Shadow& shadow : shadows.all()) {
    if (!shadow.key.substr(tag_.size()).starts_with(kKeyPrefix)) continue;
    if (shadow.expires_ms < now_ms || Exists(server, shadow.key)) continue;
    std::vector<Lock> holders;
    if (shadow.type == Shadow::Type::kString) {
      holders.push_back(WriterOf(shadow.key, shadow.value, shadow.expires_ms - now_ms));
    } else if (shadow.type == Shadow::Type::kHash) {
      for (const auto& [nonce, holder] : shadow.fields()) {
        if (nonce.size() == kNonceDigits) holders.push_back(SharerOf(shadow.key, nonce, holder));
      }
    } else {
      holders.push_back({.key = shadow.key,
                         .nonce = "",
                         .rest_ms = shadow.expires_ms - now_ms,
                         .is_blocker = true});
    }
    for (const Lock& holder : holders) {
      if (holder.rest_ms >= 0) locks.push_back(holder);
    }
  }
}

ModelNode::Lock ModelNode::WriterOf(std::string_view key, std::string_view value,
                                    std::int64_t rest_ms) {
  return {
      .key = key,
      .nonce = value.substr(0, value.find(':')),
      .rest_ms = rest_ms,
      .is_blocker = value.ends_with(kDeletedLockOwner) || value.ends_with(kUnknownHoldersOwner)};
}

ModelNode::Lock ModelNode::SharerOf(std::string_view key, std::string_view nonce,
                                    std::string_view holder) const {
  return {.key = key,
          .nonce = nonce,
          .rest_ms = NumberAt(holder, 1) - UnixUs() / 1000,
          .shared = true,
          .slot = static_cast<int>(NumberAt(holder, 2))};
}

bool ModelNode::Exists(const LuaNode& server, std::string_view key) const {
  const auto found = server.redis().entries().find(key);
  return found != server.redis().entries().end() && found->second.expires_ms >= UnixUs() / 1000;
}

bool ModelNode::Blocks(std::string_view name) const {
  if (!stage_.shape.evicts()) return false;
  const std::string key = tag_ + std::string(kKeyPrefix) + std::string(name);
  return std::ranges::any_of(LocksOn(node_),
                             [&](const Lock& lock) { return lock.key == key && lock.is_blocker; });
}

std::string ModelNode::TextOrShadowOf(const std::string& key) {
  if (Exists(node_, key)) return Ask({"GET", key});
  const Shadows shadows = ShadowsOn(node_);
  const Shadow* const shadow = shadows.Find(key);
  return shadow == nullptr ? "" : std::string(shadow->value);
}

// --- Checks -----------------------------------------------------------------------------------

ModelNode::Shadowed ModelNode::NoteShadowed(const LuaNode& server) const {
  Shadowed shadowed;
  if (!stage_.shape.evicts()) return shadowed;
  const std::int64_t now_ms = UnixUs() / 1000;
  for (const auto& [key, entry] : server.redis().entries()) {
    if (KindOf(key) != KeyKind::kShadowed || entry.expires_ms < now_ms) continue;
    shadowed.keys.emplace(key, entry);
  }
  const Shadows shadows = ShadowsOn(server);
  for (const Shadow& shadow : shadows.all()) {
    if (shadow.expires_ms >= now_ms) shadowed.live_shadows.emplace_back(shadow.key);
  }
  return shadowed;
}

// A client that has not yet learned of a new policy may still release its lock without a wrapper.
// The shadow then keeps the lock until its lease ends. Likewise, it misses the end of a run.
void ModelNode::NoteUnwrapped(const Request& request, const LuaNode& server) {
  const bool ends_lease =
      request.releases() || request.script == &kLeaveScript || request.script == &kEndedScript;
  const bool ends_kept_lease =
      (request.releases() || request.finishes()) && IsTokenOfKeptLock(request.nonce());
  if (ends_kept_lease && !request.is_wrapped) {
    FailShadows("may leave a kept lock's shadow", request);
  }
  if (!stage_.shape.evicts() || request.is_wrapped || !ends_lease) return;
  // A server with noeviction may have copied the shadows from another one.
  const bool may_be_news = stage_.shape.evictions.policy_changes || policy_ == Policy::kNoEviction;
  if (!may_be_news || !ShadowsOn(server).are_on()) return;
  stage_.may_block = true;
  revived_.insert(request.nonce());
  released_unwrapped_.insert(request.nonce());
}

void ModelNode::CheckShadows(std::span<const Request> joined, const Shadowed& before,
                             const LuaNode& server) {
  if (!stage_.shape.evicts()) return;
  made_blocker_ = false;
  const Request& request = joined.front();
  const Shadows shadows = ShadowsOn(server);
  if (!shadows.are_on()) return;
  if (!shadows.flaw().empty()) FailShadows(shadows.flaw(), request);
  CheckBystanders(joined, before, shadows);
  CheckBlockers(request, before, server);
  if (hindered_wrapper_) return;  // The client undoes or repeats its call.
  // These scripts carry neither the pass nor the configuration's ID.
  const bool only_cleans_up =
      request.releases() || request.script == &kLeaveScript || request.script == &kEndedScript;
  if (only_cleans_up && !request.is_wrapped) return;

  const Shadowed after = NoteShadowed(server);
  for (const auto& [key, entry] : after.keys) {
    const auto old = before.keys.find(key);
    if (old != before.keys.end() && IsSameEntry(old->second, entry)) continue;
    CheckWrittenKey(request, key, entry, shadows.Find(key));
  }
  for (const auto& [key, entry] : before.keys) {
    if (after.keys.contains(key) || std::ranges::count(after.live_shadows, key) == 0) continue;
    FailShadows("deleted " + key + ", and left its shadow", request);
  }
}

// E15: a full server refuses only what would begin something new.
void ModelNode::CheckFullServer(const Request& request, ReplyView reply) const {
  const bool must_succeed = request.script == &kAdmitScript || request.script == &kOpenScript ||
                            request.script == &kEndedScript || request.releases();
  if (must_succeed && refused_ && reply.text().starts_with("OOM")) {
    FailShadows("a full server refuses it", request);
  }
}

// E13: the first acquire of each second sweeps a table that is as small as one batch.
void ModelNode::CheckSweep(const Request& request, const LuaNode& server) {
  constexpr std::int64_t kBucketsPerBatch = 64;
  const bool has_swept = request.script == &kAcquireScript && request.is_wrapped && !refused_;
  // On another server or after a step of the clock, the same second may come again.
  if (!has_swept || stage_.shape.clocks_step || life_ > 0) return;
  const Shadows shadows = ShadowsOn(server);
  if (!shadows.are_on() || NumberAt(GuardField("shadows"), 0) > kBucketsPerBatch) return;
  const std::int64_t second_began_ms = UnixUs() / 1'000'000 * 1000;
  for (const Shadow& shadow : shadows.all()) {
    const bool is_of_lock = shadow.key.substr(tag_.size()).starts_with(kKeyPrefix);
    if (!is_of_lock || shadow.expires_ms >= second_began_ms) continue;
    FailShadows("left the expired shadow of " + std::string(shadow.key), request);
  }
}

void ModelNode::CheckWrittenKey(const Request& request, const std::string& key,
                                const RedisModel::Entry& entry, const Shadow* shadow) const {
  if (shadow == nullptr) {
    FailShadows("wrote " + key + " without a shadow", request);
  } else if (!shadow->HasValueOf(entry, UnixUs() / 1000)) {
    FailShadows("the shadow of " + key + " has another value", request);
  } else if (shadow->expires_ms < entry.expires_ms - kMaxEarlyMs) {
    FailShadows("the shadow of " + key + " expires too early", request);
  } else if (shadow->expires_ms > entry.expires_ms + kMaxLateMs) {
    FailShadows("the shadow of " + key + " expires too late", request);
  }
}

// E5: a call keeps the shadows of other locks, although it rewrites and splits their buckets.
void ModelNode::CheckBystanders(std::span<const Request> joined, const Shadowed& before,
                                const Shadows& shadows) const {
  for (const std::string& key : before.live_shadows) {
    if (shadows.Find(key) != nullptr) continue;
    const std::string_view name = std::string_view(key).substr(key.rfind(':'));
    const auto names_it = [name](const Request& request) {
      return std::ranges::any_of(request.keys, [name](auto& own) { return own.ends_with(name); });
    };
    if (std::ranges::any_of(joined, names_it)) continue;
    FailShadows("dropped the shadow of " + key, joined.front());
  }
}

// E6, E8: only a blocker may take an evicted lock from its holders, and it needs a reason.
void ModelNode::CheckBlockers(const Request& request, const Shadowed& before,
                              const LuaNode& server) {
  for (const Lock& lock : LocksOn(server)) {
    if (!lock.is_blocker) continue;
    stage_.has_blocked = true;
    const bool is_new = !before.keys.contains(lock.key) && Exists(server, lock.key);
    if (!is_new) continue;
    made_blocker_ = true;
    // A clock that is set back revives the shadow of a lock that has expired.
    if (stage_.shape.clocks_step || MayTakeGuardForItsOwn(server)) stage_.may_block = true;
    if (!stage_.may_block) FailShadows("took an evicted lock from its holders", request);
  }
}

// E8 tells by the time whether a guard was set up on this server process. That fails for a guard
// that has moved to an older server, and after a restart within the second of the set-up.
bool ModelNode::MayTakeGuardForItsOwn(const LuaNode& server) const {
  if (life_ == 0) return false;
  if (stage_.shape.scene == Scene::kClockSetLate) return true;
  const auto& entry = server.redis().entries().at(GuardKeyOf(tag_));
  const std::int64_t set_up_us = NumberAt(std::get<RedisModel::Hash>(entry.value).at("config"), 0);
  return set_up_us >= server.redis().start_time_us();
}

// E3, E11: an eviction does not show in the answers about a lock.
void ModelNode::CheckEvictedLock(const Request& request, ReplyView reply, const Before& before,
                                 const LuaNode& server) const {
  if (!request.is_wrapped) return;
  const auto is_on_key = [&](const Lock& lock) {
    return std::ranges::count(request.keys, lock.key) > 0;
  };
  if (request.script == &kInspectScript || request.script == &kBreakScript) {
    constexpr std::int64_t kNoKey = -2;
    const bool looks_free = !reply.is_error() && reply.at(1).integer() == kNoKey;
    if (looks_free && before.is_taken) FailShadows("an evicted lock looks free", request);
    return;
  }
  if (IsPlainAcquire(request.script) && IsNewGrant(reply) && before.is_taken) {
    FailShadows("granted an evicted lock", request);
  }
  const bool extends = request.extends() && !request.repairs();
  if (!before.is_whole || !(extends || request.releases())) return;
  if (reply.text().starts_with("OOM") && before.is_evicted) {
    FailShadows("a full server refuses a holder", request);
  }
  const auto blocks = [&](const Lock& lock) { return lock.is_blocker && is_on_key(lock); };
  const bool is_denied = reply.text() == "ABSENT" || reply.text() == "FOREIGN";
  if (request.script == &kExtendScript && is_denied &&
      std::ranges::none_of(LocksOn(server), blocks)) {
    FailShadows("a holder has lost its evicted lock", request);
  }
}

void ModelNode::NoteEvictedLock(const Request& request, const LuaNode& server,
                                Before& before) const {
  if (!request.is_wrapped) return;
  std::vector<std::string_view> lock_keys;
  for (const std::string& key : request.keys) {
    if (key.starts_with(tag_ + std::string(kKeyPrefix))) lock_keys.push_back(key);
  }
  int own = 0;
  for (const Lock& lock : LocksOn(server)) {
    if (std::ranges::count(lock_keys, lock.key) == 0) continue;
    before.is_taken = true;
    if (lock.nonce == request.nonce()) ++own;
  }
  before.is_whole = own > 0 && own == std::ssize(lock_keys);
  before.is_evicted =
      std::ranges::none_of(lock_keys, [&](std::string_view key) { return Exists(server, key); });
}

void ModelNode::FailShadows(std::string_view what, const Request& request) const {
  stage_.findings.Add(Checker::kShadows, std::string(request.sent_script().name) + " on " + name_ +
                                             ": " + std::string(what));
}

}  // namespace holdfast::core
