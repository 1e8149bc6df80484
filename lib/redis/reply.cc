#include "holdfast/reply.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/text.h"
#include "holdfast/detail/reply_convert.h"
#include "redis/core/errors.h"

namespace holdfast {
namespace {

class Printer {
 public:
  void Print(const Reply& reply, std::size_t indent) {
    switch (reply.type()) {
      case Reply::Type::kNil:
        return Put("(nil)");
      case Reply::Type::kInteger:
        return Put("(integer) " + std::to_string(reply.integer()));
      case Reply::Type::kString:
        return PutQuoted(reply.text());
      case Reply::Type::kStatus:
        return Put(core::Printable(reply.text()));
      case Reply::Type::kError:
        // The text of the error itself may quote arguments.
        return Put("(error) " + std::string(reply.status().message()));
      case Reply::Type::kArray:
        return PutElements(reply, indent);
    }
  }

  std::string Text() && {
    if (full()) out_.append("...");
    return std::move(out_);
  }

 private:
  static constexpr std::size_t kLimit = 4096;

  bool full() const { return out_.size() >= kLimit; }
  void Put(std::string_view text) { out_.append(text); }

  void PutQuoted(std::string_view text) {
    Put("\"");
    for (std::size_t i = 0; i < text.size() && !full(); ++i) PutEscaped(text[i]);
    if (!full()) Put("\"");
  }

  void PutEscaped(char c) {
    if (c == '"' || c == '\\') out_.push_back('\\');
    if (c == '\n') {
      Put("\\n");
    } else if (c == '\r') {
      Put("\\r");
    } else {
      Put(core::Printable({&c, 1}));
    }
  }

  void PutElements(const Reply& array, std::size_t indent) {
    if (array.empty()) return Put("(empty array)");
    const std::size_t width = std::to_string(array.size()).size();
    for (std::size_t i = 0; i < array.size() && !full(); ++i) {
      if (i > 0) out_.append("\n").append(indent, ' ');
      const std::string number = std::to_string(i + 1);
      out_.append(width - number.size(), ' ').append(number).append(") ");
      Print(array[i], indent + width + 2);
    }
  }

  std::string out_;
};

}  // namespace

std::optional<Reply> Reply::Find(std::string_view field) const {
  for (std::size_t i = 0; i + 1 < size(); i += 2) {
    const Node& node = node_.elements[i];
    if (node.type == Type::kString && std::string_view(node.text, node.size) == field) {
      return (*this)[i + 1];
    }
  }
  return std::nullopt;
}

absl::Status Reply::status() const {
  return is_error() ? detail::ErrorReplyStatus(text()) : absl::OkStatus();
}

std::string Reply::ToString() const {
  Printer printer;
  printer.Print(*this, 0);
  return std::move(printer).Text();
}

}  // namespace holdfast

namespace holdfast::detail {
namespace {

std::string Describe(const Reply& reply) {
  if (reply.is_nil()) return "nil";
  if (reply.is_integer()) return "the integer " + std::to_string(reply.integer());
  if (reply.is_string()) return "the string \"" + core::Printable(reply.text()) + "\"";
  if (reply.is_status()) return "the status " + core::Printable(reply.text());
  return reply.is_array() ? "an array of " + std::to_string(reply.size()) : "an error";
}

// An error reply is the failure of the command, and not a wrong type.
absl::Status Mismatch(const Reply& reply, const std::string& expected) {
  if (reply.is_error()) return reply.status();
  return core::InvalidArgument("expected " + expected + ", got " + Describe(reply));
}

bool IsDecimal(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && std::ranges::all_of(text, absl::ascii_isdigit);
}

template <class Wide>
std::optional<Wide> NumberIn(const Reply& reply) {
  if (!reply.is_integer()) return core::ParseNumber<Wide>(reply.text());
  if (!std::in_range<Wide>(reply.integer())) return std::nullopt;
  return static_cast<Wide>(reply.integer());
}

template <class Wide>
absl::StatusOr<Wide> ToNumber(const Reply& reply, Wide min, Wide max) {
  const bool is_number = reply.is_integer() || (reply.is_string() && IsDecimal(reply.text()));
  if (!is_number) return Mismatch(reply, "an integer");
  const std::optional<Wide> number = NumberIn<Wide>(reply);
  if (number && *number >= min && *number <= max) return *number;
  return absl::OutOfRangeError("expected an integer from " + std::to_string(min) + " to " +
                               std::to_string(max) + ", got " + Describe(reply));
}

}  // namespace

absl::StatusOr<std::string> ReplyToString(const Reply& reply) {
  if (!reply.is_string() && !reply.is_status()) return Mismatch(reply, "a string");
  return std::string(reply.text());
}

absl::StatusOr<std::int64_t> ReplyToSigned(const Reply& reply, std::int64_t min, std::int64_t max) {
  return ToNumber(reply, min, max);
}

absl::StatusOr<std::uint64_t> ReplyToUnsigned(const Reply& reply, std::uint64_t max) {
  return ToNumber(reply, std::uint64_t{0}, max);
}

absl::StatusOr<double> ReplyToDouble(const Reply& reply) {
  if (reply.is_integer()) return static_cast<double>(reply.integer());
  if (!reply.is_string()) return Mismatch(reply, "a number");
  const std::string_view text = reply.text();
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool whole = !text.empty() && end == text.data() + text.size();
  if (!whole || error == std::errc::invalid_argument) return Mismatch(reply, "a number");
  if (error == std::errc()) return number;
  return absl::OutOfRangeError("expected a number that a double can hold, got " + Describe(reply));
}

absl::StatusOr<bool> ReplyToBool(const Reply& reply) {
  if (reply.is_nil()) return false;
  if (reply.is_ok()) return true;
  const bool is_truth = reply.is_integer() && (reply.integer() == 0 || reply.integer() == 1);
  if (!is_truth) return Mismatch(reply, "1, 0, OK or nil");
  return reply.integer() == 1;
}

absl::Status ExpectArray(const Reply& reply) {
  return reply.is_array() ? absl::OkStatus() : Mismatch(reply, "an array");
}

absl::Status ExpectArrayOf(const Reply& reply, std::size_t size) {
  if (reply.is_array() && reply.size() == size) return absl::OkStatus();
  return Mismatch(reply, "an array of " + std::to_string(size));
}

absl::Status ExpectPairs(const Reply& reply) {
  const bool pairs = reply.is_array() && (reply.size() % 2 == 0 || HasNestedPairs(reply));
  return pairs ? absl::OkStatus() : Mismatch(reply, "an array of keys and values");
}

bool HasNestedPairs(const Reply& reply) { return reply[0].is_array(); }

absl::Status ElementError(std::size_t i, const absl::Status& status) {
  return WithContext("element [" + std::to_string(i) + "]", status);
}

}  // namespace holdfast::detail
