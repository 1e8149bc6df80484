#include "lock/core/connections/seats.h"

#include <array>
#include <cstddef>

#include "redis/core/slots.h"

namespace holdfast::core {
namespace {

// The candidates for hash tags are all texts of three of these characters. Each candidate is
// numbered by reading it as a number in base 36.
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

// Returns the hash slot that would space all seats evenly. A seat is a slot that votes like a
// server, and a group is the seats that vote on the same locks. Each seat of group 0 is in the
// middle of an equal share of the slots. The seats of other groups lie evenly between these.
int IdealSlot(int seat, int group, int seats, int groups) {
  const int steps = 2 * groups * seats;
  const int step = ((2 * seat + 1) * groups + 2 * group) % steps;
  return step * kSlots / steps;
}

// Returns a hash tag for `slot`, or if that has none, for the next slot that does. Removes the tag
// from `tags`, so that no slot is used twice.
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
