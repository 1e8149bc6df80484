// The base class of administrative operations, such as listing or breaking locks.
//
// An operation consists of several queries. A query (core::Query) is one script that runs on the
// nodes of one group. A client has only group 0, except on a Redis Cluster, where the locks may be
// divided among several groups of nodes. An operation runs on the client's strand, and its pending
// queries keep it alive.
#ifndef HOLDFAST_LOCK_ADMIN_OPERATION_H_
#define HOLDFAST_LOCK_ADMIN_OPERATION_H_

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "lock/client_state.h"
#include "lock/core/query.h"

namespace holdfast::admin {

class Operation : public std::enable_shared_from_this<Operation> {
 public:
  explicit Operation(detail::ClientState& client) : client_(client) {}
  virtual ~Operation() = default;

  // Thread-safe. Queues `call(engine, now)` for the strand, with the engine of `group`.
  template <class Call>
  void Post(int group, Call call) {
    client_.RunStep(group,
                    [self = shared_from_this(), call = std::move(call)](
                        core::Engine& engine, core::TimePoint now) mutable { call(engine, now); });
  }

  // Thread-safe. Runs the query on the nodes of `group`. A node that has failed an earlier query of
  // this operation is not asked again, so that a hung node costs only one timeout.
  void Send(int group, core::Query query, core::QueryDone done);

  // Returns the nodes that have failed or do not vote, in all groups that were asked.
  std::vector<NodeVote> MissingNodes() const;
  // Returns an error if, in some group, fewer nodes than a quorum have answered all queries. The
  // message begins with `subject`.
  // Without a `summary`, the error speaks of a failed read.
  absl::Status CheckQuorumAnswered(std::string_view subject, std::string_view summary = {}) const;

 protected:
  // The names that one SCAN has found on one node, without their key prefix.
  struct NamePage {
    int group = 0;
    int node = 0;
    std::vector<std::string> names = {};
  };

  // What a scan looks for.
  enum class Scanned { kLocks, kJobs };

  // Reads the next page of the locks or jobs whose names match `pattern`, including evicted ones.
  // Every node is scanned, so the same name is reported several times. The first node of a group is
  // scanned first, and usually has nearly all names. The other nodes can then be scanned in
  // parallel.
  void ScanNext(Scanned scanned, const std::string& pattern,
                absl::AnyInvocable<void(NamePage)> done);
  // Whether ScanNext() may be called: some node has further pages, and is not being asked for one.
  bool can_scan() const { return !scans_.empty(); }

  // Returns a node's name, for messages. A query of this operation must have run on its group.
  const std::string& NodeName(int group, int node) const {
    return groups_.at(group).votes[node].node;
  }
  detail::ClientState& client() const { return client_; }
  const std::string& key_prefix() const { return client_.options().key_prefix; }

 private:
  // The SCAN cursor that starts a scan. The server returns it again with the last page.
  static constexpr char kInitialCursor[] = "0";

  // What the queries so far have shown about the nodes of one group.
  struct GroupStatus {
    int quorum = 0;
    core::NodeSet failed_nodes;
    // One element for each node. The vote is kGranted if the node answers and may vote.
    std::vector<NodeVote> votes;
  };

  // The position of an unfinished scan of one node.
  struct Scan {
    int group;
    int node;
    std::string cursor;
  };

  void RecordAnswers(int group_index, const core::QueryResult& result);

  detail::ClientState& client_;
  std::map<int, GroupStatus> groups_;
  // The scans whose next page can be requested.
  std::deque<Scan> scans_ = {{.group = 0, .node = 0, .cursor = kInitialCursor}};
};

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_OPERATION_H_
