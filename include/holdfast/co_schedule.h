// Runs a coroutine on only one of the hosts that start it.
//
//   absl::Status done = co_await holdfast::CoRunOnce(client, "report", {.instant = due}, report);
#ifndef HOLDFAST_CO_SCHEDULE_H_
#define HOLDFAST_CO_SCHEDULE_H_

#include <memory>
#include <string_view>
#include <utility>

#include "holdfast/client.h"
#include "holdfast/co_atomize.h"
#include "holdfast/detail/held_call.h"
#include "holdfast/names.h"
#include "holdfast/schedule.h"

namespace holdfast {

// Runs the coroutine `function`, unless another client has started or will start this job for the
// same scheduled time. This is RunOnce for a function that returns an asio::awaitable, and has the
// same results and errors. If `function` owns memory, such as a captured string, put it into a
// variable first, because gcc 12 would destroy a temporary twice (see holdfast/client.h).
// Cancellation: as for CoAtomized. If the function was not called, another client may run the job.
template <class Function>
auto CoRunOnce(const Client& client, std::string_view job, RunOnceOptions options,
               Function function) {
  using State = detail::Decoration<Client, detail::FixedChannel, Function>;
  return detail::RunHeld<State>(std::make_shared<const State>(
      State{client, detail::ToAcquire(options), {Names(job)}, std::move(function)}));
}

}  // namespace holdfast

#endif  // HOLDFAST_CO_SCHEDULE_H_
