#include "lock/voters.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/text.h"
#include "lock/core/admission/fingerprint.h"
#include "lock/core/admission/quorum.h"
#include "lock/core/admission/zones.h"
#include "lock/core/connections/seats.h"
#include "lock/core/limits.h"

namespace holdfast::detail {
namespace {

// Detects a server that the options name twice. Such a server would have two votes, so a quorum
// could consist of fewer machines than intended.
class DuplicateDetector {
 public:
  // `option` is where the server is listed, such as "nodes" or "clusters[0]".
  absl::Status Add(const Endpoint& endpoint, const std::string& option) {
    const std::string name = endpoint.name();
    const auto found = std::ranges::find(servers_, name, &Server::name);
    if (found == servers_.end()) {
      servers_.push_back({name, option});
      return absl::OkStatus();
    }
    const std::string where = found->option == option ? "twice in " + option
                                                      : "in " + found->option + " and in " + option;
    return core::InvalidArgument("node " + name + " is given " + where);
  }

 private:
  struct Server {
    std::string name;
    std::string option;
  };

  std::vector<Server> servers_;
};

absl::StatusOr<Endpoint> ParseClusterUrl(const std::string& url, const std::string& option) {
  absl::StatusOr<Endpoint> root = ParseUrl(url);
  if (!root.ok()) {
    return core::InvalidArgument(option + ": " + std::string(root.status().message()));
  }
  if (root->database == 0 && root->unix_socket.empty()) return root;
  return core::InvalidArgument(option + ": " + MaskUrl(url) +
                               ": a cluster's node has a host, and no database but 0");
}

absl::Status ReadClusters(const ClientOptions& options, DuplicateDetector& duplicates,
                          Voters& voters) {
  for (const std::vector<std::string>& urls : options.clusters) {
    const std::string option = "clusters[" + std::to_string(voters.clusters.size()) + "]";
    std::vector<Endpoint>& roots = voters.clusters.emplace_back();
    for (const std::string& url : urls) {
      ASSIGN_OR_RETURN(Endpoint root, ParseClusterUrl(url, option));
      RETURN_IF_ERROR(duplicates.Add(root, option));
      roots.push_back(std::move(root));
    }
  }
  return absl::OkStatus();
}

// Returns the name under which a Sentinel group appears as a node. Groups on different Sentinels
// may have the same name, such as the usual "mymaster". The first Sentinel then distinguishes them.
std::string NameOfGroup(const wire::SentinelSetup& group, const Voters& voters) {
  const std::string& name = group.data.host;
  const auto has_same_name = [&](const wire::SentinelSetup& other) {
    return other.data.host == name;
  };
  if (std::ranges::count_if(voters.sentinel_groups, has_same_name) == 1) return name;
  return name + "@" + group.sentinels.front().name();
}

absl::Status ReadSentinelGroups(const ClientOptions& options, Voters& voters) {
  std::set<std::pair<std::string, std::string>> group_sentinel_pairs;
  for (const SentinelGroup& group : options.sentinel_groups) {
    ASSIGN_OR_RETURN(wire::SentinelSetup setup, wire::SentinelSetup::Of(group, options.tls));
    for (const Endpoint& sentinel : setup.sentinels) {
      const bool is_new = group_sentinel_pairs.emplace(group.name, sentinel.name()).second;
      if (!is_new) return core::InvalidArgument("Sentinel group " + group.name + " is given twice");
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
  info.zone = core::ZoneOfServer(options.zones, info.address);
  return info;
}

absl::Status ReadNodeUrls(ClientOptions& options, DuplicateDetector& duplicates, Voters& voters) {
  std::vector<std::string> kept_urls;
  for (const std::string& url : options.nodes) {
    ASSIGN_OR_RETURN(Endpoint node, ParseUrl(url));
    RETURN_IF_ERROR(duplicates.Add(node, "nodes"));
    if (options.node_filter && !options.node_filter(InfoOf(node, options))) {
      voters.filtered_out.push_back(node.name());
      continue;
    }
    kept_urls.push_back(url);
    voters.nodes.push_back(std::move(node));
  }
  // The filter must leave a node even if the options also name a cluster. As the only voter left,
  // that cluster would vote by its seats instead of having one vote.
  if (kept_urls.empty() && !voters.filtered_out.empty()) {
    return core::InvalidArgument("node_filter leaves out all nodes: " +
                                 absl::StrJoin(voters.filtered_out, ", "));
  }
  options.nodes = std::move(kept_urls);
  return absl::OkStatus();
}

std::vector<std::string> NamesOf(const std::vector<Endpoint>& endpoints) {
  return endpoints | std::views::transform(&Endpoint::name) | std::ranges::to<std::vector>();
}

// Returns the text that identifies the set of voters. The nodes store it, and refuse clients that
// have a different one.
std::string MembershipOf(const ClientOptions& options, const Voters& voters) {
  if (!options.membership.empty()) return options.membership;
  // A single cluster needs no addresses in this text. Its clients may list different servers, and
  // the text is stored only in that cluster.
  if (voters.is_one_cluster()) return "cluster";
  std::vector<std::string> names = NamesOf(voters.nodes);
  for (const auto& roots : voters.clusters) {
    names.push_back("cluster(" + core::MembershipOf(NamesOf(roots)) + ")");
  }
  for (const auto& group : voters.sentinel_groups) {
    // If the group is the only voter, its clients may list different Sentinels. Among several
    // voters the name alone is not enough, because clients with different groups called "mymaster"
    // could each have a quorum.
    const bool is_only_voter = core::CountListedVoters(options) == 1;
    const std::string where =
        is_only_voter ? "" : "@" + core::MembershipOf(NamesOf(group.sentinels));
    names.push_back("sentinel(" + group.data.host + where + ")");
  }
  return core::MembershipOf(std::move(names));
}

core::AdmissionOptions CommonAdmission(const ClientOptions& options) {
  core::AdmissionOptions admission;
  admission.cluster_node_timeout = options.cluster_node_timeout;
  admission.max_ttl = options.max_ttl;
  admission.trust_persistence = options.trust_persistence;
  admission.trust_failover = options.trust_failover;
  admission.new_installation = options.new_installation;
  admission.is_read_only = options.read_only;
  return admission;
}

// Returns the options for the only group of a client in which each plain node, each cluster and
// each Sentinel group has one vote.
core::AdmissionOptions AdmissionOfWholeVoters(const ClientOptions& options, const Voters& voters) {
  core::AdmissionOptions admission = CommonAdmission(options);
  admission.nodes = NamesOf(voters.nodes);
  admission.filtered_out = voters.filtered_out;
  if (voters.nodes.size() == 1 && core::CountListedVoters(options) == 1) {
    admission.disposability = core::DisposabilityOf(voters.nodes.front());
  }
  // A cluster votes through one seat. If there is any cluster, `tags` needs an element for every
  // voter, which is empty for the other kinds.
  if (!voters.clusters.empty()) admission.tags.resize(voters.nodes.size());
  for (const auto& roots : voters.clusters) {
    const std::string tag = core::SeatTags(/*seats=*/1, /*groups=*/1).front().front();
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

// Returns the options for one group of a single cluster, whose seats have the hash tags `tags`.
core::AdmissionOptions AdmissionOfSeats(const ClientOptions& options, const Voters& voters,
                                        std::vector<std::string> tags) {
  core::AdmissionOptions admission = CommonAdmission(options);
  admission.is_single_cluster = true;
  admission.seat_groups = options.groups;
  admission.quorum = core::QuorumSize(options.seats, options.tolerate_forgetful);
  admission.fingerprint =
      core::MakeClusterFingerprint(options.seats, options.groups, admission.quorum, options.max_ttl,
                                   MembershipOf(options, voters));
  admission.nodes = tags;
  admission.tags = std::move(tags);
  return admission;
}

}  // namespace

bool Voters::uses_tls() const {
  const auto any_has_tls = [](const std::vector<Endpoint>& servers) {
    return std::ranges::any_of(servers, [](const Endpoint& node) { return node.tls; });
  };
  const auto has_tls = [](const wire::SentinelSetup& group) { return group.data.tls; };
  return any_has_tls(nodes) || std::ranges::any_of(clusters, any_has_tls) ||
         std::ranges::any_of(sentinel_groups, has_tls);
}

absl::StatusOr<Voters> ReadVoters(ClientOptions& options) {
  Voters voters;
  DuplicateDetector duplicates;
  // These two checks come before the filter shortens the list.
  absl::Status status = core::CheckDisposable(options);
  if (status.ok()) status = core::CheckCertificatesAreUsed(options);
  if (status.ok()) status = ReadNodeUrls(options, duplicates, voters);
  if (status.ok()) status = core::CheckClient(options);
  if (status.ok()) status = ReadClusters(options, duplicates, voters);
  if (status.ok()) status = ReadSentinelGroups(options, voters);
  if (!status.ok()) return status;
  AddLogins(options, voters);
  return voters;
}

NodeGroups NodeGroupsOf(const ClientOptions& options, const Voters& voters) {
  if (!voters.is_one_cluster()) return {.groups = {AdmissionOfWholeVoters(options, voters)}};
  NodeGroups node_groups;
  for (std::vector<std::string>& tags : core::SeatTags(options.seats, options.groups)) {
    node_groups.groups.push_back(AdmissionOfSeats(options, voters, std::move(tags)));
  }
  // With three seats per group, the first group consists of exactly the witnesses. If it is the
  // only group, its own check of the configuration is enough.
  const bool is_first_group_witnesses = options.seats == core::kWitnessCount;
  if (is_first_group_witnesses && options.groups == 1) return node_groups;
  for (core::AdmissionOptions& group : node_groups.groups) {
    group.witness_role = core::WitnessRole::kReliesOnOtherEngine;
  }
  if (is_first_group_witnesses) {
    node_groups.groups.front().witness_role = core::WitnessRole::kTakesLocksOnWitnesses;
    return node_groups;
  }
  node_groups.witnesses =
      AdmissionOfSeats(options, voters, core::SeatTags(core::kWitnessCount, /*groups=*/1).front());
  node_groups.witnesses->witness_role = core::WitnessRole::kOnlyReadsWitnesses;
  return node_groups;
}

}  // namespace holdfast::detail
