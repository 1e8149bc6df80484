// A first-in, first-out queue that keeps its memory.
#ifndef HOLDFAST_BASE_RING_H_
#define HOLDFAST_BASE_RING_H_

#include <cstddef>
#include <utility>
#include <vector>

namespace holdfast::core {

// std::deque keeps allocating and freeing blocks while elements pass through it, but a Ring
// allocates only while it grows. Elements must be default-constructible.
template <class T>
class Ring {
 public:
  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  const T& front() const { return slots_[head_]; }
  const T& operator[](std::size_t i) const { return slots_[PlaceOf(i)]; }
  T& back() { return slots_[PlaceOf(size_ - 1)]; }

  void reserve(std::size_t size) {
    while (size > slots_.size()) Grow();
  }

  void shrink_to_fit() {
    Ring smaller;
    smaller.reserve(size_);
    while (!empty()) smaller.push_back(pop_front());
    *this = std::move(smaller);
  }

  void push_back(T value) {
    reserve(size_ + 1);
    slots_[PlaceOf(size_)] = std::move(value);
    ++size_;
  }

  T pop_front() {
    T value = std::move(slots_[head_]);
    // An empty ring starts again at the first slot, which is more likely to be in the processor's
    // cache.
    head_ = --size_ == 0 ? 0 : PlaceOf(1);
    return value;
  }

 private:
  // The number of slots is a power of two.
  std::size_t PlaceOf(std::size_t i) const { return (head_ + i) & (slots_.size() - 1); }

  void Grow() {
    std::vector<T> larger(slots_.empty() ? 16 : slots_.size() * 2);
    for (std::size_t i = 0; i < size_; ++i) {
      larger[i] = std::move(slots_[PlaceOf(i)]);
    }
    slots_ = std::move(larger);
    head_ = 0;
  }

  std::vector<T> slots_;
  std::size_t head_ = 0;
  std::size_t size_ = 0;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_RING_H_
