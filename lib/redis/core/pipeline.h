// The commands and replies of one connection: writes commands in order, and matches each reply to
// its command. No I/O.
#ifndef HOLDFAST_REDIS_CORE_PIPELINE_H_
#define HOLDFAST_REDIS_CORE_PIPELINE_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "base/ring.h"
#include "base/time.h"
#include "holdfast/command.h"
#include "redis/core/reply.h"
#include "redis/core/resp.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// The sender of a command chooses its tag, and gets it back with the reply.
using Tag = std::uint32_t;

class Pipeline {
 public:
  class Answers;

  // Gets the replies. All functions may add further commands.
  class Receiver {
   public:
    virtual void OnReply(Tag tag, ReplyView reply) = 0;
    // Gets the replies to several tags that came as one reply. Must call ForEach(), unless the
    // connection has ended. Only the link knows that, so the assertion is in wire::Link.
    virtual void OnAnswers(Answers& answers);
    // Gets messages that are no reply to a command, after ExpectPushes().
    virtual void OnPush(ReplyView) {}
    // Called after each push. If it returns true, the next Receive() delivers the remaining ones.
    virtual bool ShouldPausePushes() { return false; }
    // The connection ended before the reply came. The command may have been executed.
    virtual void OnNoReply(Tag tag) = 0;

   protected:
    ~Receiver() = default;
  };

  explicit Pipeline(ReplyLimits limits = {}) : reader_(limits) {}

  // Sets the limits for later replies.
  void set_limits(ReplyLimits limits) { reader_.set_limits(limits); }

  // These append commands to the next write. Replies are due by `deadline`. It may be earlier than
  // that of the command before, because callers read the clock at different moments. It then takes
  // effect only when the older commands are answered: see deadline().

  void Command(Tag tag, std::span<const std::string_view> words, TimePoint deadline);
  // Calls a script for one tag or several. For several, the reply has an answer for each tag, in
  // their order.
  void Call(std::span<const Tag> tags, const ScriptCall& call, TimePoint deadline);
  // Appends commands that only pushes answer.
  void Append(std::string_view bytes) { outgoing_.append(bytes); }
  // Appends a command with the tag 0. The limits apply to each of the `parts` of its reply.
  void Add(const holdfast::Command& command, TimePoint deadline, std::size_t parts = 1);

  std::size_t unwritten() const { return outgoing_.size(); }  // In bytes.

  // From now on, replies that belong to no command are pushes. Otherwise they are protocol errors.
  void ExpectPushes() { expects_pushes_ = true; }
  bool expects_pushes() const { return expects_pushes_; }

  // All bytes that are to be written now; empty if there are none, or if a write is under way.
  // Valid until FinishWrite().
  std::string_view StartWrite();
  void FinishWrite();

  // Reads received bytes, and hands each complete reply to `receiver`. False after a protocol
  // error. The caller must then close the connection, which this class cannot see or assert.
  bool Receive(std::string_view bytes, Receiver& receiver);
  const std::string& error() const { return error_.empty() ? reader_.error() : error_; }
  bool is_other_protocol() const { return error_.empty() && reader_.is_other_protocol(); }

  // Whether a large write or reply has grown the buffers.
  bool has_large_buffers() const { return largest_message_ >= kLargeMessageBytes; }
  // Frees the buffers, unless a message is partly written or read, or they were needed since the
  // last call. So a stream of large values keeps its buffers. Returns whether they were freed.
  bool FreeIdleBuffers();

  // Forgets the oldest unanswered command, which must have one tag and will get no reply.
  void SkipCommand();

  // Calls `receiver.OnNoReply()` for each unanswered command.
  void Abandon(Receiver& receiver);

  // The deadline of the oldest unanswered command; kNever if there is none.
  TimePoint deadline() const { return replies_.empty() ? kNever : replies_.front().deadline; }
  std::size_t unanswered() const { return tags_.size(); }

 private:
  // A reply that is still to come.
  struct AwaitedReply {
    TimePoint deadline;
    std::size_t answers = 1;  // The number of tags that it answers.
    std::size_t parts = 1;    // For ReplyLimits::For().
  };

  static constexpr std::size_t kLargeMessageBytes = std::size_t{256} * 1024;

  void Deliver(ReplyView reply, Receiver& receiver);
  void RecordMessageSize(std::size_t bytes);

  ReplyReader reader_;
  Ring<AwaitedReply> replies_;
  Ring<Tag> tags_;                // Of all unanswered commands.
  std::size_t answers_left_ = 0;  // Of the current reply, for Answers::ForEach().
  std::string outgoing_;          // The bytes for the next write.
  std::string writing_;           // The bytes of the write that is under way.
  bool write_under_way_ = false;
  bool expects_pushes_ = false;
  std::string error_;

  std::size_t bytes_since_reply_ = 0;
  std::size_t largest_message_ = 0;  // The largest write or reply since the buffers were freed.
  std::size_t largest_recent_message_ = 0;  // Likewise, since the last FreeIdleBuffers().
};

class Pipeline::Answers {
 public:
  // The tag that gets the first answer.
  Tag first() const { return pipeline_.tags_.front(); }

  // Inside ForEach(): the number of answers that are still to come, and their tags.
  std::size_t left() const { return pipeline_.answers_left_; }
  Tag upcoming(std::size_t i) const {
    Assert(i < left(), "the tag belongs to this reply");
    return pipeline_.tags_[i];
  }

  // The error that answers all tags; empty if the reply is no error.
  std::string_view error() const { return reply_.is_error() ? reply_.text() : std::string_view(); }

  // Calls `function(tag, reply)` for each tag. Ends early if the function abandons the pipeline.
  template <class Function>
  void ForEach(const Function& function) {
    // If the reply does not have one element for each tag, all tags get nil.
    const bool fits = reply_.size() == pipeline_.answers_left_;
    ReplyView::Iterator answer = fits ? reply_.begin() : reply_.end();
    while (pipeline_.answers_left_ > 0) {
      --pipeline_.answers_left_;
      function(pipeline_.tags_.pop_front(), reply_.is_error() ? reply_ : *answer);
      if (fits) ++answer;
    }
  }

 private:
  friend class Pipeline;
  Answers(Pipeline& pipeline, ReplyView reply) : pipeline_(pipeline), reply_(reply) {}

  Pipeline& pipeline_;
  const ReplyView reply_;
};

inline void Pipeline::Receiver::OnAnswers(Answers& answers) {
  answers.ForEach([this](Tag tag, ReplyView reply) { OnReply(tag, reply); });
}

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_PIPELINE_H_
