// Finds variables that look like those of Holdfast, but spell a setting that has no variable. Those
// that would decide where a lock lives or how long it lasts, such as HOLDFAST_KEY_PREFIX, are
// errors, and the others get a notice. A script may pass such a variable on to the setting, so
// nothing is reported if the setting has that value anyway. No message shows a value.
#ifndef HOLDFAST_CONFIG_GUESSED_VARIABLES_H_
#define HOLDFAST_CONFIG_GUESSED_VARIABLES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "config/reader.h"
#include "holdfast/options.h"

namespace holdfast::config {

// Adds the notices for the settings of a client. Variables for credentials and certificates get
// none, because the failed connection says where those belong.
// Errors: kInvalidArgument for the key prefix and the database, and for a variable that asks for
//   TLS if no server uses it.
absl::Status CheckGuessedVariables(const ClientOptions& locks, Consumer consumer,
                                   std::vector<std::string>& notices);

// The same for the times of a lock.
// Errors: kInvalidArgument for the TTL and the longest hold.
absl::Status CheckGuessedVariables(const AcquireOptions& lock, Consumer consumer,
                                   std::vector<std::string>& notices);

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_GUESSED_VARIABLES_H_
