#include "cli/common/lock_text.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/time.h"
#include "cli/common/app.h"
#include "cli/common/exit_codes.h"
#include "cli/common/process.h"
#include "cli/common/report.h"

namespace holdfast::cli {
namespace {

using State = LockVerdict::State;
using Claim = LockVerdict::Claim;

int VotingNodesIn(const Inspection& inspection) {
  return static_cast<int>(std::ranges::count_if(inspection.nodes, [](const NodeView& view) {
    return view.state != NodeView::State::kUnreachable && view.admission.empty();
  }));
}

std::string OfNodes(int count, const LockVerdict& lock) {
  return lock.nodes == 1 ? "the server" : absl::StrCat(count, " of ", lock.nodes, " nodes");
}

const Claim& LargestClaim(const LockVerdict& lock) {
  return *std::ranges::max_element(
      lock.claims, [](const Claim& a, const Claim& b) { return a.nodes < b.nodes; });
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
      text = absl::StrCat(OfNodes(claim.nodes, lock), " ", claim.nodes == 1 ? "has" : "have",
                          " a key of ", owner);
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
        lock.remaining ? core::FormatDuration(*lock.remaining) + " left" : "which never expires",
        KeptClause(lock), WorkerClause(lock));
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

constexpr int kMostNamedOwners = 3;

std::string ShownOwner(const LockVerdict::Lease& holder) {
  return holder.owner.empty() ? "(no name)" : Printable(holder.owner);
}

std::string FormatTime(const std::tm& time, const char* format) {
  char text[32];
  return {text, std::strftime(text, sizeof text, format, &time)};
}

}  // namespace

std::string SummaryOf(const Inspection& inspection) {
  const LockVerdict& lock = inspection.verdict;
  if (QuorumVotes(inspection)) return StateSummary(lock, inspection.quorum);
  const std::string state =
      ExitCodeOf(inspection) == kExitOk ? StateSummary(lock, inspection.quorum) + "; " : "";
  const auto waits = std::ranges::find(inspection.nodes, NodeCause::kFirstWait, &NodeView::cause);
  if (waits != inspection.nodes.end()) {
    return state + Printable(core::WithoutRemedies(waits->admission, waits->remedies));
  }
  if (lock.nodes == 1) {
    const bool is_unreachable = inspection.nodes.front().state == NodeView::State::kUnreachable;
    return state + (is_unreachable ? "the server cannot be used" : "the server grants no locks");
  }
  return absl::StrCat(state, "only ", OfNodes(VotingNodesIn(inspection), lock), " can vote, and ",
                      inspection.quorum, " are needed");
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

std::string NameForShell(const std::string& name) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) || std::string_view("-_.:/").contains(c);
  };
  return !name.starts_with('-') && std::ranges::all_of(name, is_plain) ? name : "NAME";
}

std::string NoteOf(const LockVerdict& lock) {
  if (lock.state == State::kHeld && !lock.takeover_of.empty()) {
    return "works under " + Printable(lock.takeover_of);
  }
  if (lock.claims.empty() || lock.state == State::kHeld) return "";
  if (lock.state == State::kForeign) {
    return "taken by a " + LargestClaim(lock).owner + " of another program";
  }
  if (lock.state == State::kSplit) return "held by nobody, but not free: " + ClaimsText(lock);
  if (lock.state == State::kUnknown) {
    if (lock.nodes == 1) return "perhaps held: " + ClaimsText(lock) + ", but grants no locks";
    return absl::StrCat("perhaps held: ", ClaimsText(lock), "; ", lock.silent_nodes,
                        lock.silent_nodes == 1 ? " does not vote" : " do not vote");
  }
  const bool foreign = lock.claims.size() == 1 && lock.claims[0].kind == Claim::Kind::kForeign;
  return "free: " + ClaimsText(lock) + (foreign ? "" : ", from an attempt or a lost lock");
}

std::string ReasonOf(const NodeView& view) {
  // SummaryOf() explains the first wait.
  if (view.cause == NodeCause::kFirstWait) return kLooksNew;
  const std::string& reason = view.admission.empty() ? view.reason : view.admission;
  return Printable(core::WithoutRemedies(reason, view.remedies));
}

core::Remedies RemediesOf(const Inspection& inspection) {
  core::Remedies remedies;
  for (const NodeView& view : inspection.nodes) core::AddRemedies(view.remedies, remedies);
  return remedies;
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
  const auto denied =
      std::ranges::count_if(inspection.nodes, [](const NodeView& view) { return view.denied; });
  const auto others = static_cast<int>(inspection.nodes.size()) - static_cast<int>(denied);
  return others < inspection.quorum ? kExitDenied : kExitNoQuorum;
}

std::string OwnersText(const LockVerdict& lock) {
  std::string text;
  int named = 0;
  for (const LockVerdict::Lease& holder : lock.leases) {
    if (named == kMostNamedOwners) {
      return absl::StrCat(text, " and ", lock.holders - named, " more");
    }
    absl::StrAppend(&text, named++ == 0 ? "" : ", ", ShownOwner(holder));
  }
  return text;
}

std::string HoldersTable(const LockVerdict& lock, const std::string& indent) {
  if (lock.holders == 0) return "";
  if (lock.leases.empty()) {
    return indent + "to see who they are, the user needs the permission +hgetall\n";
  }
  Rows rows = {{"SLOT", "HOLDER", "LEFT"}};
  for (const LockVerdict::Lease& holder : lock.leases) {
    rows.push_back(
        {absl::StrCat(holder.slot), ShownOwner(holder), core::FormatDuration(holder.remaining)});
    if (lock.without_spare) {
      rows.back().emplace_back(holder.without_spare ? "no node to spare" : "");
    }
  }
  if (lock.without_spare) rows[0].emplace_back("NOTE");
  if (lock.max_holders == 0) {
    for (std::vector<std::string>& row : rows) row.erase(row.begin());
  }
  std::string text = Table(rows, indent);
  if (std::ssize(lock.leases) >= lock.holders) return text;
  return absl::StrCat(text, indent, "... and ", lock.holders - std::ssize(lock.leases), " more\n");
}

void AddHoldersToJson(const LockVerdict& lock, nlohmann::ordered_json& json) {
  const Sharing sharing = {.shared = lock.holders > 0 && lock.max_holders == 0,
                           .max_holders = lock.max_holders};
  json["mode"] = nullptr;
  if (lock.state == LockVerdict::State::kHeld) json["mode"] = sharing.mode();
  json["without_spare"] = lock.without_spare;
  if (lock.kept_until) json["kept_until"] = JsonTimeText(*lock.kept_until);
  json["holders"] = lock.holders;
  json["max_holders"] = lock.max_holders;
  auto& leases = json["leases"] = nlohmann::ordered_json::array();
  for (const LockVerdict::Lease& holder : lock.leases) {
    leases.push_back({{"slot", holder.slot},
                      {"holder", holder.owner},
                      {"remaining_ms", holder.remaining.count()},
                      {"without_spare", holder.without_spare}});
  }
}

void AddPattern(CLI::App& app, std::string& pattern) {
  app.add_option("PATTERN", pattern,
                 "Lock names to show. * matches any text, ? matches any character, and [ab] "
                 "matches a or b (default: all)")
      ->check([](const std::string& text) { return text.empty() ? "must not be empty" : ""; }, "",
              "");
}

std::vector<std::string> LockHeadings() {
  return {"NAME", "HOLDER", "SINCE", "LEFT", "FENCE", "WAITING", "NOTE"};
}

std::vector<std::string> LockRow(const LockVerdict& lock) {
  const std::string holder = lock.holder.empty() ? "(no name)" : Printable(lock.holder);
  std::string note = lock.holders > 0 ? OwnersText(lock) : NoteOf(lock);
  if (lock.kept_until) note = "kept until " + LocalTimeText(*lock.kept_until);
  if (lock.without_spare) note = absl::StrCat("no node to spare", note.empty() ? "" : "; ", note);
  return {Printable(lock.name),
          lock.state == LockVerdict::State::kHeld ? holder : "-",
          SinceText(lock),
          LeftText(lock),
          lock.fence == 0 ? "-" : absl::StrCat(lock.fence),
          lock.queue_length == 0 ? "-" : absl::StrCat(lock.queue_length),
          note};
}

std::string LocalTimeText(std::chrono::system_clock::time_point time) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(time);
  std::tm local{};
  localtime_r(&seconds, &local);
  return FormatTime(local, local.tm_gmtoff == 0 && LacksLocalZone() ? "%F %T UTC" : "%F %T");
}

std::string JsonTimeText(std::chrono::system_clock::time_point time) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(time);
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  return FormatTime(utc, "%Y-%m-%dT%H:%M:%SZ");
}

std::string KeptClause(const LockVerdict& lock) {
  return lock.kept_until ? ", kept until " + LocalTimeText(*lock.kept_until) : "";
}

std::string WorkerClause(const LockVerdict& lock) {
  if (!lock.worker) return "";
  return lock.worker->empty() ? ", in use by a worker without a name"
                              : ", in use by the worker " + Printable(*lock.worker);
}

std::string UnknownWorkerNote(const LockVerdict& lock) {
  if (!lock.is_worker_unknown) return "";
  return "note: a worker may be using this lock. Holdfast cannot tell while servers are down or "
         "in quarantine, or if the ACL denies the locks holdfast:takeover:*";
}

void AddWorkerToJson(const LockVerdict& lock, nlohmann::ordered_json& json) {
  if (!lock.kept_until) return;
  json["worker"] = nullptr;
  if (lock.worker) json["worker"] = *lock.worker;
  json["worker_unknown"] = lock.is_worker_unknown;
}

std::string SinceText(const LockVerdict& lock) {
  return lock.since ? LocalTimeText(*lock.since) : "-";
}

std::string LeftText(const LockVerdict& lock) {
  return lock.remaining ? core::FormatDuration(*lock.remaining) : "never ends";
}

nlohmann::ordered_json LockAsJson(const LockVerdict& lock) {
  nlohmann::ordered_json json = {{"name", lock.name},       {"state", StateName(lock.state)},
                                 {"holder", nullptr},       {"since", nullptr},
                                 {"remaining_ms", nullptr}, {"fence", nullptr},
                                 {"note", NoteOf(lock)},    {"queue_length", lock.queue_length}};
  if (lock.state == LockVerdict::State::kHeld) json["holder"] = lock.holder;
  if (lock.remaining) json["remaining_ms"] = lock.remaining->count();
  if (lock.fence != 0) json["fence"] = lock.fence;
  AddHoldersToJson(lock, json);
  if (lock.since) json["since"] = JsonTimeText(*lock.since);
  if (!lock.takeover_of.empty()) json["takeover_of"] = lock.takeover_of;
  return json;
}

absl::StatusOr<LockPage> SurveyLocks(const BlockingClient& client, const std::string& pattern,
                                     const std::function<bool(std::vector<LockVerdict>)>& take) {
  const LockCursor cursor(pattern);
  while (true) {
    absl::StatusOr<LockPage> page = client.ListLocks(cursor);
    if (!page.ok() || page->done || !take(std::exchange(page->locks, {}))) return page;
  }
}

std::chrono::milliseconds PauseAfter(std::chrono::steady_clock::time_point start,
                                     std::chrono::milliseconds usual) {
  const auto took = std::chrono::steady_clock::now() - start;
  return std::max(usual, std::chrono::ceil<std::chrono::milliseconds>(4 * took));
}

}  // namespace holdfast::cli
