#include "chaos/worker.h"

#include <sys/prctl.h>

#include "chaos/suite.h"

namespace holdfast::testing {
namespace {

constexpr std::chrono::milliseconds kWait{1'000};
constexpr std::int64_t kWaitNs = std::chrono::nanoseconds(kWait).count();

// How long Role::kSlow holds a lock at most, in ms. A long hold outlasts a rolling restart.
constexpr std::uint64_t kSlowHold = 2'000;
constexpr std::uint64_t kLongHold = 15'000;

class Worker {
 public:
  Worker(Role role, int number, const Shift& shift, Ledger& ledger)
      : role_(role),
        number_(number),
        name_(NameOf(role, number)),
        options_(shift.options),
        client_(NewImpatientClient(shift.options, kNoWait)),
        store_(shift.store.empty() ? nullptr : std::make_unique<Store>(shift.store)),
        random_(shift.seed + number * kRoles + static_cast<int>(role)),
        ledger_(ledger),
        outcomes_(ledger.outcomes(role)) {
    if (shift.breaks && role == Role::kSlow) breaker_ = NewImpatientClient(shift.options, kNoWait);
  }

  bool Run() {
    while (!ledger_.over()) {
      if (role_ == Role::kCold && !BeNew()) return false;
      const std::int64_t asked = BootTime();
      const AcquireOptions options = NextOptions();
      auto lock = client_.Acquire(LockName(name_), options);
      ledger_.NoteLateness(BootTime() - asked - kWaitNs);
      if (lock.ok()) {
        if (!Use(*lock, asked, options.auto_extend)) return false;
      } else if (!Refused(lock.status())) {
        return false;
      }
    }
    return AddStats();
  }

 private:
  // Starts over with a client that has seen no tokens, and with another name.
  bool BeNew() {
    Pause(600);
    name_ = NameOf(role_, static_cast<int>(random_() % kColdNames));
    const bool counted = AddStats();
    client_ = NewImpatientClient(options_, kNoWait);
    return counted;
  }

  void Pause(std::uint64_t longest_ms) {
    const std::int64_t end = BootTime() + NanosecondsUpTo(longest_ms);
    while (BootTime() < end && !ledger_.over()) Yield();
  }

  std::int64_t NanosecondsUpTo(std::uint64_t ms) {
    return static_cast<std::int64_t>(random_() % (ms * 1'000'000));
  }

  // A holder that extends its lock soon learns of a loss. Other holders continue until the ttl
  // ends.
  AcquireOptions NextOptions() {
    const std::chrono::milliseconds ttl = options_.max_ttl;
    if (role_ == Role::kCold) {
      return {.ttl = ttl / (1 + random_() % 8),
              .wait = kWait,
              .retry_delay = 50ms,
              .retry_jitter = 40ms,
              .auto_extend = false};
    }
    if (role_ == Role::kSlow) {
      return {.ttl = ttl,
              .wait = kWait,
              .retry_delay = 50ms,
              .retry_jitter = 40ms,
              .auto_extend = random_() % 2 == 0};
    }
    return {
        .ttl = ttl, .wait = kWait, .retry_delay = 40ms, .retry_jitter = 35ms, .auto_extend = false};
  }

  bool Use(BlockingLock& lock, std::int64_t asked, bool extended) {
    const std::int64_t now = BootTime();
    const Hold hold = {name_, number_, lock.fence(), asked, now, now};
    Hold& entry = ledger_.Begin(hold);
    std::int64_t& until = entry.until;
    Counter& counter = ledger_.counter(name_);
    const std::int64_t seen = counter.value;
    Stay(lock, until, extended && random_() % 4 == 0 ? kLongHold : kSlowHold);
    if (extended && breaker_ && random_() % 2 == 0 && Break(lock, entry)) {
      while (Holds(lock, until) && !ledger_.over()) Yield();
      Leave(lock);
      return PutLate(hold);
    }
    if (lock.valid_for() > 0s) {
      counter.Raise(seen);
      if (!Holds(lock, until)) ++counter.late_writes;
    }
    if (!PutSometimes(lock, hold, until)) return false;
    Leave(lock);
    return PutLate(hold);
  }

  // Breaks the lock through another client, so the holder's client has to find out by itself.
  // Returns false if nothing was sent.
  bool Break(const BlockingLock& lock, Hold& entry) {
    const auto plan = breaker_->PrepareBreak(lock.name());
    // Since the lock is still valid, the plan has seen no later holder.
    const bool ours =
        plan.ok() && plan->lock.state == LockVerdict::State::kHeld && Holds(lock, entry.until);
    if (!ours) return false;
    entry.breach = {.begun = BootTime(), .ttl = std::chrono::nanoseconds(options_.max_ttl).count()};
    if (breaker_->Break(*plan).ok()) entry.breach.done = BootTime();
    return true;
  }

  // A holder that leaves without a release tells no node its token.
  void Leave(BlockingLock& lock) {
    if (role_ == Role::kCold && random_() % 2 == 0) {
      lock.Detach();
    } else if (IsLost(lock.Release())) {
      ++outcomes_.lost;
    }
  }

  void Stay(const BlockingLock& lock, std::int64_t& until, std::uint64_t slow_ms) {
    if (role_ == Role::kOwn || role_ == Role::kHot) return std::this_thread::yield();
    const std::int64_t end = BootTime() + NanosecondsUpTo(role_ == Role::kSlow ? slow_ms : 50);
    while (BootTime() < end && Holds(lock, until) && !ledger_.over()) Yield();
  }

  // The clock is read first, so a lock that is still valid was valid at that time.
  static bool Holds(const BlockingLock& lock, std::int64_t& until) {
    const std::int64_t now = BootTime();
    if (lock.valid_for() == 0s) return false;
    until = now;
    return true;
  }

  bool PutSometimes(const BlockingLock& lock, const Hold& hold, std::int64_t& until) {
    if (store_ == nullptr || (role_ == Role::kOwn && random_() % 8 != 0)) return true;
    return store_->Put(hold, [&] { return Holds(lock, until); }, ledger_);
  }

  // Writes like a holder that is unaware of its expiry, so the store must detect a stale token.
  bool PutLate(const Hold& hold) {
    if (store_ == nullptr || role_ == Role::kOwn || random_() % 4 != 0) return true;
    Pause(50);
    return store_->Put(hold, [] { return false; }, ledger_);
  }

  bool Refused(const absl::Status& status) {
    ++outcomes_.refused;
    if (IsHeldByOther(status) || IsUndecided(status) || IsNoQuorum(status)) return true;
    fprintf(stderr, "worker %d: %s\n", number_, status.ToString().c_str());
    return false;
  }

  bool AddStats() {
    const auto stats = client_.GetStats();
    if (!stats.ok()) return false;
    outcomes_.attempts += stats->attempts;
    outcomes_.one_round_trip += stats->final_in_one_round_trip;
    outcomes_.finalised += stats->finalised;
    outcomes_.finalise_failed += stats->finalise_failed;
    outcomes_.repaired += stats->repaired;
    return true;
  }

  const Role role_;
  const int number_;
  int name_;
  const ClientOptions options_;
  BlockingClient client_;
  std::optional<BlockingClient> breaker_;
  const std::unique_ptr<Store> store_;
  std::mt19937_64 random_;
  Ledger& ledger_;
  Outcomes& outcomes_;
};

}  // namespace

bool Work(int worker, const Shift& shift, Ledger& ledger) {
  if (shift.clocks_apart > 0) {
    std::uniform_int_distribution ahead(-shift.clocks_apart, shift.clocks_apart);
    std::mt19937_64 random(shift.seed + static_cast<std::uint64_t>(worker));
    SetWallClock(ahead(random));
  }
  std::atomic<bool> good = true;
  const auto run = [&](Role role) {
    if (!Worker(role, worker, shift, ledger).Run()) good = false;
  };
  std::vector<std::thread> threads;
  for (int number = 0; number < kRoles; ++number) {
    const Role role = static_cast<Role>(number);
    if (HasRole(worker, role)) threads.emplace_back(run, role);
  }
  for (std::thread& thread : threads) thread.join();
  return good;
}

pid_t Fork(const std::function<bool()>& body) {
  const pid_t parent = getpid();
  const pid_t pid = fork();
  if (pid != 0) return pid;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);  // The parent died before the line above.
  _exit(body() ? 0 : 1);
}

std::vector<pid_t> StartWorkers(const Shift& shift, Ledger& ledger) {
  std::vector<pid_t> workers;
  for (int worker = 0; worker < kWorkers; ++worker) {
    workers.push_back(Fork([&] { return Work(worker, shift, ledger); }));
  }
  return workers;
}

bool Install(ClientOptions options) {
  options.new_installation = true;
  return Join({Fork([&] {
    NewImpatientClient(options);
    return true;
  })});
}

bool Join(const std::vector<pid_t>& processes) {
  bool good = true;
  for (const pid_t process : processes) {
    int status = -1;
    if (!Eventually([&] { return waitpid(process, &status, WNOHANG) == process; }, 2 * kPatience)) {
      kill(process, SIGKILL);
      waitpid(process, nullptr, 0);
    }
    good = good && status == 0;
  }
  return good;
}

}  // namespace holdfast::testing
