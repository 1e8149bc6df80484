// The environment variables of the process, or a runtime's own copy of them.
#ifndef HOLDFAST_CONFIG_VARIABLES_H_
#define HOLDFAST_CONFIG_VARIABLES_H_

#include <map>
#include <span>
#include <string>

namespace holdfast::config {

// Reads a variable of this process. Strips line ends, as $(cat FILE) does in a shell: files with
// secrets often end with one.
std::string GetVariable(const char* variable);

using Variables = std::map<std::string, std::string>;

// Returns this process's variables whose names begin with HOLDFAST_, except for empty ones.
Variables OwnVariablesOfProcess();
// The same for a list of texts NAME=value.
Variables OwnVariablesAmong(std::span<const char* const> entries);

// While it lives, GetVariable() on this thread takes the HOLDFAST_* variables from `variables`.
class ScopedVariables {
 public:
  explicit ScopedVariables(const Variables& variables);
  ~ScopedVariables();
  ScopedVariables(const ScopedVariables&) = delete;
  ScopedVariables& operator=(const ScopedVariables&) = delete;
};

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_VARIABLES_H_
