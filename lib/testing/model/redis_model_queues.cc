// The commands of queues: sorted sets and messages.
#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/text.h"
#include "testing/model/redis_model.h"

namespace holdfast::core {

bool RedisModel::FindSortedSet(const Call& call, SortedSet*& set) {
  Entry* entry = Find(call.argv[1], call.now_ms());
  set = entry == nullptr ? nullptr : std::get_if<SortedSet>(&entry->value);
  if (entry == nullptr || set != nullptr) return true;
  call.AnswerError(kWrongType);
  return false;
}

namespace {

using Member = std::pair<double, std::string_view>;

std::vector<Member> InOrder(const RedisModel::SortedSet* set) {
  std::vector<Member> members;
  if (set == nullptr) return members;
  for (const auto& [member, score] : *set) members.emplace_back(score, member);
  std::ranges::sort(members);
  return members;
}

}  // namespace

void RedisModel::ZAdd(const Call& call) {
  if (call.argv.size() != 4) NotModelled("options of ZADD");
  const auto score = ParseNumber<double>(call.argv[2]);
  if (!score) return call.AnswerError("ERR value is not a valid float");
  SortedSet* set = nullptr;
  if (!FindSortedSet(call, set)) return;
  if (set == nullptr) set = &entries_[std::string(call.argv[1])].value.emplace<SortedSet>();
  call.AnswerInteger(set->insert_or_assign(std::string(call.argv[3]), *score).second ? 1 : 0);
}

void RedisModel::ZRem(const Call& call) {
  if (call.argv.size() != 3) NotModelled("several members of ZREM");
  SortedSet* set = nullptr;
  if (!FindSortedSet(call, set)) return;
  const auto found = set == nullptr ? SortedSet::iterator() : set->find(call.argv[2]);
  if (set == nullptr || found == set->end()) return call.AnswerInteger(0);
  set->erase(found);
  if (set->empty()) entries_.erase(entries_.find(call.argv[1]));
  call.AnswerInteger(1);
}

void RedisModel::ZRange(const Call& call) {
  const bool last = call.argv[2] == "-1";
  const auto start = ParseNumber<std::size_t>(call.argv[2]);
  const auto end = ParseNumber<std::size_t>(call.argv[3]);
  if (last ? call.argv[3] != "-1" : !start || !end) {
    NotModelled("ranges from the end, other than the last member");
  }
  SortedSet* set = nullptr;
  if (!FindSortedSet(call, set)) return;
  const std::size_t array = call.reply.AddArray(Reply::kNone);
  const std::vector<Member> members = InOrder(set);
  if (members.empty()) return;
  const std::span all(members);
  const auto front = all.first(std::min(end.value_or(0) + 1, all.size()));
  for (const Member& member :
       last ? all.last(1) : front.subspan(std::min(start.value_or(0), front.size()))) {
    call.reply.AddText(array, ReplyType::kString, member.second);
    if (call.argv.size() == 4) continue;
    call.reply.AddText(array, ReplyType::kString,
                       Digits(static_cast<std::int64_t>(member.first)).view());
  }
}

void RedisModel::ZRank(const Call& call) {
  SortedSet* set = nullptr;
  if (!FindSortedSet(call, set)) return;
  const std::vector<Member> members = InOrder(set);
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (members[i].second == call.argv[2]) {
      return call.AnswerInteger(static_cast<std::int64_t>(i));
    }
  }
  call.AnswerNil();
}

void RedisModel::PubSub(const Call& call) {
  if (call.argv.size() != 3) NotModelled("other words of PUBSUB than NUMSUB with a channel");
  const std::size_t array = call.reply.AddArray(Reply::kNone);
  call.reply.AddText(array, ReplyType::kString, call.argv[2]);
  call.reply.AddInteger(array, publisher_ ? publisher_(call.argv[2], "") : 0);
}

void RedisModel::Publish(const Call& call) {
  call.AnswerInteger(publisher_ ? publisher_(call.argv[1], call.argv[2]) : 0);
}

}  // namespace holdfast::core
