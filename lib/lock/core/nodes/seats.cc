#include "lock/core/nodes/seats.h"

#include <array>
#include <cstddef>
#include <utility>

#include "redis/core/slots.h"

namespace holdfast::core {
namespace {

constexpr std::string_view kCharacters = "0123456789abcdefghijklmnopqrstuvwxyz";
constexpr int kTexts = 36 * 36 * 36;

// Returns one of all texts of three of these characters, in their order.
std::string TextOf(int number) {
  return {kCharacters[number / (36 * 36)], kCharacters[number / 36 % 36], kCharacters[number % 36]};
}

// The first text in each slot; kTexts where there is none.
using Texts = std::array<int, kSlots>;

Texts FindTexts() {
  Texts texts;
  texts.fill(kTexts);
  for (int number = kTexts - 1; number >= 0; --number) texts[SlotOf(TextOf(number))] = number;
  return texts;
}

// Returns the middle of the seat's part of the key space. Each further group is moved by the same
// step towards the next seat.
int WantedSlot(int seat, int group, int seats, int groups) {
  const int steps = 2 * groups * seats;
  const int step = ((2 * seat + 1) * groups + 2 * group) % steps;
  return step * kSlots / steps;
}

// Removes the text from `texts`, so that no other seat gets it.
std::string TakeTag(Texts& texts, int slot) {
  while (texts[slot] == kTexts) slot = (slot + 1) % kSlots;
  return "{" + TextOf(std::exchange(texts[slot], kTexts)) + "}";
}

}  // namespace

std::vector<std::vector<std::string>> SeatTags(int seats, int groups) {
  Texts free = FindTexts();  // A fork during the initialization of a static would block the child.
  std::vector<std::vector<std::string>> tags(static_cast<std::size_t>(groups));
  for (int group = 0; group < groups; ++group) {
    for (int seat = 0; seat < seats; ++seat) {
      tags[group].push_back(TakeTag(free, WantedSlot(seat, group, seats, groups)));
    }
  }
  return tags;
}

int SeatGroupOf(std::string_view name, int groups) { return SlotOf(name) % groups; }

}  // namespace holdfast::core
