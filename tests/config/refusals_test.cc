// A setting that decides where a lock lives or how long it lasts is obeyed or refused.
#include "config/hidden_file.h"
#include "config/suite.h"

namespace holdfast::refusals_test {
namespace {

using testing::ErrorOf;
using testing::MustParse;

TEST(ConfigUnitsTest, OwnTimesNeedAUnit) {
  for (const char* const file :
       {"maxTtl: %", "minTtl: %", "connectTimeout: %", "commandTimeout: %", "clusterNodeTimeout: %",
        "lock: {ttl: %}", "lock: {wait: %}", "lock: {retryDelay: %}", "atomize: {maxHold: %}",
        "program: {ttl: %}", "cache: {ttl: %}", "cache: {url: redis://a, reconnect: %}",
        "{url: redis://a, maxTtl: %}"}) {
    for (const char* const number : {"600", "600.0", "'600'", "6e2"}) {
      const std::string text = absl::StrReplaceAll(file, {{"%", number}});
      EXPECT_THAT(ErrorOf(text), HasSubstr("needs a unit: write 600ms")) << text;
    }
    MustParse(absl::StrReplaceAll(file, {{"%", "600ms"}}));
  }
}

TEST(ConfigUnitsTest, OnlyValidReadingsAreOffered) {
  EXPECT_EQ(ErrorOf("lock: {wait: 60}"),
            "test.yaml:1: wait: needs a unit: write 60ms for milliseconds, or 60s for seconds");
  EXPECT_EQ(ErrorOf("lock: {ttl: 5}"), "test.yaml:1: ttl: needs a unit: write 5s for seconds");
}

TEST(ConfigUnitsTest, ZeroAndTheKeysOfOtherToolsNeedNone) {
  EXPECT_EQ(MustParse("{minTtl: 0, lock: {wait: 0.0}, program: {wait: 0}}").program.wait, 0ms);
  EXPECT_EQ(MustParse("redlockOptions: {retryDelay: 250}").lock.retry_delay, 250ms);
  EXPECT_EQ(MustParse("{url: redis://a, connectTimeout: 250}").locks.connect_timeout, 250ms);
}

TEST(ConfigPlacesTest, BareIoRedisOptionsNeedTheirFormat) {
  for (const std::string keys : {"host: a", "port: 1, db: 2", "path: /s", "password: p",
                                 "host: a, keyPrefix: x", "name: m, sentinels: [redis://a]"}) {
    SCOPED_TRACE(keys);
    EXPECT_THAT(ErrorOf("{" + keys + "}"), AllOf(HasSubstr("no key prefix"), HasSubstr("'lock:'"),
                                                 HasSubstr(R"(add "redlockOptions": {})")));
    const Config named = MustParse("{" + keys + "}", ConfigFormat::kAlova);
    const Config marked = MustParse("{" + keys + R"(, "redlockOptions": {}})");
    EXPECT_TRUE(config::HaveSameServers(named.locks, marked.locks));
    EXPECT_EQ(named.locks.key_prefix, "");
    EXPECT_EQ(marked.locks.key_prefix, "");
  }
}

TEST(ConfigPlacesTest, APrefixBesideAUrlNeedsItsFormat) {
  for (const char* const text :
       {"{url: redis://a, keyPrefix: x}", "{url: redis://a, keyPrefix: ''}"}) {
    EXPECT_THAT(ErrorOf(text), AllOf(HasSubstr("two ways"), HasSubstr("nodes: [URL]")));
    EXPECT_EQ(MustParse(text, ConfigFormat::kNodeRedis).locks.key_prefix, "lock:");
  }
  MustParse("{url: redis://a, keyPrefix: 'lock:'}");
  MustParse("{connector: redis, url: redis://a, keyPrefix: x}");
  MustParse("{host: a, redlockTTL: 5000, keyPrefix: x}");
}

TEST(ConfigPlacesTest, CurlyQuotesMustNotEnterAKey) {
  for (const char* const text : {"keyPrefix: “app”", "keyPrefix: ‘app:’", "keyPrefix: „app“",
                                 "atomize: {channel: “a”}", "atomize: {channel: [a, “b”]}"}) {
    EXPECT_THAT(ErrorOf(text), HasSubstr("curly quotation marks")) << text;
  }
  EXPECT_EQ(MustParse("keyPrefix: '“app”'").locks.key_prefix, "“app”");
  EXPECT_EQ(MustParse("owner: “Al”").locks.owner, "“Al”");
}

TEST(ConfigPlacesTest, ABlankAddressIsRefused) {
  for (const char* const text :
       {"url: ''", "url:", "host:", "{host: '', redlockTTL: 5000}", "socket: {host: null, port: 1}",
        "{connector: redis, url: '', port: 1}", "cache: {name: redis, options: {host: ''}}",
        "nodes: [{url: ''}]", "rootNodes: [{socket: {host: ''}}]",
        "{nodes: [redis://a], cache: {url: ''}}"}) {
    EXPECT_THAT(ErrorOf(text), HasSubstr("nothing else names the server")) << text;
  }
}

TEST(ConfigPlacesTest, ABlankAddressMayStandBesideAnother) {
  for (const char* const text :
       {"{url: '', socket: {host: a}}", "{connector: redis, url: null, host: a}",
        "{connector: redis, host: '', path: /s}", "{url: '', rootNodes: [redis://a]}",
        "{connector: redis, host: '', name: m, sentinels: [redis://a]}", "socket: {port: 1}"}) {
    MustParse(text);
  }
  const testing::TempDir dir;
  const std::string path = dir.Write("blank.yaml", "url: ''");
  for (const char* const variable : {"HOLDFAST_NODES", "HOLDFAST_CLUSTER"}) {
    EXPECT_THAT(testing::Merge({{"HOLDFAST_CONFIG", path}, {variable, "redis://a"}}), IsOk());
  }
}

TEST(ConfigPlacesTest, AHiddenFileIsComparedByAddressAndDatabase) {
  const testing::TempDir dir;
  const auto conflicts = [&dir](const std::string& hidden, const char* used) {
    const std::string path = dir.Write("hidden.yaml", hidden + "\nkeyPrefix: x");
    const config::HiddenFile file = config::LoadHiddenFile(path, ConfigFormat::kAuto);
    return !config::CheckHiddenFile(file, {}, MustParse(used).locks, config::Consumer::kProgram)
                .ok();
  };
  EXPECT_TRUE(conflicts("nodes: ['rediss://:p@A:6379/0']", "nodes: [redis://a]"));
  EXPECT_TRUE(conflicts("nodes: [redis://localhost]", "nodes: [redis://127.0.0.1]"));
  EXPECT_TRUE(conflicts("cluster: [redis://a, redis://b]", "cluster: [redis://b]"));
  EXPECT_FALSE(conflicts("nodes: [redis://a/1]", "nodes: [redis://a]"));
  EXPECT_FALSE(conflicts("maxTtl: 30s", "nodes: [redis://localhost]"));
  const char* const group = "sentinel: {name: m, sentinels: [redis://a]}";
  EXPECT_TRUE(conflicts(group, group));
  EXPECT_FALSE(conflicts("sentinel: {name: other, sentinels: [redis://a]}", group));
}

}  // namespace
}  // namespace holdfast::refusals_test
