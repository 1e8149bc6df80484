#include "chaos/report.h"

#include "chaos/suite.h"

namespace holdfast::testing {
namespace {

constexpr std::size_t kMostShown = 20;

void PrintShare(const char* what, const Outcomes& outcomes) {
  const std::uint64_t all = outcomes.one_round_trip + outcomes.finalised + outcomes.finalise_failed;
  const double share =
      all == 0 ? 0
               : 100.0 * static_cast<double>(outcomes.one_round_trip) / static_cast<double>(all);
  printf("%s: %" PRIu64 " tokens, %.2f %% of them final in one round trip; %" PRIu64
         " attempts, %" PRIu64 " calls refused, %" PRIu64 " locks lost, %" PRIu64 " repairs\n",
         what, all, share, outcomes.attempts.load(), outcomes.refused.load(), outcomes.lost.load(),
         outcomes.repaired.load());
}

}  // namespace

void PrintAcquisitions(Ledger& ledger, double seconds) {
  printf("%d acquisitions in %.0f s\n", ledger.size(), seconds);
  PrintShare("a name of one's own    ", ledger.outcomes(Role::kOwn));
  PrintShare("one name for 16        ", ledger.outcomes(Role::kHot));
  PrintShare("held for long, 4 for 16", ledger.outcomes(Role::kSlow));
  PrintShare("shared with the program", ledger.outcomes(Role::kMixed));
  PrintShare("seldom wanted         ", ledger.outcomes(Role::kCold));
  const auto broken = [](const Hold& hold) { return hold.breach.begun != 0; };
  const auto succeeded = [](const Hold& hold) { return hold.breach.done != 0; };
  printf("%td breaks, %td of them successful\n", std::ranges::count_if(ledger.holds(), broken),
         std::ranges::count_if(ledger.holds(), succeeded));
  std::size_t refused = 0;
  for (const Write& write : ledger.writes()) refused += write.accepted ? 0 : 1;
  printf(
      "%zu fenced writes, %zu of them refused as stale; no call ended later than %.0f ms after "
      "its deadline\n",
      ledger.writes().size(), refused, static_cast<double>(ledger.lateness()) / 1e6);
  for (int name = 0; name < kNames; ++name) {
    const int late = ledger.counter(name).late_writes;
    if (late > 0) printf("name %d: %d late writes, its counter proves nothing\n", name, late);
  }
}

void PrintViolations(const std::vector<std::string>& violations) {
  for (std::size_t i = 0; i < std::min(violations.size(), kMostShown); ++i) {
    printf("VIOLATION: %s\n", violations[i].c_str());
  }
  printf("%zu violations\n", violations.size());
}

std::vector<std::string> Lines(const std::string& text) {
  std::istringstream stream(text);
  std::vector<std::string> lines;
  for (std::string line; std::getline(stream, line);) {
    if (!line.empty()) lines.push_back(line);
  }
  return lines;
}

std::vector<Hold> HoldsOf(const Ledger& ledger, int name, Period period) {
  std::vector<Hold> holds;
  for (const Hold& hold : ledger.holds()) {
    const bool within = hold.from >= period.from && hold.from < period.until;
    if (hold.name == name && within) holds.push_back(hold);
  }
  return holds;
}

ShareFigures FiguresOf(const std::vector<Hold>& holds) {
  ShareFigures figures = {.most_at_once = MostAtOnce(holds)};
  std::vector<std::int64_t> waits;
  for (const Hold& hold : holds) {
    if (hold.downgraded) {
      ++figures.downgrades;
      continue;
    }
    waits.push_back(hold.from - hold.asked);
    if (hold.fence != 0) ++figures.granted;
    if (hold.reads || kShareUses[hold.name].permits > 0) continue;
    if (hold.fence != 0) ++figures.writers;
    figures.longest_wait_to_write = std::max(figures.longest_wait_to_write, waits.back());
  }
  if (waits.empty()) return figures;
  std::sort(waits.begin(), waits.end());
  figures.median_wait = waits[waits.size() / 2];
  figures.longest_wait = waits.back();
  return figures;
}

void PrintShareFigures(const char* title, const Ledger& ledger, Period period) {
  constexpr std::int64_t kMs = 1'000'000;
  const double seconds = static_cast<double>(period.until - period.from) / 1e9;
  printf("%-20s holds a second at once writers downgrades  wait in ms: median longest to write\n",
         title);
  for (int name = 0; name < std::ssize(kShareUses); ++name) {
    const ShareFigures it = FiguresOf(HoldsOf(ledger, name, period));
    printf("  %-18s %5d %8.1f %7d %7d %10d %19" PRId64 " %7" PRId64 " %8" PRId64 "\n",
           kShareUses[name].title, it.granted, it.granted / seconds, it.most_at_once, it.writers,
           it.downgrades, it.median_wait / kMs, it.longest_wait / kMs,
           it.longest_wait_to_write / kMs);
  }
}

}  // namespace holdfast::testing
