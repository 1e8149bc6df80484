#include "lock/core/failure.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "base/status.h"
#include "base/text.h"
#include "base/time.h"

namespace holdfast {
namespace {

// The key under which an absl::Status stores its Failure.
constexpr char kPayloadUrl[] = "holdfast/failure";

// A Failure is stored in a Status as a sequence of fields. Each is a length in decimal, a colon,
// and that many bytes. Numbers are written in decimal, with -1 for a missing time.
class Writer {
 public:
  void Add(std::string_view bytes) {
    out_ += std::to_string(bytes.size()) + ":";
    out_.append(bytes);
  }
  void Add(std::int64_t number) { Add(std::to_string(number)); }
  const std::string& out() const { return out_; }

 private:
  std::string out_;
};

// Reads what Writer has written. After invalid input, ok() is false and all fields read as empty.
class Reader {
 public:
  explicit Reader(std::string_view in) : in_(in) {}

  // Reads the next field, which has the form "<size>:<bytes>".
  std::string ReadField() {
    const std::size_t colon = in_.find(':');
    const auto size = core::ParseNumber<std::size_t>(in_.substr(0, colon));
    const bool is_complete =
        colon != std::string_view::npos && size && *size <= in_.size() - colon - 1;
    if (!is_complete) {
      Fail();
      return "";
    }
    std::string bytes(in_.substr(colon + 1, *size));
    in_.remove_prefix(colon + 1 + *size);
    return bytes;
  }
  std::int64_t Number() {
    const auto number = core::ParseNumber<std::int64_t>(ReadField());
    if (!number) Fail();
    return number.value_or(0);
  }
  // Reads a value of an enumeration whose last value is `last`.
  template <class Enum>
  Enum Value(Enum last) {
    const std::int64_t number = Number();
    if (number >= 0 && number <= static_cast<std::int64_t>(last)) return static_cast<Enum>(number);
    Fail();
    return {};
  }
  bool ok() const { return ok_; }
  bool done() const { return in_.empty(); }

 private:
  void Fail() {
    ok_ = false;
    in_ = {};
  }

  std::string_view in_;
  bool ok_ = true;
};

std::string Encode(const Failure& failure) {
  Writer writer;
  writer.Add(static_cast<int>(failure.kind));
  writer.Add(failure.summary);
  writer.Add(failure.holder);
  writer.Add(failure.remaining ? failure.remaining->count() : -1);
  writer.Add(failure.queue_position);
  writer.Add(failure.queue_length);
  writer.Add(failure.holders);
  writer.Add(failure.max_holders);
  writer.Add(failure.paused ? 1 : 0);
  writer.Add(failure.refused_up_to ? failure.refused_up_to->time_since_epoch().count() : -1);
  writer.Add(failure.kept_until ? failure.kept_until->time_since_epoch().count() : -1);
  writer.Add(failure.may_stay_taken ? 1 : 0);
  writer.Add(failure.outcome);
  for (const NodeVote& vote : failure.votes) {
    writer.Add(vote.node);
    writer.Add(static_cast<int>(vote.vote));
    writer.Add(static_cast<int>(vote.cause));
    writer.Add(vote.reason);
    writer.Add(vote.round_trip ? vote.round_trip->count() : -1);
    writer.Add(std::ssize(vote.remedies));
    for (const std::string& remedy : vote.remedies) writer.Add(remedy);
  }
  return writer.out();
}

std::optional<Failure> Decode(std::string_view bytes) {
  Reader reader(bytes);
  Failure failure;
  failure.kind = reader.Value(Failure::Kind::kRunRefused);
  failure.summary = reader.ReadField();
  failure.holder = reader.ReadField();
  const std::int64_t remaining = reader.Number();
  if (remaining >= 0) failure.remaining = std::chrono::milliseconds(remaining);
  failure.queue_position = static_cast<int>(reader.Number());
  failure.queue_length = static_cast<int>(reader.Number());
  failure.holders = static_cast<int>(reader.Number());
  failure.max_holders = static_cast<int>(reader.Number());
  failure.paused = reader.Number() != 0;
  const std::chrono::milliseconds refused_up_to(reader.Number());
  if (refused_up_to.count() >= 0) failure.refused_up_to.emplace(refused_up_to);
  const std::chrono::milliseconds kept_until(reader.Number());
  if (kept_until.count() >= 0) failure.kept_until.emplace(kept_until);
  failure.may_stay_taken = reader.Number() != 0;
  failure.outcome = reader.ReadField();
  while (reader.ok() && !reader.done()) {
    NodeVote& vote = failure.votes.emplace_back();
    vote.node = reader.ReadField();
    vote.vote = reader.Value(Vote::kRefused);
    vote.cause = reader.Value(NodeCause::kRestarted);
    vote.reason = reader.ReadField();
    const std::int64_t round_trip = reader.Number();
    if (round_trip >= 0) vote.round_trip = std::chrono::nanoseconds(round_trip);
    for (std::int64_t left = reader.Number(); left > 0 && reader.ok(); --left) {
      vote.remedies.push_back(reader.ReadField());
    }
  }
  if (!reader.ok()) return std::nullopt;
  return failure;
}

bool HasFailureKind(const absl::Status& status, Failure::Kind kind) {
  const std::optional<Failure> failure = GetFailure(status);
  return failure && failure->kind == kind;
}

}  // namespace

const char* VoteName(Vote vote) {
  switch (vote) {
    case Vote::kPending:
      return "pending";
    case Vote::kGranted:
      return "granted";
    case Vote::kHeld:
      return "held";
    case Vote::kAbsent:
      return "absent";
    case Vote::kLate:
      return "late";
    case Vote::kDown:
      return "down";
    case Vote::kNoAnswer:
      return "no answer";
    case Vote::kDenied:
      return "denied";
    case Vote::kError:
      return "error";
    case Vote::kQuarantined:
      return "quarantined";
    case Vote::kRefused:
      break;
  }
  return "refused";
}

std::optional<Failure> GetFailure(const absl::Status& status) {
  const auto payload = status.GetPayload(kPayloadUrl);
  if (!payload.has_value()) return std::nullopt;
  return Decode(std::string(*payload));
}

bool IsHeldByOther(const absl::Status& status) {
  return HasFailureKind(status, Failure::Kind::kHeld);
}
// Whether too few nodes answered in time to show whether the operation has succeeded.
bool IsUndecided(const absl::Status& status) {
  return HasFailureKind(status, Failure::Kind::kUndecided);
}
bool IsNoQuorum(const absl::Status& status) {
  return HasFailureKind(status, Failure::Kind::kNoQuorum);
}
bool IsLost(const absl::Status& status) { return HasFailureKind(status, Failure::Kind::kLost); }
bool IsMisconfigured(const absl::Status& status) {
  return HasFailureKind(status, Failure::Kind::kMisconfigured);
}
bool IsAlreadyRun(const absl::Status& status) {
  return HasFailureKind(status, Failure::Kind::kAlreadyRun);
}
bool IsRunRefused(const absl::Status& status) {
  return HasFailureKind(status, Failure::Kind::kRunRefused);
}

absl::Status HeldByOtherError(std::string_view name, std::string_view holder) {
  return MakeError(name, {.kind = Failure::Kind::kHeld,
                          .summary = "held by " + core::Visible(holder),
                          .holder = std::string(holder)});
}

// Returns the error for an operation whose result is unknown, because answers are missing.
absl::Status UndecidedError(std::string_view name) {
  return MakeError(name, {.kind = Failure::Kind::kUndecided, .summary = "undecided"});
}

absl::Status NoQuorumError(std::string_view name) {
  return MakeError(name, {.kind = Failure::Kind::kNoQuorum, .summary = "no quorum"});
}

absl::Status LostError(std::string_view name) {
  return MakeError(name, {.kind = Failure::Kind::kLost, .summary = "lost"});
}

absl::Status MisconfiguredError(std::string_view name) {
  return MakeError(name, {.kind = Failure::Kind::kMisconfigured, .summary = "misconfigured"});
}

absl::Status AlreadyRunError(std::string_view name, std::string_view holder) {
  return MakeError(name, {.kind = Failure::Kind::kAlreadyRun,
                          .summary = "already run by " + core::Visible(holder),
                          .holder = std::string(holder)});
}

absl::Status MakeError(std::string_view name, const Failure& failure) {
  return core::MakeFailure(name, failure);
}

namespace core {

absl::StatusCode CodeOf(Failure::Kind kind) {
  switch (kind) {
    case Failure::Kind::kHeld:
      return absl::StatusCode::kAborted;
    case Failure::Kind::kUndecided:
      return absl::StatusCode::kDeadlineExceeded;
    case Failure::Kind::kNoQuorum:
      return absl::StatusCode::kUnavailable;
    case Failure::Kind::kLost:
    case Failure::Kind::kMisconfigured:
      return absl::StatusCode::kFailedPrecondition;
    case Failure::Kind::kCancelled:
      return absl::StatusCode::kCancelled;
    case Failure::Kind::kAlreadyRun:
      return absl::StatusCode::kAlreadyExists;
    case Failure::Kind::kRunRefused:
      return absl::StatusCode::kOutOfRange;
    case Failure::Kind::kOther:
      break;
  }
  return absl::StatusCode::kPermissionDenied;
}

std::string QueueUnavailableText(std::string_view node, std::string_view why) {
  return "waiters poll, which is slower and unfair, because they cannot subscribe or queue on " +
         std::string(node) + ": " + std::string(why);
}

Explanation ExplainFirstWait(const std::vector<NodeVote>& votes) {
  const auto vote = std::ranges::find(votes, NodeCause::kFirstWait, &NodeVote::cause);
  if (vote == votes.end()) return {};
  return {WithoutRemedies(vote->reason, vote->remedies), vote->remedies};
}

Remedies RemediesOf(const std::vector<NodeVote>& votes) {
  Remedies remedies;
  for (const NodeVote& vote : votes) AddRemedies(vote.remedies, remedies);
  return remedies;
}

bool IsFirstWait(const Failure& failure) {
  return failure.kind == Failure::Kind::kNoQuorum &&
         std::ranges::contains(failure.votes, NodeCause::kFirstWait, &NodeVote::cause);
}

std::string QueuePositionText(const Failure& failure) {
  if (failure.queue_position == 0) return "";
  return ", and this call is number " + std::to_string(failure.queue_position) + " of " +
         std::to_string(failure.queue_length) + " in the queue";
}

std::string VotesText(const Failure& failure) {
  // All servers that Holdfast has never used give the same reason for not voting yet. Show it only
  // once, and not at all if it is the summary.
  const std::string first_wait = ExplainFirstWait(failure.votes).problem;
  std::string text;
  if (!first_wait.empty() && !IsFirstWait(failure)) text = " (" + first_wait;
  for (const NodeVote& vote : failure.votes) {
    if (vote.vote == Vote::kPending || vote.cause == NodeCause::kFirstWait) continue;
    text += (text.empty() ? " (" : "; ") + vote.node + " " + VoteName(vote.vote);
    if (!vote.reason.empty()) text += ": " + WithoutRemedies(vote.reason, vote.remedies);
  }
  return text.empty() ? text : text + ")";
}

absl::Status MakeFailure(std::string_view name, Failure failure) {
  std::string summary = failure.summary;
  if (IsFirstWait(failure)) {
    const Explanation first_wait = ExplainFirstWait(failure.votes);
    summary = first_wait.problem;
    failure.summary = first_wait.line();
  }
  std::string message = Printable(name) + ": " + summary;
  if (failure.kept_until) message += ", kept until " + FormatUtc(*failure.kept_until);
  message += QueuePositionText(failure) + VotesText(failure);
  if (failure.may_stay_taken) message += kMayStayTakenText;
  absl::Status status(CodeOf(failure.kind), message);
  SetTextPayload(status, kPayloadUrl, Encode(failure));
  // Repairing the other nodes would not help a caller whom a holder keeps out.
  const bool is_taken =
      failure.kind == Failure::Kind::kHeld || failure.kind == Failure::Kind::kAlreadyRun;
  return is_taken ? status : WithRemedies(status, RemediesOf(failure.votes));
}

}  // namespace core
}  // namespace holdfast
