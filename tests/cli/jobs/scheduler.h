// Runs `holdfast schedule` in a folder of its own, with one server.
#ifndef HOLDFAST_TESTS_CLI_JOBS_SCHEDULER_H_
#define HOLDFAST_TESTS_CLI_JOBS_SCHEDULER_H_

#include "cli/program.h"

namespace holdfast::testing {

class SchedulerProgramTest : public ::testing::Test {
 protected:
  // A line for the shell that waits until the test calls Go(), or ends and deletes its folder.
  static constexpr char kAwaitGo[] = "until [ -e go ] || [ ! -e \"$PWD\" ]; do sleep 0.05; done";

  void TearDown() override {
    Go();
    for (const auto& host : hosts_) {
      EXPECT_TRUE(Eventually([&] {
        if (Running(host->pid())) host->Signal(SIGTERM);  // The second signal ends the jobs.
        host->WaitForOutput("no such text", std::chrono::milliseconds(10));
        return !Running(host->pid());
      }));
    }
  }

  // Writes a file whose job "job" is due each second, and runs `script`.
  void WriteJob(const std::string& script, const std::string& keys = "") const {
    WriteJobs("job: {every: 1s, command: [/bin/sh, " + folder_.Write("script", script) + "]" +
              (keys.empty() ? "" : ", " + keys) + "}");
  }
  void WriteJobs(const std::string& jobs) const {
    folder_.Write("jobs.yaml", "jobs: {" + jobs + "}\n");
  }

  // `line` runs the program as "$@". By default, the log is part of Process::out().
  Process& StartHost(Words options = {}, const std::string& line = "exec \"$@\" 2>&1") {
    options.insert(options.begin(), {"schedule", "jobs.yaml"});
    return *hosts_.emplace_back(Start(options, line));
  }
  Process& Schedule(const std::string& script, const std::string& keys = "",
                    const Words& options = {}) {
    WriteJob(script, keys);
    return StartHost(options);
  }

  Finished Run(const Words& arguments) const { return Start(arguments, "exec \"$@\"")->Wait(); }
  Finished RunJobNow() const { return Run({"jobs", "run", "job", "--file", "jobs.yaml"}); }

  // Returns the result of the oldest run in the history, once it has one.
  std::string FirstResult() const {
    Json run;
    EXPECT_TRUE(Eventually([&] {
      const Json job = Json::parse(Run({"jobs", "history", "job", "--json"}).out, nullptr, false);
      if (job.contains("runs") && !job["runs"].empty()) run = job["runs"].back();
      return !run["ended"].is_null();
    }));
    return run.value("result", "");
  }

  static ::testing::AssertionResult Logs(Process& host, const std::string& text) {
    if (host.WaitForOutput(text)) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << "no '" << text << "' in:\n" << host.out();
  }
  static Finished Stop(Process& host) {
    host.Signal(SIGTERM);
    return host.Wait();
  }
  static int Count(const std::string& text, const std::string& part) {
    int count = 0;
    for (auto at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
    return count;
  }

  void Go() const { folder_.Write("go", ""); }
  bool Appears(const std::string& name) const {
    return Eventually([&] { return std::filesystem::exists(folder_.File(name)); });
  }
  std::string Read(const std::string& name) const {
    std::ifstream file(folder_.File(name));
    return {std::istreambuf_iterator<char>(file), {}};
  }

  RedisServer server_;
  TempDir folder_;
  Words env_ = {"HOLDFAST_NODES=" + UrlWithTimeout(server_.url())};

 private:
  std::unique_ptr<Process> Start(const Words& arguments, const std::string& line) const {
    Words argv = {"sh", "-c", "cd \"$0\" || exit; " + line, folder_.path()};
    for (const std::string& word : ProgramWith(arguments)) argv.push_back(word);
    // A crontab without a zone is accepted only on a host that is on UTC.
    Words env = env_;
    const auto is_zone = [](const std::string& entry) { return entry.starts_with("TZ="); };
    if (std::ranges::none_of(env, is_zone)) env.emplace_back("TZ=UTC");
    return std::make_unique<Process>(argv, env);
  }

  std::vector<std::unique_ptr<Process>> hosts_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLI_JOBS_SCHEDULER_H_
