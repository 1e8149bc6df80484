#include "cli/schedule/preview.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "cli/report.h"
#include "cli/secrets.h"
#include "schedule/scheduler_io.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::sys_seconds;

constexpr std::size_t kShownTimes = 3;
constexpr std::size_t kWidestColumn = 60;

// Returns when the job starts next. A time that has passed counts while its delay lasts.
std::vector<sys_seconds> NextStarts(const Job& job, sys_seconds now) {
  std::vector<sys_seconds> starts;
  const auto delay = detail::DelayOf(job.name, job.options.spread);
  for (sys_seconds time = now - delay; job.enabled && starts.size() < kShownTimes;) {
    time = job.times.After(time);
    if (time == sys_seconds::max()) break;
    starts.push_back(time + delay);
  }
  return starts;
}

std::vector<std::string> InZoneOf(const Job& job, const std::vector<sys_seconds>& times,
                                  const char* format) {
  absl::TimeZone zone;
  absl::LoadTimeZone(job.zone, &zone);  // Has succeeded before.
  std::vector<std::string> texts;
  texts.reserve(times.size());
  for (const sys_seconds time : times) {
    texts.push_back(absl::FormatTime(format, absl::FromChrono(time), zone));
  }
  return texts;
}

std::string ShownVariable(const std::string& name, const std::string& value) {
  const std::string upper = absl::AsciiStrToUpper(name);
  for (const char* const part :
       {"PASS", "_PWD", "SECRET", "TOKEN", "KEY", "CREDENTIAL", "AUTH", "WEBHOOK"}) {
    if (!value.empty() && absl::StrContains(upper, part)) return "***";
  }
  return HideSecrets(value, Secrecy::kMessage);
}

const char* OverlapWord(Overlap overlap) {
  if (overlap == Overlap::kSkip) return "skip";
  return overlap == Overlap::kQueue ? "queue" : "allow";
}

const char* MissedWord(Missed missed) {
  if (missed == Missed::kNone) return "none";
  return missed == Missed::kLatest ? "latest" : "all";
}

nlohmann::ordered_json PreviewAsJson(const Job& job, sys_seconds now) {
  using Json = nlohmann::ordered_json;
  const JobSettings& settings = job.settings;
  const JobOptions& options = job.options;
  const auto text = [](const std::string& value) { return value.empty() ? Json() : Json(value); };
  const auto time = [](milliseconds value) {
    return value.count() == 0 ? Json() : Json(value.count());
  };
  Json env = Json::object();
  for (const auto& [name, value] : settings.env) env[name] = ShownVariable(name, value);
  return {{"name", job.name},
          {"cron", job.when},
          {"zone", job.zone},
          {"next", InZoneOf(job, NextStarts(job, now), absl::RFC3339_sec)},
          {"command", job.command},
          {"enabled", job.enabled},
          {"env", env},
          {"dir", text(settings.dir)},
          {"user", text(settings.user)},
          {"input", text(settings.input)},
          {"overlap", OverlapWord(options.overlap)},
          {"missed", MissedWord(options.missed)},
          {"spread_ms", milliseconds(options.spread).count()},
          {"ttl_ms", time(options.ttl)},
          {"max_hold_ms", time(options.max_run)},
          {"timeout_ms", time(settings.timeout)},
          {"retries", options.retries},
          {"retry_delay_ms", options.retry_delay.count()},
          {"on_lost", settings.on_lost.empty() ? "term" : settings.on_lost},
          {"grace_ms", settings.grace ? Json(settings.grace->count()) : Json()},
          {"on_failure", settings.on_failure.empty() ? Json() : Json(settings.on_failure)}};
}

// Prints job by job, because a tree of all jobs would take several times their memory.
bool PrintJobsAsJson(const JobsFile& file, sys_seconds now) {
  const auto dump = [](nlohmann::ordered_json json) {
    std::string line = JsonLine(std::move(json));
    line.pop_back();
    return line;
  };
  const char* before = "{\"jobs\":[";
  for (const Job& job : file.jobs) {
    if (!Print(std::exchange(before, ",") + dump(PreviewAsJson(job, now)))) return false;
  }
  return Print("],\"warnings\":" + dump(file.warnings) + "}\n");
}

// Shows where a word begins and ends.
std::string ShownWord(const std::string& word) {
  if (!word.empty() && word.find_first_of(" \t\n'\"") == word.npos) return word;
  return "'" + absl::StrReplaceAll(word, {{"'", "'\\''"}}) + "'";
}

std::string ShownCommand(const std::vector<std::string>& words, bool is_shell_line) {
  return absl::StrJoin(words, " ", [&](std::string* out, const std::string& word) {
    *out += absl::StrReplaceAll(is_shell_line ? word : ShownWord(word), {{"\n", "\\n"}});
  });
}

// Returns the settings that differ from the defaults, in the form of a crontab's comment.
std::vector<std::string> ChangedSettings(const Job& job) {
  const JobSettings& settings = job.settings;
  const JobOptions& options = job.options;
  const JobOptions usual;
  std::vector<std::string> words;
  const auto add = [&](const char* key, const std::string& value) {
    if (!value.empty()) words.push_back(absl::StrCat(key, "=", ShownWord(value)));
  };
  const auto add_time = [&](const char* key, milliseconds time, milliseconds unset = {}) {
    if (time == unset) return;
    add(key, time.count() == 0 ? "0s" : absl::FormatDuration(absl::FromChrono(time)));
  };
  add("user", settings.user);
  add("dir", settings.dir);
  if (options.overlap != usual.overlap) add("overlap", OverlapWord(options.overlap));
  if (options.missed != usual.missed) add("missed", MissedWord(options.missed));
  add_time("spread", options.spread);
  add_time("ttl", options.ttl);
  add_time("maxHold", options.max_run);
  add_time("timeout", settings.timeout);
  if (options.retries != usual.retries) add("retries", absl::StrCat(options.retries));
  add_time("retryDelay", options.retry_delay, usual.retry_delay);
  add("onLost", settings.on_lost);
  if (settings.grace) add_time("grace", *settings.grace, milliseconds(-1));
  return words;
}

// Returns the lines below a job's row.
std::string JobDetails(const Job& job) {
  std::string text;
  const auto add = [&](const char* label, const std::string& value) {
    if (!value.empty()) absl::StrAppend(&text, "    ", label, Printable(value), "\n");
  };
  add("settings:  ", absl::StrJoin(ChangedSettings(job), " "));
  for (const auto& [name, value] : job.settings.env) {
    add("env:       ", absl::StrCat(name, "=", ShownWord(ShownVariable(name, value))));
  }
  add("input:     ", absl::StrReplaceAll(job.settings.input, {{"\n", "\\n"}}));
  add("onFailure: ", ShownCommand(job.settings.on_failure, false));
  return text;
}

std::vector<std::string> PreviewRow(const Job& job, sys_seconds now) {
  const std::vector<sys_seconds> starts = NextStarts(job, now);
  const bool has_seconds = std::ranges::any_of(
      starts, [](sys_seconds time) { return time.time_since_epoch().count() % 60 != 0; });
  std::vector<std::string> row =
      InZoneOf(job, starts, has_seconds ? "%a %Y-%m-%d %H:%M:%S" : "%a %Y-%m-%d %H:%M");
  if (!job.enabled) row.emplace_back("disabled");
  row.resize(kShownTimes, "-");
  row.insert(row.begin(), Printable(job.name));
  row.push_back(job.zone);
  row.push_back(Printable(ShownCommand(job.command, job.settings.is_shell_line)));
  return row;
}

bool PrintJobs(const std::vector<Job>& jobs, sys_seconds now) {
  Rows rows = {{"JOB", "NEXT", "THEN", "AND THEN", "ZONE", "COMMAND"}};
  for (const Job& job : jobs) rows.push_back(PreviewRow(job, now));
  GrowingTable table(kWidestColumn);
  table.Add(rows);  // Only for the widths.
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (!Print(table.Add({rows[i]}) + (i == 0 ? "" : JobDetails(jobs[i - 1])))) return false;
  }
  return true;
}

}  // namespace

bool PrintJobsFile(const JobsFile& file, bool json) {
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  return json ? PrintJobsAsJson(file, now) : PrintJobs(file.jobs, now);
}

}  // namespace holdfast::cli
