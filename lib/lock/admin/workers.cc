#include "lock/admin/workers.h"

#include <memory>
#include <string>
#include <utility>

#include "lock/admin/lock_verdict.h"
#include "lock/admin/operation.h"
#include "lock/takeover_name.h"

namespace holdfast::admin {

void FindWorker(detail::ClientState& client, LockVerdict lock, std::span<const LockKey> keys,
                absl::AnyInvocable<void(LockVerdict)> done) {
  if (!lock.kept_until) {
    done(std::move(lock));
    return;
  }
  const int holders_node = *NodesOf(HoldersClaim(lock)).begin();
  const std::string name = detail::TakeoverLockName(keys[holders_node].holder.nonce);
  core::Query query = InspectQuery(client.options().key_prefix + name);
  // A node that hangs must not cost a second timeout.
  for (const LockKey& key : keys) {
    if (key.kind == LockKey::Kind::kSilent) query.nodes.reset(key.node);
  }
  // A takeover lock is in the group of its lock, whatever its own name.
  const int group = client.GroupOf(lock.name);
  auto on_result = [lock = std::move(lock),
                    done = std::move(done)](const core::QueryResult& result) mutable {
    LockVerdict takeover_lock = DecideHolder(/*name=*/"", ReadKeys(result), result.quorum);
    if (takeover_lock.state == LockVerdict::State::kHeld) {
      lock.worker = std::move(takeover_lock.holder);
    }
    lock.is_worker_unknown = takeover_lock.state == LockVerdict::State::kUnknown;
    done(std::move(lock));
  };
  // This is an operation of its own, so that a node that denies it does not count as missing.
  std::make_shared<Operation>(client)->Send(group, std::move(query), std::move(on_result));
}

}  // namespace holdfast::admin
