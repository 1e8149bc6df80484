#include "holdfast/leader.h"

#include <optional>

#include "absl/status/statusor.h"
#include "holdfast/errors.h"

namespace holdfast {

Leader::Leader(BlockingClient client, std::string name, LeaderOptions options)
    : client_(std::move(client)), name_(std::move(name)), options_(options) {}

absl::Status Leader::Stand(const detail::StatusCall<Term>& function, const std::stop_token& stop) {
  const AcquireOptions acquire = {.ttl = options_.ttl,
                                  .wait = kWaitForever,
                                  .retry_delay = options_.retry_delay,
                                  .gives_way = false,  // Another machine leads at once.
                                  .auto_extend = true};
  while (!stop.stop_requested()) {
    absl::StatusOr<BlockingLock> lock = client_.Acquire(name_, acquire, stop);
    if (!lock.ok()) return stop.stop_requested() ? absl::OkStatus() : lock.status();
    std::stop_source over;
    term_ = lock->fence();
    // The callbacks are destroyed before the release, because a release also fires lost().
    std::optional<absl::Status> result;
    bool lost = false;
    {
      const std::stop_callback on_stop(stop, [&over] { over.request_stop(); });
      const std::stop_callback on_lost(lock->lost(), [this, &over] {
        term_ = 0;
        over.request_stop();
      });
      const Term term(lock->fence(), over.get_token());
      try {
        result = function(term);
      } catch (...) {
        term_ = 0;
        throw;
      }
      lost = lock->valid_for().count() == 0;
    }
    term_ = 0;
    static_cast<void>(lock->Release());
    if (!lost || stop.stop_requested()) return *std::move(result);
  }
  return absl::OkStatus();
}

}  // namespace holdfast
