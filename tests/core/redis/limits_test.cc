// What the options of a Redis client may be: each error names the option and the way out.
#include "core/suite.h"

namespace holdfast::core::redis_limits_test {
namespace {

std::string ErrorOf(RedisOptions options) {
  const absl::Status status = CheckRedisOptions(options);
  EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument) << status;
  return std::string(status.message());
}

TEST(RedisLimitsTest, TheUrlBecomesTheServer) {
  RedisOptions options = {.url = "redis://cache:6380/2"};
  ASSERT_THAT(CheckRedisOptions(options), IsOk());
  EXPECT_EQ(options.server.host, "cache");
  EXPECT_EQ(options.server.port, 6380);
  EXPECT_EQ(options.server.database, 2);
}

TEST(RedisLimitsTest, TheServerSuppliesOnlyTheCredentialsAndTlsThatTheUrlLacks) {
  const std::pair<const char*, const char*> cases[] = {
      {"redis://a", "rediss://alice:secret@a:6379"},
      {"redis://bob@a", "rediss://bob:secret@a:6379"},
      {"redis://:own@a/2", "rediss://:own@a:6379/2"}};
  for (const auto& [url, merged] : cases) {
    RedisOptions options = {
        .url = url,
        .server = {
            .host = "b", .tls = true, .username = "alice", .password = "secret", .database = 1}};
    ASSERT_THAT(CheckRedisOptions(options), IsOk());
    EXPECT_EQ(FormatUrl(options.server), merged);
  }
}

TEST(RedisLimitsTest, CertificatesNeedAServerWithTls) {
  const TlsOptions tls = {.ca_file = "ca.pem"};
  const SentinelGroup plain = {.name = "m", .sentinels = {"redis://a"}};
  EXPECT_THAT(ErrorOf({.tls = tls}), HasSubstr("no server uses TLS"));
  EXPECT_THAT(ErrorOf({.url = "redis://a", .tls = tls}), HasSubstr("no server uses TLS"));
  EXPECT_THAT(ErrorOf({.cluster = {"redis://a"}, .tls = tls}), HasSubstr("no server uses TLS"));
  EXPECT_THAT(ErrorOf({.tls = tls, .sentinel = plain}), HasSubstr("no server uses TLS"));
  SentinelGroup group = plain;
  group.tls = true;
  group.sentinel_tls = tls;
  EXPECT_THAT(ErrorOf({.sentinel = group}), HasSubstr("none of them uses TLS"));
  RedisOptions valid[] = {
      {.url = "redis://a", .tls = {.unsafe_skip_verification = true}},
      {.server = {.tls = true}, .cluster = {"redis://a"}, .tls = tls},
      {.cluster = {"redis://a", "rediss://b"}, .tls = tls},
      {.tls = tls, .sentinel = SentinelGroup{.name = "m", .sentinels = {"rediss://a"}}},
      {.tls = tls,
       .sentinel = SentinelGroup{.name = "m", .sentinels = {"redis://a"}, .tls = true}}};
  for (RedisOptions& options : valid) EXPECT_THAT(CheckRedisOptions(options), IsOk());
}

TEST(RedisLimitsTest, AUnixSocketHasNoTls) {
  EXPECT_THAT(ErrorOf({.server = {.unix_socket = "/s", .tls = true}}), HasSubstr("unix socket"));
  EXPECT_THAT(ErrorOf({.url = "unix:///s", .server = {.tls = true}}), HasSubstr("unix socket"));
}

TEST(RedisLimitsTest, EachOptionHasItsBounds) {
  EXPECT_THAT(ErrorOf({.url = "redis://a:0"}), HasSubstr("port"));
  EXPECT_THAT(ErrorOf({.connect_timeout = 0ms}), HasSubstr("connect_timeout"));
  EXPECT_THAT(ErrorOf({.command_timeout = 2h}), HasSubstr("command_timeout"));
  EXPECT_THAT(ErrorOf({.ping_interval = 1ms}), HasSubstr("ping_interval"));
  EXPECT_THAT(ErrorOf({.keep_alive = -1ms}), HasSubstr("keep_alive"));
  EXPECT_THAT(ErrorOf({.offline_timeout = 25h}), HasSubstr("offline_timeout"));
  EXPECT_THAT(ErrorOf({.max_redirections = -1}), HasSubstr("max_redirections"));
  EXPECT_THAT(ErrorOf({.max_reply_bytes = 1}), HasSubstr("max_reply_bytes"));
  EXPECT_THAT(ErrorOf({.max_reply_elements = 0}), HasSubstr("max_reply_elements"));
  EXPECT_THAT(ErrorOf({.client_name = "two words"}), HasSubstr("client_name"));
  RedisOptions options;
  options.server.database = -1;
  EXPECT_NE(ErrorOf(options), "");
}

TEST(RedisLimitsTest, AClusterHasRootsAndOneDatabase) {
  RedisOptions options = {.cluster = {"redis://a", "redis://b"}};
  EXPECT_THAT(CheckRedisOptions(options), IsOk());
  EXPECT_THAT(ErrorOf({.url = "redis://a", .cluster = {"redis://b"}}), HasSubstr("url"));
  EXPECT_THAT(ErrorOf({.cluster = {"redis://a/1"}}), HasSubstr("no database but 0"));
  EXPECT_THAT(ErrorOf({.cluster = {"nonsense"}}), HasSubstr("nonsense"));
  EXPECT_THAT(ErrorOf({.cluster = std::vector<std::string>(101, "redis://a")}),
              HasSubstr("more than 100"));
  options.server.database = 1;
  EXPECT_THAT(ErrorOf(options), HasSubstr("database"));
}

TEST(ClusterOptionsTest, AProviderReplacesTheLoginsOfSingleNodes) {
  RedisOptions options;
  options.cluster = {"redis://a:7000"};
  options.credentials = [](const Endpoint&) { return Credentials{.password = "secret"}; };
  EXPECT_THAT(CheckRedisOptions(options), IsOk());
  options.cluster_credentials["a:7000"] = {"user", "password"};
  EXPECT_THAT(CheckRedisOptions(options).ToString(), HasSubstr("not together with cluster_cred"));
}

TEST(ClusterOptionsTest, ARootIsNoSocket) {
  RedisOptions options;
  options.cluster = {"unix:///run/redis.sock"};
  EXPECT_THAT(CheckRedisOptions(options).ToString(), HasSubstr("a cluster's node has a host"));
}

}  // namespace
}  // namespace holdfast::core::redis_limits_test
