#include "lock/core/engine/answers.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "absl/strings/str_split.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

constexpr answer::PlainVote kUnparsableReply = {Vote::kError, kUnparsableReplyReason};

// Caps the ttl that a node reports: the ttl of another program's key could overflow when it is
// converted to nanoseconds.
constexpr milliseconds kMaxReportedTtl = std::chrono::hours(24 * 365 * 100);

// The year 5138, in Unix milliseconds. If a node reports a later time, that time is invalid.
constexpr std::int64_t kMaxUnixMs = 100'000'000'000'000;

// The integer replies of release.lua. If other clients are queued, the script keeps the keys, so
// that the lock can be handed to the next waiter.
constexpr std::int64_t kDeleted = -1;
// Others are queued, and the caller still owned all its keys.
constexpr std::int64_t kOthersWait = -2;
// Others are queued, and some keys were gone or had another owner.
constexpr std::int64_t kOthersWaitAndKeysMissing = -3;

// An array reply begins with a word such as BUSY. The other fields depend on that word.
constexpr std::size_t kReplyKindField = 0;
constexpr std::size_t kLateNodeTimeField = 1;  // In a LATE reply: the node's Unix time in ms.
constexpr std::size_t kSlotGrantField = 1;     // In a SLOT reply: the permit that was granted.
constexpr std::size_t kPermitLimitField = 1;   // In a LIMIT reply: the number of permits.
// In a FORGOT reply: the scheduled time up to which the node may have forgotten a job's runs.
constexpr std::size_t kForgotUpToField = 1;
constexpr std::size_t kRunOwnerField = 1;    // In a DONE, RUNS or OPEN reply: who started the run.
constexpr std::size_t kRunOutcomeField = 2;  // In a DONE reply: how the run ended.
constexpr std::size_t kRunStartField = 2;    // In a RUNS reply: when the current run began.

// The indexes of the further fields in an OPEN reply.
enum OpenField : std::uint8_t { kOpenNextRecovery = 2, kOpenNextTime, kOpenHoldsLock };

// The indexes of the fields in a BUSY reply. A script may omit the fields after kBusyLockNumber,
// which then read as 0.
enum BusyField : std::uint8_t {
  kBusyTtlMs = 1,
  kBusyOwner,
  kBusyFencingCounter,
  kBusyLockNumber,  // Which of the requested locks is held, counted from 1.
  kBusyQueuePosition,
  kBusyQueueLength,
  kBusyHolderCount,  // The number of readers or permit holders; negative for other locks.
  kBusyPermitLimit,
  kBusyNodeTimeUs,
  kBusyIsKept,
};

// Reads an integer reply as a count, clamped to a range that fits an int.
int ParseCount(ReplyView number) {
  constexpr std::int64_t kLargestCount = 1'000'000'000;
  return static_cast<int>(std::clamp<std::int64_t>(number.integer(), 0, kLargestCount));
}

// Parses the refusals that several scripts have in common: SHUT if the node may not vote, and LATE
// if the request has missed its deadline.
Answer ParseRefusal(ReplyView reply) {
  const std::string_view word = reply.at(kReplyKindField).text();
  if (word == "SHUT") return answer::MayNotVote{};
  if (word != "LATE") return kUnparsableReply;
  const std::int64_t node_ms = reply.at(kLateNodeTimeField).integer();
  if (node_ms < 0 || node_ms > kMaxUnixMs) return kUnparsableReply;
  return answer::Late{node_ms};
}

// Reads a fencing counter for each name: a single integer, or the values after the first word.
// Rejects counters that are out of bounds, because they would be copied to the other nodes.
Answer ParseCounters(std::size_t name_count, bool has_fencing, ReplyView reply) {
  const bool is_integer = reply.type() == ReplyType::kInteger;
  const std::size_t counter_count = is_integer ? 1 : reply.size() - 1;
  if (counter_count != name_count) return kUnparsableReply;
  answer::Granted granted;
  ReplyView::Iterator field = reply.begin();
  for (std::size_t i = 0; i < name_count; ++i) {
    if (!is_integer) ++field;
    const std::int64_t counter = is_integer ? reply.integer() : (*field).integer();
    if (!IsValidFenceCounter(counter) || (counter > 0) != has_fencing) return kUnparsableReply;
    granted.counters.push_back(counter);
  }
  return granted;
}

answer::LockBusy ParseBusy(std::size_t name_count, ReplyView reply) {
  const milliseconds ttl(reply.at(kBusyTtlMs).integer());
  const int name_from_one = ParseCount(reply.at(kBusyLockNumber));
  const bool is_shared =
      reply.size() > kBusyPermitLimit && reply.at(kBusyHolderCount).integer() >= 0;
  const std::int64_t node_us = reply.at(kBusyNodeTimeUs).integer();
  const bool is_time_valid = node_us > 0 && node_us / 1'000 <= kMaxUnixMs;
  return {
      .ttl = ttl.count() < 0 ? std::nullopt : std::optional(std::min(ttl, kMaxReportedTtl)),
      .holder = reply.at(kBusyOwner).text(),
      .counter = std::max<std::int64_t>(reply.at(kBusyFencingCounter).integer(), 0),
      .name_index = std::cmp_less_equal(name_from_one, name_count) ? name_from_one - 1 : -1,
      .position = ParseCount(reply.at(kBusyQueuePosition)),
      .queue_length = ParseCount(reply.at(kBusyQueueLength)),
      .holders = is_shared ? std::optional(ParseCount(reply.at(kBusyHolderCount))) : std::nullopt,
      .limit = ParseCount(reply.at(kBusyPermitLimit)),
      .node_us = is_time_valid ? node_us : 0,
      .is_kept = reply.at(kBusyIsKept).integer() == 1};
}

// Returns why the node lacks the lock, or nullopt if `word` does not say that it does.
std::optional<Revocation> ParseAbsence(std::string_view word) {
  if (word == "ABSENT" || word == "FOREIGN") return Revocation::kNone;
  if (word == "REVOKED") return Revocation::kReleasedOrBroken;
  if (word == "ENDED") return Revocation::kReleased;
  if (word == "BROKEN") return Revocation::kBroken;
  return std::nullopt;
}

// Parses the field of a run record that says how the run ended. Some records stand for no run, and
// only block scheduled times. In those, the field has one of the words below.
RunRefusal ParseRunRefusal(std::string_view how_ended) {
  if (how_ended == "paused") return RunRefusal::kPaused;
  if (how_ended == "resumed") return RunRefusal::kResumed;
  if (how_ended == "new") return RunRefusal::kNewJob;
  if (how_ended.starts_with("closed")) return RunRefusal::kClosed;  // A reason may follow.
  return RunRefusal::kAlreadyRun;
}

Firing::Time ParseUnixMs(ReplyView number) { return Firing::Time(milliseconds(number.integer())); }

}  // namespace

Answer ParseAcquire(const Round& round, ReplyView reply) {
  const std::size_t name_count = round.lease().keys.size();
  const int permits = round.lease().share.limit;
  const bool has_fencing = round.proposed_fence > 0;
  if (permits == 0 && reply.type() == ReplyType::kInteger) {
    return ParseCounters(name_count, has_fencing, reply);
  }
  const std::string_view word = reply.at(kReplyKindField).text();
  if (permits == 0 && (word == "OK" || word == "OWN")) {
    return ParseCounters(name_count, has_fencing, reply);
  }
  if (permits > 0 && word == "SLOT") {
    std::optional<Grant> grant = ParseGrant(reply.at(kSlotGrantField).text(), permits);
    if (!grant || (grant->counter > 0) != has_fencing) return kUnparsableReply;
    return *std::move(grant);
  }
  if (permits > 0 && word == "LIMIT") {
    const int limit = ParseCount(reply.at(kPermitLimitField));
    if (limit < 1 || limit > kMaxPermits) return kUnparsableReply;
    return answer::LimitMismatch{limit};
  }
  if (word == "BUSY") return ParseBusy(name_count, reply);
  return ParseRefusal(reply);
}

Answer ParseFinalise(const Round&, ReplyView reply) {
  if (reply.text() == "FINAL") return answer::PlainVote{Vote::kGranted};
  if (reply.text() == "GONE") return answer::PlainVote{Vote::kAbsent};
  return kUnparsableReply;
}

Answer ParseRun(const Round&, ReplyView reply) {
  using State = answer::EarlierRun::State;
  const std::string_view word = reply.size() > 0 ? reply.at(kReplyKindField).text() : reply.text();
  if (word == "FIRED" || word == "FREE") return answer::PlainVote{Vote::kGranted};
  if (word == "UNSURE") return answer::EarlierRun{.state = State::kUnsure};
  if (word == "GONE") return answer::PlainVote{Vote::kAbsent};
  if (word == "SHUT") return answer::MayNotVote{};
  if (word == "EARLY") {
    return answer::PlainVote{Vote::kLate, "by its clock, the job is not due yet"};
  }
  if (word == "FORGOT") {
    return answer::EarlierRun{.state = State::kForgotten,
                              .refused_up_to = ParseUnixMs(reply.at(kForgotUpToField))};
  }
  if (word == "DONE") {
    const std::string_view how_ended = reply.at(kRunOutcomeField).text();
    return answer::EarlierRun{.state = State::kDone,
                              .owner = reply.at(kRunOwnerField).text(),
                              .detail = std::string(how_ended),
                              .refusal = ParseRunRefusal(how_ended)};
  }
  if (word == "OPEN") {
    const bool holds_lock = reply.at(kOpenHoldsLock).integer() == 1;
    return answer::EarlierRun{
        .state = holds_lock ? State::kInProgress : State::kInterrupted,
        .owner = reply.at(kRunOwnerField).text(),
        .next_start = {.recovery = ParseCount(reply.at(kOpenNextRecovery)),
                       .recorded_time = ParseUnixMs(reply.at(kOpenNextTime))}};
  }
  if (word == "RUNS") {
    const Firing::Time since = ParseUnixMs(reply.at(kRunStartField));
    return answer::EarlierRun{.state = State::kRunning,
                              .owner = reply.at(kRunOwnerField).text(),
                              .detail = "since " + FormatUtc(since)};
  }
  return kUnparsableReply;
}

Answer ParseResize(const Round&, ReplyView reply) {
  if (reply.text() == "RESIZED") return answer::PlainVote{Vote::kGranted};
  return ParseRefusal(reply);
}

Answer ParseQuery(const Round& /*round*/, ReplyView reply) {
  const bool is_shut = reply.size() == 1 && reply.at(0).text() == "SHUT";
  if (is_shut) return answer::MayNotVote{};
  return reply;
}

Answer ParseSafeguards(const Round& /*round*/, ReplyView reply) {
  if (reply.size() == 0) return kUnparsableReply;
  return answer::Safeguards{.policy = reply.at(0).text(),
                            .lacks_file = reply.at(1).integer() == 1,
                            .replicas = reply.at(2).integer(),
                            .expects_replica = reply.at(3).integer() == 1,
                            .has_backlog = reply.at(4).integer() == 1,
                            .replication_id = reply.at(5).text(),
                            .offset = reply.at(6).integer(),
                            .copied_offset = reply.at(7).integer(),
                            .awaits_file = reply.at(8).integer() == 1};
}

Answer ParseExtend(const Round&, ReplyView reply) {
  const std::string_view word = reply.text();
  if (word == "EXTENDED") return answer::Extended{.has_lock = true};
  if (const std::optional<Revocation> revocation = ParseAbsence(word)) {
    return answer::Extended{.has_lock = false, .revocation = *revocation};
  }
  return ParseRefusal(reply);
}

Answer ParseSetOwner(const Round&, ReplyView reply) {
  const std::string_view word = reply.text();
  if (word == "OK") return answer::PlainVote{Vote::kGranted};
  if (word == "ABSENT" || word == "FOREIGN") return answer::PlainVote{Vote::kAbsent};
  return ParseRefusal(reply);
}

Answer ParseRelease(const Round&, ReplyView reply) {
  const std::int64_t code = reply.integer();
  if (code == kDeleted) return answer::Confirmation{.had_lock = true};
  if (code == kOthersWait || code == kOthersWaitAndKeysMissing) {
    return answer::Confirmation{.had_lock = code == kOthersWait, .needs_handover = true};
  }
  const std::string_view text = reply.text();
  if (const std::optional<Revocation> revocation = ParseAbsence(text)) {
    return answer::Confirmation{.had_lock = false, .revocation = *revocation};
  }
  if (text == "LATE") {
    return answer::PlainVote{Vote::kLate, "it got the request after its deadline"};
  }
  const bool is_notification = text.find(':') == kNonceDigits;
  if (is_notification) return answer::Confirmation{.had_lock = true, .notification = text};
  return kUnparsableReply;
}

std::optional<Notification> ParseNotification(std::string_view text) {
  using Event = Notification::Event;
  // The text is "<nonce>:<event>:<pass>:<key>". The pass is a token that identifies the server.
  // Only the key may contain colons.
  enum Field : std::uint8_t { kNonce, kEvent, kPass, kKey, kFieldCount };
  const std::vector<absl::string_view> fields =
      absl::StrSplit(ToAbsl(text), absl::MaxSplits(':', kFieldCount - 1));
  if (fields.size() != kFieldCount) return std::nullopt;
  const std::string_view word = ToStd(fields[kEvent]);
  Event event = Event::kGrant;
  if (word == "way") event = Event::kPause;
  if (word == "behind") event = Event::kPauseBehindFirst;
  if (word == "out") event = Event::kNotServed;
  constexpr std::string_view kExpiryPrefix = "in";  // As in "in250", for 250 ms.
  const std::string_view digits =
      word.starts_with(kExpiryPrefix) ? word.substr(kExpiryPrefix.size()) : "";
  const auto expires_in_ms = ParseNumber<std::uint16_t>(digits);
  if (expires_in_ms) event = Event::kExpiry;
  return Notification{.nonce = ToStd(fields[kNonce]),
                      .event = event,
                      .event_text = word,
                      .pass = ToStd(fields[kPass]),
                      .key = ToStd(fields[kKey]),
                      .expires_in = milliseconds(expires_in_ms.value_or(0))};
}

}  // namespace holdfast::core
