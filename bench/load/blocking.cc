#include <atomic>
#include <barrier>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "holdfast/sync/atomize.h"
#include "holdfast/sync/client.h"
#include "load/contestant.h"
#include "load/die.h"

namespace holdfast::bench {
namespace {

// The thread that calls RunPairs is caller 0. The other threads wait at a barrier between runs.
class Blocking final : public Contestant {
 public:
  Blocking(const Setup& setup, Calls calls)
      : client_(BlockingClient::Create(OptionsFor(setup))),
        calls_(calls),
        habit_(setup.habit),
        options_(AcquireOptionsFor(setup.habit)) {
    MustBeOk(client_.status());
    if (setup.has_waited()) WaitOnce();
    if (calls == Calls::kOneName) options_.wait = std::chrono::minutes(1);
  }
  Blocking(const Blocking&) = delete;
  Blocking& operator=(const Blocking&) = delete;
  ~Blocking() override { EndThreads(); }

  void Prepare(int in_flight) override {
    if (std::ssize(threads_) + 1 == in_flight) return;
    EndThreads();
    barrier_.emplace(in_flight);
    for (int caller = 1; caller < in_flight; ++caller) {
      threads_.emplace_back([this, caller] { Serve(caller); });
    }
    barrier_->arrive_and_wait();
  }

  void RunPairs(int in_flight, int pairs, Times& times) override {
    Prepare(in_flight);
    next_ = times.pairs.size();
    times.acquires.resize(next_ + static_cast<std::size_t>(pairs));
    times.pairs.resize(times.acquires.size());
    times_ = &times;
    if (threads_.empty()) return Work(0);
    barrier_->arrive_and_wait();
    Work(0);
    barrier_->arrive_and_wait();
  }

  // Every node answers the inspection after all earlier requests.
  void Drain() override { MustBeOk(client_->Inspect(NameOf(0)).status()); }

 private:
  void WaitOnce() {
    const std::string name = NameToWaitFor();
    const absl::StatusOr<BlockingLock> held = client_->Acquire(name, options_);
    MustBeOk(held.status());
    while (!HasQueued(client_->Acquire(name, kShortWait).status())) continue;
  }

  void Serve(int caller) {
    barrier_->arrive_and_wait();  // This thread has started.
    for (;;) {
      barrier_->arrive_and_wait();
      if (times_ == nullptr) return;
      Work(caller);
      barrier_->arrive_and_wait();
    }
  }

  void Work(int caller) {
    std::string name = calls_ == Calls::kOneName ? "hot" : NameOf(caller);
    Clock::time_point acquired;
    const auto atomized = Atomize(
        *client_, {.channel = name, .release_in_background = calls_ == Calls::kAtomizeInBackground},
        [&acquired] { acquired = Clock::now(); });
    for (std::size_t i = next_++; i < times_->pairs.size(); i = next_++) {
      const Clock::time_point start = Clock::now();
      if (calls_ == Calls::kAtomize || calls_ == Calls::kAtomizeInBackground) {
        MustBeOk(atomized());
      } else {
        if (calls_ != Calls::kOneName) NextName(habit_, name);
        absl::StatusOr<BlockingLock> lock = client_->Acquire(name, options_);
        MustBeOk(lock.status());
        acquired = Clock::now();
        if (calls_ != Calls::kScoped) MustBeOk(lock->Release());
      }
      times_->acquires[i] = acquired - start;
      times_->pairs[i] = Clock::now() - start;
    }
  }

  void EndThreads() {
    if (threads_.empty()) return;
    times_ = nullptr;
    barrier_->arrive_and_wait();
    threads_.clear();
  }

  absl::StatusOr<BlockingClient> client_;
  const Calls calls_;
  const Habit habit_;
  AcquireOptions options_;
  Times* times_ = nullptr;             // Null tells the threads to end.
  std::atomic<std::size_t> next_ = 0;  // The index of the next pair in `times_`.
  std::optional<std::barrier<>> barrier_;
  std::vector<std::jthread> threads_;
};

}  // namespace

std::unique_ptr<Contestant> MakeBlocking(const Setup& setup, Calls calls) {
  return std::make_unique<Blocking>(setup, calls);
}

}  // namespace holdfast::bench
