#include "redis/cluster/slot_queue.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <ranges>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "net/clock.h"
#include "redis/cluster/command.h"
#include "redis/cluster/joined_commands.h"
#include "redis/core/errors.h"
#include "redis/core/redirect.h"

namespace holdfast::cluster {
namespace {

// A node serves nobody else while it executes a transaction.
constexpr std::size_t kMostJoinedCommands = 1'000;
constexpr std::size_t kMostJoinedBytes = std::size_t{16} << 20;

// A reshard counts as over when no node has shown a migrating slot for this long.
constexpr core::milliseconds kReshardMemory{10'000};

bool ShowsMigration(std::string_view refusal) {
  const core::Redirect::Kind kind = core::ReadRedirect(refusal).kind;
  return kind == core::Redirect::Kind::kAsk || kind == core::Redirect::Kind::kTryAgain;
}

}  // namespace

void SlotQueue::Add(std::shared_ptr<ClusterCommand> command) {
  const bool is_first = sent_.empty() && waiting_.empty();
  const ClusterTarget& target = command->target();
  waiting_.push_back({std::move(command)});
  waiting_.back().command->Enter(shared_from_this(), std::prev(waiting_.end()));
  ++cluster_.queued;
  if (!is_first || target.is_read_only || !target.is_joinable || !CanJoin()) return Update();
  // The caller may add more commands in this turn, to be joined with this one.
  is_gathering_ = true;
  cluster_.polls->ScheduleAsk(std::shared_ptr<Asker>(shared_from_this(), this));
}

void SlotQueue::Ask() {
  const auto cluster = cluster_.shared_from_this();  // The last command may own it.
  is_gathering_ = false;
  Update();
}

void SlotQueue::OnAttempt(Place place, Outcome outcome) {
  Record(*place, std::move(outcome));
  Update();
}

void SlotQueue::OnEnd(Place place) {
  if (place->stage == Stage::kWaiting) {
    --cluster_.queued;
    waiting_.erase(place);
  } else {
    if (place->stage == Stage::kUnderWay) --under_way_;
    sent_.erase(place);
  }
  Update();
}

bool SlotQueue::is_stalled() const {
  return !sent_.empty() && cluster_.waiting.contains(sent_.front().command.get());
}

// From the back, so that no command gets its turn.
void SlotQueue::Cancel(const absl::Status& why) {
  while (!waiting_.empty()) waiting_.back().command->Drop(why);
}

// The commands call back into this object, and so may their callbacks.
void SlotQueue::Update() {
  if (is_updating_ || is_gathering_) return;
  const auto self = shared_from_this();
  is_updating_ = true;
  DeliverResults();
  SendWaiting();
  is_updating_ = false;
  core::Assert(!sent_.empty() || waiting_.empty(), "a command waits only behind another");
  if (sent_.empty()) cluster_.queues.erase(id_);
}

void SlotQueue::SendWaiting() {
  while (!waiting_.empty()) {
    ClusterCommand& next = *waiting_.front().command;
    if (net::Now() >= next.request().deadline) {
      next.Drop(absl::UnavailableError(
          absl::StrCat("its time ran out behind earlier commands for slot ", slot(),
                       last_refusal_.empty() ? "" : ": ", last_refusal_)));
    } else if (!sent_.empty()) {
      if (!MayFollow(next)) return;
      TakeNext().SendToOwner();
    } else {
      wave_ = {.keys = next.target().keys};
      if (const std::size_t count = CountToJoin(); count > 0) return SendJoined(count);
      TakeNext().SendToOwner();
    }
  }
}

// With one master, commands of different slots are in order too, which waiting would undo.
bool SlotQueue::CanJoin() const {
  return cluster_.allows_transactions && !is_joining_in_vain_ &&
         cluster_.map->topology().has_several_masters();
}

bool SlotQueue::MayFollow(const ClusterCommand& next) const {
  if (wave_.is_closed || sent_.size() >= window_) return false;
  // Only one connection keeps an order.
  const core::NodeAddress* owner = cluster_.OwnerOf(slot());
  if (owner == nullptr || *owner != sent_.back().command->address()) return false;
  const ClusterTarget& target = next.target();
  if (target.is_read_only) return true;
  if (!wave_.has_other_keys && target.keys == wave_.keys) return true;
  if (wave_.is_joinable && target.is_joinable && CanJoin()) return false;
  return net::Now() >= cluster_.resharding_until;
}

// Returns how many waiting commands to join, or 0 if they can follow each other as they are.
std::size_t SlotQueue::CountToJoin() const {
  if (waiting_.size() < 2 || !CanJoin() || cluster_.OwnerOf(slot()) == nullptr) return 0;
  std::size_t count = 0;
  std::size_t bytes = 0;
  bool has_other_keys = false;
  bool needs_joining = false;
  for (const Entry& entry : waiting_ | std::views::take(std::min(window_, kMostJoinedCommands))) {
    const ClusterTarget& target = entry.command->target();
    for (const Command& command : entry.command->request().commands) {
      bytes += command.encoded_size();
    }
    if (!target.is_joinable || bytes > kMostJoinedBytes) break;
    ++count;
    if (target.keys != wave_.keys) has_other_keys = true;
    if (has_other_keys && !target.is_read_only) needs_joining = true;
  }
  return needs_joining ? count : 0;
}

ClusterCommand& SlotQueue::TakeNext() {
  sent_.splice(sent_.end(), waiting_, waiting_.begin());
  --cluster_.queued;
  ++under_way_;
  Entry& entry = sent_.back();
  entry.stage = Stage::kUnderWay;
  const ClusterTarget& target = entry.command->target();
  if (target.keys != wave_.keys) wave_.has_other_keys = true;
  if (!target.is_joinable) wave_.is_joinable = false;
  return *entry.command;
}

void SlotQueue::SendJoined(std::size_t count) {
  const core::NodeAddress owner = *cluster_.OwnerOf(slot());
  JoinedCommands joined(cluster_.nodes->SessionOf(owner));
  for (std::size_t i = 0; i < count; ++i) {
    ClusterCommand& command = TakeNext();
    command.set_address(owner);
    joined.Add(command.request());
  }
  wave_.is_closed = true;
  wire::CommandBatch unit = std::move(joined).Unit();
  unit.done = [self = shared_from_this()](const Outcome& outcome) { self->OnJoined(outcome); };
  cluster_.nodes->Send(owner, std::move(unit));
}

void SlotQueue::OnJoined(const Outcome& outcome) {
  // The last command may own the cluster's state.
  const auto cluster = cluster_.shared_from_this();
  if (!outcome.ok()) {
    for (Entry& entry : sent_) Record(entry, outcome.status());
    return Update();
  }
  JoinedReplies joined(*outcome);
  if (joined.is_malformed()) {
    const std::string why = "protocol error: the reply to EXEC does not fit the transaction";
    cluster_.nodes->Break(sent_.front().command->address(), why);
    return OnJoined(detail::MayBeExecuted(absl::StatusCode::kInternal, why));
  }
  if (joined.is_forbidden()) cluster_.allows_transactions = false;
  if (joined.has_rejected_command()) is_joining_in_vain_ = true;
  for (Entry& entry : sent_) {
    std::optional<wire::Replies> replies = joined.Next(entry.command->request());
    // Its DEL has to go to this node, even if the request itself was sent to another.
    const bool lacks_delete =
        joined.was_aborted() && !entry.command->request().deleted_first.empty();
    if (!replies || lacks_delete) {
      --under_way_;
      entry.stage = Stage::kAborted;
      continue;
    }
    Record(entry, *std::move(replies));
    // A script's own error may look like a refusal.
    if (joined.was_executed()) entry.stage = Stage::kAnswered;
  }
  Update();
}

void SlotQueue::Record(Entry& entry, Outcome outcome) {
  core::Assert(entry.stage == Stage::kUnderWay, "an attempt ends once");
  --under_way_;
  entry.outcome = std::move(outcome);
  entry.stage = Stage::kAnswered;
  const std::string refusal = entry.command->RefusalIn(entry.outcome);
  if (refusal.empty()) return;
  entry.stage = Stage::kRefused;
  wave_.is_closed = true;
  last_refusal_ = refusal;
  if (ShowsMigration(refusal)) cluster_.resharding_until = net::Now() + kReshardMemory;
}

void SlotQueue::DeliverResults() {
  while (!sent_.empty()) {
    Entry& first = sent_.front();
    if (first.stage == Stage::kAnswered) {
      ++window_;
      first.command->Finish(std::move(first.outcome));
      continue;
    }
    // What becomes of a refused command depends on the outcomes of all later ones.
    if (under_way_ > 0) return;
    FailOvertaken();
    if (first.stage != Stage::kAnswered) SendAgain();
  }
}

void SlotQueue::FailOvertaken() {
  bool has_later_write = false;
  for (Entry& entry : sent_ | std::views::reverse) {
    if (entry.stage == Stage::kRefused && has_later_write) {
      entry.outcome = entry.command->NotExecuted(absl::AbortedError(absl::StrCat(
          "a later write to slot ", slot(), " has overtaken the command, which was refused: ",
          entry.command->RefusalIn(entry.outcome))));
      entry.stage = Stage::kAnswered;
    }
    const bool is_write = !entry.command->target().is_read_only;
    if (entry.stage == Stage::kAnswered && is_write && !WasNotSent(entry.outcome.status())) {
      has_later_write = true;
    }
  }
}

// Lets the first command follow its refusal, and returns the others to the queue. Commands with one
// key that were sent to the same node by ASK go there together, because that node refuses none.
void SlotQueue::SendAgain() {
  const Entry& first = sent_.front();
  const std::string refusal =
      first.stage == Stage::kRefused ? first.command->RefusalIn(first.outcome) : "";
  const bool is_ask = core::ReadRedirect(refusal).kind == core::Redirect::Kind::kAsk;
  std::size_t repeated = 0;
  auto next = sent_.begin();
  while (next != sent_.end() && next->stage == Stage::kRefused) {
    const std::shared_ptr<ClusterCommand> command = next->command;
    if (command->RefusalIn(next->outcome) != refusal) break;
    next->stage = Stage::kUnderWay;
    ++under_way_;
    ++repeated;
    command->Retry(std::move((next++)->outcome));
    if (!is_ask || !command->target().has_one_key || !command->is_sent()) break;
  }
  for (Entry& entry : std::ranges::subrange(next, sent_.end())) {
    entry.stage = Stage::kWaiting;
    ++cluster_.queued;
  }
  waiting_.splice(waiting_.begin(), sent_, next, sent_.end());
  // A transaction that was rejected says nothing about the slot.
  if (repeated > 0 || !is_joining_in_vain_) window_ = std::max<std::size_t>(2 * repeated, 1);
}

}  // namespace holdfast::cluster
