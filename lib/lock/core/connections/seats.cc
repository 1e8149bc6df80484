#include "lock/core/connections/seats.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "redis/core/slots.h"

namespace holdfast::core {
namespace {

// The candidates for hash tags are all texts of three of these characters. Each candidate is
// numbered by reading it as a number in base 36.
constexpr std::string_view kTagDigits = "0123456789abcdefghijklmnopqrstuvwxyz";
constexpr int kTagBase = 36;
constexpr int kStemCount = kTagBase * kTagBase;  // A stem is the first two characters of a tag.
constexpr int kNoTag = kStemCount * kTagBase;    // Is above the number of any tag.

// Returns the hash tag with this number, without its braces.
std::string TagWithNumber(int number) {
  return {kTagDigits[number / (kTagBase * kTagBase)], kTagDigits[number / kTagBase % kTagBase],
          kTagDigits[number % kTagBase]};
}

// Finds the tags of hash slots without hashing all candidates. Slots come from a CRC, which is
// linear: the slot of "abc" is that of "ab\0" XOR that of "c".
class FreeTags {
 public:
  FreeTags() {
    first_stem_by_slot_.fill(kStemCount);
    for (int stem = kStemCount - 1; stem >= 0; --stem) {
      const std::array text = {kTagDigits[stem / kTagBase], kTagDigits[stem % kTagBase], '\0'};
      first_stem_by_slot_[SlotOf(std::string_view(text))] = static_cast<std::uint16_t>(stem);
    }
  }

  // Returns a hash tag for `slot`, or if that is taken or has no tag, for the next slot that has.
  std::string Take(int slot) {
    while (std::ranges::contains(taken_slots_, slot) || FirstTagOf(slot) == kNoTag) {
      slot = (slot + 1) % kSlots;
    }
    taken_slots_.push_back(slot);
    return "{" + TagWithNumber(FirstTagOf(slot)) + "}";
  }

 private:
  // Returns the smallest number of a tag that hashes to `slot`, or kNoTag.
  int FirstTagOf(int slot) const {
    int first = kNoTag;
    for (int digit = 0; digit < kTagBase; ++digit) {
      const int stem = first_stem_by_slot_[slot ^ SlotOf(kTagDigits.substr(digit, 1))];
      first = std::min(first, stem * kTagBase + digit);
    }
    return first;
  }

  std::array<std::uint16_t, kSlots> first_stem_by_slot_;  // kStemCount for a slot without a stem.
  std::vector<int> taken_slots_;
};

// Returns the hash slot that would space all seats evenly. A seat is a slot that votes like a
// server, and a group is the seats that vote on the same locks. Each seat of group 0 is in the
// middle of an equal share of the slots. The seats of other groups lie evenly between these.
int IdealSlot(int seat, int group, int seats, int groups) {
  const int steps = 2 * groups * seats;
  const int step = ((2 * seat + 1) * groups + 2 * group) % steps;
  return step * kSlots / steps;
}

}  // namespace

std::vector<std::vector<std::string>> SeatTags(int seats, int groups) {
  // The table is not static, because a fork during its initialization would block the child.
  FreeTags free_tags;
  std::vector<std::vector<std::string>> tags(static_cast<std::size_t>(groups));
  for (int group = 0; group < groups; ++group) {
    for (int seat = 0; seat < seats; ++seat) {
      tags[group].push_back(free_tags.Take(IdealSlot(seat, group, seats, groups)));
    }
  }
  return tags;
}

int SeatGroupOf(std::string_view name, int groups) { return SlotOf(name) % groups; }

}  // namespace holdfast::core
