#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "asio/io_context.hpp"
#include "holdfast/client.h"
#include "load/contestant.h"
#include "load/die.h"

namespace holdfast::bench {
namespace {

class Async final : public Contestant {
 public:
  explicit Async(const Setup& setup)
      : client_(Client::Create(io_.get_executor(), OptionsFor(setup))),
        habit_(setup.habit),
        options_(AcquireOptionsFor(setup.habit)) {
    MustBeOk(client_.status());
    if (setup.has_waited()) WaitOnce();
  }

  void RunPairs(int in_flight, int pairs, Times& times) override {
    times_ = &times;
    to_start_ = to_finish_ = pairs;
    while (static_cast<int>(slots_.size()) < in_flight) {
      slots_.push_back({NameOf(static_cast<int>(slots_.size())), {}, {}});
    }
    for (int i = 0; i < in_flight; ++i) Start(i);
    RunUntilStopped();
  }

  // Every node answers the inspection after all earlier requests.
  void Drain() override {
    client_->Inspect(NameOf(0), [this](const absl::StatusOr<Inspection>& inspection) {
      MustBeOk(inspection.status());
      io_.stop();
    });
    RunUntilStopped();
  }

 private:
  struct Slot {
    std::string name;
    Clock::time_point start;
    Clock::time_point acquired;
  };

  // Uses a single run(), as a real program would, because Asio reuses handler memory only within a
  // run().
  void RunUntilStopped() {
    io_.restart();
    io_.run();
  }

  absl::StatusOr<Lock> AcquireAndWait(const std::string& name, const AcquireOptions& options) {
    absl::StatusOr<Lock> result;
    client_->Acquire(name, options, [&](absl::StatusOr<Lock> lock) {
      result = std::move(lock);
      io_.stop();
    });
    RunUntilStopped();
    return result;
  }

  void WaitOnce() {
    const std::string name = NameToWaitFor();
    const absl::StatusOr<Lock> held = AcquireAndWait(name, options_);
    MustBeOk(held.status());
    while (!HasQueued(AcquireAndWait(name, kShortWait).status())) continue;
  }

  void Start(int i) {
    if (to_start_ == 0) return;
    --to_start_;
    NextName(habit_, slots_[i].name);
    slots_[i].start = Clock::now();
    client_->Acquire(slots_[i].name, options_, [this, i](absl::StatusOr<Lock> lock) {
      MustBeOk(lock.status());
      slots_[i].acquired = Clock::now();
      Release(i, *lock);
    });
  }

  void Release(int i, Lock& lock) {
    lock.Release([this, i](const absl::Status& status) {
      MustBeOk(status);
      times_->Add(slots_[i].start, slots_[i].acquired, Clock::now());
      if (--to_finish_ == 0) return io_.stop();
      Start(i);
    });
  }

  asio::io_context io_{1};
  absl::StatusOr<Client> client_;
  const Habit habit_;
  const AcquireOptions options_;
  std::vector<Slot> slots_;
  Times* times_ = nullptr;
  int to_start_ = 0;
  int to_finish_ = 0;
};

}  // namespace

std::unique_ptr<Contestant> MakeAsync(const Setup& setup) { return std::make_unique<Async>(setup); }

}  // namespace holdfast::bench
