#include "redis/core/pipeline.h"

#include <algorithm>
#include <utility>

namespace holdfast::core {

void Pipeline::Command(Tag tag, std::span<const std::string_view> words, TimePoint deadline) {
  AppendCommand(outgoing_, words);
  replies_.push_back({deadline});
  tags_.push_back(tag);
}

void Pipeline::Add(const holdfast::Command& command, TimePoint deadline, std::size_t parts) {
  command.AppendTo(outgoing_);
  replies_.push_back({.deadline = deadline, .parts = parts});
  tags_.push_back(0);
}

void Pipeline::Call(std::span<const Tag> tags, const ScriptCall& call, TimePoint deadline) {
  Assert(!tags.empty(), "a call has a tag");
  call.AppendTo(outgoing_);
  replies_.push_back({deadline, tags.size()});
  for (const Tag tag : tags) tags_.push_back(tag);
}

std::string_view Pipeline::StartWrite() {
  if (write_under_way_ || outgoing_.empty()) return {};
  Assert(writing_.empty(), "no byte is written twice");
  write_under_way_ = true;
  writing_.swap(outgoing_);
  RecordMessageSize(writing_.size());
  return writing_;
}

void Pipeline::FinishWrite() {
  write_under_way_ = false;
  writing_.clear();
  // Reuses the buffer that is still in the cache of the processor.
  if (outgoing_.empty()) outgoing_.swap(writing_);
}

bool Pipeline::Receive(std::string_view bytes, Receiver& receiver) {
  reader_.Feed(bytes);
  bytes_since_reply_ += bytes.size();
  RecordMessageSize(bytes_since_reply_);
  while (true) {
    const ReplyReader::Result result = reader_.Next(replies_.empty() ? 1 : replies_.front().parts);
    if (result == ReplyReader::Result::kError) return false;
    if (result == ReplyReader::Result::kNeedMore) return true;
    bytes_since_reply_ = 0;
    if (!replies_.empty()) {
      Deliver(reader_.reply().root(), receiver);
    } else if (expects_pushes_) {
      receiver.OnPush(reader_.reply().root());
      if (receiver.ShouldPausePushes()) return true;
    } else {
      error_ = "protocol error: a reply to no command";
      return false;
    }
  }
}

// The receiver may end the connection, which abandons all unanswered commands.
void Pipeline::Deliver(ReplyView reply, Receiver& receiver) {
  answers_left_ = replies_.pop_front().answers;
  Assert(answers_left_ <= tags_.size(), "each answer has a tag");
  if (answers_left_ == 1) return receiver.OnReply(tags_.pop_front(), reply);
  Answers all(*this, reply);
  receiver.OnAnswers(all);
}

void Pipeline::RecordMessageSize(std::size_t bytes) {
  largest_message_ = std::max(largest_message_, bytes);
  largest_recent_message_ = std::max(largest_recent_message_, bytes);
}

bool Pipeline::FreeIdleBuffers() {
  constexpr std::size_t kToleratedOversize = 4;
  const std::size_t needed_bytes = std::exchange(largest_recent_message_, 0);
  const bool were_needed = needed_bytes * kToleratedOversize >= largest_message_;
  if (were_needed || write_under_way_) return false;
  if (!reader_.FreeBuffers()) return false;
  Assert(writing_.empty(), "only a write that is under way has bytes");
  writing_.shrink_to_fit();
  outgoing_.shrink_to_fit();
  replies_.shrink_to_fit();
  tags_.shrink_to_fit();
  largest_message_ = 0;
  return true;
}

void Pipeline::SkipCommand() {
  Assert(!replies_.empty(), "there is a command to skip");
  Assert(replies_.front().answers == 1, "a skipped command has one tag");
  replies_.pop_front();
  tags_.pop_front();
}

void Pipeline::Abandon(Receiver& receiver) {
  answers_left_ = 0;
  for (std::size_t n = replies_.size(); n > 0; --n) replies_.pop_front();
  // Commands that the receiver adds meanwhile are not told, since they belong to no connection.
  for (std::size_t n = tags_.size(); n > 0; --n) receiver.OnNoReply(tags_.pop_front());
}

}  // namespace holdfast::core
