// The rules and the state of a leader election, for Leader and CoLeader.
#ifndef HOLDFAST_LOCK_CANDIDATE_H_
#define HOLDFAST_LOCK_CANDIDATE_H_

#include <cstdint>
#include <mutex>
#include <stop_token>
#include <string>
#include <utility>

#include "holdfast/held.h"
#include "holdfast/options.h"
#include "holdfast/stats.h"
#include "holdfast/sync/leader.h"
#include "net/async.h"
#include "net/background.h"

namespace holdfast::detail {

// Any thread may call the members.
class Candidate {
 public:
  // The candidate leads while this object lives and its lock is valid. The lock must outlive it.
  class Office {
   public:
    Office(Candidate& candidate, Held held, const std::stop_token& stop)
        : candidate_(candidate), held_(std::move(held)), stop_(stop), over_({stop, held_.lost()}) {
      const std::lock_guard lock(candidate_.mutex_);
      candidate_.held_ = &held_;
      ++candidate_.terms_;
    }
    ~Office() {
      const std::lock_guard lock(candidate_.mutex_);
      candidate_.held_ = nullptr;
    }

    const Term& term() const { return term_; }
    // For the moment when the function has returned. If false, its result ends the run.
    bool StandsAgain() const { return held_.valid_for().count() == 0 && !stop_.stop_requested(); }

   private:
    Candidate& candidate_;
    const Held held_;
    const std::stop_token stop_;
    const net::AnyStop over_;
    const Term term_{held_.fence(), over_.token()};
  };

  Candidate(std::string name, const LeaderOptions& options)
      : name_(std::move(name)),
        acquire_{.ttl = options.ttl,
                 .wait = kWaitForever,
                 .retry_delay = options.retry_delay,
                 .gives_way = false,  // Another machine leads at once.
                 .auto_extend = true} {}

  const std::string& name() const { return name_; }
  const AcquireOptions& acquire() const { return acquire_; }

  absl::StatusOr<SoleRun::Ticket> BeginRun() { return run_.Begin("the leader"); }
  bool running() const { return run_.running(); }

  std::uint64_t term() const {
    const std::lock_guard lock(mutex_);
    return Leads() ? held_->fence() : 0;
  }
  LeaderStats GetStats() const {
    const std::lock_guard lock(mutex_);
    return {.name = name_, .leading = Leads(), .terms = terms_};
  }

 private:
  bool Leads() const { return held_ != nullptr && held_->valid_for().count() > 0; }

  const std::string name_;
  const AcquireOptions acquire_;
  SoleRun run_;
  mutable std::mutex mutex_;  // Guards the members below.
  const Held* held_ = nullptr;
  std::uint64_t terms_ = 0;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_CANDIDATE_H_
