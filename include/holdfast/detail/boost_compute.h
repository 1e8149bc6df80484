// Runs the computation of BoostCache::GetOrCompute on a Boost.Asio executor. Not for direct use.
#ifndef HOLDFAST_DETAIL_BOOST_COMPUTE_H_
#define HOLDFAST_DETAIL_BOOST_COMPUTE_H_

#include <exception>
#include <memory>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>

// Boost 1.77 uses std::exchange here without including `<utility>`.
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>

#include "holdfast/cache_options.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/boost_call.h"
#include "holdfast/detail/coroutine_check.h"
#include "holdfast/detail/result.h"
#include "holdfast/detail/thrown.h"
#include "holdfast/sync/cache.h"

namespace holdfast::detail::boost_asio {

using Computed = absl::StatusOr<std::string>;

template <class Compute>
concept CallbackCompute = std::is_invocable_v<Compute&, BlockingCache::Done> &&
                          std::is_void_v<std::invoke_result_t<Compute&, BlockingCache::Done>>;

template <CallbackCompute Compute>
void RunCompute(const io::any_io_executor&, Compute compute, BlockingCache::Done done) {
  // Shared, so that an exception is reported before the callback counts as dropped.
  const auto shared = std::make_shared<BlockingCache::Done>(std::move(done));
  BlockingCache::Done answer = [shared](Computed value) { (*shared)(std::move(value)); };
#if defined(__cpp_exceptions)
  try {
    compute(std::move(answer));
  } catch (...) {
    (*shared)(ThrownError(std::current_exception()));
  }
#else
  compute(std::move(answer));
#endif
}

#if defined(BOOST_ASIO_HAS_CO_AWAIT) && defined(__cpp_exceptions)

template <class Compute>
concept CoroutineCompute =
    std::is_invocable_v<Compute&> && CoroutineResult<std::invoke_result_t<Compute&>>;

// gcc warns that the frame of this coroutine refers to the user's lambda, which has no linkage.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

// The frame owns `compute`, whose captures its coroutine refers to.
template <class Compute>
io::awaitable<Computed> AwaitCompute(Compute compute) {
  co_return Computed(detail::ToResult(co_await compute()));
}

#pragma GCC diagnostic pop

template <CoroutineCompute Compute>
void RunCompute(const io::any_io_executor& executor, Compute compute, BlockingCache::Done done) {
  io::co_spawn(executor, boost_asio::AwaitCompute(std::move(compute)),
               [done = std::move(done)](const std::exception_ptr& thrown, Computed value) mutable {
                 if (thrown) value = ThrownError(thrown);
                 done(std::move(value));
               });
}

#endif  // BOOST_ASIO_HAS_CO_AWAIT

// Lets the client's thread start a computation on an executor. The computation waits there as the
// handler of a Call, so it is destroyed with its context like any other handler.
class ComputeTrigger {
 public:
  template <class Compute>
  ComputeTrigger(const io::any_io_executor& executor, Compute compute) {
    auto run = [executor, compute = std::move(compute)](BlockingCache::Done done) mutable {
      if (done) boost_asio::RunCompute(executor, std::move(compute), std::move(done));
    };
    auto keep = [this](const std::stop_token&, auto deliver) { deliver_ = std::move(deliver); };
    const Initiation<BlockingCache::Done> initiate(executor);
    initiate(std::move(run), keep);
  }
  ComputeTrigger(ComputeTrigger&& other) noexcept
      : deliver_(std::exchange(other.deliver_, nullptr)) {}

  // Ends the Call if there was nothing to compute.
  ~ComputeTrigger() {
    if (deliver_) deliver_(nullptr);
  }

  void operator()(BlockingCache::Done done) { std::exchange(deliver_, nullptr)(std::move(done)); }

 private:
  absl::AnyInvocable<void(BlockingCache::Done)> deliver_;
};

// Starts GetOrCompute, with the computation on the handler's executor.
class ComputeInitiation : public Initiation<Computed> {
 public:
  using Initiation::Initiation;

  template <class Handler, class Compute>
  void operator()(Handler handler, const BlockingCache& cache, const std::string& key,
                  const ComputeOptions& options, Compute compute) const {
    static_assert(
        requires { boost_asio::RunCompute(get_executor(), std::move(compute), nullptr); },
        "the computation must take no arguments and return a boost::asio::awaitable, or take a "
        "BlockingCache::Done and return void");
    const io::any_io_executor executor =
        RouteTo(io::get_associated_executor(handler, get_executor()), get_executor());
    Initiation::operator()(std::move(handler), [&](std::stop_token cancel, auto done) {
      cache.StartGetOrCompute(key, options, ComputeTrigger(executor, std::move(compute)),
                              std::move(cancel), std::move(done));
    });
  }
};

}  // namespace holdfast::detail::boost_asio

#endif  // HOLDFAST_DETAIL_BOOST_COMPUTE_H_
