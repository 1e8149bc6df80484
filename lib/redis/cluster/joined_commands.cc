#include "redis/cluster/joined_commands.h"

#include <algorithm>
#include <span>
#include <utility>

#include "redis/core/cluster/command_table.h"
#include "redis/core/errors.h"
#include "redis/core/redirect.h"
#include "redis/core/reply.h"
#include "redis/core/slots.h"

namespace holdfast::cluster {
namespace {

constexpr std::size_t kMultiAndExec = 2;

bool IsTransaction(const wire::Request& request) { return request.commands.size() > 1; }

// Returns a name that is not in use. It has the slot of `key`, and its prefix, which an ACL allows.
std::string UnusedKeyBeside(const std::string& key) {
  const std::string name = key + ":holdfast-probe";
  return core::SlotOf(name) == core::SlotOf(key) ? name : name + "{" + key + "}";
}

}  // namespace

JoinedCommands::JoinedCommands(const wire::Session* session)
    : session_(session), unit_{.deadline = core::kNever} {
  unit_.Add("MULTI");
}

void JoinedCommands::Add(const wire::Request& request) {
  unit_.deadline = std::min(unit_.deadline, request.deadline);
  for (const Command& command : request.commands) {
    if (parts_ == 0 || !script_key_.empty() || !core::IsScript(command.word(0))) continue;
    const core::CommandKeys keys = core::KeysOf(command.words());
    if (!keys.empty()) script_key_ = keys.front();
  }
  deleted_.insert(deleted_.end(), request.deleted_first.begin(), request.deleted_first.end());
  parts_ += request.parts_of_reply;
  if (!IsTransaction(request)) return wire::AddRequest(request, session_, unit_);
  const std::span commands(request.commands);
  for (const Command& command : commands.subspan(1, commands.size() - kMultiAndExec)) {
    unit_.Add(command);
  }
}

wire::CommandBatch JoinedCommands::Unit() && {
  // On a migrating node, a script fails halfway if an earlier command has deleted one of its keys.
  // A missing key makes such a node refuse the whole transaction.
  if (!script_key_.empty()) {
    unit_.Add({"EXISTS", UnusedKeyBeside(script_key_)});
    ++parts_;
  }
  // Within a transaction, its place does not matter.
  if (!deleted_.empty()) {
    unit_.Add(Command("DEL").AddAll(deleted_));
    ++parts_;
  }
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
  return was_aborted() && std::ranges::none_of(replies_, core::IsRedirect);
}

std::optional<wire::Replies> JoinedReplies::Next(const wire::Request& request) {
  const std::size_t first = taken_;
  const std::size_t count = IsTransaction(request) ? request.commands.size() - kMultiAndExec : 1;
  taken_ += count;
  const std::span queued = std::span(replies_).subspan(1 + first, count);
  const Reply& exec = replies_.back();
  // The error of EXEC may be about the keys of another request.
  if (was_aborted() && std::ranges::none_of(queued, core::IsRedirect)) return std::nullopt;
  if (!IsTransaction(request)) return wire::Replies{was_executed() ? exec[first] : queued.front()};
  wire::Replies replies = {replies_.front()};
  replies.insert(replies.end(), queued.begin(), queued.end());
  replies.push_back(was_executed() ? detail::ReplyAccess::Slice(exec, first, count) : exec);
  return replies;
}

}  // namespace holdfast::cluster
