#include "chaos/share_judge.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"

namespace holdfast::testing {
namespace {

void KeepGrantedInOrder(std::vector<Hold>& holds) {
  std::erase_if(holds, [](const Hold& hold) { return hold.fence == 0; });
  std::sort(holds.begin(), holds.end(),
            [](const Hold& a, const Hold& b) { return a.from < b.from; });
}

std::string LineOf(const Hold& hold) {
  return absl::StrCat("\n  worker ", hold.worker, hold.reads ? ", reading" : "", ": slot ",
                      hold.slot, ", fence ", hold.fence, ", asked at ", hold.asked, ", from ",
                      hold.from, " to ", hold.until, " ns");
}

bool Writes(const Hold& hold) { return !hold.reads && hold.slot == 0; }

bool Excludes(const Hold& a, const Hold& b) {
  return Writes(a) || Writes(b) || (a.slot != 0 && a.slot == b.slot);
}

// Compares each hold with the hold that ended last and the hold with the largest fence, among the
// earlier readers, the earlier writers, and the earlier holders of each slot.
void AddConflicts(const std::vector<Hold>& holds, std::vector<std::string>& texts) {
  struct Earlier {
    Hold last;
    Hold largest;
  };
  std::map<std::pair<bool, int>, Earlier> kinds;
  for (const Hold& hold : holds) {
    for (const auto& [kind, earlier] : kinds) {
      if (!Excludes(earlier.last, hold)) continue;
      if (hold.from <= earlier.last.until) {
        const char* const what = hold.slot != 0 ? "two on one slot" : "a writer is not alone";
        texts.push_back(what + LineOf(earlier.last) + LineOf(hold));
      }
      if (!hold.downgraded && hold.fence <= earlier.largest.fence) {
        texts.push_back("a fence does not rise" + LineOf(earlier.largest) + LineOf(hold));
      }
    }
    Earlier& own = kinds[{hold.reads, hold.slot}];
    if (hold.until >= own.last.until) own.last = hold;
    if (hold.fence > own.largest.fence) own.largest = hold;
  }
}

// S2: all holders of a name share one counter.
void AddStaleFences(const std::vector<Hold>& holds, std::vector<std::string>& texts) {
  std::vector<Hold> records;  // Each has a larger fence than all holds before it.
  for (const Hold& hold : holds) {
    auto known = std::partition_point(records.begin(), records.end(),
                                      [&](const Hold& record) { return record.from < hold.asked; });
    if (known != records.begin() && (--known)->fence >= hold.fence) {
      texts.push_back("a fence is not above one from before its call" + LineOf(*known) +
                      LineOf(hold));
    }
    if (records.empty() || hold.fence > records.back().fence) records.push_back(hold);
  }
}

}  // namespace

std::vector<std::string> ShareViolations(std::vector<Hold> holds, int permits) {
  KeepGrantedInOrder(holds);
  std::vector<std::string> texts;
  if (const int most = MostAtOnce(holds); permits > 0 && most > permits) {
    texts.push_back(absl::StrCat(most, " holders of ", permits, " permits"));
  }
  for (const Hold& hold : holds) {
    const bool exists = hold.slot >= std::min(permits, 1) && hold.slot <= permits;
    if (!exists) texts.push_back("no such slot" + LineOf(hold));
  }
  AddConflicts(holds, texts);
  AddStaleFences(holds, texts);
  return texts;
}

int MostAtOnce(std::vector<Hold> holds) {
  KeepGrantedInOrder(holds);
  std::multiset<std::int64_t> ends;
  int most = 0;
  for (const Hold& hold : holds) {
    ends.erase(ends.begin(), ends.lower_bound(hold.from));
    ends.insert(hold.until);
    most = std::max(most, static_cast<int>(ends.size()));
  }
  return most;
}

}  // namespace holdfast::testing
