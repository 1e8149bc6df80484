// A pool of numbered slots, whose addresses do not change.
#ifndef HOLDFAST_BASE_POOL_H_
#define HOLDFAST_BASE_POOL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/assert.h"

namespace holdfast::core {

// Starts to load `object` into the cache, and does not wait for it.
template <class T>
void Prefetch(const T& object) {
  constexpr std::size_t kCacheLine = 64;
  for (std::size_t offset = 0; offset < sizeof(T); offset += kCacheLine) {
    __builtin_prefetch(reinterpret_cast<const char*>(&object) + offset);
  }
  // Without this, gcc takes the function for one that has no effect, and drops its calls.
  asm volatile("");
}

// A slot keeps the memory that its members own from one use to the next, so a new owner must set
// all members. T has a member `bool used`. `Number` may be an enumeration, so that the numbers of
// two pools cannot be mixed up.
template <class T, class Number = std::uint32_t>
class Pool {
 public:
  Number Take() {
    if (free_.empty()) {
      free_.push_back(static_cast<Number>(slots_.size()));
      slots_.push_back(std::make_unique<T>());
    }
    const Number number = free_.back();
    free_.pop_back();
    if (!free_.empty()) Prefetch(Slot(free_.back()));
    Slot(number).used = true;
    return number;
  }

  void GiveBack(Number number) {
    (*this)[number].used = false;
    free_.push_back(number);
  }

  // The address sanitizer cannot see the use of a slot that was given back.
  T& operator[](Number number) const {
    Assert(InUse(number), "a slot that is read is in use");
    return Slot(number);
  }

  bool InUse(Number number) const {
    return static_cast<std::size_t>(number) < slots_.size() && Slot(number).used;
  }
  std::size_t in_use() const { return slots_.size() - free_.size(); }

  // Calls `function(number, slot)` for all slots in use, including those that `function` itself
  // takes.
  template <class Function>
  void ForEach(const Function& function) const {
    for (std::size_t i = 0; i < slots_.size(); ++i) {
      if (slots_[i]->used) function(static_cast<Number>(i), *slots_[i]);
    }
  }

 private:
  T& Slot(Number number) const { return *slots_[static_cast<std::size_t>(number)]; }

  std::vector<std::unique_ptr<T>> slots_;
  std::vector<Number> free_;
};

// Points to a slot of a pool, and checks that the slot is in use whenever it is read.
template <class T>
class SlotPtr {
 public:
  SlotPtr(T* slot = nullptr) : slot_(slot) {}  // NOLINT(google-explicit-constructor)

  explicit operator bool() const { return slot_ != nullptr; }
  T* operator->() const { return &**this; }
  T& operator*() const {
    Assert(slot_->used, "a slot that is read is in use");
    return *slot_;
  }

 private:
  T* slot_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_POOL_H_
