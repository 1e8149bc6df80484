// Recognises the servers' error replies, and makes the errors that holdfast/redis_errors.h
// describes.
#ifndef HOLDFAST_REDIS_CORE_ERRORS_H_
#define HOLDFAST_REDIS_CORE_ERRORS_H_

#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/time.h"
#include "holdfast/errors.h"
#include "holdfast/redis_errors.h"

namespace holdfast::core {

// Recognises errors by their words where the error code does not tell enough, for Redis 6.0 to 8
// and Valkey 7.2 to 9.

// Removes the name and the line of a script, which servers before Redis 7 put before its error.
std::string_view WithoutScriptPrefix(std::string_view error_reply);

// Returns the first word of the error after any such prefix, such as OOM.
std::string_view ErrorCodeOf(std::string_view error_reply);

// The server refuses the user name, the password, or a command that the user has no right to, also
// within a script.
bool IsDenial(std::string_view error_reply);

// The server refuses the connection and closes it. It has not read any command.
bool IsTurnedAway(std::string_view error_reply);

// The server will never execute the command, also within a script: the command is unknown, renamed
// or disabled, or names a database that the server does not have.
bool LacksCommand(std::string_view error_reply);

// The server executes no commands until it has loaded its data.
bool IsLoading(std::string_view error_reply);

// Whether an error reply shows that a formerly ready server is a replica now: the server refuses
// writes, has lost its master, or is loading data from its master. The command was not executed.
// After a fail-over the address of such a server may already lead to the new master.
bool ShowsReplica(std::string_view error_reply);

// The server refuses writes, because too few replicas follow it. They may have a new master.
bool LacksReplicas(std::string_view error_reply);

NodeCause CauseOfReply(std::string_view error_reply);

// Decides when a client connects again to find the master: at once, and then less and less often,
// because the address may be that of a replica on purpose.
class SearchForMaster {
 public:
  // Whether to connect again at `now`, after a reply for which ShowsReplica() is true.
  bool IsDue(TimePoint now);

 private:
  nanoseconds pause_{0};
  TimePoint next_ = kLongAgo;
};

}  // namespace holdfast::core

namespace holdfast::detail {

// Returns core::ErrorCodeOf() for the error reply behind `status`, or "" if there is none.
std::string ErrorCodeOf(const absl::Status& status);

// The status for an error reply. The message is the text of the reply: printable, at most 500
// bytes, and without quoted arguments, since an unknown command may have been AUTH with a password.
absl::Status ErrorReplyStatus(std::string_view error_reply);

// For a client of a single server: if the error shows that the server is part of a cluster, adds
// what to do about that.
absl::Status WithClusterAdvice(const absl::Status& error);

// The command was certainly not sent. The message is `why`, followed by a remark that says so.
absl::Status NotSent(absl::StatusCode code, const std::string& why);
absl::Status NotSent(const absl::Status& why);

// The command was sent, but certainly not executed. WasNotSent() is true for this error too.
absl::Status NotExecuted(absl::StatusCode code, const std::string& why);

// The command was sent, at least in part, and no reply came. The message is `why`, followed by a
// remark that says so.
absl::Status MayBeExecuted(absl::StatusCode code, const std::string& why);

// Undoes NotSent(), NotExecuted() or MayBeExecuted().
absl::Status WithoutDelivery(const absl::Status& status);

// Attaches the cause of a connection's failure, for CauseOf().
absl::Status WithCause(absl::Status status, NodeCause cause);

// Whether one side refuses the other's certificate. Retrying does not help then.
bool IsAboutCertificate(NodeCause cause);

// Returns the attached cause, or that of an error reply. Of several errors, the first cause counts,
// but kNotRedis wins, because it ends a wait. A refused certificate counts only if all errors are
// of that kind, because another server may soon answer.
NodeCause CauseOf(const absl::Status& status);
NodeCause CauseOf(std::span<const absl::Status> errors);

// The same error with "<where>: " in front of its message.
absl::Status WithContext(const std::string& where, const absl::Status& status);

}  // namespace holdfast::detail

#endif  // HOLDFAST_REDIS_CORE_ERRORS_H_
