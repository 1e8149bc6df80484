// Keeps passwords out of the output of the program, also where a URL is given by mistake.
#ifndef HOLDFAST_CLI_COMMON_SECRETS_H_
#define HOLDFAST_CLI_COMMON_SECRETS_H_

#include <string>
#include <vector>

namespace holdfast::cli {

// Finds the passwords in the arguments and in the HOLDFAST_ variables. A message does not show
// where a password with blanks or quotes ends, but the argument does. Call it before threads start.
void RecordSecrets(const std::vector<std::string>& arguments);

// Each level also hides what the levels before it hide.
enum class Secrecy {
  kData,     // Redis URLs that RecordSecrets() found. Other values are exact, for programs to read.
  kMessage,  // The login in any URL, and password parameters.
  kMistake,  // Arguments like user:password@host, which elsewhere may be names of locks.
};

// Returns `text` with `***` instead of passwords.
std::string HideSecrets(std::string text, Secrecy secrecy);

// Returns `word` with a `*` for each byte of the logins and password parameters in its Redis URLs.
std::string OverwriteUrlPasswords(const std::string& word);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_SECRETS_H_
