#include "cli/verdict.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/duration.h"
#include "cli/exit_codes.h"
#include "cli/report.h"
#include "holdfast/nodes.h"
#include "lock/core/share.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

using State = Verdict::State;

// The ttls of the keys of one holder, on the nodes that have such a key.
using Ttls = std::vector<milliseconds>;

struct Count {
  std::map<std::string, Ttls> holders;
  std::vector<Holders> sharing;  // Of the nodes that have readers or permits.
  Ttls sharing_ttls;
  Ttls foreign;
  std::size_t free = 0;
  std::size_t silent = 0;  // Nodes that do not say whether the lock is free.
  std::size_t voting = 0;
};

Holders HoldersIn(const NodeView& view) {
  Holders holders = {.count = view.holders, .max_holders = view.max_holders};
  for (const NodeView::Lease& lease : view.leases) {
    holders.listed.push_back({.slot = lease.slot, .owner = lease.owner, .left = lease.ttl});
  }
  return holders;
}

Count CountViews(const Inspection& inspection) {
  Count count;
  for (const NodeView& view : inspection.nodes) {
    const bool votes = view.state != NodeView::State::kUnreachable && view.admission.empty();
    count.voting += votes ? 1 : 0;
    const milliseconds ttl = view.ttl.value_or(milliseconds::max());
    switch (view.state) {
      case NodeView::State::kFree:
        // A node that does not vote may have lost the key.
        ++(votes ? count.free : count.silent);
        break;
      case NodeView::State::kHeld:
        if (view.holders > 0) {
          count.sharing.push_back(HoldersIn(view));
          count.sharing_ttls.push_back(ttl);
        } else {
          count.holders[view.holder].push_back(ttl);
        }
        break;
      case NodeView::State::kForeign:
        count.foreign.push_back(ttl);
        break;
      case NodeView::State::kUnreachable:
        ++count.silent;
        break;
    }
  }
  return count;
}

std::string OnNodes(std::size_t count, const Inspection& inspection) {
  return absl::StrCat(" on ", count, " of ", inspection.nodes.size(),
                      inspection.nodes.size() == 1 ? " node" : " nodes");
}

std::string TooFewVote(const Count& count, const Inspection& inspection) {
  return absl::StrCat("only ", count.voting, " of ", inspection.nodes.size(),
                      inspection.nodes.size() == 1 ? " node" : " nodes", " can vote, and ",
                      inspection.quorum, inspection.quorum == 1 ? " is needed" : " are needed");
}

// Returns the verdict on a lock that a quorum of nodes reports as held.
Verdict HeldBy(State state, const std::string& by, Ttls ttls, const Inspection& inspection) {
  // The lock is held until fewer than a quorum of its keys are left.
  std::sort(ttls.begin(), ttls.end(), std::greater<>());
  const milliseconds last = ttls[static_cast<std::size_t>(inspection.quorum - 1)];
  Verdict verdict{.state = state};
  verdict.summary = absl::StrCat("held by ", by, OnNodes(ttls.size(), inspection));
  if (last == milliseconds::max()) {
    verdict.summary += ", which never expires";
  } else {
    verdict.remaining = last;
    absl::StrAppend(&verdict.summary, ", ", core::FormatDuration(last), " left");
  }
  return verdict;
}

// Returns the number of permits that a quorum knows, or 0.
int RememberedPermits(const Inspection& inspection) {
  const std::vector<NodeView>& views = inspection.nodes;
  for (const NodeView& view : views) {
    const auto same = [&](const NodeView& other) { return other.max_holders == view.max_holders; };
    if (std::count_if(views.begin(), views.end(), same) >= inspection.quorum) {
      return view.max_holders;
    }
  }
  return 0;
}

Verdict JudgeCount(const Count& count, const Inspection& inspection) {
  const auto quorum = static_cast<std::size_t>(inspection.quorum);
  const std::size_t nodes = inspection.nodes.size();
  for (const auto& [holder, ttls] : count.holders) {
    if (ttls.size() < quorum) continue;
    const std::string shown = holder.empty() ? "somebody without a name" : Printable(holder);
    Verdict verdict = HeldBy(State::kHeld, shown, ttls, inspection);
    verdict.holder = holder;
    return verdict;
  }
  if (const Holders holders = AgreedHolders(count.sharing, quorum); holders.count > 0) {
    const std::string text = core::HoldersText(holders.count, holders.max_holders);
    Verdict verdict = HeldBy(State::kHeld, text, count.sharing_ttls, inspection);
    verdict.holder = text;
    verdict.holders = holders;
    return verdict;
  }
  if (count.foreign.size() >= quorum) {
    return HeldBy(State::kForeign, "a key of another program", count.foreign, inspection);
  }
  if (count.free >= quorum) {
    const std::string on = count.free == nodes ? "" : OnNodes(count.free, inspection);
    Verdict verdict = {.state = State::kFree, .summary = "free" + on};
    const int permits = verdict.holders.max_holders = RememberedPermits(inspection);
    if (permits > 0) {
      absl::StrAppend(&verdict.summary, ", ", permits, permits == 1 ? " permit" : " permits");
    }
    return verdict;
  }
  if (nodes - count.silent < quorum) return {.summary = TooFewVote(count, inspection)};
  return {
      .state = State::kSplit,
      .summary = absl::StrCat("split: nobody has the ", quorum, " nodes needed (", count.free,
                              " free, ", count.holders.size() + count.sharing.size(), " claiming, ",
                              count.foreign.size(), " foreign, ", count.silent, " silent)")};
}

}  // namespace

Verdict Judge(const Inspection& inspection) {
  const Count count = CountViews(inspection);
  Verdict verdict = JudgeCount(count, inspection);
  verdict.quorum_votes = count.voting >= static_cast<std::size_t>(inspection.quorum);
  if (verdict.quorum_votes || verdict.state == State::kUnknown) return verdict;
  absl::StrAppend(&verdict.summary, "; ", TooFewVote(count, inspection));
  return verdict;
}

std::string NoteOf(const NodeView& view) {
  if (view.admission.empty()) return Printable(view.reason);
  return absl::StrCat("cannot vote: ", Printable(view.admission));
}

const char* StateName(Verdict::State state) {
  switch (state) {
    case Verdict::State::kFree:
      return "free";
    case Verdict::State::kHeld:
      return "held";
    case Verdict::State::kForeign:
      return "foreign";
    case Verdict::State::kSplit:
      return "split";
    case Verdict::State::kUnknown:
      break;
  }
  return "unknown";
}

int ExitCodeOf(const Verdict& verdict, const Inspection& inspection) {
  if (verdict.state != Verdict::State::kUnknown) return kExitOk;
  const auto denied = std::count_if(inspection.nodes.begin(), inspection.nodes.end(),
                                    [](const NodeView& view) { return view.denied; });
  const auto others = static_cast<int>(inspection.nodes.size()) - static_cast<int>(denied);
  return others < inspection.quorum ? kExitDenied : kExitNoQuorum;
}

}  // namespace holdfast::cli
