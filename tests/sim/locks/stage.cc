#include "sim/locks/stage.h"

#include "sim/locks/model_node.h"

namespace holdfast::core {

nanoseconds Stage::Delay() {
  Random& random = world.random();
  const bool quick = random.Chance(shape.duplicates ? 40 : 80);
  const bool late = random.Chance(shape.duplicates ? 5 : 25);
  const nanoseconds quick_way = random.Between(milliseconds(0), milliseconds(3));
  if (quick || quick_network || world.healed()) return quick_way;
  ++happenings.faults[Fault::kSlowMessage];
  return late ? random.Between(milliseconds(30), milliseconds(400))
              : random.Between(milliseconds(3), milliseconds(30));
}

bool Stage::CanConnect() {
  if (world.random().Chance(80) || quick_network || world.healed()) return true;
  ++happenings.faults[Fault::kFailedConnect];
  return false;
}

bool Stage::IsKnown(std::string_view name, std::int64_t token) const {
  if (shape.has_one_wrong_clock() && !has_opened_ahead) return true;
  bool known = false;
  int new_ones = 0;
  for (const auto& node : nodes) {
    const bool knows = node->Knows(name) >= token;
    known = known || knows;
    new_ones += !knows && node->is_new() ? 1 : 0;
  }
  return known && new_ones < shape.quorum;
}

void Stage::LookAtTokens() {
  for (const auto& [name, token] : tokens.largest()) {
    if (IsKnown(name, token)) continue;
    ++happenings.histories_lost;
    history_broken = true;
    store.Forget();
    if (trace.on()) trace.Say("nodes", "know too little of the tokens, which begin anew");
    return tokens.Forget();
  }
}

void Stage::CheckHeldOnQuorum(std::string_view name, std::string_view nonce, Role role) {
  // A node may have two servers, and runs with stepping clocks delete locks. Nothing protects a
  // lock until its client has noticed that the address has moved.
  if (!shape.steady() || shape.switches_back()) return;
  // A node that has evicted a lock without a shadow looks open until a client connects.
  if (shape.scene == Scene::kEvictionTurnedOn) return;
  ++happenings.judged_on_nodes;
  const auto keeps = std::count_if(nodes.begin(), nodes.end(), [&](const auto& node) {
    return node->is_shut() || node->Holds(name, nonce, role) || node->Blocks(name);
  });
  if (keeps >= shape.quorum) return;
  findings.Add(Checker::kHeldOnQuorum, std::string(name) + " is held, and only " +
                                           std::to_string(keeps) + " nodes keep others from it");
}

bool Stage::AnyNodeForgot() const {
  return std::any_of(nodes.begin(), nodes.end(), [](const auto& node) { return node->forgot(); });
}

bool Stage::AnyRevivedLock() const {
  return std::ranges::any_of(nodes, [](const auto& node) {
    return std::ranges::any_of(node->locks(),
                               [&](const auto& lock) { return node->revived(lock.nonce); });
  });
}

}  // namespace holdfast::core
