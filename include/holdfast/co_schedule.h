// Runs a coroutine on only one of the hosts that start it.
//
//   absl::Status done = co_await holdfast::CoRunOnce(client, "report", {.instant = due}, report);
//
// This header is for standalone Asio. For Boost.Asio, include holdfast/sync/boost_asio.h instead.
#ifndef HOLDFAST_CO_SCHEDULE_H_
#define HOLDFAST_CO_SCHEDULE_H_

#include <string_view>
#include <utility>

#include "holdfast/client.h"
#include "holdfast/co_atomize.h"
#include "holdfast/detail/held_call.h"
#include "holdfast/names.h"
#include "holdfast/sync/run_once.h"

namespace holdfast {

// Runs a job on only one of the hosts that call CoRunOnce with the same `job` name and the same
// scheduled time (`options.instant`). That host awaits `function`, which must return an
// asio::awaitable, under the lock named `job`.
// Result: as with RunOnce, awaiting the call yields the function's result as an absl::Status or
//   absl::StatusOr. If another host has already started the job, IsAlreadyRun(status) is true.
// Cancellation: if the call is cancelled before the function has started, it ends with kCancelled,
//   and another host may run the job. A running function must handle the cancellation itself.
//   If it then fails or throws, a run with `RunOnceOptions::recoveries` counts as interrupted.
template <class Function>
auto CoRunOnce(const Client& client, std::string_view job, RunOnceOptions options,
               Function function) {
  return detail::RunJobHeld(client, Names(job), detail::ToAcquire(options), std::move(function));
}

}  // namespace holdfast

#endif  // HOLDFAST_CO_SCHEDULE_H_
