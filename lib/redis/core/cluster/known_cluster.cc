#include "redis/core/cluster/known_cluster.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "redis/core/locator.h"

namespace holdfast::core {
namespace {

std::vector<KnownServer> ServersOf(const Topology& topology) {
  std::vector<KnownServer> servers;
  for (const TopologyNode& node : topology.nodes()) {
    servers.push_back({.address = node.address, .id = node.id, .is_master = node.is_master()});
  }
  return servers;
}

bool ListsServer(const std::vector<KnownServer>& servers, const KnownServer& server) {
  return std::ranges::any_of(servers, [&server](const KnownServer& each) {
    return each.id == server.id && each.address == server.address;
  });
}

bool ShareNodeId(const Topology& first, const Topology& second) {
  return std::ranges::any_of(first.nodes(), [&second](const TopologyNode& node) {
    return !node.id.empty() && std::ranges::count(second.nodes(), node.id, &TopologyNode::id) > 0;
  });
}

// Returns how many configured addresses lead to the same other cluster as `answer`.
std::ptrdiff_t CountConfiguredAddresses(std::span<const KnownCluster::Answer> answers,
                                        const KnownCluster::Answer& answer) {
  return std::ranges::count_if(answers, [&answer](const KnownCluster::Answer& each) {
    if (!each.is_configured || each.other_topology == nullptr) return false;
    return ShareNodeId(*each.other_topology, *answer.other_topology);
  });
}

}  // namespace

KnownCluster::Membership KnownCluster::MembershipOf(const holdfast::Reply& cluster_slots) const {
  const std::set<std::string> listed_ids = ListedNodeIds(cluster_slots);
  if (listed_ids.empty()) return Membership::kUnknown;
  Membership membership = Membership::kUnknown;
  for (const KnownServer& server : servers_) {
    if (listed_ids.contains(server.id)) return Membership::kOwn;
    if (!server.id.empty()) membership = Membership::kOther;
  }
  return membership;
}

ClusterCheck::Result KnownCluster::Check(ReplyView reply) const {
  if (reply.is_error()) {
    // ACLs may differ between servers, and one server that allows CLUSTER SLOTS is enough.
    if (reply.text().starts_with("NOPERM")) return {};
    return {.problem = ProblemOf(reply.text())};
  }
  // A server that knows no slots is new or has been reset. It may join any cluster later, while the
  // connection stays open.
  if (reply.size() == 0) return {.problem = {{Vote::kDown, "it knows no owner of any slot"}}};
  const holdfast::Reply cluster_slots = detail::ReplyAccess::Copy(reply);
  if (MembershipOf(cluster_slots) == Membership::kOther) {
    return {.problem = {{Vote::kDown, kOtherClusterReason}}};
  }
  return {.replicas_of_only_master = ReplicasOfOnlyMaster(cluster_slots)};
}

void KnownCluster::Track(const std::shared_ptr<LinkBase>& link) {
  std::erase_if(links_, [](const std::weak_ptr<LinkBase>& other) { return other.expired(); });
  links_.push_back(link);
}

void KnownCluster::Accept(const Topology& topology) {
  replaceable_since_.reset();
  const std::vector<KnownServer> before = std::exchange(servers_, ServersOf(topology));
  // The only master of a cluster stops listing a replica that it cannot reach. That replica may be
  // about to replace it, so the client remembers the replica until a new server appears.
  if (std::ranges::count(servers_, true, &KnownServer::is_master) != 1) return;
  const auto was_known = [&before](const KnownServer& each) { return ListsServer(before, each); };
  if (!std::ranges::all_of(servers_, was_known)) return;
  for (const KnownServer& server : before) {
    if (!server.is_master && !ListsServer(servers_, server)) servers_.push_back(server);
  }
}

std::optional<KnownCluster::Replacement> KnownCluster::FindReplacement(
    std::span<const Answer> answers, TimePoint now) {
  if (std::ranges::count(answers, Membership::kOwn, &Answer::membership) > 0) {
    replaceable_since_.reset();
    return std::nullopt;
  }
  Replacement replacement;
  std::ptrdiff_t most_addresses = 0;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i].is_configured || answers[i].other_topology == nullptr) continue;
    Assert(answers[i].membership == Membership::kOther, "only another cluster is a replacement");
    const std::ptrdiff_t addresses = CountConfiguredAddresses(answers, answers[i]);
    if (addresses <= most_addresses) continue;
    most_addresses = addresses;
    replacement.answer = i;
  }
  if (most_addresses == 0) return std::nullopt;
  if (most_addresses == std::ranges::count(answers, true, &Answer::is_configured)) {
    return replacement;
  }
  if (!replaceable_since_) replaceable_since_ = now;
  const TimePoint wait_ends_at = *replaceable_since_ + replacement_wait_;
  if (now < wait_ends_at) replacement.wait_left = wait_ends_at - now;
  return replacement;
}

// A connection to the old cluster may still work although new ones fail. It must end, or the client
// would use two clusters at once.
void KnownCluster::Replace(const Topology& topology) {
  servers_.clear();
  Accept(topology);
  for (const std::weak_ptr<LinkBase>& tracked : std::exchange(links_, {})) {
    const std::shared_ptr<LinkBase> link = tracked.lock();
    if (link) link->Fail({Vote::kDown, "its cluster was replaced by another"});
  }
}

}  // namespace holdfast::core
