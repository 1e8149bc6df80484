// Sentinel groups, and passwords from files and commands, in files and variables.
#include "absl/strings/str_join.h"
#include "config/suite.h"

namespace holdfast::logins_test {
namespace {

using Variables = std::map<std::string, std::string>;

std::string LoginOf(const CredentialsProvider& provider, const Endpoint& server) {
  if (!provider) return absl::StrCat(server.username, ":", server.password);
  const auto login = provider(server);
  return login.ok() ? absl::StrCat(server.username, ":", login->password)
                    : std::string(login.status().message());
}

std::string TextOf(const std::string& url, const CredentialsProvider& provider) {
  const Endpoint server = ParseUrl(url).value_or(Endpoint());
  return absl::StrCat(LoginOf(provider, server), "@", server.name(), server.tls ? "+tls" : "");
}

std::string TextOf(const SentinelGroup& group, const CredentialsProvider& of_client) {
  const Endpoint data = {.username = group.username, .password = group.password};
  std::string text =
      absl::StrCat(LoginOf(group.credentials ? group.credentials : of_client, data), "@",
                   group.name, "/", group.database, group.tls ? "+tls" : "", " by");
  for (const auto& url : group.sentinels) text += " " + TextOf(url, group.sentinel_credentials);
  if (group.sentinel_tls) text += " as " + group.sentinel_tls->server_name;
  if (group.node_address) text += " via " + group.node_address({.host = "in"}).host;
  return text;
}

class LoginsTest : public ::testing::Test {
 protected:
  // Returns the voters and the place of the data with their logins, or the error.
  std::string Read(const std::string& text, Variables variables = {}, mode_t mode = 0644) {
    dir_.Write("one", "1\n");
    dir_.Write("two", "2\n");
    variables["HOLDFAST_CONFIG"] = dir_.Write("h.yaml", text);
    chmod(dir_.File("h.yaml").c_str(), mode);
    const auto config = testing::Merge(variables);
    if (!config.ok()) return std::string(config.status().message());
    const ClientOptions& locks = config->locks;
    std::vector<std::string> parts;
    for (const auto& url : locks.nodes) parts.push_back(TextOf(url, locks.credentials));
    for (const auto& roots : locks.clusters) parts.push_back(TextOf(roots[0], locks.credentials));
    for (const auto& group : locks.sentinel_groups) {
      parts.push_back(TextOf(group, locks.credentials));
    }
    if (!locks.cache) return absl::StrJoin(parts, ", ");
    const RedisOptions data = testing::DataOf(*config);
    const std::string place = data.sentinel ? TextOf(*data.sentinel, data.credentials)
                                            : TextOf(FormatUrl(data.server), data.credentials);
    const std::string voters = absl::StrJoin(parts, ", ");
    return place == voters ? voters + " for all" : voters + "; data " + place;
  }

  testing::TempDir dir_;
};

constexpr char kGroup[] = "sentinel: {name: m, sentinels: [redis://a], password: p}\n";

TEST_F(LoginsTest, Files) {
  const std::string group = kGroup;
  const std::pair<std::string, std::string> cases[] = {
      {"sentinel: {name: m, sentinels: ['redis://[::1]', 'redis://:x@b:6379', {host: c}], "
       "sentinelPassword: s, username: u, passwordFile: one, database: 2, tls: true}",
       "u:1@m/2+tls by :s@[::1]:26379 :x@b:6379 :s@c:26379"},
      {"sentinel: {name: m, sentinels: [{url: redis://a}], sentinelTls: {serverName: n}, "
       "sentinelPasswordFile: two, nodeAddressMap: {'in:6379': {host: out}}}\npasswordFile: one",
       ":1@m/0 by :2@a:26379+tls as n via out"},
      {"nodes: [redis://n]\nsentinel: [{name: m, sentinels: [redis://a]}, {name: m, sentinels: "
       "[redis://b]}]\npasswordFile: one",
       ":1@n:6379, :1@m/0 by :@a:26379, :1@m/0 by :@b:26379"},
      {group + "cache: {noDelay: false}", ":p@m/0 by :@a:26379 for all"},
      {group + "cache: {database: 3, passwordFile: one}",
       ":p@m/0 by :@a:26379; data :1@m/3 by :@a:26379"},
      {"nodes: [redis://n]\ncache:\n  " + group, ":@n:6379; data :p@m/0 by :@a:26379"},
      {"nodes: [redis://a, redis://b]\ncache: {computeWhenUnavailable: true}",
       ":@a:6379, :@b:6379"},
      {"nodes: [{host: a, passwordFile: one}, 'redis://:p@b', redis://c]\npasswordCommand: cat two",
       ":1@a:6379, :p@b:6379, :2@c:6379"},
      {"nodes: [{host: a, passwordFile: one}]\ncache: {noDelay: false}", ":1@a:6379 for all"},
      {"nodes: [{host: a, passwordFile: one}]\ncache: {password: p}", ":1@a:6379; data :p@a:6379"},
      {"cache: {host: d}\nnodes: ['redis://:p@a']\npasswordFile: one", ":p@a:6379; data :1@d:6379"},
      {"cluster: [redis://a, {host: b, username: u, passwordFile: one}]",
       "u:1@a:6379; data u:1@localhost:6379"},
      {"clusters: [[redis://a, 'redis://:p@b']]\npasswordFile: one", ":p@a:6379"},
      {"{connector: kv-redis, name: m, sentinels: [{host: a}], password: p, db: 1, tls: {}, "
       "enableTLSForSentinelMode: true, sentinelUsername: u, sentinelPassword: s, "
       "sentinelTLS: {servername: n}, natMap: {'in:6379': {host: out}}}",
       ":p@m/1+tls by u:s@a:26379+tls as n via out for all"},
      {"cache: {name: redis, options: {name: m, sentinels: [{host: a, port: 1}]}}",
       ":@m/0 by :@a:1 for all"},
      {"{name: m, sentinels: [redis://a], db: 1, redlockOptions: {}}",
       ":@m/0 by :@a:26379; data :@m/1 by :@a:26379"},
      {"{name: m, sentinelRootNodes: [{host: a}], sentinelClientOptions: {password: s}, "
       "nodeClientOptions: {password: p, database: 1, socket: {tls: true}}}",
       ":p@m/1+tls by :s@a:26379 for all"}};
  for (const auto& [text, expected] : cases) EXPECT_EQ(Read(text), expected) << text;
}

TEST_F(LoginsTest, Errors) {
  const std::pair<const char*, const char*> cases[] = {
      {"sentinel: {sentinels: [redis://a]}", "`name` is missing"},
      {"sentinel: {name: m}", "the list of Sentinels is missing"},
      {"sentinel: redis://a", "must be {name: NAME"},
      {"sentinel: {name: m, sentinels: [redis://a/1]}", "a Sentinel has no databases"},
      {"sentinel: {name: m, sentinels: [{passwordFile: one}]}", "use sentinelPasswordFile"},
      {"sentinel: {name: m, sentinels: ['redis://:s3cr3t@a'], sentinelPasswordFile: one}",
       "not together with a password"},
      {"nodes: [{url: 'redis://:s3cr3t@a', passwordFile: one}]", "not together with a password"},
      {"cache: {host: a, password: s3cr3t, passwordFile: one}", "not together with a password"},
      {"{passwordFile: one, passwordCommand: s3cr3t}", "not together with passwordFile"},
      {"{passwordCommand: s3cr3t, passwordLifetime: 900}", "needs a unit"},
      {"{passwordFile: one, passwordLifetime: 1m}", "only together with passwordCommand"},
      {"passwordFile: ''", "is empty"},
      {"cluster: [{host: a, passwordFile: one}, {host: b, passwordFile: two}]", "the same source"},
      {"nodes: [{passwordFile: none}]", "/none cannot be read"}};
  for (const auto& [text, expected] : cases) {
    EXPECT_THAT(Read(text), AllOf(HasSubstr(expected), Not(HasSubstr("s3cr3t")))) << text;
  }
}

TEST_F(LoginsTest, VariablesOverrideTheFile) {
  const Variables group = {{"HOLDFAST_SENTINEL", "redis://:s@b, redis://c:1"},
                           {"HOLDFAST_SENTINEL_MASTER", "rediss://u:q@Main/2"}};
  const std::string shown = "u:q@Main/2+tls by :s@b:26379 :@c:1";
  const char* const node = "nodes: [{host: a, passwordFile: one}]\npasswordFile: two";
  const std::tuple<std::string, Variables, std::string> cases[] = {
      {kGroup, group, shown + " for all"},
      {"cluster: [redis://a]\nseats: 5", group, shown + " for all"},
      {node, group, ":1@a:6379; data " + shown},
      {kGroup, {{"HOLDFAST_NODES", "redis://n"}}, ":@n:6379"},
      {kGroup, {{"HOLDFAST_CLUSTER", "redis://n"}}, ":@n:6379; data :@localhost:6379"},
      {node, {{"HOLDFAST_NODES", "redis://a"}}, ":2@a:6379"},
      {"nodes: [redis://a]\npasswordFile: two",
       {{"HOLDFAST_PASSWORD_COMMAND", "echo 3"}},
       ":3@a:6379"},
      {kGroup,
       {{"HOLDFAST_SENTINEL", "redis://a"}},
       "HOLDFAST_SENTINEL: needs HOLDFAST_SENTINEL_MASTER, the name that SENTINEL MASTERS lists"},
      {kGroup,
       {{"HOLDFAST_SENTINEL", "redis://a"}, {"HOLDFAST_CLUSTER", "redis://b"}},
       "HOLDFAST_SENTINEL: not together with HOLDFAST_CLUSTER: unset one"}};
  for (const auto& [text, variables, expected] : cases) EXPECT_EQ(Read(text, variables), expected);
}

TEST_F(LoginsTest, ACommandNeedsAFileThatOthersCannotWrite) {
  const char* const text = "nodes: [{host: a, passwordCommand: cat one}]";
  EXPECT_THAT(Read(text, {}, 0664), HasSubstr("chmod go-w"));
  EXPECT_THAT(Read(text, {}, 0646), HasSubstr("chmod go-w"));
  EXPECT_THAT(testing::ErrorOf(text), HasSubstr("use ReadConfigFile"));
  EXPECT_EQ(Read(text), ":1@a:6379");
  if (geteuid() != 0 || chown(dir_.File("h.yaml").c_str(), 12345, 0) != 0) return;
  EXPECT_THAT(Read(text), HasSubstr("belongs to another user"));
}

TEST_F(LoginsTest, EqualCommandsShareARun) {
  EXPECT_EQ(Read("nodes: [{host: a, passwordCommand: 'echo >>n; wc -l <n'}, redis://b]\n"
                 "passwordCommand: 'echo >>n; wc -l <n'"),
            ":1@a:6379, :1@b:6379");
}

TEST(OwnKeysTest, WarningsAndTheCacheWithoutItsServer) {
  const Config config =
      testing::MustParse("acknowledgedWarnings: [eviction]\ncache: {computeWhenUnavailable: true}");
  EXPECT_EQ(config.locks.acknowledged_warnings, std::vector<std::string>{"eviction"});
  EXPECT_TRUE(config.cache.compute_when_unavailable);
}

}  // namespace
}  // namespace holdfast::logins_test
