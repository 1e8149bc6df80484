// The subscriptions of a client that waits in queues, and the notices that arrive on them
// (docs/protocol.md, Queues).
#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "base/text.h"
#include "lock/core/engine.h"

namespace holdfast::core {
namespace {

constexpr char kChannelPrefix[] = "holdfast:to:";

// A notice with this text in place of the counter: the lock is free, and left to clients that know
// no queues for kWayTime.
constexpr std::string_view kWay = "way";
// The same for the callers behind the first one. They ask later, in case the first one is gone.
constexpr std::string_view kBehindWay = "behind";
constexpr milliseconds kBehindPause{30};
// With this text: the node will not serve the attempt, so the client has to ask again.
constexpr std::string_view kOut = "out";

// For how long a node believes that a client is there, and how often a client says so. The first in
// a queue asks for the lock more often than that, which says it, too.
constexpr milliseconds kPresence{5'000};
constexpr milliseconds kShowPresence{2'000};
constexpr milliseconds kMargin{500};

}  // namespace

void Engine::StartListening() {
  if (!queue_.client.empty()) return;
  queue_.client = absl::StrCat(absl::Hex(Random64(), absl::kZeroPad16));
  transport_.Listen(kChannelPrefix + queue_.client);
}

void Engine::OnListening(int node, bool listening, TimePoint now) {
  if (!listening) {
    queue_.listening.reset(node);
    return LoseQueue(node);
  }
  queue_.listening.set(node);
  if (!IsListening()) return;
  // Callers that poll can queue now. Callers that queue have no place on this node yet.
  acquisitions_.ForEach([&](AcquisitionNo a, Acquisition& acquisition) {
    const bool waits = acquisition.round == RoundNo::kNone ||
                       rounds_[acquisition.round].kind == Round::Kind::kWait;
    if (!waits || !MayQueue(acquisition)) return;
    acquisition.look_at = now;
    SetTimer(TimerKind::kAcquisition, a, now);
  });
}

// The client no longer knows whether it has places in the node's queues.
void Engine::LoseQueue(int node) {
  if (queue_.leases.empty()) return;
  rounds_.ForEach([&](RoundNo r, Round& round) {
    if (!round.active || round.kind != Round::Kind::kWait || !round.queued.test(node)) return;
    round.queued.reset(node);
    JudgeLater(r);
  });
}

// A request for a place has told the nodes that this client is there.
void Engine::KeepPresence(TimePoint now) {
  if (queue_.shown != kLongAgo) return;
  queue_.shown = now;
  SetTimer(TimerKind::kPresence, 0, now + kShowPresence);
}

// Nodes skip clients that have said nothing for 5 s.
void Engine::ShowPresence(TimePoint now) {
  const TimePoint due = queue_.shown + kShowPresence;
  if (now < due) return SetTimer(TimerKind::kPresence, 0, due);
  // If this process was stopped, it has perhaps been skipped.
  for (int node = 0; node < nodes() && now >= queue_.shown + kPresence - kMargin; ++node) {
    if (!queue_.listening.test(node)) continue;
    OnListening(node, false, now);
    OnListening(node, true, now);
  }
  queue_.shown = kLongAgo;
  // The smallest number, because the order of the map differs from process to process.
  LeaseNo waiting = LeaseNo::kNone;
  for (const auto& [nonce, lease] : queue_.leases) {
    if (leases_[lease].wait != RoundNo::kNone) waiting = std::min(waiting, lease);
  }
  if (waiting == LeaseNo::kNone) return;
  queue_.shown = now;
  SetTimer(TimerKind::kPresence, 0, now + kShowPresence);
  const RoundNo r = NewRound(Round::Kind::kPresent, waiting, now + options_.command_timeout);
  rounds_[r].active = false;
  rounds_[r].spared = NodeSet::First(nodes()) - queue_.listening;
  Launch(r, now);
}

// A notice is the late answer to the attempt's request: <nonce>:<counter>:<pass>:<key of the lock>.
// So the validity counts from that request, and only on the server that got it, which has the pass
// that the request showed. (The name of the node may lead to another server by now.)
void Engine::OnNotice(int node, std::string_view text, TimePoint now) {
  const std::vector<absl::string_view> words =
      absl::StrSplit(ToAbsl(text), absl::MaxSplits(':', 3));
  if (words.size() != 4) return;
  const std::string_view nonce = ToStd(words[0]), word = ToStd(words[1]);
  const auto found = queue_.leases.find(ToAbsl(nonce));
  // A release by the token alone leaves the places, so further nodes may grant them afterwards.
  if (found == queue_.leases.end() || leases_[found->second].attached) {
    return OnStrayNotice(node, nonce, word, ToStd(words[3]), now);
  }
  LeaseSlot& lease = leases_[found->second];
  const bool way = word == kWay || word == kBehindWay;
  if (!way) lease.gone_by = std::max(lease.gone_by, now + lease.ttl);
  const auto grant = ReadGrantText(word, lease.share.limit);
  if (grant && !grant->slots.empty() && lease.share.slot != 0 &&
      grant->slots.front() != lease.share.slot) {
    return Align(found->second, NodeSet().set(node), now);
  }
  // An attempt that is over is being released there. A lock that is held is safer with one node
  // more, but the next extension will find that, too.
  if (lease.wait == RoundNo::kNone) return;
  const RoundNo r = lease.wait;
  Round& round = rounds_[r];
  const bool pending = round.votes.vote(node) == Vote::kPending && round.asked_in.test(node);
  if (words[2] != ToAbsl(nodes_[node].queue_pass)) return;
  const bool counts = round.active && queue_.listening.test(node) &&
                      MayBeAsked(round, now).test(node) && (pending || round.queued.test(node));
  if (!counts) return;
  if (way) {
    Acquisition& acquisition = acquisitions_[round.acquisition];
    acquisition.look_at = now + kWayTime + (word == kWay ? milliseconds(0) : kBehindPause);
    return SetTimer(TimerKind::kAcquisition, round.acquisition,
                    std::min(acquisition.look_at, acquisition.deadline));
  }
  if (word == kOut) return Renew(round.acquisition, now);
  if (!grant || (grant->counter > 0) != options_.fencing) return;
  CountGrant(round, node, *grant);
  ++round.outstanding;
  Judge(r, now);
}

// A node that could not be told of a release has given the attempt its turn. (If the lock was
// detached, somebody else may hold it by this nonce, and the node's key is part of that.)
void Engine::OnStrayNotice(int node, std::string_view nonce, std::string_view word,
                           std::string_view key, TimePoint now) {
  const std::size_t before =
      options_.key_prefix.size() + (has_seats() ? options_.admission.tags[node].size() : 0);
  if (queue_.settled.Has(nonce) || queue_.detached.Has(nonce) || nonce.size() != kNonceDigits ||
      key.size() <= before) {
    return;
  }
  const std::string name(key.substr(before));
  // A release does not depend on the slot.
  const std::string token =
      std::string(nonce) + (word.find(',') == word.npos ? "" : TokenSuffix(0));
  StartRelease(LeaseOfToken(std::span(&name, 1), token, now), nullptr, now);
}

}  // namespace holdfast::core
