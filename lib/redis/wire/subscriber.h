// The connection for published messages, and its subscribers.
#ifndef HOLDFAST_REDIS_WIRE_SUBSCRIBER_H_
#define HOLDFAST_REDIS_WIRE_SUBSCRIBER_H_

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/endpoint.h"
#include "holdfast/subscription.h"
#include "redis/core/locator.h"
#include "redis/core/subscriptions.h"
#include "redis/wire/link.h"
#include "redis/wire/session.h"

namespace holdfast::wire {

// The handler of one subscription. `closed` may be set in any thread. Later messages are not
// delivered.
struct Listener {
  explicit Listener(SubscriptionHandler its_handler) : handler(std::move(its_handler)) {}

  const SubscriptionHandler handler;
  std::atomic<bool> closed = false;
  core::Subscriptions::Id id = 0;  // Set by the Subscriber.
};

// Keeps a connection open while there are subscriptions, by the rules of holdfast/subscription.h.
// Lives on one strand, `executor`, where it calls the handlers.
class Subscriber final : public std::enable_shared_from_this<Subscriber>, private Link::Owner {
 public:
  // The channels of a cluster's slot are `sharded`: only its master has them.
  Subscriber(const asio::any_io_executor& executor, const SessionOptions& options,
             std::shared_ptr<core::Locator> locator, bool sharded = false);
  ~Subscriber();

  // Calls `done` once, by `deadline`: with OK when all channels are confirmed; with an error after
  // all of them were unsubscribed. `done` may be called inside this call, and must not run code of
  // the user.
  using Done = absl::AnyInvocable<void(const absl::Status&)>;
  void Subscribe(std::shared_ptr<Listener> listener, const Channels& channels,
                 core::TimePoint deadline, Done done);
  void Unsubscribe(const Listener& listener);

  // Ends all subscriptions, and refuses new ones, because of `why`.
  void End(const absl::Status& why);

 private:
  using Id = core::Subscriptions::Id;

  enum class State { kIdle, kLocating, kConnecting, kReady, kWaiting };

  struct Entry {
    std::shared_ptr<Listener> listener;
    core::TimePoint deadline;
    Done done;  // Empty once it was called.
  };

  absl::Status Refusal() const;
  void Confirm(Id id);
  void Reject(Id id, const absl::Status& error);
  void RejectAll(const absl::Status& error);
  void RejectWaiting(const absl::Status& error);
  void Tell(std::shared_ptr<Listener> listener, const absl::Status& end);

  void Locate();
  void Connect(const Endpoint& endpoint);
  void OnFailure(absl::Status error);
  void Decide(const ReconnectDecision& decision);
  void CloseIfUnused();
  void Close();

  void Deliver(const core::Subscriptions::Push& push);
  void Refuse(const core::Subscriptions::Push& push);

  void Watch(core::TimePoint next);
  void OnWatch();
  void RejectLate(core::TimePoint now);
  void WatchServer(core::TimePoint now);
  void WatchForAnswer(core::TimePoint now);
  core::milliseconds IdleTime() const;

  // Link::Owner
  void OnNotYet(const core::NodeProblem& problem) override;
  void OnLoggedIn() override;
  void OnLoginOutdated() override;
  void BeforeWrite() override;
  void OnReply(core::Tag, core::ReplyView) override {}  // All replies are pushes.
  void OnPush(core::ReplyView push) override;
  void OnEnd(core::NodeProblem problem) override;
  void OnNoReply(core::Tag) override {}

  const asio::any_io_executor executor_;
  const SessionOptions options_;
  const std::shared_ptr<core::Locator> locator_;

  State state_ = State::kIdle;
  absl::Status end_;         // Not OK after End().
  absl::Status last_error_;  // Why the connection is not ready.
  int retries_ = 0;
  std::uint64_t attempt_ =
      0;  // The number of the connection attempt. Callbacks of earlier attempts are ignored.
  Endpoint endpoint_;
  std::shared_ptr<Link> link_;  // Not null while connecting and ready.
  net::UniqueFd replaced_;      // The previous connection, during a change of the login.

  Id last_id_ = 0;
  std::map<Id, Entry> entries_;
  core::Subscriptions subscriptions_;  // With the ids of `entries_`.

  core::TimePoint watched_ = core::kNever;
  bool overdue_ = false;
  asio::steady_timer retry_timer_;
  asio::steady_timer watch_timer_;
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_SUBSCRIBER_H_
