#include "lock/admin/takeover_index.h"

#include <ranges>
#include <string_view>
#include <utility>

#include "lock/core/limits.h"
#include "lock/takeover_name.h"

namespace holdfast::admin {

void TakeoverIndex::AddHolders(const std::string& name, std::span<const LockKey> keys) {
  if (name.starts_with(core::kTakeoverLockPrefix)) return;
  std::string_view previous_nonce;  // Usually all nodes have the same.
  for (const LockKey& key : keys) {
    for (const KeyHolder& holder : key.holders) AddHolder(name, holder.nonce);
    if (key.kind != LockKey::Kind::kExclusive || key.holder.nonce == previous_nonce) continue;
    AddHolder(name, key.holder.nonce);
    previous_nonce = key.holder.nonce;
  }
}

void TakeoverIndex::AddHolder(const std::string& name, const std::string& nonce) {
  const bool has_room = lock_names_.size() < kMaxRecordedHolders;
  has_overflowed_ = has_overflowed_ || !has_room;
  if (!has_room && !lacks_names()) return;
  std::string takeover_name = detail::TakeoverLockName(nonce);
  const auto waiting = held_back_.find(takeover_name);
  if (waiting != held_back_.end() && waiting->second.takeover_of.empty()) {
    waiting->second.takeover_of = name;
    --unnamed_count_;
  }
  if (has_room) lock_names_.emplace(std::move(takeover_name), name);
}

void TakeoverIndex::NameOrHoldBack(std::vector<LockVerdict>& locks) {
  for (LockVerdict& lock : locks) {
    if (!lock.name.starts_with(core::kTakeoverLockPrefix)) continue;
    if (const auto known = lock_names_.find(lock.name); known != lock_names_.end()) {
      lock.takeover_of = known->second;
    } else if (held_back_.size() < kMaxHeldBack && held_back_.emplace(lock.name, lock).second) {
      ++unnamed_count_;
    }
  }
  if (held_back_.empty()) return;
  std::erase_if(locks, [this](const LockVerdict& lock) { return held_back_.contains(lock.name); });
}

std::vector<LockVerdict> TakeoverIndex::TakeHeldBack() {
  auto locks =
      held_back_ | std::views::values | std::views::as_rvalue | std::ranges::to<std::vector>();
  held_back_.clear();
  unnamed_count_ = 0;
  return locks;
}

}  // namespace holdfast::admin
