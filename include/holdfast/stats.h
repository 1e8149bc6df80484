// Statistics of a client, as numbers and as text for Prometheus.
//
//   const absl::StatusOr<Stats> read = client->GetStats();
//   if (!read.ok()) return read.status();
//   const Stats& stats = *read;
//   std::cout << stats.acquired << " locks, 99 % of them within "
//             << stats.acquire.p99.count() / 1000 << " µs\n";
//   http_reply << PrometheusText(stats, R"(client="billing")");
//
// All numbers are from one moment. Counters, and the `count` and `sum` of latencies, start when the
// client is created, so the difference of two snapshots shows what happened between them. Quantiles
// cover all the time since then. Gauges show the present.
#ifndef HOLDFAST_STATS_H_
#define HOLDFAST_STATS_H_

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace holdfast {

// The durations of one operation. `max` and `sum` are exact. Quantiles have an error of at most 2 %
// (or 16 ns, if that is more), and durations above 73 minutes count as 73 minutes. All values are 0
// while `count` is 0.
struct LatencySummary {
  std::uint64_t count = 0;
  std::chrono::nanoseconds p50{};   // The median.
  std::chrono::nanoseconds p90{};   // 90 %.
  std::chrono::nanoseconds p99{};   // 99 %.
  std::chrono::nanoseconds p999{};  // 99.9 %.
  std::chrono::nanoseconds max{};
  std::chrono::nanoseconds sum{};  // `sum / count` is the mean.
};

// Durations in fixed buckets, which can be added over clients and subtracted over time.
struct DurationHistogram {
  // The upper bounds of the buckets in seconds, inclusive. One more bucket has longer durations.
  static constexpr std::array<double, 22> kBounds = {
      0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25,  0.5,   1,
      2.5,    5,     10,     30,    60,   120,   300,  600, 1'800, 3'600, 14'400};
  std::array<std::uint64_t, kBounds.size() + 1> buckets = {};  // Not cumulative.
  std::chrono::duration<double> sum{};
};

// The locks that have one result of `ClientOptions::metric_label`.
struct LabelStats {
  std::string label = {};
  // From each call of Acquire to its end, also if it timed out, failed or was cancelled.
  DurationHistogram wait = {};
  // From each grant to the call of Release, or to the loss. Detached locks are not included.
  DurationHistogram hold = {};
  // Locks that were held for over 80 % of their `max_hold`, including those that are still held.
  std::uint64_t near_max_hold = 0;
};

// One node, as this client sees it. `Client::Nodes` says why a node does not vote.
struct NodeStats {
  std::string node = {};   // As NodeStatus::node: host:port, or a seat's hash tag.
  bool connected = false;  // Gauge.
  bool voting = false;     // Gauge: the node is connected, and may grant locks.
  bool warning = false;    // Gauge: NodeStatus::warning is set, such as for an eviction policy.
  // Gauge: the rest of the node's quarantine. 0 if there is none, or if waiting does not end it.
  std::chrono::milliseconds votes_in{0};
  // The node's share of Stats::node_ups, node_downs and node_quarantines.
  std::uint64_t ups = 0;
  std::uint64_t downs = 0;
  std::uint64_t quarantines = 0;
};

struct Stats {
  // Acquiring locks. Each call with valid arguments is counted once when it ends: in `acquired`, in
  // one of `refused_*`, or in `cancelled`.
  std::uint64_t attempts = 0;           // Rounds to the nodes; a call may make several.
  std::uint64_t acquired = 0;           // Calls that got the lock.
  std::uint64_t refused_held = 0;       // Calls that failed with IsHeldByOther.
  std::uint64_t refused_undecided = 0;  // With IsUndecided: no decision in time.
  std::uint64_t refused_no_quorum = 0;  // With IsNoQuorum: too few nodes could be reached.
  std::uint64_t refused_other = 0;      // With IsMisconfigured, IsAlreadyRun or kPermissionDenied.
  std::uint64_t cancelled = 0;          // Calls that were cancelled.

  // How attempts got their fences. Only `finalised` and `finalise_failed` cost a second round trip.
  std::uint64_t final_in_one_round_trip = 0;  // A quorum agreed on the fence at once.
  std::uint64_t finalised = 0;                // The fence took a second round trip.
  std::uint64_t finalise_failed = 0;          // The second round trip failed, and the attempt, too.

  // Extensions and releases. Calls for a lock that the client already knows to be lost or released
  // are not counted.
  std::uint64_t extended = 0;        // Extensions that a quorum confirmed.
  std::uint64_t extend_failed = 0;   // Extensions that the nodes did not confirm.
  std::uint64_t auto_extended = 0;   // The automatic ones among `extended`.
  std::uint64_t lost = 0;            // Locks that ended before their holder released them.
  std::uint64_t released = 0;        // Confirmed by a quorum, or started by a destructor.
  std::uint64_t release_failed = 0;  // Releases that the nodes did not confirm.

  // Events of all nodes.
  std::uint64_t node_ups = 0;          // A node started to vote.
  std::uint64_t node_downs = 0;        // A node lost its connection, or got none at first.
  std::uint64_t node_quarantines = 0;  // A node was connected, but may not vote yet.

  // Gauges.
  std::uint64_t held = 0;     // Locks that are held.
  std::uint64_t waiting = 0;  // Calls of Acquire that are under way.

  // The time from a call to its success. Failed calls are not included.
  LatencySummary acquire = {};  // Includes the wait for other holders.
  LatencySummary extend = {};
  LatencySummary release = {};

  // Queues. Positions and lengths are those that the nodes last reported, so they may be old.
  // These callers have no place in a queue: callers that poll, and threads that wait for another
  // thread of a Mutex.
  // The place of a client that died may count until its turn comes.
  std::uint64_t queued = 0;  // Gauge: the calls among `waiting` that have a place in a queue.
  std::uint64_t queue_position = 0;  // Gauge: the largest position of such a call; 1 is next.
  std::uint64_t queue_length = 0;    // Gauge: the places of all clients in the longest such queue.
  LatencySummary queue_wait = {};    // As `acquire`, but only the calls that waited in a queue.

  // Repairs. When the client extends a lock that it has acquired, it also puts the lock on the
  // voting nodes that lack it, such as a server that was restarted.
  std::uint64_t repaired = 0;        // A node accepted a lock.
  std::uint64_t repair_refused = 0;  // Another key was in the way, or the lock was broken.
  // Gauge: the locks among `held` that would be lost if one more node stopped. With a single
  // server, these are all locks. An attached lock counts from its first extension.
  std::uint64_t held_without_spare = 0;

  // The calls among `refused_other` that failed with IsAlreadyRun. This is normal for jobs: another
  // host has run the job, or the job is paused.
  std::uint64_t already_run = 0;

  // Gauges of the quorum. Locks are granted while `nodes_voting` is at least `quorum`. On a cluster
  // with several groups, these are the numbers of the group with the fewest voting nodes.
  std::uint64_t nodes = 0;         // The nodes that can vote on a lock.
  std::uint64_t nodes_voting = 0;  // The nodes among them that vote now.
  std::uint64_t quorum = 0;        // The votes that a lock needs.

  // The nodes of all groups, in the order of `Client::Nodes`.
  std::vector<NodeStats> per_node = {};

  // Sorted by label. The first entry has the empty label, which is that of all locks by default.
  std::vector<LabelStats> per_label = {};
};

// The state of a candidate in a leader election.
struct LeaderStats {
  std::string name;         // The name of the leader's lock.
  bool leading = false;     // Gauge: whether this candidate leads now.
  std::uint64_t terms = 0;  // How often this candidate has become the leader.
};

// Returns `stats` in Prometheus' text exposition format, version 0.0.4 (serve it with the content
// type `text/plain; version=0.0.4`).
//
// Names: a counter is holdfast_NAME_total, with the name of its member. All `refused_…` counters
//   are one metric with the label `reason`, where `already_run` has a reason of its own and is not
//   part of "other". A gauge is holdfast_NAME. A latency is a summary in seconds,
//   holdfast_NAME_seconds, whose quantile 1 is the maximum. The series of `per_node` are
//   holdfast_node_NAME with the label `lock_node`; their counters are holdfast_node_events_total
//   with the label `node_event`. Those of `per_label` have the label `lock_label`, unless it is
//   empty: holdfast_wait_seconds, holdfast_hold_seconds and holdfast_near_max_hold_total.
// Labels: `labels` comes before the other labels of each sample: `client="billing",zone="a"`. The
//   text is copied unchanged, so the values must be quoted, with \, " and newlines escaped, and
//   there must be no comma at the end. Only bytes that are not valid UTF-8 are replaced, by \xNN.
std::string PrometheusText(const Stats& stats, std::string_view labels = {});

namespace detail {
std::string LeaderPrometheusText(const LeaderStats& stats, std::string_view labels);
}  // namespace detail

// The same for a candidate: the gauge holdfast_leader_leading and the counter
// holdfast_leader_terms_total, with the label `lock_name`.
template <class = void>  // A template, so that PrometheusText({}) means the function above.
std::string PrometheusText(const LeaderStats& stats, std::string_view labels = {}) {
  return detail::LeaderPrometheusText(stats, labels);
}

// Returns `texts` as one page, in which each metric has one header and one block of samples.
// Prometheus' format does not allow texts with common metrics to be simply concatenated.
//
//   absl::StatusOr<std::string> page =
//       JoinPrometheusTexts({PrometheusText(*billing.GetStats(), R"(client="billing")"),
//                            PrometheusText(*orders.GetStats(), R"(client="orders")"),
//                            PrometheusText(scheduler.GetStats()), own_metrics});
//
// A text may also come from another library, if it has the same format. Of several help texts for a
// metric, the first is kept. Other comments are dropped.
// Errors: kInvalidArgument if a series occurs twice (give each client its own `labels`), if a
//   metric has two types, or if a sample is malformed, as it is with unquoted or repeated labels.
absl::StatusOr<std::string> JoinPrometheusTexts(const std::vector<std::string>& texts);

}  // namespace holdfast

#endif  // HOLDFAST_STATS_H_
