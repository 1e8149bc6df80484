// RESP2, the protocol of Redis: commands to bytes, bytes to replies. No I/O.
#ifndef HOLDFAST_REDIS_CORE_RESP_H_
#define HOLDFAST_REDIS_CORE_RESP_H_

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/text.h"
#include "redis/core/reply.h"

struct redisReader;

namespace holdfast::core {

// Fails if the process has a hiredis with which a ReplyReader would crash. That can happen only if
// the build could not make a private copy.
absl::Status CheckHiredisVersion();

// Appends a command to `out`, as an array of bulk strings.
void AppendCommand(std::string& out, std::span<const std::string_view> arguments);
// These functions append a command in pieces: first the number of arguments, then the arguments.
void AppendCount(std::string& out, std::size_t arguments);
void AppendArguments(std::string& out, std::span<const std::string_view> arguments);

// The most bytes of framing around a text: its type, its length and two line ends.
inline constexpr std::size_t kFrameBytes = 32;
inline constexpr std::size_t kLineEndBytes = 2;

// Returns the room that AppendArguments() needs.
inline std::size_t MostBytesOf(std::span<const std::string_view> arguments) {
  constexpr std::size_t kAroundShortText = 8;  // "$999\r\n" and "\r\n".
  std::size_t bytes = 0;
  for (const std::string_view argument : arguments) {
    bytes += argument.size() + (argument.size() < 1000 ? kAroundShortText : kFrameBytes);
  }
  return bytes;
}

// Writes the length of what follows, as "$40\r\n", into a buffer that has room for it. Returns
// where the length ends there.
inline char* WriteLength(char* at, char type, std::size_t length) {
  *at++ = type;
  at = std::to_chars(at, at + kFrameBytes, length).ptr;
  *at++ = '\r';
  *at++ = '\n';
  return at;
}

// A buffer of RESP-encoded arguments, which keeps its memory between uses.
class WrittenArguments {
 public:
  void Clear() { size_ = 0; }
  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  std::string_view text() const { return {bytes_.data(), size_}; }

  // Adds one argument, the concatenation of `parts`. Returns the argument's offset in text().
  template <class... Parts>
  std::size_t Add(const Parts&... parts) {
    const std::size_t size = (... + parts.size());
    char* const start = WriteLength(Room(size + kFrameBytes), '$', size);
    char* at = start;
    ((at += parts.copy(at, parts.size())), ...);
    *at++ = '\r';
    *at++ = '\n';
    size_ = static_cast<std::size_t>(at - bytes_.data());
    return static_cast<std::size_t>(start - bytes_.data());
  }
  void AddNumber(std::int64_t number) { Add(Digits(number).view()); }
  void AddWritten(std::string_view arguments) {
    arguments.copy(Room(arguments.size()), arguments.size());
    size_ += arguments.size();
  }

 private:
  char* Room(std::size_t size) {
    if (bytes_.size() - size_ < size) bytes_.resize(std::max(2 * bytes_.size(), size_ + size));
    return bytes_.data() + size_;
  }

  std::string bytes_;  // The bytes after `size_` are spare capacity.
  std::size_t size_ = 0;
};

// Limits on the memory that a reply may take. The reader checks the limits before it allocates.
struct ReplyLimits {
  // The most arrays within each other. The reply to COMMAND DOCS has about a dozen.
  static constexpr int kDepth = 64;

  // The limits for an array of `parts` replies, each of which has these limits.
  constexpr ReplyLimits For(std::size_t parts) const {
    if (parts == 1) return *this;
    return {.bytes = parts * bytes, .elements = parts * (elements + 1)};
  }

  std::size_t bytes = 64 * 1024;  // Of the texts in one reply.
  std::size_t elements = 1024;    // Of one reply, in all its arrays.
};

// For the replies to Holdfast's own commands. The largest are CLUSTER SLOTS with a range for each
// slot, and INFO with many databases or modules.
inline constexpr ReplyLimits kOwnReplyLimits = {.bytes = std::size_t{16} << 20,
                                                .elements = std::size_t{1} << 20};

// Splits a stream of bytes into replies. Malformed and most partial replies go to the reader of
// hiredis. After an error the stream cannot be trusted, so the ReplyReader is unusable, and a new
// connection needs a new reader.
class ReplyReader {
 public:
  enum class Result { kReply, kNeedMore, kError };

  explicit ReplyReader(ReplyLimits limits = {});
  ~ReplyReader();
  ReplyReader(const ReplyReader&) = delete;
  ReplyReader& operator=(const ReplyReader&) = delete;

  // Sets the limits for later replies.
  void set_limits(ReplyLimits limits) { limits_ = limits; }

  // Adds what was received. May be followed by any number of calls to Next().
  void Feed(std::string_view bytes);

  // Reads the next reply; it stays valid until the next call of Next(). `parts` is for
  // ReplyLimits::For().
  Result Next(std::size_t parts = 1);

  const Reply& reply() const;

  // Frees the memory that earlier replies have needed, which invalidates reply(). Returns false,
  // and does nothing, if there are unread bytes.
  bool FreeBuffers();

  // Returns the error message after kError.
  const std::string& error() const;
  // After an error: whether the peer does not speak RESP at all.
  bool is_other_protocol() const;

 private:
  struct Builder;
  void StartAfresh();
  bool HasElement() const;
  bool IsPartial() const;
  Result NextByElements();
  Result AwaitRestOfElement();
  Result Fail(std::string error);
  std::string Explain() const;

  ReplyLimits limits_;
  std::unique_ptr<Builder> builder_;
  redisReader* reader_ = nullptr;
  std::string fed_;  // The input while hiredis has none. `read_` is the read position.
  std::size_t read_ = 0;
  std::string start_;  // The first bytes of the stream, to recognise another protocol.
  std::string error_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_RESP_H_
