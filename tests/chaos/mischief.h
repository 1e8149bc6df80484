// Something that goes wrong again and again.
#ifndef HOLDFAST_TESTS_CHAOS_MISCHIEF_H_
#define HOLDFAST_TESTS_CHAOS_MISCHIEF_H_

#include "chaos/ledger.h"

namespace holdfast::testing {

class Mischief {
 public:
  explicit Mischief(std::uint64_t seed) : random_(seed) {}
  virtual ~Mischief() = default;
  Mischief(const Mischief&) = delete;
  Mischief& operator=(const Mischief&) = delete;

  // The main thread calls this in a loop.
  virtual void Step() = 0;

  // Repairs all faults and injects no more.
  virtual void Heal() = 0;

  // How often each kind of fault was injected.
  const std::map<std::string, int>& counts() const { return counts_; }

 protected:
  void Count(const std::string& kind) { ++counts_[kind]; }
  int Draw(int min, int max) { return std::uniform_int_distribution(min, max)(random_); }

  // A random instant (BootTime) between `min_ms` and `max_ms` from now.
  std::int64_t After(int min_ms, int max_ms) {
    return BootTime() + Draw(min_ms, max_ms) * std::int64_t{1'000'000};
  }

 private:
  std::mt19937_64 random_;
  std::map<std::string, int> counts_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_MISCHIEF_H_
