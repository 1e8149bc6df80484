#include "cli/run/job_launch.h"

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "cli/common/exit_codes.h"
#include "cli/common/report.h"
#include "cli/common/shell_line.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

absl::Status CannotStart(const std::string& why) {
  return WithExitCode(absl::FailedPreconditionError(why), kExitCannotExecute);
}

Identity IdentityOf(const passwd& user) {
  std::vector<gid_t> groups(1);
  int count = 1;
  while (getgrouplist(user.pw_name, user.pw_gid, groups.data(), &count) < 0) groups.resize(count);
  groups.resize(count);
  return {user.pw_uid, user.pw_gid, std::move(groups)};
}

absl::Status TakeUser(const std::string& name, ChildPlan& plan) {
  uid_t number = 0;
  const bool is_number = absl::SimpleAtoi(name, &number);
  const passwd* user = getpwnam(name.c_str());
  if (user == nullptr && is_number) user = getpwuid(number);
  // In a container, the scheduler's own user may have no entry.
  if (user == nullptr && is_number && number == geteuid()) return absl::OkStatus();
  if (user == nullptr) {
    const char* const hint = ": add it to /etc/passwd, since the static program reads only that";
    return CannotStart(absl::StrCat("there is no user '", Printable(name), "'",
                                    net::is_static_program ? hint : ""));
  }
  plan.environment = {{"HOME", user->pw_dir}, {"LOGNAME", user->pw_name}, {"USER", user->pw_name}};
  if (user->pw_uid == geteuid()) return absl::OkStatus();
  if (geteuid() != 0) {
    return CannotStart(absl::StrCat("only root may run a command as the user '", Printable(name),
                                    "': run holdfast as root, or as that user"));
  }
  plan.identity = IdentityOf(*user);
  return absl::OkStatus();
}

// Returns an errno, or 0 if the plan's user can enter its directory.
int ErrorOfDirectory(const ChildPlan& plan) {
  const FileAccessAsUser as_user(plan);
  struct stat info{};
  return stat((plan.dir + "/.").c_str(), &info) == 0 ? 0 : errno;
}

// cron always sets these, but a service manager may not.
void AddMissingUserVariables(ChildPlan& plan) {
  const passwd* const user = getpwuid(geteuid());
  const std::string name = user != nullptr ? user->pw_name : absl::StrCat(geteuid());
  const auto add = [&plan](const char* variable, const std::string& value) {
    if (plan.Variable(variable).value_or("").empty()) {
      plan.environment.emplace_back(variable, value);
    }
  };
  add("HOME", user != nullptr ? user->pw_dir : "/");
  add("LOGNAME", name);
  add("USER", name);
}

// Returns what the shell makes of a word with quotes, a leading ~ or a leading variable, or "" if
// in doubt.
std::string ExpandWord(std::string word, const ChildPlan& plan) {
  if (word == "~" || word.starts_with("~/")) word.replace(0, 1, "$HOME");
  const bool is_literal = word.starts_with('\'');
  const bool is_quoted = (is_literal || word.starts_with('"')) && word.ends_with(word.front());
  if (is_quoted) word = word.substr(1, word.size() - 2);
  if (!is_literal && word.starts_with('$')) {
    const std::string head = word.substr(0, word.find('/'));
    const std::string name =
        head.starts_with("${") ? head.substr(2, head.size() - 3) : head.substr(1);
    const std::optional<std::string> value = plan.Variable(name);
    // These are set later, by the shell or for the lock.
    if (!value || name.ends_with("PWD") || name.starts_with("HOLDFAST_")) return "";
    word.replace(0, head.size(), *value);
  }
  const auto is_plain = [is_quoted](char c) {
    return absl::ascii_isalnum(c) || !absl::ascii_isascii(c) ||
           std::string_view("_./+-@,").contains(c) || (is_quoted && c == ' ');
  };
  return std::ranges::all_of(word, is_plain) ? word : "";
}

// Returns the expanded words of each command of `A && B && ...`, but none of a pipeline, and no
// commands if the line can go on after a failure.
std::vector<std::vector<std::string>> NeededCommands(const ChildPlan& plan) {
  const std::string line(absl::StripAsciiWhitespace(plan.command.back()));
  const std::string outline = OutlineOf(line);
  std::vector<std::vector<std::string>> commands;
  for (const absl::string_view part : absl::StrSplit(outline, "&&")) {
    if (part.find_first_of(";&\n") != part.npos || absl::StrContains(part, "||")) return {};
    std::vector<std::string>& words = commands.emplace_back();
    if (absl::StrContains(part, '|')) continue;
    for (const auto word : absl::StrSplit(part, absl::ByAnyChar(" \t"), absl::SkipEmpty())) {
      words.push_back(ExpandWord(line.substr(word.data() - outline.data(), word.size()), plan));
    }
  }
  return commands;
}

// Moves `plan` to the directory of a `cd`. Returns false if in doubt.
bool FollowCd(const std::string& dir, ChildPlan& plan) {
  // The shell resolves .. without regard to symbolic links.
  if (dir.empty() || dir.starts_with('-') || dir.contains("..")) return false;
  if (!dir.starts_with('/') && plan.Variable("CDPATH")) return false;
  plan.dir = dir.starts_with('/') || plan.dir.empty() ? dir : plan.dir + "/" + dir;
  return true;
}

std::string FileNameOf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

Shell ShellOf(const ChildPlan& plan) {
  return {.path = plan.command.front(), .has_variable = [&plan](const std::string& name) {
            return plan.Variable(name).has_value();
          }};
}

absl::Status CheckShellLine(ChildPlan plan) {
  const Shell shell = ShellOf(plan);
  if (!shell.IsKnown()) return absl::OkStatus();
  for (const std::vector<std::string>& words : NeededCommands(plan)) {
    if (words.empty() || words[0].empty() || shell.HasFunction(words[0])) break;
    if (!IsWordOfShells(words[0])) return CheckProgram(plan, words[0]);
    if (words[0] != "cd" || words.size() < 2 || !FollowCd(words[1], plan)) break;
    RETURN_IF_ERROR(CheckDirectory(plan));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ChildPlan> PlanFor(std::vector<std::string> command, const JobSettings& settings) {
  ChildPlan plan = {.command = std::move(command), .dir = settings.dir, .input = settings.input};
  if (!settings.user.empty()) {
    RETURN_IF_ERROR(TakeUser(settings.user, plan));
  }
  plan.environment.append_range(settings.env);
  AddMissingUserVariables(plan);
  if (plan.dir == "~" || plan.dir.starts_with("~/")) {
    plan.dir.replace(0, 1, plan.Variable("HOME").value_or("/"));
  }
  // Debian's cron also runs the jobs of users without a home directory, such as nobody.
  if (settings.dir == "~" && ErrorOfDirectory(plan) == ENOENT) plan.dir = "/";
  // A job's own PATH need not include the default shell.
  if (!settings.env.empty() && plan.command.front() == "sh" && !CheckProgram(plan, "sh").ok()) {
    plan.command.front() = "/bin/sh";
  }
  return plan;
}

std::string ProgramNameOf(const std::vector<std::string>& command, bool is_shell_line) {
  const std::string program = is_shell_line ? FirstProgramIn(command.back()).text : "";
  return FileNameOf(IsPlainProgram(program) ? program : WithoutArguments(command.front()));
}

void ReplaceShellByProgram(ChildPlan& plan) {
  std::string& line = plan.command.back();
  const ProgramWord program = FirstProgramIn(line);
  if (CanAddExec(program, ShellOf(plan))) line.insert(program.start, "exec ");
}

absl::Status CheckDirectory(const ChildPlan& plan) {
  const int error = plan.dir.empty() ? 0 : ErrorOfDirectory(plan);
  return error == 0 ? absl::OkStatus() : CannotEnter(plan.dir, error);
}

absl::Status CheckStart(const ChildPlan& plan, bool is_shell_line) {
  RETURN_IF_ERROR(CheckDirectory(plan));
  RETURN_IF_ERROR(CheckProgram(plan, plan.command.front()));
  return is_shell_line ? CheckShellLine(plan) : absl::OkStatus();
}

}  // namespace holdfast::cli
