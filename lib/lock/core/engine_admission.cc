// Sends the questions about the nodes' guards, and reports the results to the other parts.
#include <algorithm>
#include <utility>

#include "lock/core/engine.h"

namespace holdfast::core {

using Standing = Admission::Standing;
using Question = Admission::Question;

namespace {

// The tag of such a question contains the Question, and whether the script's text was sent with it.
constexpr Tag kWithText = 16;

}  // namespace

void Engine::AskGuards(TimePoint now) {
  for (int node = 0; node < nodes(); ++node) {
    const Question question = admission_.Next(node, now);
    if (question != Question::kNone) AskGuard(node, question, false, now);
  }
  SetTimer(TimerKind::kAdmission, 0, admission_.next_timer());
}

void Engine::AskGuard(int node, Question question, bool with_text, TimePoint now) {
  ScriptCall call(question == Question::kOpen ? kOpenScript : kAdmitScript, with_text);
  admission_.Write(node, question, wall_clock_.UnixMicros() / 1000, now, call);
  nodes_[node].guard_asked = now;
  const Tag tag = kGuardTag + static_cast<Tag>(question) + (with_text ? kWithText : 0);
  transport_.Send(node, std::span(&tag, 1), call, true, now);
}

void Engine::OnGuardReply(int node, Tag tag, ReplyView reply, TimePoint now) {
  const auto question = static_cast<Question>(tag % kWithText);
  const bool had_text = (tag & kWithText) != 0;
  if (!reply.is_error()) {
    admission_.OnAnswer(node, reply, now);
    ReadNodeTime(node, reply);
  } else if (reply.text().starts_with("NOSCRIPT") && !had_text) {
    return AskGuard(node, question, true, now);
  } else {
    admission_.OnNoAnswer(node, ProblemOf(reply.text()), now);
  }
  AfterAdmission(node, now);
}

// Each answer can correct the clock offset, which is too large if the server was slow in the
// handshake.
void Engine::ReadNodeTime(int node, ReplyView reply) {
  const std::int64_t node_ms = reply.at(5).integer();
  if (node_ms <= 0) return;
  std::int64_t& offset_ms = nodes_[node].clock_offset_ms;
  offset_ms = std::min(offset_ms, node_ms + 1 - FloorMs(nodes_[node].guard_asked));
}

// Called when anything about `node` may have changed.
void Engine::AfterAdmission(int node, TimePoint now) {
  AskGuards(now);
  for (int i = 0; i < nodes(); ++i) {
    // The other nodes are only reported as down when their own first try has ended.
    if (i == node || admission_.standing(i) != Standing::kDown) Announce(i, now);
  }
  if (admission_.settled(node)) {
    admission_.OnTried(node);
    if (!admission_.opening(node)) SettleNode(node, now);
  }
  SettleConnected(now);
  FinishReconfigure(now);
  LaunchGated(now);
}

// Nodes that only waited for the witnesses, or for the counters of other nodes, may be settled now.
void Engine::SettleConnected(TimePoint now) {
  for (int node = 0; node < nodes() && !gate_.all_settled(); ++node) {
    const bool connected = admission_.standing(node) != Standing::kDown;
    if (connected && admission_.settled(node) && !admission_.opening(node)) SettleNode(node, now);
  }
}

void Engine::SetWitnesses(const WitnessState& witnesses, TimePoint now) {
  admission_.SetWitnesses(witnesses);
  AskGuards(now);
  for (int node = 0; node < nodes(); ++node) {
    if (admission_.standing(node) != Standing::kDown) Announce(node, now);
  }
  SettleConnected(now);
  FinishReconfigure(now);
  LaunchGated(now);
}

void Engine::Reconfigure(StatusesDone done, TimePoint now) {
  reconfigurers_.push_back(std::move(done));
  if (gate_.all_settled()) Install(now);
}

void Engine::Install(TimePoint now) {
  admission_.Install();
  AskGuards(now);
  FinishReconfigure(now);
}

void Engine::FinishReconfigure(TimePoint now) {
  if (reconfigurers_.empty() || !gate_.all_settled() || admission_.installing()) return;
  for (StatusesDone& done : std::exchange(reconfigurers_, {})) done(Statuses(now));
}

void Engine::Announce(int node, TimePoint now) {
  const Standing standing = admission_.standing(node);
  if (standing == nodes_[node].told || standing == Standing::kUnknown) return;
  nodes_[node].told = standing;
  Observer* const observer = options_.observer;
  const std::string& name = name_of(node);
  switch (standing) {
    case Standing::kUnknown:
      return;
    case Standing::kDown:
      ++report_.counters().node_downs;
      if (observer != nullptr) observer->OnNodeDown(name, nodes_[node].problem.reason);
      return;
    case Standing::kQuarantined:
      ++report_.counters().node_quarantines;
      if (observer == nullptr) return;
      return observer->OnNodeQuarantined(name, admission_.Problem(node, now).reason,
                                         admission_.VotesIn(node, now).value_or(milliseconds(0)));
    case Standing::kRefused:
      if (observer != nullptr) observer->OnNodeRefused(name, admission_.Problem(node, now).reason);
      return;
    case Standing::kVoting:
      ++report_.counters().node_ups;
      if (observer == nullptr) return;
      observer->OnNodeUp(name);
      const std::string warning = admission_.Warning(node);
      if (!warning.empty()) observer->OnNodeWarning(name, warning);
  }
}

// Returns the nodes that may be sent the question of this round.
NodeSet Engine::MayBeAsked(const Round& round, TimePoint now) const {
  switch (round.kind) {
    case Round::Kind::kAcquire:
    case Round::Kind::kWait:
    case Round::Kind::kFinalise:
    case Round::Kind::kFire:
    case Round::Kind::kAlign:
    case Round::Kind::kWant:
      return admission_.voters();
    case Round::Kind::kResize:
      return admission_.keepers(now);
    case Round::Kind::kExtend:
      // If the lock was taken over by its token, a quarantined node may have forgotten that it was
      // released.
      return leases_[round.lease].attached ? admission_.voters() : admission_.keepers(now);
    case Round::Kind::kFired:
    case Round::Kind::kEnded:
    case Round::Kind::kDrop:
    case Round::Kind::kPresent:
    case Round::Kind::kRelease:
    case Round::Kind::kInspect:
      break;
  }
  return ready_;
}

NodeProblem Engine::ProblemOfNode(int node, TimePoint now) const {
  return ready_.test(node) ? admission_.Problem(node, now) : nodes_[node].problem;
}

std::vector<NodeStatus> Engine::Statuses(TimePoint now) const {
  std::vector<NodeStatus> statuses;
  for (int node = 0; node < nodes(); ++node) {
    NodeStatus& status = statuses.emplace_back();
    status.node = name_of(node);
    status.server = admission_.server(node);
    status.ready = admission_.standing(node) == Standing::kVoting;
    status.vote = Vote::kGranted;
    if (!status.ready) {
      NodeProblem problem = ProblemOfNode(node, now);
      status.vote = problem.vote;
      status.reason = std::move(problem.reason);
    }
    status.votes_in = admission_.VotesIn(node, now);
    status.warning = admission_.Warning(node);
  }
  return statuses;
}

}  // namespace holdfast::core
