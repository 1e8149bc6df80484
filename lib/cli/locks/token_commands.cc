// `holdfast extend` and `holdfast release`, for a lock that is known by its token.
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/time.h"
#include "cli/common/app.h"
#include "cli/common/connect.h"
#include "cli/common/exit_codes.h"
#include "cli/common/obtain.h"
#include "cli/common/report.h"
#include "cli/locks/background_holder.h"
#include "holdfast/errors.h"
#include "holdfast/names.h"
#include "holdfast/observer.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"
#include "lock/core/limits.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

struct TokenCommand {
  CommonOptions common;
  std::vector<std::string> names_and_token;
  std::optional<milliseconds> ttl;
};

Names NamesOf(const TokenCommand& command) {
  const auto& words = command.names_and_token;
  return std::vector<std::string>(words.begin(), words.end() - 1);
}

// An invalid argument is named by its own message.
absl::Status AboutLock(const Names& names, const absl::Status& error) {
  return absl::IsInvalidArgument(error) ? error : About(NamesText(names.list()), error);
}

int PrintExtended(const Names& names, milliseconds ttl, milliseconds valid, bool as_json) {
  if (as_json) {
    return PrintJson(
               {{"names", names.list()}, {"ttl_ms", ttl.count()}, {"valid_ms", valid.count()}})
               ? kExitOk
               : kExitSystem;
  }
  // "At least", because an extension never shortens the lease.
  PrintStderr(absl::StrCat("extended ", Printable(NamesText(names.list())), ", valid for at least ",
                           core::FormatDuration(valid)));
  return kExitOk;
}

// Collects the nodes that miss the release of a kept lock. Read them after the release has ended.
struct KeysLeftBehind final : Observer {
  void OnKeyLeftBehind(const LockEvent& lock, std::string_view node) override {
    PrintStderr(absl::StrCat("warning: ", Printable(std::string(lock.name)), ": ",
                             KeyLeftBehindText(node)));
    nodes.emplace_back(node);
  }

  std::vector<std::string> nodes;
};

int PrintReleased(const Names& names, bool is_kept, const KeysLeftBehind& left, bool as_json) {
  if (as_json) {
    nlohmann::ordered_json json = {{"names", names.list()}, {"released", true}};
    if (is_kept) json["keys_left_on"] = left.nodes;
    return PrintJson(json) ? kExitOk : kExitSystem;
  }
  PrintStderr(absl::StrCat("released ", Printable(NamesText(names.list()))));
  return kExitOk;
}

// Adds to the error of a release which keys it has removed, although their lock had ended. It stays
// an error, because the keys may as well be the rest of a lock that was lost.
absl::Status WithRemovedKeys(const absl::Status& status) {
  if (!IsLost(status)) return status;
  const Failure failure = GetFailure(status).value_or(Failure());
  std::vector<std::string> nodes;
  for (const NodeVote& vote : failure.votes) {
    if (vote.vote == Vote::kGranted) nodes.push_back(vote.node);
  }
  if (nodes.empty()) return status;
  return core::Reworded(status, status.code(),
                        absl::StrCat(status.message(), "; removed the key that was left on ",
                                     absl::StrJoin(nodes, ", ")));
}

absl::StatusOr<std::string> TokenOf(const TokenCommand& command) {
  if (command.names_and_token.size() < 2) {
    return core::InvalidArgument(
        "the release token is missing",
        {"Pass all names of the lock, and then the release token that `holdfast acquire` printed"});
  }
  return ReadToken(command.names_and_token.back());
}

// A lock is never shortened, so the usual TTL would do nothing for one that has the longer TTL of
// the configuration. A kept lock does not depend on that TTL, and a longer one could outlast its
// time.
milliseconds DefaultExtension(const Settings& settings, const std::string& token) {
  const milliseconds usual = AcquireOptions().ttl;
  const milliseconds ttl =
      core::IsTokenOfKeptLock(token) ? usual : std::max(usual, settings.lock.ttl);
  return std::min(ttl, settings.client.max_ttl);
}

CommandResult Extend(const TokenCommand& command) {
  ASSIGN_OR_RETURN(const auto token, TokenOf(command));
  ASSIGN_OR_RETURN(auto settings, ReadSettings(command.common));
  const milliseconds ttl = command.ttl.value_or(DefaultExtension(settings, token));
  ClientOptions& made = settings.client;
  RETURN_IF_ERROR(CheckTtl(ttl, made.max_ttl,
                           {"For a lock that lasts longer, acquire it with --keep-for TIME"}));
  ASSIGN_OR_RETURN(const auto client, OpenBlockingClient(command.common, std::move(made)));
  const Names names = NamesOf(command);
  const auto valid = client.ExtendByToken(names, token, ttl);
  if (!valid.ok()) return AboutLock(names, valid.status());
  return PrintExtended(names, ttl, std::chrono::floor<milliseconds>(*valid), command.common.json);
}

CommandResult Release(const TokenCommand& command) {
  ASSIGN_OR_RETURN(const auto token, TokenOf(command));
  ASSIGN_OR_RETURN(auto made, MakeClientOptions(command.common));
  const auto left = std::make_shared<KeysLeftBehind>();
  made.observer = left;
  ASSIGN_OR_RETURN(const auto client, OpenBlockingClient(command.common, std::move(made)));
  const Names names = NamesOf(command);
  RETURN_IF_ERROR(core::CheckNames(names.list()));
  DismissBackgroundHolder(token);
  const absl::Status released = client.ReleaseByToken(names, token);
  const bool is_kept = core::IsTokenOfKeptLock(token);
  if (released.ok()) return PrintReleased(names, is_kept, *left, command.common.json);
  const absl::Status error = AboutLock(names, released);
  return is_kept ? WithRemovedKeys(error) : error;
}

CLI::App* AddTokenCommand(CLI::App& app, TokenCommand& command, const std::string& name,
                          const std::string& text) {
  CLI::App* const sub =
      app.add_subcommand(name, absl::StrCat(text, "\nholdfast ", name, " [OPTIONS] NAME... TOKEN"));
  // One list, because the parser cannot know where the names end.
  sub->add_option("NAME", command.names_and_token,
                  "All names of the lock, followed by its release TOKEN. acquire prints the token, "
                  "and run sets it in HOLDFAST_TOKEN. env:VAR reads it from a variable")
      ->required();
  sub->footer(
      absl::StrCat("Example:\n  TOKEN=$(holdfast acquire --ttl 20s order:42) || exit\n  holdfast ",
                   name, " order:42 \"$TOKEN\""));
  return sub;
}

}  // namespace

Command AddExtend(CLI::App& app) {
  const auto command = std::make_shared<TokenCommand>();
  CLI::App* const sub = AddTokenCommand(app, *command, "extend", "Extend a held lock");
  AddDuration(
      *sub, "--ttl", command->ttl,
      "New TTL, counted from now, 10ms to --max-ttl. The lock is never shortened (default: 10s, "
      "or a longer program.ttl of the configuration)");
  AddCommonOptions(*sub, command->common);
  command->common.uses_filter = true;
  return {sub, [command] { return Extend(*command); }};
}

Command AddRelease(CLI::App& app) {
  const auto command = std::make_shared<TokenCommand>();
  CLI::App* const sub = AddTokenCommand(app, *command, "release", "Release a held lock");
  AddCommonOptions(*sub, command->common);
  return {sub, [command] { return Release(*command); }};
}

}  // namespace holdfast::cli
