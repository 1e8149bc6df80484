#include "cli/holders.h"

#include "absl/strings/str_cat.h"
#include "base/time.h"
#include "cli/report.h"
#include "cli/sharing.h"

namespace holdfast::cli {
namespace {

constexpr int kMostNamedOwners = 3;

std::string ShownOwner(const LockVerdict::Lease& holder) {
  return holder.owner.empty() ? "(no name)" : Printable(holder.owner);
}

}  // namespace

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

}  // namespace holdfast::cli
