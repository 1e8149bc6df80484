#include "cli/run/job_launch.h"

#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "cli/common/exit_codes.h"
#include "cli/common/report.h"

namespace holdfast::cli {
namespace {

// The keywords and builtins of sh, dash, ash and bash.
constexpr char kWordsOfShells[] =
    " . alias bg bind break builtin caller case cd chdir command compgen complete compopt continue "
    "coproc declare dirs disown do done echo elif else enable esac eval exec exit export false fc "
    "fg fi for function getopts hash help history if in jobs kill let local logout mapfile popd "
    "printf pushd pwd read readarray readonly return select set shift shopt source suspend test "
    "then time times trap true type typeset ulimit umask unalias unset until wait while ";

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
  if (user == nullptr) return CannotStart(absl::StrCat("there is no user '", Printable(name), "'"));
  plan.environment = {{"HOME", user->pw_dir}, {"LOGNAME", user->pw_name}, {"USER", user->pw_name}};
  if (user->pw_uid == geteuid()) return absl::OkStatus();
  if (geteuid() != 0) {
    return CannotStart(absl::StrCat("only root may run a command as the user '", Printable(name),
                                    "': run holdfast as root, or as that user"));
  }
  plan.identity = IdentityOf(*user);
  return absl::OkStatus();
}

std::string HomeOf(const ChildPlan& plan) {
  const std::string home = plan.Variable("HOME").value_or("");
  if (!home.empty()) return home;
  const passwd* const user = getpwuid(geteuid());
  return user == nullptr ? "/" : user->pw_dir;
}

// Returns the program without which the shell line cannot do its work, or "" if in doubt.
std::string ProgramOfLine(const ChildPlan& plan) {
  const std::string shell = plan.command.front().substr(plan.command.front().rfind('/') + 1);
  if (shell != "sh" && shell != "dash" && shell != "ash" && shell != "bash") return "";
  const std::string line(absl::StripAsciiWhitespace(plan.command.back()));
  // The line may handle the failure, or have other commands that do not depend on the first.
  if (line.find_first_of(";\n") != line.npos || absl::StrContains(line, "||")) return "";
  const std::string word = line.substr(0, line.find_first_of(" \t"));
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("_./+-", c);
  };
  if (!std::all_of(word.begin(), word.end(), is_plain)) return "";
  // bash takes functions and settings from these variables.
  if (plan.Variable("BASH_ENV") || plan.Variable("BASH_FUNC_" + word + "%%")) return "";
  return absl::StrContains(kWordsOfShells, " " + word + " ") ? "" : word;
}

}  // namespace

absl::StatusOr<ChildPlan> PlanFor(std::vector<std::string> command, const JobSettings& settings) {
  ChildPlan plan = {.command = std::move(command), .dir = settings.dir, .input = settings.input};
  if (!settings.user.empty()) {
    RETURN_IF_ERROR(TakeUser(settings.user, plan));
  }
  plan.environment.insert(plan.environment.end(), settings.env.begin(), settings.env.end());
  if (plan.dir == "~" || plan.dir.starts_with("~/")) plan.dir.replace(0, 1, HomeOf(plan));
  // Debian's cron also runs the jobs of users without a home directory, such as nobody.
  if (settings.dir == "~" && access(plan.dir.c_str(), F_OK) != 0 && errno == ENOENT) plan.dir = "/";
  // A job's own PATH need not include the default shell.
  if (!settings.env.empty() && plan.command.front() == "sh" && !CheckProgram(plan, "sh").ok()) {
    plan.command.front() = "/bin/sh";
  }
  return plan;
}

absl::Status CheckDirectory(const ChildPlan& plan) {
  if (plan.dir.empty() || access((plan.dir + "/.").c_str(), X_OK) == 0) return absl::OkStatus();
  return CannotEnter(plan.dir, errno);
}

absl::Status CheckStart(const ChildPlan& plan, bool is_shell_line) {
  absl::Status status = CheckDirectory(plan);
  if (status.ok()) status = CheckProgram(plan, plan.command.front());
  const std::string program = is_shell_line ? ProgramOfLine(plan) : "";
  if (status.ok() && !program.empty()) status = CheckProgram(plan, program);
  return status;
}

}  // namespace holdfast::cli
