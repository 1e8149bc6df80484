#include "lock/core/nodes/seats.h"

#include <array>
#include <cstddef>

#include "redis/core/slots.h"

namespace holdfast::core {
namespace {

// The hash tag of a seat, a cluster slot that votes, has three characters, which are the digits of
// its number in base 36.
constexpr std::string_view kTagDigits = "0123456789abcdefghijklmnopqrstuvwxyz";
constexpr int kTagBase = 36;
constexpr int kTagCount = kTagBase * kTagBase * kTagBase;
constexpr int kNoTag = kTagCount;  // Stands for a hash slot without an available tag.

// Returns the hash tag with this number, without its braces.
std::string TagWithNumber(int number) {
  return {kTagDigits[number / (kTagBase * kTagBase)], kTagDigits[number / kTagBase % kTagBase],
          kTagDigits[number % kTagBase]};
}

// For each hash slot, the smallest number of a tag that hashes to it, or kNoTag.
using TagsBySlot = std::array<int, kSlots>;

TagsBySlot FindTagOfEachSlot() {
  TagsBySlot tags;
  tags.fill(kNoTag);
  for (int number = kTagCount - 1; number >= 0; --number) {
    tags[SlotOf(TagWithNumber(number))] = number;
  }
  return tags;
}

// Returns the ideal hash slot for a seat, one of a group's voters. The slots are divided evenly
// among the seats, and group 0 gets the middle of each part. Each further group is shifted by an
// equal step towards the next seat.
int IdealSlot(int seat, int group, int seats, int groups) {
  const int steps = 2 * groups * seats;
  const int step = ((2 * seat + 1) * groups + 2 * group) % steps;
  return step * kSlots / steps;
}

// Returns the tag of the first slot from `slot` on that has one. Removes it from the table, so that
// no other voter gets that slot.
std::string TakeFreeHashTag(TagsBySlot& tags, int slot) {
  while (tags[slot] == kNoTag) slot = (slot + 1) % kSlots;
  const int number = tags[slot];
  tags[slot] = kNoTag;
  return "{" + TagWithNumber(number) + "}";
}

}  // namespace

std::vector<std::vector<std::string>> SeatTags(int seats, int groups) {
  // The table is not static, because a fork during its initialization would block the child.
  TagsBySlot free_tags = FindTagOfEachSlot();
  std::vector<std::vector<std::string>> tags(static_cast<std::size_t>(groups));
  for (int group = 0; group < groups; ++group) {
    for (int seat = 0; seat < seats; ++seat) {
      tags[group].push_back(TakeFreeHashTag(free_tags, IdealSlot(seat, group, seats, groups)));
    }
  }
  return tags;
}

int SeatGroupOf(std::string_view name, int groups) { return SlotOf(name) % groups; }

}  // namespace holdfast::core
