// The callback through which a computation passes its result to GetOrCompute.
#ifndef HOLDFAST_CACHE_ONE_ANSWER_H_
#define HOLDFAST_CACHE_ONE_ANSWER_H_

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/cache.h"

namespace holdfast::detail {

// Passes on the first answer. Answers with an error if the computation drops it.
class OneAnswer {
 public:
  static Cache::Done For(Cache::Done done) {
    return [answer = std::make_unique<OneAnswer>(std::move(done))](
               absl::StatusOr<std::string> value) { answer->Give(std::move(value)); };
  }

  explicit OneAnswer(Cache::Done done) : done_(std::move(done)) {}
  ~OneAnswer() { Give(absl::CancelledError("the computation was dropped without an answer")); }
  OneAnswer(const OneAnswer&) = delete;
  OneAnswer& operator=(const OneAnswer&) = delete;

 private:
  void Give(absl::StatusOr<std::string> answer) {
    if (!given_.exchange(true)) done_(std::move(answer));
  }

  Cache::Done done_;
  std::atomic<bool> given_ = false;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_ONE_ANSWER_H_
