#include "cli/common/app.h"

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/time.h"
#include "cli/common/exit_codes.h"
#include "cli/common/help.h"
#include "cli/common/instants.h"
#include "cli/common/process_list.h"
#include "lock/core/limits.h"

namespace holdfast::cli {
namespace {

// Returns the setting's help with its variable, in the same brackets as its default.
std::string FlagHelp(const config::Setting& entry) {
  std::string help = entry.help;
  if (*entry.names.variable == '\0') return help;
  help = help.ends_with(')') ? help.substr(0, help.size() - 1) + "; " : help + " (";
  return absl::StrCat(help, "variable: ", entry.names.variable, ")");
}

void AddSettingFlag(CLI::App& app, const config::Setting& entry, config::Sources& flags) {
  const char* const flag = entry.names.flag;
  const auto take_all = [&flags, flag](const std::vector<std::string>& texts) {
    flags.Set(flag, texts);
  };
  const auto take = [&entry, &flags, flag](const std::string& text) {
    if (text.empty() && entry.form != config::Setting::kMayBeEmpty) return;
    ClientOptions unused;
    const absl::Status valid = config::ParseSetting(entry, flag, text, unused);
    if (!valid.ok()) throw CLI::ValidationError(std::string(valid.message()));
    flags.Set(flag, {text});
  };
  CLI::Option* option = nullptr;
  if (*entry.value == '\0') {
    option = app.add_flag_callback(flag, [take] { take("true"); });
  } else if (entry.form == config::Setting::kRepeatable) {
    option =
        app.add_option_function<std::vector<std::string>>(flag, take_all)->allow_extra_args(false);
  } else {
    option = app.add_option_function<std::string>(flag, take);
  }
  option->description(FlagHelp(entry))->type_name(entry.value)->group(kServerOptions);
}

}  // namespace

void AddJson(CLI::App& app, bool& json) {
  app.add_flag("--json", json, "Print results and errors as JSON on stdout");
}

void AddCommonOptions(CLI::App& app, CommonOptions& options) {
  AddJson(app, options.json);
  for (const config::Setting& entry : config::AllSettings()) {
    if (*entry.names.flag != '\0') AddSettingFlag(app, entry, options.flags);
  }
}

CLI::Option* AddNames(CLI::App& app, std::vector<std::string>& names) {
  return app.add_option("NAME", names, "Lock name. Several names are acquired together")
      ->required();
}

void AddWaitOptions(CLI::App& app, WaitOptions& options) {
  CLI::Option* const once = app.add_flag("-n,--nonblock", options.once, "Do not wait for a holder");
  AddDuration(app, "-w,--wait", options.wait, "Wait at most this long (default: no limit)")
      ->excludes(once);
  app.add_option("-E,--conflict-exit-code", options.not_obtained_code,
                 "Exit code if the lock is not acquired (default: 75)")
      ->type_name("CODE")
      ->check(CLI::Range(0, 255).description(""));
  app.add_flag("-q,--quiet", options.quiet, "Omit server warnings and messages about a held lock");
  app.add_flag("--verbose", options.verbose, "Report what happens to the lock and to the servers");
}

CLI::Option* AddPermits(CLI::App& app, const std::string& name, int& permits,
                        const std::string& text) {
  const auto take = [&permits, name](const std::string& value) {
    if (absl::SimpleAtoi(value, &permits) && permits >= 1 && permits <= kMaxPermits) return;
    throw CLI::ValidationError(
        name, absl::StrCat("'", value, "' is not a whole number from 1 to ", kMaxPermits));
  };
  return app
      .add_option_function<std::string>(name, take, absl::StrCat(text, " (1 to ", kMaxPermits, ")"))
      ->type_name("N");
}

void AddSharing(CLI::App& app, Sharing& sharing) {
  app.add_flag("-s,--shared", sharing.shared, "Acquire a shared lock, as one of many readers");
  AddPermits(app, "--max-holders", sharing.max_holders, "Acquire one of N permits of a semaphore");
}

absl::Status CheckLockFlags(const WaitOptions& options, std::size_t names) {
  const Sharing& sharing = options.sharing;
  if (options.keep_for && !sharing.is_exclusive()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--keep-for is only for exclusive locks, and cannot be used with ",
                     sharing.shared ? "--shared" : "--max-holders"));
  }
  if (options.keep_for && (*options.keep_for < core::kMinTtl || *options.keep_for > kMaxKeepFor)) {
    return absl::InvalidArgumentError("--keep-for must be from 10ms to 30d");
  }
  if (sharing.max_holders == 0) return absl::OkStatus();
  if (sharing.shared) {
    return core::InvalidArgument("--shared and --max-holders cannot be used together",
                                 {"Use --shared for any number of readers, or --max-holders for a "
                                  "limited number of holders"});
  }
  if (names <= 1) return absl::OkStatus();
  return core::InvalidArgument("--max-holders cannot be used with more than one lock name",
                               {"Acquire each name by itself"});
}

absl::StatusOr<std::string> ReadToken(const std::string& word) {
  constexpr std::string_view kVariableMark = "env:";
  if (!word.starts_with(kVariableMark)) {
    HideInProcessList(word);
    return word;
  }
  const std::string variable = word.substr(kVariableMark.size());
  std::string token = config::GetVariable(variable.c_str());
  if (!token.empty()) return token;
  // The message omits the name, because `env:$TOKEN` has the secret there.
  return core::InvalidArgument(
      "the release token is missing, because the variable after env: is empty or not exported",
      {"Export the variable, and give its name without a $"});
}

std::chrono::milliseconds ParseDuration(const std::string& name, const std::string& value) {
  const auto duration = core::ParseDuration(value);
  if (!duration.ok()) throw CLI::ValidationError(name, std::string(duration.status().message()));
  return *duration;
}

int NotTakenCode(const absl::Status& status, const WaitOptions& options) {
  const int code = ExitCodeOf(status);
  return code == kExitNotObtained ? options.not_obtained_code : code;
}

absl::Time ParseInstant(const char* option, const std::string& text) {
  const absl::StatusOr<absl::Time> time = ReadInstant(text);
  if (!time.ok()) throw CLI::ValidationError(option, std::string(time.status().message()));
  return *time;
}

}  // namespace holdfast::cli
