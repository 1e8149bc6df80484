// A model of a master with replicas and of three Sentinels. The servers run the real scripts.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_GROUP_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_GROUP_H_

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "redis/core/sentinel.h"
#include "sim/hosts/server.h"
#include "sim/sentinel/site.h"

namespace holdfast::core::sentinel_sim {

struct Server : BasicServer {
  Server* master = nullptr;  // Null if the server is a master.
  std::string promoted = {};
  int min_replicas = 0;                                // W
  int history = 0;                                     // Stands for master_replid.
  std::map<std::string, TimePoint> acknowledged = {};  // When the master last read from a replica.
  int good_replicas = 0;                               // As of the last count.
  TimePoint guard_used = {};  // When a command last read or wrote the guard.
};

struct Sentinel {
  Host host;
  Server* master = nullptr;
  int epoch = 0;
  TimePoint silent_since = kNever;  // The first request that the master has not answered.
};

class Group {
 public:
  // Server 0 is the master, and is marked as new.
  Group(Site& site, LuaRunner& lua);

  // The master of the latest fail-over.
  Server& master() { return *master_; }

  GroupView ViewOf(const Sentinel& sentinel) const;
  Server& Accept(const Host&, const Endpoint& endpoint, bool) { return servers.at(endpoint.port); }
  // Returns the bytes of the reply.
  std::string Execute(Server& server, const CommandWords& words);

  // Promotes a replica that `leader` reaches, if there is one.
  void FailOver(Sentinel& leader);
  void Follow(Server& server, Server& master);
  void Kill(Server& server);
  void RestartEmpty(Server& server);
  // The Sentinel restarts with its first configuration, and so names the first master.
  void Forget(Sentinel& sentinel);

  std::deque<Server> servers;
  std::deque<Sentinel> sentinels;
  CalledScripts scripts;

 private:
  void ConnectModel(Server& server);
  std::string ReplicationInfo(const Server& server) const;
  ServerFacts FactsOf(const Server& server) const;
  std::string RunScript(Server& server, const Script& script, const CommandWords& words);
  void EvictSome(Server& server);
  bool NeedsReplicas(const Server& server) const;
  seconds LagSince(TimePoint acknowledged) const;
  int CountReplicas(const Server& master, seconds max_lag) const;
  void Acknowledge(Server& replica);
  void LeaveMaster(Server& replica);
  std::vector<Server*> ReachedBy(const Sentinel& sentinel);
  bool FindsDown(const Sentinel& sentinel) const;
  void Watch(Sentinel& sentinel);
  void Learn(Sentinel& sentinel, Server& master, int epoch);

  Site& site_;
  const Settings& settings_;
  Server* master_ = nullptr;
  int epoch_ = 0;
  int histories_ = 0;
};

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_GROUP_H_
