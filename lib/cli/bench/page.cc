#include "cli/bench/page.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "base/time.h"
#include "cli/bench/result.h"
#include "cli/bench/text.h"
#include "cli/common/report.h"
#include "holdfast/version.h"

namespace holdfast::cli {
namespace {

// The plot area, in the units of the SVG.
constexpr double kPlotLeft = 200;
constexpr double kPlotRight = 860;
constexpr double kPlotTop = 10;

// `x` is the middle or the end of the text, by `anchor`; `y` is its vertical middle.
std::string SvgText(double x, double y, const char* anchor, const std::string& text) {
  return absl::StrCat("<text x=\"", x, "\" y=\"", y + 4, "\" text-anchor=\"", anchor, "\">", text,
                      "</text>\n");
}

std::string SvgGridLine(double x1, double y1, double x2, double y2) {
  return absl::StrCat("<path class=\"grid\" d=\"M", x1, " ", y1, "L", x2, " ", y2, "\"/>\n");
}

std::string SvgTickOfX(double x, double bottom, const std::string& text) {
  return SvgGridLine(x, kPlotTop, x, bottom) + SvgText(x, bottom + 14, "middle", text);
}

std::string SvgChart(double bottom, const std::string& x_label, const std::string& content) {
  return absl::StrCat("<svg role=\"img\" viewBox=\"0 0 900 ", bottom + 48, "\">\n", content,
                      SvgText((kPlotLeft + kPlotRight) / 2, bottom + 36, "middle", x_label),
                      "</svg>\n");
}

// Returns 1, 2 or 5 times a power of ten, so that at most five steps reach `most`.
std::uint64_t TickStep(std::uint64_t most) {
  for (std::uint64_t power = 1;; power *= 10) {
    for (const std::uint64_t step : {power, 2 * power, 5 * power}) {
      if (5 * step >= most) return step;
    }
  }
}

double Log10OfMs(std::chrono::nanoseconds time) {
  return std::log10(static_cast<double>(std::max<std::int64_t>(time.count(), 1))) - 6;
}

// Draws the quantiles that have enough samples. The scale is logarithmic, because the slowest lock
// often takes 100 times the median.
std::string QuantileChart(const LoadResult& result) {
  constexpr double kRow = 24;
  const core::Histogram& times = result.acquire;
  if (times.count() == 0) return "";
  std::vector<BenchQuantile> shown(kBenchQuantiles.begin(), kBenchQuantiles.end());
  std::erase_if(shown, [&](const BenchQuantile& one) { return times.count() < one.least_samples; });
  const int low = static_cast<int>(std::floor(Log10OfMs(times.Quantile(shown.front().share))));
  const int high = static_cast<int>(std::floor(Log10OfMs(times.max()))) + 1;
  const auto x_of = [&](double power) {
    return kPlotLeft + (kPlotRight - kPlotLeft) * (power - low) / (high - low);
  };
  const double bottom = kPlotTop + kRow * static_cast<double>(shown.size());
  std::string svg;
  for (int power = low; power <= high; ++power) {
    svg += SvgTickOfX(x_of(power), bottom, absl::StrCat(std::pow(10.0, power)));
  }
  double y = kPlotTop + kRow / 2;
  for (const BenchQuantile& quantile : shown) {
    const std::chrono::nanoseconds time = times.Quantile(quantile.share);
    const std::string label = absl::StrCat(quantile.label, ": ", WaitText(result, quantile));
    absl::StrAppend(&svg, SvgText(kPlotLeft - 12, y, "end", label),
                    SvgGridLine(kPlotLeft, y, kPlotRight, y), "<circle r=\"6\" cx=\"",
                    x_of(Log10OfMs(time)), "\" cy=\"", y, "\"/>\n");
    y += kRow;
  }
  return SvgChart(bottom, "time to acquire (ms, logarithmic)", svg);
}

// Draws the locks of each full second, and shades the outages. Returns "" for fewer than two
// seconds, or for bursts.
std::string RateChart(const BenchRun& run) {
  constexpr double kBottom = 150;
  std::vector<std::uint64_t> locks = run.result.by_second;
  locks.resize(static_cast<std::size_t>(run.result.took / std::chrono::seconds(1)));
  if (locks.size() < 2 || run.plan.in_bursts) return "";
  const std::uint64_t most = *std::ranges::max_element(locks);
  const std::uint64_t step = TickStep(most), top = (most / step + 1) * step;
  const auto x_at = [&](std::chrono::duration<double> time) {
    const double share = time.count() / static_cast<double>(locks.size());
    return kPlotLeft + (kPlotRight - kPlotLeft) * std::min(share, 1.0);
  };
  const auto x_of = [&](std::size_t second) { return x_at(std::chrono::seconds(second)); };
  const auto y_of = [&](std::uint64_t count) {
    return kBottom - (kBottom - kPlotTop) * static_cast<double>(count) / static_cast<double>(top);
  };
  std::string svg =
      absl::StrCat("<g transform=\"translate(120 ", (kPlotTop + kBottom) / 2, ") rotate(-90)\">",
                   SvgText(0, 0, "middle", "cycles per second"), "</g>\n");
  for (std::uint64_t count = 0; count <= top; count += step) {
    svg += SvgGridLine(kPlotLeft, y_of(count), kPlotRight, y_of(count));
    svg += SvgText(kPlotLeft - 12, y_of(count), "end", Grouped(static_cast<double>(count)));
  }
  for (std::size_t second = 0; second <= locks.size(); second += TickStep(locks.size())) {
    svg += SvgTickOfX(x_of(second), kBottom, absl::StrCat(second));
  }
  absl::StrAppend(&svg, "<path class=\"rate\" d=\"M", kPlotLeft, " ", kBottom);
  for (std::size_t second = 0; second < locks.size(); ++second) {
    absl::StrAppend(&svg, "V", y_of(locks[second]), "H", x_of(second + 1));
  }
  absl::StrAppend(&svg, "V", kBottom, "\"/>\n");
  for (const Gap& outage : run.result.outages) {
    constexpr double kLabelWidth = 50;
    const double left = x_at(outage.start);
    const double right = x_at(outage.start + outage.length);
    absl::StrAppend(&svg, "<path class=\"outage\" d=\"M", left, " ", kBottom, "V", kPlotTop, "H",
                    right, "V", kBottom, "\"/>\n");
    if (right - left > kLabelWidth) {
      svg += SvgText((left + right) / 2, kPlotTop + 14, "middle", "outage");
    }
  }
  return SvgChart(kBottom, "time since the start of the run (s)", svg);
}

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
svg .grid { stroke: var(--line) } svg .rate { opacity: .6 } svg .outage { fill: #d33; opacity: .2 }
.warnings { border-left: 4px solid #d33; margin: 1rem 0; padding: 0 1rem } .warnings p { margin: .4rem 0 }
.wide { overflow-x: auto; margin: 1.5rem 0 .5rem } .wide th { font-size: .8rem; color: var(--soft) }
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
  std::string html = absl::StrCat("<p class=\"note\">Acquire/release cycles: ",
                                  Grouped(static_cast<double>(run.result.acquired)), " in ",
                                  core::FormatDuration(took),
                                  run.plan.in_bursts ? ", including the pauses." : ".");
  for (const BenchQuantile& quantile : kBenchQuantiles) {
    if (run.result.acquire.count() >= quantile.least_samples) continue;
    absl::StrAppend(&html, " The ", quantile.label, " needs ",
                    CountOf(quantile.least_samples, "cycle"), ".");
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
  if (run.result.acquired == 0) return "";
  if (run.name == "one_client") {
    return QuantileTile(times, kBenchMedian, "to acquire an uncontended lock") +
           QuantileTile(times, kBenchP99, "to acquire an uncontended lock");
  }
  if (run.name == "own_locks") {
    const std::string wait = absl::StrCat("to acquire a lock with ", run.plan.clients, " clients");
    return Tile(RateText(run.result.per_second),
                absl::StrCat("acquire/release cycles per second for ", run.plan.clients,
                             " clients")) +
           QuantileTile(times, kBenchMedian, wait) + QuantileTile(times, kBenchP99, wait);
  }
  // Nobody has to wait in these runs.
  if (!run.plan.IsContended()) {
    return Tile(RateText(run.result.per_second),
                "acquire/release cycles per second on one shared lock");
  }
  return QuantileTile(run.result.hand_over, kBenchMedian,
                      "from one holder of a contended lock to the next") +
         Tile(WaitText(run.result, kBenchMax), "the longest wait for that lock");
}

std::string RequestedRateText(const LoadPlan& plan) {
  if (plan.rate == 0) return "none";
  return RateText(plan.rate) + (plan.has_random_arrivals ? "/s, at random" : "/s");
}

std::string WarningsBox(const BenchResult& result) {
  std::string html;
  for (const std::string& warning : BenchWarnings(result)) {
    absl::StrAppend(&html, "<p>", EscapedHtml(warning), "</p>\n");
  }
  for (const std::string& note : ContentionNotes(result)) {
    absl::StrAppend(&html, "<p>", EscapedHtml(note), "</p>\n");
  }
  return html.empty() ? "" : absl::StrCat("<div class=\"warnings\">\n", html, "</div>\n");
}

std::string CheckBox(const CheckResult& check) {
  if (check.findings.empty()) return "";
  const auto style = [](bool is_bad) { return is_bad ? " class=\"bad\"" : ""; };
  std::string html =
      absl::StrCat("<p", style(!check.passes()), "><b>", check.Verdict(), "</b></p>\n<ul>\n");
  for (const CheckResult::Finding& finding : check.findings) {
    absl::StrAppend(&html, "<li", style(finding.kind == CheckResult::Kind::kExceeded), ">",
                    EscapedHtml(finding.text), "</li>\n");
  }
  return html + "</ul>\n";
}

// The first row is the heading.
std::string HtmlTable(const Rows& rows) {
  std::string html = "<div class=\"wide\"><table>\n";
  const char* tag = "th";
  for (const std::vector<std::string>& row : rows) {
    html += "<tr>";
    for (const std::string& cell : row) {
      absl::StrAppend(&html, "<", tag, ">", EscapedHtml(cell), "</", tag, ">");
    }
    html += "</tr>\n";
    tag = "td";
  }
  return html + "</table></div>\n";
}

std::string WorkloadTable(const BenchResult& result) {
  const auto exactly = [](std::chrono::milliseconds time) {
    return Grouped(static_cast<double>(time.count())) + " ms";
  };
  Rows rows = {
      {"WORKLOAD", "CONNECTIONS", "NAMES", "HOLD", "TTL", "TARGET RATE", "DURATION", "PAUSES"}};
  for (const BenchRun& run : result.runs) {
    const LoadPlan& plan = run.plan;
    rows.push_back({run.title, Grouped(plan.connections),
                    Grouped(static_cast<double>(run.result.names_used)), exactly(plan.hold),
                    exactly(plan.ttl), RequestedRateText(plan),
                    core::FormatDuration(run.result.took), plan.in_bursts ? "yes" : "no"});
  }
  return HtmlTable(rows);
}

std::string CostTable(const BenchResult& result) {
  return absl::StrCat(HtmlTable(CostRows(result)), "<p class=\"note\">",
                      absl::StrJoin(CostNotes(result), " "), "</p>\n");
}

std::string PageSummary(const BenchResult& result, const CheckResult& check) {
  std::string html = absl::StrCat("<p class=\"note\">", WhenText(result), "</p>\n<p>",
                                  EscapedHtml(Headline(*result.ServiceFirst().front())));
  if (const std::string fsync = FsyncText(result); !fsync.empty()) {
    absl::StrAppend(&html, " <b>", fsync, "</b>");
  }
  html += result.is_sound()
              ? " " + CheckedText(result) + ".</p>\n"
              : "</p>\n<p class=\"bad\">Two clients held a lock at once, or a fencing "
                "token did not increase. This is a safety violation.</p>\n";
  html += CheckBox(check);
  html += WarningsBox(result);
  html += "<div class=\"figures\">\n";
  for (const BenchRun* const run : result.ServiceFirst()) html += TilesOf(*run);
  return absl::StrCat(html, "</div>\n", WorkloadTable(result), CostTable(result));
}

std::string NodesTable(const BenchResult& result) {
  Rows rows = {{"ADDRESS", "SERVER", "PERSISTENCE", "PING (MEDIAN)", "LOCK REQUEST (MEDIAN)",
                "REQUESTS GRANTED"}};
  for (const NodeFacts& node : result.nodes) {
    rows.push_back({node.node, node.server, node.persistence, InMs(node.ping), VoteText(node),
                    absl::StrCat(node.votes, " of ", kVotes)});
  }
  std::string quorum;
  if (result.nodes.size() > 1) {
    quorum =
        absl::StrCat("A lock needs ", result.quorum, " of ", result.nodes.size(), " servers. ");
  }
  return absl::StrCat("<h2>Measured on</h2>\n", HtmlTable(rows), "<p class=\"note\">", quorum,
                      "The clients had ", result.cores, result.cores == 1 ? " CPU" : " CPUs",
                      ". holdfast ", HOLDFAST_VERSION, "</p>\n");
}

}  // namespace

std::string AsPage(const BenchResult& result, const CheckResult& check) {
  std::string html = kHead + PageSummary(result, check);
  for (const BenchRun* const run : result.ServiceFirst()) {
    absl::StrAppend(&html, "<h2>", EscapedHtml(run->title), ": time to acquire a lock</h2>\n",
                    SamplesNote(*run), QuantileChart(run->result), RateChart(*run));
  }
  html +=
      "<p class=\"note\">A percentile is shown only if at least 10 samples lie above it. A longer "
      "--duration gives more samples.</p>\n";
  return absl::StrCat(html, NodesTable(result), "</body></html>\n");
}

}  // namespace holdfast::cli
