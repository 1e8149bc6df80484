#include "cli/common/admin_client.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>

#include "base/status.h"
#include "base/time.h"
#include "cli/common/connect.h"
#include "cli/common/failover_pause.h"
#include "cli/common/report.h"
#include "lock/core/admission/prefixes.h"
#include "lock/core/admission/quorum.h"
#include "lock/core/failure.h"
#include "lock/core/limits.h"
#include "redis/core/limits.h"

namespace holdfast::cli {
namespace {

RedisOptions SideOptionsOf(ClientOptions options) {
  core::ApplyUrlQuerySettings(options).IgnoreError();  // The lock client reports conflicts.
  return {.tls = options.tls,
          .client_name = options.client_name,
          .connect_timeout = std::min(options.connect_timeout, options.command_timeout),
          .command_timeout = options.command_timeout};
}

}  // namespace

absl::StatusOr<AdminClient> AdminClient::Open(const CommonOptions& common, Access access) {
  ASSIGN_OR_RETURN(auto made, MakeClientOptions(common));
  made.read_only = access == Access::kRead;
  ASSIGN_OR_RETURN(auto opened, OpenBlockingClient(common, made));
  AwaitFailoverPause(opened);
  return AdminClient{std::move(opened), std::move(made)};
}

int AdminClient::group_size() const {
  return core::IsOneCluster(options) ? options.seats
                                     : static_cast<int>(core::CountListedVoters(options));
}

int AdminClient::quorum() const {
  return core::QuorumSize(group_size(), options.tolerate_forgetful);
}

void DeclareNewInstallation(const CommonOptions& options, const ClientOptions& made) {
  const auto client = OpenBlockingClient(options, made);
  const auto nodes = client.ok() ? client->Nodes() : client.status();
  const auto votes = [](const NodeStatus& node) { return node.ready; };
  if (nodes.ok() && std::ranges::all_of(*nodes, votes)) return;
  PrintStderr(
      "warning: --new-installation applies only at this start, and a server grants no locks yet; "
      "holdfast doctor shows why");
}

std::vector<std::string> OtherKeyPrefixes(const BlockingClient& client) {
  std::set<std::string> all;
  for (const NodeStatus& node : client.Nodes().value_or(std::vector<NodeStatus>())) {
    all.insert_range(node.other_key_prefixes);
  }
  return {all.begin(), all.end()};
}

std::string PrefixNote(const std::string& own, const std::vector<std::string>& others) {
  return "note: " + core::PrefixConflictText(own, others) + " (--key-prefix)";
}

JobRefusal FindJobRefusal(const BlockingClient& client, std::vector<JobRecord> jobs) {
  // The limit is the servers', so any name shows it. The callers report missing servers.
  if (jobs.empty()) jobs.push_back(client.InspectJob("any").value_or(JobInspection()).job);
  const JobRecord& job = *std::ranges::max_element(jobs, {}, &JobRecord::forgotten_up_to);
  if (!job.forgotten_up_to) return {};
  // The periods of jobs are not stored.
  const JobRecord::Time minutely = *job.forgotten_up_to + std::chrono::seconds(30);
  const JobRecord::Time daily = *job.forgotten_up_to + std::chrono::hours(12);
  if (daily < job.read_at) return {job.forgotten_up_to};
  std::string examples = "1d: until " + core::FormatUtc(daily);
  if (minutely > job.read_at) examples = "1m: until " + core::FormatUtc(minutely) + "; " + examples;
  return {
      job.forgotten_up_to, daily,
      absl::StrCat("note: the records of earlier runs may be missing, so jobs that were due up to ",
                   core::FormatUtc(*job.forgotten_up_to),
                   " are refused. A --once-per job is refused for half its period longer (",
                   examples, ")", kRefusedJobsRemedies),
      2 * (job.read_at - *job.forgotten_up_to)};
}

void WarnAboutMissing(const std::vector<NodeVote>& missing) {
  const std::vector<std::string> lines = MissingLines(missing, true);
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const bool is_last = i + 1 == lines.size();
    PrintStderr(is_last ? lines[i] + RemedyLines(core::RemediesOf(missing)) : lines[i]);
  }
}

absl::Status WithoutNodes(const absl::Status& status) {
  const auto failure = GetFailure(status);
  return failure ? absl::Status(status.code(), failure->summary) : status;
}

absl::Status ReportMissing(const absl::Status& status) {
  WarnAboutMissing(GetFailure(status).value_or(Failure()).votes);
  return WithoutNodes(status);
}

RedisOptions RedisOptionsOf(const ClientOptions& options, std::size_t index) {
  RedisOptions made = SideOptionsOf(options);
  made.credentials = options.credentials;
  const std::size_t nodes = options.nodes.size(), clusters = options.clusters.size();
  if (core::IsOneCluster(options)) index = 0;
  if (index < nodes) {
    made.url = options.nodes[index];
  } else if (index < nodes + clusters) {
    made.cluster = options.clusters[index - nodes];
  } else {
    made.sentinel = options.sentinel_groups[index - nodes - clusters];
  }
  core::DropUnusedCertificates(made);
  return made;
}

RedisOptions RedisOptionsAt(const ClientOptions& options, const Endpoint& server,
                            const CredentialsProvider& provider, const Endpoint& named) {
  RedisOptions made = SideOptionsOf(options);
  made.server = server;
  core::DropUnusedCertificates(made);
  made.reconnect = NeverReconnect();
  if (provider) made.credentials = [provider, named](const Endpoint&) { return provider(named); };
  return made;
}

}  // namespace holdfast::cli
