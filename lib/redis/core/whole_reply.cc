#include "redis/core/whole_reply.h"

#include <algorithm>
#include <array>
#include <cstdint>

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
    std::array<std::size_t, ReplyLimits::kDepth + 1> left = {1};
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
    if (size > elements_left_ || depth == ReplyLimits::kDepth) return false;
    elements_left_ -= size;
    reply_.AddArrayOf(size);
    return true;
  }

  const char* const begin_;
  const char* const end_;
  std::size_t elements_left_;
  Reply& reply_;
};

}  // namespace

std::size_t ReadWholeReply(std::string_view bytes, const ReplyLimits& limits, Reply& reply) {
  reply.Clear();
  const char* const end = Parser(bytes, limits.elements, reply).Whole();
  if (end == nullptr) return 0;
  const auto taken = static_cast<std::size_t>(end - bytes.data());
  if (taken > limits.bytes) return 0;
  reply.SetPiece(bytes.substr(0, taken));
  return taken;
}

}  // namespace holdfast::core
