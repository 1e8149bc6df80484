#include "chaos/sentinel_worker.h"

#include "chaos/suite.h"

namespace holdfast::testing {
namespace {

struct GroupWorker {
  bool Run(Role role) const {
    const int name = NameOf(role, number % 2);
    std::mt19937_64 random(shift.seed + number * kRoles + static_cast<int>(role));
    Store store(shift.store);
    while (!ledger.over()) {
      // With a short ttl, an old master soon grants a lock whose holder is on the other side.
      const std::chrono::milliseconds ttl = role == Role::kHot ? 500ms : shift.options.max_ttl;
      AcquireOptions options = {.ttl = ttl,
                                .wait = 1s,
                                .retry_delay = 100ms,
                                .retry_jitter = 80ms,
                                .auto_extend = role == Role::kSlow && random() % 2 == 0};
      options.fair = role == Role::kSlow;  // A queue would hand the lock to the other side again.
      const std::chrono::milliseconds stay =
          (role == Role::kHot ? 2ms : ttl / 20) * (random() % 60);
      const std::int64_t asked = BootTime();
      auto lock = client.Acquire(LockName(name), options);
      if (!(lock.ok() ? Use(*lock, name, asked, stay, store) : MayFailWith(lock.status()))) {
        return false;
      }
    }
    return true;
  }

  bool Use(BlockingLock& lock, int name, std::int64_t asked, std::chrono::nanoseconds stay,
           Store& store) const {
    // The clock is read first, so a lock that is still valid was valid at that time.
    const std::int64_t from = BootTime();
    if (lock.valid_for() == 0s) return true;
    const Hold hold = {name, number, lock.fence(), asked, from, from};
    std::int64_t& until = ledger.Begin(hold).until;
    const auto holds = [&] {
      const std::int64_t now = BootTime();
      if (lock.valid_for() == 0s) return false;
      until = now;
      return true;
    };
    CountGrant(from);
    while (holds() && until < from + stay.count() && !ledger.over()) {
      std::this_thread::sleep_for(10ms);
    }
    // Also after the loss of the lock: the store must refuse a stale token.
    const bool answered = store.Put(hold, holds, ledger);
    lock.Release().IgnoreError();
    return answered;
  }

  void CountGrant(std::int64_t at) const {
    const auto nodes = client.Nodes();
    const auto server = nodes.ok() ? site.ServerAt(nodes->front().server) : std::nullopt;
    if (!server) return;
    std::int64_t none = 0;
    grants[*server].first.compare_exchange_strong(none, at);
    ++grants[*server].count;
  }

  bool MayFailWith(const absl::Status& status) const {
    if (IsHeldByOther(status) || IsUndecided(status) || IsNoQuorum(status)) return true;
    fprintf(stderr, "worker %d: %s\n", number, status.ToString().c_str());
    return false;
  }

  const int number;
  const Shift& shift;
  const SentinelSite& site;
  Ledger& ledger;
  GrantsByServer& grants;
  const BlockingClient client = NewImpatientClient(shift.options, kNoWait);
};

}  // namespace

bool WorkOnGroup(int worker, const Shift& shift, const SentinelSite& site, Ledger& ledger,
                 GrantsByServer& grants) {
  const GroupWorker work = {worker, shift, site, ledger, grants};
  bool slow_good = false;
  std::thread slow([&] { slow_good = work.Run(Role::kSlow); });
  const bool hot_good = work.Run(Role::kHot);
  slow.join();
  return hot_good && slow_good;
}

}  // namespace holdfast::testing
