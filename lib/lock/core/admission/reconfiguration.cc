#include "lock/core/admission/reconfiguration.h"

#include <algorithm>

namespace holdfast::core {

void Reconfiguration::Start(bool has_conflicting_quorum) {
  due_on_.reset();
  replaced_max_ttl_ = milliseconds(0);
  for (int index = 0; index < std::ssize(nodes_); ++index) {
    const GuardState& node = nodes_[index];
    if (node.is_connected() && !node.is_refused_by_handshake()) due_on_.set(index);
    if (has_conflicting_quorum) {
      replaced_max_ttl_ = std::max(replaced_max_ttl_, node.history.other_max_ttl);
    }
  }
}

bool Reconfiguration::is_under_way() const {
  const auto awaits_answer = [](const GuardState& node) {
    return node.connection.pending_request == GuardRequest::kReconfigure;
  };
  return due_on_.any() || std::ranges::any_of(nodes_, awaits_answer);
}

}  // namespace holdfast::core
