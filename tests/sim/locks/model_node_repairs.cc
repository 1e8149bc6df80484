// What a node checks of repairs (docs/internals/locks.md, Repair).
#include "sim/locks/checks/key_watch.h"

namespace holdfast::core {

ModelNode::Before ModelNode::NoteBefore(const Request& request, LuaNode& server) const {
  Before before;
  NoteEvictedLock(request, server, before);
  NoteCounter(request, server, before);
  if (request.releases() && stage_.breaker != nullptr) before.own = LocksOf(request, server);
  if (!request.repairs()) return before;
  for (const Lock& lock : LocksOn(server)) before.holders.emplace(lock.key, lock.nonce);
  for (std::size_t i = 2; i < request.keys.size(); i += 2) {
    before.counters.push_back(CounterOn(server, request.keys[i]));
  }
  before.own = LocksOf(request, server);
  return before;
}

void ModelNode::NoteRemoval(const Request& request, const Before& before, LuaNode& server) {
  if (!request.releases()) return;
  const int names = static_cast<int>(request.keys.size() - 1) / 2;
  if (refused_ || made_blocker_) {
    removals_.erase(request.nonce());
  } else if (before.own == names && LocksOf(request, server) == 0) {
    removals_[request.nonce()] = {world_.now(), request.revokes()};
  }
}

const ModelNode::Removal* ModelNode::RemovalOf(const std::string& nonce) const {
  // After a release without its wrapper, the lock returns, and may be removed a second time.
  if (released_unwrapped_.contains(nonce)) return nullptr;
  const auto found = removals_.find(nonce);
  return found == removals_.end() ? nullptr : &found->second;
}

void ModelNode::CheckRepair(const Request& request, ReplyView reply, const Before& before,
                            LuaNode& server) {
  if (!request.repairs() || reply.is_error() || made_blocker_) return;
  const Before after = NoteBefore(request, server);
  if (!std::ranges::includes(after.holders, before.holders)) Fail("evicted a holder", request);
  const bool repaired = reply.text() == "EXTENDED";
  const int names = static_cast<int>(before.counters.size());
  if (after.own != (repaired ? names : before.own)) Fail("repaired in part", request);
  if (!repaired) return;
  repaired_.insert(request.nonce());
  if (&server == &node_ && is_shut()) Fail("repaired by a node that is shut", request);
  for (int i = 0; i < names; ++i) {
    if (after.counters[i] < before.counters[i]) Fail("lowered a counter", request);
    if (after.counters[i] < request.fence(i)) Fail("left a counter below the fence", request);
  }
  const bool has_tombstone =
      revoked(request.nonce()) && !stage_.evicted_tombstones.contains(request.nonce());
  if (&server == &node_ && has_tombstone && !stage_.shape.clocks_step) {
    Fail("undid a release by token", request);
  }
  CheckRepairedLease(request);
}

void ModelNode::CheckRepairedLease(const Request& request) const {
  const auto found = stage_.leases.find(request.nonce());
  if (found == stage_.leases.end()) return;
  const Stage::Lease& lease = found->second;
  if (request.fence(0) != lease.fence) Fail("repaired with another fence", request);
  // With exact clocks, a client errs only by the way of its handshake to the node.
  const milliseconds slack = stage_.shape.exact_clocks() ? milliseconds(12) : KeyWatch::kSlack;
  if (!stage_.shape.clocks_step && world_.now() > lease.valid_until + slack) {
    Fail("brought back a lease that had run out", request);
  }
  // An extension that preceded the break may lead to repairs until its deadline.
  const bool is_broken = request.sent - ModelLink::kCommandTimeout > lease.broken;
  if (is_broken && !stage_.evicted_tombstones.contains(request.nonce())) {
    Fail("brought back a lock after a break on all nodes", request);
  }
}

}  // namespace holdfast::core
