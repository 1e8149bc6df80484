#include "config/hidden_file.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/text.h"

namespace holdfast::config {
namespace {

// Returns one spelling for the address in `url`.
std::string AddressOf(const std::string& url) {
  Endpoint server = ParseUrl(url).value_or(Endpoint());
  absl::AsciiStrToLower(&server.host);
  if (server.host == "127.0.0.1" || server.host == "::1") server.host = "localhost";
  return server.name();
}

// Returns a text for each server with its database. Logins, TLS and order do not move a lock.
std::set<std::string> PlacesOf(const ClientOptions& locks) {
  std::set<std::string> places;
  const auto add_servers = [&places](const std::vector<std::string>& urls) {
    for (const std::string& url : urls) {
      places.insert(absl::StrCat(AddressOf(url), " ", ParseUrl(url).value_or(Endpoint()).database));
    }
  };
  add_servers(locks.nodes);
  for (const std::vector<std::string>& roots : locks.clusters) add_servers(roots);
  for (const SentinelGroup& group : locks.sentinel_groups) {
    for (const std::string& url : group.sentinels) {
      places.insert(absl::StrCat(AddressOf(url), " ", group.database, " ", group.name));
    }
  }
  return places;
}

bool ShareAPlace(const ClientOptions& one, const ClientOptions& other) {
  const std::set<std::string> places = PlacesOf(one);
  return std::ranges::any_of(
      PlacesOf(other), [&places](const std::string& place) { return places.contains(place); });
}

// Choosing alova's format states its empty prefix.
bool StatesPrefix(const ClientOptions& locks) {
  return !locks.prefix_check.implied || locks.key_prefix != ClientOptions().key_prefix;
}

core::Remedies RemediesFor(const std::string& path, Consumer consumer) {
  if (consumer == Consumer::kProgram) {
    return {"To keep the locks of this command where they are, pass --key-prefix lock:",
            "To share the locks of the file's clients, pass --config " + path};
  }
  return {R"(To keep this client's locks where they are, open it with {"nodes": [URL], )"
          R"("keyPrefix": "lock:"})",
          "To share the locks of the file's clients, open it without a URL, configuration or file"};
}

}  // namespace

HiddenFile LoadHiddenFile(const std::string& path, ConfigFormat format,
                          const Overrides& overrides) {
  return {.path = path, .contents = LoadConfigFile(path, format, overrides)};
}

absl::Status CheckHiddenFile(const HiddenFile& hidden, const Sources& sources,
                             const ClientOptions& locks, Consumer consumer) {
  const absl::StatusOr<FileConfig>& file = hidden.contents;
  if (StatesPrefix(locks) || !file.ok() || file->has_default_server) return absl::OkStatus();
  const ClientOptions& of_file = file->config.locks;
  if (of_file.key_prefix == locks.key_prefix) return absl::OkStatus();
  const auto servers = file->names_servers() ? of_file : ServersNamedBy(sources);
  if (!servers.ok() || !ShareAPlace(*servers, locks)) return absl::OkStatus();
  const std::string path = core::Printable(hidden.path);
  const char* const claim =
      file->names_servers() ? "names the same server and database with" : "sets";
  return core::InvalidArgument(
      absl::StrCat(path, " ", claim, " the key prefix '", core::Printable(of_file.key_prefix),
                   "', but a variable, an argument or another file hides that file, so these locks "
                   "would have the prefix '",
                   locks.key_prefix, "'"),
      RemediesFor(path, consumer));
}

}  // namespace holdfast::config
