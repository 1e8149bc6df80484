// Splits the command line before the parser gets it, and reports wrong command lines.
#ifndef HOLDFAST_CLI_COMMON_USAGE_H_
#define HOLDFAST_CLI_COMMON_USAGE_H_

#include <string>
#include <vector>

#include "CLI/App.hpp"

namespace holdfast::cli {

using Arguments = std::vector<std::string>;

// Makes `holdfast COMMAND --help` of `holdfast help COMMAND`, and puts options that every command
// has behind the command: `holdfast --nodes URL run …`.
Arguments CommandFirst(Arguments arguments);

// Returns the words after `--`. For `run` and `elect`, these words are the command to run, and are
// removed from `arguments`. For other commands, the words stay as names, escaped so that the parser
// does not read a leading `-` as a flag.
Arguments TakeBehindMark(Arguments& arguments);

// Makes the options of `parser` get the words that TakeBehindMark() left, as they were.
void ReadNames(CLI::App& parser);

// Whether --json is among the options, for errors that come without a parsed command.
bool AsksForJson(const Arguments& arguments);

// Returns the words that the parser had no use for.
Arguments UnexpectedIn(const CLI::App& app);

// Returns `text`, and which of `words` was probably meant by `typed`.
std::string WithSuggestion(const std::string& text, const std::string& typed,
                           const Arguments& words);

// Returns that the `unexpected` words do not begin with one of the `commands`.
std::string NoCommandText(const Arguments& unexpected, const Arguments& commands);

// Returns what is wrong with a word that the command does not know.
std::string UnexpectedText(const std::string& word, const CLI::App& command);

// Prints what is wrong, and the way out. Returns the exit code.
int ReportUsage(const CLI::ParseError& error, const CLI::App& app, const Arguments& arguments);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_USAGE_H_
