// URLs as providers and other libraries write them, and their effect on a client's options.
#include "core/suite.h"
#include "holdfast/options.h"

namespace holdfast::core::url_query_test {
namespace {

using Case = std::pair<const char*, const char*>;

// Returns the URL as FormatUrl() spells it, or the error.
std::string Spelled(const std::string& url) {
  const auto endpoint = ParseUrl(url);
  return endpoint.ok() ? FormatUrl(*endpoint) : std::string(endpoint.status().message());
}

TEST(UrlQueryTest, HonoursParametersAndWritesThemBack) {
  const Case cases[] = {
      {"redis+socket:///s?virtual_host=3", "unix:///s?db=3"},
      {"redis://a:1//", "redis://a:1"},
      {"redis://a:1//2", "redis://a:1/2"},
      {"valkey://:p@a/1", "redis://:p@a:6379/1"},
      {"valkeys://a?ssl_cert_reqs=required&skip_verify=false", "rediss://a:6379"},
      {"redis://a?db=2&username=u&password=p%40%2B=", "redis://u:p%40%2B%3D@a:6379/2"},
      {"redis://u:p@a/2?db=2&password=p&username=", "redis://u:p@a:6379/2"},
      {"redis://a:1/?ssl=True&ssl_cert_reqs=CERT_REQUIRED", "rediss://a:1"},
      {"redis://a?tls=false&protocol=3&family=0&pool_size=9&", "redis://a:6379"},
      {"redis://a?socket_timeout=0.5", "redis://a:6379?read_timeout=500ms"},
      {"redis://a?socket_connect_timeout=3", "redis://a:6379?dial_timeout=3000ms"},
      {"redis://a?connectTimeout=3&commandTimeout=4",
       "redis://a:6379?dial_timeout=3ms&read_timeout=4ms"},
      {"redis://a?dial_timeout=1m1.5s&read_timeout=-1", "redis://a:6379?dial_timeout=61500ms"},
      {"unix:///s?connectionName=a%26b&db=1", "unix:///s?db=1&client_name=a%26b"},
      {"rediss://a?ssl_keyfile=k&ssl_certfile=c&ssl_ca_certs=%2Fa%20b",
       "rediss://a:6379?ssl_ca_certs=/a%20b&ssl_certfile=c&ssl_keyfile=k"},
      {"redis://:p?db=1@a", "redis://:p%3Fdb%3D1@a:6379"}};
  for (const auto& [url, spelled] : cases) {
    EXPECT_EQ(Spelled(url), spelled);
    EXPECT_EQ(Spelled(spelled), spelled);
  }
}

TEST(UrlQueryTest, RefusesWithoutShowingValues) {
  constexpr char kOff[] = "`unsafe_skip_verification` (unsafeSkipVerification)";
  constexpr char kSentinel[] = "--sentinel-master NAME, or see docs/advanced/servers.md";
  const Case cases[] = {
      {"rediss://a?ssl_cert_reqs=none", kOff},
      {"rediss://a?ssl_cert_reqs=CERT_NONE", kOff},
      {"rediss://a?ssl_check_hostname=False", kOff},
      {"rediss://a?skip_verify=1", kOff},
      {"rediss://a?skip_verify=s3cret", "must be true or false"},
      {"redis+sentinel://:s3cret@a/m", kSentinel},
      {"rediss-sentinel://s3cret@a", kSentinel},
      {"redis://:s3cret@a;redis://:s3cret@b", "as Celery does"},
      {"unix:///s?db=1&virtual_host=2", "'virtual_host' contradicts"},
      {"unix:///s?db=0&virtual_host=s3cret", "'virtual_host' is not a number"},
      {"redis://a?credential_provider=s3cret", "names Python code"},
      {"sentinel://a", kSentinel},
      {"redis://a?master_name=m&password=s3cret", kSentinel},
      {"redis://a:1?token=s3cret", "parameter 'token' is not known: correct its spelling"},
      {"redis://a?password=x&db=s3cret", "'db' is not a number"},
      {"redis://a?s3cret", "a parameter is not known"},
      {"redis://a?password=x&s3cret=", "%26"},
      {"redis://a?password=s3cret:x&y=1", "\"redis://a?***\""},
      {"redis://a:1?db=1&password=s3cret+", "\"redis://a:1?***\": parameter 'password' is ambig"},
      {"redis://a:1?username=u@s3cret", "%40"},
      {"redis://:x@a?ssl_password=y@s3cret", "%40"},
      {"redis://:x@a?password=s3cret", "'password' contradicts"},
      {"redis://a/0?db=1", "'db' contradicts"},
      {"rediss://a?ssl=false", "'ssl' contradicts"},
      {"redis://a?ssl=false&tls=true", "'tls' contradicts"},
      {"redis://a?socket_timeout=2&commandTimeout=2", "'commandTimeout' contradicts"},
      {"redis://a?socket_timeout=5000", "at most 1 h: a number of seconds"},
      {"redis://a?timeout=5", "different meanings and units"},
      {"redis://a?ssl_ca_certs=f", "start it with rediss://"},
      {"unix:///s?tls=1", "unix socket"},
      {"redis://a?keyPrefix=x", "the setting keyPrefix (--key-prefix)"}};
  for (const auto& [url, words] : cases) {
    EXPECT_THAT(Spelled(url), AllOf(HasSubstr(words), Not(HasSubstr("s3cret")))) << url;
  }
  EXPECT_FALSE(ParseUrl(FormatUrl({.host = "a?password=p"})).ok());
}

TEST(UrlSettingsTest, AllUrlsOfALockClientCount) {
  ClientOptions options = {
      .nodes = {"rediss://a?ssl_ca_certs=ca"},
      .clusters = {{"redis://b", "redis://c?client_name=n"}},
      .sentinel_groups = {{.sentinels = {"rediss://d?ssl_ca_certs=own&read_timeout=7"},
                           .sentinel_tls = TlsOptions()}}};
  EXPECT_TRUE(ApplyUrlQuerySettings(options).ok());
  EXPECT_EQ(options.tls.ca_file + options.client_name, "can");
  EXPECT_EQ(options.sentinel_groups[0].sentinel_tls.value_or(TlsOptions()).ca_file, "own");
  EXPECT_EQ(options.command_timeout.count(), 7'000);
  options.nodes.emplace_back("redis://e?read_timeout=8");
  EXPECT_THAT(ApplyUrlQuerySettings(options).ToString(),
              HasSubstr("e:6379 and d:6379 set `command_timeout` differently"));
}

TEST(UrlSettingsTest, ARedisClientKeepsItsTlsFiles) {
  RedisOptions options = {.url = "rediss://a?ssl_ca_certs=ca&dial_timeout=1",
                          .tls = {.ca_file = "ca"}};
  EXPECT_TRUE(CheckRedisOptions(options).ok());
  EXPECT_EQ(options.connect_timeout.count(), 1'000);
  options.tls.ca_file = "other";
  EXPECT_THAT(CheckRedisOptions(options).ToString(), HasSubstr("`ca_file` names \"other\""));
}

}  // namespace
}  // namespace holdfast::core::url_query_test
