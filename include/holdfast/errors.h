// The errors of lock operations: an `absl::Status` with a payload that these functions read.
//
//   absl::StatusOr<BlockingLock> lock = client->Acquire("order:42");
//   if (IsHeldByOther(lock.status())) {
//     std::cerr << "busy: " << GetFailure(lock.status())->holder << "\n";
//   }
//
// Codes:
//
//   kAborted             IsHeldByOther: at the last attempt, the lock was held, or was reserved
//                        for callers in its queue. The holder may be this same client.
//   kDeadlineExceeded    IsUndecided: the time ran out before enough servers had replied.
//   kUnavailable         IsNoQuorum: too few servers can grant locks.
//   kFailedPrecondition  IsLost: the lock was lost, released or detached.
//                        IsMisconfigured: the servers are set up for another configuration, or
//                        store another number of permits.
//                        Without a payload: the call would block in a callback of its own client,
//                        or the client was created before fork(2).
//   kAlreadyExists       IsAlreadyRun: the job was started for this scheduled time or a later
//                        one, or is paused.
//   kCancelled           The caller cancelled the operation, or the client was closed.
//   kInvalidArgument     A name or an option is invalid. The message says which.
//   kPermissionDenied    The servers refuse the credentials or a command (ACL).
//
// Do not parse messages: they are for people, and may change.
#ifndef HOLDFAST_ERRORS_H_
#define HOLDFAST_ERRORS_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

// How one server responded to a request to acquire, extend or release a lock.
enum class Vote : std::uint8_t {
  kPending,   // The other servers had settled the result before this one replied.
  kGranted,   // The server did what was asked.
  kHeld,      // The server refused to grant the lock, because another client holds it.
  kAbsent,    // The server could not extend or release the lock, because it no longer has it.
  kLate,      // The server got the request after its deadline, and changed nothing.
  kDown,      // The client is not connected to the server. `NodeVote::reason` says why.
  kNoAnswer,  // The server is connected, but did not reply in time.
  kDenied,    // The server refuses the credentials, or the user lacks ACL permissions.
  kError,     // The server replied with an error that no other value covers.
  // The server is connected, but grants no locks yet, because it may have lost locks that are still
  // in use (docs/how-it-works.md, Quarantine).
  kQuarantined,
  // The server cannot be used for locks. It is set up for another configuration, is a replica, or
  // is already in the client's list under another address.
  kRefused,
};

// Returns a short name of `vote` for logs, such as "granted", "held" or "absent".
const char* VoteName(Vote vote);

// Why a server does not grant locks, for the problems that have a usual remedy. Later versions may
// add values.
enum class NodeCause : std::uint8_t {
  kOther,  // There is no problem, or none of the other values describes it.
  // All servers look new. They wait once before granting locks, in case they have lost data.
  kFirstWait,
  kNotSetUp,                // The server is empty, and a `read_only` client does not set it up.
  kOtherMembers,            // The server is set up for another list of servers.
  kOtherSettings,           // The server is set up for another `max_ttl` or quorum.
  kReplica,                 // The server is a replica, and only masters can grant locks.
  kNotRedis,                // Something other than Redis replies at this address.
  kNeedsPassword,           // The server requires a password, and the client has none.
  kOnlyUserName,            // The server refuses credentials that have a user name but no password.
  kSentinelLogin,           // The server's Sentinels refuse the client's credentials.
  kLacksPermission,         // The Redis user lacks an ACL permission.
  kUnknownAuthority,        // The client does not know the CA of the server's certificate.
  kNeedsClientCertificate,  // The client has no certificate that the server accepts.
  kOutOfMemory,             // The server refuses writes because it has reached `maxmemory`.
  kTooFewReplicas,          // The server refuses writes because of `min-replicas-to-write`.
  kWrongCertificateName,    // The server's certificate is for another host.
  kInvalidCertificate,      // The server's certificate has expired, or has another lasting defect.
  // The server briefly grants no locks after a failover (`ClientOptions::trust_failover`).
  kTrustedFailover,
};

// What one server replied to a request, or why it could not reply.
struct NodeVote {
  // The server's `host:port`, or on a cluster the hash tag of the seat, as in `NodeStatus::node`.
  std::string node = {};

  // Whether the server did what was asked, and if not, the kind of failure.
  Vote vote = Vote::kPending;

  // An explanation of `vote` for people, which may be empty. It never contains a password.
  std::string reason = {};

  // The time from sending the request to receiving the reply, or nullopt if there was no reply.
  std::optional<std::chrono::nanoseconds> round_trip = {};

  // The server's problem as a value that programs can test, if it has a usual remedy.
  NodeCause cause = NodeCause::kOther;

  // Advice on how to fix the problem, one sentence for each remedy. `reason` ends with the same
  // sentences, so you need this field only to display them separately.
  std::vector<std::string> remedies = {};
};

// The details of a failed lock operation, which GetFailure reads from an `absl::Status`.
struct Failure {
  // The reasons why a lock operation can fail.
  enum class Kind {
    kOther,          // The servers refuse the credentials or a command (kPermissionDenied).
    kHeld,           // Another caller holds the lock, or is ahead in its queue (IsHeldByOther).
    kUndecided,      // The time ran out before enough servers had replied (IsUndecided).
    kNoQuorum,       // Too few servers can grant locks (IsNoQuorum).
    kLost,           // The lock was lost, released or detached (IsLost).
    kCancelled,      // The caller cancelled the operation, or the client was closed.
    kMisconfigured,  // The client's configuration does not fit the servers (IsMisconfigured).
    kAlreadyRun      // The job was already started for this time, or is paused (IsAlreadyRun).
  };

  // Why the operation failed. It determines which of the other fields are set.
  Kind kind = Kind::kOther;

  // A short description of the failure. Unlike the status message, it does not include the lock's
  // name or the replies of the servers.
  std::string summary = {};

  // Who holds the lock (kHeld) or has run the job (kAlreadyRun), as given by that client's
  // `ClientOptions::owner`. It is empty if another lock library holds the lock. If the lock is
  // shared, or is free but reserved for its queue, it is a description such as "3 readers".
  std::string holder = {};

  // For kHeld, the time until the holder's lock expires, as of the servers' last reply, or nullopt
  // if unknown. You may not get the lock then, because the holder may extend it, and queued callers
  // come first. If the call waited in the queue, `remaining` and `holder` may date from the start
  // of that wait.
  std::optional<std::chrono::milliseconds> remaining = {};

  // The reply of each server, in the order of `Client::Nodes`, or empty if no server was asked. On
  // a cluster with several `ClientOptions::groups`, it covers only the group of this lock.
  std::vector<NodeVote> votes = {};

  // For kHeld, the caller's last known position in the lock's queue, where 1 is the next to get the
  // lock. It is 0 if the caller did not wait in the queue.
  int queue_position = 0;

  // For kHeld, the last known number of callers in the lock's queue. It is 0 if the caller did not
  // wait in the queue.
  int queue_length = 0;

  // For kHeld, the number of readers or semaphore permits that hold the lock. It is 0 for an
  // exclusive lock.
  int holders = 0;

  // For kHeld and kMisconfigured, the number of semaphore permits that the servers store for this
  // name, or 0 if they store none.
  int max_holders = 0;

  // For kAlreadyRun, whether the run was refused because the job is paused.
  bool paused = false;

  // The latest scheduled time for which the servers refuse to run the job. It is set only if too
  // many of them may have lost the job's run records, as in a restart or failover.
  std::optional<std::chrono::sys_time<std::chrono::milliseconds>> refused_up_to = {};

  // For kHeld, when a lock that was acquired with `AcquireOptions::keep_for` expires, by this
  // host's clock. This is the end of `remaining`. While the holder's Acquire call is still in
  // progress, or once the holder has extended the lock beyond `keep_for`, it is only the end of the
  // current TTL.
  std::optional<std::chrono::sys_time<std::chrono::milliseconds>> kept_until = {};

  // Whether a failed call with `AcquireOptions::keep_for` may have left the lock taken in Redis.
  // The client is trying to release it. If that fails too, the name stays blocked until `keep_for`
  // is over or somebody breaks the lock.
  bool may_stay_taken = false;
};

// Returns the details of a lock error, or nullopt if `status` has none. There are always details if
// a predicate such as IsHeldByOther or IsLost returns true. There are none for OK, kInvalidArgument
// and the errors of other libraries.
std::optional<Failure> GetFailure(const absl::Status& status);

// Returns whether the call failed because another caller holds the lock, or the lock is reserved
// for the callers in its queue.
bool IsHeldByOther(const absl::Status& status);

// Returns whether the call failed because its time ran out before enough servers had replied.
bool IsUndecided(const absl::Status& status);

// Returns whether the call failed because too few servers can grant locks. They are unreachable, or
// in quarantine after a restart or failover.
bool IsNoQuorum(const absl::Status& status);

// Returns whether the call failed because the lock was already lost, released or detached.
bool IsLost(const absl::Status& status);

// Returns whether the call failed because the client's configuration does not fit the servers. Too
// many of them are set up for another configuration, are replicas, are excluded by the client's
// node filter, or store a different `AcquireOptions::max_holders`.
bool IsMisconfigured(const absl::Status& status);

// Returns whether a run of a job was refused because the job is paused, or another client has
// started it for this scheduled time (`Firing::instant`) or a later one.
bool IsAlreadyRun(const absl::Status& status);

// Returns an error for the lock `name` that satisfies IsHeldByOther, for mocks and tests.
absl::Status HeldByOtherError(std::string_view name, std::string_view holder = "another process");

// Returns an error for the lock `name` that satisfies IsUndecided, for mocks and tests.
absl::Status UndecidedError(std::string_view name);

// Returns an error for the lock `name` that satisfies IsNoQuorum, for mocks and tests.
absl::Status NoQuorumError(std::string_view name);

// Returns an error for the lock `name` that satisfies IsLost, for mocks and tests.
absl::Status LostError(std::string_view name);

// Returns an error for the lock `name` that satisfies IsMisconfigured, for mocks and tests.
absl::Status MisconfiguredError(std::string_view name);

// Returns an error for the job `name` that satisfies IsAlreadyRun, for mocks and tests.
absl::Status AlreadyRunError(std::string_view name, std::string_view holder = "another process");

// Returns an error for the lock `name` with the given details, for mocks and tests. GetFailure
// returns `failure` for it, and the status code follows from `failure.kind`.
absl::Status MakeError(std::string_view name, const Failure& failure);

// A deprecated name for IsHeldByOther().
inline bool IsHeld(const absl::Status& status) { return IsHeldByOther(status); }

}  // namespace holdfast

#endif  // HOLDFAST_ERRORS_H_
