// What the nodes store about a job, as their answers to a sync. Their clocks show 25 s by default.
#ifndef HOLDFAST_TESTS_CORE_JOBS_NODE_ANSWERS_H_
#define HOLDFAST_TESTS_CORE_JOBS_NODE_ANSWERS_H_

#include "core/suite.h"
#include "jobs/core/job_nodes.h"
#include "jobs/core/refused_run.h"

namespace holdfast::core::node_answers {

inline JobTime At(std::int64_t ms) { return JobTime(milliseconds(ms)); }

struct Node {
  std::string entries = {};
  std::string record = {};
  std::string lock = {};
  std::string now = "25000";
  std::string refused_up_to = "0";
  bool down = false;
};
inline const Node kDown = {.down = true};

inline QueryResult Answers(const std::vector<Node>& nodes) {
  QueryResult result = {static_cast<int>(nodes.size() / 2 + 1)};
  for (const Node& node : nodes) {
    Reply reply;
    SetArray(reply, {node.lock, node.lock.empty() ? ":-2" : ":100", node.entries, node.record,
                     node.now, "pass", "1", node.refused_up_to});
    QueryAnswer& answer = result.nodes.emplace_back();
    answer.status.node = "a";
    answer.status.reason = "connection refused";
    if (!node.down) answer.reply = detail::ReplyAccess::Copy(reply.root());
  }
  return result;
}

inline JobState Merged(const std::vector<Node>& nodes) {
  JobState state;
  JobNodes(Answers(nodes)).MergeInto(state);
  return state;
}

inline ExplainedRefusal Explained(Failure::Kind kind, const Firing& run,
                                  const std::vector<Node>& nodes) {
  return ExplainRefusal(run, {.kind = kind}, JobNodes(Answers(nodes)), Merged(nodes));
}

}  // namespace holdfast::core::node_answers

#endif  // HOLDFAST_TESTS_CORE_JOBS_NODE_ANSWERS_H_
