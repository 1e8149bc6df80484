// Statistics of a client, as numbers and as text for Prometheus.
//
//   const absl::StatusOr<Stats> read = client->GetStats();
//   if (!read.ok()) return read.status();
//   const Stats& stats = *read;
//   std::cout << stats.acquired << " locks, 99 % of them within "
//             << stats.acquire.p99.count() / 1000 << " µs\n";
//   http_reply << PrometheusText(stats, R"(client="billing")");
//
// The manual lists the metrics (docs/reference/monitoring.md, Client metrics).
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

// The count and the quantiles of the durations of one kind of operation. `max` and `sum` are exact.
// Quantiles have an error of at most 2 % (or 16 ns, if that is more), and count a duration above 73
// minutes as 73 minutes. All values are 0 while `count` is 0.
struct LatencySummary {
  // The number of operations that were measured.
  std::uint64_t count = 0;

  // The median duration.
  std::chrono::nanoseconds p50{};

  // The duration within which 90 % of the operations finished.
  std::chrono::nanoseconds p90{};

  // The duration within which 99 % of the operations finished.
  std::chrono::nanoseconds p99{};

  // The duration within which 99.9 % of the operations finished.
  std::chrono::nanoseconds p999{};

  // The longest duration that was measured.
  std::chrono::nanoseconds max{};

  // The total of all durations. `sum / count` is the mean.
  std::chrono::nanoseconds sum{};
};

// A histogram of durations. Its buckets are fixed, so you can add the histograms of several
// clients, or subtract an earlier snapshot from a later one.
struct DurationHistogram {
  // The inclusive upper bound of each bucket, in seconds. One further bucket counts the durations
  // above the last bound.
  static constexpr std::array<double, 22> kBounds = {
      0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25,  0.5,   1,
      2.5,    5,     10,     30,    60,   120,   300,  600, 1'800, 3'600, 14'400};

  // The number of durations in each bucket of kBounds. The counts are not cumulative, so each
  // duration is in exactly one bucket.
  std::array<std::uint64_t, kBounds.size() + 1> buckets = {};

  // The total of all durations, in seconds.
  std::chrono::duration<double> sum{};
};

// The wait and hold times of all locks to which `ClientOptions::metric_label` gives the same label.
struct LabelStats {
  // The label that `ClientOptions::metric_label` returned for these locks. It is empty by default.
  std::string label = {};

  // How long the calls of Acquire took, including those that timed out, failed or were cancelled.
  DurationHistogram wait = {};

  // How long the locks were held, from the grant until the call of Release or the loss. Detached
  // locks are not included.
  DurationHistogram hold = {};

  // The number of locks that were held for over 80 % of their `max_hold`, including those that are
  // still held.
  std::uint64_t near_max_hold = 0;
};

// The state and the counters of one server, as this client sees it. If the server grants no locks,
// `Client::Nodes` says why.
struct NodeStats {
  // The server's name, as in `NodeStatus::node`. It is host:port, or a hash tag on a cluster.
  std::string node = {};

  // Whether the client is connected to the server now.
  bool connected = false;

  // Whether the server is connected, and may grant locks now.
  bool voting = false;

  // Whether `NodeStatus::warning` reports a problem with the server now, such as an eviction
  // policy.
  bool warning = false;

  // The time until the server's quarantine ends, and it grants locks again. It is 0 if the server
  // is not in quarantine, or if waiting alone will not end the quarantine.
  std::chrono::milliseconds votes_in{0};

  // How often this server has started to grant locks. `Stats::node_ups` is the total.
  std::uint64_t ups = 0;

  // How often the connection to this server was lost, or could not be made at the start.
  // `Stats::node_downs` is the total.
  std::uint64_t downs = 0;

  // How often this server was found in quarantine, and so could not grant locks yet.
  // `Stats::node_quarantines` is the total.
  std::uint64_t quarantines = 0;
};

// A snapshot of a client's counters, gauges and latencies, as `Client::GetStats` returns it. All
// numbers are from the same moment. Gauges show the present state. Counters and latencies cover the
// whole time since the client was created. To see what happened between two snapshots, subtract
// their counters, or the `count` and `sum` of their latencies.
//
// Each call of Acquire with valid arguments is counted once when it ends: in `acquired`, in
// `cancelled`, or in one of the `refused_*` counters. An extension or release is not counted if the
// client already knows that the lock is lost or released.
struct Stats {
  // The number of attempts to acquire a lock. One call of Acquire may make several.
  std::uint64_t attempts = 0;

  // The number of Acquire calls that got their lock.
  std::uint64_t acquired = 0;

  // The number of Acquire calls that failed because the lock was busy (IsHeldByOther).
  std::uint64_t refused_held = 0;

  // The number of Acquire calls whose time ran out before enough servers had replied (IsUndecided).
  std::uint64_t refused_undecided = 0;

  // The number of Acquire calls that failed because too few servers were available (IsNoQuorum).
  std::uint64_t refused_no_quorum = 0;

  // The number of Acquire calls that failed with IsMisconfigured, IsAlreadyRun or
  // kPermissionDenied.
  std::uint64_t refused_other = 0;

  // The number of Acquire calls that were cancelled.
  std::uint64_t cancelled = 0;

  // The number of attempts that got their fencing token in one round trip, because a majority of
  // the servers agreed on it at once.
  std::uint64_t final_in_one_round_trip = 0;

  // The number of attempts that got their fencing token only after a second round trip.
  std::uint64_t finalised = 0;

  // The number of attempts that failed in the second round trip for their fencing token.
  std::uint64_t finalise_failed = 0;

  // The number of successful extensions of locks, including the automatic extensions.
  std::uint64_t extended = 0;

  // The number of extensions that the servers did not confirm.
  std::uint64_t extend_failed = 0;

  // The number of successful extensions that the client made automatically.
  std::uint64_t auto_extended = 0;

  // The number of locks that were lost before their holder released them.
  std::uint64_t lost = 0;

  // The number of locks that were released. A release counts when the servers confirm it, or as
  // soon as it starts if a destructor makes it.
  std::uint64_t released = 0;

  // The number of releases that the servers did not confirm.
  std::uint64_t release_failed = 0;

  // How often any server has started to grant locks.
  std::uint64_t node_ups = 0;

  // How often the connection to any server was lost, or could not be made at the start.
  std::uint64_t node_downs = 0;

  // How often any server was found in quarantine, which means that it was connected but could not
  // grant locks yet.
  std::uint64_t node_quarantines = 0;

  // The number of locks that this client holds now (a gauge).
  std::uint64_t held = 0;

  // The number of Acquire calls that are in progress now (a gauge).
  std::uint64_t waiting = 0;

  // The durations of successful Acquire calls, including their wait for other holders.
  LatencySummary acquire = {};

  // The durations of successful extensions. Failed extensions are not included.
  LatencySummary extend = {};

  // The durations of successful releases. Failed releases are not included.
  LatencySummary release = {};

  // The number of this client's calls that wait in a lock's queue now (a gauge). They are part of
  // `waiting`. Callers that poll are in no queue, nor are threads that wait for another thread of
  // the same Mutex.
  std::uint64_t queued = 0;

  // The highest queue position among this client's waiting calls, where 1 is next (a gauge). It is
  // what the servers last reported, so it may be out of date. A waiter that has died may be counted
  // until its turn comes.
  std::uint64_t queue_position = 0;

  // The length of the longest queue in which this client waits, counting the callers of all clients
  // (a gauge). Like `queue_position`, it may be out of date, and may include dead waiters.
  std::uint64_t queue_length = 0;

  // The durations of the successful Acquire calls that waited in a queue.
  LatencySummary queue_wait = {};

  // How often a held lock was written back to a server that lacked it, for example after a restart.
  // The client makes such a repair when it extends a lock that it has acquired itself, on each
  // server that grants locks.
  std::uint64_t repaired = 0;

  // How often a server refused to take back a held lock that it lacked, because another key was in
  // the way or the lock had been broken.
  std::uint64_t repair_refused = 0;

  // The number of held locks that would be lost if one more server stopped (a gauge). With a single
  // server, that is true of all locks. A lock from Attach counts from its first extension.
  std::uint64_t held_without_spare = 0;

  // The number of Acquire calls that failed with IsAlreadyRun, which are also in `refused_other`.
  // This is normal for jobs, and means that another host has run the job, or that it is paused.
  std::uint64_t already_run = 0;

  // The number of servers on which each lock is stored, whether or not they are up (a gauge). On a
  // cluster, it is the number of seats in a group (see NodeStatus).
  std::uint64_t nodes = 0;

  // The number of servers that grant locks now (a gauge). Locks can be acquired while it is at
  // least `quorum`. On a cluster with several groups, it is the lowest number of any group, and
  // `nodes` and `quorum` describe that group too.
  std::uint64_t nodes_voting = 0;

  // The number of servers that must grant a lock before a client holds it (a gauge).
  std::uint64_t quorum = 0;

  // The statistics of each server, in the order of `Client::Nodes`. On a cluster, the list has the
  // seats of all groups.
  std::vector<NodeStats> per_node = {};

  // The wait and hold times for each label of `ClientOptions::metric_label`, sorted by label. The
  // first entry has the empty label, which all locks have by default.
  std::vector<LabelStats> per_label = {};
};

// The state of a candidate in a leader election.
struct LeaderStats {
  // The name of the lock that the leader holds.
  std::string name;

  // Whether this candidate is the leader now (a gauge).
  bool leading = false;

  // How often this candidate has become the leader.
  std::uint64_t terms = 0;
};

// Formats a client's statistics as text for Prometheus. The text has version 0.0.4 of the
// exposition format, so serve it with the content type `text/plain; version=0.0.4`.
//
// Names: each metric is named after its member of Stats.
//   - A counter is holdfast_NAME_total, and a gauge is holdfast_NAME.
//   - All `refused_…` counters form one metric with the label `reason`. There, `already_run` is a
//     reason of its own, and is not part of "other".
//   - A latency is the summary holdfast_NAME_seconds, whose quantile 1 is the maximum.
//   - The gauges of `per_node` are holdfast_node_NAME, with the label `lock_node`. Its counters
//     form holdfast_node_events_total, which also has the label `node_event`.
//   - `per_label` gives holdfast_wait_seconds, holdfast_hold_seconds and
//     holdfast_near_max_hold_total. They have the label `lock_label`, unless it is empty.
//
// Labels: `labels`, such as `client="billing",zone="a"`, is put before the other labels of each
//   sample. It is copied unchanged, so quote the values, escape any backslashes, quotes and
//   newlines in them, and put no comma at the end. Only bytes that are not valid UTF-8 are
//   replaced, by \xNN.
std::string PrometheusText(const Stats& stats, std::string_view labels = {});

namespace detail {
std::string LeaderPrometheusText(const LeaderStats& stats, std::string_view labels);
}  // namespace detail

// Formats the state of a candidate in a leader election as text for Prometheus. The text has the
// gauge holdfast_leader_leading and the counter holdfast_leader_terms_total, with the label
// `lock_name`. `labels` is added to each sample, as in the overload for Stats. This function is a
// template only so that `PrometheusText({})` selects that other overload.
template <class = void>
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
