#include "support/redis_cluster.h"

#include "support/eventually.h"

namespace holdfast::testing {
namespace {

// Forming a cluster takes some three seconds; a busy machine may need much more.
constexpr std::chrono::milliseconds kClusterPatience = 60s;

// Replicas stay with their masters, and take over however long they were without them.
ServerSetup NodeSetup(const ClusterSetup& cluster) {
  ServerSetup node{
      .durability = cluster.durability,
      .password = cluster.password,
      .acl_users = cluster.acl_users,
      .tls_certificate_file = cluster.tls_certificate_file,
      .tls_key_file = cluster.tls_key_file,
      .tls_ca_file = cluster.tls_ca_file,
      .cluster = true,
      .more = {"--cluster-node-timeout", std::to_string(cluster.node_timeout_ms),
               "--cluster-require-full-coverage", cluster.require_full_coverage ? "yes" : "no",
               "--cluster-allow-replica-migration", "no", "--cluster-replica-validity-factor",
               "0"}};
  node.more.insert(node.more.end(), cluster.more.begin(), cluster.more.end());
  return node;
}

bool Contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

std::string EpochOf(RedisServer& server) {
  const std::string info = server.Command({"CLUSTER", "INFO"});
  const std::size_t start = std::min(info.find("cluster_current_epoch:"), info.size());
  return info.substr(start, info.find('\n', start) - start);
}

// CRC-16/XMODEM, bit by bit.
unsigned Crc16(std::string_view bytes) {
  unsigned crc = 0;
  for (const char byte : bytes) {
    crc ^= static_cast<unsigned>(static_cast<unsigned char>(byte)) << 8;
    for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc & 0x8000U) != 0 ? 0x11021U : 0U);
  }
  return crc;
}

std::pair<int, int> ParseRange(const std::string& word) {
  const int first = std::stoi(word);
  const std::size_t dash = word.find('-');
  return {first, dash == std::string::npos ? first : std::stoi(word.substr(dash + 1))};
}

// id address flags master ping pong epoch link slots…
NodeLine ParseLine(const std::string& line) {
  NodeLine node;
  std::istringstream words(line);
  std::string ignored;
  words >> node.id >> ignored >> node.flags >> node.master_id;
  for (int i = 0; i < 4; ++i) words >> ignored;
  for (std::string word; words >> word;) {
    if (word[0] == '[') continue;  // A slot on the move, which only its two nodes show.
    node.slots.push_back(ParseRange(word));
  }
  return node;
}

std::vector<std::string> Lines(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line);) lines.push_back(line);
  return lines;
}

}  // namespace

RedisCluster::RedisCluster(int masters, int replicas_per_master, const ClusterSetup& setup)
    : masters_(masters), replicas_per_master_(replicas_per_master) {
  const ServerSetup node = NodeSetup(setup);
  for (int i = 0; i < masters * (1 + replicas_per_master); ++i) {
    servers_.push_back(std::make_unique<RedisServer>(node));
  }
  Form();
}

void RedisCluster::Recreate() {
  for (const auto& server : servers_) server->Kill();
  for (const auto& server : servers_) server->RestartAsNewNode();
  Form();
}

void RedisCluster::ResetAndRecreate() {
  for (int node = 0; node < size(); ++node) Must(node, {"CLUSTER", "RESET", "HARD"});
  Form();
}

void RedisCluster::Form() {
  ids_.clear();
  for (const auto& server : servers_) ids_.push_back(server->Command({"CLUSTER", "MYID"}));
  ShareSlots(masters_);
  Introduce();
  for (int i = masters_; i < size(); ++i) Replicate(i, (i - masters_) / replicas_per_master_);
  AwaitOk();
}

std::unique_ptr<RedisServer> OtherClusterAt(std::uint16_t port) {
  auto server = std::make_unique<RedisServer>(NodeSetup({}));
  server->Command({"CLUSTER", "ADDSLOTSRANGE", "0", std::to_string(kClusterSlots - 1)});
  server->Command({"CLUSTER", "SAVECONFIG"});
  server->Kill();
  server->RestartElsewhere(port);
  return server;
}

// Masters with different epochs from the start have nothing to settle among themselves.
void RedisCluster::ShareSlots(int masters) {
  for (int i = 0; i < masters; ++i) {
    const int first = kClusterSlots * i / masters;
    const int last = kClusterSlots * (i + 1) / masters - 1;
    Must(i, {"CLUSTER", "SET-CONFIG-EPOCH", std::to_string(i + 1)});
    Must(i, {"CLUSTER", "ADDSLOTSRANGE", std::to_string(first), std::to_string(last)});
  }
}

// Introduces every pair of nodes, because gossip alone takes seconds. Lost handshakes are retried.
void RedisCluster::Introduce() {
  Await("know all nodes", [this] {
    for (int i = 0; i < size(); ++i) {
      for (int j = 0; j < i; ++j) Meet((*this)[i], (*this)[j]);
    }
    return Eventually([this] { return AllKnown(); }, 3s);
  });
}

void RedisCluster::Meet(RedisServer& server, const RedisServer& other) const {
  server.Command({"CLUSTER", "MEET", "127.0.0.1", std::to_string(ClusterPortOf(other)),
                  std::to_string(other.bus_port())});
}

bool RedisCluster::AllKnown() {
  const auto knows_all = [this](const auto& server) {
    const auto nodes = ParseClusterNodes(ViewOf(*server));
    return nodes.size() == servers_.size() &&
           std::none_of(nodes.begin(), nodes.end(),
                        [](const NodeLine& node) { return node.Has("handshake"); });
  };
  return std::all_of(servers_.begin(), servers_.end(), knows_all);
}

void RedisCluster::Replicate(int replica, int master) {
  Await("replicate its master",
        [&] { return (*this)[replica].Command({"CLUSTER", "REPLICATE", id(master)}) == "OK"; });
}

std::vector<std::string> RedisCluster::urls() const {
  std::vector<std::string> urls;
  for (const auto& server : servers_) urls.push_back(server->url());
  return urls;
}

std::vector<std::string> RedisCluster::tls_urls() const {
  std::vector<std::string> urls;
  for (const auto& server : servers_) urls.push_back(server->tls_url());
  return urls;
}

// The port by which the nodes know each other.
std::uint16_t RedisCluster::ClusterPortOf(const RedisServer& server) const {
  return server.setup().has_tls() ? server.tls_port() : server.port();
}

std::string RedisCluster::ViewOf(RedisServer& server) const {
  return server.Command({"CLUSTER", "NODES"});
}

RedisServer& RedisCluster::AnyRunning() {
  for (const auto& server : servers_) {
    if (server->runs()) return *server;
  }
  GiveUp("have a node that runs");
}

int RedisCluster::IndexOf(const std::string& id) const {
  const auto at = std::find(ids_.begin(), ids_.end(), id);
  return at == ids_.end() ? -1 : static_cast<int>(at - ids_.begin());
}

bool RedisCluster::Runs(const std::string& id) const {
  const int node = IndexOf(id);
  return node >= 0 && servers_[static_cast<std::size_t>(node)]->runs();
}

int RedisCluster::MasterOf(int slot) {
  for (const NodeLine& node : ParseClusterNodes(ViewOf(AnyRunning()))) {
    if (node.Owns(slot)) return IndexOf(node.id);
  }
  return -1;
}

int RedisCluster::ReplicaOf(int master) {
  for (const NodeLine& node : ParseClusterNodes(ViewOf(AnyRunning()))) {
    if (node.master_id == id(master) && Runs(node.id)) return IndexOf(node.id);
  }
  return -1;
}

bool RedisCluster::IsMaster(int node) {
  return (*this)[node].Command({"ROLE"}).starts_with("master\n");
}

bool RedisCluster::Linked(RedisServer& server) {
  const std::string info = server.Command({"INFO", "replication"});
  return Contains(info, "role:master") || Contains(info, "master_link_status:up");
}

bool RedisCluster::Agreed() {
  std::string seen;
  for (const auto& server : servers_) {
    if (!server->runs()) continue;
    if (!Contains(server->Command({"CLUSTER", "INFO"}), "cluster_state:ok")) return false;
    std::vector<std::string> lines;
    for (const NodeLine& node : ParseClusterNodes(ViewOf(*server))) {
      if (Runs(node.id)) lines.push_back(node.Summary() + "\n");
    }
    std::sort(lines.begin(), lines.end());
    std::string view;
    for (const std::string& line : lines) view += line;
    if (!seen.empty() && view != seen) return false;
    seen = view;
  }
  return true;
}

void RedisCluster::AwaitOk() {
  Await("agree", [this] {
    return Agreed() && std::all_of(servers_.begin(), servers_.end(), [this](const auto& server) {
             return !server->runs() || Linked(*server);
           });
  });
}

void RedisCluster::AwaitPromoted(int node) {
  Await("be promoted", [this, node] { return IsMaster(node); });
  AwaitOk();
}

void RedisCluster::AwaitListed(int replica) {
  for (int node = 0; node < size(); ++node) {
    Await("list a replica", [this, node, replica] {
      return (*this)[node].Command({"CLUSTER", "SLOTS"}).contains(id(replica));
    });
  }
}

// A fail-over for which the votes do not come in time ends silently: ask again.
void RedisCluster::Failover(int replica) {
  Await("fail over", [this, replica] {
    (*this)[replica].Command({"CLUSTER", "FAILOVER"});
    return Eventually([this, replica] { return IsMaster(replica); }, 6s);
  });
  AwaitOk();
}

// The link is closed after the replica stops, so that the replica cannot reconnect. The kernel's
// buffers then hold only earlier writes.
void RedisCluster::CutOff(int replica) {
  (*this)[replica].Stop();
  for (const NodeLine& node : ParseClusterNodes(ViewOf(AnyRunning()))) {
    if (node.id == id(replica)) {
      Must(IndexOf(node.master_id), {"CLIENT", "KILL", "TYPE", "replica"});
    }
  }
}

void RedisCluster::TakeOver(int replica) {
  Must(replica, {"CLUSTER", "FAILOVER", "TAKEOVER"});
  Await("take over", [this, replica] { return IsMaster(replica); });
}

std::string RedisCluster::Must(int node, const std::vector<std::string>& argv) {
  const std::string reply = (*this)[node].Command(argv);
  if (reply.starts_with("-")) GiveUp("accept " + argv[0] + " " + argv[1] + ": " + reply);
  return reply;
}

void RedisCluster::Await(const std::string& what, const Condition& condition) {
  if (!Eventually(condition, kClusterPatience)) GiveUp(what);
}

void RedisCluster::GiveUp(const std::string& what) {
  fprintf(stderr, "the cluster does not get to %s\n", what.c_str());
  for (const auto& server : servers_) {
    if (!server->runs()) continue;
    fprintf(stderr, "%s sees:\n%s%s\n", server->address().c_str(), ViewOf(*server).c_str(),
            server->Command({"CLUSTER", "INFO"}).c_str());
  }
  abort();
}

int SlotOf(std::string_view key) {
  const std::size_t open = key.find('{');
  if (open != std::string_view::npos) {
    const std::size_t close = key.find('}', open + 1);
    const bool has_tag = close != std::string_view::npos && close != open + 1;
    if (has_tag) key = key.substr(open + 1, close - open - 1);
  }
  return static_cast<int>(Crc16(key) % kClusterSlots);
}

std::string KeyIn(int slot, const std::string& prefix) {
  for (int i = 0;; ++i) {
    std::string key = prefix + std::to_string(i);
    if (SlotOf(key) == slot) return key;
  }
}

bool NodeLine::Has(const std::string& flag) const {
  return ("," + flags + ",").find("," + flag + ",") != std::string::npos;
}

bool NodeLine::Owns(int slot) const {
  return std::any_of(slots.begin(), slots.end(), [slot](const auto& range) {
    return range.first <= slot && slot <= range.second;
  });
}

std::string NodeLine::Summary() const {
  std::string summary = id + (Has("master") ? " master" : " replica of " + master_id);
  for (const auto& [first, last] : slots) {
    summary += " " + std::to_string(first) + "-" + std::to_string(last);
  }
  return summary;
}

std::vector<NodeLine> ParseClusterNodes(const std::string& text) {
  std::vector<NodeLine> nodes;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (!line.empty()) nodes.push_back(ParseLine(line));
  }
  return nodes;
}

void RedisCluster::MigrateSlot(int slot, int from, int to) {
  BeginMigration(slot, from, to);
  MoveKeys(slot, from, to);
  EndMigration(slot, from, to);
}

// The order matters: `from` must not redirect clients to a node that does not expect them.
void RedisCluster::BeginMigration(int slot, int from, int to) {
  // Otherwise `to` may take the slot with a lower epoch, and the two then point at each other.
  Await("know the same epoch", [&] { return EpochOf((*this)[from]) == EpochOf((*this)[to]); });
  Must(to, {"CLUSTER", "SETSLOT", std::to_string(slot), "IMPORTING", id(from)});
  Must(from, {"CLUSTER", "SETSLOT", std::to_string(slot), "MIGRATING", id(to)});
}

int RedisCluster::MoveKeys(int slot, int from, int to, int most) {
  int moved = 0;
  while (moved < most) {
    const std::string count = std::to_string(std::min(100, most - moved));
    const auto keys = Lines(Must(from, {"CLUSTER", "GETKEYSINSLOT", std::to_string(slot), count}));
    if (keys.empty()) break;
    Must(from, MigrateCommand((*this)[to], keys));
    moved += static_cast<int>(keys.size());
  }
  return moved;
}

std::vector<std::string> RedisCluster::MigrateCommand(RedisServer& to,
                                                      const std::vector<std::string>& keys) {
  std::vector<std::string> argv = {"MIGRATE", "127.0.0.1", std::to_string(ClusterPortOf(to)),
                                   "",        "0",         "10000"};
  if (to.setup().has_users()) {
    argv.insert(argv.end(), {"AUTH2", kTestUser, kTestPassword});
  }
  argv.emplace_back("KEYS");
  argv.insert(argv.end(), keys.begin(), keys.end());
  return argv;
}

// The new owner first: then there is no moment at which nobody owns the slot.
void RedisCluster::EndMigration(int slot, int from, int to) {
  const std::vector<std::string> command = {"CLUSTER", "SETSLOT", std::to_string(slot), "NODE",
                                            id(to)};
  Must(to, command);
  Must(from, command);
  for (int i = 0; i < size(); ++i) {
    if (i != from && i != to && (*this)[i].runs() && IsMaster(i)) Must(i, command);
  }
  AwaitOk();
}

}  // namespace holdfast::testing
