// What a node checks of its fencing counters (rules 3 and 19).
#include "lock/core/engine/requests.h"
#include "sim/locks/model_node.h"

namespace holdfast::core {
namespace {

constexpr std::size_t kCounterKey = 2;     // In the keys of a request for one lock.
constexpr std::size_t kProposedFence = 4;  // In the arguments of an attempt.

std::string QueueKeyOf(const Request& request) {
  std::string key = request.keys.at(kCounterKey);
  return key.replace(key.find(kCounterPrefix), kCounterPrefix.size(), kQueuePrefix);
}

bool IsAttemptAtOneLock(const Request& request) {
  return request.script == &kAcquireScript || request.script == &kWaitScript;
}

}  // namespace

std::string ModelNode::AskOn(LuaNode& server, const std::vector<std::string_view>& command) const {
  Reply reply;
  server.redis().Execute(command, UnixUs(), reply);
  const ReplyView root = reply.root();
  return std::string(root.size() > 0 ? root.at(0).text() : root.text());
}

// An absent counter stands at the high-water mark.
std::int64_t ModelNode::CounterOn(LuaNode& server, std::string_view key) const {
  const std::string counter = AskOn(server, {"GET", key});
  return counter.empty() ? LargestCounterOn(server) : NumberAt(counter, 0);
}

std::int64_t ModelNode::LargestCounterOn(LuaNode& server) const {
  return NumberAt(AskOn(server, {"HGET", GuardKeyOf(tag_), "hwm"}), 0);
}

void ModelNode::NoteCounter(const Request& request, LuaNode& server, Before& before) const {
  if (!IsAttemptAtOneLock(request) && request.script != &kLeaveScript) return;
  before.has_counter = !AskOn(server, {"GET", request.keys.at(kCounterKey)}).empty();
  before.first_entry = AskOn(server, {"ZRANGE", QueueKeyOf(request), "0", "0"});
}

void ModelNode::CheckCounter(const Request& request, ReplyView reply, const Before& before,
                             LuaNode& server) const {
  if (request.script == &kLeaveScript) CheckNewPause(request, before, server);
  const std::int64_t fence = reply.integer();
  if (!IsAttemptAtOneLock(request) || !IsNewGrant(reply) || fence == 0) return;
  const std::string& counter_key = request.keys.at(kCounterKey);
  if (CounterOn(server, counter_key) < fence) Fail("left a counter below the fence", request);
  if (LargestCounterOn(server) < fence) Fail("left the largest counter below the fence", request);

  // A client may not know the present policy yet, and a handover always creates a counter.
  const bool is_handover = request.script == &kWaitScript && !before.first_entry.empty();
  if (stage_.shape.evictions.policy_changes || is_handover || before.has_counter) return;
  const bool is_overtaken = fence != NumberAt(request.arguments.at(kProposedFence), 0);
  const bool needs_counter =
      policy_ == Policy::kAllKeys || (is_overtaken && stage_.shape.nodes > 1);
  const bool has_counter = !AskOn(server, {"GET", counter_key}).empty();
  if (needs_counter && !has_counter) Fail("created no counter", request);
  if (has_counter && !needs_counter) Fail("created a needless counter", request);
}

// A pause notices pollers by the counter, which their grants only raise if it exists.
void ModelNode::CheckNewPause(const Request& request, const Before& before, LuaNode& server) const {
  constexpr int kLengthField = 2;
  const std::string entry = AskOn(server, {"ZRANGE", QueueKeyOf(request), "0", "0"});
  const bool is_new_pause = entry != before.first_entry && entry.starts_with("way:") &&
                            NumberAt(entry, kLengthField) == kPollerPause.count();
  const bool has_counter = !AskOn(server, {"GET", request.keys.at(kCounterKey)}).empty();
  if (is_new_pause && !has_counter && LargestCounterOn(server) > 0) {
    Fail("paused the queue without a counter", request);
  }
}

}  // namespace holdfast::core
