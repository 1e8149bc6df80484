#include "lock/notifications.h"

#include <asio/post.hpp>
#include <utility>

#include "base/text.h"
#include "holdfast/redis_options.h"
#include "holdfast/subscription.h"
#include "lock/core/failure.h"

namespace holdfast::detail {
namespace {

constexpr core::milliseconds kSubscriptionPingInterval{10'000};

// A server's restart also fails a subscription, perhaps before the client has noticed it.
constexpr int kQuietRetries = 2;

// A server with `appendfsync always` sends a notification only after it has written the grant to
// disk, except when its output had to wait for the client to read. A crash may then lose the grant.
// The client assumes that this has happened if it reads so many bytes in one iteration of its loop.
constexpr std::size_t kBacklogBytes = 8 * 1024;

}  // namespace

Notifications::Notifications(const asio::any_io_executor& executor, Owner& owner, int node_count,
                             const wire::LinkOptions& link, const std::string& client_name)
    : executor_(executor),
      owner_(&owner),
      options_{.link = link, .reconnect = ReconnectWithBackoff()},
      subscriptions_(static_cast<std::size_t>(node_count)) {
  options_.login.client_name = client_name;
  options_.ping_interval = kSubscriptionPingInterval;
}

void Notifications::Listen(int node, Source source) {
  if (owner_ == nullptr) return;
  NodeSubscription& subscription = subscriptions_[static_cast<std::size_t>(node)];
  if (subscription.channel == source.channel) return;
  const bool replaces_connection = subscription.subscriber != nullptr;
  StopListening(node);
  subscription.channel = source.channel;
  asio::post(executor_,
             [self = shared_from_this(), node, replaces_connection, source = std::move(source)] {
               if (replaces_connection) self->ReportListening(node, false);
               if (self->owner_ != nullptr) self->Subscribe(node, source);
             });
}

void Notifications::StopListening(int node) {
  if (owner_ == nullptr) return;
  NodeSubscription& subscription = subscriptions_[static_cast<std::size_t>(node)];
  subscription.channel.clear();
  if (subscription.subscriber == nullptr) return;
  subscription.listener->closed = true;
  const auto subscriber = std::exchange(subscription.subscriber, nullptr);
  subscriber->End(absl::CancelledError("the client no longer uses this connection"));
}

void Notifications::Subscribe(int node, const Source& source) {
  NodeSubscription& subscription = subscriptions_[static_cast<std::size_t>(node)];
  if (subscription.channel != source.channel) return;  // A later Listen() has changed the channel.
  const std::weak_ptr<Notifications> weak = weak_from_this();
  const SubscriptionHandler handler(
      [weak, node](const Message& message) {
        if (const auto self = weak.lock()) self->OnMessage(node, message.payload);
      },
      [weak, node] {
        // The subscription was interrupted and is back. The node may have skipped this client in
        // its queues meanwhile, so the owner must learn of the interruption.
        const auto self = weak.lock();
        if (!self) return;
        self->ReportListening(node, false);
        self->ReportListening(node, true);
      },
      [weak, node](const absl::Status& why) {
        if (const auto self = weak.lock()) self->OnRefused(node, why);
      });
  wire::SessionOptions options = options_;
  options.reconnect = [weak, node, backoff = options_.reconnect](int retries,
                                                                 const absl::Status& why) {
    const auto self = weak.lock();
    if (self && retries >= kQuietRetries) self->ReportFailure(node, why);
    return backoff(retries, why);
  };
  options.link.addresses.only = source.address;
  options.link.logins = source.logins;
  subscription.subscriber = std::make_shared<wire::Subscriber>(executor_, std::move(options),
                                                               source.locator, source.is_sharded);
  subscription.listener = std::make_shared<wire::Listener>(handler);
  subscription.subscriber->Subscribe(
      subscription.listener, source.channel, core::kNever,
      [weak, node, listener = subscription.listener](const absl::Status& status) {
        const auto self = weak.lock();
        if (!self || listener->closed) return;
        if (status.ok()) {
          self->ReportListening(node, true);
        } else {
          self->OnRefused(node, status);
        }
      });
}

// Called when the server has refused the subscription. Callers then poll for their locks instead of
// queuing, and the engine calls Listen() again later.
void Notifications::OnRefused(int node, const absl::Status& why) {
  if (owner_ == nullptr) return;
  subscriptions_[static_cast<std::size_t>(node)].channel.clear();
  ReportListening(node, false);
  ReportFailure(node, why);
}

void Notifications::ReportFailure(int node, const absl::Status& why) const {
  if (owner_ != nullptr) owner_->OnSubscriptionFailed(node, core::ToStd(why.message()));
}

void Notifications::OnMessage(int node, std::string_view text) {
  if (owner_ == nullptr) return;
  NodeSubscription& subscription = subscriptions_[static_cast<std::size_t>(node)];
  if (subscription.bytes_this_iteration == 0) {
    asio::post(executor_, [self = shared_from_this(), node] { self->OnIterationEnd(node); });
  }
  subscription.bytes_this_iteration += text.size();
  const bool is_persisted =
      subscription.bytes_this_iteration < kBacklogBytes && !subscription.had_backlog;
  owner_->OnNotification(node, text, is_persisted);
}

void Notifications::OnIterationEnd(int node) {
  if (owner_ == nullptr) return;
  NodeSubscription& subscription = subscriptions_[static_cast<std::size_t>(node)];
  subscription.had_backlog = subscription.bytes_this_iteration >= kBacklogBytes;
  subscription.bytes_this_iteration = 0;
}

void Notifications::Close() {
  owner_ = nullptr;
  const std::vector<NodeSubscription> to_close = std::exchange(subscriptions_, {});
  for (const NodeSubscription& subscription : to_close) {
    if (subscription.subscriber == nullptr) continue;
    subscription.subscriber->End(absl::CancelledError(core::kClosedByUser));
  }
}

}  // namespace holdfast::detail
