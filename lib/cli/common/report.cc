#include "cli/common/report.h"

#include <locale.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>
#include <wchar.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/common/exit_codes.h"
#include "cli/common/lock_text.h"
#include "cli/common/process.h"
#include "cli/common/secrets.h"
#include "holdfast/errors.h"
#include "lock/core/failure.h"
#include "net/output.h"
#include "net/stderr_log.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

using Json = nlohmann::ordered_json;

// How long the program waits for its lines while stderr has room. Only a hung disk needs that long.
constexpr std::chrono::seconds kStderrPatience{5};
// A reader that is only busy makes room within this time.
constexpr std::chrono::milliseconds kFullStderrPatience{20};
// Without a limit, the children would pile up behind a reader that never reads again.
constexpr std::chrono::seconds kLogChildLifetime = std::chrono::minutes(10);

// The child has no other files, so that the readers of those see their end. It exits when it has
// written `text`, when the reader of stderr is gone, or after kLogChildLifetime.
bool WriteStderrInChild(const std::string& text) {
  const pid_t child = fork();
  if (child != 0) return child > 0;
  prctl(PR_SET_NAME, "holdfast-log");
  std::ignore = chdir("/");  // The working directory could not be unmounted.
  for (const int each : {SIGHUP, SIGINT, SIGTERM, SIGALRM}) signal(each, SIG_DFL);
  alarm(static_cast<unsigned>(kLogChildLifetime.count()));
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  if (KeepOnly({STDERR_FILENO})) net::WriteAll(kFirstKept, text);
  _exit(0);
}

std::string KindName(const absl::Status& status, int exit_code) {
  // The failure is that of the last extension, and may be another.
  if (exit_code == kExitLost) return ExitKind(exit_code);
  const auto failure = GetFailure(status);
  switch (failure ? failure->kind : Failure::Kind::kOther) {
    case Failure::Kind::kAlreadyRun:
      return exit_code == kExitFlaws && !failure->outcome.empty() ? "already_failed" : "held";
    case Failure::Kind::kHeld:
      return "held";
    case Failure::Kind::kUndecided:
      return "undecided";
    case Failure::Kind::kNoQuorum:
    case Failure::Kind::kRunRefused:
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

Json ErrorObject(const absl::Status& status, const std::string& message, int exit_code) {
  const Failure failure = GetFailure(status).value_or(Failure{});
  Json error = {{"code", exit_code},
                {"kind", KindName(status, exit_code)},
                {"message", message},
                {"holder", nullptr},
                {"remaining_ms", nullptr},
                {"holders", failure.holders},
                {"max_holders", failure.max_holders},
                {"queue_position", failure.queue_position},
                {"queue_length", failure.queue_length},
                {"votes", VotesAsJson(failure)}};
  if (!failure.holder.empty()) error["holder"] = failure.holder;
  if (failure.remaining) error["remaining_ms"] = failure.remaining->count();
  if (failure.kept_until) error["kept_until"] = JsonTimeText(*failure.kept_until);
  if (failure.may_stay_taken) error["may_stay_taken"] = true;
  return {{"error", error}};
}

Secrecy SecrecyOf(const absl::Status& status, int exit_code) {
  const bool mistake =
      !GetFailure(status) &&
      (exit_code == kExitUsage || exit_code == kExitConfig || exit_code == kExitSystem);
  return mistake ? Secrecy::kMistake : Secrecy::kMessage;
}

std::string MessageWithoutSecrets(const absl::Status& status, int exit_code) {
  return HideSecrets(std::string(status.message()), SecrecyOf(status, exit_code));
}

// Whether the summary of `failure` says all that there is to know about this vote.
bool IsInSummary(const NodeVote& vote, const Failure& failure) {
  if (vote.cause == NodeCause::kFirstWait) return core::IsFirstWait(failure);
  return failure.votes.size() == 1 && (vote.vote == Vote::kHeld || vote.vote == Vote::kAbsent);
}

std::string VotesAsText(const Failure& failure) {
  Rows rows;
  for (const NodeVote& vote : failure.votes) {
    if (IsInSummary(vote, failure)) continue;
    rows.push_back(
        {vote.node, VoteName(vote.vote), core::WithoutRemedies(vote.reason, vote.remedies)});
  }
  return Table(rows, "    ");
}

std::string VisibleLines(const std::string& text) {
  return absl::StrJoin(absl::StrSplit(text, '\n'), "\n", [](std::string* out, auto line) {
    *out += core::Visible(core::ToStd(line));
  });
}

void HideSecretsIn(Json& json) {
  if (json.is_string()) json = HideSecrets(json.get<std::string>(), Secrecy::kData);
  if (!json.is_structured()) return;
  for (Json& member : json) HideSecretsIn(member);
}

// Uses the C library's table, whatever the locale of the environment is. If the host lacks the
// locale C.UTF-8, each character counts as one column.
std::size_t WidthOfCharacter(char32_t code) {
  if (code < 0x80) return 1;
  static const locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const locale_t before = uselocale(utf8);
  const int width = wcwidth(static_cast<wchar_t>(code));
  uselocale(before);
  return width < 0 ? 1 : static_cast<std::size_t>(width);
}

}  // namespace

std::string NamesText(std::span<const std::string> names) {
  constexpr std::size_t kMostListedNames = 16;
  if (names.size() <= kMostListedNames) return core::Joined(names);
  return absl::StrCat(names.front(), " and ", names.size() - 1, " more");
}

std::string Printable(const std::string& text) {
  return core::Visible(HideSecrets(text, Secrecy::kMessage));
}

void PrintStderr(const std::string& text, net::LogTopic topic) {
  net::LogToStderr(VisibleLines(HideSecrets(text, Secrecy::kMessage)), topic);
}

void PrintStderrVerbatim(std::string text) {
  if (!text.empty()) net::WriteToStderr(std::move(text), net::LogTopic::kMessage);
}

void FinishStderr() {
  net::FlushStderrLog(kStderrPatience, kFullStderrPatience);
  const std::string rest = net::TakeStderrLog();
  if (rest.empty()) return;
  // The children of a container's process 1 end with it.
  if (getpid() == 1 || !WriteStderrInChild(rest)) net::WriteAll(STDERR_FILENO, rest);
}

std::string RemedyLines(const core::Remedies& remedies) {
  std::string lines;
  for (const std::string& remedy : remedies) {
    absl::StrAppend(&lines, "\n    ", Printable(remedy), ".");
  }
  return lines;
}

std::string WithRemedyLines(const std::string& line, const core::Remedies& remedies) {
  core::Remedies in_line = remedies;
  std::erase_if(in_line, [&](const std::string& remedy) { return !line.contains(remedy); });
  return Printable(core::WithoutRemedies(line, in_line)) + RemedyLines(in_line);
}

bool PrintVerbatim(const std::string& text) {
  net::FlushStderrLog(kStderrPatience);  // Both streams may go to the same place.
  if (std::fputs(text.c_str(), stdout) >= 0 && std::fflush(stdout) == 0) return true;
  PrintStderr(absl::StrCat("cannot write to stdout: ", ErrnoText(errno)));
  return false;
}

bool Print(const std::string& text) { return PrintVerbatim(VisibleLines(text)); }

std::string JsonLine(Json json) {
  HideSecretsIn(json);
  return json.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace) + "\n";
}

bool PrintJson(const Json& json) { return Print(JsonLine(json)); }

FittingFront FrontWithin(std::string_view text, std::size_t columns) {
  FittingFront front;
  while (front.bytes < text.size()) {
    const auto [code, bytes] = core::FirstCharacter(text.substr(front.bytes));
    const std::size_t width = front.width + WidthOfCharacter(code);
    if (width > columns) break;
    front = {.bytes = front.bytes + std::max<std::size_t>(bytes, 1), .width = width};
  }
  return front;
}

std::size_t WidthOf(std::string_view text) { return FrontWithin(text, std::string::npos).width; }

std::string GrowingTable::Add(const Rows& rows, const std::string& indent) {
  for (const auto& row : rows) {
    widths_.resize(std::max(widths_.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) {
      widths_[i] = std::max(widths_[i], std::min(WidthOf(row[i]), widest_));
    }
  }
  std::string text;
  for (const auto& row : rows) {
    text += indent;
    for (std::size_t i = 0; i < row.size(); ++i) {
      text += row[i];
      text.append(widths_[i] - std::min(WidthOf(row[i]), widths_[i]) + 2, ' ');
    }
    text.erase(text.find_last_not_of(' ') + 1);
    text += '\n';
  }
  return text;
}

std::string Table(Rows rows, const std::string& indent) {
  for (auto& row : rows) {
    for (std::string& cell : row) cell = Printable(cell);
  }
  return GrowingTable(std::string::npos).Add(rows, indent);
}

NodeVote VoteOf(const NodeStatus& node) {
  return {.node = node.node,
          .vote = node.vote,
          .reason = node.reason,
          .cause = node.cause,
          .remedies = node.remedies};
}

std::string NodeTable(Rows rows, const std::string& notes) {
  const bool seats =
      std::ranges::any_of(rows, [](const auto& row) { return row[0].starts_with('{'); });
  for (std::vector<std::string>& row : rows) {
    if (!seats) row.erase(row.begin() + 1);
    if (seats && row[1].empty()) row[1] = "-";
  }
  const bool is_one_server = !seats && rows.size() == 2;
  if (is_one_server) rows[0][0] = "SERVER";
  return absl::StrCat(absl::StripSuffix(Table(rows, "  "), "\n"), notes, "\n");
}

std::string ReasonInTable(const NodeVote& node) {
  if (node.cause == NodeCause::kFirstWait) return kLooksNew;
  return Printable(core::WithoutRemedies(node.reason, node.remedies));
}

std::string NotesBelowNodes(const std::vector<NodeVote>& nodes) {
  const std::string first_wait = core::ExplainFirstWait(nodes).problem;
  const std::string remedies = RemedyLines(core::RemediesOf(nodes));
  if (first_wait.empty()) return remedies;
  return absl::StrCat("\n  ", Printable(first_wait), remedies);
}

std::vector<std::string> MissingLines(const std::vector<NodeVote>& missing, bool tells_silent) {
  std::vector<std::string> lines;
  const std::string wait = core::ExplainFirstWait(missing).problem;
  if (!wait.empty()) lines.push_back(Printable(wait));
  for (const NodeVote& node : missing) {
    if (node.cause == NodeCause::kFirstWait) continue;
    const bool answers = node.vote == Vote::kQuarantined || node.vote == Vote::kRefused;
    lines.push_back(absl::StrCat(
        node.node,
        answers || !tells_silent ? " grants no locks: " : " is left out: ", ReasonInTable(node)));
  }
  return lines;
}

std::string Brief(const absl::Status& status) {
  const auto failure = GetFailure(status);
  if (!failure || failure->summary.empty()) return Printable(std::string(status.message()));
  std::string summary = Printable(failure->summary);
  if (failure->remaining) {
    absl::StrAppend(&summary, ", ", core::FormatDuration(*failure->remaining), " left");
  }
  if (failure->kept_until) summary += ", kept until " + LocalTimeText(*failure->kept_until);
  summary += core::QueuePositionText(*failure);
  return failure->may_stay_taken ? summary + core::kMayStayTakenText : summary;
}

absl::Status About(const std::string& name, const absl::Status& status) {
  if (!GetFailure(status)) return status;  // The message names the thing that is wrong.
  const core::Remedies remedies = core::RemediesOf(status);
  const std::string problem = core::WithoutRemedies(Brief(status), remedies);
  const core::Explanation explanation = {absl::StrCat(Printable(name), ": ", problem), remedies};
  return core::Reworded(status, status.code(), explanation.line());
}

void PrintErrorsOfNodes(const absl::Status& status) {
  const auto failure = GetFailure(status);
  if (!failure) return;
  for (const NodeVote& node : failure->votes) {
    if (node.vote != Vote::kError && node.vote != Vote::kDenied) continue;
    PrintStderr(absl::StrCat(node.node, ": ", node.reason));
  }
}

Json ErrorAsJson(const absl::Status& status) {
  const int exit_code = ExitCodeOf(status);
  return ErrorObject(status, MessageWithoutSecrets(status, exit_code), exit_code);
}

int ReportError(const absl::Status& status, int exit_code, bool json) {
  if (json) {
    PrintJson(ErrorObject(status, MessageWithoutSecrets(status, exit_code), exit_code));
    return exit_code;
  }
  const Secrecy secrecy = SecrecyOf(status, exit_code);
  const core::Remedies remedies = core::RemediesOf(status);
  const std::string problem = core::WithoutRemedies(std::string(status.message()), remedies);
  PrintStderr(Printable(HideSecrets(problem, secrecy)));
  std::string details = VotesAsText(GetFailure(status).value_or(Failure()));
  for (const std::string& remedy : remedies) {
    absl::StrAppend(&details, "    ", Printable(HideSecrets(remedy, secrecy)), ".\n");
  }
  PrintStderrVerbatim(std::move(details));
  return exit_code;
}

int ReportError(const absl::Status& status, bool json) {
  return ReportError(status, ExitCodeOf(status), json);
}

int ReportFileErrors(const std::map<std::string, absl::Status>& errors, int exit_code, bool json) {
  Json files = Json::array();
  for (const auto& [path, error] : errors) {
    const std::string message = HideSecrets(std::string(error.message()), Secrecy::kMistake);
    files.push_back({{"file", path}, {"message", message}});
    if (!json) PrintStderr(Printable(message));
  }
  if (!json) return exit_code;
  Json report = ErrorObject(errors.begin()->second, files.front()["message"], exit_code);
  report["error"]["files"] = std::move(files);
  PrintJson(report);
  return exit_code;
}

std::string KeyLeftBehindText(std::string_view node) {
  return absl::StrCat(
      std::string(node),
      " has not confirmed the release, and may have a key for the rest of the kept "
      "time. When it is back, break the lock if it is free, or release the lock again");
}

}  // namespace holdfast::cli
