#include "redis/cluster/discovery.h"

#include <algorithm>
#include <asio/post.hpp>
#include <chrono>
#include <ranges>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "holdfast/command.h"
#include "net/clock.h"
#include "redis/core/cluster_check.h"
#include "redis/core/errors.h"

namespace holdfast::cluster {
namespace {

// After this time the next node is asked as well.
constexpr core::milliseconds kSlow{300};

wire::SessionOptions ForQuestions(wire::SessionOptions options) {
  core::ReplyLimits& limits = options.link.reply_limits;
  limits.bytes = std::max(limits.bytes, core::kOwnReplyLimits.bytes);
  limits.elements = std::max(limits.elements, core::kOwnReplyLimits.elements);
  options.login.replica_reads = false;
  options.reconnect = NeverReconnect();
  options.offline_queue = true;
  options.max_queued = 1;
  options.ping_interval = core::milliseconds(0);
  return options;
}

// The code of all problems if they agree on a lasting one; else kUnavailable.
absl::StatusCode CommonCode(const std::vector<absl::Status>& problems) {
  absl::StatusCode code = problems.front().code();
  for (const absl::Status& problem : problems) {
    if (problem.code() != code) return absl::StatusCode::kUnavailable;
  }
  const bool lasting =
      code == absl::StatusCode::kPermissionDenied || code == absl::StatusCode::kFailedPrecondition;
  return lasting ? code : absl::StatusCode::kUnavailable;
}

}  // namespace

ClusterDiscovery::ClusterDiscovery(const asio::any_io_executor& executor,
                                   const wire::SessionOptions& session,
                                   std::shared_ptr<core::KnownCluster> known,
                                   std::deque<Candidate> candidates)
    : executor_(executor),
      session_(ForQuestions(session)),
      known_(std::move(known)),
      candidates_(std::move(candidates)),
      timer_(executor) {}

void ClusterDiscovery::Start(Done done) {
  done_ = std::move(done);
  AskNext();
}

// A server that accepts the connection may still be frozen, reset, or part of another cluster.
void ClusterDiscovery::AddNextAddresses() {
  for (Asked& asked : asked_) {
    const net::Dialed dialed = asked.candidate.session->dialed();
    if (asked.has_successor || !dialed.has_more) continue;
    asked.has_successor = true;
    Candidate next = asked.candidate;
    next.asked_addresses.push_back(dialed.address);
    next.session = nullptr;
    candidates_.push_front(std::move(next));
  }
}

// Returns false if no candidate is left. A connection that is still being made may add one later.
bool ClusterDiscovery::AskNext() {
  AskNextLater();
  AddNextAddresses();
  if (candidates_.empty()) return false;
  const std::size_t index = asked_.size();
  Asked& asked = asked_.emplace_back();
  asked.candidate = std::move(candidates_.front());
  candidates_.pop_front();
  asked.problem = absl::UnavailableError(asked.candidate.endpoint.name() + ": no answer yet");
  ++under_way_;
  if (asked.candidate.session == nullptr) Connect(index);
  asked.candidate.session->Send(Question(index));
  return true;
}

void ClusterDiscovery::AskNextLater() {
  timer_.expires_after(kSlow);
  timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    if (!error && self->done_) self->AskNext();
  });
}

void ClusterDiscovery::Connect(std::size_t index) {
  auto sink = [self = weak_from_this(), index](const ConnectionEvent& event) {
    const auto discovery = self.lock();
    if (!discovery || !discovery->done_ || event.kind != ConnectionEvent::Kind::kError) return;
    discovery->asked_[index].problem = event.error;
  };
  Candidate& candidate = asked_[index].candidate;
  wire::SessionOptions options = session_;
  options.link.addresses.last = candidate.asked_addresses;
  const auto locator = std::make_shared<core::FixedLocator>(candidate.endpoint);
  candidate.session =
      std::make_shared<wire::Session>(executor_, std::move(options), locator, std::move(sink));
  candidate.session->Start();
}

wire::CommandBatch ClusterDiscovery::Question(std::size_t index) {
  wire::CommandBatch unit;
  unit.Add({"CLUSTER", "SLOTS"});
  // The timeouts of the connection end first, with a better message.
  unit.deadline = net::Now() + 2 * (session_.link.connect_timeout + session_.link.command_timeout);
  unit.done = [self = shared_from_this(), index](const absl::StatusOr<wire::Replies>& replies) {
    self->OnAnswer(index, replies);
  };
  return unit;
}

void ClusterDiscovery::OnAnswer(std::size_t index, const absl::StatusOr<wire::Replies>& replies) {
  if (!done_) return;
  Asked& asked = asked_[index];
  if (!replies.ok()) return OnProblem(index, asked.problem);
  core::NodeAddress address = asked.candidate.address;
  // If the reply names no host, the host name would lead back to an address that has failed.
  if (!asked.candidate.asked_addresses.empty()) {
    address.host = asked.candidate.session->dialed().address;
  }
  absl::StatusOr<core::Topology> topology = core::ReadClusterSlots(replies->front(), address);
  asked.membership = known_->MembershipOf(replies->front());
  if (!topology.ok()) return OnProblem(index, topology.status());
  if (asked.membership != Membership::kOther) return FinishWith(asked, *std::move(topology));
  asked.other_topology = *std::move(topology);
  OnProblem(index, absl::UnavailableError(address.name() + ": " + core::kOtherClusterReason));
}

void ClusterDiscovery::OnProblem(std::size_t index, const absl::Status& why) {
  asked_[index].problem = why;
  --under_way_;
  if (!AskNext() && under_way_ == 0) FinishWithoutKnownCluster();
}

void ClusterDiscovery::FinishWithoutKnownCluster() {
  std::vector<core::KnownCluster::Answer> answers;
  for (const Asked& asked : asked_) {
    answers.push_back({.is_configured = asked.candidate.root >= 0,
                       .membership = asked.membership,
                       .other_topology = asked.other_topology ? &*asked.other_topology : nullptr});
  }
  // An IP address that could not be connected to is a configured address without an answer.
  const auto has_skipped_address = [](const Asked& asked) {
    return asked.candidate.root >= 0 && asked.candidate.session->dialed().has_skipped;
  };
  if (std::ranges::any_of(asked_, has_skipped_address)) answers.push_back({.is_configured = true});
  const auto replacement = known_->FindReplacement(answers, net::Now());
  if (!replacement) return Finish(problem());
  Asked& chosen = asked_[replacement->answer];
  if (replacement->wait_left.count() == 0) {
    return FinishWith(chosen, *answers[replacement->answer].other_topology);
  }
  const auto wait_left = std::chrono::ceil<std::chrono::seconds>(replacement->wait_left);
  Finish(absl::UnavailableError(absl::StrCat(
      problem().message(), "; unless its own cluster returns, the client moves to the one at ",
      chosen.candidate.endpoint.name(), " in ", core::FormatDuration(wait_left))));
}

absl::Status ClusterDiscovery::problem() const {
  const auto all = asked_ | std::views::transform(&Asked::problem) | std::ranges::to<std::vector>();
  return detail::WithCause(
      {CommonCode(all), "no node of the cluster can be reached: " + problems()},
      detail::CauseOf(all));
}

// A root may also be a known node, and is then asked twice.
std::string ClusterDiscovery::problems() const {
  std::vector<std::string> texts;
  for (const Asked& asked : asked_) {
    std::string text(asked.problem.message());
    if (!std::ranges::contains(texts, text)) texts.push_back(std::move(text));
  }
  return core::Joined(texts);
}

void ClusterDiscovery::FinishWith(Asked& asked, core::Topology topology) {
  Finish(Found{.topology = std::move(topology),
               .by = std::exchange(asked.candidate, {}),
               .is_replacement = asked.membership == Membership::kOther});
}

// Posted, since one of the sessions may be the caller, and must not be destroyed now.
void ClusterDiscovery::Finish(absl::StatusOr<Found> result) {
  asio::post(executor_, [self = shared_from_this()] { self->Stop(); });
  std::exchange(done_, nullptr)(std::move(result));
}

void ClusterDiscovery::Stop() {
  done_ = nullptr;
  timer_.cancel();
  for (const Asked& asked : std::exchange(asked_, {})) {
    if (asked.candidate.session) asked.candidate.session->Disconnect();
  }
}

}  // namespace holdfast::cluster
