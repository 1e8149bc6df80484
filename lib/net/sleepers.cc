#include "net/sleepers.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <climits>
#include <ctime>

namespace holdfast::net {

bool Sleepers::Place::SleepUntil(Clock::time_point deadline) const {
  const Clock::duration since_start = deadline.time_since_epoch();
  const auto seconds = std::chrono::floor<std::chrono::seconds>(since_start);
  const timespec time = {.tv_sec = seconds.count(), .tv_nsec = (since_start - seconds).count()};
  const bool has_deadline = deadline != Clock::time_point::max();
  futex_->sleeping |= bits_;
  while (true) {
    const std::uint32_t woken = futex_->woken;
    if ((woken & bits_) != 0) return true;
    if (has_deadline && Clock::now() >= deadline) return false;
    syscall(SYS_futex, &futex_->woken, FUTEX_WAIT_BITSET_PRIVATE, woken,
            has_deadline ? &time : nullptr, nullptr, bits_);
  }
}

void Sleepers::Round::Add(Place place) {
  const auto found = std::ranges::find(places_, place.futex_, &Place::futex_);
  if (found == places_.end()) return places_.push_back(place);
  found->bits_ |= place.bits_;
}

void Sleepers::Round::Wake() {
  for (const Place& place : places_) {
    Futex& futex = *place.futex_;
    futex.woken |= place.bits_;
    if ((futex.sleeping & place.bits_) == 0) continue;
    syscall(SYS_futex, &futex.woken, FUTEX_WAKE_BITSET_PRIVATE, INT_MAX, nullptr, nullptr,
            place.bits_);
  }
  places_.clear();
}

Sleepers::Place Sleepers::Enter() {
  const auto has_room = [](const Futex& futex) { return futex.taken != UINT32_MAX; };
  const auto found = std::ranges::find_if(futexes_, has_room);
  Place place;
  place.futex_ = found != futexes_.end() ? &*found : &futexes_.emplace_back();
  place.bits_ = std::uint32_t{1} << std::countr_one(place.futex_->taken);
  place.futex_->taken |= place.bits_;
  return place;
}

void Sleepers::Leave(Place place) {
  Futex& futex = *place.futex_;
  futex.sleeping &= ~place.bits_;
  futex.woken &= ~place.bits_;
  futex.taken &= ~place.bits_;
}

}  // namespace holdfast::net
