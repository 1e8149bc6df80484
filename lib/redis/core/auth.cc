#include "redis/core/auth.h"

#include <span>

#include "base/text.h"
#include "redis/core/cluster_check.h"
#include "redis/core/errors.h"
#include "redis/core/redirect.h"
#include "redis/core/resp.h"

namespace holdfast::core {
namespace {

constexpr std::string_view kNeedsNoPassword = "ERR AUTH <password> called without";

struct LoginStep {
  enum : Tag { kAuth, kName, kSelect, kReadOnly, kClusterSlots, kPing };
};

bool IsTransient(std::string_view error) {
  return error.starts_with("LOADING ") || error.starts_with("BUSY ") ||
         error.starts_with("MASTERDOWN ");
}

}  // namespace

absl::Status StatusOf(const Endpoint& server, const NodeProblem& problem) {
  absl::StatusCode code = absl::StatusCode::kUnavailable;
  if (problem.vote == Vote::kDenied) code = absl::StatusCode::kPermissionDenied;
  if (problem.vote == Vote::kError) code = absl::StatusCode::kInternal;
  return detail::WithCause({code, server.name() + ": " + problem.reason}, problem.cause);
}

NodeProblem AdvisedProblem(Vote vote, std::string reason, Remedies remedies) {
  NodeProblem problem = {vote, std::move(reason)};
  problem.Advise(std::move(remedies));
  return problem;
}

NodeProblem ProblemOf(std::string_view error_reply) {
  const NodeCause cause = CauseOfReply(error_reply);
  if (IsDenial(error_reply)) return {Vote::kDenied, Printable(error_reply), cause};
  if (IsTurnedAway(error_reply)) return {Vote::kDown, Printable(error_reply)};
  switch (ReadRedirect(error_reply).kind) {
    case Redirect::Kind::kMoved:
      return {Vote::kDown, "its slot moved to another server"};
    case Redirect::Kind::kAsk:
    case Redirect::Kind::kTryAgain:
      return {Vote::kError, "its slot is being moved to another server"};
    case Redirect::Kind::kClusterDown:
      return {Vote::kError, "its cluster is down, or does not serve its slot"};
    default:
      return {Vote::kError, Printable(WithoutScriptPrefix(error_reply)), cause};
  }
}

NodeProblem AuthProblemOf(std::string_view error_reply, bool only_user) {
  if (IsTurnedAway(error_reply)) return ProblemOf(error_reply);
  const NodeCause cause = only_user ? NodeCause::kOnlyUserName : NodeCause::kOther;
  const std::string hint =
      only_user ? "; the URL has a user name but no password (a password needs a colon before it)"
                : "";
  if (IsDenial(error_reply)) {
    return {Vote::kDenied,
            "it rejected the user name or the password (" +
                Printable(error_reply.substr(0, error_reply.find(' '))) + ")" + hint,
            cause};
  }
  if (error_reply.starts_with(kNeedsNoPassword)) {
    return AdvisedProblem(Vote::kError, "a password was given, but the server has none configured",
                          {"Remove the password from the URL or the configuration"});
  }
  return {Vote::kError, "it does not understand AUTH" + hint, cause};
}

void PushCommand(Pipeline& pipeline, Tag tag, TimePoint deadline,
                 std::initializer_list<std::string_view> words) {
  pipeline.Command(tag, std::span(words.begin(), words.size()), deadline);
}

void PushAuth(Pipeline& pipeline, Tag tag, const Endpoint& endpoint, TimePoint deadline) {
  if (endpoint.username.empty() && endpoint.password.empty()) return;
  if (endpoint.username.empty()) {
    PushCommand(pipeline, tag, deadline, {"AUTH", endpoint.password});
  } else {
    PushCommand(pipeline, tag, deadline, {"AUTH", endpoint.username, endpoint.password});
  }
}

void PushName(Pipeline& pipeline, Tag tag, std::string_view client_name, TimePoint deadline) {
  if (client_name.empty()) return;
  PushCommand(pipeline, tag, deadline, {"CLIENT", "SETNAME", client_name});
}

void PushSelect(Pipeline& pipeline, Tag tag, const Endpoint& endpoint, TimePoint deadline) {
  if (endpoint.database == 0) return;
  PushCommand(pipeline, tag, deadline, {"SELECT", Digits(endpoint.database).view()});
}

void Login::Start(const Endpoint& endpoint, const LoginOptions& options, Pipeline& pipeline,
                  TimePoint deadline) {
  refused_for_now_ = false;
  only_user_ = HasOnlyUser(endpoint);
  sentinel_ = options.sentinel;
  cluster_check_ = options.cluster_check;
  PushAuth(pipeline, LoginStep::kAuth, endpoint, deadline);
  PushName(pipeline, LoginStep::kName, options.client_name, deadline);
  PushSelect(pipeline, LoginStep::kSelect, endpoint, deadline);
  if (options.replica_reads) PushCommand(pipeline, LoginStep::kReadOnly, deadline, {"READONLY"});
  if (cluster_check_) ClusterCheck::Ask(pipeline, LoginStep::kClusterSlots, deadline);
  PushCommand(pipeline, LoginStep::kPing, deadline, {"PING"});
}

Login::State Login::OnReply(Tag tag, ReplyView reply) {
  const bool is_transient = reply.is_error() && IsTransient(reply.text());
  if (tag == LoginStep::kClusterSlots && !is_transient) return OnClusterSlots(reply);
  if (reply.is_error()) return OnError(tag, reply.text());
  return tag == LoginStep::kPing ? OnPing(reply.text()) : State::kUnderWay;
}

Login::State Login::OnError(Tag tag, std::string_view error) {
  if (IsTransient(error)) {
    // The server may have refused any of the commands, SELECT too, so all of them are sent again.
    refused_for_now_ = true;
    problem_ = {Vote::kDown, Printable(error)};
    return tag == LoginStep::kPing ? State::kNotYet : State::kUnderWay;
  }
  // A user without the right to PING may have the right to other commands. A server that cannot
  // save its data refuses PING along with all writes, but it serves reads.
  const bool allows_other_commands = error.starts_with("NOPERM") || error.starts_with("MISCONF");
  if (tag == LoginStep::kPing && allows_other_commands) return OnPing("PONG");
  // The documented ACL for Sentinels lacks CLIENT SETNAME.
  if (sentinel_ && tag == LoginStep::kName && error.starts_with("NOPERM")) return State::kUnderWay;
  problem_ = tag == LoginStep::kAuth ? AuthProblemOf(error, only_user_) : ProblemOf(error);
  // Waiting cannot help, and only a denial ends the wait for Sentinels.
  if (sentinel_ && error.starts_with(kNeedsNoPassword)) problem_.vote = Vote::kDenied;
  return State::kFailed;
}

Login::State Login::OnClusterSlots(ReplyView reply) {
  const ClusterCheck::Result checked = cluster_check_->Check(reply);
  if (!checked.problem) return State::kUnderWay;
  problem_ = *checked.problem;
  return State::kFailed;
}

Login::State Login::OnPing(std::string_view answer) {
  if (refused_for_now_) return State::kNotYet;
  if (answer == "PONG") return State::kDone;
  problem_ = {Vote::kError,
              "not a Redis server: it answers PING with \"" + Printable(answer) + "\"",
              NodeCause::kNotRedis};
  return State::kFailed;
}

}  // namespace holdfast::core
