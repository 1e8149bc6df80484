#include "config/exclude.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/text.h"
#include "config/servers.h"
#include "lock/core/limits.h"

namespace holdfast::config {
namespace {

// A named type, so that the list can be read back from the std::function.
struct ExcludeFilter {
  bool operator()(const NodeInfo& server) const {
    return std::ranges::none_of(
        entries, [&](const std::string& entry) { return ExcludesServer(entry, server); });
  }

  std::vector<std::string> entries;
};

bool LooksLikeUrl(const std::string& entry) { return entry.contains("://") || entry.contains('@'); }

// An IPv6 address may be written with or without its brackets.
std::string WithoutBrackets(const std::string& address) {
  return absl::StrReplaceAll(address, {{"[", ""}, {"]", ""}});
}

bool IsAddress(std::string_view entry) {
  if (entry.contains(' ')) return false;
  const std::size_t colon = entry.rfind(':');
  if (colon == std::string_view::npos) return false;
  return core::ParseNumber<std::uint16_t>(entry.substr(colon + 1)).has_value();
}

}  // namespace

bool ExcludesServer(const std::string& entry, const NodeInfo& server) {
  return entry == server.zone ||
         absl::EqualsIgnoreCase(WithoutBrackets(entry), WithoutBrackets(server.address));
}

void ReadExclude(const ConfigValue& value, ConfigReader& reader, ClientOptions& options) {
  std::vector<std::string> entries;
  reader.Put(value.kind == ConfigValue::kText ? ListOfUrls(value.text) : value, {"", &entries});
  std::erase(entries, "");
  // A URL may contain a password, so it must not get into any message.
  if (std::ranges::any_of(entries, LooksLikeUrl)) {
    reader.Report(value,
                  "takes names of zones, and addresses without a scheme or @: write host:port");
    return;
  }
  options.node_filter = nullptr;
  if (!entries.empty()) options.node_filter = ExcludeFilter{std::move(entries)};
}

std::vector<std::string> ExcludedBy(const ClientOptions& options) {
  const auto* const filter = options.node_filter.target<ExcludeFilter>();
  return filter == nullptr ? std::vector<std::string>() : filter->entries;
}

absl::Status CheckExclude(const ClientOptions& options) {
  if (ExcludedBy(options).empty() || core::IsOneCluster(options)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "applies only to a single cluster. With independent servers, remove the server from the "
      "list instead, in all clients");
}

void NoticeUnknownExclusions(Config& config) {
  std::unordered_set<std::string_view> zones;
  for (const auto& [address, zone] : config.locks.zones) zones.insert(zone);
  for (const std::string& entry : ExcludedBy(config.locks)) {
    if (IsAddress(entry) || zones.contains(entry)) continue;
    config.notices.push_back(
        absl::StrCat("exclude: \"", core::Printable(entry),
                     "\" has no effect, because it is neither host:port nor a name in `zones`"));
  }
}

}  // namespace holdfast::config
