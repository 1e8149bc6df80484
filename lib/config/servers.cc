#include "config/servers.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "lock/core/limits.h"
#include "redis/core/limits.h"
#include "redis/core/url_query.h"

namespace holdfast::config {
namespace {

bool IsUrl(const ConfigValue& item) { return item.text.contains("://"); }

// MaskUrl knows where URLs have a password, but not other forms, such as "host,password=secret".
bool MayShowSecret(std::string_view url) {
  const std::string masked = MaskUrl(core::ToStd(absl::StripAsciiWhitespace(core::ToAbsl(url))));
  return masked.substr(0, masked.find('?')).find_first_of(" =;") != masked.npos;
}

// Reports a URL that the comma in its password has cut in two, as in [redis://:a,b@host].
void CheckUrlsAreWhole(const std::vector<ConfigValue>& items, ConfigReader& reader) {
  if (items.front().line != items.back().line) return;  // There are no commas.
  const auto is_rest = [](const ConfigValue& item) { return !item.text.empty() && !IsUrl(item); };
  const auto add_text = [](std::string* list, const ConfigValue& item) { *list += item.text; };
  auto end = std::ranges::find_if(items, IsUrl);
  while (end != items.end()) {
    const auto begin = end;
    end = std::find_if(begin + 1, items.end(), IsUrl);
    if (std::none_of(begin + 1, end, is_rest)) continue;
    // Other clients list Sentinels with commas. ParseUrl says how to name them here.
    if (begin->text.find("sentinel") < begin->text.find("://")) continue;
    // MaskUrl finds the end of the password only in the whole URL.
    const std::string url = absl::StrJoin(begin, end, ",", add_text);
    reader.Report(*begin, (MayShowSecret(url) ? "" : "server URL \"" + MaskUrl(url) + "\": ") +
                              "what follows the comma does not start with redis:// or another "
                              "scheme; a comma that belongs to a password must be written as %2C");
  }
}

// Reads the host or the path of a server, by the rules for URLs.
Reading ToPlace(Endpoint& server, std::string Endpoint::* place) {
  return [&server, place](const ConfigValue& value, ConfigReader& reader) {
    Endpoint alone;
    reader.Put(value, {"", &(alone.*place)});
    const auto parsed = ParseUrl(FormatUrl(alone));
    if (!parsed.ok()) {
      const char* const hint =
          place == &Endpoint::host ? "must be a host alone, without a port, and no URL: " : "";
      return reader.Report(value, hint + core::UnquotedUrlProblem(FormatUrl(alone)));
    }
    if (!parsed->unix_socket.empty() && server.name() != Endpoint().name()) {
      reader.Report(value, "not together with host or port");
    }
    server.*place = (*parsed).*place;
  };
}

// Reads the path of a PEM file. Errors about a path show it, so it must not be the key itself.
Reading ToPemPath(std::string& path) {
  return [&path](const ConfigValue& value, ConfigReader& reader) {
    if (!value.text.contains("-----BEGIN")) return reader.Put(value, {"", &path});
    reader.Report(value, "must be the path of a file; ca, cert and key take texts in PEM form");
  };
}

// Returns what follows the scheme and the login of a valid URL.
std::string_view BehindLogin(std::string_view url) {
  url = core::ToStd(absl::StripAsciiWhitespace(core::ToAbsl(url)));
  url.remove_prefix(url.find("://") + 3);
  // A login has no '/', but may have a '?'.
  return url.substr(url.substr(0, url.find('/')).find('@') + 1);
}

bool NamesPort(std::string_view url) {
  const std::string_view address = AddressIn(url);
  return address.find(':', address.find(']') + 1) < address.size() - 1;
}

bool NamesDatabase(std::string_view url) {
  const std::string_view rest = BehindLogin(url);
  const std::size_t query = std::min(rest.find('?'), rest.size());
  const std::string_view path = rest.substr(0, query).substr(AddressIn(url).size());
  if (path.size() > 1 && path.find_first_not_of("/0123456789") == path.npos) return true;
  const std::string_view parameters = rest.substr(query);
  const auto has = [parameters](const std::string& name) {
    return parameters.starts_with("?" + name) || parameters.contains("&" + name);
  };
  return has("db=") || has("virtual_host=");
}

// `server` keeps its login, database and TLS setting unless the URL specifies them.
void ReadUrl(const ConfigValue& value, ConfigReader& reader, Endpoint& server, std::uint16_t port) {
  auto parsed = ParseUrl(value.text);
  if (!parsed.ok()) {
    const bool word = value.text.find_first_of(":/.") == value.text.npos;
    // In a file, a single word may be a password in the wrong line.
    const std::string problem = word && value.is_in_file()
                                    ? core::UnquotedUrlProblem(value.text)
                                    : UrlProblem(value.text, parsed.status());
    return reader.Report(value, problem + (word ? " (a placeholder?)" : ""));
  }
  core::CompleteEndpoint(server, *parsed);
  if (parsed->database == 0 && !NamesDatabase(value.text)) parsed->database = server.database;
  if (parsed->port == Endpoint().port && !NamesPort(value.text)) parsed->port = port;
  server = *std::move(parsed);
}

// Returns the entries of a server's options that could name its host or its socket.
std::vector<const ConfigValue*> AddressEntries(const ConfigValue& map) {
  std::vector<const ConfigValue*> entries;
  for (const ConfigValue* const part : {&map, map.Find("socket"), map.Find("tls")}) {
    if (part == nullptr) continue;
    for (const char* const key : {"url", "host", "path"}) {
      if (const ConfigValue* const entry = part->Find(key)) entries.push_back(entry);
    }
  }
  return entries;
}

std::string AdviceForLocalhost(const ConfigValue& blank, const ConfigValue& map) {
  if (blank.key == "host") return R"(If you mean localhost, write "host": "localhost")";
  // A URL overrides the other keys, so it must repeat their port.
  const ConfigValue& place = map.Has("socket") ? *map.Find("socket") : map;
  const std::int64_t port = place.Has("port") ? WholeNumber(*place.Find("port")).value_or(0) : 0;
  return absl::StrCat(R"(If you mean localhost, write "url": "redis://localhost)",
                      port == 0 ? "" : absl::StrCat(":", port), "\"");
}

Endpoint ReadServer(const ConfigValue& item, ConfigReader& reader, const ServerRules& rules) {
  Endpoint server = {.port = item.Has("path") ? Endpoint().port : rules.port};
  if (item.kind == ConfigValue::kText) {
    ReadUrl(item, reader, server, rules.port);
    return server;
  }
  const Table address = Join({AddressRows(server), {{"tls", ToTls(server.tls, rules.inner)}}});
  const Table rest = {{"socket", Join({address, rules.inner})},
                      {"database", &server.database, 0, core::kMaxDatabase},
                      UrlRow(server, rules.port)};
  reader.Read(&item, "a node", Join({address, LoginRows(server), rest, rules.more}));
  CheckAddressIsNotBlank(item, reader);
  reader.Report(item, core::CheckSocketHasNoTls(server));
  return server;
}

std::vector<Endpoint> ReadServers(const ConfigValue& list, ConfigReader& reader,
                                  const ServerRules& rules) {
  std::vector<Endpoint> servers;
  if (list.children.empty() || list.children.size() > core::kMaxClusterRoots) {
    const char* const what = list.key.empty() ? "a cluster: " : "";
    reader.Report(list, std::string(what) + "must be a list of 1 to 100 nodes");
    return servers;
  }
  CheckUrlsAreWhole(list.children, reader);
  for (const ConfigValue& item : list.children) {
    servers.push_back(ReadServer(item, reader, rules));
  }
  return servers;
}

}  // namespace

std::vector<Endpoint> ReadNodes(const ConfigValue& list, ConfigReader& reader,
                                const ServerRules& rules) {
  std::vector<Endpoint> nodes = ReadServers(list, reader, rules);
  std::set<std::string> names;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::string name = nodes[i].name();
    if (names.insert(name).second) continue;
    reader.Report(list.children[i], "node " + core::Printable(name) + " is given twice");
  }
  return nodes;
}

std::vector<Endpoint> ReadRoots(const ConfigValue& list, ConfigReader& reader,
                                const ServerRules& rules) {
  std::vector<Endpoint> roots = ReadNodes(list, reader, rules);
  for (std::size_t i = 0; i < roots.size(); ++i) {
    if (roots[i].database == 0 && roots[i].unix_socket.empty()) continue;
    reader.Report(list.children[i], "a cluster's node has a host, and no database but 0");
  }
  return roots;
}

void CheckAddressIsNotBlank(const ConfigValue& map, ConfigReader& reader) {
  const Overrides& overrides = reader.overrides();
  // Any variable for servers takes the place of a tool's default server.
  const bool is_replaced =
      overrides.replaces_servers || (overrides.names_servers && !reader.has_read_address());
  const std::vector<const ConfigValue*> entries = AddressEntries(map);
  const auto is_blank = [](const ConfigValue* entry) {
    return entry->kind <= ConfigValue::kText && entry->text.empty();
  };
  if (is_replaced || !std::ranges::all_of(entries, is_blank)) return;
  for (const ConfigValue* const entry : entries) {
    if (entry->key == "path") continue;
    reader.Report(*entry, "is empty, and nothing else names the server",
                  {"Fill in the server's address, or set the variable that should supply it",
                   AdviceForLocalhost(*entry, map)});
  }
}

ConfigValue ListOfUrls(std::string_view list) {
  ConfigValue urls{.kind = ConfigValue::kList};
  for (const std::string& url : SplitUrls(list)) {
    urls.children.push_back({.kind = ConfigValue::kText, .text = url});
  }
  return urls;
}

absl::StatusOr<std::vector<Endpoint>> ReadUrls(const char* source, std::string_view list,
                                               decltype(ReadNodes)* read) {
  ConfigReader reader(source, false);
  std::vector<Endpoint> servers = read(ListOfUrls(list), reader, {});
  if (!reader.status().ok()) return reader.status();
  return servers;
}

std::string_view AddressIn(std::string_view url) {
  const std::string_view rest = BehindLogin(url);
  return rest.substr(0, rest.find_first_of("/?"));
}

std::string UrlProblem(std::string_view url, const absl::Status& status) {
  return MayShowSecret(url) ? "a server URL: " + core::UnquotedUrlProblem(url) : MessageOf(status);
}

std::vector<std::string> SplitUrls(std::string_view list) {
  std::vector<std::string> urls = absl::StrSplit(core::ToAbsl(list), ',');
  for (std::string& url : urls) absl::StripAsciiWhitespace(&url);
  return urls;
}

std::vector<std::string> UrlsOf(const std::vector<Endpoint>& endpoints) {
  return endpoints | std::views::transform(FormatUrl) | std::ranges::to<std::vector>();
}

void DropInheritedCertificates(ClientOptions& locks) {
  if (locks.cache) core::DropUnusedCertificates(*locks.cache);
  if (!core::NamesOnlyPlainServers(locks)) return;
  locks.tls = {.unsafe_skip_verification = locks.tls.unsafe_skip_verification};
}

void UseCluster(const std::vector<Endpoint>& roots, RedisOptions& redis) {
  if (!roots.empty()) core::CompleteEndpoint(roots.front(), redis.server);
  redis.cluster = UrlsOf(roots);
}

Table AddressRows(Endpoint& server) {
  return {{"host", ToPlace(server, &Endpoint::host)},
          {"port", &server.port, 1, 65'535},
          {"path", ToPlace(server, &Endpoint::unix_socket)}};
}

Table LoginRows(Endpoint& server) {
  return {{"username", &server.username}, {"password", &server.password}};
}

Table OwnTlsRows(TlsOptions& tls) {
  return {{"caFile", ToPemPath(tls.ca_file)},
          {"ca", ToPem(tls.ca)},
          {"certFile", ToPemPath(tls.certificate_file)},
          {"cert", ToPem(tls.certificate)},
          {"keyFile", ToPemPath(tls.key_file)},
          {"key", ToPem(tls.key)},
          {"serverName", &tls.server_name},
          {"unsafeSkipVerification", &tls.unsafe_skip_verification}};
}

Row UrlRow(Endpoint& server, std::uint16_t port) {
  return {"url", [&server, port](const ConfigValue& value, ConfigReader& reader) {
            std::string url;
            reader.Put(value, {"", &url});
            if (!url.empty()) ReadUrl(value, reader, server, port);
          }};
}

Reading ToTls(bool& on, const Table& details) {
  return [&on, details](const ConfigValue& value, ConfigReader& reader) {
    if (value.kind != ConfigValue::kMap) return reader.Put(value, {"", &on});
    on = true;
    reader.Put(value, {"tls", details});
  };
}

Reading ToPem(std::string& text) {
  return [&text](const ConfigValue& value, ConfigReader& reader) {
    std::vector<std::string> texts;
    reader.Put(value, {"", &texts});
    text = absl::StrJoin(texts, "\n");
    if (!text.contains("-----BEGIN") && text.find_first_of("./\\") != text.npos) {
      reader.Report(value, "must be the text of a file in PEM form, not its path");
    }
  };
}

Reading ToReconnect(ReconnectStrategy& reconnect) {
  return [&reconnect](const ConfigValue& value, ConfigReader& reader) {
    if (value.text.contains("=>")) {
      reader.Report(value,
                    "must be false or a number of milliseconds (only C++ can give a function)");
    }
    std::chrono::milliseconds pause{0};
    const bool never = FlagOf(value) == false;
    if (!never) reader.Put(value, {"", &pause, 0, kHour});
    reconnect = never ? NeverReconnect() : ReconnectAfter(pause);
  };
}

Reading ToAddressMap(NodeAddressMap& map) {
  return [&map](const ConfigValue& value, ConfigReader& reader) {
    if (value.kind != ConfigValue::kMap) {
      reader.Report(
          value, "must be a map from \"host:port\" to {host, port} (only C++ can give a function)");
    }
    std::map<std::string, Endpoint> addresses;
    for (const ConfigValue& entry : value.children) {
      const auto announced = ParseUrl("redis://" + entry.key);
      if (!announced.ok()) {
        return reader.Report({.line = entry.line}, "the key must be \"host:port\"");
      }
      Table rows = AddressRows(addresses[announced->name()]);
      rows.pop_back();  // A node has no path.
      reader.Read(&entry, "an address", rows);
    }
    map = [addresses = std::move(addresses)](Endpoint endpoint) {
      const auto found = addresses.find(endpoint.name());
      if (found == addresses.end()) return endpoint;
      endpoint.host = found->second.host;
      endpoint.port = found->second.port;
      return endpoint;
    };
  };
}

Reading ToChannel(AtomizeOptions& atomize) {
  return [&atomize](const ConfigValue& value, ConfigReader& reader) {
    std::vector<std::string> names;
    CheckQuotes(value, reader);
    reader.Put(value, {"", &names});
    const absl::Status status = core::CheckNames(names);
    if (!status.ok()) return reader.Report(value, MessageOf(status));
    atomize.channel = Names(std::move(names));
  };
}

}  // namespace holdfast::config
