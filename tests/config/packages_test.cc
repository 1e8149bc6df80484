// Each variable takes effect or is reported, in each way of opening a client of the packages.
#include "config/packages.h"

#include <cstdlib>

#include "absl/strings/match.h"
#include "config/passwords.h"
#include "config/settings.h"
#include "config/sources.h"
#include "config/suite.h"

namespace holdfast::packages_test {
namespace {

using config::Variables;

enum class Way { kVariables, kUrl, kText, kFile, kOverlay };
constexpr Way kWays[] = {Way::kVariables, Way::kUrl, Way::kText, Way::kFile, Way::kOverlay};
constexpr char kUrl[] = "rediss://a:1";

class PackageConfigTest : public ::testing::Test {
 protected:
  static absl::StatusOr<Config> TryToRead(const config::PackageArguments& arguments,
                                          const Variables& variables) {
    for (const auto& [name, text] : variables) setenv(name.c_str(), text.c_str(), 1);
    auto config = config::ReadPackageConfig(arguments);
    for (const auto& [name, text] : variables) unsetenv(name.c_str());
    return config;
  }
  static Config Read(const config::PackageArguments& arguments, const Variables& variables = {}) {
    const auto config = TryToRead(arguments, variables);
    EXPECT_THAT(config, IsOk());
    return config.value_or(Config());
  }

  absl::StatusOr<Config> TryToOpen(Way way, Variables variables) {
    const std::string text = absl::StrCat("nodes: ['", kUrl, "']");
    const std::string path = dir_.Write("own.yaml", text);
    if (way == Way::kUrl) return TryToRead({.text = kUrl}, variables);
    if (way == Way::kText) return TryToRead({.text = text.c_str()}, variables);
    if (way == Way::kFile) return TryToRead({.path = path.c_str()}, variables);
    variables.emplace("HOLDFAST_NODES", kUrl);
    if (way == Way::kOverlay) return TryToRead({.text = "lock: {wait: 7s}"}, variables);
    return TryToRead({}, variables);
  }
  Config Open(Way way, const Variables& variables) {
    const auto config = TryToOpen(way, variables);
    EXPECT_THAT(config, IsOk());
    return config.value_or(Config());
  }

  // A value for each variable, and for each that spells a setting, that is not the default.
  Variables Changes() {
    return {{"HOLDFAST_CONFIG", dir_.Write("other.yaml", "lock: {ttl: 20s}")},
            {"HOLDFAST_CONFIG_FORMAT", "alova"},
            {"HOLDFAST_NODES", "redis://b"},
            {"HOLDFAST_CLUSTER", "redis://b"},
            {"HOLDFAST_SENTINEL", "redis://b"},
            {"HOLDFAST_SENTINEL_MASTER", "main"},
            {"HOLDFAST_CACHE", "redis://b"},
            {"HOLDFAST_PASSWORD_FILE", "/secret"},
            {"HOLDFAST_PASSWORD_COMMAND", "echo secret"},
            {"HOLDFAST_UNSAFE_SKIP_TLS_VERIFICATION", "true"},
            {"HOLDFAST_MAX_TTL", "1m"},
            {"HOLDFAST_MIN_TTL", "20s"},
            {"HOLDFAST_MEMBERSHIP", "all"},
            {"HOLDFAST_PAUSE_FOR_POLLERS", "never"},
            {"HOLDFAST_ACKNOWLEDGED_WARNINGS", "fail-over"},
            {"HOLDFAST_TRUST_FAILOVER", "true"},
            {"HOLDFAST_BUSY_POLL", "0"},
            {"HOLDFAST_SEATS", "5"},
            {"HOLDFAST_GROUPS", "2"},
            {"HOLDFAST_NEW_INSTALLATION", "true"},
            {"HOLDFAST_KEY_PREFIX", "staging:"},
            {"HOLDFAST_OWNER", "alice"},
            {"HOLDFAST_LABEL", "billing"},
            {"HOLDFAST_CLIENT_NAME", "billing"},
            {"HOLDFAST_CONNECT_TIMEOUT", "9s"},
            {"HOLDFAST_COMMAND_TIMEOUT", "9s"},
            {"HOLDFAST_CLUSTER_NODE_TIMEOUT", "9s"},
            {"HOLDFAST_DRIFT_FACTOR", "0.2"},
            {"HOLDFAST_TOLERATE_FORGETFUL", "1"},
            {"HOLDFAST_FENCING", "false"},
            {"HOLDFAST_TRUST_PERSISTENCE", "true"},
            {"HOLDFAST_DB", "3"},
            {"HOLDFAST_TTL", "20"},
            {"HOLDFAST_LOCK_WAIT", "20s"},
            {"HOLDFAST_MAX_HOLD", "6h"}};
  }

  testing::TempDir dir_;
};

Variables RefusedVariables() {
  return {{"HOLDFAST_KEY_PREFIX", "staging:"}, {"HOLDFAST_DB", "3"},
          {"HOLDFAST_DATABASE", "3"},          {"HOLDFAST_TTL", "20"},
          {"HOLDFAST_LOCK_TTL", "20s"},        {"HOLDFAST_MAX_HOLD", "6h"},
          {"HOLDFAST_LOCK_MAX_HOLD", "6h"}};
}

bool AreAlike(const Config& one, const Config& other) {
  return config::HaveSameSettings(one.locks, other.locks) &&
         config::HaveSameServers(one.locks, other.locks) && one.lock.ttl == other.lock.ttl &&
         config::PasswordTableOf(one.locks.credentials).fallback ==
             config::PasswordTableOf(other.locks.credentials).fallback;
}

TEST_F(PackageConfigTest, WithoutServersTheErrorMentionsRedisUrl) {
  setenv("REDIS_URL", "redis://cache", 1);
  const absl::Status status = config::ReadPackageConfig({}).status();
  unsetenv("REDIS_URL");
  EXPECT_THAT(status, StatusIs(absl::StatusCode::kInvalidArgument,
                               HasSubstr("export HOLDFAST_NODES=\"$REDIS_URL\"")));
}

TEST_F(PackageConfigTest, TheChangesCoverAllSettings) {
  const Variables changes = Changes();
  const auto is_covered = [&](std::string_view key) {
    return std::ranges::any_of(changes, [key](const auto& change) {
      const std::string letters = absl::StrReplaceAll(change.first, {{"HOLDFAST_", ""}, {"_", ""}});
      return absl::EqualsIgnoreCase(letters, std::string(key));
    });
  };
  for (const config::Setting& setting : config::AllSettings()) {
    // It needs a cluster, so it has a test of its own.
    if (std::string_view(setting.names.key) == config::setting::kExclude.key) continue;
    // It belongs to a file's passwordCommand, and has no variable.
    if (std::string_view(setting.names.key) == "passwordLifetime") continue;
    EXPECT_TRUE(changes.contains(setting.names.variable) || is_covered(setting.names.key))
        << setting.help;
  }
}

TEST_F(PackageConfigTest, EachVariableTakesEffectOrIsReported) {
  for (const Way way : kWays) {
    const Config plain = Open(way, {});
    EXPECT_THAT(plain.notices, IsEmpty());
    for (const auto& [name, text] : Changes()) {
      SCOPED_TRACE(absl::StrCat(name, " in way ", static_cast<int>(way)));
      // The tests below cover these.
      if (name == "HOLDFAST_CONFIG_FORMAT" || RefusedVariables().contains(name)) continue;
      Variables variables = {{name, text}};
      if (name == "HOLDFAST_SENTINEL") variables["HOLDFAST_SENTINEL_MASTER"] = "main";
      const Config config = Open(way, variables);
      if (AreAlike(config, plain)) {
        EXPECT_THAT(config.notices, ElementsAre(AllOf(HasSubstr(name), Not(HasSubstr("secret")))));
      } else {
        EXPECT_THAT(config.notices, IsEmpty());
        const bool applies_always = name == "HOLDFAST_TRUST_FAILOVER" ||
                                    name == "HOLDFAST_MIN_TTL" ||
                                    name == "HOLDFAST_ACKNOWLEDGED_WARNINGS";
        EXPECT_TRUE(way == Way::kVariables || way == Way::kOverlay || applies_always);
      }
    }
  }
}

TEST_F(PackageConfigTest, MinTtlOfTheVariableRaisesThatOfAnyConfiguration) {
  const Variables variables = {{"HOLDFAST_MIN_TTL", "20s"}};
  for (const Way way : kWays) {
    EXPECT_EQ(Open(way, variables).locks.min_ttl, std::chrono::seconds(20));
  }
  EXPECT_EQ(Read({.text = "{nodes: ['redis://a'], minTtl: 25s}"}, variables).locks.min_ttl,
            std::chrono::seconds(25));
}

TEST_F(PackageConfigTest, ExcludeTakesEffectOrIsReported) {
  const Variables variables = {{"HOLDFAST_CLUSTER", "redis://a:1"}, {"HOLDFAST_EXCLUDE", "b:1"}};
  EXPECT_THAT(config::ExcludedBy(Read({}, variables).locks), ElementsAre("b:1"));
  EXPECT_THAT(config::ExcludedBy(Read({.text = "{exclude: ['c:1']}"}, variables).locks),
              ElementsAre("c:1"));
  const Variables by_zone = {{"HOLDFAST_CLUSTER", "redis://a:1"}, {"HOLDFAST_EXCLUDE", "far"}};
  EXPECT_THAT(Read({.text = "{zones: {'b:1': far}}"}, by_zone).notices, IsEmpty());
  EXPECT_THAT(Read({}, by_zone).notices, ElementsAre(HasSubstr("far")));
  EXPECT_THAT(Read({.text = "{owner: me}"}, by_zone).notices, ElementsAre(HasSubstr("far")));
  const Config own = Read({.text = "{cluster: ['redis://a:1']}"}, variables);
  EXPECT_EQ(own.locks.node_filter, nullptr);
  EXPECT_THAT(own.notices, ElementsAre(HasSubstr("HOLDFAST_EXCLUDE")));
}

TEST_F(PackageConfigTest, IgnoredVariablesShareALineThatNamesTheWayOut) {
  EXPECT_THAT(
      Open(Way::kUrl, {{"HOLDFAST_MAX_TTL", "1m"}, {"HOLDFAST_PASSWORD_FILE", "/p"}}).notices,
      ElementsAre(AllOf(StartsWith("HOLDFAST_PASSWORD_FILE, HOLDFAST_MAX_TTL are ignored"),
                        HasSubstr("open it without that argument"))));
}

TEST_F(PackageConfigTest, AVariableThatWouldChangeNothingIsNotReported) {
  const std::string text =
      "{nodes: ['redis://:pw@a:1'], keyPrefix: 'a:', maxTtl: 1m, lock: {ttl: 20s}}";
  const std::string path = dir_.Write("same.yaml", text);
  const Variables harmless[] = {{{"HOLDFAST_NODES", "redis://:pw@a:1"}},
                                {{"HOLDFAST_NODES", "redis://:pw@a:1/0"}},
                                {{"HOLDFAST_CONFIG", path}},
                                {{"HOLDFAST_CONFIG", dir_.Write("p.yaml", "program: {ttl: 5s}")}},
                                {{"HOLDFAST_CONFIG", dir_.Write("k.yaml", "keyPrefix: 'a:'")}},
                                {{"HOLDFAST_MAX_TTL", "60s"}},
                                {{"HOLDFAST_MAX_HOLD", "forever"}},
                                {{"HOLDFAST_DB", "0"}},
                                {{"HOLDFAST_PASSWORD_FILE", "/p"}},
                                {{"HOLDFAST_UNSAFE_SKIP_TLS_VERIFICATION", "true"}},
                                {{"HOLDFAST_KEY_PREFIX", "a:"}},
                                {{"HOLDFAST_TTL", "20"}}};
  for (const Variables& variables : harmless) {
    SCOPED_TRACE(variables.begin()->first);
    EXPECT_THAT(Read({.text = text.c_str()}, variables).notices, IsEmpty());
    EXPECT_THAT(Read({.path = path.c_str()}, variables).notices, IsEmpty());
  }
  const config::PackageArguments with_function = {.text = kUrl, .has_password_function = true};
  EXPECT_THAT(Read(with_function, {{"HOLDFAST_PASSWORD_FILE", "/p"}}).notices, IsEmpty());
}

TEST_F(PackageConfigTest, MaxHoldNeedsNoAutoExtend) {
  const std::string text = "{nodes: [redis://a], lock: {maxHold: 6h}}";
  const std::string path = dir_.Write("hold.yaml", text);
  EXPECT_EQ(Read({.text = text.c_str()}).lock.max_hold, 6h);
  EXPECT_EQ(Read({.path = path.c_str()}).lock.max_hold, 6h);
  EXPECT_EQ(Open(Way::kVariables, {{"HOLDFAST_CONFIG", path}}).lock.max_hold, 6h);
  EXPECT_THAT(config::MergeSources({{{"--config", path}}}, config::Consumer::kProgram), IsOk());
}

TEST_F(PackageConfigTest, TimesMayBeForever) {
  for (const std::string word : {"forever", ".inf", "Infinity"}) {
    const std::string text =
        absl::StrCat("nodes: [redis://a]\nlock: {wait: ", word, ", maxHold: ", word, "}");
    const Config config = Read({.text = text.c_str()}, {{"HOLDFAST_MAX_HOLD", "forever"}});
    EXPECT_EQ(config.lock.wait, kWaitForever);
    EXPECT_TRUE(config.lifts_lock_max_hold);
    EXPECT_THAT(config.notices, IsEmpty());
  }
}

TEST_F(PackageConfigTest, OnlyThePackagesRefuseToTurnExtensionOff) {
  const std::string text = "{nodes: [redis://a], lock: {autoExtend: false}}";
  EXPECT_THAT(config::ReadPackageConfig({.text = text.c_str()}),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("'autoExtend: false'")));
  EXPECT_FALSE(ParseConfig(text, "text").value().lock.auto_extend);
  EXPECT_THAT(Read({.text = "{nodes: [redis://a], lock: {autoExtend: true}}"}).notices, IsEmpty());
}

TEST_F(PackageConfigTest, LocksHaveNoLimitByDefault) {
  for (const char* text : {"{nodes: [redis://a]}", "{nodes: [redis://a], lock: {maxHold: 0}}"}) {
    const Config config = Read({.text = text});
    EXPECT_EQ(config.lock.max_hold, 0s);
    EXPECT_THAT(config.notices, IsEmpty());
  }
}

TEST_F(PackageConfigTest, UnusedKeysShareOneLine) {
  const char* const text = "{lazyConnect: true, enableReadyCheck: true, url: 'redis://a'}";
  EXPECT_THAT(Read({.text = text}).notices,
              ElementsAre(AllOf(HasSubstr("'lazyConnect'"), HasSubstr("'enableReadyCheck'"))));
}

TEST_F(PackageConfigTest, AVariableForThePlaceOrTheLengthOfLocksIsRefused) {
  for (const Way way : kWays) {
    for (const auto& [name, text] : RefusedVariables()) {
      EXPECT_THAT(TryToOpen(way, {{name, text}}),
                  StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("unset " + name)));
    }
  }
}

TEST_F(PackageConfigTest, TheFormatOfTheVariableSettlesAnAmbiguousArgument) {
  const std::string text = "{host: a, db: 3}";
  const std::string path = dir_.Write("bare.yaml", text);
  for (const config::PackageArguments& arguments :
       {config::PackageArguments{.text = text.c_str()}, {.path = path.c_str()}}) {
    EXPECT_THAT(TryToRead(arguments, {}), StatusIs(absl::StatusCode::kInvalidArgument,
                                                   HasSubstr("HOLDFAST_CONFIG_FORMAT=alova")));
    const Config config = Read(arguments, {{"HOLDFAST_CONFIG_FORMAT", "alova"}});
    EXPECT_THAT(config.locks.nodes, ElementsAre("redis://a:6379"));
    EXPECT_EQ(config.locks.key_prefix, "");
    EXPECT_THAT(config.notices, IsEmpty());
  }
}

TEST_F(PackageConfigTest, TheFormatOfTheVariableMovesNoOtherClient) {
  for (const Way way : kWays) {
    const Config config = Open(way, {{"HOLDFAST_CONFIG_FORMAT", "alova"}});
    EXPECT_TRUE(AreAlike(config, Open(way, {})));
    EXPECT_THAT(config.notices, IsEmpty());
  }
  const Variables of_other_file = {
      {"HOLDFAST_CONFIG", dir_.Write("sources.json", "connector: redis")},
      {"HOLDFAST_CONFIG_FORMAT", "loopback"}};
  EXPECT_FALSE(TryToRead({.text = "host: a"}, of_other_file).ok());
  EXPECT_FALSE(TryToRead({.text = "host: a"}, {{"HOLDFAST_CONFIG_FORMAT", "loopback"}}).ok());
}

TEST_F(PackageConfigTest, AnArgumentMustNotHideThePrefixOfItsServer) {
  const Variables variables = {
      {"HOLDFAST_CONFIG", dir_.Write("shop.yaml", "{nodes: ['redis://a:1'], keyPrefix: 'shop:'}")}};
  for (const Way way : {Way::kUrl, Way::kText, Way::kFile}) {
    EXPECT_THAT(TryToOpen(way, variables),
                StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("'shop:'")));
  }
  for (const char* const text :
       {"redis://a:1/2", "redis://b:1", "{nodes: ['redis://a:1'], keyPrefix: 'lock:'}",
        "{url: 'redis://a:1', keyPrefix: 'lock:'}"}) {
    EXPECT_EQ(Read({.text = text}, variables).locks.key_prefix, "lock:") << text;
  }
  EXPECT_THAT(TryToOpen(Way::kUrl, {{"HOLDFAST_CONFIG", dir_.Write("broken.yaml", "[")}}), IsOk());
}

TEST_F(PackageConfigTest, AHiddenFileWithoutServersIsMeantForThoseOfTheVariables) {
  Variables variables = {{"HOLDFAST_CONFIG", dir_.Write("shop.yaml", "keyPrefix: 'shop:'")}};
  EXPECT_THAT(TryToOpen(Way::kUrl, variables), IsOk());
  variables["HOLDFAST_NODES"] = "redis://b";
  EXPECT_THAT(TryToOpen(Way::kUrl, variables), IsOk());
  variables["HOLDFAST_NODES"] = kUrl;
  EXPECT_THAT(TryToOpen(Way::kUrl, variables),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("'shop:'")));
  EXPECT_EQ(Open(Way::kVariables, variables).locks.key_prefix, "shop:");
}

TEST_F(PackageConfigTest, OnlyAJavaScriptObjectHasTimesWithoutAUnit) {
  const Variables variables = {{"HOLDFAST_NODES", kUrl}};
  for (const std::string json :
       {R"({"lock": {"wait": 600}})", R"({"nodes": ["redis://a"], "lock": {"wait": 600}})"}) {
    EXPECT_THAT(TryToRead({.text = json.c_str()}, variables),
                StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("600ms")));
    const std::string object = "/* JavaScript object */" + json;
    EXPECT_EQ(Read({.text = object.c_str()}, variables).lock.wait, 600ms);
  }
}

TEST_F(PackageConfigTest, AnArgumentWithoutServersIsLaidOverTheVariablesAndTheirFile) {
  const std::string file = dir_.Write(
      "base.yaml", "{nodes: [redis://a], keyPrefix: 'a:', owner: al, lock: {ttl: 5s, wait: 7s}}");
  const Config config = Read({.text = "{lock: {ttl: 50s}, owner: bo}"},
                             {{"HOLDFAST_CONFIG", file}, {"HOLDFAST_MAX_TTL", "1m"}});
  EXPECT_THAT(config.locks.nodes, ElementsAre("redis://a:6379"));
  EXPECT_EQ(config.locks.key_prefix, "a:");
  EXPECT_EQ(config.locks.max_ttl, 1min);
  EXPECT_EQ(config.locks.owner, "bo");
  EXPECT_EQ(config.lock.ttl, 50s);
  EXPECT_EQ(config.lock.wait, 7s);
  EXPECT_THAT(config.notices, IsEmpty());
}

TEST_F(PackageConfigTest, TheTtlAndMaxHoldOfAnArgumentAndAFileMustFit) {
  const std::pair<std::string, const char*> conflicts[] = {
      {"lock: {ttl: 25s}", "lock: {maxHold: 10s}"}, {"lock: {maxHold: 10s}", "lock: {ttl: 25s}"}};
  for (const auto& [file, argument] : conflicts) {
    const Variables variables = {{"HOLDFAST_NODES", kUrl},
                                 {"HOLDFAST_CONFIG", dir_.Write("base.yaml", file)}};
    EXPECT_THAT(TryToRead({.text = argument}, variables),
                StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("maxHold")));
  }
}

TEST_F(PackageConfigTest, AUrlWithParametersInBracketsNeedsQuotes) {
  EXPECT_THAT(TryToRead({.text = "nodes: [redis://a?disposable=true]"}, {}),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("in single quotes")));
}

TEST_F(PackageConfigTest, AnEmptyServerKeyDoesNotTakeTheServersOfTheVariables) {
  for (const char* const text : {"nodes: []", "nodes:", "nodes: ''", "url: ''", "url:", "cluster:",
                                 "clusters: []", "sentinel:", "host: ''", "", " "}) {
    const auto config = TryToRead({.text = text}, {{"HOLDFAST_NODES", kUrl}});
    EXPECT_THAT(config.value_or(Config()).locks.nodes, Not(Contains(kUrl))) << text;
  }
}

TEST_F(PackageConfigTest, AMistakeInAnArgumentWithoutServersIsNamed) {
  EXPECT_THAT(TryToRead({.text = "lock: {tll: 5s}"}, {{"HOLDFAST_NODES", kUrl}}),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("tll")));
}

TEST_F(PackageConfigTest, APrefixThatOnlyACacheWouldUseIsReportedAndMovesNoLock) {
  const Config config = Read({.text = "{socket: {host: a}, keyPrefix: 'staging:'}"});
  EXPECT_EQ(config.locks.key_prefix, ClientOptions().key_prefix);
  EXPECT_THAT(config.notices, Contains(AllOf(HasSubstr("keyPrefix"), HasSubstr("nodes"))));
}

TEST_F(PackageConfigTest, AcknowledgedWarningsAddToThoseOfAnArgument) {
  const Variables variables = {{"HOLDFAST_NODES", "redis://a"},
                               {"HOLDFAST_ACKNOWLEDGED_WARNINGS", "fail-over, no-such"}};
  for (const char* const text : {"{nodes: [redis://a], acknowledgedWarnings: [guard-size]}",
                                 "{acknowledgedWarnings: [guard-size]}"}) {
    const Config config = Read({.text = text}, variables);
    EXPECT_THAT(config.locks.acknowledged_warnings, ElementsAre("guard-size", "fail-over"));
    EXPECT_THAT(config.notices, ElementsAre(HasSubstr("no-such")));
  }
}

TEST_F(PackageConfigTest, ARuntimesVariablesApplyOnlyIfThoseOfTheProcessNameNoServers) {
  const config::PackageArguments arguments = {
      .runtime_variables = Variables{{"HOLDFAST_NODES", "redis://b"}, {"HOLDFAST_MAX_TTL", "1m"}},
      .name_of_runtime_variables = "process.env"};
  const Config replaced = Read(arguments, {{"HOLDFAST_MEMBERSHIP", "of-the-process"}});
  EXPECT_THAT(replaced.locks.nodes, ElementsAre("redis://b"));
  EXPECT_EQ(replaced.locks.max_ttl, 1min);
  EXPECT_EQ(replaced.locks.membership, ClientOptions().membership);
  EXPECT_THAT(replaced.notices, IsEmpty());

  const Config kept = Read(arguments, {{"HOLDFAST_NODES", "redis://a"}});
  EXPECT_THAT(kept.locks.nodes, ElementsAre("redis://a"));
  EXPECT_EQ(kept.locks.max_ttl, ClientOptions().max_ttl);
}

}  // namespace
}  // namespace holdfast::packages_test
