// The client of the commands that look at locks and jobs, and its messages about missing nodes.
#ifndef HOLDFAST_CLI_COMMON_ADMIN_CLIENT_H_
#define HOLDFAST_CLI_COMMON_ADMIN_CLIENT_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/common/app.h"
#include "holdfast/options.h"
#include "holdfast/redis_options.h"
#include "holdfast/sync/client.h"

namespace holdfast::cli {

struct AdminClient {
  enum class Access { kRead, kWrite };

  // Waits until each node has answered or failed, so that a slow node is not shown as down.
  // Errors: as for OpenClient. An unreachable node is not an error.
  static absl::StatusOr<AdminClient> Open(const CommonOptions& common, Access access);

  // Returns the nodes as they are now, one group after the other.
  std::vector<NodeStatus> Nodes() const {
    return client.Nodes().value_or(std::vector<NodeStatus>());
  }
  // The number of nodes that vote on one lock, and their quorum.
  int group_size() const;
  int quorum() const;

  BlockingClient client;
  ClientOptions options;
};

// Applies `new_installation` now, for a process that runs for long and must not use the option
// itself: later, an empty server may have lost its data.
void DeclareNewInstallation(const CommonOptions& options, const ClientOptions& made);

// Returns the other key prefixes that any of the nodes lists, sorted.
std::vector<std::string> OtherKeyPrefixes(const BlockingClient& client);

// Returns a note about these prefixes, without a line end.
std::string PrefixNote(const std::string& own, const std::vector<std::string>& others);

// The lines that end each note about refused jobs.
inline constexpr char kRefusedJobsRemedies[] =
    "\n    This affects only scheduled jobs, and not ordinary locks."
    "\n    To run such a job anyway, at the risk of repeating it, use --unknown run.\n";

// Until when the servers refuse jobs, because they may have lost run records.
struct JobRefusal {
  std::optional<JobRecord::Time> forgotten_up_to;  // The latest of any job.
  // Both are empty once even daily jobs are accepted.
  std::optional<JobRecord::Time> daily_job_refused_until = {};
  std::string note = {};  // A line.
  // With a note: --once-per jobs with this period or a longer one are refused at present.
  std::chrono::milliseconds shortest_refused_period{0};
};
// Asks the servers if `jobs` is empty.
JobRefusal FindJobRefusal(const BlockingClient& client, std::vector<JobRecord> jobs = {});

// Names the nodes that did not answer or do not vote on stderr, and says why.
void WarnAboutMissing(const std::vector<NodeVote>& missing);

// Returns the error of an administrative call without its subject and its nodes.
absl::Status WithoutNodes(const absl::Status& status);

// The same, after a warning about the missing nodes.
absl::Status ReportMissing(const absl::Status& status);

// Returns the options for the `index`-th voter of Client::Nodes(). A seat is its whole cluster.
RedisOptions RedisOptionsOf(const ClientOptions& options, std::size_t index);

// Returns the options for a single attempt to reach `server`, which the options know as `named`.
// `provider` may be empty.
RedisOptions RedisOptionsAt(const ClientOptions& options, const Endpoint& server,
                            const CredentialsProvider& provider, const Endpoint& named);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_ADMIN_CLIENT_H_
