#include "cli/jobs/daemon/host_check.h"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <unordered_map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "cli/common/exit_codes.h"
#include "cli/common/report.h"
#include "cli/common/shell_line.h"
#include "cli/run/child.h"
#include "cli/run/job_launch.h"

namespace holdfast::cli {
namespace {

// A command, with only what decides whether it can start. Most jobs of a large file differ in
// their arguments and variables alone, so they share one check.
struct StartQuestion {
  std::vector<std::string> command;
  JobSettings settings;
  bool is_on_failure = false;

  std::string Key() const {
    std::string key = absl::StrCat(is_on_failure, settings.is_shell_line, command.size());
    const auto add = [&key](const std::string& text) { key.append(text).push_back('\0'); };
    for (const std::string& word : command) add(word);
    add(settings.user);
    add(settings.dir);
    for (const auto& [name, value] : settings.env) add(absl::StrCat(name, "=", value));
    return key;
  }
};

// Returns the line up to its first program, and of the rest only how its commands are joined.
std::string ShellLineWithoutArguments(const std::string& line) {
  const ProgramWord program = FirstProgramIn(line);
  if (program.text.empty()) return line;
  const std::size_t end = program.start + program.text.size();
  std::string shortened = line.substr(0, end);
  for (const char c : OutlineOf(line).substr(end)) {
    if (std::string_view(";&|\n").contains(c)) {
      shortened += c;
    } else if (!shortened.ends_with(" _")) {
      shortened += " _";
    }
  }
  return shortened;
}

StartQuestion QuestionAbout(const Job& job, bool is_on_failure) {
  const JobSettings& settings = job.settings;
  const std::vector<std::string>& words = is_on_failure ? settings.on_failure : job.command;
  const bool is_shell_line =
      is_on_failure ? words.size() == 3 && words[1] == "-c" : settings.is_shell_line;
  StartQuestion question = {
      .command = {words.front()},
      .settings = {.dir = settings.dir, .user = settings.user, .is_shell_line = is_shell_line},
      .is_on_failure = is_on_failure};
  const std::string line = is_shell_line ? ShellLineWithoutArguments(words.back()) : "";
  if (is_shell_line) question.command.insert(question.command.end(), {"-c", line});
  for (const auto& [name, value] : settings.env) {
    const bool guides_search =
        name.ends_with("PATH") || name == "HOME" || name.starts_with("BASH_");
    const bool may_be_expanded = line.contains('$') && line.contains(name);
    if (guides_search || may_be_expanded) question.settings.env.emplace_back(name, value);
  }
  return question;
}

// Returns the account of a user whom this process cannot become, or null.
const passwd* UnreachableAccount(const std::string& user) {
  if (user.empty() || geteuid() == 0) return nullptr;
  const passwd* account = getpwnam(user.c_str());
  uid_t number = 0;
  if (account == nullptr && absl::SimpleAtoi(user, &number)) account = getpwuid(number);
  return account != nullptr && account->pw_uid != geteuid() ? account : nullptr;
}

// Returns the only program of a shell line that CheckStart() looks for: the one in
// `cd A && cd B && PROGRAM`. Without a program, the word starts at the end of the line.
ProgramWord ProgramAfterCds(const std::string& line) {
  const std::string outline = OutlineOf(line);
  for (const absl::string_view part : absl::StrSplit(outline, "&&")) {
    const absl::string_view command = absl::StripLeadingAsciiWhitespace(part);
    const auto start = static_cast<std::size_t>(command.data() - outline.data());
    const std::string word =
        line.substr(start, std::min(command.find_first_of(" \t\n"), command.size()));
    if (word != "cd") return {.text = word, .start = start};
  }
  return {.start = line.size()};
}

// An `error` of CheckStart() shows paths after their expansion, and the argument of a `cd`. This
// names them as the file does, or not at all.
absl::Status WithoutValues(const absl::Status& error, const ChildPlan& plan,
                           const JobSettings& settings) {
  const auto vague = [](const std::string& text) {
    return absl::FailedPreconditionError(text + "; --verbose shows the details");
  };
  if (!CheckDirectory(plan).ok()) {
    if (plan.dir == settings.dir) return error;
    return vague(absl::StrCat("cannot enter the directory '", Printable(settings.dir), "'"));
  }
  if (!CheckStart(plan, /*is_shell_line=*/false).ok()) return error;
  const ProgramWord program = ProgramAfterCds(plan.command.back());
  ChildPlan only_cds = plan;
  only_cds.command.back().resize(program.start);
  if (!CheckStart(only_cds, /*is_shell_line=*/true).ok()) {
    return vague("cannot enter the directory of a cd");
  }
  const bool is_expanded = program.text.contains('$') || program.text.starts_with('~');
  if (!is_expanded) return error;
  return vague(absl::StrCat("cannot execute '", Printable(WithoutArguments(program.text)), "'"));
}

absl::Status CheckAsARunWould(StartQuestion question, bool verbose) {
  JobSettings& settings = question.settings;
  // Anybody may check the file of a scheduler that runs as root.
  const passwd* const other_user = UnreachableAccount(settings.user);
  if (other_user != nullptr) {
    settings.env.emplace(settings.env.begin(), "HOME", other_user->pw_dir);
    settings.user.clear();
  }
  ASSIGN_OR_RETURN(ChildPlan plan, PlanFor(std::move(question.command), settings));
  if (question.is_on_failure && !CheckDirectory(plan).ok()) plan.dir = "/";
  absl::Status status = CheckStart(plan, settings.is_shell_line);
  if (other_user != nullptr && ExitCodeOf(status) != kExitNotFound) {
    // The other user may have permissions that this one lacks.
    const bool lacks_dir =
        !plan.dir.empty() && access(plan.dir.c_str(), F_OK) != 0 && errno == ENOENT;
    if (!lacks_dir) return absl::OkStatus();
  }
  return status.ok() || verbose ? status : WithoutValues(status, plan, settings);
}

// Collects the jobs that have the same obstacle.
class StartObstacles {
 public:
  explicit StartObstacles(bool verbose) : verbose_(verbose) {}

  void Check(const Job& job) {
    const absl::Status& of_command = AnswerTo(QuestionAbout(job, /*is_on_failure=*/false));
    if (!of_command.ok()) Add(job, absl::StrCat("the job: ", of_command.message()));
    if (job.settings.on_failure.empty()) return;
    const absl::Status& of_hook = AnswerTo(QuestionAbout(job, /*is_on_failure=*/true));
    if (of_hook.ok() || of_hook == of_command) return;
    Add(job, absl::StrCat("onFailure: ", of_hook.message()));
  }

  std::vector<std::string> Warnings() const {
    std::vector<std::string> warnings;
    for (const auto& [first, text] : in_order_) {
      const std::size_t count = job_counts_.at(text);
      warnings.push_back(absl::StrCat(first->file, ":", first->line, ": this host cannot start ",
                                      text, count > 1 ? absl::StrCat(" (", count, " jobs)") : ""));
    }
    return warnings;
  }

 private:
  const absl::Status& AnswerTo(StartQuestion question) {
    const auto [answer, is_new] = answers_.try_emplace(question.Key());
    if (is_new) answer->second = CheckAsARunWould(std::move(question), verbose_);
    return answer->second;
  }

  void Add(const Job& job, const std::string& text) {
    if (++job_counts_[text] == 1) in_order_.emplace_back(&job, text);
  }

  const bool verbose_;
  std::unordered_map<std::string, absl::Status> answers_;     // By StartQuestion::Key().
  std::map<std::string, std::size_t> job_counts_;             // By the obstacle's text.
  std::vector<std::pair<const Job*, std::string>> in_order_;  // Each text, with its first job.
};

}  // namespace

std::vector<std::string> WarningsAboutHost(const std::vector<Job>& jobs, bool verbose) {
  StartObstacles obstacles(verbose);
  for (const Job& job : jobs) {
    if (job.enabled) obstacles.Check(job);
  }
  return obstacles.Warnings();
}

}  // namespace holdfast::cli
