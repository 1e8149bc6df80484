#include "config/variables.h"

#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <string_view>

#include "base/assert.h"

namespace holdfast::config {
namespace {

thread_local const Variables* replacing_variables = nullptr;

bool IsOwnVariable(std::string_view name) { return name.starts_with("HOLDFAST_"); }

}  // namespace

std::string GetVariable(const char* variable) {
  std::string value;
  if (replacing_variables != nullptr && IsOwnVariable(variable)) {
    const auto found = replacing_variables->find(variable);
    if (found != replacing_variables->end()) value = found->second;
  } else if (const char* const found = std::getenv(variable)) {
    value = found;
  }
  value.erase(value.find_last_not_of("\r\n") + 1);
  return value;
}

Variables OwnVariablesOfProcess() {
  std::size_t count = 0;
  while (environ != nullptr && environ[count] != nullptr) ++count;
  return OwnVariablesAmong({environ, count});
}

Variables OwnVariablesAmong(std::span<const char* const> entries) {
  Variables variables;
  for (const std::string_view entry : entries) {
    const std::size_t sign = entry.find('=');
    const bool has_value = sign != entry.npos && sign + 1 < entry.size();
    if (!has_value || !IsOwnVariable(entry)) continue;
    variables.emplace(entry.substr(0, sign), entry.substr(sign + 1));
  }
  return variables;
}

ScopedVariables::ScopedVariables(const Variables& variables) {
  core::Assert(replacing_variables == nullptr, "variables are replaced once at a time");
  replacing_variables = &variables;
}

ScopedVariables::~ScopedVariables() { replacing_variables = nullptr; }

}  // namespace holdfast::config
