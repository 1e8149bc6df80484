// A model of a master and its replicas behind one address, like a managed service. The servers
// replicate as Redis does, and run the real scripts.
#ifndef HOLDFAST_TESTS_SIM_REPLICAS_SERVICE_H_
#define HOLDFAST_TESTS_SIM_REPLICAS_SERVICE_H_

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/hosts/server.h"
#include "sim/replicas/site.h"

namespace holdfast::core::replica_sim {

struct Server;

// What a master knows about one connection of a replica.
struct Follower {
  Server* replica;
  int connection;
  TimePoint synced_at;  // When the replica will have loaded the master's data.
  TimePoint acknowledged_at;
  bool is_online = false;
  std::int64_t offset = 0;         // The latest that the replica has acknowledged.
  std::int64_t socket_buffer = 0;  // So many unacknowledged bytes count towards no limit.
};

struct Server : BasicServer {
  Server* master = nullptr;  // Null unless the server is a replica.
  int connection = 0;        // Changes whenever the server ends its connection to a master.
  std::vector<Follower> followers = {};
  std::string replication_id = {};           // master_replid
  std::string previous_replication_id = {};  // master_replid2, or empty.
  int promotion_offset = -1;                 // second_repl_offset
  bool has_backlog = false;
  std::int64_t offset = 0;  // master_repl_offset, to which each write of a script adds one byte.
  bool has_append_only_file = false;
  bool is_writing_first_file = false;
  bool has_maxmemory = true;
  std::string policy = "noeviction";  // It is only shown: the server evicts nothing.
  std::map<std::string, std::function<void(std::string)>, std::less<>> subscribers = {};
};

class Service {
 public:
  // Server 0 is the master, and is marked as new. The others do not follow it yet.
  Service(Site& site, LuaRunner& lua);

  // Where a new connection of `client` leads.
  Server& ServerFor(const Host& client) const;
  // Lets new connections from `side` lead to `server`. Existing ones stay.
  void MoveAddress(Side side, Server& server);

  // Only the connection of a look logs in by itself.
  Server& Accept(const Host& client, const Endpoint&, bool logs_in);
  // Returns the bytes of the reply.
  std::string Execute(Server& server, const CommandWords& words);

  // A replica that changes its role or ends closes its connection, if the network lets it.
  void Follow(Server& server, Server& master);
  void Promote(Server& server);
  void Kill(Server& server);
  // The server keeps its role and its data.
  void Restart(Server& server);
  // Another application writes to the master.
  void WriteToCache(Server& master, std::int64_t bytes);

  int CountOnlineReplicas(const Server& master, seconds max_lag = kHour) const;

  std::deque<Server> servers;
  CalledScripts scripts;
  int looks = 0;
  Action at_look;  // Is called once, when a client next begins to look.

 private:
  void ConnectModel(Server& server);
  std::string ReplicationInfo(const Server& server) const;
  ServerFacts FactsOf(const Server& server) const;
  std::string_view RefusalOf(const Server& server, std::string_view command) const;
  seconds LagOf(const Follower& follower) const;
  void BeginHistory(Server& server);

  void Acknowledge(Server& replica);
  void OnAcknowledgment(Server& master, Server& replica, int connection, std::int64_t offset);
  void SendData(Server& master, Server& replica, int connection);
  void CloseConnection(Server& replica);
  void DropLostFollowers(Server& master);
  bool MustDrop(const Server& master, const Follower& follower) const;

  Site& site_;
  const Settings& settings_;
  std::map<Side, Server*> address_;
  int histories_ = 0;
};

}  // namespace holdfast::core::replica_sim

#endif  // HOLDFAST_TESTS_SIM_REPLICAS_SERVICE_H_
