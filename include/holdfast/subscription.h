// Subscriptions to Redis Pub/Sub channels.
//
//   SubscriptionHandler handler([](const Message& message) { Show(message.payload); },
//                               [] { ReadAllAgain(); });     // After a gap.
//   redis.Subscribe("news", handler, [&](absl::StatusOr<Subscription> subscription) {
//     if (subscription.ok()) news = *std::move(subscription);  // Until `news` is destroyed.
//   });
//
// Connection: all subscriptions of a client and its copies share one connection, which carries no
//   other commands. It is opened for the first subscription, and closed after the last.
//   `RedisOptions::on_event` and `offline_queue` do not apply to it. On a cluster, the connection
//   goes to any master. It receives all messages that are sent with PUBLISH, but only that master's
//   keyspace events.
//
// Gaps: Redis does not store messages, so you miss those that are published while the connection is
//   down. The handler's `on_gap` notifies you of such a gap. The client looks up the server again,
//   and reconnects according to `RedisOptions::reconnect`.
//
// Idle connections: the client tests an idle connection with a PING after `ping_interval`. If that
//   option is 0, it does so after 1 s or half the command timeout, whichever is longer. The
//   connection counts as lost if no reply comes within the command timeout, if the server violates
//   the protocol, or if it sends a message that is larger than `max_reply_bytes`.
//
// Slow handlers: a slow handler delays further messages, and the commands of its client. Messages
//   then pile up in the server, which closes the connection if the client falls too far behind
//   (client-output-buffer-limit). That causes a gap too. If you subscribe through the redis() of a
//   lock client, a slow handler also delays the extension of that client's locks, which can happen
//   only between two messages. So give slow handlers a separate BlockingRedis.
#ifndef HOLDFAST_SUBSCRIPTION_H_
#define HOLDFAST_SUBSCRIPTION_H_

#include <concepts>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

namespace detail {
class SubscriptionHandle;
}

// The Pub/Sub channels to subscribe to, as names or as patterns such as "news.*". They may have any
// bytes, and a name that is given twice counts once. Functions that take Channels accept `"news"`,
// `{"news", "weather"}` and a vector of strings.
class Channels {
 public:
  // Makes a list of one or more channel names. For patterns, use Patterns().
  template <std::convertible_to<std::string_view> First,
            std::convertible_to<std::string_view>... More>
  Channels(const First& first, const More&... more)  // NOLINT(google-explicit-constructor)
      : names_{std::string(std::string_view(first)), std::string(std::string_view(more))...} {}

  // Makes a list of channel names from a vector. The constructor is a template only to keep the
  // compiler from converting braces, as in `Channels({"a", "b"})`, to a vector.
  template <std::same_as<std::vector<std::string>> Strings>
  Channels(Strings names)  // NOLINT(google-explicit-constructor)
      : names_(std::move(names)) {}

  // Makes a list of glob patterns, to subscribe to all channels that match (PSUBSCRIBE). Examples
  // are `Patterns("news.*")` and `Patterns({"a?", "b?"})`.
  static Channels Patterns(Channels patterns) {
    patterns.patterns_ = true;
    return patterns;
  }

  // Returns the channel names or patterns, as they were given.
  const std::vector<std::string>& names() const { return names_; }

  // Returns whether names() holds glob patterns instead of exact channel names.
  bool patterns() const { return patterns_; }

 private:
  std::vector<std::string> names_;
  bool patterns_ = false;
};

// A Pub/Sub message that a subscription has received. If several patterns of the subscription match
// the channel, the message is delivered once for each of them.
struct Message {
  // The channel on which the message was published.
  std::string channel = {};

  // The pattern that matched the channel. Empty if you subscribed to the channel by its name.
  std::string pattern = {};

  // The published data, which may have any bytes.
  std::string payload = {};
};

// The callbacks that receive the messages of a subscription, and learn of its interruptions. They
// run on the client's executor, one at a time, with no mutex held, and never inside one of your
// calls to the client. A callback must not throw, or block for long. It may subscribe, and may
// destroy any Subscription.
class SubscriptionHandler {
 public:
  // Makes a handler from up to three callbacks, of which only `on_message` is required.
  //   - `on_message` gets each message once, in the order in which the server sent them.
  //   - `on_gap` is called when the client has subscribed to all channels again after a lost
  //     connection. The messages in between were missed. Messages of the new connection may arrive
  //     before this call.
  //   - `on_end` is called when the subscription ends for any reason other than your destroying the
  //     Subscription. Its status is kPermissionDenied if the server now refuses a channel, and
  //     kCancelled after Quit() or Disconnect(). If the reconnect strategy has given up, the status
  //     is the error with which it gave up, and subscribing again starts a new attempt to connect.
  template <std::invocable<const Message&> OnMessage>
  SubscriptionHandler(OnMessage on_message,  // NOLINT(google-explicit-constructor)
                      std::function<void()> on_gap = {},
                      std::function<void(const absl::Status&)> on_end = {})
      : on_message_(std::move(on_message)),
        on_gap_(std::move(on_gap)),
        on_end_(std::move(on_end)) {}

  // Returns whether the handler has no message callback, because `on_message` was an empty
  // std::function. `Redis::Subscribe` rejects an empty handler.
  bool empty() const { return !on_message_; }

  // Calls the `on_message` callback that you gave the constructor. The client does this for each
  // message that arrives.
  void OnMessage(const Message& message) const { on_message_(message); }

  // Calls the `on_gap` callback, if you gave the constructor one. The client does this when it has
  // subscribed again after a lost connection, so messages may have been missed.
  void OnGap() const {
    if (on_gap_) on_gap_();
  }

  // Calls the `on_end` callback, if you gave the constructor one. The client does this when no more
  // messages will come.
  void OnEnd(const absl::Status& why) const {
    if (on_end_) on_end_(why);
  }

 private:
  std::function<void(const Message&)> on_message_;
  std::function<void()> on_gap_;
  std::function<void(const absl::Status&)> on_end_;
};

// A Pub/Sub subscription, which lasts until you destroy this object. While it exists, the client's
// connections stay open, even if you destroy all copies of the client.
// Destruction: the destructor may run on any thread, and unsubscribes in the background. After the
//   destructor has returned, no new callback of the SubscriptionHandler begins. However, a callback
//   that began earlier may still be running on another thread, so keep its data alive until it
//   returns. That cannot happen if you destroy the Subscription inside a subscription callback of
//   the same client, or on the executor's only thread.
class Subscription {
 public:
  // Takes over the subscription of another object, without interrupting it.
  Subscription(Subscription&&) noexcept = default;

  // Ends this object's subscription, and takes over that of another object.
  Subscription& operator=(Subscription&&) noexcept = default;

  // Unsubscribes in the background. After this returns, no new callback of the SubscriptionHandler
  // begins.
  ~Subscription() = default;

 private:
  friend class detail::SubscriptionHandle;
  explicit Subscription(std::shared_ptr<detail::SubscriptionHandle> handle)
      : handle_(std::move(handle)) {}

  std::shared_ptr<detail::SubscriptionHandle> handle_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SUBSCRIPTION_H_
