#include "cli/holders.h"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "base/duration.h"
#include "cli/report.h"
#include "cli/sharing.h"

namespace holdfast::cli {
namespace {

constexpr int kMostNamedOwners = 3;

bool LastsLonger(const Holder& a, const Holder& b) { return a.left > b.left; }

// A node may have missed a resize.
int CommonestLimit(const std::vector<Holders>& nodes) {
  std::map<int, int> votes;
  int commonest = 0;
  for (const Holders& node : nodes) {
    const int count = ++votes[node.max_holders];
    if (count > votes[commonest]) commonest = node.max_holders;
  }
  return commonest;
}

std::vector<Holder> HoldersOnQuorum(std::vector<Holders> nodes, std::size_t quorum) {
  // Without nonces, readers of the same owner are told apart by the order in which they expire.
  using Identity = std::tuple<int, std::string, std::string>;
  std::map<std::pair<Identity, int>, std::vector<Holder>> grants;
  for (Holders& node : nodes) {
    std::sort(node.listed.begin(), node.listed.end(), LastsLonger);
    std::map<Identity, int> seen;
    for (const Holder& holder : node.listed) {
      const Identity identity(holder.slot, holder.owner, holder.nonce);
      grants[{identity, seen[identity]++}].push_back(holder);
    }
  }
  std::vector<Holder> holders;
  for (auto& [identity, same] : grants) {
    if (same.size() < quorum) continue;
    // A lease lasts until fewer than a quorum of its grants are left.
    std::sort(same.begin(), same.end(), LastsLonger);
    holders.push_back(same[quorum - 1]);
  }
  return holders;
}

std::string ShownOwner(const Holder& holder) {
  return holder.owner.empty() ? "(no name)" : Printable(holder.owner);
}

}  // namespace

Holders AgreedHolders(std::vector<Holders> nodes, std::size_t quorum) {
  const auto has_readers = [](const Holders& node) { return node.max_holders == 0; };
  const bool readers =
      std::cmp_greater_equal(std::count_if(nodes.begin(), nodes.end(), has_readers), quorum);
  std::erase_if(nodes, [&](const Holders& node) { return has_readers(node) != readers; });
  if (nodes.size() < quorum) return {};
  const int limit = CommonestLimit(nodes);
  if (std::all_of(nodes.begin(), nodes.end(), std::mem_fn(&Holders::is_complete))) {
    std::vector<Holder> listed = HoldersOnQuorum(std::move(nodes), quorum);
    const int count = static_cast<int>(listed.size());
    return {count, limit, std::move(listed)};
  }
  std::sort(nodes.begin(), nodes.end(),
            [](const Holders& a, const Holders& b) { return a.count > b.count; });
  const Holders& middle = nodes[quorum - 1];
  return {middle.count, limit, HoldersOnQuorum({middle}, 1)};
}

std::string OwnersText(const Holders& holders) {
  std::string text;
  int named = 0;
  for (const Holder& holder : holders.listed) {
    if (named == kMostNamedOwners) {
      return absl::StrCat(text, " and ", holders.count - named, " more");
    }
    absl::StrAppend(&text, named++ == 0 ? "" : ", ", ShownOwner(holder));
  }
  return text;
}

std::string HoldersTable(const Holders& holders, const std::string& indent) {
  if (holders.count == 0) return "";
  if (holders.listed.empty()) {
    return indent + "to see who they are, the user needs the right +hgetall\n";
  }
  Rows rows = {{"SLOT", "HOLDER", "LEFT"}};
  for (const Holder& holder : holders.listed) {
    rows.push_back(
        {absl::StrCat(holder.slot), ShownOwner(holder), core::FormatDuration(holder.left)});
  }
  if (holders.max_holders == 0) {
    for (std::vector<std::string>& row : rows) row.erase(row.begin());
  }
  std::string text = Table(rows, indent);
  if (holders.is_complete()) return text;
  return absl::StrCat(text, indent, "... and ", holders.count - std::ssize(holders.listed),
                      " more\n");
}

void AddHoldersToJson(const Holders& holders, bool is_held, nlohmann::ordered_json& json) {
  const Sharing sharing = {.shared = holders.count > 0 && holders.max_holders == 0,
                           .max_holders = holders.max_holders};
  json["mode"] = nullptr;
  if (is_held) json["mode"] = sharing.mode();
  json["holders"] = holders.count;
  json["max_holders"] = holders.max_holders;
  auto& leases = json["leases"] = nlohmann::ordered_json::array();
  for (const Holder& holder : holders.listed) {
    leases.push_back(
        {{"slot", holder.slot}, {"holder", holder.owner}, {"remaining_ms", holder.left.count()}});
  }
}

}  // namespace holdfast::cli
