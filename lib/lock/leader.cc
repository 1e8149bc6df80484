// Leader election, for threads (Leader) and for coroutines (CoLeader).
//
// Each candidate waits for the same lock, and runs the user's function while it holds it. A term is
// one such period of holding the lock, and is numbered by the lock's fencing token.
#include "holdfast/sync/leader.h"

#include <asio/bind_cancellation_slot.hpp>
#include <asio/post.hpp>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/text.h"
#include "holdfast/co_leader.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/detail/held_call.h"
#include "holdfast/detail/thread_hold.h"
#include "holdfast/held.h"
#include "holdfast/options.h"
#include "holdfast/stats.h"
#include "lock/client_state.h"
#include "net/async.h"
#include "net/background.h"
#include "net/system.h"

namespace holdfast::detail {

// The rules and the state of a leader election, for Leader and CoLeader.
// Any thread may call the members.
class Candidate {
 public:
  // One term of leadership. The candidate leads while this object exists and the lock is valid. The
  // lock must outlive this object.
  class LeaderTerm {
   public:
    LeaderTerm(Candidate& candidate, Held held, const std::stop_token& stop)
        : candidate_(candidate),
          held_(std::move(held)),
          stop_(stop),
          stop_or_loss_({stop, held_.lost()}) {
      const detail::MutexLock lock(candidate_.mutex_);
      candidate_.held_ = &held_;
      ++candidate_.term_count_;
    }
    ~LeaderTerm() {
      const detail::MutexLock lock(candidate_.mutex_);
      candidate_.held_ = nullptr;
    }

    const Term& term() const { return term_; }
    // Call this right after the user's function has returned. Returns true if the lock was lost and
    // no stop was requested, so that the candidate waits for the lock again. Otherwise the election
    // ends with the function's result.
    bool ShouldCampaignAgain() const {
      return held_.valid_for().count() == 0 && !stop_.stop_requested();
    }

   private:
    Candidate& candidate_;
    const Held held_;
    const std::stop_token stop_;
    const net::AnyStop stop_or_loss_;  // Stopped by a stop request, or by the loss of the lock.
    const Term term_{held_.fence(), stop_or_loss_.token()};
  };

  Candidate(std::string name, const LeaderOptions& options)
      : name_(std::move(name)),
        acquire_options_{.ttl = options.ttl,
                         .wait = kWaitForever,
                         .retry_delay = options.retry_delay,
                         // The lock's queue never pauses for polling clients, so that the next
                         // candidate takes over at once.
                         .gives_way = false} {}

  const std::string& name() const { return name_; }
  const AcquireOptions& acquire_options() const { return acquire_options_; }

  // Fails if an election of this candidate is running already. It runs while the ticket exists.
  absl::StatusOr<SoleRun::Ticket> BeginRun() { return run_.Begin("the leader"); }
  bool running() const { return run_.running(); }

  std::uint64_t term() const {
    const detail::MutexLock lock(mutex_);
    return IsLeading() ? held_->fence() : 0;
  }
  LeaderStats GetStats() const {
    const detail::MutexLock lock(mutex_);
    return {.name = name_, .leading = IsLeading(), .terms = term_count_};
  }

 private:
  bool IsLeading() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return held_ != nullptr && held_->valid_for().count() > 0;
  }

  const std::string name_;
  const AcquireOptions acquire_options_;
  SoleRun run_;
  mutable detail::CheckedMutex mutex_;
  // The lock of the current term, or null between terms.
  const Held* held_ ABSL_GUARDED_BY(mutex_) = nullptr;
  std::uint64_t term_count_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::detail

namespace holdfast {
namespace {

void LogLeaderError(const Client& client, const detail::Candidate& candidate,
                    std::string_view event, const absl::Status& error) {
  detail::ClientAccess::StateOf(client).Warn(
      detail::kLeaderLogSource,
      absl::StrCat(core::Printable(candidate.name()), ": ", core::ToAbsl(event), ": ",
                   detail::ErrorForLog(error)));
}

// Logs the result of a term that has lost its lock, which no caller receives. A function that was
// merely cancelled adds nothing to the log's line about the loss.
void LogErrorOfLostTerm(const Client& client, const detail::Candidate& candidate,
                        const absl::Status& result) {
  if (result.ok() || absl::IsCancelled(result)) return;
  LogLeaderError(client, candidate, "the function failed in a term that has lost its lock", result);
}

// Acquires the lock and runs `function`, again after each loss of the lock. Returns when a stop is
// requested, the lock cannot be acquired, or `function` returns while the lock is still valid.
absl::Status CampaignUntilStopped(const BlockingClient& client, detail::Candidate& candidate,
                                  detail::StatusCall<Term>& function, const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    absl::StatusOr<BlockingLock> lock =
        client.Acquire(candidate.name(), candidate.acquire_options(), stop);
    if (!lock.ok()) return stop.stop_requested() ? absl::OkStatus() : lock.status();
    std::optional<detail::Candidate::LeaderTerm> leader_term(std::in_place, candidate, Held(*lock),
                                                             stop);
    const absl::Status result = [&] {
      const detail::ThreadHold hold(client, *lock, candidate.acquire_options());
      return detail::AsResultOfFunction(function(leader_term->term()));
    }();
    const bool should_campaign_again = leader_term->ShouldCampaignAgain();
    leader_term.reset();
    lock->Release().IgnoreError();
    if (!should_campaign_again || stop.stop_requested()) return result;
    LogErrorOfLostTerm(detail::ClientAccess::Async(client), candidate, result);
  }
  return absl::OkStatus();
}

// As CampaignUntilStopped(), but logs the error that ends the election. Otherwise it would remain
// unknown until somebody calls Stop(), or forever if only the destructor does.
absl::Status CampaignInBackground(const BlockingClient& client, detail::Candidate& candidate,
                                  detail::StatusCall<Term>& function, const std::stop_token& stop) {
  const auto campaign = [&](const std::stop_token& token) {
    return CampaignUntilStopped(client, candidate, function, token);
  };
  absl::Status result = detail::StatusOfCall(detail::CallCatching(campaign, stop), "the function");
  const bool has_obeyed_stop = stop.stop_requested() && absl::IsCancelled(result);
  if (!result.ok() && !has_obeyed_stop) {
    LogLeaderError(detail::ClientAccess::Async(client), candidate,
                   "this host has left the election", result);
  }
  return result;
}

}  // namespace

Leader::Leader(BlockingClient client, std::string name, LeaderOptions options)
    : client_(std::move(client)),
      candidate_(std::make_unique<detail::Candidate>(std::move(name), options)),
      background_(std::make_unique<detail::Background>()) {}

Leader::~Leader() { Stop().IgnoreError(); }

absl::Status Leader::RunElection(detail::StatusCall<Term> function, const std::stop_token& stop) {
  const auto ticket = candidate_->BeginRun();
  if (!ticket.ok()) return ticket.status();
  return CampaignUntilStopped(client_, *candidate_, function, stop);
}

absl::Status Leader::StandInBackground(detail::StatusCall<Term> function) {
  RETURN_IF_ERROR(detail::ClientAccess::StateOf(client_).CheckProcess());
  auto ticket = candidate_->BeginRun();
  if (!ticket.ok()) return ticket.status();
  // The background thread blocks signals. The user's function runs with the caller's signal mask.
  auto with_callers_mask = [function = std::move(function),
                            mask = net::CurrentSignalMask()](const Term& term) mutable {
    const net::ScopedSignalMask scoped_mask(mask);
    return function(term);
  };
  return background_->Start("holdfast-leader",
                            [this, ticket = *std::move(ticket),
                             call = detail::StatusCall<Term>(std::move(with_callers_mask))](
                                const std::stop_token& stop) mutable {
                              return CampaignInBackground(client_, *candidate_, call, stop);
                            });
}

absl::Status Leader::Stop() { return background_->Stop(); }

bool Leader::running() const { return candidate_->running(); }

std::uint64_t Leader::term() const { return candidate_->term(); }

LeaderStats Leader::GetStats() const { return candidate_->GetStats(); }

// The state of one call of CoLeader::Run(), which acquires the lock, runs the user's function,
// releases the lock, and may start over. All member functions run on `strand_`.
class CoLeader::ElectionLoop : public std::enable_shared_from_this<ElectionLoop> {
 public:
  ElectionLoop(asio::any_io_executor strand, const Parts& parts, const std::stop_token& stop,
               const std::stop_token& cancelled)
      : strand_(std::move(strand)),
        parts_(parts),
        stop_({stop, cancelled, parts.destroyed.get_token()}) {}

  void Begin(detail::SoleRun::Ticket ticket, detail::Completion<absl::Status> done) {
    net::AwaitStop(
        strand_, {ended_.get_token()},
        [self = shared_from_this(), ticket = std::move(ticket), done = std::move(done)]() mutable {
          ticket = nullptr;
          done(self->result_);
        });
    signal_.emplace(strand_, stop_.token());
    RunElection();
  }

 private:
  void RunElection() {
    if (stop_.requested()) {
      End(absl::OkStatus());
      return;
    }
    parts_.client.Acquire(
        parts_.candidate->name(), parts_.candidate->acquire_options(),
        asio::bind_cancellation_slot(signal_->slot(), net::WeakHandler(strand_, weak_from_this(),
                                                                       &ElectionLoop::OnAcquired)));
  }

  void OnAcquired(absl::StatusOr<Lock> lock) {
    if (!lock.ok()) {
      End(stop_.requested() ? absl::OkStatus() : lock.status());
      return;
    }
    lock_ = *std::move(lock);
    leader_term_.emplace(*parts_.candidate, Held(*lock_), stop_.token());
    (*parts_.function)(
        strand_, leader_term_->term(),
        [self = shared_from_this()](const detail::CallEnd& end) { self->OnReturned(end); });
  }

  void OnReturned(const detail::CallEnd& end) {
    const bool was_interrupted = detail::WasInterrupted(end, leader_term_->term().stop());
    result_ = was_interrupted
                  ? absl::OkStatus()
                  : detail::AsResultOfFunction(detail::StatusOfCall(end, "the function"));
    should_campaign_again_ =
        leader_term_->ShouldCampaignAgain() && (was_interrupted || end.error == nullptr);
    leader_term_.reset();
    lock_->Release(net::WeakHandler(strand_, weak_from_this(), &ElectionLoop::OnReleased));
  }

  // The result of the release is ignored, because a lock that could not be released expires anyway.
  void OnReleased(const absl::Status&) {
    lock_.reset();
    if (should_campaign_again_ && !stop_.requested()) {
      LogErrorOfLostTerm(parts_.client, *parts_.candidate, result_);
      RunElection();
    } else {
      End(result_);
    }
  }

  void End(absl::Status result) {
    result_ = std::move(result);
    signal_.reset();
    ended_.request_stop();
  }

  const asio::any_io_executor strand_;
  const Parts parts_;
  const net::AnyStop stop_;
  std::optional<detail::StopSignal> signal_;  // Cancels the wait for the lock.
  std::optional<Lock> lock_;
  std::optional<detail::Candidate::LeaderTerm> leader_term_;
  absl::Status result_;
  bool should_campaign_again_ = false;
  std::stop_source ended_;  // Stopped by End(), which completes the call of Run().
};

CoLeader::Parts CoLeader::MakeParts(Client client, std::string name,
                                    detail::AsyncCall<Term> function,
                                    const LeaderOptions& options) {
  return {std::move(client), std::make_shared<detail::Candidate>(std::move(name), options),
          std::make_shared<detail::AsyncCall<Term>>(std::move(function)), std::stop_source()};
}

CoLeader::~CoLeader() { parts_.destroyed.request_stop(); }

void CoLeader::StartRun(const Parts& parts, const std::stop_token& stop,
                        const std::stop_token& cancelled, detail::Completion<absl::Status> done) {
  auto ticket = parts.candidate->BeginRun();
  if (!ticket.ok()) {
    done(ticket.status());
    return;
  }
  const asio::any_io_executor strand = net::MakeStrand(parts.client.get_executor());
  asio::post(strand, [loop = std::make_shared<ElectionLoop>(strand, parts, stop, cancelled),
                      ticket = *std::move(ticket), done = std::move(done)]() mutable {
    loop->Begin(std::move(ticket), std::move(done));
  });
}

std::uint64_t CoLeader::term() const { return parts_.candidate->term(); }

LeaderStats CoLeader::GetStats() const { return parts_.candidate->GetStats(); }

}  // namespace holdfast
