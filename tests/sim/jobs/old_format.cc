#include "sim/jobs/old_format.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "redis/core/reply.h"

namespace holdfast::core::job_sim {
namespace {

constexpr char kHiddenTab = '\v';

std::string WithHiddenMarks(const std::string& text) {
  std::vector<std::string> lines = absl::StrSplit(text, '\n');
  for (std::string& line : lines) {
    if (!line.starts_with("sponsor:")) std::ranges::replace(line, '\t', kHiddenTab);
  }
  return absl::StrJoin(lines, "\n");
}

}  // namespace

void HideMarks(QueryResult& result) {
  for (QueryAnswer& answer : result.nodes) {
    if (!answer.reply.is_array()) continue;
    Reply hidden;
    const std::size_t array = hidden.AddArray(Reply::kNone);
    for (std::size_t i = 0; i < answer.reply.size(); ++i) {
      const holdfast::Reply field = answer.reply[i];
      if (field.is_integer()) {
        hidden.AddInteger(array, field.integer());
      } else {
        hidden.AddText(array, ReplyType::kString, WithHiddenMarks(std::string(field.text())));
      }
    }
    answer.reply = detail::ReplyAccess::Copy(hidden.root());
  }
}

void RestoreMarks(Query& query) {
  for (std::string& argument : query.arguments) std::ranges::replace(argument, kHiddenTab, '\t');
}

}  // namespace holdfast::core::job_sim
