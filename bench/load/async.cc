#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "asio/io_context.hpp"
#include "holdfast/client.h"
#include "load/contestant.h"
#include "load/die.h"

namespace holdfast::bench {
namespace {

class Async final : public VersatileContestant {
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

  void SetOperation(const Operation& operation) override {
    operation_ = operation;
    options_.max_holders = operation.permits;
    options_.shared = operation.is_reader;
  }

  void Occupy(int count) override {
    AcquireOptions options = options_;
    options.ttl = std::chrono::seconds(30);
    std::string name;
    for (int i = 0; i < count; ++i) {
      absl::StatusOr<Lock> lock = AcquireAndWait(NextNames(name), options);
      MustBeOk(lock.status());
      lock->Detach();
    }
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

  absl::StatusOr<Lock> AcquireAndWait(Names names, const AcquireOptions& options) {
    absl::StatusOr<Lock> result;
    client_->Acquire(std::move(names), options, [&](absl::StatusOr<Lock> lock) {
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

  // Returns the names for the next call of a caller whose previous name was `name`.
  Names NextNames(std::string& name) const {
    if (operation_.permits > 0 || operation_.is_reader) return "pool";
    NextName(habit_, name);
    if (operation_.names == 1) return name;
    std::vector<std::string> names;
    for (int i = 0; i < operation_.names; ++i) names.push_back(name + ":" + std::to_string(i));
    return names;
  }

  void Start(int i) {
    if (to_start_ == 0) return;
    --to_start_;
    Names names = NextNames(slots_[i].name);
    slots_[i].start = Clock::now();
    client_->Acquire(std::move(names), options_, [this, i](absl::StatusOr<Lock> lock) {
      MustBeOk(lock.status());
      slots_[i].acquired = Clock::now();
      if (operation_.extensions == 0) return Release(i, *lock);
      Extend(i, std::make_shared<Lock>(*std::move(lock)), operation_.extensions);
    });
  }

  void Extend(int i, const std::shared_ptr<Lock>& lock, int times) {
    if (times == 0) return Release(i, *lock);
    lock->Extend(options_.ttl, [this, i, lock, times](const absl::Status& status) {
      MustBeOk(status);
      Extend(i, lock, times - 1);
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
  AcquireOptions options_;
  Operation operation_;
  std::vector<Slot> slots_;
  Times* times_ = nullptr;
  int to_start_ = 0;
  int to_finish_ = 0;
};

}  // namespace

std::unique_ptr<VersatileContestant> MakeAsync(const Setup& setup) {
  return std::make_unique<Async>(setup);
}

}  // namespace holdfast::bench
