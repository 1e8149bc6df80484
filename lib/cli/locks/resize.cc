// `holdfast resize`: changes the number of permits of a name.
#include <memory>
#include <string>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "cli/common/app.h"
#include "cli/common/connect.h"
#include "cli/common/exit_codes.h"
#include "cli/common/failover_pause.h"
#include "cli/common/report.h"
#include "holdfast/errors.h"
#include "holdfast/sync/client.h"

namespace holdfast::cli {
namespace {

struct ResizeCommand {
  CommonOptions common;
  std::string name;
  int max_holders = 0;
};

LockVerdict PermitsOf(const BlockingClient& client, const std::string& name) {
  const auto inspection = client.Inspect(name);
  return inspection.ok() && inspection->verdict.max_holders > 0 ? inspection->verdict
                                                                : LockVerdict();
}

CommandResult Resize(const ResizeCommand& command) {
  const bool json = command.common.json;
  const int permits = command.max_holders;
  ASSIGN_OR_RETURN(const auto client, OpenBlockingClient(command.common));
  AwaitFailoverPause(client);
  const int before = PermitsOf(client, command.name).max_holders;
  const absl::Status status = client.Resize(command.name, permits);
  if (!status.ok()) {
    const int code = ReportError(About(command.name, status), json);
    if (!json && (IsNoQuorum(status) || IsUndecided(status))) {
      PrintStderr(
          "the new number may have been stored: repeat this command when locks can be taken");
    }
    return code;
  }
  const int in_use = PermitsOf(client, command.name).holders;
  if (json) {
    return PrintJson({{"name", command.name}, {"max_holders", permits}, {"holders", in_use}})
               ? kExitOk
               : kExitSystem;
  }
  PrintStderr(absl::StrCat(Printable(command.name), " has ", permits,
                           permits == 1 ? " permit" : " permits", " now (",
                           before > 0 ? absl::StrCat(before) : "none known",
                           " before); all callers need --max-holders ", permits));
  if (in_use > permits) {
    PrintStderr(absl::StrCat(in_use, " holders keep their permits; new callers wait until ",
                             in_use - permits + 1, " of them are done"));
  }
  return kExitOk;
}

}  // namespace

Command AddResize(CLI::App& app) {
  CLI::App* const sub = app.add_subcommand("resize", "Change the number of permits of a semaphore");
  const auto command = std::make_shared<ResizeCommand>();
  sub->add_option("NAME", command->name, "Name of the lock")->required();
  AddPermits(*sub, "N", command->max_holders, "The new number of permits")->required();
  AddCommonOptions(*sub, command->common);
  sub->footer(
      "Current holders keep their permits. Callers that pass a different --max-holders exit with "
      "78, even if they are already waiting, so update their command lines too.\n"
      "Example:\n"
      "  holdfast resize encoder 8\n"
      "  holdfast run --max-holders 8 encoder -- ./encode.sh");
  return {sub, [command] { return Resize(*command); }};
}

}  // namespace holdfast::cli
