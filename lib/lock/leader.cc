#include "holdfast/sync/leader.h"

#include <optional>

#include "absl/status/statusor.h"
#include "lock/candidate.h"
#include "net/background.h"
#include "net/system.h"

namespace holdfast {
namespace {

absl::Status StandUntil(const BlockingClient& client, detail::Candidate& candidate,
                        const detail::StatusCall<Term>& function, const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    absl::StatusOr<BlockingLock> lock = client.Acquire(candidate.name(), candidate.acquire(), stop);
    if (!lock.ok()) return stop.stop_requested() ? absl::OkStatus() : lock.status();
    std::optional<detail::Candidate::Office> office(std::in_place, candidate, Held(*lock), stop);
    absl::Status result = function(office->term());
    const bool again = office->StandsAgain();
    office.reset();
    lock->Release().IgnoreError();
    if (!again || stop.stop_requested()) return result;
  }
  return absl::OkStatus();
}

}  // namespace

Leader::Leader(BlockingClient client, std::string name, LeaderOptions options)
    : client_(std::move(client)),
      candidate_(std::make_unique<detail::Candidate>(std::move(name), options)),
      background_(std::make_unique<detail::Background>()) {}

Leader::~Leader() { Stop().IgnoreError(); }

absl::Status Leader::Stand(const detail::StatusCall<Term>& function, const std::stop_token& stop) {
  const auto ticket = candidate_->BeginRun();
  if (!ticket.ok()) return ticket.status();
  return StandUntil(client_, *candidate_, function, stop);
}

absl::Status Leader::StandInBackground(detail::StatusCall<Term> function) {
  auto ticket = candidate_->BeginRun();
  if (!ticket.ok()) return ticket.status();
  auto unmasked = [function = std::move(function),
                   mask = net::CurrentSignalMask()](const Term& term) {
    const net::ScopedSignalMask of_caller(mask);
    return function(term);
  };
  return background_->Start(
      "holdfast-leader",
      [this, ticket = *std::move(ticket), call = detail::StatusCall<Term>(std::move(unmasked))](
          const std::stop_token& stop) { return StandUntil(client_, *candidate_, call, stop); });
}

absl::Status Leader::Stop() { return background_->Stop(); }

bool Leader::running() const { return candidate_->running(); }

std::uint64_t Leader::term() const { return candidate_->term(); }

LeaderStats Leader::GetStats() const { return candidate_->GetStats(); }

}  // namespace holdfast
