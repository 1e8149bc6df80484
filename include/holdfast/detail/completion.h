// The callbacks that complete operations. Not for direct use.
#ifndef HOLDFAST_DETAIL_COMPLETION_H_
#define HOLDFAST_DETAIL_COMPLETION_H_

#include <concepts>
#include <cstddef>
#include <memory>
#include <type_traits>
#include <utility>

#include "holdfast/detail/recycled.h"
#include "holdfast/detail/standard.h"

namespace holdfast::detail {

// An operation that waits for its result.
template <class Result>
class Pending {
 public:
  virtual ~Pending() = default;
  // Called once. Destroys this object.
  virtual void Complete(Result result) = 0;
};

// A function that is called at most once, with the result. A Completion is a single pointer, so it
// is cheaper to move than a std::function.
template <class Result>
class Completion {
 public:
  Completion() = default;
  Completion(std::nullptr_t) {}  // NOLINT(google-explicit-constructor)
  explicit Completion(std::unique_ptr<Pending<Result>> pending) : pending_(std::move(pending)) {}
  template <class Function>
    requires(std::invocable<Function&, Result> && !std::same_as<Function, Completion>)
  Completion(Function function)  // NOLINT(google-explicit-constructor)
      : pending_(std::make_unique<Call<Function>>(std::move(function))) {}

  explicit operator bool() const { return pending_ != nullptr; }
  void operator()(Result result) { pending_.release()->Complete(std::move(result)); }

 private:
  template <class Function>
  class Call final : public Pending<Result>, public Recycled {
   public:
    explicit Call(Function function) : function_(std::move(function)) {}
    void Complete(Result result) override {
      const std::unique_ptr<Call> self(this);
      function_(std::move(result));
    }

   private:
    Function function_;
  };

  std::unique_ptr<Pending<Result>> pending_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_COMPLETION_H_
