#include "sim/replicas/service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace holdfast::core::replica_sim {
namespace {

constexpr seconds kLongestSync{3};
constexpr int kLargestSocketBuffer = 4 << 20;
constexpr std::size_t kIdDigits = 40;

}  // namespace

Service::Service(Site& site, LuaRunner& lua) : site_(site), settings_(site.settings) {
  for (int i = 0; i <= settings_.replicas; ++i) {
    Server& server = servers.emplace_back(
        Server{{site.NewHost("server " + std::to_string(i)), LuaNode(lua, i + 1)}});
    server.host.side = kBothSides;
    ConnectModel(server);
    BeginHistory(server);
    // The timer of Redis runs a little late, so its phase wanders.
    const nanoseconds period = 1s + site.UpTo(10ms);
    site.Repeat(server.host, site.UpTo(1s), period, [this, &server] {
      Acknowledge(server);
      DropLostFollowers(server);
    });
  }
  servers.front().MarkAsNew(GuardKeyOf(settings_.tag()));
  address_[kMain] = address_[kCutOff] = &servers.front();
}

// --- Clients ----------------------------------------------------------------------------------

Server& Service::ServerFor(const Host& client) const { return *address_.at(client.side); }

void Service::MoveAddress(Side side, Server& server) {
  site_.Say("address",
            "leads to " + server.host.name + (side == kMain ? "" : " on the cut-off side"));
  address_[side] = &server;
}

Server& Service::Accept(const Host& client, const Endpoint&, bool logs_in) {
  Server& server = ServerFor(client);
  site_.Say(client.name, (logs_in ? "looks at " : "connects to ") + server.host.name);
  if (logs_in) ++looks;
  if (logs_in && at_look) std::exchange(at_look, nullptr)();
  return server;
}

std::string Service::Execute(Server& server, const CommandWords& words) {
  if (words[0] == "CLUSTER") return "*0\r\n";
  const Script* const script = scripts.CalledBy(words);
  if (script == nullptr) return server.Answer(words, FactsOf(server));
  const Reply reply = server.Evaluate(*script, words, site_.UnixUs());
  std::string bytes;
  AppendReply(bytes, reply.root());
  if (script == &kWatchScript && site_.trace.on()) {
    site_.Say(server.host.name, "answers a check with " + Show(reply.root()));
  }
  const bool is_refusal = bytes.starts_with("-READONLY") || bytes.starts_with("-NOREPLICAS");
  if (reply.root().is_error() && !is_refusal && !bytes.starts_with("-CHANGED")) {
    site_.findings.Add(Checker::kProtocol, "a script failed: " + std::string(reply.root().text()));
  }
  return bytes;
}

void Service::ConnectModel(Server& server) {
  RedisModel& redis = server.node.redis();
  redis.SetReplicationInfo([this, &server] {
    return ReplicationInfo(server) + InfoLine("aof_enabled", server.has_append_only_file ? 1 : 0) +
           InfoLine("aof_rewrite_in_progress", server.is_writing_first_file ? 1 : 0) +
           InfoLine("aof_rewrites", 1) + InfoLine("aof_base_size", 0) +
           InfoLine("maxmemory", server.has_maxmemory ? 1 << 30 : 0) +
           InfoLine("maxmemory_policy", server.policy);
  });
  redis.CountCommand("config|set");
  redis.SetRefuser([this, &server](std::string_view command, Words) {
    const std::string_view refusal = RefusalOf(server, command);
    if (refusal.empty() && IsWrite(command)) ++server.offset;
    return refusal;
  });
  redis.SetPublisher([&server](std::string_view channel, std::string_view text) {
    const auto subscriber = server.subscribers.find(channel);
    if (subscriber == server.subscribers.end()) return 0;
    if (!text.empty()) subscriber->second(std::string(text));
    return 1;
  });
}

std::string_view Service::RefusalOf(const Server& server, std::string_view command) const {
  if (!IsWrite(command)) return "";
  if (server.master != nullptr) return "READONLY You can't write against a read only replica.";
  const bool has_enough = CountOnlineReplicas(server, settings_.max_lag) >= settings_.min_replicas;
  return has_enough ? "" : "NOREPLICAS Not enough good replicas to write.";
}

ServerFacts Service::FactsOf(const Server& server) const {
  ServerFacts facts = {.info = ReplicationInfo(server), .unix_us = site_.UnixUs()};
  facts.info += InfoLine("run_id", server.node.redis().run_id());
  if (settings_.has_hiding_proxy) facts.info = InfoLine("run_id", std::string(40, 'f'));
  facts.info += InfoLine("uptime_in_seconds", ceil<seconds>(site_.now() - server.started).count());
  facts.info += InfoLine("maxmemory_policy", "noeviction");
  facts.info += InfoLine("cluster_enabled", settings_.cluster_node_timeout ? 1 : 0);
  const milliseconds node_timeout = settings_.cluster_node_timeout.value_or(15s);
  facts.config = {"cluster-node-timeout",  std::to_string(node_timeout.count()),
                  "min-replicas-to-write", std::to_string(settings_.min_replicas),
                  "min-replicas-max-lag",  std::to_string(settings_.max_lag.count())};
  facts.config.insert(
      facts.config.end(),
      {"repl-timeout", std::to_string(settings_.repl_timeout.count()), "tcp-keepalive",
       std::to_string(settings_.tcp_keepalive.count()), "client-output-buffer-limit",
       absl::StrCat("normal 0 0 0 slave ", settings_.hard_limit, " ", settings_.soft_limit, " 0")});
  return facts;
}

std::string Service::ReplicationInfo(const Server& server) const {
  std::string info = InfoLine("role", server.master == nullptr ? "master" : "slave");
  info += InfoLine("connected_slaves", server.followers.size());
  if (settings_.min_replicas > 0) {
    info += InfoLine("min_slaves_good_slaves", CountOnlineReplicas(server, settings_.max_lag));
  }
  int number = 0;
  for (const Follower& follower : server.followers) {
    const char* const state = follower.is_online ? "online" : "wait_bgsave";
    info += ReplicaInfoLine(number++, state, follower.offset, LagOf(follower));
  }
  const std::string& previous = server.previous_replication_id;
  info += InfoLine("master_replid", server.replication_id);
  info += InfoLine("master_replid2", previous.empty() ? std::string(kIdDigits, '0') : previous);
  info += InfoLine("master_repl_offset", server.offset);
  info += InfoLine("second_repl_offset", server.promotion_offset);
  info += InfoLine("repl_backlog_active", server.has_backlog ? 1 : 0);
  return info;
}

// --- Replication ------------------------------------------------------------------------------

// Redis counts the lag in whole seconds.
seconds Service::LagOf(const Follower& follower) const {
  return floor<seconds>(site_.now()) - floor<seconds>(follower.acknowledged_at);
}

int Service::CountOnlineReplicas(const Server& master, seconds max_lag) const {
  return static_cast<int>(std::ranges::count_if(master.followers, [&](const Follower& follower) {
    return follower.is_online && LagOf(follower) <= max_lag;
  }));
}

void Service::BeginHistory(Server& server) {
  server.replication_id = absl::StrCat(absl::Hex(++histories_));
  server.replication_id.insert(0, kIdDigits - server.replication_id.size(), '0');
  server.previous_replication_id.clear();
  server.promotion_offset = -1;
}

void Service::Acknowledge(Server& replica) {
  if (!replica.up || replica.master == nullptr) return;
  Server& master = *replica.master;
  const int connection = replica.connection;
  site_.Send(replica.host, master.host,
             [this, &master, &replica, connection, offset = replica.offset] {
               if (master.up && master.master == nullptr) {
                 OnAcknowledgment(master, replica, connection, offset);
               }
             });
}

// An acknowledgment on an unknown connection stands for a replica that connects.
void Service::OnAcknowledgment(Server& master, Server& replica, int connection,
                               std::int64_t offset) {
  const auto follower = std::ranges::find_if(master.followers, [&](const Follower& known) {
    return known.replica == &replica && known.connection == connection;
  });
  const TimePoint now = site_.now();
  if (follower == master.followers.end()) {
    if (!std::exchange(master.has_backlog, true)) BeginHistory(master);
    master.followers.push_back({&replica, connection, now + site_.UpTo(kLongestSync), now});
    master.followers.back().socket_buffer = site_.random.Below(kLargestSocketBuffer);
    return;
  }
  follower->acknowledged_at = now;
  if (now < follower->synced_at) return;
  if (follower->is_online) follower->offset = offset;
  follower->is_online = true;
  SendData(master, replica, connection);
}

// The data answers an acknowledgment, so a replica lacks the writes of up to a second.
void Service::SendData(Server& master, Server& replica, int connection) {
  const auto load = [&replica, connection, id = master.replication_id, offset = master.offset,
                     data = master.node.redis().Live(site_.UnixUs())] {
    if (replica.connection != connection) return;
    replica.node.redis().Copy(data);
    replica.offset = offset;
    replica.has_backlog = true;
    if (std::exchange(replica.replication_id, id) == id) return;
    replica.previous_replication_id.clear();
    replica.promotion_offset = -1;
  };
  site_.Send(master.host, replica.host, load);
}

void Service::CloseConnection(Server& replica) {
  const int connection = replica.connection++;
  if (replica.master == nullptr) return;
  Server& master = *replica.master;
  site_.Send(replica.host, master.host, [&master, &replica, connection] {
    std::erase_if(master.followers, [&](const Follower& follower) {
      return follower.replica == &replica && follower.connection == connection;
    });
  });
}

// A connection that was closed behind a cut is reset once the master's packets arrive again.
void Service::DropLostFollowers(Server& master) {
  std::erase_if(master.followers, [&](const Follower& follower) {
    const Server& replica = *follower.replica;
    const bool is_closed = replica.connection != follower.connection;
    return (is_closed && master.host.Reaches(replica.host)) || MustDrop(master, follower);
  });
}

bool Service::MustDrop(const Server& master, const Follower& follower) const {
  const seconds lag = LagOf(follower);
  if (lag > settings_.repl_timeout || lag > 2 * settings_.tcp_keepalive) return true;
  const std::int64_t unsent = master.offset - follower.offset - follower.socket_buffer;
  const auto exceeds = [unsent](std::int64_t limit) { return limit > 0 && unsent > limit; };
  return follower.is_online && (exceeds(settings_.hard_limit) || exceeds(settings_.soft_limit));
}

void Service::WriteToCache(Server& master, std::int64_t bytes) {
  master.offset += bytes;
  DropLostFollowers(master);
}

// --- Operators --------------------------------------------------------------------------------

void Service::Follow(Server& server, Server& master) {
  site_.Say(server.host.name, "follows " + master.host.name);
  CloseConnection(server);
  server.master = &master;
  server.followers.clear();
}

void Service::Promote(Server& server) {
  site_.Say(server.host.name, "is promoted");
  ++site_.happenings.faults[Fault::kFailOver];
  CloseConnection(server);
  server.master = nullptr;
  std::string previous = server.replication_id;
  BeginHistory(server);
  server.previous_replication_id = std::move(previous);
  server.promotion_offset = histories_;
}

void Service::Kill(Server& server) {
  site_.Say(server.host.name, "is killed");
  CloseConnection(server);
  server.up = false;
  ++server.life;
  server.followers.clear();
  server.subscribers.clear();
}

void Service::Restart(Server& server) {
  site_.Say(server.host.name, "starts");
  server.node.Restart();
  server.node.redis().SetStartTime(site_.UnixUs());
  server.up = true;
  server.started = site_.now();
  server.has_backlog = false;
  BeginHistory(server);
}

}  // namespace holdfast::core::replica_sim
