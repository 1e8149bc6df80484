// The loop that keeps a Session or a Subscriber connected.
#ifndef HOLDFAST_REDIS_WIRE_RECONNECT_LOOP_H_
#define HOLDFAST_REDIS_WIRE_RECONNECT_LOOP_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/backoff.h"
#include "holdfast/redis_options.h"
#include "net/async.h"
#include "redis/wire/link.h"

namespace holdfast::wire {

struct SessionOptions {
  LinkOptions link = {};
  core::LoginOptions login = {};
  ReconnectStrategy reconnect = {};  // Must not be empty.
  bool offline_queue = true;
  // If false, units (see CommandBatch) wait for the first connection only. When a connection fails,
  // unsent units fail, too, and until the next connection no more are taken.
  bool keep_queued = true;
  // Without `keep_queued`, units still wait for the first try after a connection has ended.
  bool awaits_reconnect = false;
  std::size_t max_queued = 0;
  core::milliseconds ping_interval{0};  // 0: never.
  bool connect_event_at_start = false;  // As RedisOptions::connect_event_at_start.
  // Connects again when the server has become a replica, because its name may lead to the new
  // master by then. Of the addresses of a host name, prefers one that is not a replica.
  bool follows_master = false;
  bool expects_cluster = false;
};

// Locates the server, connects and logs in. After a failure, the reconnect strategy decides whether
// and when this is repeated. Must be created by std::make_shared.
class ReconnectLoop : public std::enable_shared_from_this<ReconnectLoop>, protected Link::Owner {
 public:
  // The IP address of the present link, or else of the last one that has failed.
  net::Dialed dialed() const { return link_ ? link_->dialed() : last_dialed_; }

 protected:
  // An attempt goes from kLocating to kReady. After a failure, the loop is kWaiting for the next
  // attempt. StopLoop() leads to kIdle or kEnded.
  enum class State { kIdle, kLocating, kConnecting, kLoggingIn, kReady, kWaiting, kEnded };

  ReconnectLoop(const asio::any_io_executor& executor, SessionOptions options,
                std::shared_ptr<core::Locator> locator)
      : executor_(executor), options_(std::move(options)), locator_(std::move(locator)) {
    core::Assert(options_.reconnect != nullptr, "there is a reconnect strategy");
  }
  ~ReconnectLoop() {
    if (link_) link_->Detach();
  }

  virtual void OnAttemptStarted() {}
  // The link or the attempt has failed. Must stop the loop, or set kWaiting and `last_error_`, and
  // call RetryOrGiveUp(). The retry asserts the state; a missing call cannot be seen here.
  virtual void OnFailure(absl::Status error) = 0;
  virtual void OnRetryScheduled(core::milliseconds /*pause*/) {}
  virtual void OnGiveUp(const absl::Status& error) = 0;
  // Must call WatchDeadline() again for the deadlines that remain. That is not asserted, because
  // only the derived class knows them.
  virtual void OnDeadline() = 0;

  State state() const { return state_.load(std::memory_order_relaxed); }

  void Connect() {
    core::Assert(!weak_from_this().expired(), "a shared_ptr owns the loop");
    core::Assert(link_ == nullptr, "there is one link at a time");
    state_ = State::kLocating;
    ++epoch_;
    auto located = [self = shared_from_this(), epoch = epoch_](absl::StatusOr<Endpoint> found) {
      if (self->epoch_ != epoch) return;
      core::Assert(self->state() == State::kLocating, "a locator answers once");
      if (!found.ok()) return self->FailAttempt(found.status());
      self->state_ = State::kConnecting;
      self->endpoint_ = *std::move(found);
      self->server_ = self->endpoint_.name();
      self->Dial(self->options_.link.addresses.last);
    };
    OnAttemptStarted();
    locator_->Locate(net::Now() + options_.link.connect_timeout, std::move(located));
  }

  void Dial(std::vector<std::string> last_addresses) {
    LinkOptions link = options_.link;
    link.addresses.last = std::move(last_addresses);
    link_ = std::make_shared<Link>(executor_, std::move(link), static_cast<Link::Owner&>(*this));
    locator_->Track(link_);
    core::LoginOptions login = options_.login;
    login.cluster_check = locator_->cluster_check();
    link_->Start(endpoint_, std::move(login));
  }

  void RetryOrGiveUp() {
    const std::uint64_t epoch = epoch_;
    const ReconnectDecision decision = options_.reconnect(retries_, last_error_);
    if (epoch_ == epoch) ApplyDecision(decision);  // The strategy may have stopped the loop.
  }

  void ApplyDecision(const ReconnectDecision& decision) {
    if (state() != State::kWaiting) return;
    if (!decision.pause()) return OnGiveUp(decision.error().ok() ? last_error_ : decision.error());
    ++retries_;
    const core::milliseconds pause = core::BoundedPause(*decision.pause());
    retry_timer_.Set(pause, [self = shared_from_this(), epoch = epoch_] {
      if (self->epoch_ != epoch) return;
      core::Assert(self->state() == State::kWaiting, "only a waiting loop retries");
      self->Connect();
    });
    OnRetryScheduled(pause);
  }

  void StopLoop(State state) {
    state_ = state;
    ++epoch_;
    if (link_) link_->Detach();
    link_ = nullptr;
    retry_timer_.Cancel();
    deadline_timer_.Cancel();
    watched_deadline_ = core::kNever;
  }

  // The timer stays at the earliest deadline even if that is met, because most deadlines are.
  void WatchDeadline(core::TimePoint deadline) {
    if (deadline >= watched_deadline_) return;
    watched_deadline_ = deadline;
    deadline_timer_.Set(deadline - net::Now(), [self = shared_from_this()] {
      self->watched_deadline_ = core::kNever;
      self->OnDeadline();
    });
  }

  // Link::Owner
  void OnNotYet(const core::NodeProblem& problem) override {
    last_error_ = core::StatusOf(endpoint_, problem);
  }
  void OnEnd(core::NodeProblem problem) final {
    const auto self = shared_from_this();
    last_dialed_ = dialed();
    link_ = nullptr;
    FailAttempt(core::StatusOf(endpoint_, problem));
  }
  void OnNoReply(core::Tag) final {}  // OnFailure() has answered the callers.

  const asio::any_io_executor executor_;
  const SessionOptions options_;
  const std::shared_ptr<core::Locator> locator_;
  std::atomic<State> state_ = State::kIdle;
  int retries_ = 0;
  Endpoint endpoint_;                      // The last answer of the locator.
  std::string server_ = locator_->name();  // The name for messages.
  absl::Status last_error_;                // Why the connection is not ready, or has ended.
  std::shared_ptr<Link> link_;             // Set from kConnecting to kReady.

 private:
  void FailAttempt(absl::Status error) {
    const std::uint64_t epoch = epoch_;
    OnFailure(std::move(error));
    if (epoch_ == epoch) core::Assert(state() == State::kWaiting, "a failed loop waits or stops");
  }

  std::uint64_t epoch_ = 0;  // Each attempt and each stop makes earlier callbacks void.
  net::Dialed last_dialed_;
  core::TimePoint watched_deadline_ = core::kNever;
  net::StrandAlarm retry_timer_{executor_};
  net::StrandAlarm deadline_timer_{executor_};
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_RECONNECT_LOOP_H_
