// The interfaces through which a connection finds its server, and reaches it.
#ifndef HOLDFAST_REDIS_CORE_LOCATOR_H_
#define HOLDFAST_REDIS_CORE_LOCATOR_H_

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/endpoint.h"
#include "redis/core/auth.h"
#include "redis/core/cluster_check.h"
#include "redis/core/node_address.h"
#include "redis/core/pipeline.h"

namespace holdfast::core {

// The tag of a link's own commands, which its owner must not use.
inline constexpr Tag kLinkTag = static_cast<Tag>(-3);

// Moves the bytes of a pipeline to and from one server. Each connection attempt needs a new link.
// Before the owner is destroyed, it must have called Detach() or received OnEnd().
class LinkBase {
 public:
  // Gets the replies, too.
  class Owner : public Pipeline::Receiver {
   public:
    // The connection is open, but TLS or the login is not complete yet. `missing` is the problem if
    // that never happens.
    virtual void OnStillConnecting(NodeProblem /*missing*/) {}
    // The connection is open. Now the link logs in, or the owner starts its own handshake.
    virtual void OnOpen() {}
    // The server is loading its data, or is busy with a script. The link will log in again in a
    // moment.
    virtual void OnNotYet(const NodeProblem& /*problem*/) {}
    // The link has logged in, and is ready for commands.
    virtual void OnLoggedIn() {}
    // Called before each write: the last moment to add commands to it.
    virtual void BeforeWrite() {}
    // The credentials have changed, and the connection cannot log in again, because it receives
    // pushes. The owner must replace the link.
    virtual void OnLoginOutdated() {}
    // The connection has ended. OnNoReply() follows for each unanswered command, unless the link
    // was not ready yet.
    virtual void OnEnd(NodeProblem problem) = 0;

   protected:
    ~Owner() = default;
  };

  // Connects, and logs in with `login`. Without `login` the owner does its own handshake from
  // OnOpen() on, and ends it with SetReady().
  virtual void Start(const Endpoint& endpoint, std::optional<LoginOptions> login) = 0;
  // Ends the owner's handshake. From now on each command has `command_timeout` for its reply.
  virtual void SetReady(milliseconds command_timeout) = 0;

  // Add commands here, and call ScheduleFlush().
  Pipeline& pipeline() { return pipeline_; }
  // Writes all added commands in one piece at the end of the event loop's iteration.
  virtual void ScheduleFlush() = 0;
  // Sets whether the event loop wakes up for received bytes. Has no effect before SetReady().
  virtual void SetAwaited(bool awaited) = 0;

  // Ends the connection, and calls OnEnd() with this problem.
  virtual void Fail(NodeProblem problem) = 0;
  // Ends the connection without calling the owner.
  virtual void Detach() = 0;

  // The IP address, and whether the host name has untried ones. Also valid after the end.
  virtual std::string address() const = 0;
  virtual bool has_more_addresses() const = 0;
  // All IP addresses of the host name, once the link has connected to one of them.
  virtual std::vector<std::string> all_addresses() const = 0;
  // From OnOpen() on, this has the login that the handshake must send.
  const Endpoint& endpoint() const { return endpoint_; }
  TimePoint connect_deadline() const { return connect_deadline_; }  // Includes the handshake.
  milliseconds command_timeout() const { return command_timeout_; }

  // For the master of a Sentinel group: when the latest round began in which a majority of the
  // Sentinels named it. No client can have found its successor before then (F8).
  TimePoint named_master_at() const { return named_master_at_; }
  void OnNamedMaster(TimePoint start) { named_master_at_ = std::max(named_master_at_, start); }

 protected:
  ~LinkBase() = default;

  Pipeline pipeline_{kOwnReplyLimits};
  Endpoint endpoint_;
  TimePoint connect_deadline_;
  milliseconds command_timeout_{0};
  TimePoint named_master_at_ = kLongAgo;
};

// A group as one Sentinel sees it, or as a majority does.
struct GroupView {
  NodeAddress master = {};
  int sentinels = 1;             // Includes dead ones, until SENTINEL RESET.
  int named_sentinels = 1;       // In the client's options.
  std::string sentinel_id = {};  // Of the Sentinel that has answered, if it tells.
};

// Each try takes its address, TLS setting, login and database from the locator's answer. An error
// counts as a failed try. A locator lives on the strand of the connections that share it.
class Locator {
 public:
  virtual ~Locator() = default;

  // Calls `done` once, perhaps inside this call, and by `deadline` at the latest. Errors:
  // kPermissionDenied fails waiting commands and subscriptions at once; kFailedPrecondition tells
  // locks that waiting will not help.
  using Located = absl::AnyInvocable<void(absl::StatusOr<Endpoint>)>;
  virtual void Locate(TimePoint deadline, Located done) = 0;

  // What messages call the server until it is found.
  virtual std::string name() const { return "the server"; }

  // Ends `link`, which was started for an answer, when the client leaves that server: for the new
  // master of a Sentinel group, or for another cluster.
  virtual void Track(const std::shared_ptr<LinkBase>& link) {
    if (const auto check = cluster_check()) check->Track(link);
  }

  // The next functions are for clusters.

  // What each new connection must pass; null if the server is not part of a cluster.
  virtual std::shared_ptr<ClusterCheck> cluster_check() const { return nullptr; }
  // Takes the cluster-node-timeout that a server has reported.
  virtual void OnNodeTimeout(milliseconds /*timeout*/) {}
  // Whether a node filter decides which servers may have locks.
  virtual bool has_filter() const { return false; }
  // Returns the server, with its login, if Locate() has just failed only because of the filter.
  virtual std::optional<Endpoint> excluded_server() const { return std::nullopt; }
  // Asks the filter again, and returns whether it excludes the present server.
  virtual bool IsServerExcluded() const { return false; }

  // The rest is for Sentinel groups.

  // Why the latest round has found no master, or how far the first has come. Otherwise empty.
  virtual std::string problem() const { return ""; }
  // What the Sentinels said when the master was last located.
  virtual std::optional<GroupView> group() const { return std::nullopt; }
  // Checks at once whether another server has become the master.
  virtual void Recheck() {}
  // Closes the locator's own connections, until the next Locate().
  virtual void Stop() {}
};

// For a server whose address and login never change.
class FixedLocator final : public Locator {
 public:
  explicit FixedLocator(Endpoint endpoint, std::shared_ptr<ClusterCheck> cluster_check = nullptr)
      : endpoint_(std::move(endpoint)), cluster_check_(std::move(cluster_check)) {}

  void Locate(TimePoint, Located done) override { done(endpoint_); }
  std::string name() const override { return endpoint_.name(); }
  std::shared_ptr<ClusterCheck> cluster_check() const override { return cluster_check_; }

 private:
  const Endpoint endpoint_;
  const std::shared_ptr<ClusterCheck> cluster_check_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_LOCATOR_H_
