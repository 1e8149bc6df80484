#include "config/sentinels.h"

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "config/passwords.h"
#include "config/servers.h"
#include "redis/core/sentinel.h"

namespace holdfast::config {
namespace {

constexpr std::uint16_t kUsualSentinelPort = 26379;

bool AnyHasPassword(const std::vector<std::string>& urls) {
  return !urls.empty() && !LoginRootOf(urls).password.empty();
}

// Reads rediss://user:password@NAME/2, and returns NAME.
std::string ReadMasterUrl(const std::string& url, ConfigReader& reader, SentinelGroup& group) {
  const auto data = ParseUrl(url);
  if (!data.ok()) {
    reader.Report({}, UrlProblem(url, data.status()));
    return "";
  }
  // As typed, because the names of groups are case-sensitive.
  const std::string name(AddressIn(url));
  if (name.empty() || name.contains(':') || data->settings != UrlSettings()) {
    reader.Report({},
                  "the host of this URL must be the name of the group, without a port or "
                  "settings, as in rediss://USER:PASSWORD@mymaster/2. Put settings such as a CA "
                  "into a Sentinel's URL");
  }
  UseForDataServers(*data, group);
  return name;
}

}  // namespace

Reading ToSentinels(SentinelGroup& group, const Endpoint& common, const Table& more) {
  return [&group, &common, more](const ConfigValue& list, ConfigReader& reader) {
    if (list.kind != ConfigValue::kList || list.children.empty() ||
        list.children.size() > core::kMaxSentinels) {
      return reader.Report(
          list, absl::StrCat("must be a list of 1 to ", core::kMaxSentinels, " Sentinels"));
    }
    std::vector<Endpoint> sentinels =
        ReadNodes(list, reader, {.more = more, .port = kUsualSentinelPort});
    for (std::size_t i = 0; i < sentinels.size(); ++i) {
      core::CompleteEndpoint(common, sentinels[i]);
      if (sentinels[i].database == 0) continue;
      reader.Report(list.children[i],
                    "a Sentinel has no databases; give the database with the name of the group");
    }
    group.sentinels = UrlsOf(sentinels);
  };
}

Reading ToGroupName(SentinelGroup& group) {
  return [&group](const ConfigValue& name, ConfigReader& reader) {
    reader.Put(name, {"", &group.name, kWord, core::kMaxGroupNameBytes});
  };
}

void CheckGroupIsComplete(const ConfigValue& map, ConfigReader& reader,
                          const SentinelGroup& group) {
  if (!reader.status().ok()) return;  // A mistyped key is the better explanation.
  if (group.sentinels.empty()) return reader.Report(map, "the list of Sentinels is missing");
  if (group.name.empty()) {
    reader.Report(map, "`name` is missing: the group's name, which SENTINEL MASTERS lists");
  }
}

void UseForDataServers(const Endpoint& data, SentinelGroup& group) {
  group.username = data.username;
  group.password = data.password;
  group.database = data.database;
  group.tls = data.tls;
}

Endpoint DataServersOf(const SentinelGroup& group) { return core::DataEndpointOf(group); }

SentinelGroup ReadOwnGroup(const ConfigValue& map, ConfigReader& reader, const TlsOptions& tls) {
  constexpr PasswordKeys kOfSentinels = {"sentinelPasswordFile", "sentinelPasswordCommand",
                                         "sentinelPasswordLifetime"};
  SentinelGroup group;
  Endpoint common;
  TlsOptions own_tls = tls;
  const Reading to_tls = [&group](const ConfigValue& value, ConfigReader& report) {
    if (value.kind != ConfigValue::kMap) return report.Put(value, {"", &group.tls});
    report.Report(value, "must be true or false; the certificates are in `tls` at the top");
  };
  const Table of_one = Alike({"passwordFile", "passwordCommand"},
                             Refuse("use sentinelPasswordFile or sentinelPasswordCommand of the "
                                    "group, which serve all its Sentinels"));
  reader.Read(
      &map, "a Sentinel group",
      Join({{{"name", ToGroupName(group)},
             {"sentinelUsername", &common.username},
             {"sentinelPassword", &common.password},
             {"sentinelTls", ToTls(common.tls, OwnTlsRows(own_tls))},
             {"sentinels", ToSentinels(group, common, of_one)},
             {"username", &group.username},
             {"password", &group.password},
             {"database", &group.database, 0, core::kMaxDatabase},
             {"tls", to_tls},
             {"nodeAddressMap", ToAddressMap(group.node_address)}},
            Alike({"master", "masterName"}, Refuse("the key of the group's name is `name`")),
            PasswordKeys().Rows(),
            kOfSentinels.Rows()}));
  CheckGroupIsComplete(map, reader, group);
  const ConfigValue* const sentinel_tls = map.Find("sentinelTls");
  if (sentinel_tls != nullptr && !sentinel_tls->children.empty()) group.sentinel_tls = own_tls;
  group.credentials =
      ProviderOf({.of_all = PasswordKeys().Read(map, reader, !group.password.empty())});
  group.sentinel_credentials =
      ProviderOf({.of_all = kOfSentinels.Read(map, reader, AnyHasPassword(group.sentinels))});
  return group;
}

absl::Status ReadSentinelUrls(const char* source, std::string_view list, SentinelGroup& group) {
  ConfigReader reader(source, false);
  const Endpoint common;
  ToSentinels(group, common)(ListOfUrls(list), reader);
  return reader.status();
}

absl::Status ReadSentinelMaster(const char* source, std::string_view text, SentinelGroup& group) {
  ConfigReader reader(source, false);
  std::string name(absl::StripAsciiWhitespace(core::ToAbsl(text)));
  if (name.contains("://")) {
    name = ReadMasterUrl(name, reader, group);
  } else if (name.empty() || name.contains('@')) {
    // Messages show the name, so it must not be a login without a scheme.
    reader.Report({}, "must be the name of the group, or a URL: redis://USER:PASSWORD@NAME");
  }
  ToGroupName(group)({.kind = ConfigValue::kText, .text = name}, reader);
  return reader.status();
}

}  // namespace holdfast::config
