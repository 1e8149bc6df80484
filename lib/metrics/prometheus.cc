// Writes Stats in the text format of Prometheus. scripts/reference.py reads the names, the labels
// and the help texts from this file.
#include "metrics/prometheus.h"

#include <algorithm>
#include <charconv>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/text.h"
#include "holdfast/stats.h"

namespace holdfast {
namespace {

using core::MetricWriter;
using std::chrono::nanoseconds;

// printf() is not used, because it would write the decimal point of the program's locale.
std::string Seconds(std::chrono::duration<double> duration) {
  char digits[64];
  const auto end =
      std::to_chars(digits, digits + sizeof digits, duration.count(), std::chars_format::fixed).ptr;
  return {digits, end};
}

void WriteSummary(MetricWriter& writer, std::string_view name, std::string_view help,
                  const LatencySummary& latency) {
  writer.Metric(name, "summary", help);
  // Without any durations the quantiles are NaN, as in Prometheus' own libraries.
  const auto quantile = [&](std::string_view label, nanoseconds value) {
    writer.Sample("", label, latency.count == 0 ? "NaN" : Seconds(value));
  };
  quantile("quantile=\"0.5\"", latency.p50);
  quantile("quantile=\"0.9\"", latency.p90);
  quantile("quantile=\"0.99\"", latency.p99);
  quantile("quantile=\"0.999\"", latency.p999);
  quantile("quantile=\"1\"", latency.max);
  writer.Sample("_sum", "", Seconds(latency.sum));
  writer.Sample("_count", "", latency.count);
}

void WriteAcquisitions(MetricWriter& writer, const Stats& stats) {
  writer.Counter("attempts_total", "Attempts to acquire a lock. One call may make several.",
                 stats.attempts);
  writer.Counter("acquired_total", "Calls that acquired the lock.", stats.acquired);
  writer.Metric("refused_total", "counter", "Calls that failed to acquire the lock.");
  writer.Sample("", "reason=\"held\"", stats.refused_held);
  writer.Sample("", "reason=\"undecided\"", stats.refused_undecided);
  writer.Sample("", "reason=\"no_quorum\"", stats.refused_no_quorum);
  writer.Sample("", "reason=\"already_run\"", stats.already_run);
  writer.Sample("", "reason=\"other\"",
                stats.refused_other - std::min(stats.already_run, stats.refused_other));
  writer.Counter("cancelled_total", "Calls to acquire a lock that were cancelled.",
                 stats.cancelled);
}

void WriteTokens(MetricWriter& writer, const Stats& stats) {
  writer.Counter("final_in_one_round_trip_total",
                 "Attempts that got their fencing token in one round trip.",
                 stats.final_in_one_round_trip);
  writer.Counter("finalised_total",
                 "Attempts that needed a second round trip for their fencing token.",
                 stats.finalised);
  writer.Counter("finalise_failed_total",
                 "Attempts that failed in the second round trip for their fencing token.",
                 stats.finalise_failed);
}

void WriteLeases(MetricWriter& writer, const Stats& stats) {
  writer.Counter("extended_total", "Successful extensions of locks.", stats.extended);
  writer.Counter("extend_failed_total", "Failed extensions of locks.", stats.extend_failed);
  writer.Counter("auto_extended_total", "Successful extensions that the client made automatically.",
                 stats.auto_extended);
  writer.Counter("lost_total", "Locks that were lost before their holder released them.",
                 stats.lost);
  writer.Counter("released_total", "Locks that were released.", stats.released);
  writer.Counter("release_failed_total", "Releases that the servers did not confirm.",
                 stats.release_failed);
}

void WriteNodes(MetricWriter& writer, const Stats& stats) {
  writer.Counter("node_ups_total", "Times that a server began to grant locks.", stats.node_ups);
  writer.Counter("node_downs_total",
                 "Times that a server lost its connection, or was unreachable at the start.",
                 stats.node_downs);
  writer.Counter("node_quarantines_total",
                 "Times that a server was connected, but not yet allowed to grant locks.",
                 stats.node_quarantines);
}

void WriteQueues(MetricWriter& writer, const Stats& stats) {
  writer.Gauge("queued", "Calls of this client that are waiting in a lock's queue.", stats.queued);
  writer.Gauge("queue_position",
               "The highest queue position among this client's calls. Position 1 is next.",
               stats.queue_position);
  writer.Gauge("queue_length", "The length of the longest queue in which this client waits.",
               stats.queue_length);
  WriteSummary(writer, "queue_wait_seconds",
               "The duration of successful calls that waited in a queue.", stats.queue_wait);
}

void WriteRepairs(MetricWriter& writer, const Stats& stats) {
  writer.Counter("repaired_total", "Times that a held lock was copied to a server that lacked it.",
                 stats.repaired);
  writer.Counter("repair_refused_total", "Times that a server refused the copy of a held lock.",
                 stats.repair_refused);
  writer.Gauge("held_without_spare", "Held locks that would be lost if one more server stopped.",
               stats.held_without_spare);
}

void WriteQuorum(MetricWriter& writer, const Stats& stats) {
  writer.Gauge("nodes", "Servers that take part in granting a lock.", stats.nodes);
  writer.Gauge("nodes_voting",
               "Servers that grant locks now. On a cluster, the minimum over all groups.",
               stats.nodes_voting);
  writer.Gauge("quorum", "How many servers must grant a lock.", stats.quorum);
}

// The labels `node` and `name` are avoided, because scrapers and callers often set them.
void WriteEachNode(MetricWriter& writer, const std::vector<NodeStats>& nodes) {
  if (nodes.empty()) return;
  const auto label = [](const NodeStats& node) {
    return core::MetricLabel("lock_node", node.node);
  };
  const auto flag = [&](std::string_view name, std::string_view help, bool NodeStats::* value) {
    writer.Metric(name, "gauge", help);
    for (const NodeStats& node : nodes) writer.Sample("", label(node), node.*value ? "1" : "0");
  };
  flag("node_connected", "1 if the client is connected to the server.", &NodeStats::connected);
  flag("node_voting", "1 if the server grants locks now.", &NodeStats::voting);
  flag("node_warning", "1 if the server has a setting that can lose locks.", &NodeStats::warning);
  writer.Metric("node_votes_in_seconds", "gauge", "The time until the server's quarantine ends.");
  for (const NodeStats& node : nodes) writer.Sample("", label(node), Seconds(node.votes_in));
  writer.Metric("node_events_total", "counter", "Changes of the server's state, by the new state.");
  for (const NodeStats& node : nodes) {
    writer.Sample("", label(node) + R"(,node_event="up")", node.ups);
    writer.Sample("", label(node) + R"(,node_event="down")", node.downs);
    writer.Sample("", label(node) + R"(,node_event="quarantine")", node.quarantines);
  }
}

void WriteBuckets(MetricWriter& writer, const std::string& label, const DurationHistogram& times) {
  const auto& bounds = DurationHistogram::kBounds;
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < times.buckets.size(); ++i) {
    count += times.buckets[i];
    const std::string bound =
        i < bounds.size() ? Seconds(std::chrono::duration<double>(bounds[i])) : "+Inf";
    writer.Sample("_bucket", label + (label.empty() ? "" : ",") + "le=\"" + bound + "\"", count);
  }
  writer.Sample("_sum", label, Seconds(times.sum));
  writer.Sample("_count", label, count);
}

void WriteEachLabel(MetricWriter& writer, const std::vector<LabelStats>& all) {
  if (all.empty()) return;
  const auto label = [](const LabelStats& locks) {
    return locks.label.empty() ? "" : core::MetricLabel("lock_label", locks.label);
  };
  writer.Metric(
      "wait_seconds", "histogram",
      "The duration of all calls to acquire a lock, including failed and cancelled ones.");
  for (const LabelStats& locks : all) WriteBuckets(writer, label(locks), locks.wait);
  writer.Metric("hold_seconds", "histogram",
                "How long locks were held, recorded at their release or loss.");
  for (const LabelStats& locks : all) WriteBuckets(writer, label(locks), locks.hold);
  writer.Metric("near_max_hold_total", "counter",
                "Locks that have passed 80 % of their max_hold, including those still held.");
  for (const LabelStats& locks : all) writer.Sample("", label(locks), locks.near_max_hold);
}

}  // namespace

std::string core::MetricLabel(std::string_view name, std::string_view value) {
  const std::string escaped = absl::StrReplaceAll(
      ToAbsl(value), {{R"(\x)", R"(\\x5cx)"}, {"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}});
  return absl::StrCat(ToAbsl(name), "=\"", ValidUtf8(escaped, R"(\\x)"), "\"");
}

std::string detail::LeaderPrometheusText(const LeaderStats& stats, std::string_view labels) {
  MetricWriter writer(labels);
  const std::string name = core::MetricLabel("lock_name", stats.name);
  writer.Metric("leader_leading", "gauge", "1 if this candidate is the leader.");
  writer.Sample("", name, stats.leading ? "1" : "0");
  writer.Metric("leader_terms_total", "counter", "Times that this candidate became the leader.");
  writer.Sample("", name, stats.terms);
  return writer.Take();
}

std::string PrometheusText(const Stats& stats, std::string_view labels) {
  MetricWriter writer(labels);
  WriteAcquisitions(writer, stats);
  WriteTokens(writer, stats);
  WriteLeases(writer, stats);
  WriteNodes(writer, stats);
  writer.Gauge("held", "Locks that this client holds now.", stats.held);
  writer.Gauge("waiting", "Calls to acquire a lock that are in progress.", stats.waiting);
  WriteSummary(writer, "acquire_seconds",
               "The duration of successful calls to acquire a lock, including the wait.",
               stats.acquire);
  WriteSummary(writer, "extend_seconds", "The duration of successful extensions.", stats.extend);
  WriteSummary(writer, "release_seconds", "The duration of successful releases.", stats.release);
  WriteQueues(writer, stats);
  WriteRepairs(writer, stats);
  WriteQuorum(writer, stats);
  WriteEachNode(writer, stats.per_node);
  WriteEachLabel(writer, stats.per_label);
  return writer.Take();
}

}  // namespace holdfast
