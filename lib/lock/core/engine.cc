#include "lock/core/engine.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/prefetch.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

// Cleared timers are removed from the heap this long before their time. So the engine need not wake
// up for each of them, nor remove all of them at once.
constexpr milliseconds kSettleAhead{10};

// Returns how many nodes must be ready before the first operations start without the others. At a
// first start these are all nodes, because a node that is not set up then would be quarantined
// later.
int ReadyNodes(const AdmissionOptions& options) {
  return options.new_installation ? static_cast<int>(options.nodes.size()) : options.quorum;
}

}  // namespace

Engine::Engine(EngineOptions options, Transport& transport, Randomness& randomness,
               WallClock& wall_clock, TimePoint now)
    : options_(std::move(options)),
      transport_(transport),
      randomness_(randomness),
      wall_clock_(wall_clock),
      admission_(options_.admission),
      gate_(static_cast<int>(options_.admission.nodes.size()), ReadyNodes(options_.admission), now,
            std::min(options_.connect_timeout, options_.command_timeout * 3 / 4)),
      nodes_(options_.admission.nodes.size()),
      node_count_(static_cast<int>(nodes_.size())),
      backlogs_(nodes_.size()),
      outbox_(options_.owner, has_seats(), leases_, rounds_),
      report_(options_.observer) {
  SetTimer(TimerKind::kGate, 0, gate_.opens_at());
}

void Engine::OnNodeReady(int node, const Greeting& greeting, TimePoint now) {
  ready_.set(node);
  met_.set(node);
  greeting.one_slot ? one_slot_.set(node) : one_slot_.reset(node);
  nodes_[node].clock_offset_ms = greeting.clock_offset_ms;
  nodes_[node].fine_offset_us.reset();
  backlogs_.OnConnected(node);
  admission_.OnConnected(node, greeting, now);
  // Rule 4: what the last connection may have left behind is released before anything new is asked.
  rounds_.ForEach([&](RoundNo r, const Round& round) {
    if (!round.gated && round.owed.test(node)) AskOwed(r, now);
  });
  AfterAdmission(node, now);
}

void Engine::OnNodeDown(int node, NodeProblem problem, TimePoint now) {
  ready_.reset(node);
  nodes_[node].problem = std::move(problem);
  admission_.OnDisconnected(node);
  SettleNode(node, now);
  AfterAdmission(node, now);
  LoseQueue(node);
}

void Engine::OnNodeReply(int node, Tag tag, ReplyView reply, TimePoint now) {
  if (tag >= kGuardTag) return OnGuardReply(node, tag, reply, now);
  const RoundNo r = RoundOf(tag);
  Round& round = rounds_[r];
  backlogs_.OnAnswer(node, now);
  round.asked.reset(node);
  round.votes.took[node] = now - round.sent;
  ReadReply(r, node, reply, now);
  Judge(r, now);
}

// A round must be in the cache before it can name its lease and its acquisition.
void Engine::ExpectReplies(Tag soon, Tag later) const {
  Prefetch(rounds_[RoundOf(later)]);
  const Round& round = rounds_[RoundOf(soon)];
  Prefetch(leases_[round.lease]);
  if (round.active && round.acquisition != AcquisitionNo::kNone) {
    Prefetch<AcquisitionFacts>(acquisitions_[round.acquisition]);
  }
}

void Engine::OnNodeNoReply(int node, Tag tag, TimePoint now) {
  // Questions about guards are asked again on the next connection.
  if (tag >= kGuardTag) return;
  const RoundNo r = RoundOf(tag);
  Round& round = rounds_[r];
  backlogs_.OnNoAnswer(node, now);
  round.asked.reset(node);
  leases_[round.lease].adrift.set(node);
  if (round.kind == Round::Kind::kRelease) round.unheard.set(node);
  if (AwaitsReturn(round, node)) {
    AwaitReturn(r, now);
  } else {
    round.votes.Cast(node, nodes_[node].problem.vote, nodes_[node].problem.reason);
  }
  Judge(r, now);
}

void Engine::OnTimer(TimePoint now) {
  while (true) {
    timers_.Settle(now + kSettleAhead);
    if (timers_.none_before() > now) return;
    const std::uint32_t id = timers_.Pop();
    const std::uint32_t slot = id / kTimerKinds;
    switch (static_cast<TimerKind>(id % kTimerKinds)) {
      case TimerKind::kGate:
        TendGate(now);
        LaunchGated(now);
        break;
      case TimerKind::kAdmission:
        AskGuards(now);
        break;
      case TimerKind::kRound:
        OnRoundTimer(RoundNo{slot}, now);
        break;
      case TimerKind::kLease:
        Lose(LeaseNo{slot}, "it was not extended in time");
        EndExtensions(LeaseNo{slot}, now);
        break;
      case TimerKind::kKeeper:
        Keep(LeaseNo{slot}, now);
        break;
      case TimerKind::kPresence:
        ShowPresence(now);
        break;
      case TimerKind::kAcquisition:
        OnWaitTimer(AcquisitionNo{slot}, now);
        break;
    }
  }
}

void Engine::CancelAcquisitions(TimePoint now) {
  cancels_all_ = true;
  acquisitions_.ForEach(
      [&](AcquisitionNo a, const Acquisition&) { CancelAcquisition(a, kClosed, now); });
}

bool Engine::in_use() const {
  bool used = open_leases_ > 0;
  if (!used) rounds_.ForEach([&](RoundNo, const Round& round) { used = used || round.active; });
  return used;
}

void Engine::Stop(TimePoint now) {
  met_.reset();  // No release waits for the return of a node.
  rounds_.ForEach([&](RoundNo r, const Round& round) {
    if (round.active) OnRoundTimer(r, now);
  });
  JudgeListed(now);
}

void Engine::CancelAll(TimePoint now) {
  CancelAcquisitions(now);
  OpenGate();
  SettleAll(now);
  LaunchGated(now);
  for (StatusesDone& done : std::exchange(reconfigurers_, {})) done(Statuses(now));
}

void Engine::Abandon() {
  leases_.ForEach([](LeaseNo, LeaseSlot& lease) {
    if (LeaseObserver* const observer = std::exchange(lease.observer, nullptr)) observer->OnLost();
  });
  const absl::Status closed = MakeFailure(
      "lock",
      {.kind = Failure::Kind::kCancelled, .summary = "the client was closed by an exception"});
  acquisitions_.ForEach([&](AcquisitionNo, Acquisition& acquisition) {
    if (AcquireDone done = std::exchange(acquisition.done, nullptr)) done(*this, closed);
  });
  rounds_.ForEach([&](RoundNo, Round& round) {
    if (StatusDone done = std::exchange(round.done, nullptr)) done(closed);
    if (InspectDone done = std::exchange(round.inspected, nullptr)) {
      done({.quorum = quorum(), .nodes = {}});
    }
  });
  for (StatusesDone& done : std::exchange(settle_waiters_, {})) done({});
  for (StatusesDone& done : std::exchange(reconfigurers_, {})) done({});
  for (RunningProbe& probe : std::exchange(probes_, {})) probe.done({});
}

Stats Engine::GetStats() const {
  StatsSum sum;
  AddTo(sum);
  return sum.Total();
}

void Engine::AddTo(StatsSum& sum) const { report_.AddTo(sum, acquisitions_); }

Engine::Leftover Engine::leftover() const {
  Leftover most = Leftover::kNothing;
  rounds_.ForEach([&](RoundNo, const Round& round) {
    const NodeSet left = (round.owed & met_) - round.undone;
    if (round.overdue || left.none()) return;
    const bool keeps_others_out = nodes() - left.count() < quorum();
    most = std::max(most, keeps_others_out ? Leftover::kLocks : Leftover::kKeys);
  });
  return most;
}

void Engine::WhenSettled(StatusesDone done, TimePoint now) {
  if (gate_.all_settled()) return done(Statuses(now));
  settle_waiters_.push_back(std::move(done));
}

void Engine::SettleNode(int node, TimePoint now) {
  if (gate_.all_settled()) return;
  int voting = 0;
  for (int i = 0; i < nodes(); ++i) {
    voting += admission_.standing(i) == Admission::Standing::kVoting ? 1 : 0;
  }
  gate_.Settle(node, voting, now);
  TendGate(now);
}

void Engine::TendGate(TimePoint now) {
  if (!gate_.open() && gate_.opens_at() <= now) OpenGate();
  if (gate_.all_settled_at() <= now) return SettleAll(now);
  SetTimer(TimerKind::kGate, 0, gate_.open() ? gate_.all_settled_at() : gate_.opens_at());
}

void Engine::OpenGate() {
  gate_.Open();
  gate_moved_ = true;
}

void Engine::LaunchGated(TimePoint now) {
  if (!std::exchange(gate_moved_, false)) return;
  const auto waiting = std::exchange(gated_, {});
  for (std::size_t i = 0; i < waiting.size(); ++i) {
    const RoundNo r = waiting[i];
    // A later round may have the slot of one that has ended, and must not overtake others.
    if (rounds_.InUse(r) && rounds_[r].gated && rounds_[r].gate_index == i) Launch(r, now);
  }
}

void Engine::SettleAll(TimePoint now) {
  if (gate_.all_settled()) return;
  ClearTimer(TimerKind::kGate, 0);
  gate_.SettleAll();
  OpenGate();  // For the extensions that waited for the last nodes.
  for (StatusesDone& done : std::exchange(settle_waiters_, {})) done(Statuses(now));
  if (!reconfigurers_.empty()) Install(now);
}

std::uint64_t Engine::Random64() {
  std::byte bytes[8];
  randomness_.Fill(bytes);
  std::uint64_t value = 0;
  std::memcpy(&value, bytes, sizeof value);
  return value;
}

}  // namespace holdfast::core
