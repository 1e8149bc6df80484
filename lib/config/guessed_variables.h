// Finds variables that look like those of Holdfast, but spell a setting that has no variable. Those
// that would decide where a lock lives or how long it lasts, such as HOLDFAST_KEY_PREFIX, are
// errors, and the others get a notice. A script may pass such a variable on to the setting, so
// nothing is reported if the setting has that value anyway. No message shows a value.
#ifndef HOLDFAST_CONFIG_GUESSED_VARIABLES_H_
#define HOLDFAST_CONFIG_GUESSED_VARIABLES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "config/reader.h"
#include "holdfast/options.h"

namespace holdfast::config {

// Returns the notices for the settings of a client. The style of `locks` decides whether the
// messages advise flags.
// Errors: kInvalidArgument for the key prefix and the database.
absl::StatusOr<std::vector<std::string>> CheckGuessedVariables(const ClientOptions& locks,
                                                               bool has_password_function = false);

// The same for the times of a lock.
// Errors: kInvalidArgument for the TTL and the longest hold.
absl::StatusOr<std::vector<std::string>> CheckGuessedVariables(const AcquireOptions& lock,
                                                               Consumer consumer);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_GUESSED_VARIABLES_H_
