// The connection for published messages, and its subscribers.
#ifndef HOLDFAST_REDIS_WIRE_SUBSCRIBER_H_
#define HOLDFAST_REDIS_WIRE_SUBSCRIBER_H_

#include <asio/any_io_executor.hpp>
#include <atomic>
#include <map>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/time.h"
#include "holdfast/subscription.h"
#include "redis/core/subscriptions.h"
#include "redis/wire/reconnect_loop.h"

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
class Subscriber final : public ReconnectLoop {
 public:
  // The channels of a cluster's slot are `sharded`: only its master has them.
  Subscriber(const asio::any_io_executor& executor, const SessionOptions& options,
             std::shared_ptr<core::Locator> locator, bool sharded = false);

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
  void NotifyEnd(std::shared_ptr<Listener> listener, const absl::Status& end);

  void CloseIfUnused();
  void Close();

  void Deliver(const core::Subscriptions::Push& push);
  void Refuse(const core::Subscriptions::Push& push);

  void RejectLate(core::TimePoint now);
  void WatchServer(core::TimePoint now);
  void WatchForAnswer(core::TimePoint now);
  core::milliseconds IdleTime() const;

  // ReconnectLoop
  void OnFailure(absl::Status error) override;
  void OnGiveUp(const absl::Status& error) override;
  void OnDeadline() override;
  void OnLoggedIn() override;
  void OnLoginOutdated() override;
  void BeforeWrite() override;
  void OnReply(core::Tag, core::ReplyView) override {}  // All replies are pushes.
  void OnPush(core::ReplyView push) override;

  absl::Status end_;        // Not OK after End().
  net::UniqueFd replaced_;  // The previous connection, during a change of the login.

  Id last_id_ = 0;
  std::map<Id, Entry> entries_;
  core::Subscriptions subscriptions_;  // With the ids of `entries_`.

  bool overdue_ = false;
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_SUBSCRIBER_H_
