// The connections that earlier transactions on watched keys have left.
#ifndef HOLDFAST_REDIS_WATCH_POOL_H_
#define HOLDFAST_REDIS_WATCH_POOL_H_

#include <asio/any_io_executor.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "net/async.h"
#include "redis/wire/session.h"

namespace holdfast::detail {

// Lives on the strand of its client. Create it with std::make_shared.
class WatchPool final : public std::enable_shared_from_this<WatchPool> {
 public:
  using Session = std::shared_ptr<wire::Session>;

  explicit WatchPool(const asio::any_io_executor& strand) : timer_(strand) {}

  // Changes with each Clear().
  std::uint64_t generation() const { return generation_; }

  // Returns a ready connection to the server with this name, or null. It may still watch keys.
  Session Take(std::string_view server);

  // Keeps or closes a connection that was taken or opened in this generation.
  void Give(Session session, std::uint64_t generation);

  // Closes all connections, including those in use when they are given back.
  void Clear();

 private:
  struct Entry {
    Session session;
    bool is_old = false;  // It was here at the last sweep.
  };

  void SweepLater();
  void Sweep();

  std::vector<Entry> entries_;  // The latest is at the end.
  std::uint64_t generation_ = 0;
  net::StrandAlarm timer_;
  bool is_sweep_due_ = false;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_REDIS_WATCH_POOL_H_
