// The configuration of a client in C, Node or Python.
#ifndef HOLDFAST_CONFIG_PACKAGES_H_
#define HOLDFAST_CONFIG_PACKAGES_H_

#include <optional>

#include "absl/status/statusor.h"
#include "config/variables.h"
#include "holdfast/sync/config.h"

namespace holdfast::config {

// The arguments of holdfast_open_with. With neither a text nor a path, the variables apply. So they
// do below a text that names no servers.
struct PackageArguments {
  const char* text = nullptr;
  const char* path = nullptr;
  bool has_password_function = false;
  // See holdfast_open_with_variables.
  std::optional<Variables> runtime_variables = {};
  const char* name_of_runtime_variables = "";
};

// A variable that is set but has no effect gives an error if it would decide where a lock lives or
// how long it lasts, and otherwise a notice. Such a variable cannot be applied instead, because
// that could move the locks of an existing application.
absl::StatusOr<Config> ReadPackageConfig(const PackageArguments& arguments);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_PACKAGES_H_
