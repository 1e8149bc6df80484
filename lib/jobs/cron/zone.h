// Finds time zones by name, and keeps their rules up to date when tzdata is updated.
#ifndef HOLDFAST_JOBS_CRON_ZONE_H_
#define HOLDFAST_JOBS_CRON_ZONE_H_

#include <atomic>
#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace holdfast::detail {

// The rules of a zone, as they were last read from its file. They live as long as the process.
using ZoneRules = std::atomic<absl::TimeZone>;

// Reads the zone of an IANA name. Refuses names whose meaning depends on the host. A zone keeps its
// rules if its file has become unreadable, as it may be during an update.
absl::StatusOr<const ZoneRules*> FindZone(std::string_view name);

// Returns the present rules of a zone, or those of UTC if FindZone() fails.
absl::TimeZone ZoneOrUtc(std::string_view name);

// Reads all zones again that FindZone() was asked for, including those that were missing.
void RereadZones();

// Returns a number that grows whenever a zone gets other rules, or a missing zone appears.
std::uint64_t CountZoneChanges();

}  // namespace holdfast::detail

#endif  // HOLDFAST_JOBS_CRON_ZONE_H_
