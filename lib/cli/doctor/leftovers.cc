#include "cli/doctor/leftovers.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/time.h"
#include "cli/common/lock_text.h"
#include "cli/common/report.h"

namespace holdfast::cli {
namespace {

using Leftover = RestartCheck::Leftover;

std::string HowToRemove(const Leftover& leftover) {
  const std::string name = NameForShell(leftover.name);
  if (!leftover.holder) return "To remove it, run: holdfast break " + name;
  return absl::StrCat("To remove it, repeat holdfast release ", name,
                      " with the old token. Without that token, wait until the name is free, and "
                      "run holdfast break: now it would remove the lock of ",
                      HolderText(*leftover.holder), ".");
}

std::string LeftoverText(const Leftover& leftover) {
  const std::string name = Printable(leftover.name);
  const std::string owner = HolderText(leftover.owner);
  const std::string nodes = absl::StrJoin(leftover.nodes, ", ");
  if (!leftover.is_certain) {
    return absl::StrCat("\n    ", name, ": perhaps held by ", owner, ", who has a key on ", nodes,
                        ". Check again when all nodes vote.");
  }
  return absl::StrCat(
      "\nwarning: ", name, ": a leftover key of ", owner, " is on ", nodes, " (",
      leftover.remaining ? core::FormatDuration(*leftover.remaining) + " left" : "never ends",
      "), so the name cannot be granted there. A release has missed that key, or the other "
      "servers have lost the lock.\n    ",
      HowToRemove(leftover));
}

}  // namespace

std::string LeftoversText(std::vector<Leftover> leftovers) {
  constexpr std::size_t kMostDescribed = 5;
  const auto forbids_restart = [](const Leftover& leftover) { return leftover.forbids_restart; };
  std::ranges::stable_partition(leftovers, forbids_restart);
  const std::size_t more = leftovers.size() - std::min(leftovers.size(), kMostDescribed);
  leftovers.resize(leftovers.size() - more);
  std::string text;
  for (const Leftover& leftover : leftovers) text += LeftoverText(leftover);
  if (more > 0) absl::StrAppend(&text, "\n    ... and ", more, " more, which --json lists");
  return text;
}

nlohmann::ordered_json LeftoversAsJson(const std::vector<Leftover>& leftovers) {
  auto all = nlohmann::ordered_json::array();
  for (const Leftover& leftover : leftovers) {
    nlohmann::ordered_json json = {{"name", leftover.name},
                                   {"owner", leftover.owner},
                                   {"nodes", leftover.nodes},
                                   {"remaining_ms", nullptr},
                                   {"holder", nullptr},
                                   {"certain", leftover.is_certain},
                                   {"forbids_restart", leftover.forbids_restart}};
    if (leftover.remaining) json["remaining_ms"] = leftover.remaining->count();
    if (leftover.holder) json["holder"] = *leftover.holder;
    all.push_back(std::move(json));
  }
  return all;
}

}  // namespace holdfast::cli
