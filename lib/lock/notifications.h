// The Pub/Sub subscriptions of a client that waits for locks.
//
// Each node keeps a queue of the waiters for a lock. At a release, it grants the lock to the first
// waiter, and publishes a notification on the channel of that waiter's client.
#ifndef HOLDFAST_LOCK_NOTIFICATIONS_H_
#define HOLDFAST_LOCK_NOTIFICATIONS_H_

#include <asio/any_io_executor.hpp>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "redis/core/locator.h"
#include "redis/wire/link.h"
#include "redis/wire/subscriber.h"

namespace holdfast::detail {

// Keeps one subscription for each node, until Close(). Use it only on the strand `executor`.
class Notifications final : public std::enable_shared_from_this<Notifications> {
 public:
  class Owner {
   public:
    // Called when the subscription on `node` begins or ends.
    virtual void OnListening(int node, bool listening) = 0;
    // Called when `node` refuses the subscription, and when its connection fails again and again.
    virtual void OnSubscriptionFailed(int node, std::string_view why) = 0;
    // Called for each message. `persisted` is false if the server may have sent the message before
    // it wrote the grant to its disk.
    virtual void OnNotification(int node, std::string_view text, bool persisted) = 0;

   protected:
    ~Owner() = default;
  };

  // `owner` must live until Close().
  Notifications(const asio::any_io_executor& executor, Owner& owner, int node_count,
                const wire::LinkOptions& link, const std::string& client_name);

  // Where and how to subscribe for one node.
  struct Source {
    std::shared_ptr<core::Locator> locator;
    std::string channel;
    bool is_sharded = false;  // Whether to use sharded Pub/Sub, as a Redis Cluster requires.
    // The IP address to which the node's lock requests go, or empty. The subscription must use the
    // same one, because a host name may lead to several servers.
    std::string address = {};
    std::shared_ptr<wire::LoginSource> logins = {};
  };

  // Subscribes to `source.channel` on the node, unless that is its channel already. A different
  // channel gets a new connection, because the old one may lead to a server that has been replaced
  // as master without noticing.
  void Listen(int node, Source source);
  // Ends the node's subscription, until the next Listen(). The owner is not notified.
  void StopListening(int node);
  void Close();

 private:
  struct NodeSubscription {
    std::string channel;  // Empty if the server has refused the subscription.
    std::shared_ptr<wire::Subscriber> subscriber;
    std::shared_ptr<wire::Listener> listener;
    // The size of the messages that have arrived in this iteration of the event loop.
    std::size_t bytes_this_iteration = 0;
    // Whether the last iteration with messages brought so many that the server may have had to
    // buffer its output.
    bool had_backlog = false;
  };

  void Subscribe(int node, const Source& source);
  void OnRefused(int node, const absl::Status& why);
  void ReportFailure(int node, const absl::Status& why) const;
  void OnMessage(int node, std::string_view text);
  void OnIterationEnd(int node);
  void ReportListening(int node, bool listening) const {
    if (owner_ != nullptr) owner_->OnListening(node, listening);
  }

  const asio::any_io_executor executor_;
  Owner* owner_;  // Null after Close().
  wire::SessionOptions options_;
  std::vector<NodeSubscription> subscriptions_;  // One for each node.
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_NOTIFICATIONS_H_
