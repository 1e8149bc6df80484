// A Sentinel group on a private network. Each data server and each Sentinel has its own host.
#ifndef HOLDFAST_TESTS_CHAOS_SENTINEL_SITE_H_
#define HOLDFAST_TESTS_CHAOS_SENTINEL_SITE_H_

#include "chaos/network.h"
#include "holdfast/sentinel.h"
#include "support/redis_server.h"

namespace holdfast::testing {

struct SentinelSettings {
  // Whether the servers have min-replicas-to-write 1 and min-replicas-max-lag 2, instead of the
  // defaults of Redis.
  bool needs_replica;
  std::chrono::seconds down_after;
  std::chrono::seconds max_ttl;
};

// Use a SentinelSite on the main thread only.
class SentinelSite {
 public:
  // The hosts are numbered: first those of data servers, then of Sentinels, then of clients.
  static constexpr int kServers = 3;
  static constexpr int kFirstSentinel = kServers;
  static constexpr int kFirstClient = kFirstSentinel + 3;
  static constexpr int kHosts = kFirstClient + 4;

  // Starts all servers, with server 0 as the master. Call LeaveNetwork first. If this machine
  // cannot set up the site, `why` gets the reason.
  SentinelSite(const SentinelSettings& settings, std::uint64_t seed, std::string& why);
  ~SentinelSite();

  SentinelGroup group() const;
  const NetworkNamespace& host(int host) const { return network_.host(host); }
  std::string UrlOf(int sentinel) const;
  std::string store() const { return store_->socket_path(); }

  // Returns the data server with this host:port, if there is one.
  std::optional<int> ServerAt(const std::string& address) const;

  // Commands go through a unix socket, so no cut affects them.
  std::string Command(int host, const std::vector<std::string>& argv) const;
  bool Writes(int server) const { return Command(server, {"DEL", "nothing"}) == "0"; }
  bool BeginFailOver(int sentinel) const;
  std::optional<int> MasterNamedBy(int sentinel) const;

  // Returns the master if all others follow it, and all Sentinels are ready for a fail-over.
  std::optional<int> HealthyMaster() const;

  // A server starts from its configuration file, which the Sentinels make it rewrite.
  void Start(int host);
  void Kill(int host);
  void Freeze(int host);
  void Resume(int host);

  // Silently drops all packets between the hosts of `side` and the others. Ends an earlier cut.
  void Cut(const std::set<int>& side);

  // Prints the end of each server's log.
  void PrintLogs() const;

 private:
  std::string File(int host, const char* kind) const;
  std::string Configuration(int host, const SentinelSettings& settings) const;
  bool IsReady(int sentinel) const;

  Network network_;
  TempDir dir_{TempDir::InMemory()};
  std::array<pid_t, kFirstClient> pids_ = {};  // 0: not running.
  std::unique_ptr<RedisServer> store_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_SENTINEL_SITE_H_
