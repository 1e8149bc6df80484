#include "support/sharding_proxy.h"

#include "support/redis_cluster.h"

namespace holdfast::testing {
namespace {

bool IsScript(const Argv& argv) {
  return argv.size() > 3 && (argv[0] == "EVAL" || argv[0] == "EVALSHA");
}

bool IsInOneSlot(const Argv& argv) {
  std::set<int> slots;
  const std::size_t keys = std::stoul(argv[2]);
  for (std::size_t i = 0; i < keys; ++i) slots.insert(SlotOf(argv.at(3 + i)));
  return slots.size() < 2;
}

std::string Written(const Argv& argv) {
  std::string request = "*" + std::to_string(argv.size()) + "\r\n";
  for (const std::string& word : argv) {
    request += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return request;
}

}  // namespace

Answer ShardingProxy::Serve(const Received& received) {
  if (!sharded_ || !IsScript(received.argv) || IsInOneSlot(received.argv)) return Forward(received);
  return {.bytes = "-CROSSSLOT Keys in request don't hash to the same slot\r\n"};
}

Answer ShardingProxy::Forward(const Received& received) {
  TcpClient& target = targets_.try_emplace(received.connection, target_port_).first->second;
  if (!target.AwaitConnected() || !target.Send(Written(received.argv))) return {.close = true};
  std::string reply;
  while (!RespMessageSize(reply)) {
    const std::string next = target.Receive(1);
    if (next.empty()) return {.close = true};
    reply += next;
  }
  constexpr std::string_view kField = "\nrun_id:";
  constexpr std::size_t kDigits = 40;
  const std::size_t field = reply.find(kField);
  if (hides_run_id_ && field != std::string::npos) {
    reply.replace(field + kField.size(), kDigits, kDigits, '1');
  }
  return {.bytes = reply};
}

}  // namespace holdfast::testing
