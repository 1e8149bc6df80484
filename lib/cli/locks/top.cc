// `holdfast top`: the oldest locks, drawn anew each second.
#include <signal.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "asio/error_code.hpp"
#include "asio/posix/descriptor_base.hpp"
#include "asio/posix/stream_descriptor.hpp"
#include "asio/steady_timer.hpp"
#include "cli/app.h"
#include "cli/exit_codes.h"
#include "cli/locks/key_nodes.h"
#include "cli/locks/listed_lock.h"
#include "cli/locks/listing.h"
#include "cli/locks/screen.h"
#include "cli/locks/survey.h"
#include "cli/locks/top_view.h"
#include "cli/report.h"
#include "cli/signals.h"

namespace holdfast::cli {
namespace {

struct TopCommand {
  CommonOptions common;
  std::string pattern = "*";
  bool once = false;
};

// The live screen.
class TopScreen {
 public:
  TopScreen(KeyNodes& nodes, const std::string& pattern)
      : nodes_(nodes), pattern_(pattern), signals_(nodes.io()), keys_(nodes.io()) {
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
      nodes_.Refresh();
      OldestLocks oldest;
      const bool complete =
          SurveyLocks(nodes_, pattern_, [&](const std::vector<ListedLock>& locks) {
            oldest.Add(locks);
            return !ended_;
          });
      if (!complete || ended_) return kExitOk;
      oldest.Sort();
      oldest_ = std::move(oldest);
      if (!Draw()) return kExitSystem;
      Pause(PauseAfter(start, std::chrono::seconds(1)));
      if (ended_) return kExitOk;
    }
  }

 private:
  bool Draw() { return screen_.Draw(TopLines(nodes_, oldest_, Screen::Height())); }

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
    struct sigaction usual {};
    struct sigaction ours {};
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
    asio::steady_timer timer(nodes_.io(), time);
    const auto over = std::make_shared<bool>(false);
    timer.async_wait([over](const asio::error_code&) { *over = true; });
    nodes_.RunUntil([&] { return *over || ended_; });
  }

  KeyNodes& nodes_;
  const std::string& pattern_;
  Signals signals_;
  asio::posix::stream_descriptor keys_;
  bool ended_ = false;
  OldestLocks oldest_;
  Screen screen_;
};

int TopOnce(KeyNodes& nodes, const TopCommand& command) {
  OldestLocks oldest;
  SurveyLocks(nodes, command.pattern, [&](const std::vector<ListedLock>& locks) {
    oldest.Add(locks);
    return true;
  });
  oldest.Sort();
  constexpr std::size_t kNoBound = std::numeric_limits<std::size_t>::max();
  const bool printed = command.common.json
                           ? PrintJson(TopAsJson(nodes, oldest))
                           : Print(absl::StrJoin(TopLines(nodes, oldest, kNoBound), "\n") + "\n");
  if (!printed) return kExitSystem;
  const absl::Status quorum = CheckQuorum(nodes);
  return quorum.ok() ? kExitOk : ReportError(quorum, false);
}

int Top(const TopCommand& command) {
  const bool once = command.once || command.common.json;
  if (!once && isatty(STDOUT_FILENO) == 0) {
    return ReportError(
        absl::InvalidArgumentError("there is no terminal to draw on: use --once, or holdfast list"),
        false);
  }
  auto nodes = KeyNodes::Open(command.common);
  if (!nodes.ok()) return ReportError(nodes.status(), command.common.json);
  return once ? TopOnce(*nodes, command) : TopScreen(*nodes, command.pattern).Run();
}

}  // namespace

Command AddTop(CLI::App& app) {
  CLI::App* const sub = app.add_subcommand("top", "Show the oldest locks, anew each second");
  const auto command = std::make_shared<TopCommand>();
  AddPattern(*sub, command->pattern);
  sub->add_flag("--once", command->once, "Print them once and end, as with --json");
  AddCommonOptions(*sub, command->common);
  sub->footer(
      "Shows which nodes vote, and the locks that fit on the screen. Type q to end it. To follow "
      "some of the locks:\n"
      "  holdfast top 'order:*'");
  return {sub, [command] { return Top(*command); }};
}

}  // namespace holdfast::cli
