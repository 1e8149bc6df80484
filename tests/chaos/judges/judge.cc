#include "chaos/judges/judge.h"

#include "chaos/suite.h"

namespace holdfast::testing {
namespace {

using Texts = std::vector<std::string>;
using Holds = std::vector<Hold>;

std::string Text(const Hold& hold) {
  return "  worker " + std::to_string(hold.worker) + ": token " + std::to_string(hold.fence) +
         ", asked at " + std::to_string(hold.asked) + ", from " + std::to_string(hold.from) +
         " to " + std::to_string(hold.until) + " ns";
}

std::string About(int name, const std::string& what, const Hold& before, const Hold& after) {
  return "name " + std::to_string(name) + ": " + what + "\n" + Text(before) + "\n" + Text(after);
}

std::map<int, Holds> ByName(const Ledger& ledger) {
  std::map<int, Holds> names;
  for (const Hold& hold : ledger.holds()) {
    if (hold.fence != 0) names[hold.name].push_back(hold);
  }
  return names;
}

template <typename Member>
void SortBy(Holds& holds, Member member) {
  std::sort(holds.begin(), holds.end(),
            [member](const Hold& a, const Hold& b) { return a.*member < b.*member; });
}

// Compares each hold with the earlier hold that ended last. AddSurvivors judges the time after a
// break.
void AddOverlaps(int name, Holds holds, Texts& texts) {
  for (Hold& hold : holds) {
    if (hold.breach.begun != 0) hold.until = std::min(hold.until, hold.breach.begun);
  }
  SortBy(holds, &Hold::from);
  const Hold* last = nullptr;
  for (const Hold& hold : holds) {
    if (last != nullptr && hold.from <= last->until) {
      texts.push_back(About(name, "two holders at once", *last, hold));
    }
    if (last == nullptr || hold.until > last->until) last = &hold;
  }
}

// A broken lock ends within its ttl after the break has succeeded, or after another client has got
// the lock. A break that fails may leave the lock intact.
void AddSurvivors(int name, Holds holds, Texts& texts) {
  SortBy(holds, &Hold::from);
  for (std::size_t i = 0; i < holds.size(); ++i) {
    const Hold& hold = holds[i];
    if (hold.breach.begun == 0) continue;
    const std::int64_t last_extension = hold.until - hold.breach.ttl;
    if (i + 1 < holds.size() && holds[i + 1].from < last_extension) {
      texts.push_back(About(name, "a broken lock lives on beside the next", hold, holds[i + 1]));
    } else if (hold.breach.done != 0 && hold.breach.done < last_extension) {
      texts.push_back("name " + std::to_string(name) + ": a broken lock lives on after " +
                      std::to_string(hold.breach.done) + " ns\n" + Text(hold));
    }
  }
}

void AddRepeatedTokens(int name, Holds holds, Texts& texts) {
  SortBy(holds, &Hold::fence);
  for (std::size_t i = 1; i < holds.size(); ++i) {
    if (holds[i - 1].fence != holds[i].fence) continue;
    texts.push_back(About(name, "one token for two", holds[i - 1], holds[i]));
  }
}

// A request made after a token was issued must get a larger token, whatever the clocks do.
void AddFallenTokens(int name, const Holds& holds, Texts& texts) {
  Holds begun = holds;
  Holds asked = holds;
  SortBy(begun, &Hold::from);
  SortBy(asked, &Hold::asked);
  const Hold* largest = nullptr;
  auto next = begun.begin();
  for (const Hold& hold : asked) {
    for (; next != begun.end() && next->from <= hold.asked; ++next) {
      if (largest == nullptr || next->fence > largest->fence) largest = &*next;
    }
    if (largest == nullptr || hold.fence > largest->fence) continue;
    if (hold.fence == largest->fence) continue;  // Reported as a repeated token.
    texts.push_back(About(name, "a token that is not larger", *largest, hold));
  }
}

// Tokens must grow from holder to holder, even if the later holder asked much earlier.
void AddDisorder(int name, Holds holds, Texts& texts) {
  SortBy(holds, &Hold::from);
  for (std::size_t i = 1; i < holds.size(); ++i) {
    const Hold& before = holds[i - 1];
    const Hold& after = holds[i];
    if (before.fence <= after.fence || before.from <= after.asked) continue;
    texts.push_back(About(name, "a token that is not larger", before, after));
  }
}

// A holder that was killed during an increment may or may not have completed it.
void AddLostUpdates(int name, const Counter& counter, Texts& texts) {
  const bool good = counter.raised <= counter.value && counter.value <= counter.begun;
  if (counter.late_writes > 0 || good) return;
  texts.push_back("name " + std::to_string(name) + ": its counter is " +
                  std::to_string(counter.value) + " after " + std::to_string(counter.raised) +
                  " increments");
}

std::string WhatIsWrong(const Write& write, Promise promise) {
  if (write.accepted && write.fence < write.before) return "the store went back";
  if (!write.accepted && write.newest <= write.fence) return "the store refused the newest";
  if (!write.accepted && write.held && promise == Promise::kExclusive) {
    return "the store refused the holder";
  }
  return "";
}

void AddBadWrites(const Ledger& ledger, Promise promise, Texts& texts) {
  for (const Write& write : ledger.writes()) {
    if (write.fence == 0) continue;
    const std::string wrong = WhatIsWrong(write, promise);
    if (wrong.empty()) continue;
    texts.push_back("name " + std::to_string(write.name) + ": " + wrong + ": token " +
                    std::to_string(write.fence) + ", before it " + std::to_string(write.before) +
                    ", answered " + std::to_string(write.newest));
  }
}

void AddLostValue(int name, const Stored& stored, Texts& texts) {
  if (stored.found >= stored.newest) return;
  texts.push_back("name " + std::to_string(name) + ": the store has what was written with token " +
                  std::to_string(stored.found) + " after " + std::to_string(stored.newest));
}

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
    const auto later =
        std::partition_point(records.begin(), records.end(),
                             [&](const Hold& record) { return record.from < hold.asked; });
    if (later != records.begin() && later[-1].fence >= hold.fence) {
      texts.push_back("a fence is not above one from before its call" + LineOf(later[-1]) +
                      LineOf(hold));
    }
    if (records.empty() || hold.fence > records.back().fence) records.push_back(hold);
  }
}

}  // namespace

Texts Violations(Ledger& ledger, Promise promise) {
  Texts texts;
  for (const auto& [name, holds] : ByName(ledger)) {
    AddRepeatedTokens(name, holds, texts);
    AddFallenTokens(name, holds, texts);
    if (promise != Promise::kExclusive) continue;
    AddOverlaps(name, holds, texts);
    AddSurvivors(name, holds, texts);
    AddDisorder(name, holds, texts);
  }
  for (int name = 0; name < kNames; ++name) {
    if (promise == Promise::kExclusive) AddLostUpdates(name, ledger.counter(name), texts);
    AddLostValue(name, ledger.stored(name), texts);
  }
  AddBadWrites(ledger, promise, texts);
  return texts;
}

// Counters stay for days, tombstones for twice max_ttl, and the guard for good.
Texts LeftBehind(const Texts& keys) {
  Texts left;
  std::copy_if(keys.begin(), keys.end(), std::back_inserter(left), [](const std::string& key) {
    // A client that was killed leaves its places in queues to the next hand-over.
    const bool of_ours = key.find("holdfast:fence:") != std::string::npos ||
                         key.ends_with("holdfast:guard") || key == "holdfast:guard:waits" ||
                         key.starts_with("holdfast:client:") || key.starts_with("holdfast:wait:") ||
                         key.starts_with("holdfast:way:") ||
                         key.starts_with("holdfast:guard:revoked:");
    return !of_ours;
  });
  return left;
}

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
