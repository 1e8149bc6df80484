// Lets one thread wake many others with one system call.
#ifndef HOLDFAST_NET_SLEEPERS_H_
#define HOLDFAST_NET_SLEEPERS_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <vector>

namespace holdfast::net {

// Each waiting thread has a *place*: one bit in a futex, which 32 threads share. The kernel wakes
// exactly the threads whose bits it is given.
class Sleepers {
 private:
  struct Futex;

 public:
  using Clock = std::chrono::steady_clock;

  class Place {
   public:
    bool is_woken() const { return (futex_->woken & bits_) != 0; }
    // Sleeps until is_woken(), and returns false at the deadline. A signal does not end the sleep.
    bool SleepUntil(Clock::time_point deadline) const;

   private:
    friend class Sleepers;

    Futex* futex_ = nullptr;
    std::uint32_t bits_ = 0;
  };

  // Collects places, to wake their threads together.
  class Round {
   public:
    void Add(Place place);
    // Empties the round. A woken thread may leave its place during this call.
    void Wake();

   private:
    std::vector<Place> places_;  // One for each futex, with the bits of all its threads.
  };

  // These two functions are not thread-safe.
  Place Enter();
  static void Leave(Place place);

 private:
  struct Futex {
    std::atomic<std::uint32_t> woken = 0;  // The word on which the threads sleep.
    std::atomic<std::uint32_t> sleeping = 0;
    std::uint32_t taken = 0;
  };

  std::deque<Futex> futexes_;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_SLEEPERS_H_
