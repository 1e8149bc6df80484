#include "redis/cluster/topology_reader.h"

#include <algorithm>
#include <asio/post.hpp>
#include <ranges>
#include <string>
#include <utility>

#include "net/clock.h"
#include "redis/core/errors.h"

namespace holdfast::cluster {
namespace {

constexpr core::milliseconds kPollInterval{2'000};

// The order in which a reading asks its candidates (C3).
enum CandidateRank {
  kRequestedFirst,
  kConnected,
  kOrdinary,
  kLostByAnother,
  kLostByOldestQuestion,
  kLateReplica,
};

}  // namespace

TopologyReader::TopologyReader(const asio::any_io_executor& executor, Options options,
                               std::shared_ptr<ClusterEndpoints> endpoints,
                               std::shared_ptr<core::KnownCluster> known)
    : executor_(executor),
      options_(std::move(options)),
      endpoints_(std::move(endpoints)),
      known_(std::move(known)),
      pause_(options_.pause),
      timer_(executor),
      deadline_timer_(executor),
      poll_timer_(executor) {}

void TopologyReader::Read(Question question) {
  if (stopped_) return question.done(problem_);
  questions_.push_back(std::move(question));
  WatchDeadlines();
  Schedule();
}

void TopologyReader::Stop(const absl::Status& why) {
  if (std::exchange(stopped_, true)) return;
  problem_ = why;
  timer_.cancel();
  deadline_timer_.cancel();
  poll_timer_.cancel();
  DropKeptConnection();
  if (discovery_) discovery_->Stop();
  discovery_ = nullptr;
  Answer(why, [](const Question&) { return true; });
}

absl::Status TopologyReader::problem() const {
  return problem_.ok() && discovery_ ? discovery_->problem() : problem_;
}

// Waits for the timer even without a pause, so that one reading answers all questions of this turn.
void TopologyReader::Schedule() {
  if (scheduled_ || discovery_ || questions_.empty() || stopped_) return;
  scheduled_ = true;
  const core::TimePoint now = net::Now();
  timer_.expires_after(std::max(next_, now) - now);
  timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    self->scheduled_ = false;
    if (!error && !self->questions_.empty()) self->Begin();
  });
}

void TopologyReader::Begin() {
  next_ = net::Now() + pause_;
  first_ = {};
  for (Question& question : questions_) {
    question.is_asked = true;
    if (first_.port == 0) first_ = question.first;
  }
  questions_.front().is_oldest = true;
  if (known_->servers().empty()) InheritHints();
  std::deque<Candidate> candidates = Candidates();
  is_poll_ = std::ranges::all_of(questions_, &Question::is_poll);
  if (is_poll_ && kept_) candidates.push_front(*std::exchange(kept_, std::nullopt));
  DropKeptConnection();
  discovery_ = std::make_shared<ClusterDiscovery>(executor_, options_.session, known_,
                                                  std::move(candidates));
  discovery_->Start([weak = weak_from_this()](absl::StatusOr<ClusterDiscovery::Found> found) {
    if (const auto self = weak.lock()) self->OnRead(std::move(found));
  });
}

void TopologyReader::InheritHints() {
  if (options_.hints == nullptr) return;
  detail::ClusterHints::Hint hint = options_.hints->Find(endpoints_->roots());
  const auto root = std::ranges::find(endpoints_->roots(), hint.trusted_root, &Endpoint::name);
  if (root == endpoints_->roots().end()) return;
  endpoints_->Trust(*root);
  trusted_root_ = root->name();
  known_->Inherit(std::move(hint.servers));
}

// The known nodes in turn, since one of them may be wrong about the cluster; then the roots.
std::deque<TopologyReader::Candidate> TopologyReader::Candidates() {
  std::deque<Candidate> candidates;
  for (const core::KnownServer& server : known_->servers()) {
    candidates.push_back({.endpoint = endpoints_->Reach(server.address),
                          .address = server.address,
                          .is_replica = !server.is_master()});
  }
  if (!candidates.empty()) {
    const auto turn = static_cast<std::ptrdiff_t>(turn_++ % candidates.size());
    std::rotate(candidates.begin(), candidates.begin() + turn, candidates.end());
  }
  for (const Endpoint& root : endpoints_->roots()) {
    const core::NodeAddress address{core::CleanHost(root.host).value_or(root.host), root.port};
    const int index = static_cast<int>(&root - endpoints_->roots().data());
    candidates.push_back(
        {.endpoint = endpoints_->ReachRoot(root), .address = address, .root = index});
  }
  std::ranges::stable_sort(
      candidates, [this](const Candidate& a, const Candidate& b) { return Rank(a) < Rank(b); });
  return candidates;
}

int TopologyReader::Rank(const Candidate& candidate) const {
  const auto lost_it = [&](const Question& question) { return question.lost == candidate.address; };
  if (lost_it(questions_.front())) return kLostByOldestQuestion;
  if (std::ranges::any_of(questions_, lost_it)) return kLostByAnother;
  // A new client starts as it would without hints, which may be outdated.
  if (candidate.root == 0 && topology_.nodes().empty()) return kRequestedFirst;
  if (candidate.root >= 0) return kOrdinary;
  if (candidate.address == first_) return kRequestedFirst;
  if (candidate.is_replica && options_.asks_replicas_last) return kLateReplica;
  return options_.is_ready && options_.is_ready(candidate.address) ? kConnected : kOrdinary;
}

void TopologyReader::OnRead(absl::StatusOr<ClusterDiscovery::Found> found) {
  discovery_ = nullptr;
  const absl::Status result = found.status();
  problem_ = result;
  core::NodeAddress by;
  if (found.ok()) {
    by = found->by.address;
    Accept(*std::move(found));
  } else if (!topology_.nodes().empty()) {
    pause_ = std::min(2 * pause_, options_.longest_pause);
  }
  SchedulePoll();
  Answer(result, [&](const Question& question) {
    const bool wants_another = question.first.port != 0 && question.first != first_;
    const bool distrusts = question.lost.port != 0 && question.lost == by && !question.is_oldest;
    return question.is_asked && !wants_another && !distrusts;
  });
  Schedule();
}

void TopologyReader::Accept(ClusterDiscovery::Found found) {
  if (found.by.root >= 0) {
    const Endpoint& root = endpoints_->roots()[static_cast<std::size_t>(found.by.root)];
    endpoints_->Trust(root);
    trusted_root_ = root.name();
  }
  topology_ = std::move(found.topology);
  KeepConnectionIfMaster(std::move(found.by));
  pause_ = options_.pause;
  if (found.is_replacement) {
    known_->Replace(topology_);
    if (options_.on_replaced) options_.on_replaced(trusted_root_);
  } else if (is_poll_) {
    known_->AcceptPolled(topology_);
  } else {
    known_->Accept(topology_);
  }
  if (options_.hints && options_.stores_hints) {
    options_.hints->StoreServers(endpoints_->roots(), trusted_root_, known_->servers());
  }
  if (options_.on_read) options_.on_read(topology_);
}

// A replica is not polled, because it could leave for another cluster unnoticed.
void TopologyReader::KeepConnectionIfMaster(Candidate asked) {
  const bool is_master = std::ranges::any_of(topology_.nodes(), [&asked](const auto& node) {
    return node.is_master() && node.address == asked.address;
  });
  asked.root = -1;  // Only a new connection shows where a root's address leads.
  kept_ = std::move(asked);
  if (!is_master) DropKeptConnection();
}

void TopologyReader::SchedulePoll() {
  const bool is_needed = !stopped_ && !topology_.nodes().empty() && options_.needs_polling &&
                         options_.needs_polling(topology_);
  if (!is_needed) {
    poll_timer_.cancel();
    DropKeptConnection();
    return;
  }
  poll_timer_.expires_after(kPollInterval);
  poll_timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    if (!error) self->Read({.done = [](const absl::Status&) {}, .is_poll = true});
  });
}

// Posted, because the session may be the caller.
void TopologyReader::DropKeptConnection() {
  if (!kept_) return;
  asio::post(executor_, [session = std::move(kept_->session)] { session->Disconnect(); });
  kept_.reset();
}

void TopologyReader::Answer(const absl::Status& result,
                            absl::FunctionRef<bool(const Question&)> is_answered) {
  const auto answered = std::ranges::stable_partition(
      questions_, [&](const Question& question) { return !is_answered(question); });
  auto taken = answered | std::views::as_rvalue | std::ranges::to<std::vector>();
  questions_.erase(answered.begin(), questions_.end());
  for (Question& question : taken) question.done(result);
}

void TopologyReader::WatchDeadlines() {
  core::TimePoint next = core::kNever;
  for (const Question& question : questions_) next = std::min(next, question.deadline);
  if (next == core::kNever) return;
  deadline_timer_.expires_after(next - net::Now());
  deadline_timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    if (!error) self->OnDeadline();
  });
}

// The reading goes on, because only a complete one can show that the known cluster is gone (C2).
void TopologyReader::OnDeadline() {
  std::string why = "the nodes of the cluster were not reached in time";
  if (discovery_) why += ": " + discovery_->problems();
  const core::TimePoint now = net::Now();
  const NodeCause cause = discovery_ ? detail::CauseOf(discovery_->problem()) : NodeCause::kOther;
  Answer(detail::WithCause(absl::DeadlineExceededError(why), cause),
         [now](const Question& question) { return question.deadline <= now; });
  WatchDeadlines();
}

}  // namespace holdfast::cluster
