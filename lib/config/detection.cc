#include "config/detection.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"

namespace holdfast::config {
namespace {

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
  return alone && std::ranges::all_of(nodes, [](const ConfigValue& node) {
           return node.Has("host") && node.children.size() == (node.Has("port") ? 2 : 1);
         });
}

// Whether `file` has ioredis's keys, but none that only alova has.
bool IsBareIoRedis(const ConfigValue& file) {
  return GuessFormat(file) == ConfigFormat::kAlova && !HasRedlockKeys(file) &&
         !HasAny(file, {"nodes", "atomize"});
}

// In the options of node-redis, `keyPrefix` is that of the cache.
bool HasPrefixOfCache(const ConfigValue& file) {
  return GuessFormat(file) == ConfigFormat::kNodeRedis && file.Has("keyPrefix") &&
         !StatesDefaultPrefix(file);
}

// Only node-redis has `socket` and `rootNodes`, but people also write `url` in a file for Holdfast.
bool HasPrefixBesideUrl(const ConfigValue& file) {
  return HasPrefixOfCache(file) && file.Has("url");
}

// Returns the end of a sentence that says how the caller can name a format.
std::string HowToName(const ConfigReader& reader, const char* name, const char* enumerator) {
  const std::string variable = absl::StrCat("HOLDFAST_CONFIG_FORMAT=", name);
  switch (reader.overrides().consumer) {
    case Consumer::kProgram:
      return absl::StrCat("pass --config-format ", name, ", or set ", variable);
    case Consumer::kPackages:
      return "set " + variable;
    case Consumer::kLibrary:
      break;
  }
  return absl::StrCat("pass ConfigFormat::", enumerator, " (for ConfigFromEnvironment, set ",
                      variable, ")");
}

void ReportOnlyAddresses(const ConfigValue& file, ConfigReader& reader) {
  const char* const prefix =
      file.Has("keyPrefix") ? "the file's keyPrefix" : "the key prefix 'lock:'";
  reader.Report(
      *file.Find("nodes"),
      absl::StrCat("can be read in two ways. In Holdfast's format these are independent servers, "
                   "and locks have ",
                   prefix,
                   ". In alova's format they are one cluster, and locks have no key prefix"),
      {"For Holdfast's format, write the nodes as URLs, or " +
           HowToName(reader, "holdfast", "kHoldfast"),
       R"(For alova's format, add "options": {}, or )" + HowToName(reader, "alova", "kAlova")});
}

void CheckBareIoRedis(const ConfigValue& file, ConfigReader& reader) {
  const bool has_database = file.Has("db") && WholeNumber(*file.Find("db")).value_or(0) != 0;
  if (reader.overrides().key_prefix && !has_database) return;
  const char* const own_form =
      file.Has("sentinels") ? "sentinel: {name: NAME, sentinels: [URL, URL, URL], database: DB}"
                            : "nodes: ['redis://HOST:PORT/DB']";
  reader.Report(
      {.line = file.line},
      "these ioredis options can be read in two ways. In alova's format, locks have no key prefix "
      "and are in database 0, whatever `keyPrefix` and `db` say. For a client that has the "
      "server's URL, they have the key prefix 'lock:' and are in the URL's database",
      {R"(To keep existing locks, which follow alova's format, add "redlockOptions": {}, or )" +
           HowToName(reader, "alova", "kAlova"),
       absl::StrCat("To share locks with clients that have the URL, stop all clients of this "
                    "configuration, and replace these options with ",
                    own_form)});
}

void CheckPrefixOfCache(const ConfigValue& file, ConfigReader& reader) {
  if (reader.overrides().key_prefix) return;
  const ConfigValue& prefix = *file.Find("keyPrefix");
  if (HasPrefixBesideUrl(file)) {
    reader.Report(
        prefix,
        "can be read in two ways beside `url`. In the format of node-redis it is the "
        "prefix of a cache, and locks have the key prefix 'lock:'. In Holdfast's format "
        "it is the prefix of locks",
        {"To keep existing locks, which have the prefix 'lock:', remove `keyPrefix`, or " +
             HowToName(reader, "node-redis", "kNodeRedis"),
         "To give locks this prefix, stop all clients of this configuration, and replace "
         "`url: URL` with `nodes: [URL]`"});
  } else if (reader.overrides().consumer != Consumer::kLibrary) {
    reader.Notice(prefix,
                  "'keyPrefix' has no effect in the options of node-redis: locks keep the prefix "
                  "'lock:'. To change it, write {nodes: ['redis://HOST:PORT/DB'], keyPrefix: "
                  "'PREFIX'}, on all clients at once");
  }
}

}  // namespace

bool HasAny(const ConfigValue& file, std::initializer_list<std::string_view> keys) {
  return std::ranges::any_of(keys, [&](std::string_view key) { return file.Has(key); });
}

ConfigFormat GuessFormat(const ConfigValue& file) {
  if (file.Has("connector")) return ConfigFormat::kLoopBack;
  if (IsDeepstream(file)) return ConfigFormat::kDeepstream;
  if (HasAny(file, {"socket", "rootNodes", "sentinelRootNodes", "url"})) {
    return ConfigFormat::kNodeRedis;
  }
  return IsAlova(file) ? ConfigFormat::kAlova : ConfigFormat::kHoldfast;
}

bool IsAmbiguous(const ConfigValue& file) {
  return HasOnlyAddresses(file) || IsBareIoRedis(file) || HasPrefixOfCache(file);
}

bool HasOnlyTimeout(const ConfigValue& file) {
  return file.is_json && file.children.size() == 1 && file.Has("connectTimeout") &&
         file.children.front().text.find_first_not_of("0123456789") == std::string::npos;
}

void CheckGuess(const ConfigValue& file, ConfigReader& reader) {
  const Overrides& overrides = reader.overrides();
  if (overrides.replaces_servers && overrides.key_prefix) return;
  if (HasOnlyAddresses(file)) return ReportOnlyAddresses(file, reader);
  if (overrides.accepts_guess) return;
  if (!reader.status().ok()) return;  // Naming the format would not help.
  if (IsBareIoRedis(file)) CheckBareIoRedis(file, reader);
  if (HasPrefixOfCache(file)) CheckPrefixOfCache(file, reader);
  if (HasOnlyTimeout(file) && !overrides.names_servers) {
    reader.Notice({.line = file.line},
                  "in Holdfast's format this file names no server; in that of node-redis it would "
                  "mean localhost:6379. If you mean that server, " +
                      HowToName(reader, "node-redis", "kNodeRedis"));
  }
}

bool StatesDefaultPrefix(const ConfigValue& file) {
  return GuessFormat(file) == ConfigFormat::kNodeRedis && file.Has("keyPrefix") &&
         file.Find("keyPrefix")->text == ClientOptions().key_prefix;
}

}  // namespace holdfast::config
