// Subscriptions to published messages.
//
//   SubscriptionHandler handler([](const Message& message) { Show(message.payload); },
//                               [] { ReadAllAgain(); });     // After a gap.
//   redis.Subscribe("news", handler, [&](absl::StatusOr<Subscription> subscription) {
//     if (subscription.ok()) news = *std::move(subscription);  // Until `news` is destroyed.
//   });
//
// Connection: all subscriptions of a client and its copies share one connection, which carries no
//   other commands. The connection is opened for the first subscription, and closed after the last
//   one. `RedisOptions::on_event` and `offline_queue` do not apply to this connection. In a cluster
//   the connection goes to any master, and receives all messages sent with PUBLISH, but only that
//   master's keyspace events.
//
// Gaps: Redis does not store messages. Messages that are published while the connection is down are
// missed, and `on_gap` is called. A lost connection is made again as `RedisOptions::reconnect`
// says, after a new look-up of the server.
//
// Silence: a silent connection is tested with a PING after `ping_interval`, or, if that is 0, after
// the longer of 1 s and half the command timeout. The connection is lost if no reply comes within
// the command timeout. It is also lost if the server violates the protocol, or sends a message
// larger than `max_reply_bytes`.
//
// Slow handlers delay reading, and the commands of their client. Messages then wait in the server,
// which closes the connection of a reader that is too far behind (client-output-buffer-limit). That
// is a gap, too. With the redis() of a lock client, locks are extended between two messages, but
// not while a handler runs. So give slow handlers a separate BlockingRedis.
#ifndef HOLDFAST_SUBSCRIPTION_H_
#define HOLDFAST_SUBSCRIPTION_H_

#include <concepts>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

namespace detail {
class SubscriptionHandle;
}

// The channels of a subscription: names, or patterns as PSUBSCRIBE takes them ("news.*"), of any
// bytes. A name that is given twice counts once. Functions that take Channels accept `"news"`,
// `{"news", "weather"}` and a vector of strings.
class Channels {
 public:
  template <std::convertible_to<std::string_view> First,
            std::convertible_to<std::string_view>... More>
  Channels(const First& first, const More&... more)  // NOLINT(google-explicit-constructor)
      : names_{std::string(std::string_view(first)), std::string(std::string_view(more))...} {}
  // A template, so that `Channels({"a", "b"})` does not create a vector from two iterators.
  template <std::same_as<std::vector<std::string>> Strings>
  Channels(Strings names)  // NOLINT(google-explicit-constructor)
      : names_(std::move(names)) {}

  // Examples: Patterns("news.*"), Patterns({"a?", "b?"}).
  static Channels Patterns(Channels patterns) {
    patterns.patterns_ = true;
    return patterns;
  }

  const std::vector<std::string>& names() const { return names_; }
  bool patterns() const { return patterns_; }

 private:
  std::vector<std::string> names_;
  bool patterns_ = false;
};

// A published message. If several patterns of a subscription match the channel, there is a message
// for each of them.
struct Message {
  std::string channel = {};
  // The pattern that matched. Empty for a subscription to the channel itself.
  std::string pattern = {};
  std::string payload = {};  // Any bytes.
};

// The callbacks of a subscription. Callbacks run on the client's executor, one at a time, never
// inside a call of the user, and with no mutex held. A callback must not throw, or block for long.
// A callback may subscribe, and may destroy any Subscription.
//
// on_message: gets each message once, in the order of the server.
// on_gap: may be empty. Called when the connection was lost and all channels are subscribed again:
//   messages in between were missed. Messages of the new connection may come before this call.
// on_end: may be empty. Called when no more messages will come. The status has the reason: the
//   reconnect strategy gave up (a new subscription tries again), the server now refuses a channel
//   (kPermissionDenied), or Quit() or Disconnect() was called (kCancelled). Not called after the
//   Subscription was destroyed.
class SubscriptionHandler {
 public:
  template <std::invocable<const Message&> OnMessage>
  SubscriptionHandler(OnMessage on_message,  // NOLINT(google-explicit-constructor)
                      std::function<void()> on_gap = {},
                      std::function<void(const absl::Status&)> on_end = {})
      : on_message_(std::move(on_message)),
        on_gap_(std::move(on_gap)),
        on_end_(std::move(on_end)) {}

  // Whether on_message is an empty std::function.
  bool empty() const { return !on_message_; }

  void OnMessage(const Message& message) const { on_message_(message); }
  void OnGap() const {
    if (on_gap_) on_gap_();
  }
  void OnEnd(const absl::Status& why) const {
    if (on_end_) on_end_(why);
  }

 private:
  std::function<void(const Message&)> on_message_;
  std::function<void()> on_gap_;
  std::function<void(const absl::Status&)> on_end_;
};

// A movable handle that keeps a subscription and its client's connections alive.
// Destruction: the destructor may run on any thread, and unsubscribes in the background. After the
//   destructor has returned, no new call of the handler begins. An earlier call may still be
//   running on another thread, unless the destructor runs in a handler or on the executor's only
//   thread.
class Subscription {
 public:
  Subscription(Subscription&&) noexcept = default;
  Subscription& operator=(Subscription&&) noexcept = default;
  ~Subscription() = default;

 private:
  friend class detail::SubscriptionHandle;
  explicit Subscription(std::shared_ptr<detail::SubscriptionHandle> handle)
      : handle_(std::move(handle)) {}

  std::shared_ptr<detail::SubscriptionHandle> handle_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SUBSCRIPTION_H_
