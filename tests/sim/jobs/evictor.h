// The maxmemory-policy of a simulated server, and the keys that it may evict.
#ifndef HOLDFAST_TESTS_SIM_JOBS_EVICTOR_H_
#define HOLDFAST_TESTS_SIM_JOBS_EVICTOR_H_

#include "lock/core/query.h"
#include "sim/random.h"
#include "testing/model/redis_model.h"

namespace holdfast::core::job_sim {

enum class Policy { kNoEviction, kVolatile, kAllKeys };

const char* NameOf(Policy policy);

// Whether `admit` has turned the shadows on (E1).
bool HasShadows(const RedisModel& redis);

// A key has no shadow until a wrapper has touched it (docs/internals/eviction.md). So this class
// spares the other keys. It never looks at the shadows, because they are what is tested.
class Evictor {
 public:
  // A script has run without an error, inside its wrapper, on a server with shadows.
  void OnProtectedCall(const Query& query, const holdfast::Reply& reply);
  // The server has lost its guard, or has an older one.
  void OnGuardLost() { protected_keys_.clear(); }

  // Evicts some of the protected keys that the policy allows, and returns them.
  std::vector<std::string> EvictSome(RedisModel& redis, Random& random) const;
  // Evicts the guard and some other keys, and returns them.
  std::vector<std::string> EvictGuard(RedisModel& redis, Random& random);

  Policy policy = Policy::kNoEviction;
  int percent = 0;  // The chance that EvictSome() evicts a key.

 private:
  std::set<std::string> protected_keys_;
};

}  // namespace holdfast::core::job_sim

#endif  // HOLDFAST_TESTS_SIM_JOBS_EVICTOR_H_
