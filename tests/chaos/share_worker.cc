#include "chaos/share_worker.h"

#include "chaos/suite.h"

namespace holdfast::testing {
namespace {

class ShareWorker {
 public:
  ShareWorker(int name, int number, const BlockingClient& client, const Shift& shift,
              Ledger& ledger)
      : name_(name),
        number_(number),
        use_(kShareUses[name]),
        ttl_(shift.options.max_ttl),
        client_(client),
        random_(shift.seed + number * kShareUses.size() + name),
        ledger_(ledger) {}

  bool Run(const std::stop_token& stop) {
    // The kinds take turns, so that even a short run has all of them.
    for (int turn = number_; !stop.stop_requested(); ++turn) {
      Hold hold = {.name = name_, .worker = number_, .asked = BootTime()};
      hold.reads = use_.readers && turn % 4 != 0;
      auto lock = client_.Acquire(LockName(name_), OptionsFor(hold), stop);
      hold.from = hold.until = BootTime();
      if (!lock.ok()) ledger_.Add(hold);
      if (!IsExplained(lock.ok() ? Use(*lock, hold, turn % 8 == 0) : lock.status())) return false;
      std::this_thread::sleep_for(1ms * Draw(30));
    }
    return true;
  }

 private:
  AcquireOptions OptionsFor(const Hold& hold) const {
    return {.ttl = ttl_,
            .wait = 30s,
            .retry_delay = 50ms,
            .retry_jitter = 40ms,
            .fair = use_.queues,
            .auto_extend = true,
            .shared = hold.reads,
            .max_holders = use_.permits};
  }

  absl::Status Use(BlockingLock& lock, Hold hold, bool downgrades) {
    if (lock.valid_for() == 0s) return absl::OkStatus();  // The process was stopped.
    hold.fence = lock.fence();
    hold.slot = lock.slot();
    const std::int64_t until = Stay(lock, hold);
    if (use_.readers && downgrades) {
      // The reader's time follows the writer's without a gap, whatever the call answers.
      absl::Status status = lock.Downgrade();
      if (!IsExplained(status) || lock.valid_for() == 0s) return status;
      hold.reads = hold.downgraded = true;
      hold.from = hold.until = until + 1;
      Stay(lock, hold);
    }
    return lock.Release();
  }

  // Some holds last long enough to be extended. Returns the end of the hold.
  std::int64_t Stay(const BlockingLock& lock, const Hold& hold) {
    std::int64_t& until = ledger_.Begin(hold).until;
    const std::chrono::nanoseconds time = Draw(100) == 0 ? ttl_ / 2 : 1ms * (5 + Draw(30));
    const std::int64_t end = BootTime() + time.count();
    // The clock is read first, so a lock that is still valid was valid at that time.
    for (std::int64_t now = BootTime(); lock.valid_for() > 0s; now = BootTime()) {
      until = now;
      if (now >= end || ledger_.over()) break;
      Yield();
    }
    return until;
  }

  int Draw(unsigned bound) { return static_cast<int>(random_() % bound); }

  bool IsExplained(const absl::Status& status) const {
    if (status.ok() || IsHeldByOther(status) || IsUndecided(status) || IsNoQuorum(status) ||
        IsLost(status) || absl::IsCancelled(status)) {
      return true;
    }
    fprintf(stderr, "worker %d: %s\n", number_, status.ToString().c_str());
    return false;
  }

  const int name_;
  const int number_;
  const ShareUse use_;
  const std::chrono::milliseconds ttl_;
  const BlockingClient& client_;
  std::mt19937_64 random_;
  Ledger& ledger_;
};

}  // namespace

bool WorkOnShares(int worker, const Shift& shift, Ledger& ledger) {
  const BlockingClient client = NewImpatientClient(shift.options, kNoWait);
  std::atomic<bool> good = true;
  std::vector<std::jthread> threads;
  for (int name = 0; name < std::ssize(kShareUses); ++name) {
    threads.emplace_back([&, name](const std::stop_token& stop) {
      if (!ShareWorker(name, worker, client, shift, ledger).Run(stop)) good = false;
    });
  }
  // A failure ends the process at once, since it may be killed before the run is over.
  while (good && !ledger.over()) std::this_thread::sleep_for(20ms);
  for (std::jthread& thread : threads) thread.request_stop();
  threads.clear();
  return good;
}

}  // namespace holdfast::testing
