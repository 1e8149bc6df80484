#include "support/clients.h"

#include "support/eventually.h"

namespace holdfast::testing {

std::string UrlWithTimeout(const std::string& url, std::chrono::seconds timeout) {
  return url + "?read_timeout=" + std::to_string(timeout.count());
}

std::string PatientUrls(const Nodes& nodes) {
  std::string list;
  for (const std::string& url : nodes.urls()) {
    list += (list.empty() ? "" : ",") + UrlWithTimeout(url);
  }
  return list;
}

BlockingClient NewClient(const ClientOptions& options, ClientStart start) {
  return NewImpatientClient(WithPatience(options), start);
}

BlockingClient NewImpatientClient(const ClientOptions& options, ClientStart start) {
  auto client = BlockingClient::Create(options);
  if (!client.ok()) {
    fprintf(stderr, "%s\n", client.status().ToString().c_str());
    abort();
  }
  if (start == kAwaitAllServers) AwaitNodes(*client, static_cast<int>(client->Nodes()->size()));
  return *client;
}

BlockingClient NewClient(const Nodes& nodes, const std::string& owner) {
  return NewClient({.nodes = nodes.urls(), .owner = owner, .trust_persistence = true});
}

void AwaitNodes(const BlockingClient& client, int count) {
  const bool ready = Eventually([&] {
    const auto nodes = client.Nodes();
    if (!nodes.ok()) return false;
    const auto is_ready = [](const NodeStatus& node) { return node.ready; };
    return std::count_if(nodes->begin(), nodes->end(), is_ready) == count;
  });
  if (ready) return;
  fprintf(stderr, "the client does not get to be connected to %d nodes\n", count);
  if (const auto nodes = client.Nodes(); nodes.ok()) {
    for (const NodeStatus& node : *nodes) {
      fprintf(stderr, "%s: %s\n", node.node.c_str(), node.ready ? "ready" : node.reason.c_str());
    }
  }
  abort();
}

bool IsRefusedForThreeTtls(const BlockingClient& rival, const std::string& name) {
  return IsHeldByOther(rival.Acquire(name, {.wait = 3 * AcquireOptions().ttl}).status());
}

bool TicketsHavePassed(RedisServer& node) {
  constexpr char kCountFutureTickets[] =
      "local now = redis.call('TIME') "
      "return redis.call('ZCOUNT', KEYS[1], now[1] .. string.format('%06d', now[2]), '+inf')";
  return node.Command({"EVAL", kCountFutureTickets, "1", "holdfast:wait:lock:a"}) == "0";
}

int ScriptCalls(RedisServer& node) { return node.CallsOf("evalsha") + node.CallsOf("eval"); }

}  // namespace holdfast::testing
