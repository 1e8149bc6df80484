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

#include "holdfast/detail/abseil.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast {

namespace detail {
class MemoryConnector;
}

// Support for unit tests of code that takes locks.
namespace testing {

// Fake Redis servers inside this process, for unit tests. Create your client from options() to use
// them. The servers do not replicate to each other, need no port or file, and grant locks at once.
// Each InMemoryNodes object has its own servers, which last until the object and its clients are
// destroyed.
//
// Time: the servers use the real clock.
// Threads: any member may be called from any thread, but not from a callback of a BlockingClient.
// Cache: caches and FencedSet work too, and store their data on the last of the servers.
//   `Client::redis()` supports only the commands that these two features need. Other commands get
//   an error reply.
// Limits: other processes cannot reach the servers, nor can a forked child. The servers simulate
//   neither Redis Cluster nor Sentinel. They never restart, so you cannot test the time after a
//   restart in which a real server grants no locks.
// Safety: only a client that is created from options() uses these servers. A production client
//   never falls back to them, whatever its settings are and whichever real server fails.
class InMemoryNodes {
 public:
  // Starts `count` fake servers, 1 to 15. If the code under test depends on client options such as
  // `max_ttl` or `key_prefix`, pass them in `options`. The servers, credentials, node filter and
  // `cache` in these options are ignored.
  // Errors: an invalid count or option is reported when a client is created. Throws
  //   std::system_error if no thread can be started.
  explicit InMemoryNodes(int count = 3, ClientOptions options = {});

  // Returns the options for a Client or a BlockingClient that uses these servers.
  const ClientOptions& options() const { return options_; }

  // Acquires a lock as if another process held it, so that you can test how your code handles a
  // busy lock. `owner` is the holder's name that others see. The lock is held until you release or
  // destroy the returned BlockingLock, whatever `how.auto_extend` says. Set `how.shared` for a read
  // lock, or `how.max_holders` for a semaphore permit.
  // Errors: the same as for `Client::Acquire`. For example, the call fails if the lock is already
  //   held.
  absl::StatusOr<BlockingLock> Hold(const Names& names, std::string owner = "another process",
                                    AcquireOptions how = {}) const;

  // Takes the lock `name` away from all its holders, so that you can test how your code handles a
  // lost lock. Each holder's `lost()` fires at once, on the calling thread. With real servers, a
  // holder would notice the loss only when it next extends the lock. To test that delay, call
  // PrepareBreak and Break on a second client instead.
  //
  // If you take the lock away from a Leader, it becomes the leader again at once. To verify that it
  // has noticed the loss, check that its `GetStats().terms` has increased.
  // Errors: kNotFound if nobody holds the lock. The errors of `Client::Break` are possible too, for
  //   example if you have stopped a majority of the servers.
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
  // Errors: kInvalidArgument if there is no such server. kDeadlineExceeded if a BlockingClient does
  //   not react within 30 s, because one of its callbacks blocks.
  absl::Status Restore(int node) const;

  // Makes a majority of the servers unreachable, so that you can test how your code handles an
  // outage of Redis. Calls then return errors for which IsNoQuorum() is true. Locks that are held
  // cannot be extended, and are lost when their TTL is over.
  // Errors: kDeadlineExceeded if a BlockingClient does not react within 30 s, because one of its
  //   callbacks blocks.
  absl::Status StopQuorum() const;

  // Makes all servers reachable again, after Stop or StopQuorum. Like Restore, the call returns
  // when each BlockingClient has noticed the change.
  absl::Status RestoreQuorum() const;

 private:
  absl::Status SetReachable(int first, int count, bool reachable) const;

  std::shared_ptr<detail::MemoryConnector> connector_;
  ClientOptions options_;
};

}  // namespace testing
}  // namespace holdfast

#endif  // HOLDFAST_TESTING_H_
