// `holdfast bench`: how long locks take on one's own servers.
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <cerrno>
#include <cmath>
#include <cstddef>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/time.h"
#include "cli/bench/benchmark.h"
#include "cli/bench/check.h"
#include "cli/bench/compare.h"
#include "cli/bench/page.h"
#include "cli/bench/resources.h"
#include "cli/bench/result.h"
#include "cli/bench/text.h"
#include "cli/common/app.h"
#include "cli/common/exit_codes.h"
#include "cli/common/process.h"
#include "cli/common/report.h"
#include "cli/nodes/local_nodes.h"
#include "net/system.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

// The file of --report.
class PageFile {
 public:
  // Checks that the file can be written. An older page stays, and no empty file is left behind.
  absl::Status Open(const std::string& file);
  absl::Status Write(const std::string& page);

 private:
  absl::Status Error() const;

  std::string file_;
  net::UniqueFd fd_;  // Stays open if the file exists, because the reader of a pipe would end.
};

// Without O_NONBLOCK, opening a named pipe waits for its other end.
constexpr int kOpenAtOnce = O_NONBLOCK | O_NOCTTY | O_CLOEXEC;

absl::Status PageFile::Open(const std::string& file) {
  file_ = file;
  if (const int fd = open(file.c_str(), O_WRONLY | kOpenAtOnce); fd >= 0) {
    fd_.Reset(fd);
    return absl::OkStatus();
  }
  if (errno != ENOENT) return Error();
  const net::UniqueFd trial(open(file.c_str(), O_WRONLY | O_CREAT | kOpenAtOnce, 0666));
  if (!trial) return Error();
  std::error_code ignored;
  std::filesystem::remove(std::filesystem::canonical(file, ignored), ignored);  // Not a link to it.
  return absl::OkStatus();
}

absl::Status PageFile::Write(const std::string& page) {
  const net::UniqueFd fd(open(file_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | kOpenAtOnce, 0666));
  if (!fd || fcntl(fd.get(), F_SETFL, 0) != 0) return Error();
  for (std::string_view rest = page; !rest.empty();) {
    const ssize_t bytes = write(fd.get(), rest.data(), rest.size());
    if (bytes < 0) return Error();
    rest.remove_prefix(static_cast<std::size_t>(bytes));
  }
  return absl::OkStatus();
}

absl::Status PageFile::Error() const {
  const int error = errno;
  const char* const note = error == ENXIO ? " (a pipe without a reader?)" : "";
  return SystemError(absl::StrCat("--report: cannot write ", file_, note), error);
}

struct BenchCommand {
  CommonOptions common;
  BenchPlan plan;
  bool private_servers = false;
  std::string page;
  std::string before;
  BenchCheck check;
};

constexpr int kPrivateServers = 3;

// Servers that exist for one benchmark.
class PrivateServers {
 public:
  PrivateServers() = default;
  PrivateServers(const PrivateServers&) = delete;
  PrivateServers& operator=(const PrivateServers&) = delete;
  ~PrivateServers() {
    if (!nodes_) return;
    const absl::Status stopped = nodes_->Stop();
    if (!stopped.ok()) PrintStderr(std::string(stopped.message()));
  }

  absl::Status Start(CommonOptions& options) {
    ASSIGN_OR_RETURN(
        auto nodes,
        LocalNodes::Open(absl::StrCat(DefaultNodesFolder(), "-bench-", getpid()), true));
    nodes_.emplace(std::move(nodes));
    absl::Status status = nodes_->Start(kPrivateServers);
    options.flags.Set(setting::kNodes.flag, {JoinUrls(nodes_->servers())});
    options.flags.Set(setting::kExclude.flag, {""});  // Overrides the variable.
    options.private_servers = true;
    if (!status.ok()) nodes_.reset();  // Start() has cleaned up.
    return status;
  }

 private:
  std::optional<LocalNodes> nodes_;
};

absl::Status CheckFlags(const BenchCommand& command) {
  if (command.plan.duration.count() == 0) {
    return absl::InvalidArgumentError("--duration: must be longer than 0s");
  }
  if (std::isnan(command.plan.rate)) return absl::InvalidArgumentError("--rate: must be a number");
  if (command.plan.has_random_arrivals && command.plan.rate == 0) {
    return absl::InvalidArgumentError("--arrivals random needs --rate, such as --rate 100");
  }
  if (command.plan.connections > command.plan.clients) {
    return absl::InvalidArgumentError(
        absl::StrCat("--connections ", command.plan.connections, " exceeds the number of clients, ",
                     command.plan.clients, "; lower it, or raise --clients"));
  }
  if (command.private_servers && command.common.flags.FlagsNameServers()) {
    return absl::InvalidArgumentError(
        "--private starts its own servers, and --nodes, --cluster or --sentinel names others: "
        "choose one");
  }
  std::error_code ignored;
  if (std::filesystem::equivalent(command.page, command.before, ignored)) {
    return absl::InvalidArgumentError("--report would overwrite the file of --compare");
  }
  WaitOptions flags;
  flags.sharing = command.plan.sharing;
  return CheckLockFlags(flags, 1);
}

absl::Status CheckStdout() {
  if ((fcntl(STDOUT_FILENO, F_GETFL) & O_ACCMODE) != O_RDONLY) return absl::OkStatus();
  return SystemError("cannot write to stdout", EBADF);
}

// Prints the finished runs, and `error` if it has ended the benchmark. JSON is one line.
bool PrintResult(const BenchResult& result, const CheckResult& check, const absl::Status& error,
                 bool json) {
  if (!json) {
    const bool printed = Print(BenchAsText(result, check));
    if (!error.ok()) ReportError(error, false);
    return printed;
  }
  for (const std::string& warning : BenchWarnings(result)) PrintStderr("warning: " + warning);
  for (const std::string& note : ContentionNotes(result)) PrintStderr("note: " + note);
  nlohmann::ordered_json object = BenchAsJson(result);
  if (!error.ok()) {
    object.update(ErrorAsJson(error));
    // A script that only tests this key must not take a failed benchmark for a success.
    if (result.is_sound()) object.erase("sound");
  }
  return PrintJson(object);
}

// Returns false if an output has failed. The figures are printed even if the page fails.
bool ReportResult(const BenchCommand& command, PageFile& page,
                  const std::vector<RunSummary>& before, const BenchResult& result,
                  const CheckResult& check, const absl::Status& error) {
  const bool json = command.common.json;
  const absl::Status written =
      command.page.empty() ? absl::OkStatus() : page.Write(AsPage(result, check));
  if (!PrintResult(result, check, error, json)) return false;
  if (!before.empty()) {
    const Comparison comparison = CompareRuns(before, result);
    for (const std::string& warning : comparison.warnings) PrintStderr("warning: " + warning);
    if (json) {
      PrintStderrVerbatim(comparison.table);
    } else if (!PrintVerbatim(comparison.table)) {
      return false;
    }
  }
  if (!written.ok()) ReportError(written, false);
  return written.ok();
}

ExitStatus Bench(BenchCommand& command) {
  // If nobody reads the result, the program must survive to end its servers and remove its keys.
  ::signal(SIGPIPE, SIG_IGN);
  const bool json = command.common.json;
  absl::Status status = CheckFlags(command);
  if (!status.ok()) return ReportError(status, json);
  std::vector<RunSummary> before;
  if (!command.before.empty()) {
    auto read = ReadEarlierRuns(command.before);
    if (!read.ok()) return ReportError(read.status(), json);
    before = *std::move(read);
  }
  status = CheckStdout();
  if (!status.ok()) return ReportError(status, false);
  PageFile page;
  if (!command.page.empty()) status = page.Open(command.page);
  ReserveMemory();
  if (status.ok()) status = CheckMemory();
  PrivateServers servers;
  if (status.ok() && command.private_servers) status = servers.Start(command.common);
  command.plan.full |= command.private_servers;
  Benchmark benchmark(command.common, command.plan);
  if (status.ok()) status = benchmark.Run();
  const BenchResult& result = benchmark.result();
  const int signal = benchmark.signal();
  const ExitStatus interrupted = {kExitSignal + signal, signal};
  if (result.runs.empty()) return status.ok() ? interrupted : ReportError(status, json);
  if (status.ok() && signal == 0 && result.acquired() == 0) {
    status = absl::DeadlineExceededError("no lock was acquired in time; use a longer --duration");
  }

  const CheckResult check = signal == 0 ? command.check.Judge(result) : CheckResult();
  const bool is_reported = ReportResult(command, page, before, result, check, status);
  for (const CheckResult::Finding& finding : check.findings) {
    if (finding.kind != CheckResult::Kind::kKept) PrintStderr("--check: " + finding.text);
  }
  if (!status.ok()) return ExitCodeOf(status);
  if (!is_reported) return kExitSystem;
  if (signal != 0) return interrupted;
  return result.is_sound() && check.passes() ? kExitOk : kExitFlaws;
}

void AddLoadOptions(CLI::App& app, BenchCommand& command) {
  app.add_option("--clients", command.plan.clients,
                 "Number of concurrent callers, 1 to 10000 (default: 8)")
      ->type_name("N")
      ->check(CLI::Range(1, 10'000).description(""));
  app.add_option("--connections", command.plan.connections,
                 "Number of library clients that the --clients share, as the callers in a service "
                 "do (default: one each)")
      ->type_name("N")
      ->check(CLI::Range(1, 10'000).description(""));
  app.add_option("--threads", command.plan.threads,
                 "Number of threads, 1 to 1000 (default: one per CPU)")
      ->type_name("N")
      ->check(CLI::Range(1, 1'000).description(""));
  app.add_option("--names", command.plan.names, "Locks in the second run (default: one per client)")
      ->type_name("N")
      ->check(CLI::Range(1, 10'000).description(""));
  AddDuration(app, "--duration", command.plan.duration, "Length of each run (default: 10s)");
  AddDuration(app, "--hold", command.plan.hold, "How long a client holds each lock (default: 0s)");
  AddDuration(app, "--ttl", command.plan.ttl,
              "TTL without extension (default: 10s, with extension)");
  app.add_option("--rate", command.plan.rate, "Total locks per second (default: no limit)")
      ->type_name("R")
      ->check(CLI::Range(0.01, 1e7).description(""));
  const auto read_arrivals = [&command](const std::string& word) {
    if (word != "even" && word != "random") {
      throw CLI::ValidationError("--arrivals", "must be even or random");
    }
    command.plan.has_random_arrivals = word == "random";
  };
  app.add_option_function<std::string>(
         "--arrivals", read_arrivals,
         "Spacing of --rate: even (default), or random on random locks")
      ->type_name("HOW");
}

void AddResultOptions(CLI::App& app, BenchCommand& command) {
  app.add_flag("--progress", command.plan.progress, "Report the progress every second");
  app.add_option("--report", command.page, "Also write the results as an HTML page with charts")
      ->type_name("FILE.html");
  app.add_option("--compare", command.before,
                 "Compare with the --json output of an earlier benchmark")
      ->type_name("FILE.json");
  app.add_option_function<std::vector<std::string>>(
         "--check",
         [&command](const std::vector<std::string>& texts) {
           for (const std::string& text : texts) {
             const absl::Status added = command.check.Add(text);
             if (!added.ok()) throw CLI::ValidationError("--check", std::string(added.message()));
           }
         },
         "Exit with 1 above this latency in run 1 or 2 (p50, p95, p99, p99.9, max), or above "
         "errors=N")
      ->type_name("p99=TIME")
      ->allow_extra_args(false);
}

}  // namespace

Command AddBench(CLI::App& app) {
  CLI::App* const sub = app.add_subcommand("bench", "Measure the latency and throughput of locks");
  const auto command = std::make_shared<BenchCommand>();
  AddLoadOptions(*sub, *command);
  AddSharing(*sub, command->plan.sharing);
  sub->add_flag("--full", command->plan.full,
                "Do not pause. By default, heavy runs pause for 90% of the time to limit the load. "
                "--private implies --full");
  sub->add_flag("--private", command->private_servers,
                "Start and measure three temporary servers on this host");
  AddResultOptions(*sub, *command);
  AddCommonOptions(*sub, command->common);
  command->common.uses_filter = true;
  sub->footer(
      "Makes three runs: one client, many clients with many locks, and many clients that compete "
      "for one lock. Each run checks mutual exclusion and fencing tokens, and removes its locks. "
      "An unused server keeps the server list.\n"
      "Example:\n"
      "  holdfast bench --duration 2s --check p99=5ms --report locks.html");
  return {sub, [command] { return Bench(*command); }};
}

}  // namespace holdfast::cli
