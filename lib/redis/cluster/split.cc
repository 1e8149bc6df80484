#include "redis/cluster/split.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "redis/cluster/command.h"
#include "redis/core/cluster/command_table.h"
#include "redis/core/cluster/multi_key.h"
#include "redis/core/errors.h"
#include "redis/core/reply.h"

namespace holdfast::net {
namespace {

// Sends the parts of a command, and joins their results.
class Gathering final : public std::enable_shared_from_this<Gathering> {
 public:
  Gathering(std::shared_ptr<ClusterState> cluster, wire::Request request)
      : cluster_(std::move(cluster)), request_(std::move(request)) {}

  // False if the command cannot be split. Then call TakeBack().
  bool Start() {
    const std::vector<std::string_view> words = request_.commands.front().words();
    auto split = core::Split(words);
    if (!split) return false;
    const bool or_replica = cluster_->options.read_from_replicas && core::IsReadOnly(words);
    split_ = *std::move(split);
    replies_.resize(split_.parts.size());
    missing_ = split_.parts.size();
    for (std::size_t i = 0; i < split_.parts.size(); ++i) StartPart(i, or_replica);
    return true;
  }

  wire::Request TakeBack() { return std::move(request_); }

 private:
  void StartPart(std::size_t index, bool or_replica) {
    const core::SplitCommand::Part& part = split_.parts[index];
    wire::Request request;
    request.commands.emplace_back(std::span<const std::string_view>(part.words));
    request.deadline = request_.deadline;
    auto at = std::make_shared<const ClusterCommand*>(nullptr);
    request.waiter.done = [self = shared_from_this(), index,
                           at](absl::StatusOr<wire::Replies> replies) {
      self->OnPart(index, **at, std::move(replies));
    };
    ClusterTarget target;
    target.slot = part.slot;
    target.or_replica = or_replica;
    auto command = std::make_shared<ClusterCommand>(cluster_, std::move(request), target);
    *at = command.get();
    command->Start();
  }

  void OnPart(std::size_t index, const ClusterCommand& command,
              absl::StatusOr<wire::Replies> replies) {
    absl::Status status = replies.status();
    if (status.ok()) {
      replies_[index] = std::move(replies->front());
      if (!core::IsReplyTo(split_, index, replies_[index])) {
        const std::string why =
            "the reply is none that " + core::Printable(split_.name) + " can have";
        status = absl::InternalError(why);
        cluster_->nodes->Break(command.address(), why);
      }
    }
    if (!status.ok() && ++failed_ == 1) first_failure_ = status;
    all_unsent_ = all_unsent_ && WasNotSent(status);
    if (--missing_ > 0) return;
    if (failed_ > 0) return request_.waiter.done(Failure());
    const core::Reply joined = core::JoinReplies(split_, replies_);
    request_.waiter.done(wire::Replies{detail::ReplyAccess::Copy(joined.root())});
  }

  // If a part may have been executed, so may the command.
  absl::Status Failure() const {
    if (all_unsent_) return first_failure_;
    return detail::MayBeExecuted(first_failure_.code(),
                                 std::to_string(failed_) + " of its " +
                                     std::to_string(split_.parts.size()) +
                                     " parts failed: " + std::string(first_failure_.message()));
  }

  const std::shared_ptr<ClusterState> cluster_;
  wire::Request request_;  // `split_` has views of its words.
  core::SplitCommand split_;
  std::vector<Reply> replies_;  // One for each part.
  std::size_t missing_ = 0;
  std::size_t failed_ = 0;
  bool all_unsent_ = true;
  absl::Status first_failure_;
};

}  // namespace

bool ExecuteSplit(const std::shared_ptr<ClusterState>& cluster, wire::Request& request) {
  const auto gathering = std::make_shared<Gathering>(cluster, std::move(request));
  if (gathering->Start()) return true;
  request = gathering->TakeBack();
  return false;
}

}  // namespace holdfast::net
