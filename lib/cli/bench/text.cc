#include "cli/bench/text.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "base/time.h"

namespace holdfast::cli {
namespace {

std::string CauseInWords(const std::string& cause) {
  return absl::StrReplaceAll(cause, {{"_", " "}});
}

std::string OutageLength(const Gap& outage) {
  return (outage.unfinished ? "at least " : "") + InMs(outage.length);
}

const Gap& LongestOutage(const LoadResult& result) {
  return *std::ranges::max_element(result.outages, {}, &Gap::length);
}

std::string OutageWarning(const BenchRun& run) {
  const LoadResult& result = run.result;
  if (result.outages.empty()) return "";
  const Gap& longest = LongestOutage(result);
  std::string text = absl::StrCat("no lock was granted for ", OutageLength(longest), ", starting ",
                                  core::FormatDuration(longest.start), " into the run");
  if (!longest.causes.empty()) {
    absl::StrAppend(&text, " (", CauseInWords(absl::StrJoin(longest.causes, ", then ")), ")");
  }
  text += ".";
  if (result.outages.size() > 1) {
    Gap total = {.unfinished = result.outages.back().unfinished};
    for (const Gap& outage : result.outages) total.length += outage.length;
    absl::StrAppend(&text, " That was the longest of ", result.outages.size(),
                    " outages, which together lasted ", OutageLength(total), ".");
  }
  if (result.outages.back().unfinished) text += " The run ended before locks were granted again.";
  if (run.plan.in_bursts) text += " An outage may have begun earlier, during a pause.";
  return text;
}

std::string ErrorsWarning(const LoadResult& result) {
  std::vector<std::string> counts;
  for (const auto& [cause, count] : result.errors_by_cause) {
    counts.push_back(absl::StrCat(CauseInWords(cause), " ", Grouped(static_cast<double>(count))));
  }
  return counts.empty() ? "" : absl::StrCat("errors by cause: ", absl::StrJoin(counts, ", "), ".");
}

std::string WhyUnreachable(const BenchRun& run) {
  constexpr double kSaturated = 0.8;
  constexpr std::uint64_t kCallsPerRareWait = 4;
  const LoadPlan& plan = run.plan;
  if (plan.rate > plan.MostPerSecond()) {
    return absl::StrCat("with ", CountOf(plan.MostHolders(), "holder"), " at a time, a --hold of ",
                        core::FormatDuration(plan.hold), " allows at most ",
                        RateText(plan.MostPerSecond()), " cycles per second");
  }
  if (run.server_cpu && *run.server_cpu >= kSaturated * run.result.took) {
    return absl::StrCat("a server used ", 100 * *run.server_cpu / run.result.took, " % of a CPU");
  }
  // With random arrivals, clients also meet by chance. Each handover is a call that had to wait.
  const bool have_often_met =
      kCallsPerRareWait * run.result.hand_over.count() > run.result.acquired;
  if (plan.IsContended() || have_often_met) return "the clients had to wait for each other";
  const auto cycle =
      run.result.median_call + plan.hold + run.result.release.Quantile(kBenchMedian.share);
  return absl::StrCat("a client makes one call at a time, and a cycle took ", InMs(cycle),
                      " (median)");
}

std::string RateWarning(const BenchRun& run) {
  const std::string missed =
      absl::StrCat("did not reach --rate ", RateText(run.plan.rate), ", because ");
  switch (run.result.pace) {
    case Pace::kNoRate:
    case Pace::kReached:
      break;
    case Pace::kInterrupted:
      return absl::StrCat(missed, "calls were held up for ", WaitText(run.result, kBenchMax), ".");
    case Pace::kUnreachable:
      if (run.result.counts_from_due_time) {
        return absl::StrCat(missed, WhyUnreachable(run),
                            ". Its waits include the growing delay with which its calls started.");
      }
      return absl::StrCat(missed, WhyUnreachable(run),
                          ". Its waits count from each call, not from when the call was due.");
  }
  return "";
}

// The first wait of each client is short because the queue is still filling, and its last one
// because the run ends. In a short run, they decide the median.
std::string ShortRunWarning(const BenchRun& run) {
  constexpr int kLeastRounds = 3;
  const LoadResult& result = run.result;
  const bool has_queues = result.pace == Pace::kNoRate || result.pace == Pace::kUnreachable;
  if (!run.plan.IsContended() || !has_queues || !result.outages.empty()) return "";
  if (std::cmp_greater(result.acquired, kLeastRounds * run.plan.clients)) return "";
  return "each client had only a few turns, so a longer --duration would show longer waits.";
}

std::string NoPauseWarning(const BenchRun& run) {
  if (run.result.bursts.length() < run.plan.duration) return "";
  return absl::StrCat(
      "did not pause, because the run ended within its first burst. This workload "
      "needs bursts of ",
      InMs(run.result.bursts.length()), ".");
}

// The loss of one of several nodes, or a short loss of the only one, does not show as an outage.
void AddNodeWarnings(const BenchResult& result, std::vector<std::string>& warnings) {
  std::map<std::string, std::string> nodes;
  for (const BenchRun& run : result.runs) {
    if (result.quorum == 1 && !run.result.outages.empty()) continue;
    nodes.insert_range(run.unavailable_nodes);
  }
  for (const auto& [node, reason] : nodes) {
    warnings.push_back(Printable(
        absl::StrCat(node, " was unavailable for some or all of the benchmark: ", reason)));
  }
}

// Most runs would repeat the same cause.
void AddPollingWarning(const BenchResult& result, std::vector<std::string>& warnings) {
  for (const BenchRun& run : result.runs) {
    if (run.polling_cause.empty()) continue;
    warnings.push_back(Printable(absl::StrCat(run.title, ": ", run.polling_cause, ".")));
    return;
  }
}

// A title such as "64 clients, 1,000 locks" suggests that the clients compete for the locks. Those
// of readers, and "each its own lock", do not.
std::string NoCompetitionNote(const BenchRun& run) {
  const LoadPlan& plan = run.plan;
  if (plan.clients == 1 || plan.sharing.shared || plan.MayWait()) return "";
  if (!plan.SharesNames() && std::ssize(plan.names) == plan.clients) return "";
  if (plan.HoldersPerName() >= plan.clients) {
    return run.title +
           ": there is a permit for every client, so the clients never compete. To measure waits, "
           "use more --clients than --max-holders.";
  }
  return absl::StrCat(run.title, ": ",
                      plan.SharesNames() ? "each lock has a permit for every client that uses it"
                                         : "each client has its own set of locks",
                      ", so the clients never compete. To let each call pick from all locks, add ",
                      plan.rate > 0 ? "" : "--rate and ", "--arrivals random.");
}

// Returns a sentence if evenly spaced calls have hidden the waiting for a busy lock, or else "".
std::string ArrivalsNote(const BenchResult& result) {
  constexpr double kNoticeableShare = 0.25;
  for (const BenchRun& run : result.runs) {
    const LoadPlan& plan = run.plan;
    const bool is_even = run.result.pace == Pace::kReached && !plan.has_random_arrivals;
    if (!is_even || !plan.IsContended()) continue;
    const std::chrono::duration<double> turn =
        plan.hold + run.result.release.Quantile(kBenchMedian.share);
    const double busy_share = std::min(plan.rate * turn.count() / plan.MostHolders(), 1.0);
    if (busy_share < kNoticeableShare) continue;
    return absl::StrCat(
        run.title, ": a lock was busy for about ", std::lround(100 * busy_share),
        " % of the time, but --rate spaces calls evenly, so they seldom had to wait for it. "
        "Independent callers would wait longer; to measure that, add --arrivals random.");
  }
  return "";
}

std::string WaitsTable(const BenchResult& result) {
  Rows rows = {{"WORKLOAD", "CYCLES", "PER SECOND", "P50", "P95", "P99", "P99.9", "MAX"}};
  bool omits = false;
  for (const BenchRun& run : result.runs) {
    std::vector<std::string>& row = rows.emplace_back();
    row = {run.title, Grouped(static_cast<double>(run.result.acquired)),
           RateText(run.result.per_second)};
    for (const BenchQuantile& quantile : kBenchQuantiles) {
      const bool enough = run.result.acquire.count() >= quantile.least_samples;
      row.push_back(enough ? WaitText(run.result, quantile) : "-");
      omits |= !enough;
    }
  }
  const char* const note = "  -: too few samples for this percentile; use a longer --duration\n";
  return Table(rows, "  ") + (omits ? note : "");
}

std::string FairnessText(const BenchResult& result) {
  const BenchRun& run = result.runs.back();
  if (run.name != "same_lock" || !run.plan.MayWait() || run.result.acquired == 0) return "";
  return absl::StrCat(run.title, ": fairness ", std::round(run.result.fairness * 100) / 100,
                      " (1 is fair); ", 100 * run.result.again / run.result.acquired,
                      " % of the locks went to the previous holder.\n");
}

std::string SoundnessText(const BenchResult& result) {
  if (result.is_sound()) {
    return absl::StrCat(CheckedText(result), " (", CountOf(result.acquired(), "lock"),
                        " checked).\n");
  }
  std::uint64_t overlaps = 0;
  std::uint64_t stale = 0;
  for (const BenchRun& run : result.runs) {
    overlaps += run.result.overlaps;
    stale += run.result.stale_fences;
  }
  return absl::StrCat("SAFETY VIOLATION: of ", result.acquired(), " locks, ", overlaps,
                      " were granted while another client held them, and ", stale,
                      " had a fencing token that did not increase.\n");
}

std::string NodesText(const BenchResult& result) {
  Rows rows = {{"NODE", "SERVER", "PERSISTENCE", "PING", "VOTE", "GRANTED"}};
  if (result.nodes.size() == 1) {
    rows = {{"ADDRESS", "SERVER", "PERSISTENCE", "PING", "LOCK", "GRANTED"}};
  }
  for (const NodeFacts& node : result.nodes) {
    rows.push_back({node.node, node.server, node.persistence, InMs(node.ping), VoteText(node),
                    absl::StrCat(node.votes, " of ", kVotes)});
  }
  return Table(rows, "  ");
}

}  // namespace

std::string Grouped(double number) {
  std::string digits = absl::StrCat(std::llround(number));
  for (std::ptrdiff_t at = std::ssize(digits) - 3; at > 0; at -= 3) {
    digits.insert(static_cast<std::size_t>(at), ",");
  }
  return digits;
}

std::string CountOf(std::uint64_t count, const char* noun) {
  return absl::StrCat(Grouped(static_cast<double>(count)), " ", noun, count == 1 ? "" : "s");
}

std::string RateText(double per_second) {
  if (per_second >= 100) return Grouped(per_second);
  const double steps = per_second >= 10 ? 10 : 100;
  return absl::StrCat(std::round(per_second * steps) / steps);
}

std::string InMs(std::chrono::nanoseconds time) {
  const bool in_seconds = time >= std::chrono::seconds(1);
  const double value = std::chrono::duration<double>(time).count() * (in_seconds ? 1 : 1'000);
  int digits = 0;
  if (value < 100) digits = 1;
  if (value < 10) digits = 2;
  if (value < 1) digits = 3;
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.*f %s", digits, value, in_seconds ? "s" : "ms");
  return text.data();
}

std::string VoteText(const NodeFacts& node) {
  return std::cmp_less(node.votes, kBenchMedian.least_samples) ? "-" : InMs(node.vote);
}

std::string WhenText(const BenchResult& result) {
  const absl::Time started = absl::FromChrono(result.started);
  return absl::StrCat(
      "Measured on ", absl::FormatTime("%Y-%m-%d at %H:%M:%S UTC", started, absl::UTCTimeZone()),
      ", for ", core::FormatDuration(std::chrono::round<std::chrono::milliseconds>(result.took)),
      ".");
}

std::string WaitText(const LoadResult& result, const BenchQuantile& quantile) {
  const std::chrono::nanoseconds wait = result.acquire.Quantile(quantile.share);
  const bool is_longest = result.longest_wait_is_unfinished && wait == result.acquire.max();
  const bool ends_in_outage = !result.outages.empty() && result.outages.back().unfinished;
  const double longer_waits = (1 - quantile.share) * static_cast<double>(result.acquire.count());
  const bool is_cut_off = ends_in_outage && longer_waits > 0 &&
                          static_cast<double>(result.unfinished_waits) > longer_waits;
  return (is_longest || is_cut_off ? "at least " : "") + InMs(wait);
}

std::string CheckedText(const BenchResult& result) {
  const LoadPlan& plan = result.runs.back().plan;
  if (plan.with_writer) {
    return "The writer was always alone, and fencing tokens increased between it and the readers";
  }
  if (plan.sharing.shared) return "There was no writer, and so no exclusion to check";
  if (plan.sharing.max_holders > 0) {
    return absl::StrCat("No two clients held the same slot (of ", plan.sharing.max_holders,
                        ") at once, and the fencing tokens of each slot always increased");
  }
  return "No two clients held a lock at once, and fencing tokens always increased";
}

std::string Headline(const BenchRun& run) {
  const LoadResult& result = run.result;
  if (result.acquired == 0) return run.title + ": no lock was granted.";
  std::string text = absl::StrCat(run.title, ": ", RateText(result.per_second),
                                  " acquire/release cycles per second.");
  if (run.name == "same_lock" && run.plan.IsContended()) {
    if (result.hand_over.count() >= kBenchMedian.least_samples) {
      absl::StrAppend(&text, " The lock reaches the next holder in ",
                      InMs(result.hand_over.Quantile(kBenchMedian.share)), " (median).");
    }
    absl::StrAppend(&text, " The longest wait was ", WaitText(result, kBenchMax), ".");
  } else if (result.acquire.count() >= kBenchMedian.least_samples) {
    absl::StrAppend(&text, " Acquiring takes ", WaitText(result, kBenchMedian), " (median).");
  }
  if (run.plan.in_bursts) text += " (The rate excludes pauses; --full runs without them.)";
  return text;
}

std::string FsyncText(const BenchResult& result) {
  const auto syncing = std::ranges::count_if(result.nodes, &NodeFacts::syncs_each_write);
  if (syncing == 0) return "";
  if (result.has_private_servers) {
    return "The temporary servers fsync each write, so every request waits for this host's disk.";
  }
  std::string servers = result.nodes.size() == 1 ? "The server fsyncs" : "The servers fsync";
  if (syncing < std::ssize(result.nodes)) {
    servers = absl::StrCat(syncing, " of ", result.nodes.size(), " servers fsync");
  }
  return servers + " each write (appendfsync always), so requests wait for the disk.";
}

std::vector<std::string> BenchWarnings(const BenchResult& result) {
  std::vector<std::string> warnings;
  for (const BenchRun& run : result.runs) {
    for (const std::string& text : {OutageWarning(run), ErrorsWarning(run.result), RateWarning(run),
                                    ShortRunWarning(run), NoPauseWarning(run)}) {
      if (!text.empty()) warnings.push_back(absl::StrCat(run.title, ": ", text));
    }
  }
  AddNodeWarnings(result, warnings);
  AddPollingWarning(result, warnings);
  if (result.was_interrupted) warnings.emplace_back("a signal has ended the benchmark early.");
  if (!result.failed_run.empty()) {
    warnings.push_back(absl::StrCat(result.failed_run, ": could not run: ", result.failure));
  }
  return warnings;
}

std::vector<std::string> ContentionNotes(const BenchResult& result) {
  std::vector<std::string> notes;
  for (const BenchRun& run : result.runs) notes.push_back(NoCompetitionNote(run));
  notes.push_back(ArrivalsNote(result));
  std::erase(notes, "");
  return notes;
}

Rows CostRows(const BenchResult& result) {
  Rows rows = {{"WORKLOAD", "SERVER CPU PER CYCLE", "LONGEST GAP", "ERRORS"}};
  for (const BenchRun& run : result.runs) {
    const auto cpu = run.ServerCpuPerCycle();
    const bool had_outage = !run.result.outages.empty();
    std::uint64_t errors = 0;
    for (const auto& [cause, count] : run.result.errors_by_cause) errors += count;
    rows.push_back(
        {run.title, cpu ? InMs(*cpu) : "unknown",
         had_outage ? OutageLength(LongestOutage(run.result)) : InMs(run.result.longest_gap),
         Grouped(static_cast<double>(errors))});
  }
  return rows;
}

std::vector<std::string> CostNotes(const BenchResult& result) {
  return {result.nodes.size() > 1
              ? "The CPU time is that of the busiest server, and includes all its other traffic."
              : "The CPU time includes all other traffic on the server.",
          "A gap is a time in which clients waited for the servers, and no lock was granted.",
          "Errors include failed attempts that were retried."};
}

std::string BenchAsText(const BenchResult& result, const CheckResult& check) {
  std::string text;
  for (const BenchRun* const run : result.ServiceFirst()) text += Headline(*run) + "\n";
  if (const std::string verdict = check.Verdict(); !verdict.empty()) text += verdict + "\n";
  if (const std::string fsync = FsyncText(result); !fsync.empty()) text += fsync + "\n";
  const std::vector<std::string> warnings = BenchWarnings(result);
  if (!warnings.empty()) text += "\n";
  for (const std::string& warning : warnings) absl::StrAppend(&text, "warning: ", warning, "\n");
  for (const std::string& note : ContentionNotes(result)) {
    absl::StrAppend(&text, "\nnote: ", note, "\n");
  }

  absl::StrAppend(&text, "\nCycles, and the time to acquire a lock:\n", WaitsTable(result));
  absl::StrAppend(&text, "\nServer load and availability:\n", Table(CostRows(result), "  "));
  for (const std::string& note : CostNotes(result)) absl::StrAppend(&text, "  ", note, "\n");
  absl::StrAppend(&text, "\n", FairnessText(result), SoundnessText(result));
  absl::StrAppend(&text, "\n", NodesText(result),
                  result.nodes.size() == 1 ? "  " : absl::StrCat("  quorum: ", result.quorum, ", "),
                  "CPUs on this host: ", result.cores, "\n", WhenText(result), "\n");
  return text;
}

}  // namespace holdfast::cli
