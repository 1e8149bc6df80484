#include "sim/sentinel/group.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"
#include "lock/core/key_set.h"

namespace holdfast::core::sentinel_sim {
namespace {

constexpr int kSentinels = 3;
constexpr milliseconds kWatchInterval = 100ms;
constexpr seconds kReplTimeout = 60s;  // For so long a silent replica counts as connected.

}  // namespace

Group::Group(Site& site, LuaRunner& lua) : site_(site), settings_(site.settings) {
  for (int i = 0; i < settings_.servers; ++i) {
    Server& server = servers.emplace_back(
        Server{{site.NewHost("server " + std::to_string(i)), LuaNode(lua, i + 1)}, master_});
    master_ = &servers.front();
    server.min_replicas = settings_.min_replicas;
    ConnectModel(server);
    if (i == 0) server.MarkAsNew(GuardKeyOf(""));
    if (i > 0) master_->acknowledged[server.host.name] = site.now();
    site.Repeat(server.host, site.UpTo(1s), 1s, [this, &server] { Acknowledge(server); });
    site.Repeat(server.host, site.UpTo(1s), 1s, [this, &server] {
      server.good_replicas = CountReplicas(server, settings_.max_lag);
    });
  }
  for (int i = 0; i < kSentinels; ++i) {
    Sentinel& sentinel =
        sentinels.emplace_back(Sentinel{site.NewHost("Sentinel " + std::to_string(i)), master_});
    site.Repeat(sentinel.host, site.UpTo(kWatchInterval), kWatchInterval,
                [this, &sentinel] { Watch(sentinel); });
  }
}

// --- Data servers -----------------------------------------------------------------------------

void Group::ConnectModel(Server& server) {
  RedisModel& redis = server.node.redis();
  redis.SetReplicationInfo([this, &server] { return ReplicationInfo(server); });
  redis.SetRefuser([this, &server](std::string_view command, Words) -> std::string_view {
    const bool lacks_replicas = NeedsReplicas(server) && server.good_replicas < server.min_replicas;
    return lacks_replicas && IsWrite(command) ? "NOREPLICAS Not enough good replicas to write."
                                              : "";
  });
}

bool Group::NeedsReplicas(const Server& server) const {
  return server.min_replicas > 0 && settings_.max_lag > 0s;
}

// Redis counts the lag in whole seconds.
seconds Group::LagSince(TimePoint acknowledged) const {
  return floor<seconds>(site_.now()) - floor<seconds>(acknowledged);
}

int Group::CountReplicas(const Server& master, seconds max_lag) const {
  return static_cast<int>(std::ranges::count_if(master.acknowledged, [&](const auto& replica) {
    return LagSince(replica.second) <= max_lag;
  }));
}

// The master notes when it reads an acknowledgement, however old that is. It answers with its data,
// so a replica lacks the writes of up to a second.
void Group::Acknowledge(Server& replica) {
  if (!replica.up || replica.master == nullptr) return;
  Server& master = *replica.master;
  site_.Send(replica.host, master.host, [this, &replica, &master, life = master.life] {
    if (!master.up || master.life != life || master.master != nullptr) return;
    master.acknowledged[replica.host.name] = site_.now();
    master.good_replicas = CountReplicas(master, settings_.max_lag);
    site_.Send(master.host, replica.host,
               [&replica, &master, data = master.node.redis().entries()] {
                 if (replica.up && replica.master == &master) replica.node.redis().Copy(data);
               });
  });
}

// A replica that changes its role closes its connection, if the network lets it.
void Group::LeaveMaster(Server& replica) {
  if (replica.master == nullptr) return;
  Server& master = *std::exchange(replica.master, nullptr);
  site_.Send(replica.host, master.host,
             [&master, &replica] { master.acknowledged.erase(replica.host.name); });
}

std::string Group::ReplicationInfo(const Server& server) const {
  std::string info = InfoLine("role", server.master == nullptr ? "master" : "slave");
  info += InfoLine("connected_slaves", CountReplicas(server, kReplTimeout));
  if (NeedsReplicas(server)) info += InfoLine("min_slaves_good_slaves", server.good_replicas);
  int number = 0;
  for (const auto& [name, time] : server.acknowledged) {
    const seconds lag = LagSince(time);
    if (lag <= kReplTimeout) info += ReplicaInfoLine(number++, "online", /*offset=*/0, lag);
  }
  info += InfoLine("master_replid", absl::StrFormat("%040d", server.history));
  info += InfoLine("second_repl_offset", server.promoted.empty() ? "-1" : server.promoted);
  return info + InfoLine("repl_backlog_active", 1);
}

ServerFacts Group::FactsOf(const Server& server) const {
  ServerFacts facts = {.info = ReplicationInfo(server), .unix_us = site_.UnixUs()};
  facts.info += InfoLine("run_id", server.node.redis().run_id());
  facts.info += InfoLine("uptime_in_seconds", ceil<seconds>(site_.now() - server.started).count());
  facts.info += InfoLine("maxmemory_policy", std::string(NameOf(settings_.policy)));
  if (settings_.shows_config) {
    facts.config = {"min-replicas-to-write", std::to_string(server.min_replicas),
                    "min-replicas-max-lag", std::to_string(settings_.max_lag.count())};
  }
  return facts;
}

std::string Group::Execute(Server& server, const CommandWords& words) {
  if (const Script* script = scripts.CalledBy(words)) return RunScript(server, *script, words);
  // EXISTS and TYPE would not count as a use of the key.
  if (words[0] == "HGET" && words[1] == kGuardKey) server.guard_used = site_.now();
  return server.Answer(words, FactsOf(server));
}

std::string Group::RunScript(Server& server, const Script& script, const CommandWords& words) {
  const Reply reply = server.Evaluate(script, words, site_.UnixUs());
  const std::string_view text = reply.root().text();
  if (reply.root().is_error() && !text.starts_with("NOREPLICAS") && !text.starts_with("READONLY")) {
    site_.findings.Add(Checker::kProtocol, "a script failed: " + std::string(text));
  }
  server.guard_used = site_.now();
  EvictSome(server);
  std::string bytes;
  AppendReply(bytes, reply.root());
  return bytes;
}

// The clients use the guard all the time, so that only keys with a TTL go.
void Group::EvictSome(Server& server) {
  std::vector<std::string> victims;
  for (const auto& [key, entry] : server.node.redis().entries()) {
    if (entry.expires_ms == RedisModel::kForever) continue;
    if (site_.eviction_random.Chance(settings_.eviction_percent)) victims.push_back(key);
  }
  for (const std::string& key : victims) {
    site_.Say(server.host.name, "evicts " + key);
    ++site_.happenings.faults[Fault::kEvictedKey];
    server.node.redis().Evict(key);
  }
}

void Group::Follow(Server& server, Server& master) {
  site_.Say(server.host.name, "follows " + master.host.name);
  LeaveMaster(server);
  server.master = &master;
  server.acknowledged.clear();
  server.good_replicas = 0;
  ++server.life;
  Acknowledge(server);
}

void Group::Kill(Server& server) {
  site_.Say(server.host.name, "is killed");
  server.up = false;
  ++server.life;
}

// The server keeps its role, as its configuration file does.
void Group::RestartEmpty(Server& server) {
  site_.Say(server.host.name, "starts without data");
  server.node.RestartEmpty();
  server.up = true;
  server.started = site_.now();
  server.node.redis().SetStartTime(site_.UnixUs());
  server.promoted.clear();
  server.history = ++histories_;
  server.acknowledged.clear();
  server.good_replicas = 0;
}

// --- Sentinels --------------------------------------------------------------------------------

GroupView Group::ViewOf(const Sentinel& sentinel) const {
  std::uint16_t index = 0;
  while (&servers[index] != sentinel.master) ++index;
  return {.master = {"server", index}, .sentinels = kSentinels};
}

std::vector<Server*> Group::ReachedBy(const Sentinel& sentinel) {
  std::vector<Server*> reached;
  for (Server& server : servers) {
    const bool answers = server.up && !server.host.frozen && sentinel.host.Reaches(server.host);
    if (answers) reached.push_back(&server);
  }
  return reached;
}

bool Group::FindsDown(const Sentinel& sentinel) const {
  return sentinel.epoch == epoch_ && sentinel.silent_since <= site_.now() - settings_.down_after;
}

void Group::Watch(Sentinel& sentinel) {
  int agree = 0;
  for (const Sentinel& other : sentinels) {
    if (!sentinel.host.Reaches(other.host)) continue;
    if (other.epoch > sentinel.epoch && site_.random.Chance(30)) {
      Learn(sentinel, *other.master, other.epoch);
    }
    agree += FindsDown(other) ? 1 : 0;
  }
  const std::vector<Server*> reached = ReachedBy(sentinel);
  if (std::ranges::count(reached, sentinel.master) == 0) {
    sentinel.silent_since = std::min(sentinel.silent_since, site_.now());
    if (FindsDown(sentinel) && agree > kSentinels / 2) FailOver(sentinel);
    return;
  }
  sentinel.silent_since = kNever;
  // The protocol assumes that no stale Sentinel leads a replica back to the old master.
  if (sentinel.epoch < epoch_) return;
  for (Server* server : reached) {
    if (server == master_ || server->master == master_) continue;
    // Sentinels wait for some seconds before they demote a master.
    if (site_.random.Chance(server->master == nullptr ? 1 : 30)) Follow(*server, *master_);
  }
}

void Group::Learn(Sentinel& sentinel, Server& master, int epoch) {
  site_.Say(sentinel.host.name, "names " + master.host.name);
  sentinel.master = &master;
  sentinel.epoch = epoch;
  sentinel.silent_since = kNever;
}

void Group::Forget(Sentinel& sentinel) { Learn(sentinel, servers.front(), 0); }

void Group::FailOver(Sentinel& leader) {
  std::vector<Server*> replicas = ReachedBy(leader);
  std::erase_if(replicas, [](const Server* server) { return server->master == nullptr; });
  if (replicas.empty()) return;
  ++site_.happenings.faults[Fault::kFailOver];
  master_ = replicas[site_.random.Below(static_cast<int>(replicas.size()))];
  LeaveMaster(*master_);
  master_->history = ++histories_;
  master_->promoted = std::to_string(++epoch_);
  Learn(leader, *master_, epoch_);
}

}  // namespace holdfast::core::sentinel_sim
