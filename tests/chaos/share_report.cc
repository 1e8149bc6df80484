#include "chaos/share_report.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>

#include "chaos/share_judge.h"
#include "chaos/share_use.h"

namespace holdfast::testing {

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
