#include "config/guessed_variables.h"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/time.h"
#include "config/passwords.h"
#include "config/settings.h"
#include "config/variables.h"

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
    if (std::ranges::count(logins, text, database_of) > 0) continue;
    return Refusal(variable, "put it into the URL, as in redis://HOST:PORT/DB");
  }
  return absl::OkStatus();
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
