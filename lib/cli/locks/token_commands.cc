// `holdfast extend` and `holdfast release`, for a lock that is known by its token.
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/time.h"
#include "cli/common/app.h"
#include "cli/common/connect.h"
#include "cli/common/exit_codes.h"
#include "cli/common/report.h"
#include "cli/locks/keeper.h"
#include "holdfast/blocking.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

struct TokenCommand {
  CommonOptions common;
  std::vector<std::string> names_and_token;
  milliseconds ttl = AcquireOptions().ttl;
};

Names NamesOf(const TokenCommand& command) {
  const auto& words = command.names_and_token;
  return std::vector<std::string>(words.begin(), words.end() - 1);
}

int PrintExtended(const BlockingLock& lock, const TokenCommand& command) {
  const auto valid = std::chrono::floor<milliseconds>(lock.valid_for());
  if (command.common.json) {
    return PrintJson({{"names", lock.names()},
                      {"ttl_ms", command.ttl.count()},
                      {"valid_ms", valid.count()}})
               ? kExitOk
               : kExitSystem;
  }
  // "At least", because an extension never shortens the lease.
  PrintStderr(absl::StrCat("extended ", Printable(lock.name()), ", valid for at least ",
                           core::FormatDuration(valid)));
  return kExitOk;
}

int PrintReleased(const BlockingLock& lock, bool json) {
  if (json) {
    return PrintJson({{"names", lock.names()}, {"released", true}}) ? kExitOk : kExitSystem;
  }
  PrintStderr(absl::StrCat("released ", Printable(lock.name())));
  return kExitOk;
}

absl::StatusOr<BlockingLock> Attach(const TokenCommand& command) {
  if (command.names_and_token.size() < 2) {
    return absl::InvalidArgumentError(
        "the token is missing: give all names of the lock, and then its token");
  }
  ASSIGN_OR_RETURN(auto client, OpenBlockingClient(command.common));
  return client.Attach(NamesOf(command), command.names_and_token.back());
}

CommandResult Extend(const TokenCommand& command) {
  ASSIGN_OR_RETURN(auto lock, Attach(command));
  const absl::Status extended = lock.Extend(command.ttl);
  if (!extended.ok()) {
    lock.Detach();
    return About(lock.name(), extended);
  }
  const int code = PrintExtended(lock, command);
  lock.Detach();
  return code;
}

CommandResult Release(const TokenCommand& command) {
  ASSIGN_OR_RETURN(auto lock, Attach(command));
  DismissKeeper(lock.token());
  const absl::Status released = lock.Release();
  if (!released.ok()) return About(lock.name(), released);
  return PrintReleased(lock, command.common.json);
}

CLI::App* AddTokenCommand(CLI::App& app, TokenCommand& command, const std::string& name,
                          const std::string& text) {
  CLI::App* const sub =
      app.add_subcommand(name, absl::StrCat(text, "\nholdfast ", name, " [OPTIONS] NAME... TOKEN"));
  // One list, because the parser cannot know where the names end.
  sub->add_option("NAME", command.names_and_token,
                  "All names of the lock, followed by its release TOKEN. acquire prints the token, "
                  "and run sets it in HOLDFAST_TOKEN")
      ->required();
  sub->footer(absl::StrCat("Example:\n  TOKEN=$(holdfast acquire order:42) || exit\n  holdfast ",
                           name, " order:42 \"$TOKEN\""));
  return sub;
}

}  // namespace

Command AddExtend(CLI::App& app) {
  const auto command = std::make_shared<TokenCommand>();
  CLI::App* const sub = AddTokenCommand(app, *command, "extend", "Extend a held lock");
  AddDuration(
      *sub, "--ttl", command->ttl,
      "New TTL, counted from now, 10ms to --max-ttl. The lock is never shortened (default: 10s)");
  AddCommonOptions(*sub, command->common);
  return {sub, [command] { return Extend(*command); }};
}

Command AddRelease(CLI::App& app) {
  const auto command = std::make_shared<TokenCommand>();
  CLI::App* const sub = AddTokenCommand(app, *command, "release", "Release a held lock");
  AddCommonOptions(*sub, command->common);
  return {sub, [command] { return Release(*command); }};
}

}  // namespace holdfast::cli
