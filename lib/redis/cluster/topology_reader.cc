#include "redis/cluster/topology_reader.h"

#include <algorithm>
#include <asio/post.hpp>
#include <iterator>
#include <string>
#include <utility>

#include "base/text.h"
#include "holdfast/command.h"
#include "net/clock.h"
#include "redis/core/cluster/topology.h"
#include "redis/core/errors.h"
#include "redis/core/resp.h"

namespace holdfast::cluster {
namespace {

// After this time the next node is asked as well.
constexpr core::milliseconds kSlow{300};

// Enough for the largest topology that is read: a range for each slot.
constexpr core::ReplyLimits kTopologyLimits = {.bytes = std::size_t{16} << 20,
                                               .elements = std::size_t{1} << 20};

wire::SessionOptions ForQuestions(wire::SessionOptions options) {
  core::ReplyLimits& limits = options.link.reply_limits;
  limits.bytes = std::max(limits.bytes, kTopologyLimits.bytes);
  limits.elements = std::max(limits.elements, kTopologyLimits.elements);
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
                                   std::vector<Candidate> candidates, bool all_masters)
    : executor_(executor),
      session_(ForQuestions(session)),
      candidates_(std::move(candidates)),
      all_masters_(all_masters),
      timer_(executor) {}

void ClusterDiscovery::Start(Done done) {
  done_ = std::move(done);
  AskNext();
}

void ClusterDiscovery::AskNext() {
  if (asked_.size() == candidates_.size()) return;
  const std::size_t index = asked_.size();
  auto sink = [self = weak_from_this(), index](const ConnectionEvent& event) {
    const auto discovery = self.lock();
    if (!discovery || event.kind != ConnectionEvent::Kind::kError) return;
    discovery->asked_[index].problem = event.error;
  };
  const auto locator = std::make_shared<core::FixedLocator>(candidates_[index].endpoint);
  asked_.push_back({std::make_shared<wire::Session>(executor_, session_, locator, std::move(sink)),
                    absl::UnavailableError(locator->name() + ": no answer yet")});
  ++under_way_;
  asked_.back().session->Start();
  asked_.back().session->Send(Question(index));
  AskNextLater();
}

void ClusterDiscovery::AskNextLater() {
  timer_.expires_after(kSlow);
  timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    if (!error && self->done_) self->AskNext();
  });
}

wire::CommandBatch ClusterDiscovery::Question(std::size_t index) {
  wire::CommandBatch unit;
  Command("CLUSTER", "SLOTS").AppendTo(unit.bytes);
  if (all_masters_) {
    Command("CLUSTER", "SHARDS").AppendTo(unit.bytes);
    unit.commands = 2;
  }
  // The timeouts of the connection end first, with a better message.
  unit.deadline = net::Now() + 2 * (session_.link.connect_timeout + session_.link.command_timeout);
  unit.waiter.done = [self = shared_from_this(), index](absl::StatusOr<wire::Replies> replies) {
    self->OnAnswer(index, std::move(replies));
  };
  return unit;
}

void ClusterDiscovery::OnAnswer(std::size_t index, absl::StatusOr<wire::Replies> replies) {
  if (!done_) return;
  if (!replies.ok()) return OnProblem(index, asked_[index].problem);
  auto topology = Read(*replies, candidates_[index]);
  if (!topology.ok()) return OnProblem(index, topology.status());
  Finish(Found{*std::move(topology), candidates_[index]});
}

absl::StatusOr<core::Topology> ClusterDiscovery::Read(const wire::Replies& replies,
                                                      const Candidate& from) const {
  auto topology = core::ReadClusterSlots(replies.front(), from.address);
  if (!topology.ok() || !all_masters_) return topology;
  // Servers before Redis 7 do not know CLUSTER SHARDS.
  const auto more = core::ReadClusterShards(replies.back(), from.address, from.endpoint.tls);
  if (more.ok()) topology->Learn(*more);
  return topology;
}

void ClusterDiscovery::OnProblem(std::size_t index, const absl::Status& why) {
  asked_[index].problem = why;
  --under_way_;
  if (asked_.size() < candidates_.size()) return AskNext();
  if (under_way_ == 0) Finish(problem());
}

absl::Status ClusterDiscovery::problem() const {
  std::vector<absl::Status> all;
  for (const Asked& asked : asked_) all.push_back(asked.problem);
  return detail::WithCause(
      {CommonCode(all), "no node of the cluster can be reached: " + problems()},
      detail::CauseOf(all));
}

std::string ClusterDiscovery::problems() const {
  std::vector<std::string> texts;
  for (const Asked& asked : asked_) texts.emplace_back(asked.problem.message());
  return core::Joined(texts);
}

// Posted, since one of the sessions may be the caller, and must not be destroyed now.
void ClusterDiscovery::Finish(absl::StatusOr<Found> result) {
  asio::post(executor_, [self = shared_from_this()] { self->Stop(); });
  std::exchange(done_, nullptr)(std::move(result));
}

void ClusterDiscovery::Stop() {
  done_ = nullptr;
  timer_.cancel();
  for (Asked& asked : asked_) asked.session->Disconnect();
  asked_.clear();
}

TopologyReader::TopologyReader(const asio::any_io_executor& executor, Options options,
                               std::shared_ptr<ClusterEndpoints> endpoints)
    : executor_(executor),
      options_(std::move(options)),
      endpoints_(std::move(endpoints)),
      pause_(options_.pause),
      timer_(executor),
      deadline_timer_(executor) {}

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
  discovery_ = std::make_shared<ClusterDiscovery>(executor_, options_.session, Candidates(),
                                                  first_.port != 0);
  discovery_->Start([weak = weak_from_this()](absl::StatusOr<ClusterDiscovery::Found> found) {
    if (const auto self = weak.lock()) self->OnRead(std::move(found));
  });
}

// The known nodes in turn, since one of them may be wrong about the cluster; then the roots.
std::vector<TopologyReader::Candidate> TopologyReader::Candidates() {
  std::vector<Candidate> candidates;
  for (const core::TopologyNode& node : topology_.nodes()) {
    if (!node.is_master() && !options_.asks_replicas) continue;
    candidates.push_back({endpoints_->Reach(node.address), node.address, -1});
  }
  if (!candidates.empty()) {
    const auto turn = static_cast<std::ptrdiff_t>(turn_++ % candidates.size());
    std::rotate(candidates.begin(), candidates.begin() + turn, candidates.end());
  }
  for (const Endpoint& root : endpoints_->roots()) {
    const core::NodeAddress address{core::CleanHost(root.host).value_or(root.host), root.port};
    const int index = static_cast<int>(&root - endpoints_->roots().data());
    candidates.push_back({endpoints_->ReachRoot(root), address, index});
  }
  std::stable_sort(candidates.begin(), candidates.end(),
                   [this](const Candidate& a, const Candidate& b) { return Rank(a) < Rank(b); });
  return candidates;
}

// Candidates of a lower rank are asked earlier.
int TopologyReader::Rank(const Candidate& candidate) const {
  const auto lost_it = [&](const Question& question) { return question.lost == candidate.address; };
  if (lost_it(questions_.front())) return 4;
  if (std::any_of(questions_.begin(), questions_.end(), lost_it)) return 3;
  if (candidate.root >= 0) return 2;
  if (candidate.address == first_) return 0;
  return options_.is_ready && options_.is_ready(candidate.address) ? 1 : 2;
}

void TopologyReader::OnRead(absl::StatusOr<ClusterDiscovery::Found> found) {
  discovery_ = nullptr;
  problem_ = found.status();
  core::NodeAddress by;
  if (found.ok()) {
    by = found->by.address;
    if (found->by.root >= 0) {
      endpoints_->Trust(endpoints_->roots()[static_cast<std::size_t>(found->by.root)]);
    }
    topology_ = std::move(found->topology);
    pause_ = options_.pause;
    if (options_.on_read) options_.on_read(topology_);
  } else if (!topology_.nodes().empty()) {
    pause_ = std::min(2 * pause_, options_.longest_pause);
  }
  Answer(found.status(), [&](const Question& question) {
    const bool wants_another = question.first.port != 0 && question.first != first_;
    const bool distrusts = question.lost.port != 0 && question.lost == by && !question.is_oldest;
    return question.is_asked && !wants_another && !distrusts;
  });
  Schedule();
}

void TopologyReader::Answer(const absl::Status& result,
                            absl::FunctionRef<bool(const Question&)> is_answered) {
  const auto answered =
      std::stable_partition(questions_.begin(), questions_.end(),
                            [&](const Question& question) { return !is_answered(question); });
  std::vector<Question> taken(std::make_move_iterator(answered),
                              std::make_move_iterator(questions_.end()));
  questions_.erase(answered, questions_.end());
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

void TopologyReader::OnDeadline() {
  std::string why = "the nodes of the cluster were not reached in time";
  if (discovery_) why += ": " + discovery_->problems();
  const core::TimePoint now = net::Now();
  const NodeCause cause = discovery_ ? detail::CauseOf(discovery_->problem()) : NodeCause::kOther;
  Answer(detail::WithCause(absl::DeadlineExceededError(why), cause),
         [now](const Question& question) { return question.deadline <= now; });
  WatchDeadlines();
  // If nobody waits for this reading any more, the next one begins.
  const auto is_asked = [](const Question& question) { return question.is_asked; };
  if (!discovery_ || std::any_of(questions_.begin(), questions_.end(), is_asked)) return;
  discovery_->Stop();
  discovery_ = nullptr;
  Schedule();
}

}  // namespace holdfast::cluster
