// What can be known about a job's shell line without running it.
#ifndef HOLDFAST_CLI_COMMON_SHELL_LINE_H_
#define HOLDFAST_CLI_COMMON_SHELL_LINE_H_

#include <cstddef>
#include <functional>
#include <string>

namespace holdfast::cli {

// The shell that runs a line.
struct Shell {
  // Whether this file knows its syntax and its builtins.
  bool IsKnown() const;
  bool HasFunction(const std::string& name) const;

  std::string path;
  std::function<bool(const std::string& name)> has_variable;
};

// The word of a shell line that names its first program, after any assignments and preparations.
struct ProgramWord {
  std::string text = {};  // Empty if there is none, or if in doubt.
  std::size_t start = 0;
  bool has_exec = false;         // Its command begins with `exec`.
  bool ends_line = false;        // No other command follows.
  bool may_be_function = false;  // The line has read a script before.
};

// Returns the line without its comment, and with _ for each character that separates no commands
// because it is quoted, in brackets or part of a redirection.
std::string OutlineOf(const std::string& line);

ProgramWord FirstProgramIn(const std::string& line);

// Whether the shell takes the word as it is, except for a leading ~.
bool IsPlainProgram(const std::string& word);

// Whether the word is a keyword or a builtin of a known shell.
bool IsWordOfShells(const std::string& word);

// Whether `exec` before the program changes only who receives the signals.
bool CanAddExec(const ProgramWord& program, const Shell& shell);

// Whether any command of the line has the word `exec`.
bool MentionsExec(const std::string& line);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_SHELL_LINE_H_
