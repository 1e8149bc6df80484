// What the nodes of a world answered, and what an engine may therefore believe.
#include "fuzz/check.h"
#include "fuzz/engine_world.h"
#include "lock/core/key_set.h"

namespace holdfast::fuzz {
namespace {

using core::ReplyType;

// The drift factor is a floating-point number in the engine.
constexpr nanoseconds kRounding{1'000};

// Rule 1, for a drift factor of 0.01.
TimePoint CertainUntilOf(TimePoint sent, milliseconds ttl) {
  return sent + ttl - nanoseconds(ttl) / 100 - milliseconds(2);
}

// A node that returns such an error did not execute the call.
bool IsRefusedForKeys(std::string_view error) {
  if (error.starts_with("TRYAGAIN") || error.starts_with("ASK ")) return true;
  const bool ran =
      error.find("@user_script") != error.npos || error.find("in script") != error.npos;
  return error.starts_with("NOPERM") && !ran;
}

// Returns one counter per name for a grant, and none for any other reply.
std::vector<std::int64_t> CountersOf(ReplyView reply, std::size_t names, bool fencing) {
  std::vector<std::int64_t> counters;
  const std::string_view answer = reply.at(0).text();
  if (reply.type() == ReplyType::kInteger) counters.push_back(reply.integer());
  for (std::size_t i = 1; i < reply.size() && (answer == "OK" || answer == "OWN"); ++i) {
    counters.push_back(reply.at(i).integer());
  }
  const bool good = std::all_of(counters.begin(), counters.end(), [&](std::int64_t counter) {
    return fencing ? counter > 0 && counter < core::kFenceCounterBound : counter == 0;
  });
  if (!good || counters.size() != names) return {};
  return counters;
}

// The same for a permit, whose slot is noted.
std::vector<std::int64_t> CountersOfPermit(ReplyView reply, int limit, bool fencing, int& slot) {
  const auto grant = core::ParseGrant(reply.at(1).text(), limit);
  if (reply.at(0).text() != "SLOT" || !grant || (grant->counter > 0) != fencing) return {};
  slot = grant->slots.front();
  return {grant->counter};
}

// S4: grants of other slots confirm nothing.
void KeepSlot(Attempt& attempt, int slot) {
  attempt.slot = slot;
  for (NodeAccount& account : attempt.nodes) {
    if (account.slot != slot) account.certain_until = core::kLongAgo;
  }
  std::erase_if(attempt.grants, [&](int node) {
    return attempt.nodes[static_cast<std::size_t>(node)].slot != slot;
  });
}

}  // namespace

// --- Answers -----------------------------------------------------------------------------------

void World::NoteAnswer(int node, const Command& command, ReplyView reply) {
  const std::string_view script = command.verb;
  if (script == "acquire") return NoteGrant(node, command, reply);
  if (script == "extend") return NoteExtension(node, command, reply);
  if (script == "admit" || script == "open") return NoteState(node, command, reply);
  if (command.attempt == nullptr || reply.is_error()) return;
  NodeAccount& account = command.attempt->nodes[static_cast<std::size_t>(node)];
  const std::string_view answer = reply.text();
  if (script == "finalise") account.final = account.final || answer == "FINAL";
  if (script == "release") {
    account.freed =
        account.freed || reply.integer() == -1 || answer == "ABSENT" || answer == "FOREIGN";
  }
}

void World::NoteGrant(int node, const Command& command, ReplyView reply) {
  NodeAccount& account = command.attempt->nodes[static_cast<std::size_t>(node)];
  account.forgot = reply.is_error() && reply.text().starts_with("NOSCRIPT");
  account.refused = reply.is_error() && IsRefusedForKeys(reply.text());
  if (account.forgot || account.refused) account.told = false;
  if (reply.at(0).text() == "SHUT") nodes_[static_cast<std::size_t>(node)].pass.clear();
  std::vector<std::int64_t> counters =
      command.limit > 0 ? CountersOfPermit(reply, command.limit, options_.fencing, account.slot)
                        : CountersOf(reply, command.attempt->names, options_.fencing);
  if (counters.empty()) return;
  if (command.attempt->slot != 0 && account.slot != command.attempt->slot) return;
  account.granted = true;
  account.counters = std::move(counters);
  command.attempt->grants.push_back(node);
  account.certain_until =
      std::max(account.certain_until, CertainUntilOf(command.sent, command.ttl));
}

void World::NoteExtension(int node, const Command& command, ReplyView reply) {
  NodeAccount& account = command.attempt->nodes[static_cast<std::size_t>(node)];
  if (reply.is_error()) return;
  if (reply.at(0).text() == "SHUT") nodes_[static_cast<std::size_t>(node)].pass.clear();
  if (reply.text() == "EXTENDED") {
    account.certain_until =
        std::max(account.certain_until, CertainUntilOf(command.sent, command.ttl));
  } else if (reply.text() == "ABSENT" || reply.text() == "FOREIGN") {
    account.certain_until = core::kLongAgo;
  }
}

// NOSCRIPT says nothing about the guard, and the engine repeats the question at once.
void World::NoteState(int node, const Command& command, ReplyView reply) {
  if (reply.is_error() && reply.text().starts_with("NOSCRIPT") && !command.with_text) return;
  const bool state = reply.at(0).text() == "STATE" && reply.size() >= 9 &&
                     core::IsValidFenceCounter(reply.at(3).integer());
  nodes_[static_cast<std::size_t>(node)].pass = state ? reply.at(1).text() : std::string_view();
}

// --- What is sent ------------------------------------------------------------------------------

// Rules 4 and 5, and admission.
void World::NoteAcquire(int index, const Command& command, const core::AskedAlone& asked,
                        bool alone) {
  Attempt& attempt = *command.attempt;
  const Node& node = nodes_[static_cast<std::size_t>(index)];
  Check(!node.pass.empty() && command.pass == node.pass,
        "who was not admitted on this connection is asked for no grant");
  NodeAccount& account = attempt.nodes[static_cast<std::size_t>(index)];
  ++account.acquires;
  account.epoch = node.epoch;
  const bool first = account.acquires == 1 && !command.with_text;
  const bool to_who_forgot = account.forgot && command.with_text && !account.with_text;
  const bool to_who_refused = account.refused && alone && !account.alone;
  Check(first || to_who_forgot || to_who_refused,
        "an acquire is sent once, and once more to who forgot the script, or refused its keys");
  account.with_text = account.with_text || command.with_text;
  account.alone = account.alone || account.refused;
  account.forgot = account.refused = false;  // Until it answers again.
  Check(!account.released, "no acquire comes behind its own release");
  const std::uint64_t ticket = std::stoull(asked.keys[1].substr(asked.keys[1].find("lock:") + 5));
  for (Call& waiting : calls_) {
    if (waiting.ticket != ticket) continue;
    Check(!waiting.done || waiting.turn == turn_, "who got an answer asks no more");
    if (waiting.done && !waiting.ok) to_release_.push_back(&attempt);
    if (waiting.attempt != nullptr && waiting.attempt != &attempt) {
      // In a queue, the release of the old attempt follows the new one.
      const AcquireOptions& options = waiting.options;
      const bool queues = options.fair && options.wait.count() > 0 && options.max_attempts == 0;
      queues ? to_release_.push_back(waiting.attempt) : CheckReleased(*waiting.attempt);
    }
    waiting.attempt = &attempt;
  }
}

// Rule 4: each connected node that was sent the acquire was also sent the release, unless the node
// said that it had not executed the acquire.
void World::CheckReleased(const Attempt& attempt) const {
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const NodeAccount& account = attempt.nodes[i];
    const bool same = nodes_[i].connected && nodes_[i].epoch == account.epoch;
    Check(!same || !account.told || account.released, "an attempt is undone on each node");
  }
}

// --- What is called back -----------------------------------------------------------------------

void World::End(Call& call, const absl::Status& status) const {
  Check(!call.done, "a call ends once");
  call.done = true;
  call.turn = turn_;
  call.ok = status.ok();
  if (!status.ok()) CheckMessage(status);
}

void World::OnAcquired(Call& call, const absl::StatusOr<LeaseId>& id) {
  End(call, id.status());
  if (!id.ok()) {
    if (call.attempt != nullptr) to_release_.push_back(call.attempt);
    return;
  }
  Check(call.attempt != nullptr, "what is granted was asked for");
  const int slot = engine_.share(*id).slot;
  const int permits = call.options.max_holders;
  Check(slot <= permits && (slot > 0) == (permits > 0), "a permit has one of the slots");
  KeepSlot(*call.attempt, slot);
  const Attempt& attempt = *call.attempt;
  Check(engine_.token(*id) == attempt.nonce, "a lock is that of the latest attempt");
  Check(static_cast<int>(attempt.grants.size()) >= quorum(), "a lock has a quorum of grants");
  Check(CertainUntil(attempt) + kRounding > now_, "a lock is valid when it is handed over");
  CheckFence(attempt, engine_.fence(*id));
  Holder& holder = holders_.emplace_back(*this);
  holder.id = *id;
  holder.attempt = call.attempt;
  engine_.Observe(*id, &holder);
  Check(holder.valid_until > now_ || holder.lost, "a holder knows until when");
}

// Rule 3: the largest counter of all names on the nodes that decided, and each of them knows it.
void World::CheckFence(const Attempt& attempt, std::int64_t fence) const {
  if (!options_.fencing) return;
  std::int64_t largest = 0;
  for (int n = 0; n < quorum(); ++n) {
    const auto node = static_cast<std::size_t>(attempt.grants[static_cast<std::size_t>(n)]);
    const NodeAccount& account = attempt.nodes[node];
    for (std::size_t i = 0; i < attempt.names; ++i) {
      largest = std::max(largest, account.counters[i]);
      Check(account.counters[i] >= fence || account.final, "a token is final on its quorum");
    }
  }
  Check(fence == largest && largest > 0, "a token is the largest counter of its quorum");
}

core::StatusDone World::Told(Call& call, Attempt* attempt, bool release) {
  Holder* const holder = release ? nullptr : Latest();
  return [this, &call, attempt, holder](const absl::Status& status) {
    End(call, status);
    if (!status.ok()) return;
    if (attempt != nullptr) return CheckFreed(*attempt);
    Check(!holder->lost && holder->valid_until > now_, "what was extended is held");
  };
}

void World::CheckFreed(const Attempt& attempt) const {
  const auto free =
      std::count_if(attempt.nodes.begin(), attempt.nodes.end(),
                    [](const NodeAccount& account) { return account.freed || !account.told; });
  Check(free >= quorum(), "a released lock is gone on a quorum");
}

// --- What holders believe ----------------------------------------------------------------------

// The quorum-th largest of what the nodes confirmed.
TimePoint World::CertainUntil(const Attempt& attempt) const {
  std::array<TimePoint, core::kMaxNodes> until;
  const auto end = std::transform(attempt.nodes.begin(), attempt.nodes.end(), until.begin(),
                                  [](const NodeAccount& node) { return node.certain_until; });
  std::sort(until.begin(), end, std::greater<>());
  return until[static_cast<std::size_t>(quorum() - 1)];
}

bool Holder::OnValidity(TimePoint until, TimePoint loss) {
  Check(open && !lost, "who lost a lock, or gave it up, hears no more of it");
  Check(loss < until && until > world.now(), "a validity is still to come");
  Check(until <= world.CertainUntil(*attempt) + kRounding, "a quorum has confirmed the validity");
  valid_until = until;
  lost_at = loss;
  return !world.told_otherwise();
}

void Holder::OnLost() {
  Check(open && !lost, "a lock is lost once");
  lost = true;
}

void World::CheckHolder(const Holder& holder) const {
  if (!holder.open || holder.lost || holder.valid_until == core::kLongAgo) return;
  Check(holder.valid_until <= CertainUntil(*holder.attempt) + kRounding,
        "a lock is held by a quorum of nodes");
}

void World::CheckCalls() const {
  for (const Call& call : calls_) {
    Check(call.done || call.deadline > now_, "each call ends by its deadline");
  }
  for (const Holder& holder : holders_) {
    const bool known = holder.open && !holder.lost && holder.valid_until != core::kLongAgo;
    Check(!known || holder.lost_at > now_, "a loss is told ahead of the end");
  }
}

void World::CheckAll() const {
  for (const Holder& holder : holders_) CheckHolder(holder);
}

}  // namespace holdfast::fuzz
