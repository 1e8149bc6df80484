#include "cli/common/shell_line.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"

namespace holdfast::cli {
namespace {

// The keywords and builtins of sh, dash, ash and bash.
constexpr std::string_view kWordsOfShells =
    " . alias bg bind break builtin caller case cd chdir command compgen complete compopt continue "
    "coproc declare dirs disown do done echo elif else enable esac eval exec exit export false fc "
    "fg fi for function getopts hash help history if in jobs kill let local logout mapfile popd "
    "printf pushd pwd read readarray readonly return select set shift shopt source suspend test "
    "then time times trap true type typeset ulimit umask unalias unset until wait while ";

bool IsOfVariableName(char c) { return absl::ascii_isalnum(c) || c == '_'; }

bool AssignsVariable(absl::string_view word) {
  const std::size_t sign = word.find('=');
  return sign != word.npos && std::ranges::all_of(word.substr(0, sign), IsOfVariableName);
}

// Whether OutlineOf() may take a part of a value or of a here-document for a command. It does not
// know that quotes can nest.
bool MayHideText(const std::string& line) {
  if (line.contains("<<") || line.contains("$'")) return true;
  const bool substitutes = line.contains("$(") || line.contains("${") || line.contains('`');
  return substitutes && line.contains('"');
}

// Whether the word is such as $HOME/report, ${HOME}/report or "$HOME"/report.
bool IsPathAfterVariable(std::string word) {
  std::erase(word, '"');
  const std::size_t slash = word.find('/');
  if (!word.starts_with('$') || slash == word.npos) return false;
  std::string name = word.substr(1, slash - 1);
  if (name.starts_with('{') && name.ends_with('}')) name = name.substr(1, name.size() - 2);
  return std::ranges::all_of(name, IsOfVariableName) && IsPlainProgram(word.substr(slash));
}

}  // namespace

bool Shell::IsKnown() const {
  const std::string name = path.substr(path.rfind('/') + 1);
  // bash takes functions and settings from variables.
  return std::string_view(" sh dash ash bash ").contains(" " + name + " ") &&
         !has_variable("BASH_ENV");
}

bool Shell::HasFunction(const std::string& name) const {
  return has_variable("BASH_FUNC_" + name + "%%");
}

std::string OutlineOf(const std::string& line) {
  std::string outline;
  char quote = 0;
  int depth = 0;
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char c = line[at], before = at > 0 ? line[at - 1] : ' ';
    if (c == '\\' && quote != '\'') {
      outline += '_';
      ++at;
    } else if (quote != 0) {
      if (c == quote) quote = 0;
    } else if (std::string_view("'\"`").contains(c)) {
      quote = c;
    } else if (c == '#' && absl::ascii_isblank(before)) {
      return line.find('\n', at) == line.npos ? outline : "";
    } else if (std::string_view("({})").contains(c)) {
      depth += c == '(' || c == '{' ? 1 : -1;
    }
    const bool redirects = c == '&' && (before == '>' || before == '<' || line[at + 1] == '>');
    outline += quote != 0 || depth > 0 || redirects ? '_' : c;
  }
  return quote == 0 && depth == 0 ? outline : "";
}

ProgramWord FirstProgramIn(const std::string& line) {
  constexpr std::string_view kPreparingWords[] = {"cd", ".", "source", "export", "set", "umask"};
  constexpr char kSeparators[] = ";&|\n";
  const std::string outline(absl::StripTrailingAsciiWhitespace(OutlineOf(line)));
  bool has_read_script = false;
  for (const absl::string_view command : absl::StrSplit(outline, absl::ByAnyChar(kSeparators))) {
    bool has_exec = false;
    for (const auto word : absl::StrSplit(command, absl::ByAnyChar(" \t"), absl::SkipEmpty())) {
      has_exec = has_exec || word == "exec";
      if (AssignsVariable(word) || word == "exec") continue;
      const auto start = static_cast<std::size_t>(word.data() - outline.data());
      if (MayHideText(line.substr(0, start))) return {};
      const std::string text = line.substr(start, word.size());
      has_read_script = has_read_script || text == "." || text == "source";
      if (std::ranges::contains(kPreparingWords, text)) break;
      return {.text = text,
              .start = start,
              .has_exec = has_exec,
              .ends_line = outline.find_first_of(kSeparators, start) == outline.npos,
              .may_be_function = has_read_script};
    }
  }
  return {};
}

bool IsPlainProgram(const std::string& word) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) || std::string_view("_./+-~").contains(c);
  };
  return !word.empty() && !word.starts_with('-') && std::ranges::all_of(word, is_plain);
}

bool IsWordOfShells(const std::string& word) { return kWordsOfShells.contains(" " + word + " "); }

bool CanAddExec(const ProgramWord& program, const Shell& shell) {
  if (!shell.IsKnown() || !program.ends_line || program.has_exec) return false;
  if (IsPathAfterVariable(program.text)) return true;
  if (!IsPlainProgram(program.text)) return false;
  const bool is_path = program.text.contains('/');
  const bool may_need_shell =
      program.may_be_function || IsWordOfShells(program.text) || shell.HasFunction(program.text);
  return is_path || !may_need_shell;
}

bool MentionsExec(const std::string& line) {
  const std::vector<std::string> words = absl::StrSplit(line, absl::ByAnyChar(" \t\n;&|"));
  return std::ranges::contains(words, "exec");
}

}  // namespace holdfast::cli
