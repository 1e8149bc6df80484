// The options of the C interface, as those of the C++ library.
#ifndef HOLDFAST_BINDINGS_C_OPTIONS_H_
#define HOLDFAST_BINDINGS_C_OPTIONS_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "holdfast/c.h"
#include "holdfast/options.h"

namespace holdfast::c {

// Refuses a number that cannot even be converted. The client checks the real bounds.
absl::Status CheckNumber(const char* name, std::int64_t value, std::int64_t most = 1LL << 42);

// `given` may be null. `configured` is the `lock` section of the configuration.
absl::StatusOr<AcquireOptions> ToAcquireOptions(const holdfast_options* given,
                                                const AcquireOptions& configured);

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_OPTIONS_H_
