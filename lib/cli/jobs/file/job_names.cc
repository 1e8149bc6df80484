#include "cli/jobs/file/job_names.h"

#include <algorithm>
#include <cstdint>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/time.h"
#include "cli/jobs/file/crontab_line.h"
#include "cli/jobs/file/job_keys.h"
#include "jobs/core/heartbeats.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kLongestProgramName = 32;
constexpr char kUnknownProgram[] = "job";

// Commands that only prepare for the next command of the line.
constexpr std::string_view kPreparations[] = {
    "cd", "test", "[", "[[", "if", ".", "source", "export", "sleep", "umask", "command", "set"};
// Programs that run what their arguments name.
constexpr std::string_view kLaunchers[] = {
    "then", "exec", "env", "nice",   "ionice", "nohup", "timeout", "chronic",
    "sh",   "bash", "php", "python", "perl",   "ruby",  "node",    "bundle"};

// Returns the file name at the front of `word`, without quotes and signs of the shell.
std::string_view FileNameIn(std::string_view word) {
  word.remove_prefix(std::min(word.find_first_not_of("'\"({!"), word.size()));
  word = word.substr(0, word.find_first_of(";&|<>)"));
  word.remove_prefix(word.rfind('/') + 1);
  return word.substr(0, word.find_first_of("'\""));
}

bool IsLauncher(std::string_view name) {
  // A version may follow, or the backquote that ends `which php`.
  return std::ranges::contains(kLaunchers,
                               name.substr(0, name.find_last_not_of("0123456789.`") + 1));
}

bool IsProgramName(std::string_view name) {
  return !name.empty() && absl::ascii_isalpha(name.front()) && !IsLauncher(name) &&
         std::ranges::all_of(name, [](char c) {
           return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
         });
}

// What the hash of a name covers, each in addition to those before it.
enum class NameBasis : std::uint8_t { kCommand, kTimes, kVariables };

// Returns the job's program, and a hash of the texts.
std::string HashedName(const Job& job, const std::vector<std::string>& texts) {
  std::string all;
  for (const std::string& text : texts) all += text + '\0';
  const std::uint64_t hash = core::HashOfJobName(all);
  const auto folded = static_cast<std::uint32_t>(hash ^ hash >> 32);
  return absl::StrCat(ProgramOf(job.command.back()), "-", absl::Hex(folded, absl::kZeroPad8));
}

std::string NameOf(const Job& job, NameBasis basis) {
  std::vector<std::string> texts = {job.settings.user, job.command.back(), job.settings.input};
  if (basis >= NameBasis::kTimes) {
    texts.push_back(absl::AsciiStrToLower(job.when));
    // Other commands read the file without --zone, and must find the same names.
    texts.push_back(job.has_stated_zone ? job.zone : "UTC");
  }
  if (basis >= NameBasis::kVariables) {
    for (const auto& [name, value] : std::map(job.settings.env.begin(), job.settings.env.end())) {
      texts.push_back(absl::StrCat(name, "=", value));
    }
  }
  return HashedName(job, texts);
}

bool IsVariableWord(std::string_view word) {
  const std::string_view name = FileNameIn(word);
  const bool has_braces = word.contains("${") && name.ends_with('}');
  return has_braces || (name.contains('$') && !name.contains("$("));
}

// Whether a word that gives no name is a program nevertheless. Examples are 7z, and the second word
// of `which tool`.
bool IsNamelessProgram(std::string_view word) {
  const std::string_view name = FileNameIn(word);
  const bool opens_substitution =
      (name.starts_with('`') || name.starts_with("$(")) && IsUnfinished(word);
  return std::ranges::any_of(name, absl::ascii_isalpha) && !opens_substitution &&
         !IsLauncher(name) && !core::ParseDuration(name).ok();
}

// As in "nice -n $LEVEL". The -c of a shell is followed by a program.
bool IsOptionWithValue(std::string_view word, std::string_view launcher) {
  if (word == "-c") return launcher == "ionice";
  if (word == "-u") return launcher == "env";
  return word == "-n" || word == "-k" || word == "-s";
}

// Whether the rest of a command has more than redirections.
bool HasArgument(std::string_view rest) {
  while (!rest.empty()) {
    const std::string_view word = TakeWord(rest);
    const std::size_t sign = word.find_first_not_of("0123456789&");
    const bool redirects = sign != word.npos && (word[sign] == '<' || word[sign] == '>');
    if (!redirects) return word.find_first_of("#;&|)}") != 0;
    const bool has_target = !word.ends_with('<') && !word.ends_with('>');
    const std::string_view target = has_target ? word : TakeWord(rest);
    if (target.ends_with(';')) return false;
  }
  return false;
}

}  // namespace

std::string ProgramOf(std::string_view line) {
  bool preparing = false;
  bool is_in_arguments = false;  // Of a program that gives no name.
  std::string_view previous;
  std::string_view launcher;  // The one whose options are being read.
  for (line = WithoutBlanks(line); !line.empty() && !line.starts_with('#');) {
    const std::string_view word = TakeWord(line);
    const bool is_assignment = word.contains('=');
    // The next words belong to the value, which may be a secret.
    if (is_assignment && IsUnfinished(word.substr(word.find('=')))) break;
    const std::string_view name = is_assignment ? "" : FileNameIn(word);
    preparing = preparing || std::ranges::contains(kPreparations, name);
    if (!preparing && IsProgramName(name)) {
      const bool is_redirection = previous.ends_with('<') || previous.ends_with('>');
      if (is_in_arguments && !is_redirection) break;
      return std::string(name.substr(0, kLongestProgramName));
    }
    const bool ends_command = word.ends_with(';') || word.ends_with("&&") || word.ends_with("||");
    const bool is_option = word.starts_with('-') || IsOptionWithValue(previous, launcher);
    const bool is_time_limit = !is_option && launcher == "timeout";
    if (!is_option) launcher = name;
    const bool may_be_program = !preparing && !is_assignment && !is_option && !is_time_limit;
    if (may_be_program && !ends_command && IsVariableWord(word) && HasArgument(line)) break;
    if (may_be_program && IsNamelessProgram(word)) is_in_arguments = true;
    if (ends_command || word.ends_with('|') || word.ends_with('&')) is_in_arguments = false;
    if (ends_command) preparing = false;
    previous = word;
  }
  return kUnknownProgram;
}

void NameJobs(std::vector<Job>& jobs) {
  std::vector<Job*> open;
  for (Job& job : jobs) {
    if (job.has_generated_name) open.push_back(&job);
  }
  std::map<std::string, int> uses;
  for (const NameBasis basis : {NameBasis::kCommand, NameBasis::kTimes, NameBasis::kVariables}) {
    if (open.empty()) return;
    for (Job* const job : open) job->name = NameOf(*job, basis);
    uses.clear();
    for (const Job& job : jobs) ++uses[job.name];
    std::erase_if(open, [&](const Job* job) { return uses[job->name] == 1; });
  }
  uses.clear();
  for (Job* const job : open) {
    if (const int number = ++uses[job->name]; number > 1) absl::StrAppend(&job->name, "-", number);
  }
}

std::string NameWithFile(const Job& job) {
  return HashedName(job, {job.name, job.file.substr(job.file.rfind('/') + 1)});
}

bool NameCoversVariables(const Job& job) {
  return job.has_generated_name && job.name.starts_with(NameOf(job, NameBasis::kVariables));
}

}  // namespace holdfast::cli
