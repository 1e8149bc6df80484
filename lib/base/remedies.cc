#include "base/remedies.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/cord.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status.h"

namespace holdfast::core {
namespace {

constexpr char kBeforeRemedy[] = ". ";

// The payload has one remedy on each line.
constexpr char kRemediesUrl[] = "holdfast/remedies";

}  // namespace

std::string Explanation::line() const {
  // The errors of Redis may end with a period of their own.
  const bool has_period = problem.ends_with('.') && !remedies.empty();
  std::string text = problem.substr(0, problem.size() - (has_period ? 1 : 0));
  for (const std::string& remedy : remedies) text += kBeforeRemedy + remedy;
  return text;
}

std::string WithoutRemedies(std::string line, const Remedies& remedies) {
  for (const std::string& remedy : remedies) {
    const std::string sentence = kBeforeRemedy + remedy;
    const std::size_t start = line.rfind(sentence);
    if (start != std::string::npos) line.erase(start, sentence.size());
  }
  return line;
}

void AddRemedies(const Remedies& more, Remedies& remedies) {
  for (const std::string& remedy : more) {
    if (!std::ranges::contains(remedies, remedy)) remedies.push_back(remedy);
  }
}

absl::Status WithRemedies(const absl::Status& status, const Remedies& remedies) {
  if (remedies.empty()) return status;
  const Explanation explanation = {std::string(status.message()), remedies};
  absl::Status advised = Reworded(status, status.code(), explanation.line());
  Remedies all = RemediesOf(status);
  AddRemedies(remedies, all);
  SetTextPayload(advised, kRemediesUrl, absl::StrJoin(all, "\n"));
  return advised;
}

Remedies RemediesOf(const absl::Status& status) {
  const std::string lines(status.GetPayload(kRemediesUrl).value_or(absl::Cord()));
  return absl::StrSplit(lines, '\n', absl::SkipEmpty());
}

absl::Status InvalidArgument(const std::string& problem, const Remedies& remedies) {
  return WithRemedies(absl::InvalidArgumentError(problem), remedies);
}

}  // namespace holdfast::core
