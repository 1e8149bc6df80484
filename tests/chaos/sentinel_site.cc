#include "chaos/sentinel_site.h"

#include "chaos/suite.h"
#include "support/sentinel_servers.h"

namespace holdfast::testing {
namespace {

// Each host has a network of its own, so these ports are free.
constexpr char kDataPort[] = "6379";
constexpr char kSentinelPort[] = "26379";

constexpr std::size_t kLogLinesShown = 25;

int Occurrences(const std::string& text, const std::string& part) {
  int count = 0;
  for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

}  // namespace

SentinelSite::SentinelSite(const SentinelSettings& settings, std::uint64_t seed, std::string& why)
    : network_(kHosts, seed, why) {
  if (!why.empty()) return;
  for (int i = 0; i < kFirstClient; ++i) {
    std::ofstream(File(i, "conf")) << Configuration(i, settings);
    Start(i);
  }
  const Inside inside(host(0));  // For its loopback device; clients use the socket.
  store_ = std::make_unique<RedisServer>(
      ServerSetup{.durability = Durability::kNone, .unix_socket = true});
}

SentinelSite::~SentinelSite() {
  for (int i = 0; i < kFirstClient; ++i) Kill(i);
}

std::string SentinelSite::File(int host, const char* kind) const {
  return dir_.File(absl::StrCat(host, ".", kind));
}

std::string SentinelSite::Configuration(int number, const SentinelSettings& settings) const {
  const std::string common = absl::StrCat("protected-mode no\ndir ", dir_.path(), "\nunixsocket ",
                                          File(number, "socket"), "\n");
  const std::string master = absl::StrCat(host(0).address(), " ", kDataPort);
  if (number < kServers) {
    return absl::StrCat(
        common, "port ", kDataPort, "\nsave \"\"\ndbfilename ", number, ".rdb\n",
        "repl-diskless-sync-delay 0\n",
        settings.needs_replica ? "min-replicas-to-write 1\nmin-replicas-max-lag 2\n" : "",
        number == 0 ? "" : "replicaof " + master + "\n");
  }
  // After a split vote, Sentinels wait for twice the failover-timeout, whose default is 3 min.
  return absl::StrCat(common, "port ", kSentinelPort, "\nsentinel monitor ", kGroupName, " ",
                      master, " 2\nsentinel down-after-milliseconds ", kGroupName, " ",
                      std::chrono::milliseconds(settings.down_after).count(),
                      "\nsentinel failover-timeout ", kGroupName, " 5000\n");
}

SentinelGroup SentinelSite::group() const {
  SentinelGroup group = {.name = kGroupName};
  for (int i = kFirstSentinel; i < kFirstClient; ++i) group.sentinels.push_back(UrlOf(i));
  return group;
}

std::string SentinelSite::UrlOf(int sentinel) const {
  return "redis://" + host(sentinel).address() + ":" + kSentinelPort;
}

std::optional<int> SentinelSite::ServerAt(const std::string& address) const {
  for (int i = 0; i < kServers; ++i) {
    if (address == host(i).address() + ":" + kDataPort) return i;
  }
  return std::nullopt;
}

std::string SentinelSite::Command(int host, const std::vector<std::string>& argv) const {
  return RedisConnection(File(host, "socket")).Command(argv);
}

bool SentinelSite::BeginFailOver(int sentinel) const {
  return Command(sentinel, {"SENTINEL", "FAILOVER", kGroupName}) == "OK";
}

std::optional<int> SentinelSite::MasterNamedBy(int sentinel) const {
  const auto lines = Lines(Command(sentinel, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", kGroupName}));
  return lines.size() == 2 ? ServerAt(lines[0] + ":" + lines[1]) : std::nullopt;
}

// Further flags show that a server is down, or that a fail-over is in progress. Valkey keeps
// the flag master_down of other Sentinels after a fail-over.
bool SentinelSite::IsReady(int sentinel) const {
  const auto count = [&](const char* subcommand, const char* part) {
    return Occurrences(Command(sentinel, {"SENTINEL", subcommand, kGroupName}), part);
  };
  return count("MASTER", "\nflags\nmaster\n") == 1 &&
         count("REPLICAS", "\nflags\nslave\n") == kServers - 1 &&
         // A Sentinel that has missed a demotion would undo that server's next promotion.
         count("REPLICAS", "\nrole-reported\nslave\n") == kServers - 1 &&
         count("SENTINELS", "\nflags\nsentinel") == kFirstClient - kFirstSentinel - 1 &&
         count("SENTINELS", "disconnected") == 0;
}

std::optional<int> SentinelSite::HealthyMaster() const {
  const std::optional<int> master = MasterNamedBy(kFirstSentinel);
  if (!master) return std::nullopt;
  const std::string info = Command(*master, {"INFO", "replication"});
  const int heard = Occurrences(info, ",lag=0\r") + Occurrences(info, ",lag=1\r");
  const int online = Occurrences(info, ",state=online,");
  if (heard != kServers - 1 || online != kServers - 1) return std::nullopt;
  for (int i = kFirstSentinel; i < kFirstClient; ++i) {
    if (MasterNamedBy(i) != master || !IsReady(i)) return std::nullopt;
  }
  return master;
}

void SentinelSite::Start(int number) {
  std::vector<std::string> argv = {ServerProgram(), File(number, "conf")};
  if (number >= kFirstSentinel) argv.emplace_back("--sentinel");
  const Fd log(open(File(number, "log").c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  const Inside inside(host(number));
  pids_[number] = Spawn(argv, {.out = log.get(), .err = log.get()});
  // If permitted, the server gets priority over its clients, as if it had its own machine.
  setpriority(PRIO_PROCESS, static_cast<id_t>(pids_[number]), -10);
}

void SentinelSite::Kill(int host) {
  if (pids_[host] == 0) return;
  kill(pids_[host], SIGKILL);
  waitpid(pids_[host], nullptr, 0);
  pids_[host] = 0;
}

void SentinelSite::Freeze(int host) {
  if (pids_[host] == 0) return;
  kill(pids_[host], SIGSTOP);
  waitpid(pids_[host], nullptr, WUNTRACED);
}

void SentinelSite::Resume(int host) {
  if (pids_[host] != 0) kill(pids_[host], SIGCONT);
}

void SentinelSite::Cut(const std::set<int>& side) {
  for (int from = 0; from < kHosts; ++from) {
    for (int to = 0; to < kHosts; ++to) {
      network_.way(from, to).cut = side.contains(from) != side.contains(to);
    }
  }
}

void SentinelSite::PrintLogs() const {
  for (int i = 0; i < kFirstClient; ++i) {
    std::ifstream log(File(i, "log"));
    const auto lines = Lines({std::istreambuf_iterator<char>(log), {}});
    printf("log of the %s on %s:\n", i < kServers ? "server" : "Sentinel",
           host(i).address().c_str());
    for (auto at = lines.size() - std::min(lines.size(), kLogLinesShown); at < lines.size(); ++at) {
      printf("  %s\n", lines[at].c_str());
    }
  }
}

}  // namespace holdfast::testing
