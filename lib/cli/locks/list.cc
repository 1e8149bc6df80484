// `holdfast list`: shows all locks.
#include <algorithm>
#include <memory>
#include <ranges>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "base/text.h"
#include "cli/common/admin_client.h"
#include "cli/common/app.h"
#include "cli/common/exit_codes.h"
#include "cli/common/lock_text.h"
#include "cli/common/report.h"

namespace holdfast::cli {
namespace {

struct ListCommand {
  CommonOptions common;
  std::string pattern = "*";
  bool only_names = false;
};

// Prints many locks as they come. Up to a thousand are sorted.
class ListPrinter {
 public:
  explicit ListPrinter(const ListCommand& command) : command_(command) {}

  bool Add(std::vector<LockVerdict> locks) {
    waiting_.append_range(std::views::as_rvalue(locks));
    return waiting_.size() <= 1'000 || PrintWaiting();
  }

  bool Finish() {
    if (waiting_.empty()) return true;
    if (!any_) {
      std::ranges::sort(waiting_,
                        [](const LockVerdict& a, const LockVerdict& b) { return a.name < b.name; });
    }
    return PrintWaiting();
  }

  bool any() const { return any_; }

 private:
  bool PrintWaiting() {
    std::string text;
    if (command_.common.json) {
      text = Lines();
    } else if (command_.only_names) {
      text = NameLines();
    } else {
      text = Rows();
    }
    any_ = true;
    waiting_.clear();
    return Print(text);
  }

  std::string Lines() const {
    std::string text;
    for (const LockVerdict& lock : waiting_) text += JsonLine(LockAsJson(lock));
    return text;
  }

  // Each backslash begins an escape, so that the exact bytes of the name can be read back.
  std::string NameLines() const {
    std::string text;
    for (const LockVerdict& lock : waiting_) {
      text += core::Visible(absl::StrReplaceAll(lock.name, {{"\\", "\\x5c"}})) + "\n";
    }
    return text;
  }

  std::string Rows() {
    std::vector<std::vector<std::string>> rows;
    if (!any_) rows.push_back(LockHeadings());
    for (const LockVerdict& lock : waiting_) rows.push_back(LockRow(lock));
    return table_.Add(rows);
  }

  const ListCommand& command_;
  bool any_ = false;  // Whether something was printed.
  std::vector<LockVerdict> waiting_;
  GrowingTable table_;
};

std::string NoLocksText(const std::string& pattern) {
  return pattern == "*" ? "no locks" : "no lock has a name like " + Printable(pattern);
}

CommandResult List(const ListCommand& command) {
  const bool json = command.common.json;
  ASSIGN_OR_RETURN(const auto admin, AdminClient::Open(command.common, AdminClient::Access::kRead));
  ListPrinter printer(command);
  const auto last = SurveyLocks(admin.client, command.pattern, [&](std::vector<LockVerdict> locks) {
    return printer.Add(std::move(locks));
  });
  if ((last.ok() && !last->done) || !printer.Finish()) return kExitSystem;
  if (!last.ok()) return ReportMissing(last.status());
  WarnAboutMissing(last->missing);
  if (printer.any()) return kExitOk;
  if (!json && !command.only_names) PrintStderr(NoLocksText(command.pattern));
  const std::vector<std::string> others = OtherKeyPrefixes(admin.client);
  if (!others.empty()) PrintStderr(PrefixNote(admin.options.key_prefix, others));
  return kExitOk;
}

}  // namespace

Command AddList(CLI::App& app) {
  CLI::App* const sub = app.add_subcommand("list", "List all locks, or those that match a pattern");
  const auto command = std::make_shared<ListCommand>();
  AddPattern(*sub, command->pattern);
  CLI::Option* const names = sub->add_flag(
      "--names", command->only_names,
      "Print only the names, one per line. Backslashes, invisible characters and invalid "
      "UTF-8 are written as \\xNN");
  AddCommonOptions(*sub, command->common);
  names->excludes("--json");
  sub->footer(
      "Shows who holds each lock, since when, and when it expires. A lock without a holder is "
      "listed if a node still has a key for it, and the column NOTE gives the reason. With --json, "
      "prints one object per line.\n"
      "Example:\n"
      "  holdfast list 'order:*'");
  return {sub, [command] { return List(*command); }};
}

}  // namespace holdfast::cli
