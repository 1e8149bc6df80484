#include "redis/cluster/joined_commands.h"

#include <algorithm>
#include <span>
#include <utility>

#include "redis/core/errors.h"
#include "redis/core/redirect.h"
#include "redis/core/reply.h"

namespace holdfast::cluster {
namespace {

constexpr std::size_t kMultiAndExec = 2;

bool IsTransaction(const wire::Request& request) { return request.commands.size() > 1; }

}  // namespace

JoinedCommands::JoinedCommands(const wire::Session* session)
    : session_(session), unit_{.deadline = core::kNever} {
  unit_.Add("MULTI");
}

void JoinedCommands::Add(const wire::Request& request) {
  unit_.deadline = std::min(unit_.deadline, request.deadline);
  parts_ += request.parts_of_reply;
  if (!IsTransaction(request)) return wire::AddRequest(request, session_, unit_);
  const std::span commands(request.commands);
  for (const Command& command : commands.subspan(1, commands.size() - kMultiAndExec)) {
    unit_.Add(command);
  }
}

wire::CommandBatch JoinedCommands::Unit() && {
  unit_.Add("EXEC");
  unit_.parts_of_last_reply = parts_;
  return std::move(unit_);
}

bool JoinedReplies::is_malformed() const {
  return was_executed() && replies_.back().size() != replies_.size() - kMultiAndExec;
}

bool JoinedReplies::is_forbidden() const {
  const Reply& multi = replies_.front();
  return multi.is_error() && (core::IsDenial(multi.text()) || core::LacksCommand(multi.text()));
}

bool JoinedReplies::has_rejected_command() const {
  const auto is_redirect = [](const Reply& reply) {
    return core::ReadRedirect(reply.text()).kind != core::Redirect::Kind::kNone;
  };
  return was_aborted() && std::ranges::none_of(replies_, is_redirect);
}

wire::Replies JoinedReplies::Next(const wire::Request& request) {
  const std::size_t first = taken_;
  const std::size_t count = IsTransaction(request) ? request.commands.size() - kMultiAndExec : 1;
  taken_ += count;
  const std::span queued = std::span(replies_).subspan(1 + first, count);
  const Reply& exec = replies_.back();
  if (!IsTransaction(request)) return {was_executed() ? exec[first] : queued.front()};
  wire::Replies replies = {replies_.front()};
  replies.insert(replies.end(), queued.begin(), queued.end());
  replies.push_back(was_executed() ? detail::ReplyAccess::Slice(exec, first, count) : exec);
  return replies;
}

}  // namespace holdfast::cluster
