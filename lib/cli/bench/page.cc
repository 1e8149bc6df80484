#include "cli/bench/page.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cli/report.h"

namespace holdfast::cli {
namespace {

using std::chrono::nanoseconds;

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
td.time { white-space: nowrap; width: 6rem } td.what { width: 13rem }
.bar { background: var(--bar); height: .9rem; min-width: 2px }
svg.rate { width: 100%; height: 6rem; fill: var(--bar); opacity: .6 }
.bad { color: #d33; font-weight: bold } .note { color: var(--soft) }
</style></head><body>
<h1>How fast locks are on these servers</h1>
)";

std::string EscapedHtml(const std::string& text) {
  return absl::StrReplaceAll(Printable(text),
                             {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\"", "&quot;"}});
}

std::string TimeBars(const BenchRun& run) {
  struct Row {
    const char* text;
    double share;
  };
  constexpr std::array kRows = {Row{"half of all locks", 0.5}, Row{"95 of 100", 0.95},
                                Row{"99 of 100", 0.99}, Row{"999 of 1,000", 0.999},
                                Row{"the slowest", 1}};
  const auto longest =
      static_cast<double>(std::max<std::int64_t>(run.result.acquire.max().count(), 1));
  std::string html = "<table>\n";
  for (const auto& [text, share] : kRows) {
    const nanoseconds time = run.result.acquire.Quantile(share);
    const double width = 100 * static_cast<double>(time.count()) / longest;
    absl::StrAppend(&html, "<tr><td class=\"what\">", text, "</td><td class=\"time\">", InMs(time),
                    "</td><td><div class=\"bar\" style=\"width:", std::llround(width),
                    "%\"></div></td></tr>\n");
  }
  return html + "</table>\n";
}

// The locks in each second, as an area. The last second may not be a whole one.
std::string RateLine(const BenchRun& run) {
  const std::vector<std::uint64_t>& seconds = run.result.by_second;
  if (seconds.size() < 4 || run.plan.in_bursts) return "";
  const double most =
      std::max(static_cast<double>(*std::max_element(seconds.begin(), seconds.end())), 1.0);
  std::string points;
  for (std::size_t i = 0; i + 1 < seconds.size(); ++i) {
    const double x = 100 * static_cast<double>(i) / static_cast<double>(seconds.size() - 2);
    absl::StrAppend(&points, x, ",", 40 - 38 * static_cast<double>(seconds[i]) / most, " ");
  }
  return absl::StrCat("<p class=\"note\">Locks in each second, from 0 to ", std::llround(most),
                      ":</p>\n<svg viewBox=\"0 0 100 40\" preserveAspectRatio=\"none\" "
                      "class=\"rate\"><polygon points=\"0,40 ",
                      points, "100,40\"/></svg>\n");
}

// A figure and what it means.
std::string Tile(const std::string& figure, const std::string& text) {
  return absl::StrCat("<div><b>", figure, "</b>", text, "</div>\n");
}

std::string TilesOf(const BenchRun& run) {
  const core::Histogram& times = run.result.acquire;
  if (run.name == "one_client") {
    return Tile(InMs(times.Quantile(0.5)), "to get a free lock, half of the time") +
           Tile(InMs(times.Quantile(0.99)), "or less in 99 of 100 cases");
  }
  if (run.name == "own_locks") {
    return Tile(Grouped(run.result.per_second),
                absl::StrCat("locks a second for ", run.plan.clients, " clients"));
  }
  // Nobody has to wait in these runs.
  if (run.name == "readers" || run.plan.sharing.max_holders >= run.plan.clients) {
    return Tile(Grouped(run.result.per_second), "locks a second where all share the same one");
  }
  return Tile(InMs(run.result.hand_over.Quantile(0.5)),
              "from one holder to the next, where all want the same lock") +
         Tile(InMs(times.max()), "the longest wait for that lock");
}

std::string PageSummary(const BenchResult& result) {
  const BenchRun& first = result.runs.front();
  std::string html = absl::StrCat(
      "<p>A client gets a free lock in ", InMs(first.result.acquire.Quantile(0.5)),
      " in the median, and takes and releases ", Grouped(first.result.per_second), " a second.");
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
                    "</td><td>", InMs(node.ping), "</td><td>",
                    node.votes == 0 ? "-" : InMs(node.vote), "</td><td>", node.votes, " of ",
                    kVotes, "</td></tr>\n");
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
                    TimeBars(run), RateLine(run));
  }
  return absl::StrCat(html, NodesTable(result), "</body></html>\n");
}

}  // namespace holdfast::cli
