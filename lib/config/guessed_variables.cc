#include "config/guessed_variables.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <variant>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/time.h"
#include "config/passwords.h"
#include "config/servers.h"
#include "config/settings.h"
#include "config/sources.h"
#include "config/variables.h"
#include "lock/core/limits.h"

namespace holdfast::config {
namespace {

using Notices = std::vector<std::string>;

// Returns HOLDFAST_LOCK_MAX_HOLD for lock.maxHold.
std::string VariableSpelling(std::string_view key) {
  std::string variable = "HOLDFAST_";
  for (const char letter : key) {
    if (absl::ascii_isupper(letter)) variable += '_';
    variable += letter == '.' ? '_' : absl::ascii_toupper(letter);
  }
  return variable;
}

std::string NoSuchVariable(const std::string& variable, const std::string& advice) {
  return absl::StrCat(variable, " has no effect, because Holdfast has no such variable: ", advice);
}

// Obeying the variable would move or shorten the locks of a setup that has always ignored it.
absl::Status Refusal(const std::string& variable, const std::string& advice) {
  return core::InvalidArgument(
      absl::StrCat(variable, " is set, but Holdfast has no such variable"),
      {absl::StrCat("To keep the locks as they are, run `unset ", variable, "`"),
       "To apply its value, " + advice});
}

std::string AdviceToSetKey(const std::string& key) {
  return absl::StrCat("set ", key, " in the configuration, such as the file of HOLDFAST_CONFIG");
}

absl::Status CheckGuessedSettings(const ClientOptions& locks, Consumer consumer, Notices& notices) {
  for (const Setting& setting : AllSettings()) {
    const SettingNames& names = setting.names;
    if (*names.variable != '\0') continue;
    const std::string variable = VariableSpelling(names.key);
    const std::string text = GetVariable(variable.c_str());
    if (text.empty() || !WouldChange(setting, text, locks)) continue;
    std::string advice = AdviceToSetKey(names.key);
    if (consumer == Consumer::kProgram && *names.flag != '\0') {
      advice = absl::StrCat("use ", names.flag, ", or ", advice);
    }
    if (std::string_view(names.key) == setting::kKeyPrefix.key) return Refusal(variable, advice);
    notices.push_back(NoSuchVariable(variable, advice));
  }
  return absl::OkStatus();
}

absl::Status CheckGuessedDatabase(const ClientOptions& locks) {
  const std::vector<Endpoint> logins = LockLoginsOf(locks);
  const auto database_of = [](const Endpoint& login) { return absl::StrCat(login.database); };
  for (const char* const key : {"db", "database"}) {
    const std::string variable = VariableSpelling(key);
    const std::string text = GetVariable(variable.c_str());
    if (text.empty() || logins.empty()) continue;
    if (std::ranges::contains(logins, text, database_of)) continue;
    return Refusal(variable, "put it into the URL, as in redis://HOST:PORT/DB");
  }
  return absl::OkStatus();
}

// Returns a variable that asks for TLS, such as HOLDFAST_TLS_CA_FILE, or "".
std::string VariableThatAsksForTls() {
  constexpr std::string_view kWordsForTrue[] = {"true", "t",      "yes",     "y",       "on",
                                                "1",    "enable", "enabled", "require", "required"};
  std::string value = absl::AsciiStrToLower(GetVariable("HOLDFAST_TLS"));
  absl::StripAsciiWhitespace(&value);
  if (std::ranges::contains(kWordsForTrue, value)) return "HOLDFAST_TLS";
  TlsOptions unused;
  for (const Row& row : OwnTlsRows(unused)) {
    if (std::holds_alternative<bool*>(row.to)) continue;  // It skips the verification.
    std::string variable = VariableSpelling("tls." + std::string(row.key));
    if (!GetVariable(variable.c_str()).empty()) return variable;
  }
  return "";
}

// Whether the variables alone would lead to a server with TLS.
bool VariablesLeadToTls() {
  Sources variables;
  variables.AddProcessVariables();
  const auto merged = MergeSources(variables);
  if (!merged.ok()) return false;
  const ClientOptions& locks = merged->config.locks;
  return core::LocksUseTls(locks) || (locks.cache && core::UsesTls(*locks.cache));
}

// A variable that fits the servers of the other variables is only inherited by a client whose
// servers come from a flag or an argument.
absl::Status CheckGuessedTls(const ClientOptions& locks) {
  const std::string variable = VariableThatAsksForTls();
  if (variable.empty() || !core::NamesOnlyPlainServers(locks)) return absl::OkStatus();
  if (VariablesLeadToTls()) return absl::OkStatus();
  return core::InvalidArgument(
      absl::StrCat(variable,
                   " is set, but Holdfast has no such variable and no server uses TLS, so "
                   "passwords and data would be sent in plain text"),
      {"To use TLS, start the server's URL with rediss://, and name any certificates under `tls` "
       "in the configuration",
       absl::StrCat("To connect without TLS, run `unset ", variable, "`")});
}

// A plain number may be meant as seconds or as milliseconds.
bool SpellsTime(const std::string& text, std::chrono::milliseconds time) {
  return std::ranges::any_of(std::initializer_list<const char*>{"", "s", "ms"},
                             [&](const char* unit) {
                               const auto parsed = core::ParseDuration(text + unit);
                               return parsed.ok() && *parsed == time;
                             });
}

struct LockTime {
  const char* key;
  const char* flag;
  std::chrono::milliseconds value;
  bool is_endless = false;
  bool limits_lock = true;
};

}  // namespace

absl::Status CheckGuessedVariables(const ClientOptions& locks, Consumer consumer,
                                   Notices& notices) {
  RETURN_IF_ERROR(CheckGuessedSettings(locks, consumer, notices));
  RETURN_IF_ERROR(CheckGuessedTls(locks));
  return CheckGuessedDatabase(locks);
}

absl::Status CheckGuessedVariables(const AcquireOptions& lock, Consumer consumer,
                                   Notices& notices) {
  const LockTime times[] = {{.key = "ttl", .flag = "--ttl", .value = lock.ttl},
                            {.key = "wait",
                             .flag = "--wait",
                             .value = lock.wait,
                             .is_endless = lock.wait == kWaitForever,
                             .limits_lock = false},
                            {.key = "maxHold",
                             .flag = "--max-hold",
                             .value = lock.max_hold,
                             .is_endless = lock.max_hold.count() == 0}};
  for (const LockTime& time : times) {
    const std::string key = absl::StrCat("lock.", time.key);
    const std::string advice =
        consumer == Consumer::kProgram ? absl::StrCat("use ", time.flag) : AdviceToSetKey(key);
    for (const std::string& variable : {VariableSpelling(time.key), VariableSpelling(key)}) {
      const std::string text = GetVariable(variable.c_str());
      if (text.empty() || SpellsTime(text, time.value)) continue;
      if (text == "forever" && time.is_endless) continue;
      if (time.limits_lock) return Refusal(variable, advice);
      notices.push_back(NoSuchVariable(variable, advice));
    }
  }
  return absl::OkStatus();
}

}  // namespace holdfast::config
