#include "lock/notifications.h"

#include <asio/post.hpp>
#include <utility>

#include "holdfast/redis_options.h"
#include "holdfast/subscription.h"

namespace holdfast::detail {
namespace {

constexpr core::milliseconds kPing{10'000};

// A server sends a notice only after persisting the grant, except when its output had to wait for
// the client to read. The server may forget the grants of such notices in a crash.
constexpr std::size_t kCrowd = 8 * 1024;

}  // namespace

Notifications::Notifications(const asio::any_io_executor& executor, Owner& owner, int nodes,
                             const wire::LinkOptions& link, const std::string& client_name)
    : executor_(executor),
      owner_(&owner),
      options_{.link = link, .reconnect = ReconnectWithBackoff()},
      ears_(static_cast<std::size_t>(nodes)) {
  options_.login.client_name = client_name;
  options_.ping_interval = kPing;
}

void Notifications::Listen(int node, Source source) {
  if (owner_ == nullptr) return;
  Ear& ear = ears_[static_cast<std::size_t>(node)];
  if (std::exchange(ear.channel, source.channel) == source.channel) return;
  const bool replaces = ear.subscriber != nullptr;
  if (replaces) {
    ear.listener->closed = true;
    std::exchange(ear.subscriber, nullptr)
        ->End(absl::CancelledError("another connection takes its place"));
  }
  asio::post(executor_, [self = shared_from_this(), node, replaces, source = std::move(source)] {
    if (replaces) self->Tell(node, false);
    if (self->owner_ != nullptr) self->Subscribe(node, source);
  });
}

// After a gap, the node may have skipped the client in its queues.
void Notifications::Subscribe(int node, const Source& source) {
  Ear& ear = ears_[static_cast<std::size_t>(node)];
  if (ear.channel != source.channel) return;  // A later call of Listen() follows.
  const std::weak_ptr<Notifications> weak = weak_from_this();
  const SubscriptionHandler handler(
      [weak, node](const Message& message) {
        if (const auto self = weak.lock()) self->Hear(node, message.payload);
      },
      [weak, node] {
        const auto self = weak.lock();
        if (self) self->Tell(node, false);
        if (self) self->Tell(node, true);
      },
      [weak, node](const absl::Status& /*why*/) {
        if (const auto self = weak.lock()) self->OnEnd(node);
      });
  wire::SessionOptions options = options_;
  options.link.addresses.only = source.address;
  options.link.logins = source.logins;
  ear.subscriber = std::make_shared<wire::Subscriber>(executor_, std::move(options), source.locator,
                                                      source.sharded);
  ear.listener = std::make_shared<wire::Listener>(handler);
  ear.subscriber->Subscribe(ear.listener, source.channel, core::kNever,
                            [weak, node, listener = ear.listener](const absl::Status& status) {
                              const auto self = weak.lock();
                              if (!self || listener->closed) return;
                              status.ok() ? self->Tell(node, true) : self->OnEnd(node);
                            });
}

// The server has refused the subscription. The client waits without the queue, and asks again
// later.
void Notifications::OnEnd(int node) {
  if (owner_ == nullptr) return;
  ears_[static_cast<std::size_t>(node)].channel.clear();
  Tell(node, false);
}

void Notifications::Hear(int node, std::string_view text) {
  if (owner_ == nullptr) return;
  Ear& ear = ears_[static_cast<std::size_t>(node)];
  if (ear.heard == 0) {
    asio::post(executor_, [self = shared_from_this(), node] { self->EndTurn(node); });
  }
  ear.heard += text.size();
  owner_->OnNotification(node, text, /*persisted=*/ear.heard < kCrowd && !ear.crowded);
}

void Notifications::EndTurn(int node) {
  if (owner_ == nullptr) return;
  Ear& ear = ears_[static_cast<std::size_t>(node)];
  ear.crowded = std::exchange(ear.heard, 0) >= kCrowd;
}

void Notifications::Close() {
  owner_ = nullptr;
  for (const Ear& ear : std::exchange(ears_, {})) {
    if (ear.subscriber == nullptr) continue;
    ear.subscriber->End(absl::CancelledError("the client was closed"));
  }
}

}  // namespace holdfast::detail
