// A Boost.Asio service that takes locks on the servers in HOLDFAST_NODES.
//
// Include only the headers in holdfast/sync: the others include standalone Asio, which clashes with
// Boost's. The calls block, so they run on a thread pool, and the results return to the io_context.
#include <holdfast/sync.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <chrono>
#include <iostream>
#include <string>
#include <utility>

#include "server_log.h"

using namespace std::chrono_literals;

class Locks {
 public:
  Locks(boost::asio::io_context& io, holdfast::BlockingClient client)
      : io_(io), client_(std::move(client)) {}
  ~Locks() { client_.Close(); }  // Ends the waits, so that the pool can stop.

  // Calls `handler(absl::StatusOr<holdfast::BlockingLock>)` on the io_context.
  template <class Handler>
  void Acquire(std::string name, Handler handler) {
    boost::asio::post(pool_, [this, name = std::move(name), handler = std::move(handler),
                              work = boost::asio::make_work_guard(io_)]() mutable {
      auto lock = client_.Acquire(name, {.wait = 1min, .auto_extend = true});
      boost::asio::post(io_, [handler = std::move(handler), lock = std::move(lock)]() mutable {
        handler(std::move(lock));
      });
    });
  }

 private:
  boost::asio::io_context& io_;
  holdfast::BlockingClient client_;
  boost::asio::thread_pool pool_{4};  // Each call that waits for a lock occupies one thread.
};

absl::Status Serve() {
  const auto config = holdfast::ConfigFromEnvironment();
  if (!config.ok()) return config.status();
  const auto client = holdfast::BlockingClient::Create(WithServerLog(config->locks));
  if (!client.ok()) return client.status();

  boost::asio::io_context io;
  Locks locks(io, *client);
  absl::Status result;
  locks.Acquire("order:42", [&](absl::StatusOr<holdfast::BlockingLock> lock) {
    result = lock.status();
    if (lock.ok()) std::cout << "locked, with the fencing token " << lock->fence() << "\n";
    // Neither the lock's getters nor its destructor block. The destructor releases the lock.
  });
  io.run();
  return result;
}

int main() {
  const absl::Status status = Serve();
  if (!status.ok()) std::cerr << status.message() << "\n";
  return status.ok() ? 0 : 1;
}
