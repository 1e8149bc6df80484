#include "holdfast/co_leader.h"

#include <asio/bind_cancellation_slot.hpp>
#include <asio/post.hpp>
#include <optional>

#include "lock/candidate.h"
#include "net/async.h"
#include "net/background.h"

namespace holdfast {

// One call of Run(). All members run on the strand.
class CoLeader::Campaign : public std::enable_shared_from_this<Campaign> {
 public:
  Campaign(asio::any_io_executor strand, const Parts& parts, const std::stop_token& stop,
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
    Stand();
  }

 private:
  void Stand() {
    if (stop_.requested()) return End(absl::OkStatus());
    parts_.client.Acquire(
        parts_.candidate->name(), parts_.candidate->acquire(),
        asio::bind_cancellation_slot(
            signal_->slot(), net::WeakHandler(strand_, weak_from_this(), &Campaign::OnAcquired)));
  }

  void OnAcquired(absl::StatusOr<Lock> lock) {
    if (!lock.ok()) return End(stop_.requested() ? absl::OkStatus() : lock.status());
    lock_ = *std::move(lock);
    office_.emplace(*parts_.candidate, Held(*lock_), stop_.token());
    (*parts_.function)(
        strand_, office_->term(),
        [self = shared_from_this()](const detail::CallEnd& end) { self->OnReturned(end); });
  }

  void OnReturned(const detail::CallEnd& end) {
    const bool interrupted = detail::WasInterrupted(end, office_->term().stop());
    result_ = interrupted ? absl::OkStatus() : detail::StatusOfCall(end, "the function");
    again_ = office_->StandsAgain() && (interrupted || end.error == nullptr);
    office_.reset();
    lock_->Release(net::WeakHandler(strand_, weak_from_this(), &Campaign::OnReleased));
  }

  // A lock that could not be released expires.
  void OnReleased(const absl::Status&) {
    lock_.reset();
    again_ && !stop_.requested() ? Stand() : End(result_);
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
  std::optional<detail::Candidate::Office> office_;
  absl::Status result_;
  bool again_ = false;
  std::stop_source ended_;
};

CoLeader::Parts CoLeader::MakeParts(Client client, std::string name,
                                    detail::AsyncCall<Term> function,
                                    const LeaderOptions& options) {
  return {std::move(client), std::make_shared<detail::Candidate>(std::move(name), options),
          std::make_shared<const detail::AsyncCall<Term>>(std::move(function)), std::stop_source()};
}

CoLeader::~CoLeader() { parts_.destroyed.request_stop(); }

void CoLeader::StartRun(const Parts& parts, const std::stop_token& stop,
                        const std::stop_token& cancelled, detail::Completion<absl::Status> done) {
  auto ticket = parts.candidate->BeginRun();
  if (!ticket.ok()) return done(ticket.status());
  const asio::any_io_executor strand = net::MakeStrand(parts.client.get_executor());
  asio::post(strand, [campaign = std::make_shared<Campaign>(strand, parts, stop, cancelled),
                      ticket = *std::move(ticket), done = std::move(done)]() mutable {
    campaign->Begin(std::move(ticket), std::move(done));
  });
}

std::uint64_t CoLeader::term() const { return parts_.candidate->term(); }

LeaderStats CoLeader::GetStats() const { return parts_.candidate->GetStats(); }

}  // namespace holdfast
