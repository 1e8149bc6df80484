#include "lock/core/share.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "holdfast/options.h"
#include "lock/core/key_set.h"
#include "lock/core/limits.h"

namespace holdfast::core {
namespace {

// How many slot numbers of permits a grant may list. Must match scripts/shared/parts/holders.lua.
constexpr std::size_t kMostListedSlots = 16;

}  // namespace

std::optional<Grant> ParseGrant(std::string_view text, int limit) {
  const std::size_t comma = text.find(',');
  const auto counter = ParseNumber<std::int64_t>(text.substr(0, comma));
  if (!counter || !IsValidFenceCounter(*counter)) return std::nullopt;
  Grant grant = {.counter = *counter, .slots = {}};
  if (limit == 0) return grant;
  if (comma == text.npos) return std::nullopt;
  for (const absl::string_view digits : absl::StrSplit(ToAbsl(text.substr(comma + 1)), ',')) {
    const int slot = ParseNumber<int>(ToStd(digits)).value_or(0);
    if (slot < 1 || slot > limit || grant.slots.size() == kMostListedSlots) return std::nullopt;
    grant.slots.push_back(slot);
  }
  return grant;
}

int AgreedPermitSlot(std::span<const Slots> grants, int quorum) {
  for (const Slots& grant : grants) {
    if (grant.empty()) continue;
    const int slot = grant.front();
    const auto has_same_slot = [&](const Slots& other) {
      return !other.empty() && other.front() == slot;
    };
    if (std::ranges::count_if(grants, has_same_slot) >= quorum) return slot;
  }
  return 0;
}

int MostOfferedPermitSlot(std::span<const Slots> grants, std::uint64_t choice) {
  Slots best;
  std::ptrdiff_t most_nodes = 0;
  for (const Slots& grant : grants) {
    for (const int slot : grant) {
      const auto has_slot = [&](const Slots& other) { return std::ranges::contains(other, slot); };
      const auto node_count = std::ranges::count_if(grants, has_slot);
      if (node_count > most_nodes) best.clear();
      most_nodes = std::max(most_nodes, node_count);
      if (node_count == most_nodes) best.push_back(slot);
    }
  }
  return best.empty() ? 0 : best[choice % best.size()];
}

// "-0", the suffix of a read lock, is not formatted, because it is needed so often: every exclusive
// lock prepares it, in case it is downgraded to a read lock.
std::string TokenSuffix(int slot) { return slot == 0 ? "-0" : absl::StrCat("-", slot); }

std::optional<Share> ShareOfToken(std::string_view token) {
  if (token.size() <= kNonceDigits) return Share();
  const std::string_view suffix = token.substr(kNonceDigits);
  const int slot = ParseNumber<int>(suffix.substr(1)).value_or(-1);
  if (slot < 0 || slot > kMaxPermits || suffix != TokenSuffix(slot)) return std::nullopt;
  return Share{.is_shared = true, .slot = slot};
}

std::string HoldersText(int holders, int limit) {
  if (limit == 0) return absl::StrCat(holders, holders == 1 ? " reader" : " readers");
  if (holders > limit) return absl::StrCat(holders, " permits (the limit is now ", limit, ")");
  return absl::StrCat(holders, " of ", limit, limit == 1 ? " permit" : " permits");
}

}  // namespace holdfast::core
