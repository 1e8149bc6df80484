// Fake servers in memory, for unit tests of code that takes locks. Link with holdfast::testing.
//
//   holdfast::testing::InMemoryNodes nodes;
//   auto client = holdfast::BlockingClient::Create(nodes.options());
//   auto other = nodes.Hold("order:42");
//   EXPECT_TRUE(holdfast::IsHeldByOther(ShipOrder(*client, 42)));
//
// The clients are ordinary clients, and the fake servers run the same Lua scripts as real ones.
// If a mock has to return an error without using a client, see holdfast/errors.h.
#ifndef HOLDFAST_TESTING_H_
#define HOLDFAST_TESTING_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast {

namespace detail {
class MemoryConnector;
}

// Support for unit tests of code that takes locks.
namespace testing {

// Fake Redis servers inside this process, for unit tests. They are independent of each other, need
// no port or file, and grant locks at once. Each object has its own servers, which last until the
// object and its clients are destroyed.
//
// Time: the servers use the real clock.
// Threads: any member may be called from any thread, but not from a callback of a BlockingClient.
// Cache: the last server also serves caches and FencedSet. `Client::redis()` supports only the
//   commands that these need, and gets an error reply for others.
// Limits: other processes cannot reach the servers, nor can a forked child. The servers simulate
//   neither Redis Cluster nor Sentinel. They never restart, and so never go into quarantine.
// Safety: only a client that is created from options() uses these servers. No setting or server
//   failure can make a production client do so.
class InMemoryNodes {
 public:
  // Starts `count` fake servers, 1 to 15. Pass your program's `options` if it needs settings such
  // as its own `max_ttl` or `key_prefix`. The servers, credentials, node filter and `cache` in
  // these options are ignored.
  // Errors: an invalid count or option is reported when a client is created. Throws
  //   std::system_error if no thread can be started.
  explicit InMemoryNodes(int count = 3, ClientOptions options = {});

  // Returns the options for a Client or a BlockingClient that uses these servers.
  const ClientOptions& options() const { return options_; }

  // Acquires a lock as if another process held it, so that you can test how your code handles a
  // busy lock. `owner` is the holder's name that others see. The lock is held until the result is
  // released or destroyed, whatever `how.auto_extend` says. Set `how.shared` for a read lock, or
  // `how.max_holders` for a semaphore permit.
  // Errors: those of `Client::Acquire`.
  absl::StatusOr<BlockingLock> Hold(const Names& names, std::string owner = "another process",
                                    AcquireOptions how = {}) const;

  // Takes the lock `name` away from all its holders, so that you can test how your code handles a
  // lost lock. Their `lost()` fires at once, on the calling thread. With real servers, a holder
  // notices the loss only at its next extension. To test that delay, call PrepareBreak and Break on
  // a second client instead.
  //
  // A Leader that loses its lock becomes the leader again at once, so check that its
  // `GetStats().terms` has increased.
  // Errors: kNotFound if nobody holds the lock, and the errors of `Client::Break`, such as
  //   IsNoQuorum.
  absl::Status TakeAway(std::string_view name) const;

  // Makes one server unreachable, as a network failure does. `node` is the server's number, counted
  // from 0. The server keeps its data. The call returns when each BlockingClient has noticed the
  // change. An asynchronous Client notices it only while its executor runs.
  // Errors: kInvalidArgument if there is no such server. kDeadlineExceeded if a BlockingClient does
  //   not react within 30 s, because one of its callbacks blocks.
  absl::Status Stop(int node) const;

  // Makes a stopped server reachable again. `node` is the server's number, counted from 0. The call
  // returns when each BlockingClient has noticed the change. An asynchronous Client notices it only
  // while its executor runs, so give its next Acquire a `wait`.
  // Errors: as for Stop.
  absl::Status Restore(int node) const;

  // Makes a majority of the servers unreachable, so that calls fail with IsNoQuorum. Locks that are
  // held cannot be extended, and are lost when their TTL is over.
  // Errors: as for Stop.
  absl::Status StopQuorum() const;

  // Makes all servers reachable again, as Restore does for one.
  absl::Status RestoreQuorum() const;

 private:
  absl::Status SetReachable(int first, int count, bool reachable) const;

  std::shared_ptr<detail::MemoryConnector> connector_;
  ClientOptions options_;
};

}  // namespace testing
}  // namespace holdfast

#endif  // HOLDFAST_TESTING_H_
