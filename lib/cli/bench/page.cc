#include "cli/bench/page.h"

#include <chrono>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/time.h"
#include "cli/bench/charts.h"
#include "cli/bench/quantiles.h"
#include "cli/report.h"

namespace holdfast::cli {
namespace {

constexpr char kHead[] = R"(<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>How fast locks are</title>
<style>
:root { color-scheme: light dark; --ink: #222; --paper: #fff; --soft: #667; --line: #ccd; --bar: #36c }
@media (prefers-color-scheme: dark) {
  :root { --ink: #e2e8f0; --paper: #0f172a; --soft: #94a3b8; --line: #334155; --bar: #6ea8fe } }
body { font: 16px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem;
       color: var(--ink); background: var(--paper) }
h1 { font-size: 1.5rem } h2 { font-size: 1.1rem; margin-top: 2.5rem }
.figures { display: grid; grid-template-columns: repeat(auto-fit, minmax(10rem, 1fr)); gap: 1rem }
.figures div { border-top: 3px solid var(--bar); padding-top: .4rem; color: var(--soft);
               font-size: .85rem }
.figures b { display: block; font-size: 1.5rem; color: var(--ink) }
table { border-collapse: collapse; width: 100% } td, th { text-align: left; padding: .2rem .8rem .2rem 0 }
svg { display: block; width: 100%; fill: var(--bar) } svg text { font-size: 13px; fill: var(--ink) }
svg .grid { stroke: var(--line) } svg .rate { opacity: .6 }
.bad { color: #d33; font-weight: bold } .note { color: var(--soft) }
</style></head><body>
<h1>How fast locks are on these servers</h1>
)";

std::string EscapedHtml(const std::string& text) {
  return absl::StrReplaceAll(Printable(text),
                             {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\"", "&quot;"}});
}

// Says what the charts of a run rest on, and which quantiles they omit.
std::string SamplesNote(const BenchRun& run) {
  const auto took = std::chrono::round<std::chrono::milliseconds>(run.result.took);
  std::string html =
      absl::StrCat("<p class=\"note\">Locks: ", Grouped(static_cast<double>(run.result.acquired)),
                   " in ", core::FormatDuration(took), ".");
  for (const BenchQuantile& quantile : kBenchQuantiles) {
    if (run.result.acquire.count() >= quantile.least_samples) continue;
    absl::StrAppend(&html, " The ", quantile.label, " needs ",
                    Grouped(static_cast<double>(quantile.least_samples)), ".");
  }
  return html + "</p>\n";
}

// A figure and what it means.
std::string Tile(const std::string& figure, const std::string& text) {
  return absl::StrCat("<div><b>", figure, "</b>", text, "</div>\n");
}

// Returns "" if there are too few samples.
std::string QuantileTile(const core::Histogram& times, const BenchQuantile& quantile,
                         const std::string& text) {
  if (times.count() < quantile.least_samples) return "";
  return Tile(InMs(times.Quantile(quantile.share)), absl::StrCat(text, " (", quantile.label, ")"));
}

std::string TilesOf(const BenchRun& run) {
  const core::Histogram& times = run.result.acquire;
  if (run.name == "one_client") {
    return QuantileTile(times, kBenchMedian, "to acquire an uncontended lock") +
           QuantileTile(times, kBenchP99, "to acquire an uncontended lock");
  }
  if (run.name == "own_locks") {
    return Tile(Grouped(run.result.per_second),
                absl::StrCat("locks per second for ", run.plan.clients, " clients"));
  }
  // Nobody has to wait in these runs.
  if (run.name == "readers" || run.plan.sharing.max_holders >= run.plan.clients) {
    return Tile(Grouped(run.result.per_second), "locks per second where all share the same one");
  }
  return QuantileTile(run.result.hand_over, kBenchMedian,
                      "from one holder to the next, where all want the same lock") +
         Tile(InMs(times.max()), "the longest wait for that lock");
}

std::string PageSummary(const BenchResult& result) {
  const BenchRun& first = result.runs.front();
  std::string html = absl::StrCat(
      "<p class=\"note\">", WhenText(result), "</p>\n<p>One client acquires and releases ",
      Grouped(first.result.per_second), " uncontended locks per second.");
  html += result.is_sound() ? " " + CheckedText(result) + ".</p>\n"
                            : "</p>\n<p class=\"bad\">Two clients held a lock at once, or a fence "
                              "was not above the last one. This must not be.</p>\n";
  html += "<div class=\"figures\">\n";
  for (const BenchRun& run : result.runs) html += TilesOf(run);
  return html + "</div>\n";
}

std::string NodesTable(const BenchResult& result) {
  std::string html =
      "<h2>Measured on</h2>\n<table><tr><th>node</th><th>server</th><th>persistence</th>"
      "<th>round trip of a PING</th><th>of a vote</th><th>votes granted</th></tr>\n";
  for (const NodeFacts& node : result.nodes) {
    absl::StrAppend(&html, "<tr><td>", EscapedHtml(node.node), "</td><td>",
                    EscapedHtml(node.server), "</td><td>", EscapedHtml(node.persistence),
                    "</td><td>", InMs(node.ping), "</td><td>", VoteText(node), "</td><td>",
                    node.votes, " of ", kVotes, "</td></tr>\n");
  }
  return absl::StrCat(html, "</table>\n<p class=\"note\">", result.quorum, " of ",
                      result.nodes.size(), " nodes grant a lock. The clients had ", result.cores,
                      result.cores == 1 ? " processor" : " processors", ". holdfast ",
                      HOLDFAST_VERSION, "</p>\n");
}

}  // namespace

std::string AsPage(const BenchResult& result) {
  std::string html = kHead + PageSummary(result);
  for (const BenchRun& run : result.runs) {
    absl::StrAppend(&html, "<h2>", EscapedHtml(run.title), ": time to get a lock</h2>\n",
                    SamplesNote(run), QuantileChart(run.result.acquire), RateChart(run));
  }
  html +=
      "<p class=\"note\">A quantile is shown only if at least 10 samples lie beyond it. A longer "
      "--duration gives more samples.</p>\n";
  return absl::StrCat(html, NodesTable(result), "</body></html>\n");
}

}  // namespace holdfast::cli
