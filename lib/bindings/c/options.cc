// The options of the C interface, as those of the C++ library.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstring>

#include "base/status.h"
#include "bindings/c/locks.h"
#include "holdfast/sync/run_once.h"
#include "lock/core/limits.h"

namespace holdfast::c {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kDefaultMaxHold = std::chrono::hours(1);

static_assert(HOLDFAST_WAIT_FOREVER == kWaitForever.count());
static_assert(HOLDFAST_OVERLAP_SKIP == static_cast<int>(Overlap::kSkip) &&
              HOLDFAST_OVERLAP_QUEUE == static_cast<int>(Overlap::kQueue) &&
              HOLDFAST_OVERLAP_ALLOW == static_cast<int>(Overlap::kAllow));
static_assert(HOLDFAST_UNKNOWN_SKIP == static_cast<int>(Unknown::kSkip) &&
              HOLDFAST_UNKNOWN_RUN == static_cast<int>(Unknown::kRun));

// A program that was built with a later header may run if it sets none of the later fields.
// The fields that an earlier header lacks get their defaults.
absl::StatusOr<holdfast_options> InThisVersion(const void* given) {
  holdfast_options options = HOLDFAST_OPTIONS_INIT;
  if (given == nullptr) return options;
  constexpr std::int64_t kFirstSize = offsetof(holdfast_options, unknown), kSize = sizeof options;
  const std::int64_t size = *static_cast<const std::int64_t*>(given);
  if (size != kFirstSize && (size < kSize || size > 16 * kSize)) {
    return absl::InvalidArgumentError("the options were not set up with HOLDFAST_OPTIONS_INIT");
  }
  const std::int64_t known = std::min(size, kSize);
  std::memcpy(&options, given, static_cast<std::size_t>(known));
  const auto* bytes = static_cast<const signed char*>(given);
  if (std::all_of(bytes + known, bytes + size, [](int byte) { return byte == -1; })) return options;
  return absl::InvalidArgumentError("an option needs a later version of libholdfast_c");
}

// Sets the options whose fields are not HOLDFAST_DEFAULT, and keeps the first error.
struct Fields {
  template <class Option>
  void Read(const char* name, std::int64_t field, Option& option, std::int64_t most = kLargest) {
    if (field == HOLDFAST_DEFAULT || !status.ok()) return;
    status = core::CheckNumber<std::int64_t>(name, field, 0, most);
    if (status.ok()) option = static_cast<Option>(field);
  }

  absl::Status status;
};

absl::StatusOr<Firing> FiringOf(const holdfast_options& given) {
  const auto now = floor<milliseconds>(std::chrono::system_clock::now().time_since_epoch());
  milliseconds at = now;
  milliseconds period{0};
  Overlap overlap = RunOnceOptions{}.overlap;
  Unknown unknown = Unknown::kSkip;
  Fields fields;
  fields.Read("once_at_ms", given.once_at_ms, at);
  fields.Read("once_per_ms", given.once_per_ms, period);
  fields.Read("overlap", given.overlap, overlap, HOLDFAST_OVERLAP_ALLOW);
  fields.Read("unknown", given.unknown, unknown, HOLDFAST_UNKNOWN_RUN);
  if (!fields.status.ok()) return fields.status;
  // Both are usually a wrong unit, with which the job would never run, or run on every host.
  if (at < now - std::chrono::days(31)) {
    return absl::InvalidArgumentError("the job's time is more than 31 days ago: check its unit");
  }
  if (given.once_at_ms == HOLDFAST_DEFAULT && period < std::chrono::seconds(2)) {
    return absl::InvalidArgumentError(
        "the job's period must be at least 2 s, more than clocks differ: check its unit");
  }
  RETURN_IF_ERROR(core::CheckRange("the job's period", period, {}, std::chrono::days(2 * 366)));
  return Firing{
      .instant = Firing::Time(at),
      .apart = period / 2,
      .overlap = overlap,
      .unknown = unknown,
      .waits_for_quarantine = unknown == Unknown::kRun && given.wait_ms == HOLDFAST_DEFAULT};
}

}  // namespace

absl::StatusOr<AcquireOptions> ToAcquireOptions(const holdfast_options* given,
                                                const AcquireOptions& configured,
                                                bool has_configured_ttl) {
  ASSIGN_OR_RETURN(const holdfast_options complete, InThisVersion(given));
  given = &complete;
  Fields fields;
  AcquireOptions options = configured;
  if (given->once_at_ms != HOLDFAST_DEFAULT || given->once_per_ms != HOLDFAST_DEFAULT) {
    ASSIGN_OR_RETURN(options.firing, FiringOf(*given));
    options.wait = RunOnceOptions{}.wait;
    options.ends_at_refused_certificate = given->wait_ms == HOLDFAST_DEFAULT;
  } else if (given->overlap != HOLDFAST_DEFAULT) {
    return absl::InvalidArgumentError("overlap is for jobs: set once_at_ms or once_per_ms, too");
  } else if (given->unknown > HOLDFAST_UNKNOWN_SKIP) {  // A shorter initializer list leaves 0.
    return absl::InvalidArgumentError("unknown is for jobs: set once_at_ms or once_per_ms, too");
  }
  options.auto_extend = true;
  // The caller has no field that would lift the configured limit.
  if (options.firing || given->wait_ms != HOLDFAST_DEFAULT) options.max_attempts = 0;
  fields.Read("ttl_ms", given->ttl_ms, options.ttl);
  fields.Read("wait_ms", given->wait_ms, options.wait);
  fields.Read("auto_extend", given->auto_extend, options.auto_extend, 1);
  fields.Read("fair", given->fair, options.fair, 1);
  fields.Read("shared", given->shared, options.shared, 1);
  fields.Read("max_holders", given->max_holders, options.max_holders, INT32_MAX);
  if (options.max_hold.count() == 0) options.max_hold = kDefaultMaxHold;
  options.max_hold = options.auto_extend ? std::max(options.max_hold, options.ttl) : milliseconds();
  fields.Read("max_hold_ms", given->max_hold_ms, options.max_hold);
  if (!fields.status.ok()) return fields.status;
  if (given->max_hold_ms == HOLDFAST_DEFAULT) return options;
  if (given->ttl_ms == HOLDFAST_DEFAULT && !has_configured_ttl) {
    options.ttl = detail::DefaultTtlWithin(options.ttl, options.max_hold);
  }
  // The client would take a ttl that was set to 10 s for the default, and lower it.
  RETURN_IF_ERROR(core::CheckMaxHold(options));
  return options;
}

}  // namespace holdfast::c
