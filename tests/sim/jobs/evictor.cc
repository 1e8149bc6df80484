#include "sim/jobs/evictor.h"

#include "lock/core/key_set.h"
#include "scripts/scripts.h"

namespace holdfast::core::job_sim {

const char* NameOf(Policy policy) {
  constexpr const char* kNames[] = {"noeviction", "volatile-random", "allkeys-random"};
  return kNames[static_cast<int>(policy)];
}

bool HasShadows(const RedisModel& redis) {
  const auto guard = redis.entries().find(kGuardKey);
  if (guard == redis.entries().end()) return false;
  return std::get<RedisModel::Hash>(guard->second.value).contains("shadows");
}

void Evictor::OnProtectedCall(const Query& query, const holdfast::Reply& reply) {
  // Some wrappers give no shadow to a lock that already exists (E10, E11).
  const bool grants_lock = query.script == &kAcquireScript && reply.is_integer();
  for (const std::string& key : query.keys) {
    const bool is_lock = !key.starts_with("holdfast:");
    if (key != kGuardKey && (!is_lock || grants_lock)) protected_keys_.insert(key);
  }
}

std::vector<std::string> Evictor::EvictSome(RedisModel& redis, Random& random) const {
  std::vector<std::string> evicted;
  if (policy == Policy::kNoEviction) return evicted;
  for (const auto& [key, entry] : redis.entries()) {
    const bool is_allowed = policy == Policy::kAllKeys || entry.expires_ms != RedisModel::kForever;
    if (is_allowed && protected_keys_.contains(key) && random.Chance(percent)) {
      evicted.push_back(key);
    }
  }
  for (const std::string& key : evicted) redis.Evict(key);
  return evicted;
}

std::vector<std::string> Evictor::EvictGuard(RedisModel& redis, Random& random) {
  std::vector<std::string> evicted;
  for (const auto& [key, entry] : redis.entries()) {
    if (key == kGuardKey || random.Chance(50)) evicted.push_back(key);
  }
  for (const std::string& key : evicted) redis.Evict(key);
  OnGuardLost();
  return evicted;
}

}  // namespace holdfast::core::job_sim
