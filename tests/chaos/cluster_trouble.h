// A cluster whose masters are killed and stopped, and whose slots move.
#ifndef HOLDFAST_TESTS_CHAOS_CLUSTER_TROUBLE_H_
#define HOLDFAST_TESTS_CHAOS_CLUSTER_TROUBLE_H_

#include "support/redis_cluster.h"

namespace holdfast::testing {

// A fault on one or two seats, and how long the cluster took to recover.
struct Trouble {
  std::string seats = {};
  std::string what = {};
  std::int64_t from = 0;  // BootTime
  std::int64_t until = 0;
  bool over = false;  // All seats voted again.
};

// Injects one fault at a time, and the next only when all seats vote again. Each round goes through
// the kinds of fault in a new order.
class ClusterTrouble {
 public:
  // `calm` says whether all seats have voted at some time after the given one.
  using Calm = std::function<bool(std::int64_t since)>;
  ClusterTrouble(RedisCluster& cluster, int node_timeout_ms, std::vector<pid_t> workers, Calm calm,
                 std::uint64_t seed);

  // Must run on the thread that started the cluster. Returns false if a seat does not vote again.
  bool Strike();

  // Pauses for a short random time.
  void Rest();

  const std::vector<Trouble>& troubles() const { return troubles_; }

 private:
  // Says in words what was done to the seats of the slots.
  using Action = std::string (ClusterTrouble::*)(const std::vector<int>& slots);
  struct Kind {
    Action action;
    int seats;
  };

  Kind NextKind();
  std::string KillMaster(const std::vector<int>& slots);
  std::string MoveSlotAndBack(const std::vector<int>& slots);
  std::string StopMasterBriefly(const std::vector<int>& slots);
  std::string StopMasterUntilReplaced(const std::vector<int>& slots);
  std::string FailOverByHand(const std::vector<int>& slots);
  std::string LoseLastGrants(const std::vector<int>& slots);
  std::string ReplaceWhileAllSleep(const std::vector<int>& slots);

  std::vector<int> MastersOf(const std::vector<int>& slots);
  std::vector<int> ReplicasOf(const std::vector<int>& masters);
  int OtherMaster(int master);
  void SignalSomeWorkers(int signal) const;
  bool AwaitCalm();
  void Pause(int ms) const;
  int Draw(int min, int max) { return std::uniform_int_distribution(min, max)(random_); }

  RedisCluster& cluster_;
  const int node_timeout_ms_;
  const std::vector<pid_t> workers_;
  const Calm calm_;
  std::mt19937_64 random_;
  std::vector<Kind> turn_;
  std::vector<Trouble> troubles_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_CLUSTER_TROUBLE_H_
