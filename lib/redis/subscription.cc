// Subscriptions to channels.
#include "holdfast/subscription.h"

#include <asio/post.hpp>
#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "base/text.h"
#include "holdfast/redis.h"
#include "redis/core/errors.h"
#include "redis/state.h"
#include "redis/wire/subscriber.h"

namespace holdfast {
namespace detail {

// The state behind a Subscription. Keeps the connections of the client open.
class SubscriptionHandle final {
 public:
  SubscriptionHandle(std::shared_ptr<RedisHandle> client, std::shared_ptr<wire::Listener> listener)
      : client_(std::move(client)), listener_(listener) {}
  ~SubscriptionHandle() {
    listener_->closed = true;
    if (!client_->state().CheckProcess().ok()) return;  // The connection belongs to the parent.
    // Posted, because a handler may destroy the subscription while the subscriber calls it.
    asio::post(client_->state().strand(),
               [subscriber = client_->state().subscriber(), listener = listener_] {
                 subscriber->Unsubscribe(*listener);
               });
  }
  SubscriptionHandle(const SubscriptionHandle&) = delete;
  SubscriptionHandle& operator=(const SubscriptionHandle&) = delete;

  static Subscription Make(std::shared_ptr<RedisHandle> client,
                           std::shared_ptr<wire::Listener> listener) {
    return Subscription(std::make_shared<SubscriptionHandle>(std::move(client), listener));
  }

 private:
  const std::shared_ptr<RedisHandle> client_;
  const std::shared_ptr<wire::Listener> listener_;
};

namespace {

absl::Status CheckChannels(const RedisState& state, const Channels& channels,
                           const SubscriptionHandler& handler) {
  // The size of a confirmation, without the name in it.
  constexpr std::size_t kAroundName = 32;
  RETURN_IF_ERROR(state.CheckProcess());
  if (channels.names().empty()) return absl::InvalidArgumentError("no channels");
  if (handler.empty()) return absl::InvalidArgumentError("the handler is empty");
  for (const std::string& name : channels.names()) {
    if (name.size() + kAroundName <= state.options().max_reply_bytes) continue;
    return absl::InvalidArgumentError("channel \"" + core::Printable(name, 20) +
                                      "...\": longer than max_reply_bytes allows");
  }
  return absl::OkStatus();
}

}  // namespace
}  // namespace detail

void Redis::StartSubscribe(Channels channels, SubscriptionHandler handler,
                           detail::Completion<absl::StatusOr<Subscription>> done) const {
  detail::RedisState& state = handle_->state();
  const std::string command = channels.patterns() ? "PSUBSCRIBE" : "SUBSCRIBE";
  const absl::Status status = detail::CheckChannels(state, channels, handler);
  if (!status.ok()) return done(detail::WithContext(command, status));
  const auto listener = std::make_shared<wire::Listener>(std::move(handler));
  // An unfinished call must not keep the connections open.
  auto confirmed = [client = std::weak_ptr(handle_), listener, command,
                    done = std::move(done)](const absl::Status& result) mutable {
    if (!result.ok()) return done(detail::WithContext(command, result));
    auto alive = client.lock();
    if (!alive) return done(absl::CancelledError(command + ": the last client is gone"));
    done(detail::SubscriptionHandle::Make(std::move(alive), listener));
  };
  state.Run([subscriber = state.subscriber(), listener, channels = std::move(channels),
             deadline = state.Deadline(), confirmed = std::move(confirmed)](wire::Router&) mutable {
    subscriber->Subscribe(listener, channels, deadline, std::move(confirmed));
  });
}

}  // namespace holdfast
