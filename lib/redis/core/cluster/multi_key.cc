#include "redis/core/cluster/multi_key.h"

#include <algorithm>
#include <unordered_map>

#include "base/text.h"
#include "redis/core/cluster/command_table.h"
#include "redis/core/slots.h"

namespace holdfast::core {
namespace {

struct Splittable {
  std::string_view name;
  SplitCommand::Join join;
  std::size_t step;  // Words for each key.
};

constexpr Splittable kSplittable[] = {
    {"mget", SplitCommand::Join::kArray, 1}, {"mset", SplitCommand::Join::kOk, 2},
    {"del", SplitCommand::Join::kSum, 1},    {"unlink", SplitCommand::Join::kSum, 1},
    {"exists", SplitCommand::Join::kSum, 1}, {"touch", SplitCommand::Join::kSum, 1},
};

const Splittable* FindSplittable(std::string_view name) {
  for (const Splittable& splittable : kSplittable) {
    if (IsWord(name, splittable.name)) return &splittable;
  }
  return nullptr;
}

// Adds the replies' elements, which are strings or nil, in the order of the command's keys.
void AddValues(const SplitCommand& split, const std::vector<holdfast::Reply>& replies,
               Reply& joined) {
  std::vector<holdfast::Reply> values(split.keys);
  for (std::size_t part = 0; part < replies.size(); ++part) {
    auto position = split.parts[part].positions.begin();
    for (const holdfast::Reply& value : replies[part]) values[*position++] = value;
  }
  const std::size_t array = joined.AddArray(Reply::kNone);
  for (const holdfast::Reply& value : values) {
    if (value.is_string()) {
      joined.AddText(array, ReplyType::kString, value.text());
    } else {
      joined.AddNil(array);
    }
  }
}

}  // namespace

std::optional<SplitCommand> Split(std::span<const std::string_view> words) {
  const Splittable* how = words.empty() ? nullptr : FindSplittable(words[0]);
  // MSET with a key without a value must fail as a whole, so such a command is not split.
  if (how == nullptr || (words.size() - 1) % how->step != 0) return std::nullopt;
  SplitCommand split = {.join = how->join, .name = std::string(words[0])};
  std::unordered_map<std::uint16_t, std::size_t> part_of_slot;
  for (std::size_t i = 1; i < words.size(); i += how->step) {
    const std::uint16_t slot = SlotOf(words[i]);
    const auto [found, is_new] = part_of_slot.try_emplace(slot, split.parts.size());
    if (is_new) split.parts.push_back({.slot = slot, .words = {words[0]}});
    SplitCommand::Part& part = split.parts[found->second];
    const auto key_and_value = words.subspan(i, how->step);
    part.words.append_range(key_and_value);
    part.positions.push_back(split.keys++);
  }
  if (split.parts.size() < 2) return std::nullopt;
  return split;
}

bool IsReplyTo(const SplitCommand& split, std::size_t part, const holdfast::Reply& reply) {
  const std::size_t keys = split.parts[part].positions.size();
  if (reply.is_error()) return true;
  switch (split.join) {
    case SplitCommand::Join::kArray:
      return reply.is_array() && reply.size() == keys;
    case SplitCommand::Join::kSum:
      return reply.is_integer() && reply.integer() >= 0 &&
             static_cast<std::uint64_t>(reply.integer()) <= keys;
    case SplitCommand::Join::kOk:
      break;
  }
  return reply.is_status();
}

Reply JoinReplies(const SplitCommand& split, const std::vector<holdfast::Reply>& replies) {
  const auto is_error = [](const holdfast::Reply& reply) { return reply.is_error(); };
  const auto refused = std::ranges::find_if(replies, is_error);
  Reply joined;
  if (refused != replies.end()) {
    const auto errors = std::count_if(refused, replies.end(), is_error);
    joined.AddText(Reply::kNone, ReplyType::kError,
                   std::string(refused->text()) + " (" + std::to_string(errors) + " of the " +
                       std::to_string(replies.size()) + " slots refused " + Printable(split.name) +
                       ", the others executed it)");
  } else if (split.join == SplitCommand::Join::kArray) {
    AddValues(split, replies, joined);
  } else if (split.join == SplitCommand::Join::kSum) {
    std::int64_t sum = 0;
    for (const holdfast::Reply& reply : replies) sum += reply.integer();
    joined.AddInteger(Reply::kNone, sum);
  } else {
    joined.AddText(Reply::kNone, ReplyType::kStatus, "OK");
  }
  return joined;
}

}  // namespace holdfast::core
