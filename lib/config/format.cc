#include "config/format.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace holdfast::detail {
namespace {

bool HasAny(const ConfigValue& file, std::initializer_list<std::string_view> keys) {
  return std::any_of(keys.begin(), keys.end(), [&](std::string_view key) { return file.Has(key); });
}

bool IsDeepstream(const ConfigValue& file) {
  const ConfigValue* const cache = file.Find("cache");
  return HasAny(file, {"plugins", "connectionEndpoints"}) ||
         (cache != nullptr && HasAny(*cache, {"name", "options"}));
}

bool HasRedlockKeys(const ConfigValue& file) {
  return HasAny(file, {"redlockOptions", "redlockTTL"});
}

bool IsAlova(const ConfigValue& file) {
  if (HasRedlockKeys(file)) return true;
  if (file.Has("nodes")) return file.Has("options");
  if (file.Has("sentinel")) return false;
  return HasAny(file, {"host", "port", "path", "sentinels", "db", "username", "password"});
}

// JSON with nothing but the addresses of nodes is valid for Holdfast, and is also how alova's guide
// describes a cluster.
bool HasOnlyAddresses(const ConfigValue& file) {
  if (!file.is_json || !file.Has("nodes")) return false;
  const std::vector<ConfigValue>& nodes = file.Find("nodes")->children;
  const bool alone = file.children.size() == (file.Has("keyPrefix") ? 2 : 1) && !nodes.empty();
  return alone && std::all_of(nodes.begin(), nodes.end(), [](const ConfigValue& node) {
           return node.Has("host") && node.children.size() == (node.Has("port") ? 2 : 1);
         });
}

// The guide of node-redis has such a file.
bool HasOnlyTimeout(const ConfigValue& file) {
  return file.children.size() == 1 && file.Has("connectTimeout") &&
         file.children.front().text.find_first_not_of("0123456789") == std::string::npos;
}

std::string HowToChoose(const char* formats) {
  return absl::StrCat("Set the format to ", formats,
                      " with --config-format, HOLDFAST_CONFIG_FORMAT or the ConfigFormat argument");
}

}  // namespace

absl::StatusOr<ConfigFormat> ReadFormatName(const char* source, const std::string& text) {
  constexpr std::pair<const char*, ConfigFormat> kNames[] = {
      {"", ConfigFormat::kAuto},
      {"auto", ConfigFormat::kAuto},
      {"holdfast", ConfigFormat::kHoldfast},
      {"loopback", ConfigFormat::kLoopBack},
      {"deepstream", ConfigFormat::kDeepstream},
      {"node-redis", ConfigFormat::kNodeRedis},
      {"alova", ConfigFormat::kAlova}};
  for (const auto& [name, format] : kNames) {
    if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(text), name)) return format;
  }
  return ConfigError(source, absl::StrCat("must be ", kFormatNames,
                                          " (the tool that the file belongs to; YAML and JSON are "
                                          "always read)"));
}

ConfigFormat GuessFormat(const ConfigValue& file) {
  if (file.Has("connector")) return ConfigFormat::kLoopBack;
  if (IsDeepstream(file)) return ConfigFormat::kDeepstream;
  if (HasAny(file, {"socket", "rootNodes", "sentinelRootNodes", "url"})) {
    return ConfigFormat::kNodeRedis;
  }
  return IsAlova(file) ? ConfigFormat::kAlova : ConfigFormat::kHoldfast;
}

void CheckGuess(const ConfigValue& file, const Overrides& overrides, ConfigReader& reader) {
  if (overrides.replaces_servers && overrides.key_prefix) return;
  const ConfigValue whole = {.line = file.line};
  if (HasOnlyAddresses(file)) {
    const char* const prefix =
        file.Has("keyPrefix") ? "the file's keyPrefix" : "the key prefix 'lock:'";
    return reader.Report(
        *file.Find("nodes"),
        absl::StrCat(
            "can be read in two ways. In Holdfast's format these are independent servers, "
            "and locks have ",
            prefix, ". In alova's format they are one cluster, and locks have no key prefix. ",
            HowToChoose("holdfast or alova"),
            "; or write the nodes as URLs for Holdfast, or add \"options\": {} for alova"));
  }
  if (HasOnlyTimeout(file) && !overrides.names_servers) {
    return reader.Notice(
        whole,
        "in Holdfast's format this file names no server; in that of node-redis it would "
        "mean localhost:6379. " +
            HowToChoose("node-redis if you mean that server,"));
  }
  // Any client could have a login or a database. Such a file must not take the key prefix away from
  // servers that it does not name.
  const bool generic = GuessFormat(file) == ConfigFormat::kAlova && !HasRedlockKeys(file) &&
                       !HasAny(file, {"nodes", "sentinels"}) && !reader.has_read_address();
  if (generic && overrides.names_servers && !overrides.key_prefix) {
    reader.Report(
        whole,
        "this file names no server, and can be read in two ways. In alova's format locks "
        "have no key prefix. In the formats of node-redis and LoopBack they have the "
        "key prefix 'lock:'. " +
            HowToChoose(file.Has("db") ? "alova or loopback" : "alova, node-redis or loopback"));
  }
}

void NoticeBareAddress(const ConfigValue& text, bool in_code, ConfigReader& reader) {
  const ConfigValue* const database = text.Find("db");
  if (!in_code && (database == nullptr || WholeNumber(*database).value_or(0) == 0)) return;
  if (GuessFormat(text) != ConfigFormat::kAlova || HasRedlockKeys(text) ||
      HasAny(text, {"nodes", "atomize"})) {
    return;
  }
  reader.Notice({.line = text.line},
                "a server without a URL is read in alova's format, where locks have no key prefix "
                "and are in database 0, so they do not exclude clients that use a URL. Write "
                "{nodes: [URL]}, and add keyPrefix: '' to keep the present locks; or add "
                "redlockOptions: {} if you mean alova's format");
}

bool NamesRedis(const ConfigValue& part) {
  const ConfigValue* const connector = part.Find("connector");
  return connector == nullptr
             ? HasAny(part, {"host", "url", "socket", "sentinels", "sentinelRootNodes"})
             : connector->text.ends_with("redis");
}

}  // namespace holdfast::detail
