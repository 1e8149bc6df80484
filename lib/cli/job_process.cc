#include "cli/job_process.h"

#include <cstdlib>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "cli/report.h"

namespace holdfast::cli {
namespace {

// Has one setting on each line. Parent and child are the same executable, so the format is private.
constexpr char kParentVariable[] = "HOLDFAST_PARENT";

}  // namespace

std::vector<std::string> PassToChildren(const CommonOptions& options, bool is_scheduler) {
  std::string lines = is_scheduler ? "scheduler" : "";
  for (const std::string& url : options.nodes) lines += "\nnode=" + absl::CEscape(url);
  for (const std::string& urls : options.clusters) lines += "\ncluster=" + absl::CEscape(urls);
  setenv(kParentVariable, lines.c_str(), 1);
  CommonOptions passed = options;
  if (is_scheduler) passed.new_installation = false;  // The scheduler applies it at its start.
  return ToWords(passed);
}

bool InheritFromParent(CommonOptions& options) {
  const char* const variable = getenv(kParentVariable);
  if (variable == nullptr) return false;
  const std::vector<std::string> lines = absl::StrSplit(variable, '\n');
  unsetenv(kParentVariable);
  for (absl::string_view line : lines) {
    if (absl::ConsumePrefix(&line, "node=")) {
      absl::CUnescape(line, &options.nodes.emplace_back());
    } else if (absl::ConsumePrefix(&line, "cluster=")) {
      absl::CUnescape(line, &options.clusters.emplace_back());
    }
  }
  return lines.front() == "scheduler";
}

std::string RunText(const std::string& job, absl::Time planned) {
  return absl::StrCat(Printable(job), ": the run of ",
                      absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", planned, absl::UTCTimeZone()));
}

}  // namespace holdfast::cli
