// Reads points in time from the command line, in each form that the program prints.
#ifndef HOLDFAST_CLI_COMMON_INSTANTS_H_
#define HOLDFAST_CLI_COMMON_INSTANTS_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace holdfast::cli {

// Reads RFC 3339, or a time as in the tables: "2027-03-28 03:30:00 CEST", or with "UTC" or "+03".
// An abbreviation must be that of the local zone or of `job_zone` at that time.
//
// A time without a zone needs a `job_zone`. With a weekday, as `schedule --check` prints it, it is
// in that zone. Otherwise it must mean the same there and in the local zone.
//
// Errors: kInvalidArgument, with the readings of an ambiguous time.
absl::StatusOr<absl::Time> ReadInstant(const std::string& text,
                                       std::optional<absl::TimeZone> job_zone = std::nullopt);

// Whether `text` is written as in the tables, so that a job's zone may give it a meaning.
bool IsClockText(const std::string& text);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_INSTANTS_H_
