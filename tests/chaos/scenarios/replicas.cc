// A master is cut off from its replicas, with some clients on its side, and a replica is promoted.
// The servers keep rule F1 of docs/internals/failover.md, so no lock may have two holders. Each
// round has new servers and one fail-over.
//
//   chaos replicas SERVERS SECONDS [--seed S]
//
// Exit 0: no violation.
#include "chaos/suite.h"
#include "support/proxy.h"

namespace holdfast::testing {
namespace replicas_run {
namespace {

using Clock = std::chrono::steady_clock;

// Shorter than the 2 to 4 s for which the old master goes on writing.
constexpr std::chrono::milliseconds kTtl{1'500};
constexpr char kLag[] = "2";

struct Worker {
  std::string name;
  std::string lock;
  bool stays = false;  // Connects to the old master, instead of the address that follows.
  bool keeps = false;  // Extends its lock until it is lost.
  std::atomic<int> holds = 0;
};

// A time in which a worker believed that it held its lock.
struct Belief {
  const Worker* worker;
  Clock::time_point from;
  Clock::time_point until;
};

bool Shows(RedisServer& server, const std::string& text) {
  return server.Command({"INFO", "replication"}).find(text) != std::string::npos;
}

class Round {
 public:
  Round(int servers, std::mt19937_64& random)
      : random_(random),
        min_replicas_(servers / 2),
        servers_(servers, {.durability = Durability::kNone,
                           .unix_socket = true,
                           .more = {"--min-replicas-to-write", std::to_string(min_replicas_),
                                    "--min-replicas-max-lag", kLag}}) {}

  bool Run() {
    if (!Replicate()) return false;
    // `keeper` follows the address, and must not extend where `rival` cannot see it (F3). `stayer`
    // goes on with the old master, so `mover` must wait for its last lease (F2).
    Worker keeper{.name = "keeper", .lock = "kept", .keeps = true};
    Worker rival{.name = "rival", .lock = "kept", .stays = true};
    Worker stayer{.name = "stayer", .lock = "contended", .stays = true};
    Worker mover{.name = "mover", .lock = "contended"};
    Start(keeper);
    bool ran = Await("a first lock", [&] { return keeper.holds > 0; });
    for (Worker* worker : {&rival, &stayer, &mover}) Start(*worker);
    ran = ran && FailOver();
    const int stayer_before = stayer.holds + rival.holds;
    ran = ran && Await("the end of the old master's writes", [&] {
            return servers_[0].Command({"DEL", "nothing"}).starts_with("-NOREPLICAS");
          });
    const int mover_before = mover.holds;
    ran = ran && Await("locks from the new master", [&] { return mover.holds > mover_before + 3; });
    ending_ = true;
    for (std::thread& thread : threads_) thread.join();
    printf("%zu holds, %d of them from the old master after the fail-over\n", beliefs_.size(),
           stayer.holds + rival.holds - stayer_before);
    return Judge() && ran;
  }

 private:
  static bool Await(const char* what, const std::function<bool()>& condition) {
    if (Eventually(condition)) return true;
    printf("FAILED: waited in vain for %s\n", what);
    return false;
  }

  void PauseUpTo(int most_ms) { std::this_thread::sleep_for(1ms * (random_() % most_ms)); }

  bool LeadAddressTo(const RedisServer& server) const {
    const std::string next = dir_.File("next");
    return symlink(server.socket_path().c_str(), next.c_str()) == 0 &&
           rename(next.c_str(), dir_.File("master").c_str()) == 0;
  }

  // Fewer than min-replicas-to-write replicas reach the master directly, and so stay with it.
  bool Replicate() {
    leaving_ = servers_.size() - 1 - random_() % min_replicas_;
    leaving_ = std::max<std::size_t>(leaving_, min_replicas_ + 1);
    for (std::size_t i = 1; i < servers_.size(); ++i) {
      const auto port = i <= leaving_ ? link_.port() : servers_[0].port();
      servers_[i].Command({"REPLICAOF", "127.0.0.1", std::to_string(port)});
    }
    const std::string all = "min_slaves_good_slaves:" + std::to_string(servers_.size() - 1);
    return Await("the replicas", [&] { return Shows(servers_[0], all); }) &&
           LeadAddressTo(servers_[0]);
  }

  bool FailOver() {
    const bool replicated = Await("the lock on the replicas", [&] {
      return servers_.CountWith("lock:kept") == static_cast<int>(servers_.size());
    });
    PauseUpTo(1'000);
    link_.Freeze();
    PauseUpTo(200);
    RedisServer& next = servers_[1 + random_() % leaving_];
    // Only the guard knows the old master's longer lag then (F4).
    if (random_() % 2 == 0) next.Command({"CONFIG", "SET", "min-replicas-max-lag", "1"});
    next.Command({"REPLICAOF", "NO", "ONE"});
    for (std::size_t i = 1; i <= leaving_; ++i) {
      if (&servers_[i] == &next) continue;
      servers_[i].Command({"REPLICAOF", "127.0.0.1", std::to_string(next.port())});
    }
    const bool writes =
        Await("the new master", [&] { return next.Command({"DEL", "nothing"}) == "0"; });
    const bool led = LeadAddressTo(next);
    cut_ = true;
    servers_[0].Command({"CLIENT", "KILL", "TYPE", "normal"});
    return replicated && writes && led;
  }

  void Start(Worker& worker) {
    const std::string url = worker.stays ? servers_[0].url() : "unix://" + dir_.File("master");
    ClientOptions options = {.nodes = {url}, .max_ttl = kTtl};
    options.membership = "group";
    options.new_installation = threads_.empty();
    threads_.emplace_back([this, &worker, options] {
      const BlockingClient client = NewImpatientClient(options, kNoWait);
      while (!ending_) {
        Hold(client, worker);
        std::this_thread::sleep_for(5ms);
      }
    });
  }

  void Hold(const BlockingClient& client, Worker& worker) {
    auto lock = client.Acquire(worker.lock, {.ttl = kTtl, .auto_extend = worker.keeps});
    if (!lock.ok()) return;
    Belief belief = {&worker, Clock::now(), {}};
    ++worker.holds;
    // A lease from a master that is cut off is used to its end, as the worst case.
    const bool long_hold = worker.keeps || (worker.stays && cut_);
    do {
      const Clock::time_point now = Clock::now();
      belief.until = std::max(belief.until, now + lock->valid_for());
      std::this_thread::sleep_for(20ms);
    } while (long_hold && !ending_ && Clock::now() < belief.until);
    belief.until = std::min(belief.until, Clock::now());
    lock->Release().IgnoreError();
    const std::lock_guard guard(mutex_);
    beliefs_.push_back(belief);
  }

  bool Judge() const {
    bool good = true;
    for (const Belief& a : beliefs_) {
      const auto begins_within = [&a](const Belief& b) {
        return b.worker != a.worker && b.worker->lock == a.worker->lock && b.from < b.until &&
               a.from <= b.from && b.from < a.until;
      };
      const auto second = std::find_if(beliefs_.begin(), beliefs_.end(), begins_within);
      if (second == beliefs_.end()) continue;
      printf("FAILED: %s got the lock \"%s\" with %.3f s of %s's lease left\n",
             second->worker->name.c_str(), a.worker->lock.c_str(),
             std::chrono::duration<double>(a.until - second->from).count(), a.worker->name.c_str());
      good = false;
    }
    return good;
  }

  std::mt19937_64& random_;
  const int min_replicas_;
  Nodes servers_;  // The first one is the old master.
  Proxy link_{servers_[0].port()};
  std::size_t leaving_ = 0;  // The replicas 1 to this one are cut off from the old master.
  TempDir dir_;
  std::vector<std::thread> threads_;
  std::atomic<bool> cut_ = false;
  std::atomic<bool> ending_ = false;
  std::mutex mutex_;
  std::vector<Belief> beliefs_;
};

}  // namespace
}  // namespace replicas_run

int RunReplicas(const RunOptions& options) {
  std::mt19937_64 random(options.seed);
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(options.seconds);
  do {
    if (!replicas_run::Round(options.servers, random).Run()) return 1;
  } while (std::chrono::steady_clock::now() < end);
  return 0;
}

}  // namespace holdfast::testing
