// Client::Inspect: reports what each node stores for one lock, who holds the lock, and who waits.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>

#include "base/status.h"
#include "holdfast/detail/admin_calls.h"
#include "lock/admin/lock_verdict.h"
#include "lock/admin/workers.h"
#include "lock/client_state.h"

namespace holdfast::admin {
namespace {

constexpr char kMaxListedWaiters[] = "20";

// The elements of the reply of inspect.lua that follow the lock's key (see KeyReply).
struct InspectReply {
  static constexpr std::size_t kFencingCounter = 2;
  static constexpr std::size_t kQueueLength = 3;
  static constexpr std::size_t kMaxHolders = 4;   // The stored number of permits, or 0.
  static constexpr std::size_t kFirstWaiter = 5;  // The waiters fill the rest of the reply.
};

// The elements of each waiter in that reply.
struct WaiterReply {
  static constexpr std::size_t kOwner = 0;
  static constexpr std::size_t kWaitedMs = 1;  // -1 if it is unknown.
  // The number of permits that the waiter expects: 0 for a reader, and -1 for an exclusive lock.
  static constexpr std::size_t kMaxHolders = 2;
};

void DescribeKey(const LockKey& key, NodeView& view) {
  if (key.ttl != kNoExpiry) view.ttl = key.ttl;
  if (key.kind == LockKey::Kind::kForeign) {
    const std::string& type = key.foreign_type;
    view.state = NodeView::State::kForeign;
    view.reason = "a " + type + (type == kRedisStringType ? " of another program" : "");
    return;
  }
  view.state = NodeView::State::kHeld;
  view.holder =
      key.is_shared() ? core::HoldersText(key.holder_count, key.max_holders) : key.holder.owner;
  // An uncontended lock has no counter (rule 19).
  if (view.counter == 0) view.counter = key.holder.counter;
  view.holders = key.holder_count;
  for (const KeyHolder& holder : key.holders) {
    view.leases.push_back({holder.owner, holder.slot, holder.ttl});
  }
  std::ranges::sort(view.leases, [](const auto& a, const auto& b) {
    return std::tie(a.slot, a.owner) < std::tie(b.slot, b.owner);
  });
}

NodeView ViewOf(const core::QueryAnswer& answer, const LockKey& key) {
  NodeView view;
  view.node = answer.status.node;
  view.server = answer.status.server;
  view.denied = answer.vote == Vote::kDenied;
  if (answer.connected) view.admission = answer.status.reason;
  view.cause = view.admission.empty() ? answer.cause : answer.status.cause;
  view.remedies = view.admission.empty() ? answer.remedies : answer.status.remedies;
  if (key.kind == LockKey::Kind::kSilent) {
    view.reason = answer.vote == Vote::kGranted ? core::kUnparsableReplyReason : answer.reason;
    return view;
  }
  view.state = NodeView::State::kFree;
  const std::int64_t counter = answer.reply[InspectReply::kFencingCounter].integer();
  view.counter = static_cast<std::uint64_t>(std::max<std::int64_t>(counter, 0));
  view.queue_length = ToCount(answer.reply[InspectReply::kQueueLength]);
  view.max_holders = key.max_holders;
  if (key.exists()) DescribeKey(key, view);
  return view;
}

// Whether a node shows the holder that the verdict names, or the same number of readers or permits.
bool AgreesWithVerdict(const NodeView& view, const LockVerdict& verdict) {
  if (view.holders != verdict.holders) return false;
  const bool is_shared = verdict.holders > 0;
  if (is_shared) return view.max_holders == verdict.max_holders;
  return view.holder == verdict.holder;
}

// Lists the waiters of the longest queue. On a tie, prefers a node that has the holder's key,
// because other nodes may still list the holder as a waiter.
void AddWaiters(const core::QueryResult& result, Inspection& inspection) {
  const auto longest = std::ranges::max_element(inspection.nodes, {}, [&](const NodeView& view) {
    return std::pair(view.queue_length, AgreesWithVerdict(view, inspection.verdict));
  });
  if (longest == inspection.nodes.end()) return;
  inspection.verdict.queue_length = longest->queue_length;
  const Reply& reply = result.nodes[longest - inspection.nodes.begin()].reply;
  for (std::size_t i = InspectReply::kFirstWaiter; i < reply.size(); ++i) {
    const Reply fields = reply[i];
    Inspection::Waiter& waiter = inspection.waiters.emplace_back();
    waiter.owner = fields[WaiterReply::kOwner].text();
    const std::int64_t waited_ms = fields[WaiterReply::kWaitedMs].integer();
    if (waited_ms >= 0) waiter.waited.emplace(waited_ms);
    waiter.shared = fields[WaiterReply::kMaxHolders].integer() == 0;
    waiter.max_holders = ToCount(fields[WaiterReply::kMaxHolders]);
  }
}

Inspection InspectionOf(const std::string& name, const core::QueryResult& result,
                        std::vector<LockKey> keys) {
  Inspection inspection = {.quorum = result.quorum, .nodes = {}};
  for (std::size_t node = 0; node < keys.size(); ++node) {
    if (!keys[node].exists()) {
      keys[node].max_holders = ToCount(result.nodes[node].reply[InspectReply::kMaxHolders]);
    }
    inspection.nodes.push_back(ViewOf(result.nodes[node], keys[node]));
  }
  inspection.verdict = DecideHolder(name, keys, result.quorum);
  AddWaiters(result, inspection);
  return inspection;
}

}  // namespace
}  // namespace holdfast::admin

namespace holdfast::detail {

void AdminCalls::Inspect(ClientState& client, const std::string& name, AdminDone<Inspection> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok()) status = client.CheckOpen();
  if (core::CompleteIfError(status, done)) return;
  core::Query query = admin::InspectQuery(client.options().key_prefix + name);
  query.arguments = {admin::kMaxListedWaiters};
  auto on_result = [&client, name,
                    done = std::move(done)](const core::QueryResult& result) mutable {
    const std::vector<admin::LockKey> keys = admin::ReadKeys(result);
    Inspection inspection = admin::InspectionOf(name, result, keys);
    LockVerdict lock = std::move(inspection.verdict);
    auto finish = [inspection = std::move(inspection),
                   done = std::move(done)](LockVerdict verdict) mutable {
      inspection.verdict = std::move(verdict);
      done(std::move(inspection));
    };
    admin::FindWorker(client, std::move(lock), keys, std::move(finish));
  };
  client.Run(client.GroupOf(name), [query = std::move(query), on_result = std::move(on_result)](
                                       core::Engine& engine, core::TimePoint now) mutable {
    engine.Run(std::move(query), std::move(on_result), now);
  });
}

}  // namespace holdfast::detail
