// The output of the program, for people and as JSON.
#ifndef HOLDFAST_CLI_COMMON_REPORT_H_
#define HOLDFAST_CLI_COMMON_REPORT_H_

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/remedies.h"
#include "holdfast/errors.h"
#include "holdfast/nodes.h"
#include "net/stderr_log.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// Returns `text` without passwords, and with \xNN for invisible characters and invalid UTF-8. Names
// and holders come from other users, and must not control the terminal or hide text.
std::string Printable(const std::string& text);

// Returns the names of one lock for a message: "a, b", or "a and 255 more". It is not Printable
// yet.
std::string NamesText(std::span<const std::string> names);

// Prints "holdfast: text" on stderr, each line as Printable() returns it. Like all output on
// stderr, it goes through the queue of net/stderr_log.h, so a full pipe or a stopped terminal
// delays nothing.
void PrintStderr(const std::string& text, net::LogTopic topic = net::LogTopic::kMessage);
void PrintStderrVerbatim(std::string text);

// Must be called before the process ends, executes another program or gives up its stderr. If
// stderr is full, a child process stays behind to write the last lines.
void FinishStderr();

// Returns an indented line for each remedy. Each begins with a line end, and none ends with one.
std::string RemedyLines(const core::Remedies& remedies);

// Returns `line` as Printable() does, with each of its `remedies` moved to an indented line.
std::string WithRemedyLines(const std::string& line, const core::Remedies& remedies);

// Returns one line of ASCII. Invalid UTF-8 is replaced, and other characters are written as \uNNNN.
std::string JsonLine(nlohmann::ordered_json json);

// Print on stdout at once. If that fails, they say so on stderr and return false. Only
// PrintVerbatim() lets invisible characters other than the newline pass.
bool Print(const std::string& text);
bool PrintJson(const nlohmann::ordered_json& json);
bool PrintVerbatim(const std::string& text);

struct FittingFront {
  std::size_t bytes = 0;
  std::size_t width = 0;
};

// Returns the longest front of a printable text that fits into `columns` of a terminal.
FittingFront FrontWithin(std::string_view text, std::size_t columns);

// Returns how many columns of a terminal a printable text takes.
std::size_t WidthOf(std::string_view text);

using Rows = std::vector<std::vector<std::string>>;

// A table whose rows may come a few at a time. Its columns only become wider, up to `widest`, which
// keeps one long name from moving all others.
class GrowingTable {
 public:
  explicit GrowingTable(std::size_t widest = 40) : widest_(widest) {}

  // Returns the lines of these rows, whose cells must be printable.
  std::string Add(const Rows& rows, const std::string& indent = "");

 private:
  std::size_t widest_;
  std::vector<std::size_t> widths_;
};

// Returns the rows with Printable() cells in padded columns. Each line begins with `indent`.
std::string Table(Rows rows, const std::string& indent);

// Returns the vote that the node would cast, with its reason.
NodeVote VoteOf(const NodeStatus& node);

// Returns a table of nodes, followed by `notes`. The first row is the heading. The second column
// has the servers, and is only shown if a node is a seat of a cluster, which may move from one
// server to another.
std::string NodeTable(Rows rows, const std::string& notes);

// Returns the node's reason without its remedies, for a table that NotesBelowNodes() follows.
std::string ReasonInTable(const NodeVote& node);

// Returns the lines that follow a table of `nodes`: why they wait if they look new, and each of
// their remedies once. Each line begins with a line end.
std::string NotesBelowNodes(const std::vector<NodeVote>& nodes);

// The last line of a message about a wait without a limit.
inline constexpr char kHowToLimitWait[] = "\n    To limit the wait, use -w TIME.";

// The note of a node in a table, if another line explains the first wait.
inline constexpr char kLooksNew[] = "it is empty";

// Returns a line for each node that does not vote, but only one for all that look new. If
// `tells_silent`, nodes that do not answer are called "left out". The lines lack the remedies.
std::vector<std::string> MissingLines(const std::vector<NodeVote>& missing,
                                      bool tells_silent = false);

// Returns why an operation failed in a few words, without the name of the lock and the votes.
std::string Brief(const absl::Status& status);

// Returns an error such as "order:42: held by host:12, 8.2 s left" for the lock `name`.
absl::Status About(const std::string& name, const absl::Status& status);

// Prints what the nodes have answered, if `status` is due to their error replies.
void PrintErrorsOfNodes(const absl::Status& status);

// Prints an error, each node's vote and the remedies on stderr, or one JSON object on stdout.
// Returns the exit code, which is that of `status` by default.
int ReportError(const absl::Status& status, int exit_code, bool json);
int ReportError(const absl::Status& status, bool json);

// Returns the object that ReportError() prints, for a command that adds keys to it.
nlohmann::ordered_json ErrorAsJson(const absl::Status& status);

// As ReportError(), for the errors of one or more files, by path. In JSON, the first is the error,
// and its key `files` lists all.
int ReportFileErrors(const std::map<std::string, absl::Status>& errors, int exit_code, bool json);

// Says that `node` has missed the release of a kept lock, and what to do.
std::string KeyLeftBehindText(std::string_view node);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_REPORT_H_
