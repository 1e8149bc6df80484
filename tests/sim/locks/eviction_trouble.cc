// The faults of runs whose servers evict. The nodes themselves evict all keys but the guard.
#include "sim/locks/trouble.h"

namespace holdfast::core {

void Trouble::PlayEvictions() {
  const Shape& shape = stage_.shape;
  if (shape.evictions.policy_changes) {
    stage_.at_opening = std::bind_front(&Trouble::ChangePolicyAtOpening, this);
    const milliseconds longest(eviction_random_.Chance(70) ? 300 : 3'000);
    RepeatEviction(longest, &Trouble::ChangePolicy);
  }
  if (shape.evictions.resets_statistics) {
    RepeatEviction(milliseconds(100), &Trouble::ResetStatistics);
  }
  if (eviction_random_.Chance(40)) RepeatEviction(milliseconds(400), &Trouble::RefuseWrappers);
  const bool has_usual_faults = shape.scene == Scene::kNone || shape.scene == Scene::kLongHolds;
  if (!has_usual_faults) return;
  if (eviction_random_.Chance(20)) RepeatEviction(milliseconds(300), &Trouble::LockAsOtherLibrary);
  // Runs with a stranger or with stepping clocks need nodes that keep their data.
  if (!shape.stranger && !shape.clocks_step) {
    RepeatEviction(2 * shape.max_ttl, &Trouble::EvictGuard);
  }
}

void Trouble::RepeatEviction(nanoseconds longest, void (Trouble::*fault)(int node)) {
  world_.After(eviction_random_.Between(nanoseconds(0), longest), [this, longest, fault] {
    if (world_.healed()) return;
    const int node = eviction_random_.Below(stage_.shape.nodes);
    if (NodeAt(node).up()) (this->*fault)(node);
    RepeatEviction(longest, fault);
  });
}

// Each connected client learns of the change at its next INFO.
void Trouble::ChangePolicy(int index) {
  ModelNode& node = NodeAt(index);
  const Policy policy =
      eviction_random_.Chance(75) ? stage_.shape.evictions.policy : Policy::kNoEviction;
  Random delays(eviction_random_.Next());
  if (policy == node.policy()) return;
  if (!Strikes(Fault::kNewPolicy, node.name() + ", " + std::string(NameOf(policy)))) return;
  node.SetPolicy(policy);
  for (const auto& client : clients_) {
    const milliseconds longest(delays.Chance(50) ? 50 : 2'000);
    world_.After(delays.Between(nanoseconds(0), longest),
                 [&link = client->link(index)] { link.ReadPolicy(); });
  }
}

// The other clients turn shadows on while the opener's request is on its way (E1).
void Trouble::ChangePolicyAtOpening(ModelClient& opener, int index) {
  ModelNode& node = NodeAt(index);
  if (world_.healed() || node.policy() != Policy::kNoEviction) return;
  if (!Strikes(Fault::kNewPolicy, node.name() + ", while it is opened")) return;
  node.SetPolicy(stage_.shape.evictions.policy);
  opener.link(index).StallRequests(milliseconds(50));
  for (const auto& client : clients_) {
    const milliseconds delay(client.get() == &opener ? 2'000 : 0);
    world_.After(delay, [&link = client->link(index)] { link.ReadPolicy(); });
  }
}

void Trouble::ResetStatistics(int index) {
  if (Strikes(Fault::kResetStatistics, NodeAt(index).name())) NodeAt(index).ResetStatistics();
}

// Picks the refusals that wrappers deal with: a full server (E3), a script that fails after its
// first write (E4), and holders that cannot be listed (E6).
void Trouble::RefuseWrappers(int index) {
  const nanoseconds pause = eviction_random_.Between(milliseconds(10), milliseconds(900));
  Refusal refusal(Refusal::Kind::kOutOfMemory);
  if (eviction_random_.Chance(60)) {
    const bool hides_holders = stage_.shape.shares() && eviction_random_.Chance(70);
    refusal = Refusal(Refusal::Kind::kDeniedCommand, hides_holders ? "HGETALL" : "ZREM");
  }
  if (!Strikes(Fault::kRefusal, NodeAt(index).name() + ", " + refusal.Text())) return;
  NodeAt(index).Refuse(refusal, pause);
}

void Trouble::EvictGuard(int index) {
  ModelNode& node = NodeAt(index);
  if (node.policy() != Policy::kAllKeys || !Strikes(Fault::kEvictedGuard, node.name())) return;
  node.EvictGuard();
  stage_.LookAtTokens();
}

// Another library takes the contended lock on one node for a moment, and knows nothing of shadows.
// Its value differs from ours only in lacking the mark (E7).
void Trouble::LockAsOtherLibrary(int index) {
  constexpr milliseconds kTtl{400};
  const nanoseconds hold = eviction_random_.Between(nanoseconds(0), kTtl / 4);
  std::string nonce = std::to_string(eviction_random_.Next());
  nonce.resize(kNonceDigits, '0');
  ModelNode& node = NodeAt(index);
  if (!Strikes(Fault::kOtherLibrary, node.name()) || !node.LockAsOtherLibrary(nonce, kTtl)) return;
  world_.After(hold, [&node, nonce] { node.ReleaseAsOtherLibrary(nonce); });
}

}  // namespace holdfast::core
