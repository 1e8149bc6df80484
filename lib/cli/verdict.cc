#include "cli/verdict.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/time.h"
#include "cli/exit_codes.h"
#include "cli/report.h"
#include "lock/core/nodes/first_wait.h"

namespace holdfast::cli {
namespace {

using State = LockVerdict::State;
using Claim = LockVerdict::Claim;

int VotingNodesIn(const Inspection& inspection) {
  return static_cast<int>(
      std::count_if(inspection.nodes.begin(), inspection.nodes.end(), [](const NodeView& view) {
        return view.state != NodeView::State::kUnreachable && view.admission.empty();
      }));
}

std::string OfNodes(int count, const LockVerdict& lock) {
  return absl::StrCat(count, " of ", lock.nodes, lock.nodes == 1 ? " node" : " nodes");
}

const Claim& LargestClaim(const LockVerdict& lock) {
  return *std::max_element(lock.claims.begin(), lock.claims.end(),
                           [](const Claim& a, const Claim& b) { return a.nodes < b.nodes; });
}

// Returns "2 of 5 nodes have a key of alice, 1 of bob".
std::string ClaimsText(const LockVerdict& lock) {
  std::string text;
  for (const Claim& claim : lock.claims) {
    std::string owner = HolderText(claim.owner);
    if (claim.kind == Claim::Kind::kForeign) owner = "another program";
    if (claim.kind == Claim::Kind::kReaders) owner = "readers";
    if (claim.kind == Claim::Kind::kPermits) owner = "permits";
    if (text.empty()) {
      text = absl::StrCat(claim.nodes, " of ", lock.nodes, " nodes ",
                          claim.nodes == 1 ? "has" : "have", " a key of ", owner);
    } else {
      absl::StrAppend(&text, ", ", claim.nodes, " of ", owner);
    }
  }
  return text;
}

std::string StateSummary(const LockVerdict& lock, int quorum) {
  if (IsTaken(lock)) {
    return absl::StrCat(
        "held by ",
        lock.state == State::kHeld ? HolderText(lock.holder) : "a key of another program", " on ",
        OfNodes(LargestClaim(lock).nodes, lock), ", ",
        lock.remaining ? core::FormatDuration(*lock.remaining) + " left" : "which never expires");
  }
  if (lock.state == State::kUnknown) return NoteOf(lock);
  if (lock.state == State::kFree) {
    std::string text =
        lock.free_nodes == lock.nodes ? "free" : "free on " + OfNodes(lock.free_nodes, lock);
    if (lock.max_holders == 0) return text;
    return absl::StrCat(text, ", ", lock.max_holders,
                        lock.max_holders == 1 ? " permit" : " permits");
  }
  int claiming = 0;
  int foreign = 0;
  for (const Claim& claim : lock.claims) {
    const int count = claim.kind == Claim::Kind::kExclusive ? 1 : claim.nodes;
    (claim.kind == Claim::Kind::kForeign ? foreign : claiming) += count;
  }
  return absl::StrCat("split: nobody has the ", quorum, " nodes needed (", lock.free_nodes,
                      " free, ", claiming, " claiming, ", foreign, " foreign, ", lock.silent_nodes,
                      " silent)");
}

}  // namespace

std::string SummaryOf(const Inspection& inspection) {
  const LockVerdict& lock = inspection.verdict;
  if (QuorumVotes(inspection)) return StateSummary(lock, inspection.quorum);
  const std::string state =
      ExitCodeOf(inspection) == kExitOk ? StateSummary(lock, inspection.quorum) + "; " : "";
  const std::string wait = core::FirstWaitIn(inspection.nodes, &NodeView::admission);
  if (!wait.empty()) return state + Printable(wait);
  return absl::StrCat(state, "only ", OfNodes(VotingNodesIn(inspection), lock), " can vote, and ",
                      inspection.quorum, inspection.quorum == 1 ? " is needed" : " are needed");
}

bool QuorumVotes(const Inspection& inspection) {
  return VotingNodesIn(inspection) >= inspection.quorum;
}

bool IsTaken(const LockVerdict& lock) {
  return lock.state == State::kHeld || lock.state == State::kForeign;
}

std::string HolderText(const std::string& owner) {
  return owner.empty() ? "somebody without a name" : Printable(owner);
}

std::string NoteOf(const LockVerdict& lock) {
  if (lock.claims.empty() || lock.state == State::kHeld) return "";
  if (lock.state == State::kForeign) {
    return "taken by a " + LargestClaim(lock).owner + " of another program";
  }
  if (lock.state == State::kSplit) return "held by nobody, but not free: " + ClaimsText(lock);
  if (lock.state == State::kUnknown) {
    return absl::StrCat("perhaps held: ", ClaimsText(lock), "; ", lock.silent_nodes,
                        lock.silent_nodes == 1 ? " does not vote" : " do not vote");
  }
  const bool foreign = lock.claims.size() == 1 && lock.claims[0].kind == Claim::Kind::kForeign;
  return "free: " + ClaimsText(lock) + (foreign ? "" : ", from an attempt or a lost lock");
}

std::string NoteOf(const NodeView& view) {
  if (view.admission.empty()) return Printable(view.reason);
  // SummaryOf() explains the first wait.
  return absl::StrCat("cannot vote: ",
                      core::IsFirstWait(view.admission) ? kLooksNew : Printable(view.admission));
}

const char* StateName(LockVerdict::State state) {
  switch (state) {
    case State::kFree:
      return "free";
    case State::kHeld:
      return "held";
    case State::kForeign:
      return "foreign";
    case State::kSplit:
      return "split";
    case State::kUnknown:
      break;
  }
  return "unknown";
}

int ExitCodeOf(const Inspection& inspection) {
  const LockVerdict& lock = inspection.verdict;
  if (lock.nodes - lock.silent_nodes >= inspection.quorum) return kExitOk;
  const auto denied = std::count_if(inspection.nodes.begin(), inspection.nodes.end(),
                                    [](const NodeView& view) { return view.denied; });
  const auto others = static_cast<int>(inspection.nodes.size()) - static_cast<int>(denied);
  return others < inspection.quorum ? kExitDenied : kExitNoQuorum;
}

}  // namespace holdfast::cli
