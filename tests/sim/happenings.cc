#include "happenings.h"

namespace holdfast::core {

void Happenings::Add(const Happenings& other) {
  constexpr std::uint64_t Happenings::* kCounts[] = {
      &Happenings::runs,          &Happenings::acquired,
      &Happenings::several,       &Happenings::refused,
      &Happenings::extended,      &Happenings::kept,
      &Happenings::joined,        &Happenings::finalised,
      &Happenings::not_finalised, &Happenings::lost,
      &Happenings::released,      &Happenings::compared,
      &Happenings::unknown,       &Happenings::histories_lost,
      &Happenings::histories,     &Happenings::writes,
      &Happenings::late_writes,   &Happenings::judged_on_nodes,
      &Happenings::jobs,          &Happenings::notices,
      &Happenings::readers,       &Happenings::permits,
      &Happenings::downgraded,    &Happenings::resized,
      &Happenings::passed_on,     &Happenings::turns,
      &Happenings::repaired,      &Happenings::repairs_refused,
      &Happenings::rolled,        &Happenings::broken,
      &Happenings::kept_for,      &Happenings::finished,
      &Happenings::taken_over,    &Happenings::not_taken_over,
      &Happenings::recoveries};
  for (const auto count : kCounts) this->*count += other.*count;
  held += other.held;
  faults.Add(other.faults);
}

}  // namespace holdfast::core
