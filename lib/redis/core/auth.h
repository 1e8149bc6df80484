// How a new connection logs in.
#ifndef HOLDFAST_REDIS_CORE_AUTH_H_
#define HOLDFAST_REDIS_CORE_AUTH_H_

#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/remedies.h"
#include "base/time.h"
#include "holdfast/endpoint.h"
#include "holdfast/errors.h"
#include "redis/core/pipeline.h"
#include "redis/core/reply.h"

namespace holdfast::core {

class ClusterCheck;

// Why a server cannot be used now. The vote is the kind of problem.
struct NodeProblem {
  // Sets the remedies, and appends them to the reason.
  void Advise(Remedies advice) {
    reason = Explanation{reason, advice}.line();
    remedies = std::move(advice);
  }

  Vote vote = Vote::kDown;
  std::string reason;
  NodeCause cause = NodeCause::kOther;
  bool reconnects = false;      // A working connection has ended, and the next one may work too.
  bool is_unreachable = false;  // No connection could be made to the server's address.
  Remedies remedies = {};
  bool is_intended = false;  // The user has closed the client, or excluded the server.
};

// Returns a problem whose reason ends with these remedies.
NodeProblem AdvisedProblem(Vote vote, std::string reason, Remedies remedies);

// The problem as a status: kPermissionDenied for kDenied, kInternal for kError (the server violated
// the protocol), else kUnavailable.
absl::Status StatusOf(const Endpoint& server, const NodeProblem& problem);

// The problem behind an error reply: kDenied if the server refuses the user or a command, kDown if
// the server is full or has lost the slot, else kError.
NodeProblem ProblemOf(std::string_view error_reply);

// The problem behind an error reply to AUTH. The message does not repeat the reply, because a
// server that does not know AUTH may quote the password. With `only_user`, the message says that
// the user name may be a misplaced password.
NodeProblem AuthProblemOf(std::string_view error_reply, bool only_user = false);

// Whether the login has a user name but no password, as redis://PASSWORD@host has.
inline bool HasOnlyUser(const Endpoint& endpoint) {
  return !endpoint.username.empty() && endpoint.password.empty();
}

// Appends a command, whose reply then belongs to `tag`.
void PushCommand(Pipeline& pipeline, Tag tag, TimePoint deadline,
                 std::initializer_list<std::string_view> words);

// These append nothing if the endpoint has no login, if the name is empty, and if the database is
// 0.
void PushAuth(Pipeline& pipeline, Tag tag, const Endpoint& endpoint, TimePoint deadline);
void PushName(Pipeline& pipeline, Tag tag, std::string_view client_name, TimePoint deadline);
void PushSelect(Pipeline& pipeline, Tag tag, const Endpoint& endpoint, TimePoint deadline);

struct LoginOptions {
  std::string client_name = {};  // Empty: none.
  bool replica_reads = false;    // Sends READONLY, so that a replica of a cluster serves reads.
  // The server may refuse the name, and a password that it does not need counts as denied.
  bool sentinel = false;
  std::shared_ptr<const ClusterCheck> cluster_check = {};  // Set for a server of a cluster.
};

// The pause before logging in again to a server that is loading or busy.
inline constexpr milliseconds kLoadingPause{50};

// AUTH, CLIENT SETNAME, SELECT, READONLY, CLUSTER SLOTS and PING, sent in one piece.
class Login {
 public:
  enum class State {
    kUnderWay,
    kDone,
    // The server is loading its data, or is busy with a script: call Start() again in a moment.
    kNotYet,
    kFailed,
  };

  // Appends the commands to `pipeline`, with tags of its own.
  void Start(const Endpoint& endpoint, const LoginOptions& options, Pipeline& pipeline,
             TimePoint deadline);

  State OnReply(Tag tag, ReplyView reply);

  // The reason for kNotYet or kFailed.
  const NodeProblem& problem() const { return problem_; }

 private:
  State OnError(Tag tag, std::string_view error);
  State OnClusterSlots(ReplyView reply);
  State OnPing(std::string_view answer);

  bool refused_for_now_ = false;
  bool only_user_ = false;
  bool sentinel_ = false;
  std::shared_ptr<const ClusterCheck> cluster_check_;
  NodeProblem problem_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_AUTH_H_
