#include "cli/jobs/daemon/shown_job.h"

#include "absl/strings/str_replace.h"
#include "cli/common/shell_line.h"
#include "cli/run/child.h"

namespace holdfast::cli {
namespace {

constexpr char kHiddenValue[] = "***";

// Another program than a shell may have a secret after its -c.
bool IsCallOfShell(const std::vector<std::string>& words) {
  const Shell shell = {.path = words.front(),
                       .has_variable = [](const std::string&) { return false; }};
  return words.size() == 3 && words[1] == "-c" && shell.IsKnown();
}

}  // namespace

std::string ShownProgram(const std::vector<std::string>& command, bool is_shell_line) {
  std::string program = is_shell_line ? FirstProgramIn(command.back()).text : "";
  // A variable appears by its name, as in "$HOME"/report.
  const std::string bare =
      absl::StrReplaceAll(program, {{"$", ""}, {"{", ""}, {"}", ""}, {"\"", ""}});
  if (IsPlainProgram(bare)) return program;
  return WithoutArguments(command.front());
}

void HideValuesOf(Job& job) {
  JobSettings& settings = job.settings;
  job.command = {ShownProgram(job.command, settings.is_shell_line)};
  if (!settings.on_failure.empty()) {
    settings.on_failure = {ShownProgram(settings.on_failure, IsCallOfShell(settings.on_failure))};
  }
  if (!settings.input.empty()) settings.input = kHiddenValue;
  for (auto& [name, value] : settings.env) value = kHiddenValue;
}

}  // namespace holdfast::cli
