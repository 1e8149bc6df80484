// The words of the command line, before the parser gets them.
#ifndef HOLDFAST_CLI_ARGUMENTS_H_
#define HOLDFAST_CLI_ARGUMENTS_H_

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

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_ARGUMENTS_H_
