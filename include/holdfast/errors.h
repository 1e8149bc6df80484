// The errors of lock operations: an `absl::Status` with a payload that these functions read.
//
//   absl::StatusOr<BlockingLock> lock = client->Acquire("order:42");
//   if (IsHeldByOther(lock.status())) {
//     std::cerr << "busy: " << GetFailure(lock.status())->holder << "\n";
//   }
//
// The status codes, and the predicates that test for each kind of error:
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
//   kOutOfRange          IsRunRefused: the servers will never accept this run of a job.
//   kCancelled           The caller cancelled the operation, or the client was closed.
//   kInvalidArgument     A name or an option is invalid. The message says which.
//   kPermissionDenied    The servers refuse the credentials or a command (ACL).
//   kUnknown             With GetInnerLockError: your function has run under its lock, and has
//                        failed to get another lock.
//
// You can retry a call that fails with IsHeldByOther, IsNoQuorum or IsUndecided. From Atomize,
// RunOnce and the other calls that wrap a function, these errors always mean that your function has
// not run.
//
// Do not parse messages: they are for people, and may change. std::format and std::print
// accept `status.message()`, and also the whole status, which they begin with its code. With `<<`,
// log only the message, because a whole status would also print its raw payload.
#ifndef HOLDFAST_ERRORS_H_
#define HOLDFAST_ERRORS_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

// How one server responded to a request to acquire, extend or release a lock.
enum class Vote : std::uint8_t {
  kPending,   // The server had not replied yet when the other servers decided the result.
  kGranted,   // The server did what was asked.
  kHeld,      // The server refused to grant the lock, because another client holds it.
  kAbsent,    // The server could not extend or release the lock, because it no longer has it.
  kLate,      // The server got the request after its deadline, and changed nothing.
  kDown,      // The client is not connected to the server. `NodeVote::reason` says why.
  kNoAnswer,  // The server is connected, but did not reply in time.
  kDenied,    // The server refuses the credentials, or the user lacks ACL permissions.
  kError,     // The server has a problem that no other value covers, such as an error reply.
  // The server is connected, but grants no locks yet, because it may have lost locks that are still
  // in use (docs/how-it-works.md, Quarantine).
  kQuarantined,
  // The server cannot be used for locks. It was set up by clients with a different configuration,
  // or it is a replica, or the client's list has the same server twice under different addresses,
  // or the setup has a risk that you have not acknowledged.
  kRefused,
};

// Returns a short name of `vote` for logs, such as "granted", "held" or "absent".
const char* VoteName(Vote vote);

// Why a server does not grant locks, as a value that programs can test. Only common problems with a
// known remedy have their own value, and all others are kOther. Later versions may add values.
enum class NodeCause : std::uint8_t {
  kOther,  // There is no problem, or none of the other values describes it.
  // All servers are empty, as on their first use. An empty server may also have lost its locks, so
  // the servers wait once for `ClientOptions::max_ttl` before they grant any.
  kFirstWait,
  kNotSetUp,                // The server is empty, and this `read_only` client may not set it up.
  kOtherMembers,            // Clients with a different list of servers have set the server up.
  kOtherSettings,           // Clients with another `max_ttl` or quorum have set the server up.
  kReplica,                 // The server is a replica, and only masters can grant locks.
  kNotRedis,                // Something other than Redis replies at this address.
  kNeedsPassword,           // The server requires a password, and the client has none.
  kOnlyUserName,            // The server refuses credentials that have a user name but no password.
  kSentinelLogin,           // The server's Sentinels refuse the client's credentials.
  kLacksPermission,         // The Redis user lacks an ACL permission.
  kUnknownAuthority,        // The client does not know the CA of the server's certificate.
  kNeedsClientCertificate,  // The client has no certificate that the server accepts.
  kOutOfMemory,             // The server refuses writes because it has reached `maxmemory`.
  kTooFewReplicas,          // The master has lost its replicas, and so may have been replaced.
  kWrongCertificateName,    // The server's certificate is for another host.
  kInvalidCertificate,      // The server's certificate has expired, or has another lasting defect.
  // The server has just become the master in a failover, and grants no locks for about 2 s. This
  // short wait replaces the usual longer wait if `ClientOptions::trust_failover` is set.
  kTrustedFailover,
  // The server was restarted, and grants no locks for `ClientOptions::max_ttl` after a client has
  // first reached it.
  kRestarted,
};

// What one server replied to a request, or why it could not reply.
struct NodeVote {
  // The server's `host:port`, as in `NodeStatus::node`. On a single cluster, each lock is stored in
  // several hash slots that count as separate servers, and this is the hash tag of one such slot.
  std::string node = {};

  // Whether the server did what was asked, and if not, the kind of failure.
  Vote vote = Vote::kPending;

  // An explanation of `vote` for people, which may be empty. It never contains a password.
  std::string reason = {};

  // The time from sending the request to receiving the reply, or nullopt if there was no reply.
  std::optional<std::chrono::nanoseconds> round_trip = {};

  // The server's problem as a value that programs can test, such as kNeedsPassword or kReplica. It
  // is kOther if there is no problem, or if no other value describes it.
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
    kLost,           // The lock was lost, released, or given up with Detach (IsLost).
    kCancelled,      // The caller cancelled the operation, or the client was closed.
    kMisconfigured,  // The client's configuration does not fit the servers (IsMisconfigured).
    kAlreadyRun,     // The job was already started for this time, or is paused (IsAlreadyRun).
    kRunRefused      // The servers will never accept this run of a job (IsRunRefused).
  };

  // Why the operation failed. It determines which of the other fields are set.
  Kind kind = Kind::kOther;

  // A short description of the failure. Unlike the status message, it does not include the lock's
  // name or the replies of the servers.
  std::string summary = {};

  // Who holds the lock (if `kind` is kHeld) or has run the job (kAlreadyRun), such as "web-1:4711".
  // This is the other client's `ClientOptions::owner`, or empty if another lock library holds the
  // lock. If there is no single holder, because the lock is shared or is reserved for a queued
  // caller, it is a description such as "3 readers".
  std::string holder = {};

  // If `kind` is kHeld, the time that the holder's lock had left at the servers' last reply, or
  // nullopt if that is unknown. The lock is not necessarily yours after this time, because the
  // holder may extend it, and queued callers come first. If your call waited in the lock's queue,
  // `remaining` and `holder` may be as old as the start of that wait.
  std::optional<std::chrono::milliseconds> remaining = {};

  // The reply of each server, in the order of `Client::Nodes`, or empty if no server was asked. If
  // `ClientOptions::groups` spreads the locks over several sets of a cluster's hash slots, the list
  // covers only the set that stores this lock.
  std::vector<NodeVote> votes = {};

  // If `kind` is kHeld, the caller's last known position in the lock's queue, where 1 is the next
  // to get the lock. It is 0 if the caller did not wait in the queue.
  int queue_position = 0;

  // If `kind` is kHeld, the last known number of callers in the lock's queue. It is 0 if the caller
  // did not wait in the queue.
  int queue_length = 0;

  // If `kind` is kHeld, the number of readers or semaphore permits that hold the lock. It is 0 for
  // an exclusive lock.
  int holders = 0;

  // If `kind` is kHeld or kMisconfigured, the number of semaphore permits that the servers store
  // for this name, or 0 if they store none.
  int max_holders = 0;

  // If `kind` is kAlreadyRun, whether the run was refused because the job is paused.
  bool paused = false;

  // If `kind` is kRunRefused, the servers refuse all runs that are scheduled up to this time.
  std::optional<std::chrono::sys_time<std::chrono::milliseconds>> refused_up_to = {};

  // When the lock expires, if `kind` is kHeld and the holder has acquired the lock for a fixed time
  // with `AcquireOptions::keep_for`. It is the same expiry as `remaining`, as a time of this host's
  // clock.
  //
  // In two cases, it is only the end of the lock's current TTL, so the lock may last longer: while
  // the holder's Acquire call is still in progress, and once the holder has extended the lock
  // beyond `keep_for`.
  std::optional<std::chrono::sys_time<std::chrono::milliseconds>> kept_until = {};

  // Whether the lock may still be taken in Redis although your call has failed. This is set only
  // for a call with `AcquireOptions::keep_for`. The client keeps trying to release the lock. If it
  // does not succeed, nobody can acquire the lock until `keep_for` is over, or until somebody
  // removes the lock with `holdfast break`.
  bool may_stay_taken = false;

  // If RunOnce or CoRunOnce has failed with kAlreadyRun, what became of the run that you asked for:
  //   - "ok", or the text of its failure, if another call has made the run and it has ended.
  //   - kOutcomeOvertaken, if nobody has made the run, and a later run now keeps it from starting.
  //   - kOutcomeUnknown, if the records cannot tell: the run has started and its process has died,
  //     or they do not reach back to it.
  //   - Empty otherwise: the run may be in progress, the job is paused, or a scheduler has given
  //     the run up.
  //
  // If such a call has `recoveries` and has failed with kHeld, it is kOutcomeUnfinished if this
  // very run has started elsewhere and has no result yet. It is empty if the job's previous run is
  // in the way.
  std::string outcome = {};
};

// The `Failure::outcome` of a run that has not taken place, because a later one was started first.
inline constexpr char kOutcomeOvertaken[] = "overtaken";

// The `Failure::outcome` of a run that can no longer start, and may or may not have done its work.
inline constexpr char kOutcomeUnknown[] = "unknown";

// The `Failure::outcome` of a run with `recoveries` that has started, and may yet be interrupted.
// Call again later, to get its result or to take it over.
inline constexpr char kOutcomeUnfinished[] = "unfinished";

// Returns the details of a lock error, or nullopt if `status` has none. There are always details if
// a predicate such as IsHeldByOther or IsLost returns true. There are none for OK, kInvalidArgument
// and the errors of other libraries.
std::optional<Failure> GetFailure(const absl::Status& status);

// Returns whether the call failed because another caller holds the lock, or the lock is reserved
// for the callers in its queue.
bool IsHeldByOther(const absl::Status& status);

// Returns whether the call failed because its time ran out before enough servers had replied.
bool IsUndecided(const absl::Status& status);

// Returns whether the call failed because too few servers can grant locks. The others are
// unreachable, reply with errors such as OOM, or are in quarantine: a server that is new, has
// restarted or has failed over waits until any locks that it may have lost have expired.
bool IsNoQuorum(const absl::Status& status);

// Returns whether the call failed because you no longer hold the lock. The lock was lost (it
// expired or was removed from Redis), or you have already released it or given it up with Detach.
bool IsLost(const absl::Status& status);

// Returns whether the call failed because the client's configuration does not fit the servers. That
// is the case if too many servers have one of these problems:
//   - The server was set up by clients with a different configuration, such as another `max_ttl`.
//   - The server is a replica.
//   - The client's `ClientOptions::node_filter` excludes the server.
//   - The setup could give a lock two holders, and `ClientOptions::acknowledged_warnings` lacks the
//     name of that risk. For example, the server's host name resolves to several masters.
//   - The server stores a different number of permits for the semaphore
//     (`AcquireOptions::max_holders`).
//   - The server is the only one, and cannot keep a lock for as long as `AcquireOptions::keep_for`.
bool IsMisconfigured(const absl::Status& status);

// Returns whether a run of a scheduled job was refused because a client has already started the
// job, or because the job is paused. A start counts if it was for the same scheduled time
// (`Firing::instant`) or a later time. `Failure::outcome` tells these cases apart.
bool IsAlreadyRun(const absl::Status& status);

// Returns whether the servers refuse a run of a job for good, because they cannot tell whether it
// has already taken place. Either they may have lost its record, as in a restart or failover, or
// its time is more than 31 days ago. A retry never succeeds. In the first case, a call with
// Unknown::kRun can still make the run, at the risk of repeating it.
bool IsRunRefused(const absl::Status& status);

// Returns the error with which your function has failed to get another lock, or nullopt if `status`
// is any other result.
//
// From a call that wraps a function, such as Atomize, RunOnce or GetOrCompute, the errors
// IsHeldByOther, IsNoQuorum, IsUndecided, IsAlreadyRun and IsRunRefused mean that the function has
// not run. So if the function itself returns such an error, the call fails with kUnknown instead,
// and `status` contains the original error. Do not repeat such a call unless it is safe to repeat
// the function.
std::optional<absl::Status> GetInnerLockError(const absl::Status& status);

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

}  // namespace holdfast

#endif  // HOLDFAST_ERRORS_H_
