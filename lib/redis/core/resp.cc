#include "redis/core/resp.h"

#if __has_include("private_hiredis.h")  // From scripts/cmake/hiredis.cmake.
#include "private_hiredis.h"
#elif __has_include(<hiredis.h>)  // As when it is built within a CMake project.
#include <hiredis.h>
#else
#include <hiredis/hiredis.h>
#endif

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "redis/core/reply.h"

namespace holdfast::core {
namespace {

// Each function takes where something starts, and returns where it ends; null where this is not for
// us.
class Parser {
 public:
  Parser(std::string_view bytes, std::size_t most_elements, Reply& reply)
      : begin_(bytes.data()),
        end_(begin_ + bytes.size()),
        elements_left_(most_elements),
        reply_(reply) {}

  const char* Whole() {
    // How many elements are to come: first of all the reply, then in each array within another.
    std::array<std::size_t, kUsualDepth + 1> left = {1};
    int depth = 0;
    const char* at = begin_;
    while (left[depth] > 0) {
      --left[depth];
      std::size_t inside = 0;
      at = Element(at, depth, inside);
      if (at == nullptr) return nullptr;
      if (inside > 0) left[++depth] = inside;
      while (depth > 0 && left[depth] == 0) --depth;
    }
    return at;
  }

 private:
  static constexpr std::ptrdiff_t kShortest = 4;  // ":1\r\n"
  static constexpr int kUsualDepth = 7;

  // `inside`: how many elements of it follow.
  const char* Element(const char* at, int depth, std::size_t& inside) {
    if (end_ - at < kShortest) return nullptr;
    const char type = *at++;
    if (type == '+') return Line(at, ReplyType::kStatus);
    if (type == '-') return Line(at, ReplyType::kError);
    std::int64_t number = 0;
    at = Number(at, number);
    if (at == nullptr) return nullptr;
    if (type == ':') {
      reply_.AddInteger(Reply::kNone, number);
      return at;
    }
    if (type == '$' && number >= 0) return Text(at, static_cast<std::size_t>(number));
    if (type == '*' && number >= 0) {
      inside = static_cast<std::size_t>(number);
      return TakeArray(inside, depth) ? at : nullptr;
    }
    if (number != -1 || (type != '$' && type != '*')) return nullptr;
    reply_.AddNil(Reply::kNone);
    return at;
  }

  static bool IsDigit(char c) { return c >= '0' && c <= '9'; }

  const char* LineEnd(const char* at) const {
    return end_ - at >= 2 && at[0] == '\r' && at[1] == '\n' ? at + 2 : nullptr;
  }

  // And the end of its line. Most are short.
  const char* Number(const char* at, std::int64_t& number) const {
    if (!IsDigit(at[0]) || at[1] != '\r') return LongNumber(at, number);
    number = at[0] - '0';
    return at[2] == '\n' ? at + 3 : nullptr;
  }

  // Up to 18 digits, without leading zeros.
  const char* LongNumber(const char* at, std::int64_t& number) const {
    const bool negative = *at == '-';
    if (negative) ++at;
    const char* const first = at;
    while (at != end_ && IsDigit(*at) && at - first < 18) number = number * 10 + (*at++ - '0');
    if (at == first || *first == '0') return nullptr;
    if (negative) number = -number;
    return LineEnd(at);
  }

  void Add(const char* at, ReplyType type, std::size_t size) {
    reply_.AddPart(type, static_cast<std::size_t>(at - begin_), size);
  }

  const char* Line(const char* at, ReplyType type) {
    // The versions of hiredis differ on a lone line feed, so such a line is left to hiredis.
    const char* const line_end =
        std::find_if(at, end_, [](char c) { return c == '\r' || c == '\n'; });
    Add(at, type, static_cast<std::size_t>(line_end - at));
    return LineEnd(line_end);
  }

  const char* Text(const char* at, std::size_t size) {
    if (static_cast<std::size_t>(end_ - at) < size) return nullptr;
    Add(at, ReplyType::kString, size);
    return LineEnd(at + size);
  }

  bool TakeArray(std::size_t size, int depth) {
    if (size > elements_left_ || depth == kUsualDepth) return false;
    elements_left_ -= size;
    reply_.AddArrayOf(size);
    return true;
  }

  const char* const begin_;
  const char* const end_;
  std::size_t elements_left_;
  Reply& reply_;
};

// Reads the reply that `bytes` begin with, and returns how many of them it takes. 0 where it does
// not end there, is too large, or is not written just as a server writes it: ReplyReader finds out
// what that means. `reply` is undefined then.
std::size_t ReadWholeReply(std::string_view bytes, const ReplyLimits& limits, Reply& reply) {
  reply.Clear();
  const char* const end = Parser(bytes, limits.elements, reply).Whole();
  if (end == nullptr) return 0;
  const auto taken = static_cast<std::size_t>(end - bytes.data());
  if (taken > limits.bytes) return 0;
  reply.SetPiece(bytes.substr(0, taken));
  return taken;
}

// Whether `bytes` are the beginning of a bulk string whose size is known, and within the limits.
bool IsUnfinishedText(std::string_view bytes, const ReplyLimits& limits) {
  const std::size_t line_end = bytes.substr(0, kFrameBytes).find("\r\n");
  if (!bytes.starts_with('$') || line_end == std::string_view::npos) return false;
  const auto size = ParseNumber<std::size_t>(bytes.substr(1, line_end - 1));
  return size && *size <= limits.bytes && bytes.size() < line_end + *size + 2 * kLineEndBytes;
}

// Enough to recognise another protocol, e.g. "HTTP/1.1 400 Bad Request".
constexpr std::size_t kStartBytes = 24;

std::string FirstLine(std::string_view bytes) {
  std::string text;
  for (const char c : bytes.substr(0, bytes.find_first_of("\r\n"))) {
    text.push_back(c >= ' ' && c <= '~' ? c : '?');
  }
  return text;
}

// Returns the type of the element that is being read, or 0. hiredis 1.0 changed the stack's layout.
template <class Reader>
int TypeUnderWay(const Reader& reader) {
  if (reader.ridx < 0) return 0;
  if constexpr (requires { reader.rstack[0].type; }) {
    return reader.rstack[reader.ridx].type;
  } else {
    return reader.task[reader.ridx]->type;
  }
}

// Whether a new reader has the layout of the headers. Versions 0 and 1 first differ in the member
// behind `maxbuf`, so that is read first: later members may lie beyond the allocation.
template <class Reader>
bool HasExpectedLayout(const Reader& reader, const redisReplyObjectFunctions* functions) {
  if constexpr (requires { reader.rstack[0].type; }) {
    if (reader.rstack[0].type != 0) return false;
  } else {
    if (reader.maxelements == 0) return false;
  }
  return reader.fn == functions;
}

// The length of the bulk string whose header is there and whose bytes are awaited; else 0.
std::size_t AnnouncedBytes(const redisReader& reader) {
  if (TypeUnderWay(reader) != REDIS_REPLY_STRING) return 0;
  const char* begin = reader.buf + reader.pos;
  const char* end = reader.buf + reader.len;
  const char* line_end = std::find(begin, std::min(end, begin + kFrameBytes), '\r');
  if (line_end == end) return 0;
  std::size_t length = 0;
  const auto [rest, error] = std::from_chars(begin, line_end, length);
  return error == std::errc() && rest == line_end ? length : 0;
}

}  // namespace

absl::Status CheckHiredisVersion() {
  redisReplyObjectFunctions functions = {};
  redisReader* const reader = redisReaderCreateWithFunctions(&functions);
  if (reader == nullptr) return absl::ResourceExhaustedError("out of memory");
  const bool matches = HasExpectedLayout(*reader, &functions);
  redisReaderFree(reader);
  if (matches) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "Holdfast was built with hiredis ", HIREDIS_MAJOR, ".", HIREDIS_MINOR,
      ", but this process uses an incompatible version: build Holdfast with the same hiredis, or "
      "with a static libhiredis.a, of which it keeps a private copy"));
}

void AppendCommand(std::string& out, std::span<const std::string_view> arguments) {
  AppendCount(out, arguments.size());
  AppendArguments(out, arguments);
}

void AppendCount(std::string& out, std::size_t arguments) {
  std::array<char, kFrameBytes> text;
  const char* const end = WriteLength(text.data(), '*', arguments);
  out.append(text.data(), static_cast<std::size_t>(end - text.data()));
}

void AppendArguments(std::string& out, std::span<const std::string_view> arguments) {
  const std::size_t size = out.size();
  out.resize_and_overwrite(size + MostBytesOf(arguments), [&](char* begin, std::size_t) {
    char* at = begin + size;
    for (const std::string_view argument : arguments) {
      at = WriteLength(at, '$', argument.size());
      at = std::ranges::copy(argument, at).out;
      *at++ = '\r';
      *at++ = '\n';
    }
    return static_cast<std::size_t>(at - begin);
  });
}

// Turns hiredis' callbacks into elements of a Reply. A callback must not throw and answers null to
// end the parse, for which hiredis says "Out of memory": `problem` has the real reason.
//
// hiredis 0.14 cannot nest arrays as deeply as Redis does. So it reads one element at a time, and
// takes the header of an array for an integer, while this class tracks the open arrays.
struct ReplyReader::Builder {
  struct OpenArray {
    std::size_t index = 0;  // In `reply`.
    std::size_t missing = 0;
  };

  static Builder& Of(const redisReadTask* task) { return *static_cast<Builder*>(task->privdata); }

  // Since version 1.0, hiredis also reads RESP3.
  static bool IsResp2(const redisReadTask* task) {
    return task->type <= REDIS_REPLY_ERROR && task->type != REDIS_REPLY_NIL;
  }
  static void* Refuse(const redisReadTask* task) {
    constexpr std::string_view kTypeBytes = "?$*:_+-,#%~|>(=?";  // By hiredis' numbers of types.
    const char type = kTypeBytes[std::min<std::size_t>(task->type, kTypeBytes.size() - 1)];
    Of(task).problem = std::string("a reply of the type \"") + type + "\", which is not RESP2";
    return nullptr;
  }

  static void* Text(const redisReadTask* task, char* bytes, std::size_t size) {
    Builder& self = Of(task);
    if (!IsResp2(task)) return Refuse(task);
    if (self.reply.text_bytes() + size > self.limits.bytes) return self.TooLong();
    // hiredis awaits two bytes behind a bulk string, and passes over whatever they are.
    if (task->type == REDIS_REPLY_STRING && std::string_view(bytes + size, 2) != "\r\n") {
      self.problem = "no line end behind a text of " + std::to_string(size) + " bytes";
      return nullptr;
    }
    ReplyType type = ReplyType::kString;
    if (task->type == REDIS_REPLY_ERROR) type = ReplyType::kError;
    if (task->type == REDIS_REPLY_STATUS) type = ReplyType::kStatus;
    self.reply.AddText(self.TakePlace(), type, {bytes, size});
    return &self;
  }

  static void* Integer(const redisReadTask* task, long long value) {
    Builder& self = Of(task);
    if (self.reads_array_header) return self.Array(value);
    self.reply.AddInteger(self.TakePlace(), value);
    return &self;
  }

  static void* Nil(const redisReadTask* task) {
    return IsResp2(task) ? Of(task).AddNil() : Refuse(task);
  }

  void* AddNil() {
    reply.AddNil(TakePlace());
    return this;
  }

  void* Array(long long count) {
    if (count == -1) return AddNil();
    if (count < 0) {
      problem = "the length of an array is out of range";
      return nullptr;
    }
    if (open.size() == ReplyLimits::kDepth) {
      problem = "arrays nested more than " + std::to_string(ReplyLimits::kDepth) + " deep";
      return nullptr;
    }
    // Arrays within arrays announce more together than each of them.
    announced += static_cast<std::size_t>(count);
    if (announced > limits.elements) {
      problem = "an array of " + std::to_string(count) + " elements, where at most " +
                std::to_string(limits.elements) + " are allowed";
      return nullptr;
    }
    open.push_back({reply.AddArray(TakePlace()), static_cast<std::size_t>(count)});
    return this;
  }

  // Counts a new element, and returns its parent.
  std::size_t TakePlace() {
    if (open.empty()) return Reply::kNone;
    --open.back().missing;
    return open.back().index;
  }

  // `type` is the first byte of the next element, which hiredis has not read yet.
  void StartElement(char& type) {
    if (open.empty()) {
      reply.Clear();
      announced = 0;
    }
    reads_array_header = type == '*';
    if (reads_array_header) type = ':';
  }

  // Returns whether the element has completed the reply.
  bool EndElement() {
    while (!open.empty() && open.back().missing == 0) open.pop_back();
    return open.empty();
  }

  std::size_t bytes_left() const { return limits.bytes - reply.text_bytes(); }

  void* TooLong() {
    problem = "a reply of more than " + std::to_string(limits.bytes) + " bytes";
    return nullptr;
  }

  ReplyLimits limits;  // For the present reply.
  Reply reply;
  std::vector<OpenArray> open;  // From the outermost to the innermost.
  bool reads_array_header = false;
  std::size_t announced = 0;  // Elements of the reply's arrays so far.
  std::string problem;
  // Whether a long line has not ended yet. hiredis would search all of it again after each read.
  bool awaits_line_end = false;
};

ReplyReader::ReplyReader(ReplyLimits limits) : limits_(limits) { StartAfresh(); }

// Creates the builder and the reader of hiredis, which has no function to free only its buffer.
void ReplyReader::StartAfresh() {
  static constinit redisReplyObjectFunctions functions = [] {
    redisReplyObjectFunctions f = {};
    f.createString = &Builder::Text;
    f.createArray = [](const redisReadTask* task, auto) { return Builder::Refuse(task); };
    f.createInteger = &Builder::Integer;
    f.createNil = &Builder::Nil;
#if defined(HIREDIS_MAJOR) && HIREDIS_MAJOR >= 1
    f.createDouble = [](const redisReadTask* task, double, char*, std::size_t) {
      return Builder::Refuse(task);
    };
    f.createBool = [](const redisReadTask* task, int) { return Builder::Refuse(task); };
#endif
    f.freeObject = [](void*) {};
    return f;
  }();
  builder_ = std::make_unique<Builder>();
  if (reader_ != nullptr) redisReaderFree(reader_);
  reader_ = redisReaderCreateWithFunctions(&functions);
  if (reader_ == nullptr) {
    Fail("out of memory");
    return;
  }
  reader_->privdata = builder_.get();
}

ReplyReader::~ReplyReader() {
  if (reader_ != nullptr) redisReaderFree(reader_);
}

// Whether hiredis has the beginning of an element.
bool ReplyReader::HasElement() const { return reader_->ridx != -1 || reader_->pos < reader_->len; }

// Whether a reply has begun that hiredis must finish.
bool ReplyReader::IsPartial() const { return HasElement() || !builder_->open.empty(); }

bool ReplyReader::FreeBuffers() {
  if (!error_.empty() || !fed_.empty() || IsPartial()) return false;
  fed_.shrink_to_fit();
  StartAfresh();
  return true;
}

void ReplyReader::Feed(std::string_view bytes) {
  if (!error_.empty()) return;
  if (start_.size() < kStartBytes) start_.append(bytes.substr(0, kStartBytes - start_.size()));
  if (builder_->awaits_line_end) builder_->awaits_line_end = !bytes.contains('\n');
  if (!IsPartial()) {
    fed_.append(bytes);
  } else if (redisReaderFeed(reader_, bytes.data(), bytes.size()) != REDIS_OK) {
    Fail("out of memory");
  }
}

ReplyReader::Result ReplyReader::Next(std::size_t parts) {
  if (!error_.empty()) return Result::kError;
  builder_->limits = limits_.For(parts);
  if (fed_.empty()) return NextByElements();
  const std::string_view left = std::string_view(fed_).substr(read_);
  const std::size_t taken = ReadWholeReply(left, builder_->limits, builder_->reply);
  const bool whole = taken > 0;
  // For a single large value, hiredis would allocate and free a buffer each time. In a series of
  // replies, it keeps that buffer.
  if (!whole && read_ == 0 && IsUnfinishedText(left, builder_->limits)) return Result::kNeedMore;
  if (!whole && redisReaderFeed(reader_, left.data(), left.size()) != REDIS_OK) {
    return Fail("out of memory");
  }
  read_ += taken;
  if (!whole || read_ == fed_.size()) {
    fed_.clear();
    read_ = 0;
  }
  return whole ? Result::kReply : NextByElements();
}

ReplyReader::Result ReplyReader::NextByElements() {
  while (HasElement()) {
    if (reader_->ridx == -1) builder_->StartElement(reader_->buf[reader_->pos]);
    void* element = nullptr;
    if (!builder_->awaits_line_end && redisReaderGetReply(reader_, &element) != REDIS_OK) {
      return Fail(Explain());
    }
    if (element == nullptr) return AwaitRestOfElement();
    if (builder_->EndElement()) return Result::kReply;
  }
  return Result::kNeedMore;
}

ReplyReader::Result ReplyReader::AwaitRestOfElement() {
  // The remaining bytes are the start of one element. This check stops a line that never ends.
  const std::size_t left = reader_->len - reader_->pos;
  if (left > builder_->limits.bytes + kFrameBytes ||
      AnnouncedBytes(*reader_) > builder_->bytes_left()) {
    builder_->TooLong();
    return Fail(Explain());
  }
  constexpr std::size_t kLongLine = 4096;
  builder_->awaits_line_end = left > kLongLine && AnnouncedBytes(*reader_) == 0;
  return Result::kNeedMore;
}

const Reply& ReplyReader::reply() const { return builder_->reply; }

const std::string& ReplyReader::error() const { return error_; }

ReplyReader::Result ReplyReader::Fail(std::string error) {
  error_ = std::move(error);
  return Result::kError;
}

bool ReplyReader::is_other_protocol() const {
  return !start_.empty() && !std::string_view("+-:$*").contains(start_[0]) &&
         (start_.starts_with("HTTP/") || builder_->problem.empty());
}

std::string ReplyReader::Explain() const {
  if (start_.starts_with("HTTP/")) {
    return "not a Redis server: it speaks HTTP (\"" + FirstLine(start_) + "\")";
  }
  if (is_other_protocol()) return "not a Redis server: it sent \"" + FirstLine(start_) + "\"";
  if (!builder_->problem.empty()) return "protocol error: " + builder_->problem;
  return "protocol error: " + FirstLine(reader_->errstr);
}

}  // namespace holdfast::core
