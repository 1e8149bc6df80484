#include "cli/common/app.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/time.h"
#include "cli/common/exit_codes.h"
#include "cli/common/help.h"
#include "config/format.h"

namespace holdfast::cli {
namespace {

// The owner is checked here, so that an invalid argument of the client can only be its nodes.
std::string CheckOwner(const std::string& owner) {
  if (owner.size() > 256) return "must be at most 256 bytes";
  const bool control = std::any_of(owner.begin(), owner.end(), absl::ascii_iscntrl);
  return control ? "must not contain control characters" : "";
}

void AddVoters(CLI::App& app, CommonOptions& options) {
  // CLI11's delimiter would drop empty parts, which are an error.
  const auto take_nodes = [&options](const std::vector<std::string>& lists) {
    options.nodes = absl::StrSplit(absl::StrJoin(lists, ","), ',');
  };
  app.add_option_function<std::vector<std::string>>(
         "--nodes", take_nodes,
         "The complete list of independent Redis or Valkey servers (variable: HOLDFAST_NODES)")
      ->type_name("URL,URL")
      ->allow_extra_args(false);
  app.add_option("--cluster", options.clusters,
                 "One or more nodes of a Redis Cluster. A single cluster has --seats votes. With "
                 "several clusters, or with --nodes, each cluster has one vote (variable: "
                 "HOLDFAST_CLUSTER, ignored if HOLDFAST_NODES or the file lists nodes)")
      ->type_name("URL,URL")
      ->allow_extra_args(false);
  app.add_option("--sentinel", options.sentinels,
                 "All Sentinels of one group, which has one vote. The default port is 26379. "
                 "Credentials in these URLs are used for the Sentinels (variable: "
                 "HOLDFAST_SENTINEL, ignored if HOLDFAST_NODES or the file lists nodes)")
      ->type_name("URL,URL")
      ->allow_extra_args(false);
  app.add_option(
         "--sentinel-master", options.sentinel_masters,
         "Master name of the Sentinel group. To set the user and database of the data servers, "
         "write redis://USER@NAME/DB, or rediss:// for TLS (variable: HOLDFAST_SENTINEL_MASTER)")
      ->type_name("NAME")
      ->allow_extra_args(false);
  app.add_option("--seats", options.seats,
                 "Number of votes (seats) of a single cluster, 1 to 7. Must be the same for all "
                 "clients (default: 3)")
      ->type_name("N")
      ->check(CLI::Range(1, 7).description(""));
  app.add_option("--groups", options.groups,
                 "Spread the locks of a single cluster over this many groups of seats, 1 to 16. "
                 "Must be the same for all clients (default: 1)")
      ->type_name("G")
      ->check(CLI::Range(1, 16).description(""));
}

void AddPasswords(CLI::App& app, CommonOptions& options) {
  app.add_option(
         "--password-file", options.password_file,
         "File that contains the password for servers that have none in their URL. The file is "
         "reread every 10s and for each new connection (variable: HOLDFAST_PASSWORD_FILE)")
      ->type_name("FILE");
  app.add_option("--password-command", options.password_command,
                 "Shell command that prints the password, instead of --password-file. The command "
                 "runs every 150s (variable: HOLDFAST_PASSWORD_COMMAND)")
      ->type_name("TEXT");
}

}  // namespace

void AddJson(CLI::App& app, bool& json) {
  app.add_flag("--json", json, "Print results and errors as JSON on stdout");
}

void AddCommonOptions(CLI::App& app, CommonOptions& options) {
  AddJson(app, options.json);
  const std::string own_group = app.option_defaults()->get_group();
  app.option_defaults()->group(kServerOptions);
  app.add_option(
         "--config", options.config,
         "Configuration file in YAML or JSON. If no option or variable names a file or a server, "
         "holdfast reads ~/.config/holdfast.yaml or /etc/holdfast.yaml (variable: HOLDFAST_CONFIG)")
      ->type_name("FILE");
  app.add_option("--config-format", options.config_format,
                 absl::StrCat("Format of the configuration file: ", detail::kFormatNames,
                              " (default: auto; variable: HOLDFAST_CONFIG_FORMAT)"))
      ->type_name("FORMAT");
  AddVoters(app, options);
  AddPasswords(app, options);
  app.add_option("--max-ttl", options.max_ttl,
                 "Longest TTL that a lock may have, 10ms to 24h. Must be the same for all clients "
                 "(default: 30s; variable: HOLDFAST_MAX_TTL)")
      ->type_name("TIME");
  app.add_option(
         "--membership", options.membership,
         "Name for this set of servers. Set it if clients reach the servers under different "
         "addresses (default: the list of addresses; variable: HOLDFAST_MEMBERSHIP)")
      ->type_name("TEXT");
  app.add_option("--pause-for-pollers", options.pause_for_pollers,
                 "When a lock's queue pauses for 300ms every 9s, so that polling clients can get "
                 "the lock: always, never, or auto, which pauses only if polling clients are "
                 "detected (default: auto; variable: HOLDFAST_PAUSE_FOR_POLLERS)")
      ->type_name("WHEN");
  app.add_flag("--new-installation", options.new_installation,
               "Skip the one-time safety wait (--max-ttl) on new servers. Use this only if the "
               "servers have never granted a lock. If a server is empty because it has lost its "
               "data, two clients may get the same lock");
  // A function, because CLI11 does not store an empty text.
  app.add_option_function<std::string>(
         "--key-prefix", [&options](const std::string& prefix) { options.key_prefix = prefix; },
         "Prefix of the Redis keys of locks (default: " + ClientOptions().key_prefix + ")")
      ->type_name("TEXT");
  app.add_option("--owner", options.owner,
                 "The holder's name, as other clients see it (default: HOST:PID USER COMMAND)")
      ->type_name("TEXT")
      ->check(CheckOwner, "", "");
  app.option_defaults()->group(own_group);
}

std::vector<std::string> ToWords(const CommonOptions& options) {
  std::vector<std::string> words;
  const auto add = [&words](const char* flag, const std::string& value) {
    words.push_back(absl::StrCat(flag, "=", value));
  };
  if (!options.config.empty()) add("--config", options.config);
  if (!options.config_format.empty()) add("--config-format", options.config_format);
  if (options.seats) add("--seats", absl::StrCat(*options.seats));
  if (options.groups) add("--groups", absl::StrCat(*options.groups));
  if (options.key_prefix) add("--key-prefix", *options.key_prefix);
  if (!options.owner.empty()) add("--owner", options.owner);
  if (!options.max_ttl.empty()) add("--max-ttl", options.max_ttl);
  if (!options.membership.empty()) add("--membership", options.membership);
  if (!options.pause_for_pollers.empty()) add("--pause-for-pollers", options.pause_for_pollers);
  if (options.new_installation) words.emplace_back("--new-installation");
  return words;
}

CLI::Option* AddNames(CLI::App& app, std::vector<std::string>& names) {
  return app.add_option("NAME", names, "Lock name. Several names are acquired together")
      ->required();
}

void AddWaitOptions(CLI::App& app, WaitOptions& options) {
  CLI::Option* const once = app.add_flag("-n,--nonblock", options.once, "Try once and do not wait");
  AddDuration(app, "-w,--wait", options.wait, "Wait at most this long (default: no limit)")
      ->excludes(once);
  app.add_option("-E,--conflict-exit-code", options.not_obtained_code,
                 "Exit code if the lock is not acquired (default: 75)")
      ->type_name("CODE")
      ->check(CLI::Range(0, 255).description(""));
  app.add_flag("-q,--quiet", options.quiet, "Omit server warnings and messages about a held lock");
  app.add_flag("--verbose", options.verbose, "Report what happens to the lock and to the nodes");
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

absl::Status CheckSharing(const Sharing& sharing, std::size_t names) {
  if (sharing.max_holders == 0) return absl::OkStatus();
  if (sharing.shared) {
    return absl::InvalidArgumentError(
        "--shared admits any number of readers, and --max-holders a limited number: choose one");
  }
  if (names <= 1) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("--max-holders: a permit has one name, but ", names, " are given"));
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

}  // namespace holdfast::cli
