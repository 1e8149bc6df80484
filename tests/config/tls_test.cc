// A configuration that asks for TLS gets it or an error, and one that only inherits it is valid.
#include <cstdlib>

#include "config/packages.h"
#include "config/suite.h"
#include "lock/core/limits.h"

namespace holdfast::config_tls_test {
namespace {

using config::Variables;
using testing::ErrorOf;
using testing::MustParse;

auto IsRefusedAsPlain(const std::string& culprit) {
  return StatusIs(absl::StatusCode::kInvalidArgument,
                  AllOf(HasSubstr(culprit), HasSubstr("plain text"), HasSubstr("rediss://")));
}

// Makes the checks of a client that is created from `config`.
absl::Status CheckAsClient(const absl::StatusOr<Config>& config) {
  if (!config.ok()) return config.status();
  absl::Status status = core::CheckCertificatesAreUsed(config->locks);
  std::optional<RedisOptions> cache = config->locks.cache;
  if (cache) status.Update(core::CheckRedisOptions(*cache));
  return status;
}

TEST(TlsInFilesTest, EachCertificateNeedsAServerWithTls) {
  for (const char* const file :
       {"{nodes: [redis://a], tls: {%}}", "{nodes: [{host: a, port: 1}], tls: {%}}",
        "{nodes: ['unix:///s'], tls: {%}}", "{cluster: [redis://a], tls: {%}}",
        "{clusters: [[redis://a]], tls: {%}}", "{cache: {url: redis://a}, tls: {%}}",
        "{sentinel: {name: m, sentinels: [redis://a]}, tls: {%}}",
        "{nodes: [redis://a], cache: {url: redis://b}, tls: {%}}", "{socket: {host: a, %}}",
        "{url: redis://a, socket: {tls: false, %}}",
        "{rootNodes: [redis://a], defaults: {socket: {%}}}",
        "{name: m, sentinelRootNodes: [{host: a}], nodeClientOptions: {socket: {%}}}"}) {
    for (const char* const setting : {"caFile: x", "ca: x", "certFile: x", "cert: x", "keyFile: x",
                                      "key: x", "serverName: x"}) {
      const std::string text = absl::StrReplaceAll(file, {{"%", setting}});
      EXPECT_THAT(ParseConfig(text, "f.yaml"), IsRefusedAsPlain("f.yaml: ")) << text;
    }
    for (const char* const setting : {"unsafeSkipVerification: true", "caFile: ''"}) {
      const std::string text = absl::StrReplaceAll(file, {{"%", setting}});
      EXPECT_THAT(CheckAsClient(ParseConfig(text, "f.yaml")), IsOk()) << text;
    }
  }
}

TEST(TlsInFilesTest, OneServerWithTlsIsEnough) {
  for (const char* const servers :
       {"nodes: [rediss://a], cache: {url: redis://b}", "nodes: [rediss://a], cluster: [redis://b]",
        "nodes: [rediss://a], cache: {tls: false}", "nodes: [rediss://a], cache: {path: /s}",
        "nodes: [redis://a], cache: {url: rediss://b}", "nodes: [redis://a], cache: {tls: true}",
        "nodes: [redis://a, 'redis://b?ssl=true', 'unix:///s']", "nodes: [{host: a, tls: true}]",
        "cluster: [redis://a, rediss://b]", "sentinel: {name: m, sentinels: [rediss://a]}",
        "sentinel: {name: m, sentinels: [redis://a], sentinelTls: true}, cache: {database: 1}",
        "sentinel: {name: m, sentinels: [redis://a], tls: true}",
        "nodes: [redis://a], cache: {sentinel: {name: m, sentinels: [rediss://b]}}",
        "owner: the servers come later"}) {
    const auto config = ParseConfig(absl::StrCat("{tls: {ca: CA}, ", servers, "}"), "f");
    ASSERT_THAT(CheckAsClient(config), IsOk()) << servers;
    EXPECT_EQ(config->locks.tls.ca, "CA") << servers;
  }
}

TEST(TlsInFilesTest, AKeyWithoutEffectMustNotBeTheOnlyRequest) {
  EXPECT_THAT(ParseConfig("{rootNodes: [{socket: {host: a, ca: x}}]}", "f"),
              IsRefusedAsPlain("f:1: 'ca'"));
  EXPECT_THAT(ParseConfig("{connector: redis, host: a, options: {tls: {}}}", "f"),
              IsRefusedAsPlain("'options'"));
  EXPECT_THAT(ParseConfig("{connector: redis, host: a, options: {ssl: true}}", "f"),
              IsRefusedAsPlain("'options'"));
  EXPECT_THAT(ParseConfig("{connector: redis, host: a, sentinelTLS: {ca: x}}", "f"),
              IsRefusedAsPlain("'sentinelTLS'"));
  for (const char* const text : {"{rootNodes: [{socket: {host: a, tls: true, ca: x}}]}",
                                 "{connector: redis, url: rediss://a, options: {tls: {}}}",
                                 "{connector: redis, host: a, options: {ssl: false}}",
                                 "{connector: redis, host: a, options: {tls: false, ca: null}}"}) {
    EXPECT_THAT(MustParse(text).notices, ElementsAre(HasSubstr("no effect"))) << text;
  }
}

TEST(TlsInFilesTest, IoRedisNeedsItsSwitchBesideSentinels) {
  const std::string group = "{connector: redis, name: m, sentinels: [{host: a}], tls: {}";
  EXPECT_THAT(ErrorOf(group + "}"), HasSubstr("set enableTLSForSentinelMode to true"));
  EXPECT_TRUE(MustParse(group + ", enableTLSForSentinelMode: true}").locks.sentinel_groups[0].tls);
  EXPECT_THAT(MustParse(group + ", sentinelTLS: {}}").notices, ElementsAre(HasSubstr("no effect")));
}

TEST(TlsInFilesTest, TheSentinelsOfNodeRedisGetTheirOwnSettings) {
  const auto text = [](const char* sentinel, const char* options) {
    return absl::StrCat("{name: m, sentinelRootNodes: [", sentinel, "], sentinelClientOptions: {",
                        options, "}}");
  };
  EXPECT_THAT(ErrorOf(text("redis://a", "socket: {ca: CA}")), HasSubstr("none of them uses TLS"));
  const Config by_url = MustParse(text("rediss://a", "socket: {ca: CA}"));
  EXPECT_EQ(by_url.locks.sentinel_groups.at(0).sentinel_tls.value_or(TlsOptions()).ca, "CA");
  const Config by_key = MustParse(text("redis://a", "tls: true"));
  EXPECT_THAT(by_key.locks.sentinel_groups.at(0).sentinels, ElementsAre("rediss://a:26379"));
}

TEST(TlsInFilesTest, ASocketMustNotTurnTlsOffAgain) {
  for (const char* const text : {"{url: redis://a, tls: true, socket: {tls: false}}",
                                 "nodes: [{host: a, tls: true, socket: {tls: false}}]"}) {
    EXPECT_THAT(ErrorOf(text), HasSubstr("tls: is false in `socket`")) << text;
  }
  EXPECT_THAT(ParseConfig("{url: redis://a, tls: false, socket: {tls: false}}", "f"), IsOk());
}

TEST(TlsInFilesTest, AUnixSocketHasNoTls) {
  for (const char* const text :
       {"nodes: [{path: /s, tls: true}]", "nodes: [{url: 'unix:///s', tls: true}]",
        "{nodes: [redis://a], cache: {path: /s, tls: {ca: x}}}", "{socket: {path: /s, tls: true}}",
        "{connector: redis, path: /s, tls: {}}"}) {
    EXPECT_THAT(ErrorOf(text), HasSubstr("test.yaml:1: `tls` does not apply to a unix")) << text;
  }
}

class TlsInSourcesTest : public ::testing::Test {
 protected:
  absl::StatusOr<Config> Merge(const std::string& text, Variables given) {
    given["--config"] = dir_.Write("f.yaml", text);
    return testing::Merge(given);
  }

  template <class Read>
  static absl::StatusOr<Config> With(const Variables& variables, const Read& read) {
    for (const auto& [name, text] : variables) setenv(name.c_str(), text.c_str(), 1);
    absl::StatusOr<Config> config = read();
    for (const auto& [name, text] : variables) unsetenv(name.c_str());
    return config;
  }

  static absl::StatusOr<Config> Open(const char* text, const Variables& variables) {
    return With(variables, [text] { return config::ReadPackageConfig({.text = text}); });
  }

  // Returns the results of all ways in which a library gets the server `url` beside a variable.
  static std::vector<absl::Status> InEachWay(const char* url, const char* name, const char* value) {
    const Variables with_nodes = {{name, value}, {"HOLDFAST_NODES", url}};
    return {With(with_nodes, ConfigFromEnvironment).status(), Open(nullptr, with_nodes).status(),
            Open("lock: {wait: 1s}", with_nodes).status(), Open(url, {{name, value}}).status()};
  }

  testing::TempDir dir_;
};

TEST_F(TlsInSourcesTest, AFileWithoutServersIsMeantForThoseOfFlagsAndVariables) {
  for (const char* const text : {"tls: {ca: CA}", "socket: {ca: CA}", "socket: {tls: true}"}) {
    for (const char* const source :
         {"--nodes", "HOLDFAST_NODES", "--cluster", "HOLDFAST_CLUSTER"}) {
      SCOPED_TRACE(absl::StrCat(text, " and ", source));
      EXPECT_THAT(Merge(text, {{source, "redis://a"}}), IsRefusedAsPlain("f.yaml: "));
      EXPECT_THAT(CheckAsClient(Merge(text, {{source, "rediss://a"}})), IsOk());
    }
  }
  Variables group = {{"HOLDFAST_SENTINEL", "redis://a"}, {"HOLDFAST_SENTINEL_MASTER", "m"}};
  EXPECT_THAT(Merge("tls: {ca: CA}", group), IsRefusedAsPlain("f.yaml: "));
  group["HOLDFAST_SENTINEL_MASTER"] = "rediss://m";
  EXPECT_THAT(CheckAsClient(Merge("tls: {ca: CA}", group)), IsOk());
}

TEST_F(TlsInSourcesTest, PlainServersThatReplaceOthersOnlyInheritTheCertificates) {
  const std::pair<const char*, Variables> cases[] = {
      {"{nodes: [rediss://a], tls: {ca: CA}}", {{"--nodes", "redis://b"}}},
      {"{cluster: [rediss://a], tls: {ca: CA}}", {{"HOLDFAST_CLUSTER", "redis://b"}}},
      {"{nodes: [redis://a], cache: {host: c, tls: {ca: CA}}}", {{"HOLDFAST_CACHE", "redis://b"}}},
      {"{name: m, sentinelRootNodes: [redis://a], sentinelClientOptions: {socket: {ca: CA}}}",
       {{"--nodes", "redis://b"}}},
      {"{url: rediss://a, socket: {ca: CA}}", {{"HOLDFAST_NODES", "redis://b"}}},
      {"tls: {ca: CA}", {{"HOLDFAST_NODES", "rediss://a"}, {"--nodes", "redis://b"}}}};
  for (const auto& [text, given] : cases) {
    EXPECT_THAT(CheckAsClient(Merge(text, given)), IsOk()) << text;
  }
}

TEST_F(TlsInSourcesTest, ServersWithTlsThatReplacePlainOnesGetTheCertificates) {
  const std::string text = "{nodes: [redis://a], cache: {url: redis://b}, tls: {ca: CA}}";
  EXPECT_THAT(Merge(text, {}), IsRefusedAsPlain("f.yaml: "));
  EXPECT_EQ(Merge(text, {{"HOLDFAST_NODES", "rediss://c"}}).value().locks.tls.ca, "CA");
  EXPECT_EQ(testing::DataOf(Merge(text, {{"HOLDFAST_CACHE", "rediss://c"}}).value()).tls.ca, "CA");
}

TEST_F(TlsInSourcesTest, TheProgramAcceptsCertificatesBesideItsPrivateServers) {
  config::Sources sources = {
      {{"--config", dir_.Write("f.yaml", "tls: {ca: CA}")}, {"--nodes", "redis://a"}}};
  const auto merge = [&sources] {
    const auto merged = config::MergeSources(sources, config::Consumer::kProgram);
    return merged.ok() ? CheckAsClient(merged->config) : merged.status();
  };
  EXPECT_THAT(merge(), IsRefusedAsPlain("f.yaml: "));
  sources.has_private_servers = true;
  EXPECT_THAT(merge(), IsOk());
}

TEST_F(TlsInSourcesTest, AVariableWithoutEffectDoesNotJustifyCertificates) {
  const std::string path = dir_.Write("f.yaml", "{nodes: [redis://a], tls: {ca: CA}}");
  for (const char* const name : {"HOLDFAST_CACHE", "HOLDFAST_CLUSTER", "HOLDFAST_SENTINEL"}) {
    SCOPED_TRACE(name);
    const config::Sources sources = {
        {{"--config", path}, {name, "rediss://b"}, {"HOLDFAST_SENTINEL_MASTER", "rediss://m"}}};
    EXPECT_THAT(config::MergeSources(sources), IsOk());
    for (const auto consumer : {config::Consumer::kProgram, config::Consumer::kPackages}) {
      EXPECT_THAT(config::MergeSources(sources, consumer).status(), IsRefusedAsPlain("f.yaml: "));
    }
    const Variables variables = {
        {"HOLDFAST_NODES", "redis://a"}, {name, "rediss://b"}, {"HOLDFAST_SENTINEL_MASTER", "m"}};
    EXPECT_THAT(Open("tls: {ca: CA}", variables), IsRefusedAsPlain("configuration: "));
  }
}

TEST_F(TlsInSourcesTest, AVariableThatAsksForTlsMayBeMeantForTheCacheBesideIt) {
  const Variables variables = {
      {"HOLDFAST_TLS", "true"}, {"HOLDFAST_NODES", "redis://a"}, {"HOLDFAST_CACHE", "rediss://b"}};
  EXPECT_THAT(Open(nullptr, variables), IsOk());
}

TEST_F(TlsInSourcesTest, APackagesCertificatesAreMeantForTheServersOfTheVariables) {
  EXPECT_THAT(Open("tls: {ca: CA}", {{"HOLDFAST_NODES", "redis://a"}}),
              IsRefusedAsPlain("configuration: "));
  EXPECT_EQ(Open("tls: {ca: CA}", {{"HOLDFAST_NODES", "rediss://a"}}).value().locks.tls.ca, "CA");
  const std::string path = dir_.Write("f.yaml", "{nodes: [rediss://a], tls: {ca: CA}}");
  const Variables replaced = {{"HOLDFAST_CONFIG", path}, {"HOLDFAST_NODES", "redis://b"}};
  EXPECT_THAT(CheckAsClient(Open("lock: {wait: 1s}", replaced)), IsOk());
}

TEST_F(TlsInSourcesTest, AVariableThatAsksForTlsNeedsAServerWithTls) {
  const std::pair<const char*, const char*> requests[] = {
      {"HOLDFAST_TLS", "true"},    {"HOLDFAST_TLS", " True\n"},
      {"HOLDFAST_TLS", "require"}, {"HOLDFAST_TLS", "enable"},
      {"HOLDFAST_TLS", "1"},       {"HOLDFAST_TLS", "YES"},
      {"HOLDFAST_TLS", "on"},      {"HOLDFAST_TLS_CA_FILE", "x"},
      {"HOLDFAST_TLS_CA", "x"},    {"HOLDFAST_TLS_CERT_FILE", "x"},
      {"HOLDFAST_TLS_CERT", "x"},  {"HOLDFAST_TLS_KEY_FILE", "x"},
      {"HOLDFAST_TLS_KEY", "x"},   {"HOLDFAST_TLS_SERVER_NAME", "x"}};
  for (const auto& [name, value] : requests) {
    SCOPED_TRACE(absl::StrCat(name, "=", value));
    EXPECT_THAT(InEachWay("redis://a", name, value),
                Each(IsRefusedAsPlain(absl::StrCat(name, " is set"))));
    EXPECT_THAT(InEachWay("rediss://a", name, value), Each(IsOk()));
  }
}

TEST_F(TlsInSourcesTest, OtherValuesAndVariablesAskForNothing) {
  for (const char* const value : {"false", "0", "no", "OFF", "", "rediss://b"}) {
    EXPECT_THAT(InEachWay("redis://a", "HOLDFAST_TLS", value), Each(IsOk())) << value;
  }
  EXPECT_THAT(InEachWay("redis://a", "HOLDFAST_TLS_CA_FILE", ""), Each(IsOk()));
  for (const char* const name :
       {"HOLDFAST_UNSAFE_SKIP_TLS_VERIFICATION", "HOLDFAST_TLS_UNSAFE_SKIP_VERIFICATION"}) {
    EXPECT_THAT(InEachWay("redis://a", name, "true"), Each(IsOk())) << name;
  }
}

TEST_F(TlsInSourcesTest, AVariableThatFitsTheOtherVariablesIsOnlyInherited) {
  const Variables sources = {{"HOLDFAST_NODES", "rediss://a"},
                             {"HOLDFAST_CACHE", "rediss://a"},
                             {"HOLDFAST_CONFIG", dir_.Write("f.yaml", "nodes: [rediss://a]")}};
  for (const auto& source : sources) {
    EXPECT_THAT(Open("redis://b", {{"HOLDFAST_TLS", "true"}, source}), IsOk()) << source.first;
  }
}

}  // namespace
}  // namespace holdfast::config_tls_test
