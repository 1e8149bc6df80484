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

#include "holdfast/detail/abseil.h"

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

  // How long the locks were held, from their acquisition until Release was called or they were
  // lost. Locks that were passed on with `Lock::Detach` are not included.
  DurationHistogram hold = {};

  // The number of locks that came close to their time limit, by being held for over 80 % of
  // `AcquireOptions::max_hold`. It includes locks that are still held.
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

  // The time until the server grants locks again, if it is waiting for locks that it may have lost
  // to expire (a quarantine). It is 0 if the server is not in quarantine, or if waiting alone will
  // not help.
  std::chrono::milliseconds votes_in{0};

  // How often this server has started to grant locks. `Stats::node_ups` is the total for all
  // servers.
  std::uint64_t ups = 0;

  // How often the connection to this server was lost, or could not be made at the start.
  // `Stats::node_downs` is the total for all servers.
  std::uint64_t downs = 0;

  // How often this server was connected but could not grant locks yet, because it might have lost
  // some, for example in a restart (a quarantine). `Stats::node_quarantines` is the total for all
  // servers.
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

  // The number of Acquire calls that failed because too few servers were available (IsNoQuorum), or
  // because the servers refused the run of a job for good (IsRunRefused).
  std::uint64_t refused_no_quorum = 0;

  // The number of Acquire calls that failed because the client's configuration does not fit the
  // servers (IsMisconfigured), a job had already run or was paused (IsAlreadyRun), or the servers
  // refused the credentials or a command.
  std::uint64_t refused_other = 0;

  // The number of Acquire calls that were cancelled.
  std::uint64_t cancelled = 0;

  // The number of attempts to acquire a lock that needed only one round trip, because the servers
  // that granted the lock all proposed the same fencing token.
  std::uint64_t final_in_one_round_trip = 0;

  // The number of attempts to acquire a lock in which the servers proposed different fencing
  // tokens, and a second round trip succeeded in storing the highest token on them.
  std::uint64_t finalised = 0;

  // The number of attempts to acquire a lock that failed because the servers proposed different
  // fencing tokens, and the second round trip, which stores the highest token on them, did not
  // succeed.
  std::uint64_t finalise_failed = 0;

  // The number of successful extensions of locks, including the automatic extensions.
  std::uint64_t extended = 0;

  // The number of extensions that the servers did not confirm.
  std::uint64_t extend_failed = 0;

  // The number of successful extensions that the client made automatically.
  std::uint64_t auto_extended = 0;

  // The number of locks that were lost before their holder released them.
  std::uint64_t lost = 0;

  // The number of locks that were released. A release counts when the servers confirm it, even if
  // it runs in the background, as that of the Lock's destructor does.
  std::uint64_t released = 0;

  // The number of releases that the servers did not confirm.
  std::uint64_t release_failed = 0;

  // How often any server has started to grant locks.
  std::uint64_t node_ups = 0;

  // How often the connection to any server was lost, or could not be made at the start.
  std::uint64_t node_downs = 0;

  // How often any server was connected but could not grant locks yet, because it might have lost
  // some, for example in a restart (a quarantine).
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

  // The number of this client's calls that wait in a lock's queue now (a gauge). These calls are
  // also counted in `waiting`. Calls that poll for a lock are not counted here, nor are threads
  // that wait for another thread of this process to unlock the same Mutex.
  std::uint64_t queued = 0;

  // The queue position of this client's call that is furthest from getting its lock, where 1 means
  // next in line (a gauge). It is what the servers last reported, so it may be out of date, and may
  // count callers ahead that have died.
  std::uint64_t queue_position = 0;

  // The length of the longest queue in which this client waits, counting the callers of all clients
  // (a gauge). Like `queue_position`, it may be out of date, and may include dead waiters.
  std::uint64_t queue_length = 0;

  // The durations of the successful Acquire calls that waited in a queue.
  LatencySummary queue_wait = {};

  // How often a held lock was written back to a server that lacked it, for example after a restart.
  // The client does this when it extends a lock that it has acquired itself, provided that the
  // server is granting locks again.
  std::uint64_t repaired = 0;

  // How often the client tried to write a held lock back to a server that lacked it, and the server
  // refused. Either another key had the lock's name there, or the lock had been removed by force
  // (`Client::Break`).
  std::uint64_t repair_refused = 0;

  // The number of held locks that would be lost if one more server stopped (a gauge). With a single
  // server, that is true of all locks.
  std::uint64_t held_without_spare = 0;

  // The number of Acquire calls for a scheduled job that were refused because another host had
  // already started that run, or the job was paused (IsAlreadyRun). This is normal for jobs. These
  // calls are also counted in `refused_other`.
  std::uint64_t already_run = 0;

  // The number of servers on which each lock is stored, whether or not they are up (a gauge). On a
  // single cluster, it is the number of hash slots in which each lock is stored
  // (`ClientOptions::seats`).
  std::uint64_t nodes = 0;

  // The number of servers that grant locks now (a gauge). Locks can be acquired while it is at
  // least `quorum`. On a cluster, it counts the hash slots that store locks. If
  // `ClientOptions::groups` spreads the locks over several sets of slots, this field, `nodes` and
  // `quorum` describe the set in which the fewest slots grant locks.
  std::uint64_t nodes_voting = 0;

  // The number of servers that must grant a lock before a client holds it (a gauge).
  std::uint64_t quorum = 0;

  // The statistics of each server, in the order of `Client::Nodes`. On a single cluster, there is
  // one entry for each hash slot that stores locks.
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
//   - All `refused_…` counters form one metric with the label `reason`. In that metric,
//     `already_run` is a separate reason, and is not included in the reason "other".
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
// `lock_name`. `labels`, such as `zone="a"`, is added to each sample. (This function is a template
// only so that `PrometheusText({})` selects the overload for Stats.)
template <class = void>
std::string PrometheusText(const LeaderStats& stats, std::string_view labels = {}) {
  return detail::LeaderPrometheusText(stats, labels);
}

// Merges several texts in Prometheus' format into one page for a /metrics endpoint. You cannot
// simply concatenate texts that have metrics in common, because each metric must have one header
// and one block of samples.
//
//   absl::StatusOr<std::string> page =
//       JoinPrometheusTexts({PrometheusText(*billing.GetStats(), R"(client="billing")"),
//                            PrometheusText(*orders.GetStats(), R"(client="orders")"),
//                            PrometheusText(scheduler.GetStats()), own_metrics});
//
// A text may also come from another library, if it has the same format. If a metric has several
// HELP lines, the first is kept. Comments other than HELP and TYPE are dropped.
// Errors: kInvalidArgument if a series occurs twice (give each client its own `labels`), if a
//   metric has two types, or if a sample is malformed, for example by an unquoted or repeated
//   label.
absl::StatusOr<std::string> JoinPrometheusTexts(const std::vector<std::string>& texts);

}  // namespace holdfast

#endif  // HOLDFAST_STATS_H_
