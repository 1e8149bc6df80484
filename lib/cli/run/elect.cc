// `holdfast elect`: a command that runs on one of several hosts for as long as that host leads.
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "cli/app.h"
#include "cli/arguments.h"
#include "cli/run/under_lock.h"
#include "cli/usage.h"

namespace holdfast::cli {
namespace {

// Others take over within this time after the lock is free.
constexpr std::chrono::milliseconds kStandByPause{50};

}  // namespace

Command AddElect(CLI::App& app, const std::vector<std::string>& behind_mark) {
  CLI::App* const sub = app.add_subcommand("elect",
                                           "Run a command on the host that is elected leader\n"
                                           "holdfast elect [OPTIONS] NAME -- CMD ARGS...");
  const auto run = std::make_shared<RunCommand>();
  run->command = behind_mark;
  run->retry_delay = kStandByPause;
  run->gives_way = false;
  run->is_leader = true;
  sub->add_option("NAME", run->names, "Name of the lock that the leader holds")->expected(0, 1);
  AddDuration(*sub, "--ttl", run->wait.ttl,
              "TTL of the lock. If the leader dies, another host takes over within this time "
              "(default: 10s)");
  AddLossOptions(*sub, *run);
  sub->add_flag("--verbose", run->wait.verbose, "Report what happens to the lock and to the nodes");
  AddCommonOptions(*sub, run->common);
  run->common.takes_locks = true;
  sub->allow_extras();
  sub->footer(
      "Start elect on every host. If the leader loses the lock, it stops the command and waits to "
      "become the leader again. If the command exits on its own, elect exits with the same status. "
      "HOLDFAST_FENCE identifies the leader's term.\n"
      "Variables for the command: holdfast help environment\n"
      "Example:\n"
      "  holdfast elect scheduler -- ./scheduler --foreground");
  return {sub, [run, sub] {
            const Arguments unexpected = sub->remaining();
            if (!unexpected.empty()) run->unexpected = UnexpectedText(unexpected[0], *sub);
            return RunUnderLock(*run, "elect");
          }};
}

}  // namespace holdfast::cli
