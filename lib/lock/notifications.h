// The subscriptions by which nodes tell a client that its turn in a queue has come.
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

// Keeps one subscription for each node, until Close(). For one strand, `executor`.
class Notifications final : public std::enable_shared_from_this<Notifications> {
 public:
  class Owner {
   public:
    virtual void OnListening(int node, bool listening) = 0;
    // See core::Engine::OnNotification().
    virtual void OnNotification(int node, std::string_view text, bool persisted) = 0;

   protected:
    ~Owner() = default;
  };

  // `owner` must live until Close().
  Notifications(const asio::any_io_executor& executor, Owner& owner, int nodes,
                const wire::LinkOptions& link, const std::string& client_name);

  struct Source {
    std::shared_ptr<core::Locator> locator;
    std::string channel;
    bool sharded = false;  // The channel is in the slot of a cluster's seat.
    // The IP address that the node's locks use, because a host name may lead to several servers.
    std::string address = {};
    std::shared_ptr<wire::LoginSource> logins = {};
  };

  // See core::Transport::Listen(). Another channel gets a new connection, because the old one may
  // lead to a server that is not the master any more, and has not noticed.
  void Listen(int node, Source source);
  void Close();

 private:
  struct Ear {
    std::string channel;  // Empty if the server has refused the subscription.
    std::shared_ptr<wire::Subscriber> subscriber;
    std::shared_ptr<wire::Listener> listener;
    std::size_t heard = 0;  // Bytes, in this turn of the loop.
    bool crowded = false;   // The last turn brought too many.
  };

  void Subscribe(int node, const Source& source);
  void OnEnd(int node);
  void Hear(int node, std::string_view text);
  void EndTurn(int node);
  void Tell(int node, bool listening) const {
    if (owner_ != nullptr) owner_->OnListening(node, listening);
  }

  const asio::any_io_executor executor_;
  Owner* owner_;
  wire::SessionOptions options_;
  std::vector<Ear> ears_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_NOTIFICATIONS_H_
