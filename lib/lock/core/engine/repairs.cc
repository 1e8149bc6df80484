#include "lock/core/engine/repairs.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace holdfast::core {
namespace {

// The interval between early extensions. All at once, those of very many leases would exceed
// command_timeout, which closes the connections to healthy nodes, too.
constexpr std::chrono::microseconds kSpacing{200};

// R1: a lock that was taken over by its token lacks its fences, and its acquirer may release it.
bool MayBeRepaired(const Lease& lease) {
  return lease.held() && !lease.by_token() && lease.repair.removed_on < 0;
}

// R4: whether the node is known to have had the key before it executed `round`. Replies arrive in
// order, but the notification of a grant can overtake the reply to an earlier request.
bool HadKeyBefore(const Round& round, int node, TimePoint now) {
  const LateGrants& late = round.lease().queue.late;
  const NodeSet overtaken = (late.awaited & late.notified) - round.notified;
  return (round.lease().ConfirmedBeyond(now) - overtaken).test(node);
}

}  // namespace

void Repairs::Count(Round& round, int node, answer::Extended answer, TimePoint now) {
  Lease& lease = round.lease();
  // R4: a node that has lost a confirmed key by accident is still in quarantine.
  const bool removed =
      !answer.has_lock && nodes_.admission().voters().test(node) && HadKeyBefore(round, node, now);
  if ((removed || answer.revoked) && MayBeRepaired(lease)) lease.repair.removed_on = node;
  const bool is_repair = round.kind() == RequestKind::kRepair;
  // Two extensions in flight may each find the key missing.
  const bool is_repeat = is_repair && lease.ConfirmedBeyond(now).test(node);
  leases_.CountExtension(round, node, answer.has_lock, now);

  if (is_repair) {
    if (!answer.has_lock) ++context_.counters.repair_refused;
    if (answer.has_lock && !is_repeat) ++context_.counters.repaired;
    if (!answer.has_lock && MayBeRepaired(lease)) extensions_.ExtendAfterDelay(lease, now);
    return;
  }
  // R1: each node that lacks the key gets one repair, as soon as a quorum has confirmed the lease.
  const Votes& votes = round.votes;
  if (votes.count(Vote::kAbsent) == 0 || votes.verdict() != Verdict::kWon) return;
  // A removal from most nodes is reported as a loss instead.
  RepairState& repair = lease.repair;
  if (repair.removed_on >= 0 && lease.held() && !std::exchange(repair.reported, true)) {
    report_.RepairEnded(lease, context_.options.admission.nodes[repair.removed_on]);
  }
  if (!answer.has_lock) return Start(round, NodeSet().set(node), now);
  if (votes.count(Vote::kGranted) == votes.quorum()) {
    Start(round, votes.nodes_with(Vote::kAbsent), now);
  }
}

void Repairs::Start(const Round& extension, NodeSet lacking, TimePoint now) {
  Lease& lease = extension.lease();
  const NodeSet nodes = lacking & nodes_.admission().voters();
  milliseconds ttl = extension.ttl;  // 0 for a downgrade.
  // The repair is sent later than its extension, and must not go beyond max_hold either.
  if (extension.automatic && lease.extension.hold_until != kNever) {
    ttl = std::min(ttl, std::chrono::floor<milliseconds>(lease.extension.hold_until - now));
  }
  if (nodes.none() || ttl < kMinTtl || now > extension.deadline || !MayBeRepaired(lease)) return;
  // R3: the other half of the validity covers the error in the offset of a node's clock.
  const TimePoint deadline = now + (lease.valid_until() - now) / 2;
  Round& repair = rounds_.New(RequestKind::kRepair, lease, deadline);
  repair.ttl = ttl;
  rounds_.StartInBackground(repair, nodes, now);
}

// R8: the next node may be restarted long before the next regular extension.
void Repairs::OnAdmission(TimePoint now) {
  const NodeSet voters = nodes_.admission().voters();
  const NodeSet gained = voters - std::exchange(voters_, voters);
  if (gained.none()) return;
  TimePoint due = now;
  leases_.ForEach([&](Lease& lease) {
    const bool lacks = MayBeRepaired(lease) && (gained - lease.ConfirmedBeyond(now)).any();
    if (lacks) extensions_.ExtendNoLaterThan(lease, std::exchange(due, due + kSpacing));
  });
}

// A node that has missed the last two extensions does not count.
std::uint64_t Repairs::CountWithoutSpare() const {
  std::uint64_t count = 0;
  leases_.ForEach([&](const Lease& lease) {
    if (!lease.held() || lease.attached() || lease.unlocked()) return;
    const NodeSet have = lease.ConfirmedBeyond(lease.valid_until() - lease.ttl() / 2);
    if ((have & nodes_.admission().voters()).count() <= context_.quorum()) ++count;
  });
  return count;
}

}  // namespace holdfast::core
