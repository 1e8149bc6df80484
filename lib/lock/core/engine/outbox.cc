#include "lock/core/engine/outbox.h"

#include <algorithm>

#include "base/assert.h"

namespace holdfast::core {
namespace {

// How long after its deadline a node may still execute a request. The deadline is by the node's
// clock, whose measured offset can be wrong by a round trip.
constexpr milliseconds kDeadlineTolerance{500};

// Notes that `nodes` may get the lease's keys from the round's request, which has a ttl.
void NoteKeysOnNodes(const Round& round, NodeSet nodes) {
  LeaseOnNodes& on_nodes = round.lease().on_nodes;
  if (TraitsOf(round).effect == RequestTraits::kExtends) on_nodes.was_extension_sent = true;
  on_nodes.may_have_keys |= nodes;
  on_nodes.keys_expire_by =
      std::max(on_nodes.keys_expire_by, round.deadline + round.ttl_on_nodes());
  if (!CreatesKeys(round)) return;
  on_nodes.may_create_keys_until =
      std::max(on_nodes.may_create_keys_until, round.deadline + kDeadlineTolerance);
}

}  // namespace

void Outbox::Add(Round& round, NodeSet nodes, bool with_text, TimePoint now) {
  // Each script for readers and permits may grant the lock to a waiter, and so needs a proposal for
  // the fencing token.
  if (round.proposed_fence == 0 && round.lease().share.is_shared) {
    round.proposed_fence = context_.fences.Propose(now);
  }
  const bool sends_ttl = TraitsOf(round).sends_ttl();
  Insert({&round,
          {.is_joinable = MayBeJoined(round) && (round.needs_own_call_on & nodes).none(),
           .with_text = with_text,
           .nodes = nodes,
           .encoder = &ScriptEncoderOf(round),
           .name_count = round.lease().keys.size(),
           .ttl = sends_ttl ? round.ttl_on_nodes() : milliseconds(0),
           .deadline_ms = sends_ttl ? FloorMs(round.deadline) : 0}});
  round.state_.pin_count += nodes.count();
  // Note which nodes get the script's text with EVAL. Clear the note for a repetition by EVALSHA:
  // it may use another script or reach another server, and so need the text again.
  round.state_.given_script_text.SetMembership(nodes, with_text);
  if (sends_ttl) NoteKeysOnNodes(round, nodes);
}

// Callers that acquire and callers that release take turns, which would leave nothing to join. So
// releases go first. No release passes its own attempt (rule 4), and no attempt passes a release.
void Outbox::Insert(const Entry& entry) {
  const Round& round = *entry.round;
  bool& is_attempt_held_back = round.lease().on_nodes.is_attempt_held_back;
  const bool is_joinable = entry.join_criteria.is_joinable;
  if (is_joinable && round.kind() == RequestKind::kAcquire) {
    is_attempt_held_back = true;
    held_back_attempts_.push_back(entry);
    return;
  }
  const bool may_pass = is_joinable && IsRelease(round) && !is_attempt_held_back;
  if (!may_pass) AppendAttempts();
  Assert(!is_attempt_held_back, "the requests of one lease keep their order");
  entries_.push_back(entry);
}

void Outbox::AppendAttempts() {
  for (const Entry& attempt : held_back_attempts_) {
    attempt.round->lease().on_nodes.is_attempt_held_back = false;
    entries_.push_back(attempt);
  }
  held_back_attempts_.clear();
}

void Outbox::OnNotSent(Round& round, NodeSet nodes) {
  round.state_.pin_count -= nodes.count();
  round.state_.given_script_text.SetMembership(nodes, false);
  for (const int node : nodes) OnScriptTextDone(round, node);
  // A node that was sent nothing needs no release. If this request was sent to it before, the node
  // did not execute it (rule 4).
  if (TraitsOf(round).effect == RequestTraits::kCreates) {
    round.lease().on_nodes.may_have_keys.SetMembership(nodes, false);
  }
}

// Thousands of requests may get NOSCRIPT at once, and a script has up to 30 KB, so only one of them
// carries the text. Requests that are combined into one script call share a copy anyway.
bool Outbox::NeedsScriptText(const Round& round, int node) {
  const Script* const script = ScriptEncoderOf(round).script;
  if (script == nullptr || MayBeJoined(round)) return true;
  const auto is_same = [&](const ScriptInFlight& text) {
    return text.script == script && text.node == node;
  };
  if (std::ranges::any_of(scripts_in_flight_, is_same)) return false;
  scripts_in_flight_.push_back({script, &round, node});
  return true;
}

bool Outbox::SelectNextCall() {
  rounds_.clear();
  tags_.clear();
  call_.Clear();
  AppendAttempts();
  if (next_ == entries_.size()) {
    entries_.clear();
    next_ = 0;
    return false;
  }
  call_join_criteria_ = entries_[next_].join_criteria;
  for (std::size_t count = CountJoinableRequests(); count > 0; --count) {
    Round* const round = entries_[next_].round;
    ++next_;
    rounds_.push_back(round);
    tags_.push_back(round->tag);
  }
  return true;
}

std::size_t Outbox::CountJoinableRequests() const {
  if (!call_join_criteria_.is_joinable) return 1;
  // Each name has the key of its lock and that of its fencing counter.
  const std::size_t keys_per_request = 2 * call_join_criteria_.name_count;
  const std::size_t most =
      std::min({entries_.size() - next_, kMostJoinedCalls, kMostJoinedKeys / keys_per_request});
  std::size_t count = 1;
  while (count < most && entries_[next_ + count].join_criteria == call_join_criteria_) ++count;
  return count;
}

const ScriptCall& Outbox::CallFor(const Recipient& to) {
  const ScriptEncoder& encoder = *call_join_criteria_.encoder;
  const Round& first = *rounds_.front();
  // Each node gets the deadline of a release by its own clock (T4).
  const bool has_release_deadline = first.lease().takeover.release_by != kNever;
  const CallVariant variant = {
      .needs_one_slot = to.needs_one_slot,
      .is_wrapped = to.needs_wrappers || std::ranges::any_of(rounds_, AlwaysNeedsWrapper),
      .denies_exists = to.denies_exists,
      .counter_creation = to.counter_creation};
  const bool is_written = !call_.empty() && !has_seats_ && variant == call_variant_;
  if (encoder.is_same_for_all_nodes && is_written && !has_release_deadline) {
    WriteNodeArguments(first, to, call_);
    return call_;
  }
  call_variant_ = variant;
  call_.Clear(ScriptToSend(encoder, first), call_join_criteria_.with_text);
  call_.SetWrapped(variant.is_wrapped);
  encoder.write(rounds_, to, call_);
  return call_;
}

}  // namespace holdfast::core
