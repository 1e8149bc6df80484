// Functions that read the `absl::Status` of a failed Redis command.
//
//   absl::StatusOr<Reply> reply = client.Execute({"INCR", "orders"});
//   if (MayHaveBeenExecuted(reply.status())) …  // Do not just send it again.
//   if (auto error = GetRedisError(reply.status()); error && error->code == "WRONGTYPE") …
//
// These functions tell the failures of a command apart:
//
//   GetRedisError        The server replied with an error.
//   MayHaveBeenExecuted  The command was sent, but no reply came.
//   WasNotSent           The command was not executed, and can be sent again.
//
// None of them applies if the client itself rejects a command as invalid, such as an empty command.
//
// An error reply of the server gets one of these status codes:
//
//   kPermissionDenied    NOAUTH, WRONGPASS, NOPERM
//   kUnavailable         LOADING, BUSY, CLUSTERDOWN, MASTERDOWN, TRYAGAIN, NOREPLICAS, and too
//                        many clients
//   kFailedPrecondition  WRONGTYPE, READONLY, MISCONF, MOVED, ASK
//   kResourceExhausted   OOM
//   kNotFound            NOSCRIPT, NOGROUP
//   kAlreadyExists       BUSYGROUP, BUSYKEY
//   kAborted             EXECABORT, UNBLOCKED
//   kUnimplemented       NOPROTO, and an unknown command
//   kInvalidArgument     CROSSSLOT, and every other ERR
//   kUnknown             any other code, such as one that a script made up
//
// Do not parse the message of a status, because it is meant for people.
#ifndef HOLDFAST_REDIS_ERRORS_H_
#define HOLDFAST_REDIS_ERRORS_H_

#include <optional>
#include <string>

#include "holdfast/detail/abseil.h"

namespace holdfast {

// An error reply of a Redis server. Some errors of Redis quote the command's arguments, and the
// client removes those arguments from the text.
struct RedisError {
  // The error code, such as "WRONGTYPE", "ERR" or "NOSCRIPT". Empty if the server gave none.
  std::string code = {};

  // The text after the error code. It has only printable characters, and is cut at 500 bytes.
  std::string message = {};
};

// Returns the server's error reply that caused `status`, or nullopt if there was no such reply.
std::optional<RedisError> GetRedisError(const absl::Status& status);

// Returns whether the server may have executed the command although the call failed, so that
// sending it again could execute it twice. This is the case if the command was sent, at least in
// part, but no reply came: the connection was lost, the time ran out, or the client was
// disconnected.
bool MayHaveBeenExecuted(const absl::Status& status);

// Returns whether the command was certainly not executed, so that it is safe to send it again.
// Either it was never sent, or the servers of a cluster refused or redirected it.
bool WasNotSent(const absl::Status& status);

// Returns whether the command failed because no server replied: the server could not be reached,
// the connection was lost, or the time ran out. One of the functions MayHaveBeenExecuted and
// WasNotSent then returns true as well, and tells you whether a retry is safe. The result is false
// for error replies such as LOADING.
bool IsUnreachable(const absl::Status& status);

}  // namespace holdfast

#endif  // HOLDFAST_REDIS_ERRORS_H_
