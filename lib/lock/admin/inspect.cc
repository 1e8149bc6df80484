// Client::Inspect: each node's view of one lock, and the verdict.
#include <algorithm>
#include <tuple>

#include "holdfast/detail/admin_calls.h"
#include "lock/admin/lock_verdict.h"
#include "lock/client_state.h"
#include "lock/core/key_set.h"
#include "lock/core/scripts/scripts.h"

namespace holdfast::admin {
namespace {

constexpr char kMostListedWaiters[] = "20";

void DescribeKey(const LockKey& key, NodeView& view) {
  if (key.ttl != kNoExpiry) view.ttl = key.ttl;
  if (key.kind == LockKey::Kind::kForeign) {
    const std::string& type = key.holder.owner;
    view.state = NodeView::State::kForeign;
    view.reason = "a " + type + (type == "string" ? " of another program" : "");
    return;
  }
  view.state = NodeView::State::kHeld;
  view.holder = key.shared() ? core::HoldersText(key.count, key.max_holders) : key.holder.owner;
  view.holders = key.count;
  for (const KeyHolder& each : key.holders) {
    view.leases.push_back({each.owner, each.slot, each.ttl});
  }
  std::sort(view.leases.begin(), view.leases.end(), [](const auto& a, const auto& b) {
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
  if (key.kind == LockKey::Kind::kSilent) {
    view.reason = answer.vote == Vote::kGranted ? core::kUnknownAnswer : answer.reason;
    return view;
  }
  view.state = NodeView::State::kFree;
  view.counter = static_cast<std::uint64_t>(std::max<std::int64_t>(answer.reply[2].integer(), 0));
  view.queue_length = CountIn(answer.reply[3]);
  view.max_holders = key.max_holders;
  if (key.exists()) DescribeKey(key, view);
  return view;
}

// Lists the waiters of the longest queue. On a tie, prefers a node that has the holder's key,
// because other nodes may still list the holder as a waiter.
void AddWaiters(const core::QueryResult& result, Inspection& inspection) {
  const auto longest = std::ranges::max_element(inspection.nodes, {}, [&](const NodeView& view) {
    return std::pair(view.queue_length, view.holder == inspection.verdict.holder);
  });
  if (longest == inspection.nodes.end()) return;
  inspection.verdict.queue_length = longest->queue_length;
  const Reply& reply = result.nodes[longest - inspection.nodes.begin()].reply;
  for (std::size_t i = 5; i < reply.size(); ++i) {
    const Reply fields = reply[i];
    Inspection::Waiter& waiter = inspection.waiters.emplace_back();
    waiter.owner = fields[0].text();
    if (fields[1].integer() >= 0) waiter.waited.emplace(fields[1].integer());
    waiter.shared = fields[2].integer() == 0;
    waiter.max_holders = CountIn(fields[2]);
  }
}

Inspection InspectionOf(const std::string& name, const core::QueryResult& result) {
  Inspection inspection = {.quorum = result.quorum, .nodes = {}};
  std::vector<LockKey> keys = ReadKeys(result);
  for (std::size_t node = 0; node < keys.size(); ++node) {
    if (!keys[node].exists()) keys[node].max_holders = CountIn(result.nodes[node].reply[4]);
    inspection.nodes.push_back(ViewOf(result.nodes[node], keys[node]));
  }
  inspection.verdict = DecideHolder(name, keys, result.quorum);
  AddWaiters(result, inspection);
  return inspection;
}

}  // namespace
}  // namespace holdfast::admin

namespace holdfast::detail {

void AdminCalls::Inspect(ClientState& client, const std::string& name, Done<Inspection> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok()) status = client.CheckOpen();
  if (!status.ok()) return done(std::move(status));
  const std::string key = client.options().key_prefix + name;
  const auto behind = [&key](std::string_view prefix) { return std::string(prefix) + key; };
  core::Query query = {
      &core::kInspectScript,
      {key, behind(core::kCounterPrefix), behind(core::kQueuePrefix), behind(core::kLimitPrefix)},
      {admin::kMostListedWaiters}};
  auto judge = [name, done = std::move(done)](const core::QueryResult& result) mutable {
    done(admin::InspectionOf(name, result));
  };
  client.Run(client.GroupOf(name), [query = std::move(query), judge = std::move(judge)](
                                       core::Engine& engine, core::TimePoint now) mutable {
    engine.Run(std::move(query), std::move(judge), now);
  });
}

}  // namespace holdfast::detail
