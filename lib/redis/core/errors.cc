#include "redis/core/errors.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/text.h"
#include "redis/core/redirect.h"

namespace holdfast::core {
namespace {

constexpr std::string_view kDenialCodes[] = {"NOAUTH", "WRONGPASS", "NOPERM", "DENIED"};

constexpr std::string_view kDenials[] = {
    "The user executing the script can't ",  // Redis 6.0 to 7.0.
    "ACL failure in script: ",               // Redis from 7.2 on, and Valkey.
    "ERR invalid password",                  // Before Redis 6.
};

// In lower case. Proxies and other implementations have words of their own.
constexpr std::string_view kLackingWords[] = {"unknown command",
                                              "unknown subcommand",
                                              "unknown redis command",
                                              "unknown valkey command",
                                              "unsupported",
                                              "not supported",
                                              "command is not available",
                                              "not allowed",
                                              "is disabled",
                                              "db index"};

std::string_view FirstWordOf(std::string_view error_reply) {
  return error_reply.substr(0, error_reply.find(' '));
}

constexpr std::string_view kReplicaCodes[] = {"READONLY ", "MASTERDOWN ", "LOADING "};

constexpr milliseconds kFirstSearch{1'000};
constexpr milliseconds kRarestSearch{10'000};
// After this time without such a reply, the next one counts as a new fail-over.
constexpr milliseconds kCalm{60'000};

}  // namespace

// Before Redis 7, an error that a script raises or returns has one of these forms:
//   ERR Error running script (call to f_SHA1): @user_script:2: @user_script: 2: -OOM command not …
//   @user_script: 2: -OOM command not …
std::string_view WithoutScriptPrefix(std::string_view error_reply) {
  constexpr std::string_view kPlace = "@user_script:";
  const bool is_wrapped =
      error_reply.starts_with("ERR Error running script") || error_reply.starts_with(kPlace);
  const std::size_t place = error_reply.rfind(kPlace);
  if (!is_wrapped || place == error_reply.npos) return error_reply;
  const std::size_t start = error_reply.find_first_not_of(" 0123456789:-", place + kPlace.size());
  return error_reply.substr(std::min(start, error_reply.size()));
}

std::string_view ErrorCodeOf(std::string_view error_reply) {
  return FirstWordOf(WithoutScriptPrefix(error_reply));
}

bool IsDenial(std::string_view error_reply) {
  const std::string_view code = FirstWordOf(error_reply);
  const auto is_code = [&](std::string_view denial) { return code == denial; };
  // Before Redis 7 the message starts with the script's name and line.
  const auto is_said = [&](std::string_view denial) { return error_reply.contains(denial); };
  return std::any_of(std::begin(kDenialCodes), std::end(kDenialCodes), is_code) ||
         std::any_of(std::begin(kDenials), std::end(kDenials), is_said);
}

bool IsTurnedAway(std::string_view error_reply) {
  return error_reply.starts_with("ERR max number of clients") ||
         FirstWordOf(error_reply) == "DENIED";
}

bool LacksCommand(std::string_view error_reply) {
  // Errors with a code of their own, such as OOM and MISCONF, have some of the words, but end.
  const std::string_view code = ErrorCodeOf(error_reply);
  if (code != "ERR" && std::ranges::all_of(code, absl::ascii_isupper)) return false;
  const std::string lower = absl::AsciiStrToLower(ToAbsl(error_reply));
  return std::ranges::any_of(kLackingWords,
                             [&](std::string_view words) { return lower.contains(words); });
}

bool IsLoading(std::string_view error_reply) {
  // The server's name stands in the middle.
  return error_reply.starts_with("LOADING ") &&
         error_reply.ends_with(" is loading the dataset in memory");
}

bool ShowsReplica(std::string_view error_reply) {
  const std::string_view error = WithoutScriptPrefix(error_reply);
  const auto starts_error = [error](std::string_view code) { return error.starts_with(code); };
  return std::ranges::any_of(kReplicaCodes, starts_error);
}

bool LacksReplicas(std::string_view error_reply) {
  return ErrorCodeOf(error_reply) == "NOREPLICAS";
}

NodeCause CauseOfReply(std::string_view error_reply) {
  const std::string_view code = ErrorCodeOf(error_reply);
  if (code == "NOAUTH") return NodeCause::kNeedsPassword;
  if (code == "OOM") return NodeCause::kOutOfMemory;
  if (LacksReplicas(error_reply)) return NodeCause::kTooFewReplicas;
  const bool is_about_login = code == "WRONGPASS" || code == "DENIED";
  return IsDenial(error_reply) && !is_about_login ? NodeCause::kLacksPermission : NodeCause::kOther;
}

bool SearchForMaster::IsDue(TimePoint now) {
  if (now < next_) return false;
  const bool calm = next_ == kLongAgo || now >= next_ + kCalm;
  pause_ = calm ? nanoseconds(kFirstSearch) : std::min<nanoseconds>(2 * pause_, kRarestSearch);
  next_ = now + pause_;
  return true;
}

}  // namespace holdfast::core

namespace holdfast {
namespace {

// The payload is the text of the server's error, cleaned.
constexpr char kErrorUrl[] = "holdfast/redis_error";

// The payload is one of the remarks below, with which the message ends.
constexpr char kDeliveryUrl[] = "holdfast/redis_delivery";
constexpr char kNotSent[] = "; the command was not sent";
constexpr char kNotExecuted[] = "; the command was not executed";
constexpr char kMayBeExecuted[] = "; the command may have been executed";

// The payload is a NodeCause, in decimal.
constexpr char kCauseUrl[] = "holdfast/node_cause";

// The most bytes of an error reply that a message repeats.
constexpr std::size_t kLongest = 500;

struct Meaning {
  std::string_view start;  // The beginning of an error's code, or of the text behind ERR.
  absl::StatusCode code;
};

constexpr Meaning kCodes[] = {
    {"ASK", absl::StatusCode::kFailedPrecondition},
    {"BUSY", absl::StatusCode::kUnavailable},
    {"BUSYGROUP", absl::StatusCode::kAlreadyExists},
    {"BUSYKEY", absl::StatusCode::kAlreadyExists},
    {"CLUSTERDOWN", absl::StatusCode::kUnavailable},
    {"CROSSSLOT", absl::StatusCode::kInvalidArgument},
    {"EXECABORT", absl::StatusCode::kAborted},
    {"LOADING", absl::StatusCode::kUnavailable},
    {"MASTERDOWN", absl::StatusCode::kUnavailable},
    {"MISCONF", absl::StatusCode::kFailedPrecondition},
    {"MOVED", absl::StatusCode::kFailedPrecondition},
    {"NOGROUP", absl::StatusCode::kNotFound},
    {"NOPROTO", absl::StatusCode::kUnimplemented},
    {"NOREPLICAS", absl::StatusCode::kUnavailable},
    {"NOSCRIPT", absl::StatusCode::kNotFound},
    {"OOM", absl::StatusCode::kResourceExhausted},
    {"READONLY", absl::StatusCode::kFailedPrecondition},
    {"TRYAGAIN", absl::StatusCode::kUnavailable},
    {"UNBLOCKED", absl::StatusCode::kAborted},
    {"WRONGTYPE", absl::StatusCode::kFailedPrecondition},
};

// Errors with the general code ERR.
constexpr Meaning kPlainErrors[] = {
    {"unknown command", absl::StatusCode::kUnimplemented},
    {"unknown subcommand", absl::StatusCode::kUnimplemented},
    {"max number of clients", absl::StatusCode::kUnavailable},
};

bool IsInCodes(unsigned char c) {
  return absl::ascii_isupper(c) || absl::ascii_isdigit(c) || c == '_';
}

// The text's first word, if it looks like a code.
std::string_view CodeIn(std::string_view text) {
  const std::string_view word = text.substr(0, text.find(' '));
  return std::ranges::all_of(word, IsInCodes) ? word : std::string_view();
}

RedisError ParseError(std::string_view text) {
  const std::string_view code = CodeIn(text);
  std::string_view message = text.substr(code.size());
  if (!code.empty() && message.starts_with(' ')) message.remove_prefix(1);
  return {.code = std::string(code), .message = std::string(message)};
}

absl::StatusCode StatusCodeOf(const std::string& text) {
  if (core::IsDenial(text)) return absl::StatusCode::kPermissionDenied;
  // The status follows `RedisError::code`, even if Redis 6 has wrapped another error in an ERR.
  const RedisError error = ParseError(text);
  for (const Meaning& meaning : kCodes) {
    if (error.code == meaning.start) return meaning.code;
  }
  if (error.code != "ERR") return absl::StatusCode::kUnknown;
  for (const Meaning& meaning : kPlainErrors) {
    if (error.message.starts_with(meaning.start)) return meaning.code;
  }
  return absl::StatusCode::kInvalidArgument;
}

std::string Clean(std::string_view text) {
  std::size_t quotes = std::string_view::npos;
  for (const std::string_view start :
       {"with args beginning with", " modifier '", "Invalid argument '"}) {
    quotes = std::min(quotes, text.find(start));
  }
  text = text.substr(0, quotes);
  if (quotes != std::string_view::npos) text = text.substr(0, text.find_last_not_of(" ,") + 1);
  return core::Printable(text, kLongest);
}

bool HasDelivery(const absl::Status& status, std::string_view delivery) {
  const auto payload = status.GetPayload(kDeliveryUrl);
  return payload.has_value() && *payload == core::ToAbsl(delivery);
}

absl::Status WithDelivery(absl::StatusCode code, const std::string& message, const char* delivery) {
  absl::Status status(code, message + delivery);
  status.SetPayload(kDeliveryUrl, absl::Cord(delivery));
  return status;
}

}  // namespace

std::optional<RedisError> GetRedisError(const absl::Status& status) {
  const auto payload = status.GetPayload(kErrorUrl);
  if (!payload.has_value()) return std::nullopt;
  return ParseError(std::string(*payload));
}

bool MayHaveBeenExecuted(const absl::Status& status) { return HasDelivery(status, kMayBeExecuted); }

bool WasNotSent(const absl::Status& status) {
  return HasDelivery(status, kNotSent) || HasDelivery(status, kNotExecuted);
}

bool IsUnreachable(const absl::Status& status) {
  if (!MayHaveBeenExecuted(status) && !WasNotSent(status)) return false;
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

namespace detail {

std::string ErrorCodeOf(const absl::Status& status) {
  const std::string text(status.GetPayload(kErrorUrl).value_or(absl::Cord()));
  return std::string(core::ErrorCodeOf(text));
}

absl::Status ErrorReplyStatus(std::string_view error_reply) {
  const std::string text = Clean(error_reply);
  absl::Status status(StatusCodeOf(text), text);
  status.SetPayload(kErrorUrl, absl::Cord(text));
  return status;
}

absl::Status WithClusterAdvice(const absl::Status& error) {
  const std::string reply(error.GetPayload(kErrorUrl).value_or(absl::Cord()));
  const core::Redirect::Kind kind = core::ReadRedirect(reply).kind;
  if (kind != core::Redirect::Kind::kMoved && kind != core::Redirect::Kind::kAsk) return error;
  return core::WithRemedies(error, {"The server is part of a Redis Cluster, so put its URL into "
                                    "the option `cluster` instead"});
}

absl::Status NotSent(absl::StatusCode code, const std::string& why) {
  return WithDelivery(code, why, kNotSent);
}

absl::Status NotSent(const absl::Status& why) {
  return WithCause(NotSent(why.code(), std::string(why.message())), CauseOf(why));
}

absl::Status NotExecuted(absl::StatusCode code, const std::string& why) {
  return WithDelivery(code, why, kNotExecuted);
}

absl::Status MayBeExecuted(absl::StatusCode code, const std::string& why) {
  return WithDelivery(code, why, kMayBeExecuted);
}

absl::Status WithoutDelivery(const absl::Status& status) {
  const std::size_t remark = status.GetPayload(kDeliveryUrl).value_or(absl::Cord()).size();
  const absl::string_view why = status.message().substr(0, status.message().size() - remark);
  return WithCause({status.code(), why}, CauseOf(status));
}

absl::Status WithCause(absl::Status status, NodeCause cause) {
  if (cause == NodeCause::kOther) return status;
  core::SetTextPayload(status, kCauseUrl, std::to_string(static_cast<int>(cause)));
  return status;
}

NodeCause CauseOf(const absl::Status& status) {
  const auto cause = status.GetPayload(kCauseUrl);
  if (cause) return NodeCause{core::ParseNumber<std::uint8_t>(std::string(*cause)).value_or(0)};
  return core::CauseOfReply(std::string(status.GetPayload(kErrorUrl).value_or(absl::Cord())));
}

bool IsAboutCertificate(NodeCause cause) {
  return cause == NodeCause::kUnknownAuthority || cause == NodeCause::kNeedsClientCertificate ||
         cause == NodeCause::kWrongCertificateName || cause == NodeCause::kInvalidCertificate;
}

NodeCause CauseOf(std::span<const absl::Status> errors) {
  const bool all_certificates = std::ranges::all_of(
      errors, [](const absl::Status& error) { return IsAboutCertificate(CauseOf(error)); });
  NodeCause found = NodeCause::kOther;
  for (const absl::Status& error : errors) {
    const NodeCause cause = CauseOf(error);
    if (IsAboutCertificate(cause) && !all_certificates) continue;
    if (found == NodeCause::kOther || cause == NodeCause::kNotRedis) found = cause;
  }
  return found;
}

absl::Status WithContext(const std::string& where, const absl::Status& status) {
  return core::Reworded(status, status.code(), where + ": " + std::string(status.message()));
}

}  // namespace detail

}  // namespace holdfast
