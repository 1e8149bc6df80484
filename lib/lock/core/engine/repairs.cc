#include "lock/core/engine/repairs.h"

#include <algorithm>
#include <chrono>

namespace holdfast::core {
namespace {

// When a node begins to vote, the locks that it lacks are extended early, because an extension
// finds and restores missing keys. This is the time from one lock to the next. Too many extensions
// at once would exceed command_timeout, which closes the connections to healthy nodes, too.
constexpr std::chrono::microseconds kEarlyExtensionSpacing{200};

// A repair restores the keys of a held lock on a node that lacks them. Only the client that
// acquired the lock may do that. A client that has only the lock's release token lacks the fencing
// tokens, and could undo a release by the original holder (R1). A lock with `keep_for` is extended,
// and so repaired, before its call ends (K7).
bool MayBeRepaired(const Lease& lease) {
  return lease.is_wanted() && !lease.is_attached_by_token() && lease.repair.removed_on_node < 0;
}

// Whether the node is known to have had the key before it executed `round`. A grant from the node's
// queue does not prove that if its Pub/Sub message arrived after `round` was sent: the node may
// have made the grant after it executed `round` (R4).
bool HadKeyBefore(const Round& round, int node, TimePoint now) {
  const LateGrants& late = round.lease().queue.late_grants;
  const NodeSet overtaken = (late.awaited & late.arrived_from) - round.notified_before;
  return (round.lease().ConfirmedBeyond(now) - overtaken).test(node);
}

}  // namespace

void Repairs::OnExtensionAnswer(Round& round, int node, answer::Extended answer, TimePoint now) {
  Lease& lease = round.lease();
  // A node that has lost its keys in a restart is not allowed to vote. So if a voting node lacks a
  // key that it has confirmed, somebody has deleted the key, and repairs must not undo that (R4).
  const bool was_removed =
      !answer.has_lock && nodes_.admission().voters().test(node) && HadKeyBefore(round, node, now);
  const bool is_revoked = answer.revocation != Revocation::kNone;
  if ((was_removed || is_revoked) && MayBeRepaired(lease)) lease.repair.removed_on_node = node;
  round.votes.AddRevocation(answer.revocation);
  const bool is_repair = round.kind() == RequestKind::kRepair;
  // Two extensions in flight may each find the key missing, and each cause a repair.
  const bool is_second_repair = is_repair && lease.ConfirmedBeyond(now).test(node);
  leases_.RecordExtensionVote(round, node, answer.has_lock, now);

  if (is_repair) {
    if (!answer.has_lock) {
      ++context_.counters.repair_refused;
      if (MayBeRepaired(lease)) extensions_.ExtendAfterDelay(lease, now);
    } else if (!is_second_repair) {
      ++context_.counters.repaired;
    }
    return;
  }
  // Each node that lacks the key gets one repair, as soon as a quorum has confirmed the lease (R1).
  const Votes& votes = round.votes;
  if (votes.count(Vote::kAbsent) == 0 || votes.verdict() != Verdict::kWon) return;
  // If somebody has deleted a key on purpose, the lock's keys are never restored again. Report that
  // to the observer once, unless the lock is lost, which has its own report.
  RepairState& repair = lease.repair;
  if (repair.removed_on_node >= 0 && lease.is_held() && !repair.was_removal_reported) {
    repair.was_removal_reported = true;
    event_reporter_.OnRepairsAbandoned(lease,
                                       context_.options.admission.nodes[repair.removed_on_node]);
  }
  if (!answer.has_lock) {
    Start(round, NodeSet().set(node), now);
  } else if (votes.count(Vote::kGranted) == votes.quorum()) {
    // This answer has completed the quorum, so repair the nodes that have reported a missing key.
    Start(round, votes.nodes_with(Vote::kAbsent), now);
  }
}

void Repairs::Start(const Round& extension, NodeSet lacking, TimePoint now) {
  Lease& lease = extension.lease();
  const NodeSet nodes = lacking & nodes_.admission().voters();
  milliseconds ttl = extension.ttl;  // 0 if the round only turns the lock into a read lock.
  // The restored keys must not outlast max_hold. Time has passed since the extension's ttl was
  // limited to it, so limit the ttl again.
  if (extension.is_automatic && lease.extension.hold_until != kNever) {
    ttl = std::min(ttl, std::chrono::floor<milliseconds>(lease.extension.hold_until - now));
  }
  if (nodes.none() || ttl < kMinTtl || now > extension.deadline || !MayBeRepaired(lease)) return;
  // A key may be restored only while the lock is valid. The deadline allows half of the remaining
  // validity, and the other half covers the error in the measured offset of a node's clock (R3).
  const TimePoint valid_until =
      lease.is_held() ? lease.valid_until() : leases_.LossReportTime(lease);
  if (now >= valid_until) return;
  const TimePoint deadline = now + (valid_until - now) / 2;
  Round& repair = rounds_.New(RequestKind::kRepair, lease, deadline);
  repair.ttl = ttl;
  // The kept time begins only when the call succeeds.
  repair.kept_time_left = lease.is_held() ? lease.KeptTimeLeft(now) : extension.kept_time_left;
  rounds_.StartInBackground(repair, nodes, now);
}

void Repairs::OnError(const Round& round, int node) {
  const bool is_resent = round.votes.vote(node) == Vote::kPending;
  if (round.kind() == RequestKind::kRepair && !is_resent) round.lease().repair.failed_on.set(node);
}

// When a node begins to vote, the locks that it lacks are extended early, which repairs them. In a
// rolling restart, the next node may go down long before the next regular extension (R8).
void Repairs::OnVotersChanged(TimePoint now) {
  const NodeSet voters = nodes_.admission().voters();
  const NodeSet new_voters = voters - voters_;
  voters_ = voters;
  if (new_voters.none()) return;
  TimePoint extend_at = now;
  leases_.ForEach([&](Lease& lease) {
    const bool needs_repair =
        lease.is_held() && MayBeRepaired(lease) && (new_voters - lease.ConfirmedBeyond(now)).any();
    if (!needs_repair) return;
    extensions_.ExtendNoLaterThan(lease, extend_at);
    extend_at += kEarlyExtensionSpacing;
  });
}

std::uint64_t Repairs::CountLocksWithoutSpareNode() const {
  std::uint64_t count = 0;
  leases_.ForEach([&](const Lease& lease) {
    if (!lease.is_held() || lease.is_unconfirmed() || lease.runs_without_lock()) return;
    if (!IsReported(lease)) return;
    // A node that has missed the last two extensions does not count as having the lock.
    const NodeSet with_lock = lease.ConfirmedBeyond(lease.valid_until() - lease.ttl() / 2);
    if ((with_lock & nodes_.admission().voters()).count() <= context_.quorum()) ++count;
  });
  return count;
}

}  // namespace holdfast::core
