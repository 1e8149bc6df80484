// A network partition cuts a master and its holders off from the replicas, and one of those is
// promoted. The old master stays writable, so only the replica watch (F13 of
// docs/internals/failover.md) prevents a second holder. Clients that have turned the watch off use
// another database of the same servers, and must get second holders. Each round has new servers.
//
//   chaos partition SERVERS SECONDS [--seed S]
//
// Exit 0: no violation with the watch, and a second holder of each lock without it.
#include "absl/strings/match.h"
#include "chaos/suite.h"

namespace holdfast::testing {
namespace partition_run {
namespace {

constexpr std::chrono::milliseconds kTtl{1'500};
constexpr char kLag[] = "2";  // The overlap time is then 4 s.
constexpr int kMostHolds = 10'000;
constexpr int kEnoughHolds = 5;

// The servers' numbers, and those of the client hosts beside them.
constexpr int kOldSide = 0;
constexpr int kNewSide = 1;

enum class Habit {
  kKeeps,       // Extends its lock until it is lost.
  kRepeats,     // Takes its lock again and again.
  kReconnects,  // Does that with a new client each time, which has never seen a replica.
};

// Each of these has a lock of its own on the old side, for which a rival on the new side asks.
constexpr std::array kHabits = {Habit::kKeeps, Habit::kRepeats, Habit::kReconnects};

int NameFor(Habit habit) { return NameOf(Role::kCold, static_cast<int>(habit)); }

// The clients of one database, on both sides.
class Installation {
 public:
  Installation(Site& site, int database, std::vector<std::string> acknowledged_warnings)
      : site_(site), database_(database), acknowledged_(std::move(acknowledged_warnings)) {}
  ~Installation() { Stop(); }

  void StartHolders() {
    const Inside host(site_.client_host(kOldSide));
    ClientOptions first = OptionsFor(kOldSide);
    first.new_installation = true;
    NewClient(first);
    for (const Habit habit : kHabits) Start(kOldSide, NameFor(habit), habit);
  }

  void StartRivals() {
    for (const Habit habit : kHabits) Start(kNewSide, NameFor(habit), Habit::kRepeats);
  }

  bool HasHeldEachLock(int side, int times) const {
    const auto has_held = [&](Habit habit) { return holds_[side][NameFor(habit)] >= times; };
    return std::ranges::all_of(kHabits, has_held);
  }

  void Stop() {
    ledger_.Close();
    threads_.clear();
  }

  Ledger& ledger() { return ledger_; }

 private:
  ClientOptions OptionsFor(int side) const {
    const std::string url = absl::StrCat(site_.urls()[side], "/", database_);
    return {.nodes = {url},
            .max_ttl = kTtl,
            .membership = "service",
            .acknowledged_warnings = acknowledged_};
  }

  void Start(int side, int name, Habit habit) {
    threads_.emplace_back([=, this] {
      const Inside host(site_.client_host(side));
      BlockingClient client = NewImpatientClient(OptionsFor(side), kNoWait);
      while (!ledger_.over()) {
        HoldOnce(client, side, name, habit);
        if (habit == Habit::kReconnects) client = NewImpatientClient(OptionsFor(side), kNoWait);
      }
    });
  }

  // The old side uses each lease to its end, as the worst case.
  void HoldOnce(const BlockingClient& client, int side, int name, Habit habit) {
    const std::int64_t asked = BootTime();
    auto lock = client.Acquire(LockName(name),
                               {.ttl = kTtl, .wait = 500ms, .auto_extend = habit == Habit::kKeeps});
    // The clock is read first, so a lock that is still valid was valid at that time.
    std::int64_t now = BootTime();
    if (!lock.ok() || lock->valid_for() == 0s) return;
    Hold& hold = ledger_.Begin({name, side, lock->fence(), asked, now, now});
    ++holds_[side][name];
    do {
      hold.until = now;
      std::this_thread::sleep_for(20ms);
      now = BootTime();
    } while (side == kOldSide && lock->valid_for() > 0s && !ledger_.over());
    lock->Release().IgnoreError();
  }

  Site& site_;
  const int database_;
  const std::vector<std::string> acknowledged_;
  Ledger ledger_{kMostHolds};
  std::array<std::array<std::atomic<int>, kNames>, 2> holds_{};  // By side and name.
  std::vector<std::jthread> threads_;
};

class Round {
 public:
  Round(Site& site, std::mt19937_64& random) : site_(site), random_(random) {}

  bool Run() {
    if (!Replicate()) return false;
    watching_.StartHolders();
    unwatched_.StartHolders();
    if (!AwaitHolds("the first locks", kOldSide, 1) || !AwaitCopies()) return false;
    PauseUpTo(2'000);
    Partition();
    PauseUpTo(200);
    site_.Command(kNewSide, {"REPLICAOF", "NO", "ONE"});
    watching_.StartRivals();
    unwatched_.StartRivals();
    if (!AwaitHolds("locks from the new master", kNewSide, kEnoughHolds)) return false;
    watching_.Stop();
    unwatched_.Stop();
    return Judge();
  }

 private:
  static bool Await(const char* what, const std::function<bool()>& condition) {
    if (Eventually(condition)) return true;
    printf("FAILED: waited in vain for %s\n", what);
    return false;
  }

  bool AwaitHolds(const char* what, int side, int times) const {
    return Await(what, [&] {
      return watching_.HasHeldEachLock(side, times) && unwatched_.HasHeldEachLock(side, times);
    });
  }

  void PauseUpTo(int most_ms) { std::this_thread::sleep_for(1ms * (random_() % most_ms)); }

  // With clocks that differ, a replica would expire its copies of the locks early or late.
  bool Replicate() {
    const std::string address = site_.network().host(kOldSide).address();
    const std::string port = std::to_string(site_.node(kOldSide).port());
    for (int server = 0; server < site_.size(); ++server) {
      site_.clock(server).Set(0);
      site_.Command(server, {"CONFIG", "SET", "min-replicas-max-lag", kLag});
      if (server != kOldSide) site_.Command(server, {"REPLICAOF", address, port});
    }
    return AwaitCopies();
  }

  // WAIT counts only the writes of its own connection.
  bool AwaitCopies() {
    return Await("the replicas", [this] {
      const std::string replicas = std::to_string(site_.size() - 1);
      site_.Command(kOldSide, {"INCR", "writes"});
      return site_.Command(kOldSide, {"WAIT", replicas, "100"}) == replicas;
    });
  }

  void Partition() {
    std::vector<int> new_side = {site_.ClientHost(kNewSide)};
    for (int server = kNewSide; server < site_.size(); ++server) new_side.push_back(server);
    for (const int near : {kOldSide, site_.ClientHost(kOldSide)}) {
      for (const int far : new_side) {
        site_.network().way(near, far).cut = true;
        site_.network().way(far, near).cut = true;
      }
    }
  }

  bool Judge() {
    const std::vector<std::string> violations = Violations(watching_.ledger());
    for (const std::string& violation : violations) printf("FAILED: %s\n", violation.c_str());
    const int doubled = DoubledLocks(Violations(unwatched_.ledger()));
    printf(
        "with the watch: %d holds, %zu violations; without it: %d holds, %d of %zu locks doubled\n",
        watching_.ledger().size(), violations.size(), unwatched_.ledger().size(), doubled,
        kHabits.size());
    const bool proves_something = doubled == std::ssize(kHabits);
    if (!proves_something) puts("FAILED: a lock was safe without the watch, which proves nothing");
    return violations.empty() && proves_something;
  }

  static int DoubledLocks(const std::vector<std::string>& violations) {
    const std::string all = absl::StrJoin(violations, "\n");
    const auto is_doubled = [&all](Habit habit) {
      return absl::StrContains(all, absl::StrCat("name ", NameFor(habit), ": two holders"));
    };
    return static_cast<int>(std::ranges::count_if(kHabits, is_doubled));
  }

  Site& site_;
  std::mt19937_64& random_;
  Installation watching_{site_, 0, {}};
  Installation unwatched_{site_, 1, {"lost-replicas"}};
};

}  // namespace
}  // namespace partition_run

int RunPartition(const RunOptions& options) {
  std::string why = LeaveNetwork();
  if (!why.empty()) return SkipRun(why);
  std::mt19937_64 random(options.seed);
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(options.seconds);
  do {
    Site site(options.servers, random(), why, /*client_hosts=*/2);
    if (!why.empty()) return SkipRun(why);
    if (!partition_run::Round(site, random).Run()) return EXIT_FAILURE;
  } while (std::chrono::steady_clock::now() < end);
  return EXIT_SUCCESS;
}

}  // namespace holdfast::testing
