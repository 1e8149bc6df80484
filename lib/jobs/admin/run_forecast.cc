#include "jobs/admin/run_forecast.h"

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/time.h"
#include "lock/admin/operation.h"
#include "lock/core/admission/replica_watch.h"
#include "lock/core/messages/node_warnings.h"
#include "scripts/scripts.h"

namespace holdfast::admin {
namespace {

// A server that refuses writes answers both of these scripts with its reason.
//
// Redis 7 judges a script with a shebang before it starts, so the user needs no write permission.
constexpr std::string_view kDeclaredWriteText = "#!lua\nreturn 1";
constexpr core::Script kDeclaredWriteScript = {.name = "declared write",
                                               .sha1 = "cb70127618f0b0be70c53cf6bfcfa54a29d9b0c0",
                                               .pieces = &kDeclaredWriteText};
// Older servers judge only commands. This one changes nothing, because its key never exists.
constexpr std::string_view kEmptyWriteText = "return redis.call('SET', KEYS[1], '', 'XX')";
constexpr core::Script kEmptyWriteScript = {.name = "empty write",
                                            .sha1 = "8afea812c8d0f6136ceb3dfa9fb5b82a34c71013",
                                            .pieces = &kEmptyWriteText};
constexpr int kFirstVersionWithShebang = 7;

// A node also refuses the runs of the 2 s after a loss of data, because it knows the time of the
// loss only roughly (J3). That is too brief for an alert.
constexpr std::chrono::seconds kRefusalAfterPastLoss{3};

// Other errors may concern only this user or this script, and not the clients that run jobs.
bool RefusesAllWrites(const core::QueryAnswer& answer) {
  return answer.cause == NodeCause::kOutOfMemory || answer.cause == NodeCause::kTooFewReplicas ||
         answer.reason.starts_with("MISCONF");
}

// Whether the node grants locks, or will grant them to the runs that wait for it.
bool AcceptsRuns(const NodeStatus& node, bool is_seat) {
  // A seat may have come from another server, so it refuses what was due in its quarantine (J3).
  if (node.cause == NodeCause::kRestarted) return !is_seat;
  return node.ready || node.cause == NodeCause::kTrustedFailover;
}

// Copies an array of texts and integers into the form that the engine's classes read.
core::Reply ToCoreReply(const Reply& array) {
  core::Reply copy;
  const std::size_t root = copy.AddArray(core::Reply::kNone);
  for (const Reply& field : array) {
    if (field.is_string()) {
      copy.AddText(root, core::ReplyType::kString, field.text());
    } else {
      copy.AddInteger(root, field.integer());
    }
  }
  return copy;
}

core::NodeProblem ProblemOfFailedQuery(const core::QueryAnswer& answer) {
  return {.vote = answer.vote,
          .reason = answer.reason,
          .cause = answer.cause,
          .remedies = answer.remedies};
}

class RunForecaster final : public Operation {
 public:
  RunForecaster(detail::ClientState& client, std::vector<NodeStatus> statuses,
                detail::AdminDone<RunForecast> done)
      : Operation(client),
        group_size_(static_cast<int>(statuses.size()) / client.group_count()),
        pending_steps_(client.group_count()),
        done_(std::move(done)) {
    for (NodeStatus& status : statuses) nodes_.push_back({.status = std::move(status)});
  }

  void Start() {
    for (int group = 0; group < client().group_count(); ++group) {
      Post(group, [this, group](core::Engine& engine, core::TimePoint now) {
        for (int index = 0; index < group_size_; ++index) {
          CheckNode({.engine = engine, .index = index, .now = now}, NodeAt(group, index));
        }
        EndStep();
      });
    }
  }

 private:
  struct Node {
    void Refuse(core::NodeProblem problem) {
      accepts_runs = false;
      status.ready = false;
      status.vote = problem.vote;
      status.cause = problem.cause;
      status.reason = std::move(problem.reason);
      status.remedies = std::move(problem.remedies);
      status.votes_in.reset();
    }

    NodeStatus status;
    bool accepts_runs = false;
  };

  // A node within a call of its engine.
  struct Target {
    core::Engine& engine;
    int index;
    core::TimePoint now;
  };

  Node& NodeAt(int group, int index) { return nodes_[group * group_size_ + index]; }

  void CheckNode(const Target& target, Node& node) {
    const core::Admission& admission = target.engine.admission();
    node.accepts_runs = AcceptsRuns(node.status, admission.options().IsSeat(target.index));
    if (!node.accepts_runs) return;
    if (!admission.Risks(target.index).empty()) {
      node.Refuse(core::ProblemOfRisks(admission, target.index));
      return;
    }
    CheckWrites(target, node);
    CheckReplicas(target, node);
  }

  void CheckWrites(const Target& target, Node& node) {
    const int version = target.engine.admission().server_info(target.index).major_version;
    const bool knows_shebang = version >= kFirstVersionWithShebang;
    core::Query query = {.script = knows_shebang ? &kDeclaredWriteScript : &kEmptyWriteScript,
                         .keys = {absl::StrCat(core::ToAbsl(core::kGuardKey), ":none")}};
    Ask(target, std::move(query), [&node](const core::QueryAnswer& answer) {
      if (RefusesAllWrites(answer)) node.Refuse(ProblemOfFailedQuery(answer));
    });
  }

  // Asks for the first verdict that a new client with the same settings would get (F13).
  void CheckReplicas(const Target& target, Node& node) {
    const core::Admission& admission = target.engine.admission();
    core::AdmissionOptions options = admission.options();
    options.is_read_only = false;
    core::ReplicaWatch watch(admission.node(target.index).handshake(), options);
    if (watch.mode() != WatchMode::kOn) return;
    watch.StartCheck(target.now);
    core::Query query = {.script = &core::kWatchScript,
                         .keys = {std::string(core::kGuardKey)},
                         .arguments = watch.ArgumentsOfPreview()};
    Ask(target, std::move(query), [&node, watch](const core::QueryAnswer& answer) mutable {
      if (answer.vote == Vote::kGranted) {
        watch.OnAnswer(ToCoreReply(answer.reply).root());
      } else {
        watch.OnError(ProblemOfFailedQuery(answer));
      }
      if (watch.state() == core::WatchState::kRefuses) node.Refuse(watch.Problem());
    });
  }

  void Ask(const Target& target, core::Query query,
           absl::AnyInvocable<void(const core::QueryAnswer&)> use) {
    ++pending_steps_;
    query.nodes = core::NodeSet().set(target.index);
    auto on_result = [this, self = shared_from_this(), index = target.index,
                      use = std::move(use)](const core::QueryResult& result) mutable {
      if (!result.nodes.empty()) use(result.nodes[index]);
      EndStep();
    };
    target.engine.Run(std::move(query), std::move(on_result), target.now);
  }

  void EndStep() {
    if (--pending_steps_ > 0) return;
    if (core::CompleteIfError(client().CheckOpen(), done_)) return;
    RunForecast forecast = {.obstacles = Obstacles()};
    for (Node& node : nodes_) forecast.nodes.push_back(std::move(node.status));
    done_(std::move(forecast));
  }

  // One group without a quorum explains enough.
  std::vector<NodeStatus> Obstacles() {
    const int quorum = core::QuorumSize(group_size_, client().options().tolerate_forgetful);
    for (int group = 0; group < client().group_count(); ++group) {
      std::vector<NodeStatus> refusing;
      for (int index = 0; index < group_size_; ++index) {
        const Node& node = NodeAt(group, index);
        if (!node.accepts_runs) refusing.push_back(node.status);
      }
      if (group_size_ - std::ssize(refusing) < quorum) return refusing;
    }
    return {};
  }

  const int group_size_;
  std::vector<Node> nodes_;  // One group after the other.
  int pending_steps_;        // The groups that are still to be visited, and the open queries.
  detail::AdminDone<RunForecast> done_;
};

core::Explanation ExplainObstacles(const std::vector<NodeStatus>& obstacles) {
  std::vector<std::string> reasons;
  core::Remedies remedies;
  for (const NodeStatus& node : obstacles) {
    reasons.push_back(node.node + ": " + core::WithoutRemedies(node.reason, node.remedies));
    core::AddRemedies(node.remedies, remedies);
  }
  return {"no locks are granted, so no job can start: " + absl::StrJoin(reasons, "; "), remedies};
}

}  // namespace

void ForecastRuns(const Client& client, detail::AdminDone<RunForecast> done) {
  detail::ClientState& state = detail::ClientAccess::StateOf(client);
  if (core::CompleteIfError(state.CheckOpen(), done)) return;
  state.AfterStartup([&state, done = std::move(done)](std::vector<NodeStatus> statuses) mutable {
    if (core::CompleteIfError(state.CheckOpen(), done)) return;
    std::make_shared<RunForecaster>(state, std::move(statuses), std::move(done))->Start();
  });
}

absl::StatusOr<RunForecast> ForecastRuns(const BlockingClient& client) {
  std::promise<absl::StatusOr<RunForecast>> promise;
  auto result = promise.get_future();
  ForecastRuns(detail::ClientAccess::Async(client),
               [promise = std::move(promise)](absl::StatusOr<RunForecast> forecast) mutable {
                 promise.set_value(std::move(forecast));
               });
  return result.get();
}

std::optional<core::Explanation> WhyRunsAreRefused(const RunForecast& forecast,
                                                   const std::vector<JobRecord>& jobs) {
  if (!forecast.obstacles.empty()) return ExplainObstacles(forecast.obstacles);
  for (const JobRecord& job : jobs) {
    const JobRecord::Time refused_up_to = job.forgotten_up_to.value_or(JobRecord::Time());
    if (refused_up_to <= job.read_at + kRefusalAfterPastLoss) continue;
    return core::Explanation{
        absl::StrCat("the servers refuse all runs that are due up to ",
                     core::FormatUtc(refused_up_to), ", because they may have lost their records"),
        {"The refusal ends by itself. If that time is far away, check the servers' clocks"}};
  }
  return std::nullopt;
}

}  // namespace holdfast::admin
