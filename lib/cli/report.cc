#include "cli/report.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "base/duration.h"
#include "cli/exit_codes.h"
#include "cli/hints.h"
#include "cli/system.h"
#include "holdfast/errors.h"
#include "lock/core/failure.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

using Json = nlohmann::ordered_json;

std::string KindName(const absl::Status& status, int exit_code) {
  // The failure is that of the last extension, and may be another.
  if (exit_code == kExitLost) return ExitKind(exit_code);
  const auto failure = GetFailure(status);
  switch (failure ? failure->kind : Failure::Kind::kOther) {
    case Failure::Kind::kAlreadyRun:
    case Failure::Kind::kHeld:
      return "held";
    case Failure::Kind::kUndecided:
      return "undecided";
    case Failure::Kind::kNoQuorum:
      return "no_quorum";
    case Failure::Kind::kLost:
      return "lost";
    case Failure::Kind::kCancelled:
      return "cancelled";
    case Failure::Kind::kMisconfigured:
      return "misconfigured";
    case Failure::Kind::kOther:
      break;
  }
  return ExitKind(exit_code);
}

Json VotesAsJson(const Failure& failure) {
  Json votes = Json::array();
  for (const NodeVote& vote : failure.votes) {
    votes.push_back({{"node", vote.node}, {"vote", VoteName(vote.vote)}, {"reason", vote.reason}});
  }
  return votes;
}

Json ErrorAsJson(const absl::Status& status, int exit_code) {
  const Failure failure = GetFailure(status).value_or(Failure{});
  Json error = {{"code", exit_code},
                {"kind", KindName(status, exit_code)},
                {"message", std::string(status.message())},
                {"holder", nullptr},
                {"remaining_ms", nullptr},
                {"holders", failure.holders},
                {"max_holders", failure.max_holders},
                {"queue_position", failure.queue_position},
                {"queue_length", failure.queue_length},
                {"votes", VotesAsJson(failure)}};
  if (!failure.holder.empty()) error["holder"] = failure.holder;
  if (failure.remaining) error["remaining_ms"] = failure.remaining->count();
  return {{"error", error}};
}

// Returns the rows, whose last column has the reasons of nodes, and then each hint once.
std::string WithHints(const Rows& rows, const std::string& indent) {
  std::set<std::string> hints;
  for (const std::vector<std::string>& row : rows) hints.insert(HintFor(row.back()));
  std::string text = Table(rows, indent);
  for (const std::string& hint : hints) {
    if (!hint.empty()) absl::StrAppend(&text, indent, hint, "\n");
  }
  return text;
}

std::string VotesAsText(const Failure& failure) {
  Rows rows;
  for (const NodeVote& vote : failure.votes) {
    rows.push_back({vote.node, VoteName(vote.vote), Printable(vote.reason)});
  }
  return WithHints(rows, "    ");
}

void Pad(std::string& line, std::size_t width) {
  if (line.size() < width) line.append(width - line.size(), ' ');
}

// Returns how many bytes the character in UTF-8 has that begins at `i`. 0 if there is none, or if
// it controls the terminal: some obey U+0080 to U+009F as well.
std::size_t CharacterAt(const std::string& text, std::size_t i) {
  const auto byte = [&](std::size_t at) {
    return at < text.size() ? static_cast<unsigned char>(text[at]) : 0U;
  };
  const unsigned first = byte(i);
  if (first < 0x80) return absl::ascii_iscntrl(text[i]) ? 0 : 1;
  const std::size_t bytes = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2;
  if (first < 0xC2 || first > 0xF4 || (first == 0xC2 && byte(i + 1) < 0xA0)) return 0;
  for (std::size_t next = 1; next < bytes; ++next) {
    if ((byte(i + next) & 0xC0) != 0x80) return 0;
  }
  return bytes;
}

}  // namespace

std::string Printable(const std::string& text) {
  std::string safe;
  for (std::size_t i = 0; i < text.size();) {
    const std::size_t bytes = CharacterAt(text, i);
    if (bytes > 0) {
      safe.append(text, i, bytes);
    } else {
      absl::StrAppend(&safe, "\\x",
                      absl::Hex(static_cast<unsigned char>(text[i]), absl::kZeroPad2));
    }
    i += std::max<std::size_t>(bytes, 1);
  }
  return safe;
}

void Say(const std::string& text) {
  std::fputs(absl::StrCat("holdfast: ", text, "\n").c_str(), stderr);
}

bool Print(const std::string& text) {
  if (std::fputs(text.c_str(), stdout) >= 0 && std::fflush(stdout) == 0) return true;
  Say(absl::StrCat("cannot write to stdout: ", ErrnoText(errno)));
  return false;
}

std::string JsonLine(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

bool PrintJson(const Json& json) { return Print(JsonLine(json)); }

std::string Table(const Rows& rows, const std::string& indent) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  for (const auto& row : rows) {
    std::string line = indent;
    std::size_t end = indent.size();
    for (std::size_t i = 0; i < row.size(); ++i) {
      Pad(line, end);
      line += row[i];
      end += widths[i] + 2;
    }
    line.erase(line.find_last_not_of(' ') + 1);
    absl::StrAppend(&text, line, "\n");
  }
  return text;
}

std::string NodeTable(Rows rows) {
  const bool seats = std::any_of(rows.begin(), rows.end(),
                                 [](const auto& row) { return row[0].starts_with('{'); });
  for (std::vector<std::string>& row : rows) {
    if (!seats) row.erase(row.begin() + 1);
    if (seats && row[1].empty()) row[1] = "-";
  }
  return WithHints(rows, "  ");
}

std::string Brief(const absl::Status& status) {
  const auto failure = GetFailure(status);
  if (!failure || failure->summary.empty()) return Printable(std::string(status.message()));
  std::string summary = Printable(failure->summary);
  if (failure->remaining) {
    absl::StrAppend(&summary, ", ", core::FormatDuration(*failure->remaining), " left");
  }
  return summary + core::QueueText(*failure);
}

absl::Status Reworded(const absl::Status& status, absl::StatusCode code,
                      const std::string& message) {
  absl::Status reworded(code, message);
  status.ForEachPayload(
      [&](auto url, const absl::Cord& payload) { reworded.SetPayload(url, payload); });
  return reworded;
}

absl::Status About(const std::string& name, const absl::Status& status) {
  if (!GetFailure(status)) return status;  // The message names the thing that is wrong.
  return Reworded(status, status.code(), absl::StrCat(Printable(name), ": ", Brief(status)));
}

int ReportError(const absl::Status& status, int exit_code, bool json) {
  if (json) {
    PrintJson(ErrorAsJson(status, exit_code));
    return exit_code;
  }
  Say(Printable(std::string(status.message())));
  if (const auto failure = GetFailure(status)) {
    std::fputs(VotesAsText(*failure).c_str(), stderr);
  }
  return exit_code;
}

int ReportError(const absl::Status& status, bool json) {
  return ReportError(status, ExitCodeOf(status), json);
}

}  // namespace holdfast::cli
