// Logins change every 2 s, the old ones are withdrawn, and all connections are cut. No holder may
// lose its lock, and no waiter its position in the queue. One set of servers has passwords, and a
// second set has client certificates, from a new authority each time.
//
// A node skips a waiter that has no connection when its turn comes. The run counts these cases, and
// demands that the waiter is still first in the queue afterwards.
//
//   chaos logins NODES SECONDS
//
// Exit 0: no violation.
#include "chaos/suite.h"
#include "support/certificates.h"

namespace holdfast::testing {
namespace logins_run {
namespace {

using Clock = std::chrono::steady_clock;

constexpr auto kRotation = 2s;
// On a busy machine, the TLS handshakes after one cut can take two seconds.
constexpr auto kTtl = 5s;
// Waits begin at least so far apart. Their order is that of the nodes' clocks, which a client knows
// only to within a round trip.
constexpr auto kHold = 400ms;
constexpr int kClients = 4;
constexpr int kHandOversPerMinute = 30;

// The clients of one set of servers.
struct Team {
  std::vector<BlockingClient> clients;
  std::atomic<int> phase = 0;  // Rises at each cut and after it, so it is odd while they reconnect.
};

// The clients take one lock in turn. A holder releases only when all others are in the queue.
class Circle {
 public:
  // A holder keeps the lock for `hold`, or until Finish().
  Circle(std::string name, const Team& team, std::chrono::milliseconds hold)
      : name_(std::move(name)), team_(team), hold_(hold) {
    for (int i = 0; i < kClients; ++i) {
      threads_.emplace_back([this, i] {
        while (TakeTurn(i)) {
        }
      });
      if (!Eventually([&] { return grants_ > 0 && HasQueued(i); })) Fail(i, "did not start");
    }
    started_ = true;
  }

  int hand_overs() const { return grants_ - 1; }

  // Serves those that still wait. Returns whether there was no violation.
  bool Finish() {
    const int during_run = hand_overs();
    ending_ = true;
    threads_.clear();
    printf(
        "%s: %d violations; %d hand-overs, and %d at the end; %d during a reconnection, of which "
        "%d skipped a waiter; at least %d ms of a lease were left\n",
        name_.c_str(), violations_.load(), during_run, hand_overs() - during_run, disturbed_,
        skips_, least_left_ms_.load());
    return violations_ == 0;
  }

 private:
  bool HasQueued(int count) const {
    const auto found = team_.clients.front().Inspect(name_);
    return found.ok() && std::ranges::all_of(found->nodes, [count](const NodeView& node) {
             return node.queue_length >= count;
           });
  }

  // Returns whether the client is to queue again.
  bool TakeTurn(int client) {
    OnWaiting(client);
    auto lock = team_.clients[client].Acquire(
        name_,
        {.ttl = kTtl, .wait = hold_ + 2 * kPatience, .gives_way = false, .auto_extend = true});
    if (!lock.ok()) {
      Fail(client, "got no lock: " + lock.status().ToString());
      return false;
    }
    OnGranted(client);
    Hold(*lock);
    const bool again = !ending_;
    released_in_ = team_.phase.load();
    held_ = false;
    const absl::Status released = lock->Release();
    if (IsLost(released)) Fail(client, "has lost its lock: " + std::string(released.message()));
    return again;
  }

  void OnWaiting(int client) {
    const std::lock_guard guard(mutex_);
    waiting_.push_back(client);
  }

  void OnGranted(int client) {
    const std::lock_guard guard(mutex_);
    if (held_.exchange(true)) Fail(client, "is a second holder");
    const bool disturbed = released_in_ % 2 == 1 || released_in_ != team_.phase;
    const bool overtakes = waiting_.front() != client;
    disturbed_ += disturbed;
    skips_ += disturbed && overtakes;
    if (overtakes && !disturbed) {
      Fail(client, absl::StrCat("has overtaken client ", waiting_.front()));
    }
    std::erase(waiting_, client);
    ++grants_;
  }

  void Hold(const BlockingLock& lock) {
    const Clock::time_point end = Clock::now() + hold_;
    const auto is_due = [&] { return started_ && Clock::now() >= end && HasQueued(kClients - 1); };
    while (!ending_ && !lock.lost().stop_requested() && !is_due()) {
      least_left_ms_ = std::min(least_left_ms_.load(), static_cast<int>(lock.valid_for() / 1ms));
      std::this_thread::sleep_for(20ms);
    }
  }

  void Fail(int client, const std::string& what) {
    ++violations_;
    printf("FAILED: %s, after %d grants: client %d %s\n", name_.c_str(), grants_.load(), client,
           what.c_str());
  }

  const std::string name_;
  const Team& team_;
  const std::chrono::milliseconds hold_;
  std::atomic<bool> started_ = false, ending_ = false, held_ = false;
  std::atomic<int> released_in_ = 0;  // The team's phase at the last release.
  std::atomic<int> grants_ = 0, violations_ = 0;
  std::atomic<int> least_left_ms_ = kTtl / 1ms;
  std::mutex mutex_;  // For the next three.
  std::deque<int> waiting_;
  int disturbed_ = 0;
  int skips_ = 0;
  std::vector<std::jthread> threads_;
};

void Require(RedisServer& server, const std::vector<std::string>& command) {
  const std::string reply = server.Command(command);
  if (reply == "OK") return;
  printf("FAILED: %s: %s\n", command.front().c_str(), reply.c_str());
  exit(1);
}

// Servers with one kind of login. One lock is held throughout, and another one changes hands.
class Scene {
 public:
  Scene(int nodes, bool certificates)
      : certificates_(certificates), name_(certificates ? "certificates" : "passwords") {
    WriteFiles();
    ServerSetup setup = {.acl_users = {"app on >password0 ~* &* +@all"}};
    if (certificates) {
      setup = {.tls_certificate_file = dir_.File("server.crt"),
               .tls_key_file = dir_.File("server.key"),
               .tls_ca_file = dir_.File("ca0"),
               .tls_client_auth = true};
      options_.tls = {.ca_file = dir_.File("ca"),
                      .certificate_file = dir_.File("client.crt"),
                      .key_file = dir_.File("client.key")};
    } else {
      options_.credentials = PasswordFromFile(dir_.File("password"));
    }
    for (const auto& server : servers_.emplace(nodes, setup)) {
      options_.nodes.push_back(certificates ? server->tls_url() : server->url("app:unused@"));
    }
    for (int i = 0; i < kClients; ++i) {
      team_.clients.emplace_back(NewImpatientClient(options_));
    }
    held_.emplace(name_ + "/held", team_, 24h);
    busy_.emplace(name_ + "/busy", team_, kHold);
    AwaitSubscriptions();
  }

  int hand_overs() const { return busy_->hand_overs(); }

  // Every other password reaches the servers before it reaches the file.
  void Rotate() {
    const std::string withdrawn = absl::StrCat("<password", generation_++);
    if (generation_ % 2 == 1 && !certificates_) AcceptNewLogin();
    WriteFiles();
    AcceptNewLogin();
    ++team_.phase;
    for (const auto& server : *servers_) {
      if (!certificates_) Require(*server, {"ACL", "SETUSER", "app", withdrawn});
      cut_ +=
          std::stoi(server->Command({"CLIENT", "KILL", "USER", certificates_ ? "default" : "app"}));
    }
    const Clock::time_point began = Clock::now();
    AwaitSubscriptions();
    longest_return_ = std::max(longest_return_, Clock::now() - began);
    ++team_.phase;
  }

  bool Finish() {
    printf("%s: %d rotations have cut %d connections; all clients were back within %d ms\n",
           name_.c_str(), generation_, cut_, static_cast<int>(longest_return_ / 1ms));
    const bool held = held_->Finish(), busy = busy_->Finish();
    return held && busy && RefusesFirstLogin();
  }

 private:
  void AwaitSubscriptions() {
    for (const auto& server : *servers_) {
      const auto has_all = [&] {
        const std::string channels = server->Command({"PUBSUB", "CHANNELS", "holdfast:to:*"});
        return std::ranges::count(channels, ':') == 2 * std::ssize(team_.clients);
      };
      if (Eventually(has_all)) continue;
      printf("FAILED: %s: the clients do not subscribe\n", name_.c_str());
      exit(1);
    }
  }

  void WriteFiles() {
    dir_.Write("password", absl::StrCat("password", generation_, "\n"));
    if (!certificates_) return;
    const CertificateAuthority authority;
    authority.WriteTo(dir_, absl::StrCat("ca", generation_));
    authority.WriteTo(dir_, "ca");
    for (const std::string owner : {"server", "client"}) {
      const Certificate made = authority.Issue({.ips = {"127.0.0.1"}});
      dir_.Write(owner + ".crt", made.certificate);
      dir_.Write(owner + ".key", made.key);
      if (generation_ == 0) first_ = made;
    }
  }

  // With a new file of authorities, a server also reads its own certificate again.
  void AcceptNewLogin() {
    const std::string number = std::to_string(generation_);
    for (const auto& server : *servers_) {
      if (certificates_) {
        Require(*server, {"CONFIG", "SET", "tls-ca-cert-file", dir_.File("ca" + number)});
      } else {
        Require(*server, {"ACL", "SETUSER", "app", ">password" + number});
      }
    }
  }

  // Shows that the run has tested something.
  bool RefusesFirstLogin() {
    ClientOptions options = options_;
    options.tls = {
        .ca_file = options_.tls.ca_file, .certificate = first_.certificate, .key = first_.key};
    options.credentials =
        certificates_ ? nullptr : PasswordFromFile(dir_.Write("first", "password0"));
    if (!NewImpatientClient(options, kNoWait).Acquire("other").ok()) return true;
    printf("FAILED: %s: the first login still works\n", name_.c_str());
    return false;
  }

  const bool certificates_;
  const std::string name_;
  const TempDir dir_{TempDir::InMemory()};
  Certificate first_;  // The client's.
  int generation_ = 0;
  int cut_ = 0;
  Clock::duration longest_return_{0};
  ClientOptions options_;
  std::optional<Nodes> servers_;
  Team team_;
  std::optional<Circle> held_, busy_;
};

bool Run(const RunOptions& options) {
  std::array<Scene, 2> scenes = {Scene(options.servers, false), Scene(options.servers, true)};
  const auto hand_overs = [&] { return std::min(scenes[0].hand_overs(), scenes[1].hand_overs()); };
  const std::int64_t start = BootTime();
  while (GoesOn(start, hand_overs(), kHandOversPerMinute, options)) {
    const Clock::time_point next = Clock::now() + kRotation;
    for (Scene& scene : scenes) scene.Rotate();
    // A machine that cannot keep the pace must still leave time for a renewal.
    std::this_thread::sleep_until(std::max(next, Clock::now() + 500ms));
  }
  bool good = DidEnough("hand-overs", hand_overs(), kHandOversPerMinute, options);
  for (Scene& scene : scenes) good = scene.Finish() && good;
  return good;
}

}  // namespace
}  // namespace logins_run

int RunLogins(const RunOptions& options) { return logins_run::Run(options) ? 0 : 1; }

}  // namespace holdfast::testing
