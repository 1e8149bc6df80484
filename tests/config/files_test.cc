// Files as people have them, most of them for other tools: each gives what it means there, or an
// error that names the cause.
#include "absl/strings/ascii.h"
#include "config/config_text.h"
#include "config/suite.h"

namespace holdfast::files_test {
namespace {

struct Sample {
  const char* file = "";       // In the folder `files`. `#name` selects a data source.
  const char* gives = "";      // As TextOf returns it,
  const char* error = "";      // or words of the error, with `|` between them; none after `!`.
  const char* variables = "";  // Environment variables: "NAME=value NAME=value".
  ConfigFormat format = ConfigFormat::kAuto;

  friend void PrintTo(const Sample& sample, std::ostream* out) { *out << sample.file; }
};

// All passwords begin with "made-up", so that an error that shows one is found.
constexpr Sample kSamples[] = {
    {.file = "alova-atomize.json",
     .gives = "redis://127.0.0.1:17379; alova's locks; atomize channel stock; atomize wait 2000ms; "
              "atomize pause 40ms; cache prefix alova:"},
    {.file = "alova-cluster-own-prefix.json", .error = ":2:|independent|cluster|format"},
    {.file = "alova-cluster-without-options.json", .error = ":2:|independent|cluster|format"},
    {.file = "alova-cluster.json",
     .gives = "cluster redis://127.0.0.1:17410 redis://127.0.0.1:17411 redis://127.0.0.1:17412; "
              "alova's locks; cache prefix alova:"},
    {.file = "alova-comments-without-spaces.jsonc",
     .gives = "redis://127.0.0.1:17380; alova's locks; cache prefix alova:",
     .format = ConfigFormat::kAlova},
    {.file = "alova-comments.jsonc",
     .gives = "redis://:made-up-%2F%2F-%2F%2A-%23@127.0.0.1:17380; alova's locks; "
              "cache prefix alova:",
     .format = ConfigFormat::kAlova},
    {.file = "alova-curly-quotes.json", .error = ":2:|quot"},
    {.file = "alova-default-prefix.json",
     .gives = "redis://shop:made-up-1@127.0.0.1:17380; alova's locks; cache prefix alova:",
     .format = ConfigFormat::kAlova},
    // alova uses its default instead of an empty prefix.
    {.file = "alova-empty-prefix.json",
     .gives = "redis://127.0.0.1:17379; alova's locks; cache prefix alova:",
     .format = ConfigFormat::kAlova},
    {.file = "alova-host-is-a-url.json", .error = ":2:|host|URL"},
    {.file = "alova-host-with-port.yml", .error = ":1:|host|port"},
    {.file = "alova-ipv6-host.json",
     .gives = "redis://[::1]:17379; alova's locks; cache prefix alova:",
     .format = ConfigFormat::kAlova},
    {.file = "alova-login-alone.json",
     .gives = "redis://shop:made-up-1@localhost:6379; alova's locks; cache prefix alova:",
     .format = ConfigFormat::kAlova},
    {.file = "alova-null-values.json",
     .gives = "redis://127.0.0.1:6379; alova's locks; cache prefix alova:",
     .format = ConfigFormat::kAlova},
    {.file = "alova-own-prefix.json",
     .gives = "data on redis://shop:made-up-1@127.0.0.1:17380/4; "
              "locks on redis://shop:made-up-1@127.0.0.1:17380; alova's locks; cache prefix shop:",
     .format = ConfigFormat::kAlova},
    {.file = "alova-redlock-options.json",
     .gives = "redis://127.0.0.1:17379; alova's locks; ttl 8000ms; attempts 4; "
              "atomize ttl 8000ms; cache prefix alova:"},
    {.file = "alova-settings-without-effect.json",
     .gives = "redis://127.0.0.1:17379; connect timeout 8000ms; alova's locks; "
              "cache prefix alova:; notice 4: 'family'; notice 5: 'lazyConnect'; "
              "notice 6: 'maxRetriesPerRequest'; notice 7: 'enableReadyCheck'",
     .format = ConfigFormat::kAlova},
    {.file = "alova-spaces-around-values.json", .error = ":2:|host|' '"},
    {.file = "alova-unknown-key.json", .error = ":3:|'prot'|'port'"},
    {.file = "alova-utf-16.json", .error = ":1:|UTF-8"},

    {.file = "app-settings-with-redis.json", .error = "'redis'"},

    {.file = "deepstream-blank-name.yml", .error = "name|redis"},
    {.file = "deepstream-blank-values.yml", .gives = "redis://127.0.0.1:17379"},
    {.file = "deepstream-cluster.yml",
     .gives = "cluster redis://:made-up-of-one-node@127.0.0.1:17400 "
              "redis://:made-up-of-all@127.0.0.1:17401; "
              "other nodes like redis://:made-up-of-all@localhost:6379; "
              "login of 127.0.0.1:17400 made-up-of-one-node; redirections 8"},
    {.file = "deepstream-no-break-spaces.yml", .error = ":4:|no-break"},
    {.file = "deepstream-numbers-as-texts.yml",
     .gives = "redis://:0123456@127.0.0.1:17380/3; cache ttl 3600000ms"},
    {.file = "deepstream-one-server.yml", .gives = "redis://127.0.0.1:17379"},
    {.file = "deepstream-plugins.yml", .gives = "redis://127.0.0.1:17379"},
    {.file = "deepstream-redis-for-messages-only.yml", .error = "no cache"},
    {.file = "deepstream-slash-comments.yml",
     .gives = "redis://127.0.0.1:17379/3; cache ttl 3600000ms",
     .variables = "SHOP_REDIS_DB=3"},
    {.file = "deepstream-tls-without-options.yml", .gives = "rediss://127.0.0.1:17390"},
    {.file = "deepstream-unset-variable.yml", .error = ":4:|host|variable SHOP_REDIS_HOST"},
    {.file = "deepstream-variables.json",
     .gives = "redis://127.0.0.1:17379",
     .variables = "SHOP_REDIS_HOST=127.0.0.1 SHOP_REDIS_PORT=17379"},
    {.file = "deepstream-variables.yml",
     .gives = "redis://127.0.0.1:17379/3",
     .variables = "SHOP_REDIS_HOST=127.0.0.1 SHOP_REDIS_PORT=17379 SHOP_REDIS_DB=3"},
    // Other sections may have variables that are not set here.
    {.file = "deepstream-whole-config.yml", .gives = "redis://127.0.0.1:17379; cache ttl 600000ms"},
    {.file = "deepstream-windows-lines.yml", .gives = "redis://:made-up-1@127.0.0.1:17380"},

    {.file = "holdfast-latin-1.yaml", .error = ":2:|UTF-8"},
    {.file = "holdfast-opposite-key.yaml", .error = ":4:|'disableOfflineQueue'|!'offlineQueue'"},
    {.file = "holdfast-three-nodes.yaml",
     .gives = "data on redis://d.example:6379/3; locks on redis://a.example:6379 "
              "redis://:made-up-1@b.example:17380 rediss://c.example:6379; longest ttl 20000ms; "
              "ttl 5000ms; wait 2000ms; cache prefix shop:; cache ttl 600000ms"},
    {.file = "holdfast-unknown-key.yaml", .error = ":4:|'wiat'|'wait'"},

    {.file = "loopback-all-properties.json", .gives = "redis://shop:made-up-1@127.0.0.1:17380/4"},
    {.file = "loopback-comment-banners.json", .gives = "redis://127.0.0.1:17379"},
    {.file = "loopback-encoded-password.json",
     .gives = "redis://:made-up%40%3A%2F%23@127.0.0.1:17380/1"},
    {.file = "loopback-fragment.json", .gives = "redis://localhost:6379"},
    {.file = "loopback-host-with-port.json", .error = ":5:|host|port"},
    // LoopBack itself finds no connector in this file.
    {.file = "loopback-letter-case.json", .error = ":2:|'Carts'"},
    {.file = "loopback-null-values.json", .gives = "redis://127.0.0.1:17379"},
    {.file = "loopback-one-redis-source.json", .gives = "redis://127.0.0.1:17379/2"},
    {.file = "loopback-only-source-behind-slashes.json", .error = "no|Redis"},
    {.file = "loopback-settings-without-effect.json",
     .gives = "redis://127.0.0.1:17379; notice 7: 'debug'; notice 8: 'lazyConnect'; "
              "notice 9: 'family'; notice 10: 'maxRetriesPerRequest'; notice 11: 'options'"},
    {.file = "loopback-source-behind-slashes.json", .gives = "redis://new.example:6379"},
    {.file = "loopback-surrogate-pairs.json",
     .gives = "redis://:made-up-%F0%9F%94%91-%C3%A9@127.0.0.1:17380"},
    {.file = "loopback-two-redis-sources.json", .error = "carts|ratings|!orders"},
    {.file = "loopback-two-redis-sources.json#carts", .gives = "redis://127.0.0.1:17379/5"},
    {.file = "loopback-two-redis-sources.json#orders", .error = "orders|Redis"},
    {.file = "loopback-two-redis-sources.json#ratings",
     .gives = "redis://:made-up-1@127.0.0.1:17380/6"},
    {.file = "loopback-two-redis-sources.json#sessions", .error = "sessions|carts|ratings"},
    {.file = "loopback-url-variable.json",
     .gives = "redis://:made-up-1@127.0.0.1:17380/1",
     .variables = "SHOP_REDIS_URL=redis://:made-up-1@127.0.0.1:17380/1"},
    {.file = "loopback-url.json", .gives = "redis://shop:made-up-1@127.0.0.1:17380/4"},
    // LoopBack would use the fields, with a warning.
    {.file = "loopback-variable-or-fields.json", .error = ":5:|variable SHOP_REDIS_URL"},
    {.file = "loopback-without-redis.json", .error = "no|Redis"},
    {.file = "loopback4-database-name.json", .error = ":8:|db|number"},
    {.file = "loopback4-generated-url.json", .gives = "redis://:made-up-1@127.0.0.1:17380/7"},
    {.file = "loopback4-generated-without-values.json", .error = "url|empty|localhost"},
    {.file = "loopback4-placeholders.json", .error = ":4:|url|placeholder"},
    {.file = "loopback4-source.json", .gives = "redis://127.0.0.1:17379"},

    {.file = "node-redis-cluster.json",
     .gives = "cluster redis://127.0.0.1:17410 redis://127.0.0.1:17412"},
    {.file = "node-redis-connect-timeout-alone.json",
     .gives = "redis://localhost:6379; connect timeout 8000ms",
     .format = ConfigFormat::kNodeRedis},
    {.file = "node-redis-connect-timeout-at-top.json",
     .gives = "redis://127.0.0.1:17379; connect timeout 8000ms"},
    {.file = "node-redis-enable-offline-queue.json",
     .gives = "redis://127.0.0.1:17379; offline queue no"},
    {.file = "node-redis-escaped-slashes.json",
     .gives = "redis://shop:made-up-1@127.0.0.1:17380/3"},
    {.file = "node-redis-no-break-spaces.json", .error = ":2:|no-break"},
    {.file = "node-redis-no-reconnect.json", .gives = "redis://127.0.0.1:17379; reconnects never"},
    {.file = "node-redis-numbers-with-point.json",
     .gives = "redis://127.0.0.1:17379/5; connect timeout 8000ms"},
    {.file = "node-redis-reconnect-pause.json",
     .gives = "redis://127.0.0.1:17379; reconnects after 700ms"},
    {.file = "node-redis-reconnection-strategy.json",
     .gives = "redis://127.0.0.1:17379; reconnects after 700ms"},
    {.file = "node-redis-settings-without-effect.json",
     .gives = "redis://127.0.0.1:17379; notice 4: 'family'; notice 6: 'debug'; "
              "notice 7: 'lazyConnect'"},
    // No user of Redis has a space in the name.
    // The server refuses the login, as it does for node-redis.
    {.file = "node-redis-spaces-around-username.json",
     .gives = "redis://%20shop%20:made-up-1@127.0.0.1:17380"},
    {.file = "node-redis-tls-ca-list.json",
     .gives = "rediss://shop:made-up-1@127.0.0.1:17390; authorities 2; certificates 1; keys 1"},
    {.file = "node-redis-tls-paths.json", .error = ":5:|ca|PEM"},
    {.file = "node-redis-unix-socket.json", .gives = "unix:///run/shop/redis.sock"},
    {.file = "node-redis-unknown-key.json", .error = ":3:|'pasword'|'password'"},
    {.file = "node-redis-url.json", .gives = "redis://shop:made-up-1@127.0.0.1:17380"},
    {.file = "node-redis-user-without-password.json", .gives = "redis://guest@127.0.0.1:17379"},
};

class Variables {
 public:
  explicit Variables(const char* list) {
    const std::vector<std::string> variables = absl::StrSplit(list, ' ', absl::SkipEmpty());
    for (const std::string& variable : variables) {
      const std::size_t end = variable.find('=');
      names_.push_back(variable.substr(0, end));
      setenv(names_.back().c_str(), variable.c_str() + end + 1, 1);
    }
  }
  ~Variables() {
    for (const std::string& name : names_) unsetenv(name.c_str());
  }
  Variables(const Variables&) = delete;
  Variables& operator=(const Variables&) = delete;

 private:
  std::vector<std::string> names_;
};

// Returns the name without `#name`.
std::string FileOf(const Sample& sample) {
  return std::string(sample.file).substr(0, std::string(sample.file).find('#'));
}

// Returns the options; or "error:LINE: " and the reason.
std::string Read(const Sample& sample) {
  const Variables variables(sample.variables);
  const std::string folder = HOLDFAST_CONFIG_FILES "/";
  const auto config = ReadConfigFile(folder + sample.file, sample.format);
  if (config.ok()) return testing::TextOf(*config);
  return absl::StrReplaceAll(config.status().message(),
                             {{folder + sample.file, "error"}, {folder + FileOf(sample), "error"}});
}

// Returns whether the text has the words, which are separated by `|`, and none that follows a `!`.
bool HasWords(const std::string& text, const std::string& words) {
  const std::string lower = absl::AsciiStrToLower(text);
  const std::vector<std::string> list = absl::StrSplit(absl::AsciiStrToLower(words), '|');
  return std::all_of(list.begin(), list.end(), [&](const std::string& word) {
    const bool wanted = word.front() != '!';
    return wanted == (lower.find(word.substr(wanted ? 0 : 1)) != std::string::npos);
  });
}

class ConfigFilesTest : public ::testing::TestWithParam<Sample> {};

TEST_P(ConfigFilesTest, GivesWhatItMeansOrNamesTheCause) {
  const Sample& sample = GetParam();
  const std::string result = Read(sample);
  SCOPED_TRACE(HOLDFAST_CONFIG_FILES "/" + FileOf(sample));
  if (*sample.error == '\0') {
    EXPECT_EQ(result, sample.gives);
    return;
  }
  EXPECT_THAT(result, AllOf(StartsWith("error:"), Not(HasSubstr("made-up"))));
  EXPECT_TRUE(HasWords(result, sample.error)) << result << "\nmust have: " << sample.error;
}

std::string NameOf(const ::testing::TestParamInfo<Sample>& sample) {
  std::string name = sample.param.file;
  std::replace_if(name.begin(), name.end(), [](char c) { return !absl::ascii_isalnum(c); }, '_');
  return name;
}

INSTANTIATE_TEST_SUITE_P(All, ConfigFilesTest, ::testing::ValuesIn(kSamples), &NameOf);

TEST(ConfigFilesFolderTest, HasNoFileThatIsNotTested) {
  for (const auto& entry : std::filesystem::directory_iterator(HOLDFAST_CONFIG_FILES)) {
    const std::string file = entry.path().filename();
    EXPECT_TRUE(std::any_of(std::begin(kSamples), std::end(kSamples), [&](const Sample& sample) {
      return FileOf(sample) == file;
    })) << file;
  }
}

}  // namespace
}  // namespace holdfast::files_test
