#include "lock/voters.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/status.h"
#include "base/text.h"
#include "lock/core/limits.h"
#include "lock/core/nodes/fingerprint.h"
#include "lock/core/nodes/quorum.h"
#include "lock/core/nodes/seats.h"

namespace holdfast::detail {
namespace {

// Finds servers that are named twice. With two votes, one server could make a quorum out of fewer
// machines.
class Known {
 public:
  absl::Status Add(const Endpoint& endpoint, const std::string& place) {
    const std::string name = endpoint.name();
    const auto same = [&](const auto& other) { return other.first == name; };
    const auto found = std::find_if(servers_.begin(), servers_.end(), same);
    if (found == servers_.end()) {
      servers_.emplace_back(name, place);
      return absl::OkStatus();
    }
    return core::InvalidArgument(
        "node " + name + " is given " +
        (found->second == place ? "twice in " : "in " + found->second + " and in ") + place);
  }

 private:
  std::vector<std::pair<std::string, std::string>> servers_;
};

absl::StatusOr<Endpoint> ReadRoot(const std::string& url, const std::string& place) {
  absl::StatusOr<Endpoint> root = ParseUrl(url);
  if (!root.ok()) {
    return core::InvalidArgument(place + ": " + std::string(root.status().message()));
  }
  if (root->database == 0 && root->unix_socket.empty()) return root;
  return core::InvalidArgument(place + ": " + MaskUrl(url) +
                               ": a cluster's node has a host, and no database but 0");
}

absl::Status ReadClusters(const ClientOptions& options, Known& known, Voters& voters) {
  for (const std::vector<std::string>& urls : options.clusters) {
    const std::string place = "clusters[" + std::to_string(voters.clusters.size()) + "]";
    std::vector<Endpoint>& roots = voters.clusters.emplace_back();
    for (const std::string& url : urls) {
      ASSIGN_OR_RETURN(Endpoint root, ReadRoot(url, place));
      RETURN_IF_ERROR(known.Add(root, place));
      roots.push_back(std::move(root));
    }
  }
  return absl::OkStatus();
}

// Two groups on different Sentinels may have the same name, such as the usual "mymaster".
std::string NameOfGroup(const wire::SentinelSetup& group, const Voters& voters) {
  const std::string& name = group.data.host;
  const auto same = [&](const wire::SentinelSetup& other) { return other.data.host == name; };
  if (std::ranges::count_if(voters.sentinel_groups, same) == 1) return name;
  return name + "@" + group.sentinels.front().name();
}

absl::Status ReadSentinelGroups(const ClientOptions& options, Voters& voters) {
  std::set<std::pair<std::string, std::string>> watched;  // Names of groups and Sentinels.
  for (const SentinelGroup& group : options.sentinel_groups) {
    ASSIGN_OR_RETURN(wire::SentinelSetup setup, wire::SentinelSetup::Of(group, options.tls));
    for (const Endpoint& sentinel : setup.sentinels) {
      if (watched.emplace(group.name, sentinel.name()).second) continue;
      return core::InvalidArgument("Sentinel group " + group.name + " is given twice");
    }
    voters.sentinel_groups.push_back(std::move(setup));
  }
  return absl::OkStatus();
}

void AddLogins(const ClientOptions& options, Voters& voters) {
  for (const Endpoint& node : voters.nodes) {
    voters.logins.push_back(wire::LoginSource::For(options.credentials, node));
  }
  for (const std::vector<Endpoint>& roots : voters.clusters) {
    voters.logins.push_back(wire::LoginSource::For(options.credentials, roots.front()));
  }
  for (const SentinelGroup& group : options.sentinel_groups) {
    voters.logins.push_back(wire::LoginSource::For(group, options.credentials));
  }
}

NodeInfo InfoOf(const Endpoint& endpoint, const ClientOptions& options) {
  NodeInfo info{.address = endpoint.name()};
  if (endpoint.unix_socket.empty()) {
    info.host = endpoint.host;
    info.port = endpoint.port;
  }
  const auto zone = options.zones.find(info.address);
  if (zone != options.zones.end()) info.zone = zone->second;
  return info;
}

absl::Status ReadNodeUrls(ClientOptions& options, Known& known, Voters& voters) {
  std::vector<std::string> used;
  std::string left_out;
  for (const std::string& url : options.nodes) {
    ASSIGN_OR_RETURN(Endpoint node, ParseUrl(url));
    RETURN_IF_ERROR(known.Add(node, "nodes"));
    if (options.node_filter && !options.node_filter(InfoOf(node, options))) {
      left_out += (left_out.empty() ? "" : ", ") + node.name();
      continue;
    }
    used.push_back(url);
    voters.nodes.push_back(std::move(node));
  }
  // Otherwise a single cluster would vote by its seats instead of having one vote.
  if (used.empty() && !left_out.empty()) {
    return core::InvalidArgument("node_filter leaves out all nodes: " + left_out);
  }
  options.nodes = std::move(used);
  return absl::OkStatus();
}

std::vector<std::string> NamesOf(const std::vector<Endpoint>& endpoints) {
  std::vector<std::string> names;
  for (const Endpoint& endpoint : endpoints) names.push_back(endpoint.name());
  return names;
}

std::string MembershipOf(const ClientOptions& options, const Voters& voters) {
  if (!options.membership.empty()) return options.membership;
  // Clients may name different nodes of the cluster, and its guards are used by nobody else.
  if (voters.is_one_cluster()) return "cluster";
  std::vector<std::string> names = NamesOf(voters.nodes);
  for (const auto& roots : voters.clusters) {
    names.push_back("cluster(" + core::MembershipOf(NamesOf(roots)) + ")");
  }
  for (const auto& group : voters.sentinel_groups) {
    // Clients of a single group may name different Sentinels. Among several voters a name is not
    // enough, because clients with different groups called "mymaster" could each have a quorum.
    const bool alone = core::NamedVoters(options) == 1;
    const std::string where = alone ? "" : "@" + core::MembershipOf(NamesOf(group.sentinels));
    names.push_back("sentinel(" + group.data.host + where + ")");
  }
  return core::MembershipOf(std::move(names));
}

core::AdmissionOptions CommonAdmission(const ClientOptions& options) {
  core::AdmissionOptions admission;
  admission.cluster_node_timeout = options.cluster_node_timeout;
  admission.max_ttl = options.max_ttl;
  admission.trust_persistence = options.trust_persistence;
  admission.new_installation = options.new_installation;
  admission.sets_up = !options.read_only || options.new_installation;
  return admission;
}

core::AdmissionOptions AdmissionOfAll(const ClientOptions& options, const Voters& voters) {
  core::AdmissionOptions admission = CommonAdmission(options);
  admission.nodes = NamesOf(voters.nodes);
  if (!voters.clusters.empty()) admission.tags.resize(voters.nodes.size());
  const std::string tag = core::SeatTags(1, 1).front().front();
  for (const auto& roots : voters.clusters) {
    admission.nodes.push_back(tag + "@" + roots.front().name());
    admission.tags.push_back(tag);
  }
  for (const auto& group : voters.sentinel_groups) {
    admission.nodes.push_back(NameOfGroup(group, voters));
    if (!admission.tags.empty()) admission.tags.emplace_back();
  }
  const int count = static_cast<int>(admission.nodes.size());
  admission.quorum = core::QuorumSize(count, options.tolerate_forgetful);
  admission.fingerprint = core::MakeFingerprint(count, admission.quorum, options.max_ttl,
                                                MembershipOf(options, voters));
  return admission;
}

// Returns the options for the seats of one group.
core::AdmissionOptions AdmissionOfSeats(const ClientOptions& options, const Voters& voters,
                                        std::vector<std::string> tags) {
  core::AdmissionOptions admission = CommonAdmission(options);
  admission.one_cluster = true;
  admission.quorum = core::QuorumSize(options.seats, options.tolerate_forgetful);
  admission.fingerprint =
      core::MakeClusterFingerprint(options.seats, options.groups, admission.quorum, options.max_ttl,
                                   MembershipOf(options, voters));
  admission.nodes = tags;
  admission.tags = std::move(tags);
  return admission;
}

}  // namespace

bool Voters::use_tls() const {
  const auto any = [](const std::vector<Endpoint>& all) {
    return std::any_of(all.begin(), all.end(), [](const Endpoint& node) { return node.tls; });
  };
  const auto has_tls = [](const wire::SentinelSetup& group) { return group.data.tls; };
  return any(nodes) || std::ranges::any_of(clusters, any) ||
         std::ranges::any_of(sentinel_groups, has_tls);
}

absl::StatusOr<Voters> ReadVoters(ClientOptions& options) {
  Voters voters;
  Known known;
  absl::Status status = ReadNodeUrls(options, known, voters);
  if (status.ok()) status = core::CheckClient(options);
  if (status.ok()) status = ReadClusters(options, known, voters);
  if (status.ok()) status = ReadSentinelGroups(options, voters);
  if (!status.ok()) return status;
  AddLogins(options, voters);
  return voters;
}

NodeGroups NodeGroupsOf(const ClientOptions& options, const Voters& voters) {
  if (!voters.is_one_cluster()) return {.groups = {AdmissionOfAll(options, voters)}};
  NodeGroups node_groups;
  for (std::vector<std::string>& tags : core::SeatTags(options.seats, options.groups)) {
    node_groups.groups.push_back(AdmissionOfSeats(options, voters, std::move(tags)));
  }
  const bool in_first = options.seats == core::kWitnesses;
  if (in_first && options.groups == 1) return node_groups;
  for (core::AdmissionOptions& group : node_groups.groups) {
    group.witnesses = core::Witnesses::kElsewhere;
  }
  if (in_first) {
    node_groups.groups.front().witnesses = core::Witnesses::kHere;
    return node_groups;
  }
  node_groups.witnesses =
      AdmissionOfSeats(options, voters, core::SeatTags(core::kWitnesses, 1).front());
  node_groups.witnesses->witnesses = core::Witnesses::kOnly;
  return node_groups;
}

}  // namespace holdfast::detail
