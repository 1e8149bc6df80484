// Connects Asio's cancellation with stop tokens, in both directions. Not for direct use.
#ifndef HOLDFAST_DETAIL_STOPPABLE_H_
#define HOLDFAST_DETAIL_STOPPABLE_H_

#include <memory>
#include <stop_token>
#include <utility>

#include "asio/cancellation_signal.hpp"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/initiate.h"

namespace holdfast::detail {

// As Initiate, but calls `start(cancelled, done)`. A cancellation fires the stop token `cancelled`.
template <class Token, class Start>
auto InitiateStoppable(Token&& token, const asio::any_io_executor& fallback, Start start) {
  return asio::async_initiate<Token, void(absl::Status)>(
      [fallback](auto handler, Start begin) {
        std::stop_source cancel;
        OnCancel(handler, [&] { return [cancel]() mutable { cancel.request_stop(); }; });
        begin(cancel.get_token(), MakeCompletion<absl::Status>(std::move(handler), fallback));
      },
      token, std::move(start));
}

// Emits a terminal cancellation on `strand` when `stop` fires. Construct the object on the strand,
// and keep it until the operation that uses slot() has ended.
class StopSignal {
 public:
  StopSignal(const asio::any_io_executor& strand, const std::stop_token& stop);
  ~StopSignal() { destroyed_.request_stop(); }
  StopSignal(const StopSignal&) = delete;
  StopSignal& operator=(const StopSignal&) = delete;

  asio::cancellation_slot slot() { return signal_->slot(); }

 private:
  std::stop_source destroyed_;
  const std::shared_ptr<asio::cancellation_signal> signal_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_STOPPABLE_H_
