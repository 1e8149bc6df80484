// Tests whether nodes can do what a lock needs, with a lock that nobody else uses.
#include <algorithm>
#include <string>
#include <utility>

#include "lock/core/engine.h"

namespace holdfast::core {
namespace {

// Random digits follow this text, so that no lock and no other probe has the same name.
constexpr char kProbeName[] = "holdfast-probe:";
constexpr milliseconds kLongestProbe{5'000};

std::string NameOf(std::uint64_t first, std::uint64_t second) {
  return kProbeName + std::to_string(first) + "-" + std::to_string(second);
}

const char* FailedStep(Round::Kind kind) {
  if (kind == Round::Kind::kExtend) return "it takes a lock, but does not extend it";
  return kind == Round::Kind::kRelease ? "it takes a lock, but does not release it" : "";
}

}  // namespace

void Engine::Probe(VotesDone done, TimePoint now) {
  // If the process ends before the release, the key expires soon.
  const milliseconds ttl = std::min({max_ttl() / 2, options_.command_timeout, kLongestProbe});
  const std::string name = NameOf(Random64(), Random64());
  const LeaseNo lease = NewLease(std::span(&name, 1), ttl);
  StartProbeRound({.votes = {}, .done = std::move(done)}, Round::Kind::kAcquire, lease, {}, now);
}

void Engine::StartProbeRound(RunningProbe probe, Round::Kind kind, LeaseNo lease, NodeSet spared,
                             TimePoint now) {
  const RoundNo r = NewRound(kind, lease, now + options_.command_timeout);
  Round& round = rounds_[r];
  round.probe = true;
  round.spared = spared;
  round.alone = NodeSet::First(nodes());
  if (kind == Round::Kind::kAcquire && options_.fencing) round.hint = NextHint(now);
  if (kind == Round::Kind::kExtend) round.ttl *= 2;  // A shorter ttl would change nothing.
  probe.round = r;
  probes_.push_back(std::move(probe));
  Begin(r, now);
}

// A probe waits for the answers of all nodes, not only of a quorum.
void Engine::JudgeProbe(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  if (round.votes.count(Vote::kPending) > round.spared.count()) return;
  const auto running = std::find_if(probes_.begin(), probes_.end(),
                                    [r](const RunningProbe& probe) { return probe.round == r; });
  RunningProbe probe = std::move(*running);
  probes_.erase(running);
  NoteProbe(round, probe.votes);
  EndRound(r);
  GoOnProbing(std::move(probe), round, now);
}

void Engine::GoOnProbing(RunningProbe probe, const Round& last, TimePoint now) {
  NodeSet failed;
  for (int node = 0; node < nodes(); ++node) {
    if (probe.votes[node].vote != Vote::kGranted) failed.set(node);
  }
  LeaseSlot& lease = leases_[last.lease];
  if (last.kind == Round::Kind::kAcquire && failed.count() < nodes()) {
    return StartProbeRound(std::move(probe), Round::Kind::kExtend, last.lease, failed, now);
  }
  if (last.kind != Round::Kind::kRelease && lease.told.any()) {
    lease.phase = LeaseSlot::Phase::kEnded;
    return StartProbeRound(std::move(probe), Round::Kind::kRelease, last.lease, {}, now);
  }
  probe.done(std::move(probe.votes));
}

// Keeps the first failure of each node.
void Engine::NoteProbe(const Round& round, std::vector<NodeVote>& votes) const {
  std::vector<NodeVote> latest = InWords(round.votes, options_.admission.nodes);
  if (votes.empty()) {
    votes = std::move(latest);
    return;
  }
  for (int node = 0; node < nodes(); ++node) {
    const bool done = latest[node].vote == Vote::kGranted || round.spared.test(node);
    if (done || votes[node].vote != Vote::kGranted) continue;
    std::string& reason = latest[node].reason;
    const std::string why = reason.empty() ? VoteName(latest[node].vote) : std::move(reason);
    reason = std::string(FailedStep(round.kind)) + ": " + why;
    votes[node] = std::move(latest[node]);
  }
}

}  // namespace holdfast::core
