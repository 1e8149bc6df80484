#include "lock/core/engine/answers.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "absl/strings/str_split.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

constexpr answer::PlainVote kUnknown = {Vote::kError, kUnknownAnswer};

// The key of another program may have an expiry that does not fit into nanoseconds.
constexpr milliseconds kLongestRemaining = std::chrono::hours(24 * 365 * 100);

// The year 5138, in Unix milliseconds. Later times of a node are invalid.
constexpr std::int64_t kMaxUnixMs = 100'000'000'000'000;

// The integer replies of the release script.
constexpr std::int64_t kDeleted = -1;
constexpr std::int64_t kAwaited = -2;        // Others wait, and the lease held all its locks.
constexpr std::int64_t kAwaitedInPart = -3;  // Others wait, and the lease did not.

int CountOf(ReplyView number) {
  return static_cast<int>(std::clamp<std::int64_t>(number.integer(), 0, 1'000'000'000));
}

// Parses the refusals that several scripts have in common.
Answer ParseRefusal(ReplyView reply) {
  if (reply.at(0).text() == "SHUT") return answer::NotOpen{};
  const std::int64_t node_ms = reply.at(1).integer();
  if (reply.at(0).text() != "LATE" || node_ms < 0 || node_ms > kMaxUnixMs) return kUnknown;
  return answer::Late{node_ms};
}

// Reads a counter for each name: a single integer, or the values after the first word. Refuses
// counters that are out of bounds, because they would be copied to the other nodes.
Answer ParseCounters(std::size_t names, bool fencing, ReplyView reply) {
  const bool alone = reply.type() == ReplyType::kInteger;
  if (names != (alone ? 1 : reply.size() - 1)) return kUnknown;
  answer::Granted granted;
  ReplyView::Iterator given = reply.begin();
  for (std::size_t i = 0; i < names; ++i) {
    const std::int64_t counter = (alone ? reply : *++given).integer();
    if (!IsCounter(counter) || (counter > 0) != fencing) return kUnknown;
    granted.counters.push_back(counter);
  }
  return granted;
}

answer::Busy ParseBusy(std::size_t names, ReplyView reply) {
  const milliseconds ttl(reply.at(1).integer());
  const int name = CountOf(reply.at(4));
  const bool shared = reply.size() > 8 && reply.at(7).integer() >= 0;
  const std::int64_t node_us = reply.at(9).integer();
  return {.ttl = ttl.count() < 0 ? std::nullopt : std::optional(std::min(ttl, kLongestRemaining)),
          .holder = reply.at(2).text(),
          .counter = std::max<std::int64_t>(reply.at(3).integer(), 0),
          .name = std::cmp_less_equal(name, names) ? name - 1 : -1,
          .position = CountOf(reply.at(5)),
          .queue_length = CountOf(reply.at(6)),
          .holders = shared ? std::optional(CountOf(reply.at(7))) : std::nullopt,
          .limit = CountOf(reply.at(8)),
          .node_us = node_us > 0 && node_us / 1'000 <= kMaxUnixMs ? node_us : 0};
}

}  // namespace

Answer ParseAcquire(const Round& round, ReplyView reply) {
  const std::size_t names = round.lease().keys.size();
  const int permits = round.lease().share.limit;
  const bool fencing = round.proposed_fence > 0;
  if (permits == 0 && reply.type() == ReplyType::kInteger) {
    return ParseCounters(names, fencing, reply);
  }
  const std::string_view word = reply.at(0).text();
  if (permits == 0 && (word == "OK" || word == "OWN")) return ParseCounters(names, fencing, reply);
  if (permits > 0 && word == "SLOT") {
    std::optional<Grant> grant = ReadGrantText(reply.at(1).text(), permits);
    if (!grant || (grant->counter > 0) != fencing) return kUnknown;
    return *std::move(grant);
  }
  if (permits > 0 && word == "LIMIT") {
    const int limit = CountOf(reply.at(1));
    if (limit < 1 || limit > kMaxPermits) return kUnknown;
    return answer::OtherLimit{limit};
  }
  if (word == "BUSY") return ParseBusy(names, reply);
  return ParseRefusal(reply);
}

Answer ParseFinalise(const Round&, ReplyView reply) {
  if (reply.text() == "FINAL") return answer::PlainVote{Vote::kGranted};
  return reply.text() == "GONE" ? answer::PlainVote{Vote::kAbsent} : kUnknown;
}

Answer ParseRun(const Round&, ReplyView reply) {
  using State = answer::EarlierRun::State;
  const std::string_view word = reply.size() > 0 ? reply.at(0).text() : reply.text();
  if (word == "FIRED" || word == "FREE") return answer::PlainVote{Vote::kGranted};
  if (word == "UNSURE") return answer::EarlierRun{State::kUnsure};
  if (word == "GONE") return answer::PlainVote{Vote::kAbsent};
  if (word == "SHUT") return answer::NotOpen{};
  if (word == "EARLY")
    return answer::PlainVote{Vote::kLate, "by its clock, the job is not due yet"};
  const auto time = [&reply](std::size_t i) {
    return Firing::Time(milliseconds(reply.at(i).integer()));
  };
  if (word == "FORGOT") return answer::EarlierRun{State::kForgotten, {}, {}, time(1)};
  if (word == "DONE") {
    return answer::EarlierRun{State::kDone, reply.at(1).text(), std::string(reply.at(2).text())};
  }
  if (word != "RUNS") return kUnknown;
  return answer::EarlierRun{State::kRunning, reply.at(1).text(), "since " + FormatUtc(time(2))};
}

Answer ParseResize(const Round&, ReplyView reply) {
  if (reply.text() == "RESIZED") return answer::PlainVote{Vote::kGranted};
  return ParseRefusal(reply);
}

Answer ParseExtend(const Round&, ReplyView reply) {
  if (reply.text() == "EXTENDED") return answer::Extended{true};
  if (reply.text() == "ABSENT" || reply.text() == "FOREIGN") return answer::Extended{false};
  if (reply.text() == "REVOKED") return answer::Extended{false, true};
  return ParseRefusal(reply);
}

Answer ParseRelease(const Round&, ReplyView reply) {
  const std::int64_t code = reply.integer();
  if (code == kDeleted) return answer::Released{true};
  if (code == kAwaited || code == kAwaitedInPart) return answer::Released{code == kAwaited, true};
  if (reply.text() == "ABSENT" || reply.text() == "FOREIGN") return answer::Released{false};
  if (reply.text() == "REVOKED") return answer::Released{.had_lock = false, .revoked = true};
  if (reply.text().find(':') == kNonceDigits) return answer::Released{true, false, reply.text()};
  return kUnknown;
}

std::optional<Notification> ParseNotification(std::string_view text) {
  using Event = Notification::Event;
  const std::vector<absl::string_view> words =
      absl::StrSplit(ToAbsl(text), absl::MaxSplits(':', 3));
  if (words.size() != 4) return std::nullopt;
  Event event = Event::kGrant;
  if (words[1] == "way") event = Event::kPause;
  if (words[1] == "behind") event = Event::kPauseBehindFirst;
  if (words[1] == "out") event = Event::kOut;
  const std::string_view word = ToStd(words[1]);
  const auto left = ParseNumber<std::uint16_t>(word.starts_with("in") ? word.substr(2) : "");
  if (left) event = Event::kExpiry;
  return Notification{ToStd(words[0]), event,           word,
                      ToStd(words[2]), ToStd(words[3]), milliseconds(left.value_or(0))};
}

}  // namespace holdfast::core
