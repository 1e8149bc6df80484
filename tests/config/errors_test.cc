// Errors of a file name the line, and show no secret.
#include "config/suite.h"

namespace holdfast::errors_test {
namespace {

using testing::ErrorOf;
using testing::MustParse;
using testing::TempDir;

TEST(ConfigErrorsTest, AnUnknownKeyIsToldWithTheOneThatWasMeant) {
  EXPECT_EQ(ErrorOf("nodes:\n  - host: a\n    prot: 6380\n"),
            "test.yaml:3: unknown key 'prot' (did you mean 'port'?)");
  EXPECT_EQ(ErrorOf("\n\nmax_ttl: 5s\n"),
            "test.yaml:3: unknown key 'max_ttl' (did you mean 'maxTtl'?)");
  EXPECT_EQ(ErrorOf("lock: {RetryDelay: 1}\n"),
            "test.yaml:1: unknown key 'RetryDelay' (did you mean 'retryDelay'?)");
}

TEST(ConfigErrorsTest, AKeyLikeNoOtherIsToldWithTheUsualOnes) {
  EXPECT_THAT(ErrorOf("{\"servers\": 1}"),
              AllOf(HasSubstr("test.yaml:1: unknown key 'servers' in Holdfast's options"),
                    HasSubstr("List servers under `nodes`")));
}

TEST(ConfigErrorsTest, TheOppositeWasNotMeant) {
  EXPECT_THAT(ErrorOf("noFencing: true"),
              HasSubstr("test.yaml:1: unknown key 'noFencing' in Holdfast's options"));
  EXPECT_EQ(ErrorOf("cache: {url: redis://a, disableOfflineQueue: true}"),
            "test.yaml:1: unknown key 'disableOfflineQueue' in cache");
}

TEST(ConfigErrorsTest, ACommaInAPasswordIsCalledThat) {
  for (const std::string key : {"nodes", "cluster"}) {
    const std::string error = ErrorOf("owner: me\n" + key + ": [redis://:s3c,r3t@a, redis://b]\n");
    EXPECT_THAT(error, AllOf(StartsWith("test.yaml:2: "), HasSubstr("redis://***@a"),
                             HasSubstr("must be written as %2C"), Not(HasSubstr("s3c"))));
  }
  EXPECT_THAT(ErrorOf("nodes:\n  - redis://a\n  - b:1\n"), HasSubstr("it must start with redis://"))
      << "no comma is there";
}

TEST(ConfigErrorsTest, TheFirstOfSeveralIsTold) {
  EXPECT_THAT(ErrorOf("bad: 1\nmaxTtl: x\n"), StartsWith("test.yaml:1: "));
  EXPECT_THAT(ErrorOf("maxTtl: x\nbad: 1\n"), StartsWith("test.yaml:1: "));
}

TEST(ConfigErrorsTest, EachKindOfValueIsChecked) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"maxTtl: 9ms", "maxTtl: must be a duration from 10ms to 24h"},
      {"maxTtl: 25h", "maxTtl: must be a duration"},
      {"maxTtl: 5 s", "maxTtl: must be a duration"},
      {"maxTtl: -5", "maxTtl: needs a unit, and must be a duration"},
      {"maxTtl: 99999999999999999999h", "maxTtl: must be a duration"},
      {"maxTtl: 9223372036854775807h", "maxTtl: must be a duration"},
      {"maxTtl: [5s]", "maxTtl: must be a duration"},
      {"maxTtl:", "maxTtl: must be a duration"},
      {"fencing: yes", "fencing: must be true or false"},
      {"fencing: 'true'", "fencing: must be true or false"},
      {"tolerateForgetful: 1.5", "tolerateForgetful: must be a whole number from 0 to 14"},
      {"tolerateForgetful: 15", "tolerateForgetful: must be a whole number from 0 to 14"},
      {"driftFactor: 0.6", "driftFactor: must be a number from 0 to 0.5"},
      {"driftFactor: .nan", "driftFactor: must be a number"},
      {"driftFactor: inf", "driftFactor: must be a number"},
      {"owner: [a]", "owner: must be a text"},
      {"owner:", "owner: has no value"},
      {"owner: \"a\\nb\"", "owner: must be a text of at most 256 bytes"},
      {"clientName: a b", "clientName: must be printable ASCII"},
      {"nodes: redis://a", "nodes: must be a list of 1 to 15 nodes"},
      {"nodes: []", "nodes: must be a list of 1 to 15 nodes"},
      {"nodes: [redis://a, redis://A]", "node a:6379 is given twice"},
      {"nodes: [{port: 0}]", "port: must be a whole number from 1 to 65535"},
      {"nodes: [{port: 65536}]", "port: must be a whole number from 1 to 65535"},
      {"nodes: [{host: 'a b'}]", "cannot be part of a host"},
      {"nodes: [{path: /s, host: a}]", "path: not together with host or port"},
      {"nodes: [http://a]", "it must start with redis://"},
      {"nodes: [5]", "it must start with redis://"},
      {"nodes: [[redis://a]]", "must be a map of keys and values"},
      {"tls: true", "tls: must be a map of keys and values"},
      {"lock: {autoExtend: false, maxHold: 1m}", "maxHold: bounds automatic extension"},
      {"lock: {autoExtend: true, ttl: 10s, maxHold: 1s}", "maxHold: shorter than the ttl"},
      {"atomize: {channel: ''}", "channel: the lock's name is empty"},
      {"cache: {url: 'redis://a', reconnect: never}", "reconnect: must be a duration"},
  };
  for (const auto& [text, error] : cases) {
    EXPECT_THAT(ErrorOf("\n# a comment\n" + text + "\n"), StartsWith("test.yaml:3: ")) << text;
    EXPECT_THAT(ErrorOf("\n# a comment\n" + text + "\n"), HasSubstr(error)) << text;
  }
}

TEST(ConfigErrorsTest, WhatSeveralKeysSayTogetherIsChecked) {
  EXPECT_EQ(ErrorOf("nodes: [redis://a]\ntolerateForgetful: 1\n"),
            "test.yaml: tolerateForgetful of 1 is not possible with 1 nodes");
}

TEST(ConfigErrorsTest, AHostIsAHostAlone) {
  for (const std::string host :
       {"127.0.0.1:6380", "a:1", "redis://:s3cr3t@a", "u:s3cr3t@a", "a/3"}) {
    const std::string error = ErrorOf("port: 6379\nhost: '" + host + "'\n");
    EXPECT_THAT(error, StartsWith("test.yaml:2: host: must be a host alone, without a port"));
    EXPECT_THAT(error, Not(HasSubstr("s3cr3t")));
  }
}

TEST(ConfigErrorsTest, WhatIsNoUsableYamlIsTold) {
  const std::vector<std::pair<std::string_view, std::string>> cases = {
      {"", "test.yaml:1: the file is empty"},
      {"# nothing\n---\n", "test.yaml:1: the file is empty"},
      {"maxTtl: 1s\n--- \nowner: x\n", "test.yaml:2: a second document begins; there must be one"},
      {"just a text", "test.yaml:1: must be a map"},
      {"- a\n- b\n", "test.yaml:1: must be a map"},
      {"maxTtl: 1s\nowner: a\nmaxTtl: 1s\n",
       "test.yaml:3: key 'maxTtl' is given twice (also in line 1)"},
      {"owner: a\nlabel: [b\n", "not YAML: end of sequence flow not found"},
      {"owner: a\n\tlabel: b\n", "test.yaml:2: not YAML: "},
      {"owner: {a: 1}}\n", "not YAML: "},
      {"owner: a\n? [x, y]\n: b\n", "test.yaml:2: a key must be a text"},
      {"owner: a\n~: b\n", "test.yaml:2: a key must be a text"},
      {"owner: &x a\nlabel: *x\n", "test.yaml:2: aliases are not supported"},
      {"owner: !!binary aGk=\n", "test.yaml:1: tags, such as !!str, are not supported"},
      {"owner: a\n// label: b\n", "test.yaml:2: a comment of YAML begins with '#'"},
  };
  for (const auto& [text, error] : cases) EXPECT_THAT(ErrorOf(text), HasSubstr(error)) << text;
}

TEST(ConfigErrorsTest, AFileThatIsNotUtf8WithLfOrCrlfGetsOneError) {
  using std::string_view_literals::operator""sv;
  const std::pair<std::string_view, const char*> cases[] = {
      {"owner: a\r\nlabel: caf\xe9", "2: a character that is not UTF-8"},
      {"owner: a\n# caf\xe9\n", "2: a character that is not UTF-8"},
      {"\xff\xfe{\0}\0"sv, "1: a character that is not UTF-8"},
      {"\xfe\xff\0{\0}"sv, "1: a character that is not UTF-8"},
      {"{\0}\0"sv, "1: a null byte"},
      {"\0{\0}"sv, "1: a null byte"},
      {"owner: a\n\0label: b"sv, "2: a null byte"},
      {"# Servers\rnodes: [redis://a]\r", "1: a carriage return (CR) without a line feed"},
      {"{\r\"label\": \"b\"}\r", "1: a carriage return (CR) without a line feed"},
      {"owner: a\nlabel: b # c\rkeyPrefix: d\n", "2: a carriage return (CR) without a line feed"},
  };
  for (const auto& [text, cause] : cases) {
    EXPECT_EQ(ErrorOf(text), std::string("test.yaml:") + cause +
                                 "; save the file as UTF-8 text with LF or CRLF line ends");
  }
  EXPECT_EQ(ErrorOf("owner: a\nlabel: b\x04\nbad: 1\n"),
            "test.yaml:2: control character \\x04; remove it");
}

TEST(ConfigErrorsTest, AByteOrderMarkAndCrlfDoNotMatter) {
  // The shell's $(cat FILE) removes only the last LF.
  for (const char* const text : {"owner: a\r\nlabel: b\r\n", "owner: a\r\nlabel: b\r",
                                 "\ufefflabel: b", "\ufeff// JSON\r\n{\"label\": \"b\"}\r\n"}) {
    EXPECT_EQ(MustParse(text).locks.label, "b") << text;
  }
}

TEST(ConfigErrorsTest, ANoBreakSpaceInPlaceOfABlankIsRefused) {
  // The last would move `options` to the top level, where deepstream's keys are ignored.
  for (const char* const text :
       {"owner: a\nkeyPrefix: \u00a0s3cr3t", "owner: a\nkeyPrefix: s3cr3t \u00a0",
        "owner: a\nkeyPrefix: s3cr3t\u00a0", "owner: a\nkeyPrefix: s3cr3t\u00a0# a comment",
        "owner: a\nkeyPrefix:\u00a0s3cr3t\nlabel: b", "owner: a\n\u00a0\nlabel: b",
        "{\n\"keyPrefix\":\u00a0\"s3cr3t\"}",
        "cache: {name: redis}\n\u00a0\u00a0options: {password: s3cr3t}"}) {
    EXPECT_EQ(ErrorOf(text),
              "test.yaml:2: a no-break space (U+00A0); replace it with a plain space");
  }
  EXPECT_EQ(MustParse("# a \u00a0b\nlabel: '\u00a0c'").locks.label, "\u00a0c");
  EXPECT_EQ(MustParse("label: a\u00a0b").locks.label, "a\u00a0b");
  EXPECT_EQ(MustParse("label: a \"b:\u00a0c\"").locks.label, "a \"b:\u00a0c\"");
}

TEST(ConfigErrorsTest, SizeAndDepthAreBounded) {
  EXPECT_EQ(ErrorOf(std::string((1 << 20) + 1, ' ')), "test.yaml: larger than 1 MiB");
  EXPECT_EQ(ErrorOf("owner: " + std::string(40, '[') + std::string(40, ']')),
            "test.yaml:1: nested more than 32 levels deep");
  EXPECT_THAT(ErrorOf(std::string(1 << 20, '[')), HasSubstr("test.yaml:1: "));
  EXPECT_THAT(ErrorOf(std::string(1 << 20, '{')), HasSubstr("test.yaml:1: "));
}

TEST(ConfigErrorsTest, AliasesDoNotMultiply) {
  std::string bomb = "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n";
  for (int i = 1; i < 12; ++i) {
    const std::string before = "*a" + std::to_string(i - 1);
    bomb += "a" + std::to_string(i) + ": &a" + std::to_string(i) + " [" + before;
    for (int j = 0; j < 9; ++j) bomb += ", " + before;
    bomb += "]\n";
  }
  EXPECT_THAT(ErrorOf(bomb), StartsWith("test.yaml:2: aliases are not supported"));
}

TEST(ConfigErrorsTest, SecretsAreNotShown) {
  for (const std::string text : {
           "nodes: ['redis://:s3cr3t@a:0']",
           "nodes: [redis://a:s3cr3t]",
           "nodes: [{password: s3cr3t, host: 'a b'}]",
           "nodes: [{password: [s3cr3t]}]",
           "nodes: [{password:s3cr3t}]",
           "nodes: [{password: s3cr3t: x}]",
           "password: *s3cr3t",
           "password: !s3cr3t",
           "password: \"s3cr3t\\q\"",
           "nodes: [{username: u, password: s3cr3t, port: s3cr3t}]",
           "redis://u:s3cr3t@h: x",
           "cluster: ['redis://:s3cr3t@a/3']",
           "tls: {key: s3cr3t, caFile: [s3cr3t]}",
           "maxTtl: s3cr3t",
           "url: 'redis://s3cr3t'\nsocket: s3cr3t",
           "connector: redis\nurl: 'http://u:s3cr3t@h'",
           "connector: s3cr3t",
           "socket: {reconnectStrategy: s3cr3t}",
           "just s3cr3t",
           "password s3cr3t: x",
           "{host: a, password: x,s3cr3t}",
           "{host: a, password: x,s3cr3t,s3cr3t}",
           "{host: a, passwords3cr3t}",
           "s3cr3t@h: x",
           "s3cr3t@h: {host: a}",
           "path: redis://:s3cr3t@h",
           "host: u:s3cr3t",
           "host: h,password=s3cr3t",
           "host: h/s3cr3t",
           "url: s3cr3t",
           "url: redis://h,password=s3cr3t",
           "url: redis://h/0 s3cr3t",
           "nodes: [redis://h,password=s3cr3t]",
           "tls: {keyFile: '-----BEGIN PRIVATE KEY----- s3cr3t'}",
       }) {
    EXPECT_THAT(ErrorOf(text), AllOf(StartsWith("test.yaml:"), Not(HasSubstr("s3cr3t")))) << text;
  }
}

TEST(ConfigErrorsTest, NoLetterOfASecretIsShown) {
  EXPECT_EQ(ErrorOf("password: \"a\\qb\"\n"),
            "test.yaml:1: not YAML: unknown escape character; indent with plain spaces, and put "
            "texts with special characters in single quotes");
}

TEST(ConfigFileTest, AFileIsReadUnderItsName) {
  const TempDir dir;
  const std::string path = dir.File("holdfast.yaml");
  std::ofstream(path) << "nodes: [redis://a]\nowner: me\n";
  const auto config = ReadConfigFile(path);
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->locks.owner, "me");
  std::ofstream(path) << "nodes: [redis://a]\nonwer: me\n";
  EXPECT_THAT(ReadConfigFile(path),
              StatusIs(absl::StatusCode::kInvalidArgument,
                       path + ":2: unknown key 'onwer' (did you mean 'owner'?)"));
}

TEST(ConfigFileTest, WhatIsNoFileIsTold) {
  const TempDir dir;
  EXPECT_THAT(ReadConfigFile(dir.File("none.yaml")),
              StatusIs(absl::StatusCode::kNotFound, HasSubstr(dir.File("none.yaml"))));
  EXPECT_THAT(ReadConfigFile(dir.path()),
              StatusIs(absl::StatusCode::kInvalidArgument, dir.path() + ": not a regular file"));
  const std::string pipe = dir.File("pipe");
  ASSERT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  EXPECT_THAT(ReadConfigFile(pipe),
              StatusIs(absl::StatusCode::kInvalidArgument, pipe + ": not a regular file"));
}

TEST(ConfigFileTest, ASecretInThePlaceOfThePathIsNotShown) {
  for (const char* const path :
       {"redis://:s3cr3t@a", "redis://:12345#s3cr3t@a", "u:s3cr3t@a", "a:1,password=s3cr3t",
        "redis://a?password=s3cr3t", R"({"owner": "a@b", "password": "s3cr3t"})",
        "host: a\npassword: s3cr3t"}) {
    EXPECT_THAT(ReadConfigFile(path), StatusIs(absl::StatusCode::kNotFound,
                                               AllOf(HasSubstr("path"), Not(HasSubstr("s3cr3t")),
                                                     Not(HasSubstr("12345")))));
  }
  EXPECT_THAT(ReadConfigFile("/none/12:00/a@b.yaml"),
              StatusIs(absl::StatusCode::kNotFound, HasSubstr("/none/12:00/a@b.yaml")));
}

TEST(ConfigFileTest, AHugeFileIsNotReadToItsEnd) {
  const TempDir dir;
  const std::string path = dir.File("huge.yaml");
  std::ofstream(path) << "";
  std::filesystem::resize_file(path, std::uintmax_t{1} << 40);
  EXPECT_THAT(ReadConfigFile(path),
              StatusIs(absl::StatusCode::kInvalidArgument, path + ": larger than 1 MiB"));
}

}  // namespace
}  // namespace holdfast::errors_test
