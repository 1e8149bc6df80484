// `holdfast top`: the oldest locks, drawn again each second.
#include <signal.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "asio/error_code.hpp"
#include "asio/io_context.hpp"
#include "asio/posix/descriptor_base.hpp"
#include "asio/posix/stream_descriptor.hpp"
#include "base/remedies.h"
#include "base/status.h"
#include "base/time.h"
#include "cli/common/admin_client.h"
#include "cli/common/app.h"
#include "cli/common/exit_codes.h"
#include "cli/common/lock_text.h"
#include "cli/common/report.h"
#include "cli/common/signals.h"
#include "lock/core/failure.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

// Uses the terminal's second page, so that the first one is as before when this object ends. Typed
// characters do not show.
class Screen {
 public:
  Screen() { Enter(); }
  Screen(const Screen&) = delete;
  Screen& operator=(const Screen&) = delete;
  ~Screen() { Leave(); }

  // The program calls these around a time in which the terminal belongs to others.
  void Enter();
  void Leave();

  // Replaces what is on the screen. Lines that are too long are cut.
  static bool Draw(const std::vector<std::string>& lines);

 private:
  termios before_{};
  bool entered_ = false;
  bool has_input_ = false;  // Whether `before_` is set.
};

// The second page, no cursor, no wrapping of lines; and all of that back.
constexpr char kEnter[] = "\x1b[?1049h\x1b[?25l\x1b[?7l";
constexpr char kLeave[] = "\x1b[?7h\x1b[?25h\x1b[?1049l";

constexpr char kHome[] = "\x1b[H";
constexpr char kClearLine[] = "\x1b[K";
constexpr char kClearBelow[] = "\x1b[J";

winsize SizeOfTerminal() {
  winsize size{};
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row == 0 || size.ws_col == 0) {
    size.ws_row = 24;
    size.ws_col = 80;
  }
  return size;
}

// The terminal may be gone. Then there is nothing to restore.
void Send(const char* text) {
  std::fputs(text, stdout);
  std::fflush(stdout);
}

// Fits a line of UTF-8 into `columns`, and marks a cut with "...". The last column stays empty,
// because kClearLine would erase its character.
std::string CutLine(const std::string& line, std::size_t columns) {
  if (WidthOf(line) < columns) return line;
  constexpr std::size_t kReserved = 4;
  return line.substr(0, FrontWithin(line, columns - std::min(columns, kReserved)).bytes) + "...";
}

void Screen::Enter() {
  if (entered_) return;
  entered_ = true;
  has_input_ = tcgetattr(STDIN_FILENO, &before_) == 0;
  if (has_input_) {
    termios silent = before_;
    silent.c_lflag &= ~static_cast<tcflag_t>(ECHO | ICANON);
    tcsetattr(STDIN_FILENO, TCSANOW, &silent);
  }
  Send(kEnter);
}

void Screen::Leave() {
  if (!entered_) return;
  entered_ = false;
  Send(kLeave);
  if (has_input_) tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_);  // Drops what was typed.
}

bool Screen::Draw(const std::vector<std::string>& lines) {
  const winsize size = SizeOfTerminal();
  std::string text = kHome;
  const std::size_t count = std::min<std::size_t>(lines.size(), size.ws_row);
  for (std::size_t i = 0; i < count; ++i) {
    absl::StrAppend(&text, i == 0 ? "" : "\r\n", CutLine(Printable(lines[i]), size.ws_col),
                    kClearLine);
  }
  return PrintVerbatim(text + kClearBelow);
}

// The oldest locks or those with the most waiters, and how many locks there are.
class RankedLocks {
 public:
  explicit RankedLocks(bool by_waiting = false) : by_waiting_(by_waiting) {}

  void Add(const std::vector<LockVerdict>& locks);

  // Must be called after the last lock was added. Locks of which nobody knows the age come last.
  void Sort();

  const std::vector<LockVerdict>& locks() const { return locks_; }
  std::size_t held() const { return held_; }
  std::size_t others() const { return others_; }

 private:
  bool by_waiting_;
  std::vector<LockVerdict> locks_;
  std::size_t held_ = 0;
  std::size_t others_ = 0;
};

using Json = nlohmann::ordered_json;

constexpr std::ptrdiff_t kMostRanked = 1'000;  // More than fit on a screen.

// Returns how many locks there are, which nodes vote, and why the others do not.
std::vector<std::string> HeadLines(const AdminClient& admin, const RankedLocks& ranked) {
  std::vector<std::string> lines = {absl::StrCat(
      ranked.held(), ranked.held() == 1 ? " lock is held" : " locks are held",
      ranked.others() == 0 ? ""
                           : absl::StrCat("; ", ranked.others(),
                                          ranked.others() == 1 ? " other name has keys"
                                                               : " other names have keys"))};
  std::vector<NodeVote> missing;
  const std::vector<NodeStatus> nodes = admin.Nodes();
  std::vector<std::string> voters;  // Of one group.
  int seen = 0;
  for (const NodeStatus& node : nodes) {
    if (node.ready) voters.push_back(node.node);
    if (!node.ready) missing.push_back(VoteOf(node));
    if (nodes.size() == 1 && node.ready) lines.push_back(node.node + " grants locks");
    if (nodes.size() == 1) continue;
    ++seen;
    const bool ends_group = seen % admin.group_size() == 0;
    if (!ends_group) continue;
    lines.push_back(absl::StrCat(voters.size(), " of ", admin.group_size(),
                                 " nodes vote (quorum: ", admin.quorum(),
                                 voters.empty() ? ")" : "): ", absl::StrJoin(voters, ", ")));
    voters.clear();
  }
  for (const std::string& line : MissingLines(missing)) lines.push_back(line);
  for (const std::string& remedy : core::RemediesOf(missing)) {
    lines.push_back("    " + Printable(remedy) + ".");
  }
  return lines;
}

std::string AgeText(const LockVerdict& lock) {
  if (!lock.since) return "-";
  const auto age = std::chrono::system_clock::now() - *lock.since;
  return core::FormatDuration(
      std::max(std::chrono::floor<std::chrono::milliseconds>(age), std::chrono::milliseconds(0)));
}

void RankedLocks::Add(const std::vector<LockVerdict>& locks) {
  for (const LockVerdict& lock : locks) {
    ++(lock.state == LockVerdict::State::kHeld ? held_ : others_);
  }
  locks_.append_range(locks);
  if (locks_.size() > 4 * kMostRanked) Sort();
}

void RankedLocks::Sort() {
  const auto key = [this](const LockVerdict& lock) {
    return std::tuple(by_waiting_ ? -lock.queue_length : 0, !lock.since.has_value(), lock.since,
                      std::string_view(lock.name));
  };
  std::ranges::sort(locks_,
                    [&](const LockVerdict& a, const LockVerdict& b) { return key(a) < key(b); });
  if (locks_.size() > kMostRanked) locks_.erase(locks_.begin() + kMostRanked, locks_.end());
}

// Returns the head and a table of locks, in at most `height` lines.
std::vector<std::string> TopLines(const AdminClient& admin, const RankedLocks& ranked,
                                  std::size_t height, std::size_t width) {
  std::vector<std::string> lines = HeadLines(admin, ranked);
  lines.emplace_back();
  const std::size_t used = lines.size() + 2;  // With the headings and the number of further locks.
  const std::size_t room = height > used ? height - used : 0;
  const std::size_t count = std::min(ranked.locks().size(), room);
  Rows rows = {LockHeadings()};
  rows[0][2] = "AGE";
  for (std::size_t i = 0; i < count; ++i) {
    rows.push_back(LockRow(ranked.locks()[i]));
    rows.back()[2] = AgeText(ranked.locks()[i]);
  }
  // Name and holder share what the numbers leave. A narrow screen cuts FENCE before WAITING.
  const std::size_t widest = (std::max<std::size_t>(width, 64) - 32) / 2;
  for (auto& row : rows) {
    for (const int column : {0, 1}) row[column] = CutLine(Printable(row[column]), widest);
    std::swap(row[4], row[5]);
  }
  for (const auto line : absl::StrSplit(Table(rows, ""), '\n', absl::SkipEmpty())) {
    lines.emplace_back(line);
  }
  const std::size_t more = ranked.held() + ranked.others() - count;
  if (more > 0) lines.push_back(absl::StrCat("... and ", more, " more"));
  return lines;
}

nlohmann::ordered_json TopAsJson(const AdminClient& admin, const RankedLocks& ranked) {
  Json voters = Json::array();
  for (const NodeStatus& node : admin.Nodes()) {
    voters.push_back({{"node", node.node}, {"votes", node.ready}, {"reason", node.reason}});
  }
  Json locks = Json::array();
  for (const LockVerdict& lock : ranked.locks()) locks.push_back(LockAsJson(lock));
  return {{"held", ranked.held()},
          {"others", ranked.others()},
          {"quorum", admin.quorum()},
          {"nodes", std::move(voters)},
          {"locks", std::move(locks)}};
}

struct TopCommand {
  CommonOptions common;
  std::string pattern = "*";
  bool once = false;
  std::string sort = "age";

  bool by_waiting() const { return sort == "waiting"; }
};

// The live screen.
class TopScreen {
 public:
  TopScreen(const AdminClient& admin, const TopCommand& command)
      : admin_(admin), command_(command), signals_(io_), keys_(io_) {
    signals_.Catch({SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP, SIGCONT, SIGWINCH});
    signals_.OnSignal([this](int signal) { OnSignal(signal); });
    if (isatty(STDIN_FILENO) == 0) return;
    keys_.assign(dup(STDIN_FILENO));
    AwaitKey();
  }

  // Returns the exit code, after `q` was typed.
  int Run() {
    while (true) {
      const auto start = std::chrono::steady_clock::now();
      RankedLocks ranked(command_.by_waiting());
      // If too few nodes answer, the head of the screen says so.
      SurveyLocks(admin_.client, command_.pattern, [&](const std::vector<LockVerdict>& locks) {
        ranked.Add(locks);
        io_.poll();
        return !ended_;
      }).IgnoreError();
      if (ended_) return kExitOk;
      ranked.Sort();
      ranked_ = std::move(ranked);
      if (!Draw()) return kExitSystem;
      Pause(PauseAfter(start, std::chrono::seconds(1)));
      if (ended_) return kExitOk;
    }
  }

 private:
  bool Draw() {
    const winsize size = SizeOfTerminal();
    return screen_.Draw(TopLines(admin_, ranked_, size.ws_row, size.ws_col));
  }

  void OnSignal(int signal) {
    if (signal == SIGWINCH) {
      Draw();
      return;
    }
    // Another program may have changed the terminal while this program was stopped.
    screen_.Leave();
    if (signal != SIGCONT) ActAsUsual(signal);
    screen_.Enter();
    Draw();
  }

  // Stops or ends the program. Returns when it goes on.
  static void ActAsUsual(int signal) {
    struct sigaction usual{};
    struct sigaction ours{};
    usual.sa_handler = SIG_DFL;
    sigaction(signal, &usual, &ours);
    raise(signal);
    sigaction(signal, &ours, nullptr);
  }

  // Asio only waits for the key, because a read through Asio would leave the terminal in
  // non-blocking mode.
  void AwaitKey() {
    keys_.async_wait(asio::posix::descriptor_base::wait_read,
                     [this](const asio::error_code& error) {
                       char key = 0;
                       if (error || read(STDIN_FILENO, &key, 1) <= 0) return;
                       if (key == 'q') ended_ = true;
                       AwaitKey();
                     });
  }

  void Pause(std::chrono::milliseconds time) {
    const auto end = std::chrono::steady_clock::now() + time;
    while (!ended_ && io_.run_one_until(end) > 0) {
    }
  }

  const AdminClient& admin_;
  const TopCommand& command_;
  asio::io_context io_;  // For signals and keys.
  Signals signals_;
  asio::posix::stream_descriptor keys_;
  bool ended_ = false;
  RankedLocks ranked_;
  Screen screen_;
};

int TopOnce(const AdminClient& admin, const TopCommand& command) {
  RankedLocks ranked(command.by_waiting());
  const auto last =
      SurveyLocks(admin.client, command.pattern, [&](const std::vector<LockVerdict>& locks) {
        ranked.Add(locks);
        return true;
      });
  ranked.Sort();
  constexpr std::size_t kNoBound = std::numeric_limits<std::size_t>::max();
  const bool printed =
      command.common.json
          ? PrintJson(TopAsJson(admin, ranked))
          : Print(absl::StrJoin(TopLines(admin, ranked, kNoBound, kNoBound), "\n") + "\n");
  if (!printed) return kExitSystem;
  return last.ok() ? kExitOk : ReportError(WithoutNodes(last.status()), false);
}

CommandResult Top(const TopCommand& command) {
  const bool once = command.once || command.common.json;
  if (!once && isatty(STDOUT_FILENO) == 0) {
    return ReportError(core::InvalidArgument("top needs a terminal",
                                             {"Use `holdfast top --once` or `holdfast list`"}),
                       false);
  }
  ASSIGN_OR_RETURN(const auto admin, AdminClient::Open(command.common, AdminClient::Access::kRead));
  return once ? TopOnce(admin, command) : TopScreen(admin, command).Run();
}

}  // namespace

Command AddTop(CLI::App& app) {
  CLI::App* const sub = app.add_subcommand("top", "Show the oldest locks, refreshed every second");
  const auto command = std::make_shared<TopCommand>();
  AddPattern(*sub, command->pattern);
  sub->add_flag("--once", command->once, "Print the screen once and exit (implied by --json)");
  sub->add_option("--sort", command->sort,
                  "Sort by age (default), or by waiting: the longest queue first")
      ->type_name("COLUMN")
      ->check(
          [](const std::string& text) {
            return text == "age" || text == "waiting" ? "" : "must be age or waiting";
          },
          "", "");
  AddCommonOptions(*sub, command->common);
  sub->footer(
      "Shows the voting nodes, and as many locks as fit on the screen. Press q to quit.\n"
      "Example:\n"
      "  holdfast top 'order:*'");
  return {sub, [command] { return Top(*command); }};
}

}  // namespace holdfast::cli
