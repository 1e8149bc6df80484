#include "cli/jobs/file/job_keys.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/remedies.h"
#include "base/time.h"
#include "cli/jobs/file/crontab_hints.h"
#include "cli/jobs/file/job_zones.h"
#include "config/choices.h"
#include "holdfast/detail/ttl.h"
#include "holdfast/options.h"
#include "jobs/core/job_retries.h"
#include "lock/core/limits.h"

namespace holdfast::cli {
namespace {

using config::ConfigReader;
using config::ConfigValue;
using config::Reading;
using config::ToChoice;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds kShortestJobTtl{10}, kOneDay{86'400'000}, kOneYear = 365 * kOneDay;
constexpr int kMostRetries = 100;
// A job's settings reach its process in one variable, and Linux bounds a variable by 128 KiB.
constexpr std::size_t kMostSettingsSize = 16 << 10;
constexpr std::size_t kMostCommandSize = (128 << 10) - 1;  // As for any argument of a program.

constexpr char kCutAtHash[] =
    "YAML drops the rest of the line from ' #' as a comment; put the text in quotes to show where "
    "it ends";

std::string WithUnit(milliseconds time) { return absl::FormatDuration(absl::FromChrono(time)); }

// Returns the text of a value that goes to the job's process, where YAML must not have changed it.
std::string TypedText(const ConfigValue& value, ConfigReader& reader) {
  std::string text;
  if (value.kind == ConfigValue::kNull) {
    reader.Report(value,
                  "has no value; texts that are empty, are null or begin with # need quotes");
  } else if (value.eaten != '\0') {
    reader.Report(value, absl::StrCat("YAML drops the leading ", std::string(1, value.eaten),
                                      "; put the whole text in quotes"));
  } else {
    reader.Put(value, {"", &text});
  }
  if (text.contains(config::kNoBreakSpace)) {
    reader.Notice(value, "the text has a no-break space (U+00A0), which does not separate words");
  }
  return text;
}

// Outside of its quotes, the shell takes " #" for a comment, too. So only a cut inside of them
// changes the command.
std::string ShellLine(const ConfigValue& value, ConfigReader& reader) {
  if (value.comment != ConfigValue::Comment::kNone && IsUnfinished(value.text)) {
    reader.Report(value,
                  "YAML cuts the command at ' #', which leaves a quote or bracket open; "
                  "put the whole command in quotes, or on its own line after |");
  }
  return TypedText(value, reader);
}

// Returns a text for which no shell would see a comment.
std::string ProcessText(const ConfigValue& value, ConfigReader& reader) {
  if (value.eaten == '~') return "~";
  // After a single word, a comment is much more likely than a text with " # ".
  const bool is_phrase = value.text.contains(' ') || IsUnfinished(value.text);
  if (value.comment == ConfigValue::Comment::kSpaced && is_phrase) reader.Notice(value, kCutAtHash);
  return TypedText(value, reader);
}

std::vector<std::string> CommandWords(const ConfigValue& list, ConfigReader& reader) {
  std::vector<std::string> words;
  words.reserve(list.children.size());
  for (const ConfigValue& word : list.children) {
    if (word.kind > ConfigValue::kText) {
      reader.Report(list, "must be a list of words; words with a colon or a bracket need quotes");
    }
    words.push_back(ProcessText(word, reader));
  }
  // As in: [ -f file ]
  const bool is_test = words.size() == 1 && !list.children[0].quoted &&
                       words[0].find_first_of("-$") == 0 && words[0].contains(' ');
  if (is_test || list.eaten != '\0') {
    reader.Report(list, "YAML reads [ ] as a list of words; a line for the shell needs quotes");
  }
  return words;
}

// A # without a blank after it is more likely a part of the text, such as #ops, than a comment.
void CheckUncut(const ConfigValue& value, bool in_folder, ConfigReader& reader) {
  if (value.comment != ConfigValue::Comment::kTight) return;
  ReportIgnoredLine(value.line,
                    "YAML drops the rest of the line from ' #' as a comment; put the whole text in "
                    "quotes, as in 'chat #ops', or write '# ' with a blank to begin a comment",
                    in_folder, reader);
}

// For a text that goes to the job's process, or a list or map of such texts.
Reading Uncut(Reading read, bool in_folder) {
  return [read = std::move(read), in_folder](const ConfigValue& value, ConfigReader& reader) {
    read(value, reader);
    CheckUncut(value, in_folder, reader);
    for (const ConfigValue& child : value.children) CheckUncut(child, in_folder, reader);
  };
}

Reading ToText(std::string& to, std::string (*read)(const ConfigValue&, ConfigReader&)) {
  return [&to, read](const ConfigValue& value, ConfigReader& reader) { to = read(value, reader); };
}

Reading ToCommand(JobCommand& to) {
  return [&to](const ConfigValue& value, ConfigReader& reader) {
    to = {};
    if (value.kind == ConfigValue::kList) {
      to.words = CommandWords(value, reader);
    } else if (value.kind == ConfigValue::kText) {
      to.line = ShellLine(value, reader);
    } else {
      reader.Report(value,
                    "must be a line for the shell, or a list of words; lines that begin "
                    "with one of {#&! need quotes");
    }
  };
}

Reading ToVariables(JobEntry& entry) {
  return [&entry](const ConfigValue& map, ConfigReader& reader) {
    if (map.kind != ConfigValue::kMap) {
      return reader.Report(map, "must be a map of names and values, such as env: {LANG: C}");
    }
    if (map.children.size() > kMostVariables) return reader.Report(map, kTooManyVariables);
    for (const ConfigValue& variable : map.children) {
      if (variable.key.empty() || variable.key.contains('=')) {
        return reader.Report(variable, "is not the name of a variable; write NAME: value");
      }
      entry.SetVariable(variable.key, ProcessText(variable, reader));
      const std::string warning = ExpansionWarning(variable.key, variable.text);
      if (!warning.empty()) reader.Notice(variable, warning);
    }
  };
}

Reading ToZone(JobEntry& entry) {
  return [&entry](const ConfigValue& value, ConfigReader& reader) {
    reader.Put(value, {"", &entry.zone});
    entry.has_stated_zone = true;
    const absl::Status known = CheckZoneName(entry.zone);
    if (!known.ok()) reader.Report(value, config::MessageOf(known));
  };
}

struct DurationRule {
  milliseconds low;
  milliseconds high;
};

milliseconds ReadJobDuration(const ConfigValue& value, ConfigReader& reader, DurationRule rule) {
  const auto number = config::WholeNumber(value);
  if (number == 0) return milliseconds(0);
  if (number) {
    reader.Report(value, absl::StrCat("needs a unit, such as ", *number, "s for seconds or ",
                                      *number, "ms for milliseconds"));
    return milliseconds(0);
  }
  const auto time = core::ParseDuration(value.text);
  if (time.ok() && *time >= rule.low && *time <= rule.high) return *time;
  reader.Report(value, absl::StrCat("must be a duration from ", WithUnit(rule.low), " to ",
                                    WithUnit(rule.high), ", such as 10s, 2m or 1h30m"));
  return milliseconds(0);
}

template <class Target>
Reading ToDuration(Target& to, DurationRule rule) {
  return [&to, rule](const ConfigValue& value, ConfigReader& reader) {
    to = ReadJobDuration(value, reader, rule);
  };
}

Reading ToPeriod(milliseconds& to) {
  return [&to](const ConfigValue& value, ConfigReader& reader) {
    to = ReadJobDuration(value, reader, {seconds(1), kOneYear});
    if (to.count() % 1'000 == 0) return;
    reader.Report(value, "must be a whole number of seconds, and is " + WithUnit(to));
  };
}

Reading ToSpread(seconds& to, SpreadFractions fractions) {
  return [&to, fractions](const ConfigValue& value, ConfigReader& reader) {
    const milliseconds spread = ReadJobDuration(value, reader, {milliseconds(0), kOneDay});
    to = std::chrono::floor<seconds>(spread);
    if (to == spread) return;
    if (fractions == SpreadFractions::kRefused) {
      return reader.Report(value, "must be a whole number of seconds");
    }
    reader.Notice(value, absl::StrCat("spread: ", WithUnit(spread), " is rounded down to ",
                                      to.count(), "s; write a whole number of seconds"));
  };
}

// Returns the job's key, or the job if it has inherited the key.
const ConfigValue& PlaceOfKey(const ConfigValue& map, const char* key) {
  const ConfigValue* const own = map.Find(key);
  return own != nullptr ? *own : map;
}

void ReportKey(const ConfigValue& map, const char* key, const std::string& why,
               ConfigReader& reader) {
  reader.Report(PlaceOfKey(map, key), map.Has(key) ? why : absl::StrCat(key, ": ", why));
}

// Returns the TTL that the job's lock gets, unless the configuration sets one.
milliseconds TtlOfJob(const JobOptions& options) {
  if (options.ttl.count() > 0) return options.ttl;
  return detail::ResolveTtl({.max_hold = options.max_run});
}

// Returns the TTL to which `minTtl` raises the job's, or 0 if it does not.
milliseconds RaisedTtlOfJob(const JobEntry& entry) {
  const JobOptions& options = entry.options;
  const bool has_own_ttl = options.ttl.count() > 0;
  detail::TtlTerms terms = {.ttl = has_own_ttl ? options.ttl : entry.configured.ttl,
                            .is_default = !has_own_ttl,
                            .max_hold = options.max_run};
  const milliseconds usual = detail::ResolveTtl(terms);
  terms.min_ttl = entry.configured.min_ttl;
  const milliseconds raised = detail::ResolveTtl(terms);
  return raised > usual ? raised : milliseconds(0);
}

// This is no error, because the configuration can change, and can differ between hosts.
void WarnOfConfiguredTtl(const ConfigValue& map, const JobEntry& entry, ConfigReader& reader) {
  const auto& grace = entry.settings.grace;
  const milliseconds ttl = detail::ResolveTtl({.ttl = entry.configured.ttl,
                                               .is_default = false,
                                               .max_hold = entry.options.max_run,
                                               .min_ttl = entry.configured.min_ttl});
  if (entry.options.ttl.count() > 0 || !grace || *grace * 2 < ttl) return;
  reader.Notice(map, absl::StrCat("every run will fail, because grace is not under half of the "
                                  "configuration's ttl (",
                                  WithUnit(ttl), "); give the job a longer ttl"));
}

absl::Status CheckRecoveriesOfJob(const JobEntry& entry) {
  const JobOptions& options = entry.options;
  absl::Status status = core::CheckRecoveries(options.recoveries, options.overlap);
  if (options.recoveries > 0 && entry.settings.on_lost == "ignore") {
    status.Update(core::InvalidArgument(
        "`recoveries` cannot be used if `onLost` is ignore, because a run that continues without "
        "its lock would count as interrupted",
        {"Set `onLost` to term or kill"}));
  }
  if (status.ok()) return status;
  return core::WithRemedies(status, {"To do without recovery, set the job's `recoveries` to 0"});
}

void CheckJobEntry(const ConfigValue& map, const JobEntry& entry, ConfigReader& reader) {
  if (const absl::Status name = core::CheckName(map.key); !name.ok()) {
    reader.Report(map, config::MessageOf(name));
  }
  if (entry.command.empty()) {
    reader.Report(map, "needs a command, such as command: ./report.sh --all");
  }
  if (entry.cron.empty() == (entry.every.count() == 0)) {
    reader.Report(map, "needs its times, either cron: \"30 2 * * *\" or every: 10m");
  }
  if (entry.shell.empty()) ReportKey(map, "shell", "must be a program, such as /bin/bash", reader);
  const milliseconds ttl = TtlOfJob(entry.options);
  if (entry.options.max_run.count() > 0 && entry.options.max_run < ttl) {
    ReportKey(map, "maxHold", "must be at least the ttl, " + core::FormatDuration(ttl), reader);
  }
  if (entry.settings.grace && *entry.settings.grace * 2 >= ttl) {
    ReportKey(map, "grace",
              absl::StrCat("must be under half of the ttl (", WithUnit(ttl),
                           "), so that the command is dead before the lock expires; raise the ttl"),
              reader);
  }
  if (entry.enabled) {
    const JobOptions& options = entry.options;
    const core::RetryOptions retries = {options.retries, options.retry_delay,
                                        options.max_retry_delay, options.max_run};
    reader.Report(PlaceOfKey(map, "retryDelay"),
                  core::CheckRetryDelays(retries, {"retryDelay", "maxRetryDelay", "maxHold"}));
  }
  reader.Report(PlaceOfKey(map, "recoveries"), CheckRecoveriesOfJob(entry));
  WarnOfConfiguredTtl(map, entry, reader);
}

std::vector<std::string> WordsOf(JobCommand command, const std::string& shell) {
  if (command.line.empty()) return std::move(command.words);
  return {shell, "-c", std::move(command.line)};
}

// Returns the size of a job's texts, and reports those that a process cannot be given.
std::size_t CheckJobTexts(const ConfigValue& map, const Job& job, ConfigReader& reader) {
  const auto size_of = [&](const std::string& text) {
    if (text.contains('\0')) {
      reader.Report(map, "has a NUL character, which cannot be passed to a program");
    }
    return text.size() + 1;
  };
  const JobSettings& settings = job.settings;
  std::size_t size = size_of(settings.dir) + size_of(settings.user) + size_of(settings.input);
  for (const auto& [name, value] : settings.env) size += size_of(name) + size_of(value);
  for (const std::string& word : settings.on_failure) size += size_of(word);
  if (size > kMostSettingsSize) {
    reader.Report(map,
                  "its variables, input, dir, user and onFailure are larger than 16 KiB "
                  "together; move the large texts into a file");
  }
  if (settings.env.size() > kMostVariables) reader.Report(map, kTooManyVariables);
  std::size_t command_size = 0;
  for (const std::string& word : job.command) command_size += size_of(word);
  if (command_size > kMostCommandSize) {
    reader.Report(map, "its command is longer than 128 KiB; move it into a script");
  }
  return size + command_size + settings.env.size() * sizeof(settings.env.front());
}

}  // namespace

bool IsUnfinished(std::string_view line) {
  std::string open;  // The characters that are still to come, the innermost last.
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char c = line[at];
    const char awaited = open.empty() ? '\0' : open.back();
    const bool opens_quote = c == '"' || c == '`' || (c == '\'' && awaited != '"');
    const bool after_dollar = at > 0 && line[at - 1] == '$';
    if (!open.empty() && c == awaited) {
      open.pop_back();
    } else if (awaited == '\'') {
      continue;
    } else if (c == '\\') {
      ++at;  // Skips the escaped character.
      if (at == line.size()) return true;
    } else if (opens_quote) {
      open += c;
    } else if (after_dollar && (c == '(' || c == '{')) {
      open += c == '(' ? ')' : '}';
    }
  }
  return !open.empty();
}

const std::string* JobEntry::FindVariable(std::string_view name) const {
  for (const auto& [key, value] : settings.env) {
    if (key == name) return &value;
  }
  return nullptr;
}

void JobEntry::SetVariable(const std::string& name, const std::string& value) {
  std::erase_if(settings.env, [&](const auto& variable) { return variable.first == name; });
  settings.env.emplace_back(name, value);
}

void ReportIgnoredLine(int line, const std::string& text, bool in_folder, ConfigReader& reader) {
  if (in_folder) {
    reader.Notice({.line = line}, text);
  } else {
    reader.Report({.line = line}, text);
  }
}

JobEntry InitialEntry(const JobsFileContext& context) {
  const JobDefaults& configured = context.configured;
  JobEntry entry;
  if (!context.zone.empty()) entry.zone = context.zone;
  entry.options.unknown = configured.unknown;
  entry.options.missed = configured.missed;
  entry.configured = configured;
  return entry;
}

config::Table SettingKeys(JobEntry& entry, const JobsFileContext& context,
                          SpreadFractions fractions) {
  const bool in_folder = context.in_folder;
  JobOptions& options = entry.options;
  JobSettings& settings = entry.settings;
  const milliseconds zero{0};
  return {
      {"zone", ToZone(entry)},
      {"overlap", ToChoice<Overlap>(options.overlap, {{"skip", Overlap::kSkip},
                                                      {"queue", Overlap::kQueue},
                                                      {"allow", Overlap::kAllow}})},
      {"missed", config::ToMissed(options.missed)},
      {"unknown", config::ToUnknown(options.unknown)},
      {"spread", ToSpread(options.spread, fractions)},
      {"ttl", ToDuration(options.ttl, {kShortestJobTtl, context.configured.max_ttl})},
      {"maxHold", ToDuration(options.max_run, {zero, kOneYear})},
      {"env", Uncut(ToVariables(entry), in_folder)},
      {"dir", Uncut(ToText(settings.dir, ProcessText), in_folder)},
      {"shell", Uncut(ToText(entry.shell, TypedText), in_folder)},
      {"user", Uncut(ToText(settings.user, TypedText), in_folder)},
      {"timeout", ToDuration(settings.timeout, {zero, kOneYear})},
      {"retries", &options.retries, 0, kMostRetries},
      {"retryDelay", ToDuration(options.retry_delay, {zero, kOneDay})},
      {"maxRetryDelay", ToDuration(options.max_retry_delay, {zero, kOneDay})},
      {"recoveries", &options.recoveries, 0, core::kMaxRecoveries},
      {"onLost", ToChoice<std::string>(settings.on_lost,
                                       {{"term", "term"}, {"kill", "kill"}, {"ignore", "ignore"}})},
      {"grace", ToDuration(settings.grace, {zero, kOneDay})},
      {"signalCommandOnly", &settings.signal_command_only},
      {"keepOutput", &settings.keep_output},
      {"enabled", &entry.enabled},
      {"onFailure", Uncut(ToCommand(entry.on_failure), in_folder)},
  };
}

config::Table OwnKeys(JobEntry& entry, const JobsFileContext& context) {
  return {{"cron", &entry.cron},
          {"every", ToPeriod(entry.every)},
          {"command", Uncut(ToCommand(entry.command), context.in_folder)}};
}

void AddJob(const ConfigValue& map, JobEntry entry, ConfigReader& reader, std::vector<Job>& jobs,
            std::size_t& total_size) {
  if (reader.status().ok()) CheckJobEntry(map, entry, reader);
  if (!reader.status().ok()) return;
  const bool by_cron = !entry.cron.empty();
  auto times = ReadTimes(by_cron ? entry.cron : "@every " + WithUnit(entry.every), entry.zone);
  const ConfigValue* const key = map.Find(by_cron ? "cron" : "every");
  const ConfigValue place = key != nullptr ? *key : ConfigValue{.line = map.line};
  if (!times.ok()) return reader.Report(place, config::MessageOf(times.status()));
  if (!times->warning.empty()) reader.Notice(place, times->warning);
  entry.settings.is_shell_line = !entry.command.line.empty();
  entry.settings.on_failure = WordsOf(std::move(entry.on_failure), entry.shell);
  jobs.push_back({.name = map.key,
                  .zone = std::move(entry.zone),
                  .when = by_cron ? entry.cron : "every " + core::FormatDuration(entry.every),
                  .times = std::move(times->times),
                  .command = WordsOf(std::move(entry.command), entry.shell),
                  .options = entry.options,
                  .settings = std::move(entry.settings),
                  .enabled = entry.enabled && !times->never,
                  .line = map.line,
                  .raised_ttl = RaisedTtlOfJob(entry),
                  .has_stated_zone = entry.has_stated_zone});
  jobs.back().text_size = CheckJobTexts(map, jobs.back(), reader);
  total_size += jobs.back().text_size;
  if (jobs.size() > kMostJobs || total_size > kMostTotalSize) {
    reader.Report(map,
                  "a file has at most 100,000 jobs, with 64 MiB of commands and variables "
                  "(each job counts those that it inherits); split the file");
  }
}

}  // namespace holdfast::cli
