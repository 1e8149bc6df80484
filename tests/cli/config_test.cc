// `--config FILE` and HOLDFAST_CONFIG, and the flags and variables that override the file.
#include <sys/inotify.h>

#include "cli/program.h"

namespace holdfast::testing::config_test {
namespace {

class ConfigFileTest : public ProgramTest {
 protected:
  // Writes a file with the nodes, and `more` lines.
  std::string Write(const std::string& more = "") {
    std::string text = "nodes:\n";
    for (const std::string& url : nodes_.urls()) text += "  - " + UrlWithTimeout(url) + "\n";
    return WriteText(text + more);
  }

  std::string WriteText(const std::string& text) {
    const std::string path = dir_.File("holdfast.yaml");
    std::ofstream(path) << text;
    return path;
  }

  Finished Acquire(const std::vector<std::string>& env, Words more = {}) {
    Words words = {"acquire", "-n", "a"};
    if (std::ranges::count(more, "--ttl") == 0) words.insert(words.end(), {"--ttl", "10s"});
    words.insert(words.end(), more.begin(), more.end());
    return RunAlone(words, env);
  }

  TempDir dir_;
};

constexpr char kNobody[] = "redis://127.0.0.1:1";
// A lock needs two of the three nodes. A third one that is slow to connect does not get it.
constexpr int kQuorum = 2;

TEST_F(ConfigFileTest, NodesComeFromTheFile) {
  const std::string path = Write();
  EXPECT_EQ(Acquire({}, {"--config", path}).exit_status, 0);
  EXPECT_GE(nodes_.CountWith("lock:a"), kQuorum);
  EXPECT_EQ(Acquire({"HOLDFAST_CONFIG=" + path}).exit_status, 75) << "the same nodes";
}

TEST_F(ConfigFileTest, RunOpensTheFileOnce) {
  const std::string path = Write();
  const Fd watch(inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
  // The kernel would merge two events of the same kind in a row.
  ASSERT_GE(inotify_add_watch(watch.get(), path.c_str(), IN_OPEN | IN_CLOSE), 0);
  const std::string as_default = "XDG_CONFIG_HOME=" + dir_.path(), nodes = Env()[0];
  const std::pair<std::string, Words> cases[] = {
      {path, {}}, {path, {nodes}}, {"", {as_default}}, {"", {as_default, nodes}}};
  for (const auto& [file, env] : cases) {
    EXPECT_EQ(RunAlone({"run", "--config", file, "a", "--", "true"}, env).exit_status, 0);
    int opens = 0;
    for (inotify_event event; read(watch.get(), &event, sizeof event) > 0;) {
      if ((event.mask & IN_OPEN) != 0) ++opens;
    }
    EXPECT_EQ(opens, 1) << file << ::testing::PrintToString(env);
  }
}

TEST_F(ConfigFileTest, AVariableRaisesTheBoundOfTheTtlsInFiles) {
  const std::string path = Write("program: {ttl: 2m}\n"), bound = "HOLDFAST_MAX_TTL=5m";
  EXPECT_EQ(Acquire({}, {"--config", path}).exit_status, 78);
  const auto is_long = HasSubstr("\"ttl_ms\":120000");
  EXPECT_THAT(RunAlone({"acquire", "--json", "--config", path, "a"}, {bound}).out, is_long);
  const Words as_default = {bound, Env()[0], "XDG_CONFIG_HOME=" + dir_.path()};
  EXPECT_THAT(RunAlone({"acquire", "--json", "b"}, as_default).out, is_long);
  const std::string jobs = dir_.Write("jobs.yaml", "jobs: {a: {every: 1h, ttl: 2m, command: ls}}");
  EXPECT_EQ(RunAlone({"schedule", "--check", jobs}, {bound}).exit_status, 0) << "without servers";
}

TEST_F(ConfigFileTest, AVariableThatHidesTheNodesOfTheFlagsFileIsToldOf) {
  const std::string path = WriteText(std::string("nodes: [") + kNobody + "]\n");
  const Words flag = {"--config", path};
  const std::string warning = "warning: HOLDFAST_NODES overrides the servers of " + path;
  EXPECT_THAT(Acquire(Env(), flag).err, HasSubstr(warning));
  EXPECT_THAT(Acquire({std::string("HOLDFAST_NODES=") + kNobody}, flag).err,
              Not(HasSubstr("overrides")))
      << "the same nodes";
  EXPECT_THAT(Acquire(Env(), {"--config", path, "--nodes", kNobody}).err,
              Not(HasSubstr("overrides")));
  EXPECT_THAT(Acquire(Env(), {"--config", WriteText("owner: me\n")}).err,
              Not(HasSubstr("overrides")));
}

// The file of a release may have a short `lock.wait` for code, and `run` must not begin to obey it.
TEST_F(ConfigFileTest, TheTimesOfTheProgramHoldWithoutFlags) {
  const std::string path = Write(
      absl::StrCat("lock: {ttl: 1s, wait: 1ms}\nprogram: {ttl: 20s, wait: ", kShortWait, "}\n"));
  const Json taken = Json::parse(RunAlone({"acquire", "--json", "--config", path, "a"}).out);
  EXPECT_EQ(taken["ttl_ms"], 20'000);
  const Words run = {"run", "--config", path, "a", "--", "true"};
  const Finished refused = RunAlone(run);
  EXPECT_EQ(refused.exit_status, 75) << refused;
  EXPECT_THAT(
      Json::parse(RunAlone({"acquire", "--json", "--ttl", "4s", "--config", path, "b"}).out),
      ::testing::Contains(Json(4'000)))
      << "the flag wins";
}

TEST_F(ConfigFileTest, TheUsersFileHasTheTimesAlsoForOtherNodes) {
  std::ofstream(dir_.File("holdfast.yaml"))
      << "nodes: [" << kNobody << "]\nprogram: {wait: " << kShortWait << "}\n";
  std::vector<std::string> env = Env();
  env.push_back("XDG_CONFIG_HOME=" + dir_.path());
  EXPECT_EQ(RunAlone({"acquire", "--ttl", "30s", "a"}, env).exit_status, 0);
  EXPECT_EQ(RunAlone({"acquire", "--ttl", "10s", "a"}, env).exit_status, 75);
  std::ofstream(dir_.File("holdfast.yaml")) << "program: {wait: 300}\n";
  const Finished end = RunAlone({"acquire", "--ttl", "10s", "b"}, env);
  EXPECT_EQ(end.exit_status, 0) << "released versions do not read this file\n" << end;
  EXPECT_THAT(end.err, HasSubstr("holdfast.yaml:1: wait: needs a unit: write 300ms"));
}

TEST_F(ConfigFileTest, SettingsWithoutEffectAreToldOnce) {
  const std::string path = WriteText("{\"connector\": \"redis\",\n \"lazyConnect\": true}");
  const std::string warning = "warning: " + path + ":2: 'lazyConnect' has no effect\n";
  const Finished end = Acquire(Env(), {"--config", path});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(end.err.find(warning), end.err.rfind(warning)) << end;
  EXPECT_THAT(end.err, HasSubstr(warning));
  const std::string jobs = dir_.Write("jobs.yaml", "jobs: {a: {every: 1h, command: ls}}");
  EXPECT_THAT(RunAlone({"schedule", "--check", "--config", path, jobs}, Env()).err,
              HasSubstr(warning));
}

TEST_F(ConfigFileTest, TheOptionsOfTheFileHold) {
  const std::string path = Write("keyPrefix: 'mine:'\nowner: me\nmaxTtl: 20s\n");
  EXPECT_EQ(Acquire({}, {"--config", path, "--ttl", "21s"}).exit_status, 64) << "above maxTtl";
  EXPECT_EQ(Acquire({}, {"--config", path, "--ttl", "20s"}).exit_status, 0);
  EXPECT_GE(nodes_.CountWith("mine:a"), kQuorum);
  const Finished held = Acquire({}, {"--config", path, "--ttl", "20s"});
  EXPECT_THAT(held.err, HasSubstr("held by me"));
}

TEST_F(ConfigFileTest, FlagsWinOverTheOptionsOfTheFile) {
  const std::string path = Write("keyPrefix: 'mine:'\nmaxTtl: 20s\n");
  EXPECT_EQ(Acquire({}, {"--config", path, "--key-prefix", "", "--max-ttl", "30s"}).exit_status, 0);
  EXPECT_EQ(nodes_.CountWith("mine:a"), 0);
  EXPECT_GE(nodes_.CountWith("a"), kQuorum);
}

TEST_F(ConfigFileTest, ABadOrMissingFileIs78AndNamed) {
  const std::string path = Write("keyPerfix: x\n");
  const Finished bad = Acquire({}, {"--config", path});
  EXPECT_EQ(bad.exit_status, 78) << bad;
  EXPECT_THAT(bad.err, HasSubstr(path + ":5: unknown key 'keyPerfix' (did you mean 'keyPrefix'?)"));
  const Finished missing = Acquire({"HOLDFAST_CONFIG=" + dir_.File("none")});
  EXPECT_EQ(missing.exit_status, 78) << missing;
  EXPECT_THAT(missing.err, HasSubstr(dir_.File("none")));
}

TEST_F(ConfigFileTest, WhatTheFileNamesIsTheFilesFault) {
  const std::string path =
      WriteText("{nodes: ['rediss://127.0.0.1:1'], tls: {caFile: /nowhere/ca.pem}}");
  const Finished end = Acquire({}, {"--config", path});
  EXPECT_EQ(end.exit_status, 78) << end;
  EXPECT_THAT(end.err, AllOf(HasSubstr(path), HasSubstr("/nowhere/ca.pem")));
}

TEST_F(ConfigFileTest, WhoAsksForTlsTakesNoLockInPlainText) {
  const std::string path = Write("tls: {caFile: ca.pem}\n");
  const std::string jobs = dir_.Write("crontab", "@daily true\n");
  for (const Finished& end :
       {Acquire({}, {"--config", path}), RunAlone({"schedule", "--check", "--config", path, jobs}),
        Acquire({Env()[0], "HOLDFAST_TLS=true"}),
        Acquire({Env()[0], "HOLDFAST_TLS_CA_FILE=ca.pem"})}) {
    EXPECT_EQ(end.exit_status, 78) << end;
    EXPECT_THAT(end.err, AllOf(HasSubstr("plain text"), HasSubstr("To use TLS")));
  }
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

TEST_F(ConfigFileTest, APersonalFileDoesNotHideThePrefixOfTheSystemsFile) {
  // The program gets an /etc that has only the configuration and what the loader needs.
  const TempDir etc;
  const auto run = [&](const Words& command, Words env) {
    Words argv = {"unshare", "--map-root-user",
                  "--mount", "sh",
                  "-c",      R"(cp /etc/ld.so.cache "$0" && mount --bind "$0" /etc && exec "$@")",
                  etc.path()};
    argv.append_range(command);
    env.push_back("XDG_CONFIG_HOME=" + dir_.path());
    return Process(argv, env).Wait();
  };
  if (run({"true"}, {}).exit_status != 0) GTEST_SKIP() << "needs a mount namespace";
  const std::string nodes = "nodes: ['" + UrlWithTimeout(nodes_.urls()[0]) + "']\n";
  const Words variable = {"HOLDFAST_NODES=" + UrlWithTimeout(nodes_.urls()[0])};
  const Words command = ProgramWith({"run", "-n", "a", "--", "true"});
  etc.Write("holdfast.yaml", nodes + "keyPrefix: 'shop:'\n");
  const std::pair<std::string, Words> hiding[] = {
      {"program: {wait: 1m}", variable}, {"[", variable}, {nodes, variable}, {nodes, {}}};
  for (const auto& [personal, env] : hiding) {
    WriteText(personal);
    const Finished end = run(command, env);
    EXPECT_EQ(end.exit_status, 78) << personal << end;
    EXPECT_THAT(end.err, AllOf(HasSubstr("/etc/holdfast.yaml"), HasSubstr("'shop:'")));
  }
  const std::string other_server = "nodes: ['" + UrlWithTimeout(nodes_.urls()[1]) + "']";
  for (const std::string& personal : {nodes + "keyPrefix: 'lock:'", other_server}) {
    WriteText(personal);
    EXPECT_THAT(run(ProgramWith({"list"}), {}).err, Not(HasSubstr("/etc/holdfast.yaml")));
  }
}

TEST_F(ConfigFileTest, AFileWithoutNodesLeavesThemToOthers) {
  const std::string path = WriteText("owner: me\n");
  const Finished none = Acquire({}, {"--config", path});
  EXPECT_EQ(none.exit_status, 78) << none;
  EXPECT_THAT(none.err, HasSubstr("no servers given"));
  EXPECT_EQ(Acquire(Env(), {"--config", path}).exit_status, 0);
}

TEST_F(ConfigFileTest, WithoutServersTheErrorHasACommandToPaste) {
  const Words list = {"list", "--config", WriteText("owner: me\n")};
  const Finished plain = RunAlone(list, {"REDIS_URL="});
  EXPECT_THAT(plain.err, HasSubstr("`export HOLDFAST_NODES=redis://localhost`"));
  EXPECT_THAT(plain.err, Not(HasSubstr("REDIS_URL")));

  const Finished hinted = RunAlone(list, {"REDIS_URL=redis://:hunter2@cache"});
  EXPECT_EQ(hinted.exit_status, 78) << hinted;
  EXPECT_THAT(hinted.err, HasSubstr("`export HOLDFAST_NODES=\"$REDIS_URL\"`"));
  EXPECT_THAT(hinted.err, Not(HasSubstr("hunter2")));
}

TEST_F(ConfigFileTest, AFileWithoutAServerDoesNotOutrankOtherSources) {
  for (const char* const text : {"connectTimeout: 1s", "socket: {connectTimeout: 1000}"}) {
    const Finished end = RunAlone({"run", "--config", WriteText(text), "a", "--", "true"}, Env());
    EXPECT_EQ(end.exit_status, 0) << end;
    EXPECT_THAT(end.err, Not(HasSubstr("warning")));
  }
  const std::string hidden = Write();
  const std::string path = dir_.File("client.yaml");
  std::ofstream(path) << "socket: {connectTimeout: 1000}";
  const Finished end = Acquire({"XDG_CONFIG_HOME=" + dir_.path()}, {"--config", path});
  EXPECT_EQ(end.exit_status, 78) << end;
  EXPECT_THAT(end.err, HasSubstr("names no server, and hides " + hidden));
}

TEST_F(ConfigFileTest, AnAmbiguousFileNeedsItsFormat) {
  const std::string path = WriteText(R"({"nodes": [{"host": "127.0.0.1", "port": 1}]})");
  const auto with = [this](const std::vector<std::string>& more) {
    std::vector<std::string> env = Env();
    env.insert(env.end(), more.begin(), more.end());
    return env;
  };
  ASSERT_EQ(Acquire(Env(), {"--ttl", "30s"}).exit_status, 0);
  const Finished refused = Acquire(Env(), {"--config", path});
  EXPECT_EQ(refused.exit_status, 78) << refused;
  EXPECT_THAT(refused.err, AllOf(HasSubstr("two ways"), HasSubstr("--config-format")));
  EXPECT_EQ(Acquire(with({"HOLDFAST_CONFIG_FORMAT=holdfast"}), {"--config", path}).exit_status, 75);
  EXPECT_EQ(Acquire(with({"HOLDFAST_CONFIG_FORMAT=alova"}),
                    {"--config", path, "--config-format", "holdfast"})
                .exit_status,
            75);
  EXPECT_EQ(
      Acquire(with({"HOLDFAST_CONFIG=/other", "HOLDFAST_CONFIG_FORMAT=alova"}), {"--config", path})
          .exit_status,
      78)
      << "the variable describes another file";
  EXPECT_EQ(Acquire(Env(), {"--config", path, "--config-format", "json"}).exit_status, 64);
}

TEST_F(ConfigFileTest, TheFormatReachesTheChildrenOfSchedule) {
  const std::string path = WriteText(R"({"nodes": [{"host": "127.0.0.1", "port": 1}]})");
  ASSERT_EQ(Run({"doctor"}).exit_status, 0);
  const std::string jobs = dir_.File("jobs.yaml");
  std::ofstream(jobs) << "jobs: {a: {cron: '@yearly', command: echo ran}}";
  const Finished end =
      Run({"jobs", "run", "a", "--file", jobs, "--config", path, "--config-format", "holdfast"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("ran"));
}

TEST_F(ConfigFileTest, NoSecretIsShown) {
  const Finished url = Acquire({}, {"--config", "redis://:s3cr3t@h"});
  EXPECT_EQ(url.exit_status, 78) << url;
  EXPECT_THAT(url.err, Not(HasSubstr("s3cr3t")));
  for (const std::string text :
       {"nodes: ['redis://u:s3cr3t@h:0']", "nodes: [{password: s3cr3t, prot: 1}]",
        "nodes: [{password: *s3cr3t}]"}) {
    const Finished end = Acquire({}, {"--config", WriteText(text)});
    EXPECT_EQ(end.exit_status, 78) << end;
    EXPECT_THAT(end.err, Not(HasSubstr("s3cr3t")));
  }
}

}  // namespace
}  // namespace holdfast::testing::config_test
