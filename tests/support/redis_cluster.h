// A real Redis Cluster for a test.
#ifndef HOLDFAST_TESTS_SUPPORT_REDIS_CLUSTER_H_
#define HOLDFAST_TESTS_SUPPORT_REDIS_CLUSTER_H_

#include "support/redis_server.h"

namespace holdfast::testing {

// What a node of a Redis Cluster sees of its cluster.

// One line of CLUSTER NODES.
struct NodeLine {
  std::string id = {};
  std::string flags = {};                       // "myself,master"
  std::string master_id = {};                   // "-": none.
  std::vector<std::pair<int, int>> slots = {};  // First and last.

  bool Has(const std::string& flag) const;
  bool Owns(int slot) const;
  std::string Summary() const;  // Omits the fields that differ between observers.
};

// From the reply of CLUSTER NODES.
std::vector<NodeLine> ParseClusterNodes(const std::string& text);

// Hash slots, computed independently of the library.

inline constexpr int kClusterSlots = 16384;

// The slot of a key, by its hash tag if it has one.
int SlotOf(std::string_view key);

// A key of that slot without a hash tag: `prefix` and a number.
std::string KeyIn(int slot, const std::string& prefix = "key");

// ServerSetup documents the fields that have no comment here.
struct ClusterSetup {
  int node_timeout_ms = 1000;  // A node that is silent for this long counts as failed.
  bool require_full_coverage = true;
  Durability durability = Durability::kNone;
  std::string password = {};
  std::vector<std::string> acl_users = {};
  std::string tls_certificate_file = {};  // Also shown to the other nodes; needs the CA's file.
  std::string tls_key_file = {};
  std::string tls_ca_file = {};
  std::vector<std::string> more = {};
};

// Nodes 0 to `masters` - 1 start as the masters, with equal slot ranges in that order. The first
// master's replicas follow, then the second's, and so on. A wait that times out prints the nodes'
// views and aborts the program. The class is not thread-safe; start the cluster on the main thread.
// Killed or stopped nodes are neither queried nor waited for.
class RedisCluster {
 public:
  // Waits until all nodes agree, and all replicas follow their masters.
  RedisCluster(int masters, int replicas_per_master, const ClusterSetup& setup = {});

  RedisServer& operator[](int node) { return *servers_[static_cast<std::size_t>(node)]; }
  int size() const { return static_cast<int>(servers_.size()); }
  std::vector<std::string> urls() const;
  std::vector<std::string> tls_urls() const;
  const std::string& id(int node) const { return ids_[static_cast<std::size_t>(node)]; }

  int MasterOf(int slot);  // The index of the slot's current owner.
  int MasterOf(const std::string& key) { return MasterOf(SlotOf(key)); }
  int ReplicaOf(int master);  // The first running replica, or -1.
  bool IsMaster(int node);    // According to the node itself.

  void Kill(int node) { (*this)[node].Kill(); }

  // Replaces the cluster with an empty one of the same shape, on the same ports.
  void Recreate();
  // The same by CLUSTER RESET HARD, which closes no connection. The servers must be empty.
  void ResetAndRecreate();

  // CLUSTER FAILOVER: `replica` and its master, which must run, change their roles.
  void Failover(int replica);

  // Stops `replica` so that it misses all later writes of its master, which must be running. The
  // writes stay lost when the replica resumes, provided that the master is dead by then.
  void CutOff(int replica);

  // CLUSTER FAILOVER TAKEOVER: `replica` is a master at once, whatever the others say.
  void TakeOver(int replica);

  // Waits until the running nodes agree, the cluster is OK, and the replicas are linked.
  void AwaitOk();

  // Waits until every node sees `node` as a master, and the cluster is OK.
  void AwaitPromoted(int node);

  // Waits until CLUSTER SLOTS lists `replica` on every node. A node lists a replica only once it
  // has heard that the replica has received a write.
  void AwaitListed(int replica);

  // Moves a slot and its keys from one master to another.
  void MigrateSlot(int slot, int from, int to);

  // The steps of MigrateSlot. After BeginMigration, `from` answers ASK for keys that it does not
  // have, and a command whose keys are split between the two nodes gets TRYAGAIN.
  void BeginMigration(int slot, int from, int to);
  int MoveKeys(int slot, int from, int to, int most = 1'000'000);  // How many were moved.
  void EndMigration(int slot, int from, int to);                   // Tells all nodes the new owner.

 private:
  using Condition = std::function<bool()>;

  void Form();
  void ShareSlots(int masters);
  void Introduce();
  void Meet(RedisServer& server, const RedisServer& other) const;
  void Replicate(int replica, int master);
  bool AllKnown();
  bool Agreed();
  bool Linked(RedisServer& server);
  RedisServer& AnyRunning();
  int IndexOf(const std::string& id) const;
  bool Runs(const std::string& id) const;
  std::string ViewOf(RedisServer& server) const;
  std::vector<std::string> MigrateCommand(RedisServer& to, const std::vector<std::string>& keys);
  std::uint16_t ClusterPortOf(const RedisServer& server) const;
  void Await(const std::string& what, const Condition& condition);
  std::string Must(int node, const std::vector<std::string>& argv);
  [[noreturn]] void GiveUp(const std::string& what);

  const int masters_;
  const int replicas_per_master_;
  std::vector<std::unique_ptr<RedisServer>> servers_;
  std::vector<std::string> ids_;
};

// Returns a cluster of one node with all slots, which has taken over the free port `port`.
std::unique_ptr<RedisServer> OtherClusterAt(std::uint16_t port);

// The seats of a three-seat cluster, defined independently of the library.
inline const std::vector<std::string> kSeatTags = {"{54h}", "{fjl}", "{1x3}"};

inline std::string GuardOf(const std::string& tag) { return tag + "holdfast:guard"; }

// The servers that have the seats now.
inline std::vector<int> SeatMasters(RedisCluster& cluster) {
  std::vector<int> masters;
  for (const std::string& tag : kSeatTags) masters.push_back(cluster.MasterOf(tag));
  return masters;
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_REDIS_CLUSTER_H_
