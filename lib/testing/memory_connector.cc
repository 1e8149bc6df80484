#include "testing/memory_connector.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <thread>

#include "lock/client_state.h"

namespace holdfast::detail {
namespace {

constexpr std::chrono::seconds kLongestReaction{30};

// Waits until `client` reports these nodes as reachable, or as unreachable.
absl::Status AwaitNotice(ClientState& client, std::span<const Endpoint> changed, bool reachable) {
  const auto noticed = [&](const NodeStatus& status) {
    if (!std::ranges::contains(changed, status.node, &Endpoint::name)) return true;
    return reachable ? status.ready || status.vote == Vote::kRefused : status.vote == Vote::kDown;
  };
  const auto deadline = std::chrono::steady_clock::now() + kLongestReaction;
  while (client.CheckOpen().ok()) {
    std::promise<std::vector<NodeStatus>> promise;
    auto statuses = promise.get_future();
    client.AfterStartup([promise = std::move(promise)](std::vector<NodeStatus> nodes) mutable {
      promise.set_value(std::move(nodes));
    });
    if (statuses.wait_until(deadline) != std::future_status::ready ||
        std::chrono::steady_clock::now() > deadline) {
      return absl::DeadlineExceededError(
          "a BlockingClient has not noticed the change of the nodes within 30 s: make sure that "
          "none of its callbacks blocks");
    }
    if (std::ranges::all_of(statuses.get(), noticed)) break;
    // Also if a try to connect that began before the change has failed since.
    if (reachable) client.Reconnect();
    std::this_thread::sleep_for(std::chrono::microseconds(200));
  }
  return absl::OkStatus();
}

}  // namespace

// A forked child leaks the object, because the thread of the network does not exist there.
std::shared_ptr<MemoryConnector> MemoryConnector::Make(int nodes) {
  return {new MemoryConnector(nodes), [](const MemoryConnector* connector) {
            if (!connector->forked()) delete connector;
          }};
}

MemoryConnector::MemoryConnector(int nodes) : network_(nodes) {
  for (int node = 0; node < nodes; ++node) {
    nodes_.push_back({.unix_socket = "/in-memory/node" + std::to_string(node)});
  }
}

std::vector<std::string> MemoryConnector::urls() const {
  std::vector<std::string> urls;
  for (const Endpoint& node : nodes_) urls.push_back("unix://" + node.unix_socket);
  return urls;
}

absl::Status MemoryConnector::SetReachable(int first, int end, bool reachable) {
  if (forked()) return net::ForkedError();
  for (int node = first; node < end; ++node) network_.SetReachable(node, reachable);
  MutexLock lock(mutex_);
  const Clients clients = clients_;
  lock.unlock();
  absl::Status status;
  for (const auto& [weak, has_thread] : clients) {
    const std::shared_ptr<ClientHandle> client = weak.lock();
    if (client == nullptr) continue;
    if (reachable) client->state().Reconnect();
    if (!has_thread) continue;
    status.Update(
        AwaitNotice(client->state(), std::span(nodes_).subspan(first, end - first), reachable));
  }
  return status;
}

std::vector<std::shared_ptr<LeaseTerm>> MemoryConnector::TermsOf(const std::string& key) {
  std::vector<std::shared_ptr<LeaseTerm>> terms;
  const MutexLock lock(mutex_);
  for (auto [each, end] = terms_.equal_range(key); each != end; ++each) {
    if (auto term = each->second.lock()) terms.push_back(std::move(term));
  }
  return terms;
}

absl::StatusOr<net::UniqueFd> MemoryConnector::Connect(const Endpoint& node) {
  if (forked()) return absl::UnavailableError("it is in the memory of the parent process");
  const auto found = std::ranges::find(nodes_, node.name(), &Endpoint::name);
  if (found != nodes_.end()) return network_.Connect(static_cast<int>(found - nodes_.begin()));
  return absl::NotFoundError("it is not an in-memory node, and this client can reach no others");
}

void MemoryConnector::OnClient(const std::shared_ptr<ClientHandle>& client, bool has_thread) {
  if (forked()) return;  // Another thread may have held the mutex.
  const MutexLock lock(mutex_);
  std::erase_if(clients_, [](const auto& each) { return each.first.expired(); });
  clients_[client] = has_thread;
}

void MemoryConnector::OnLock(const std::string& key_prefix, std::span<const std::string> names,
                             const std::shared_ptr<LeaseTerm>& term) {
  const MutexLock lock(mutex_);
  if (terms_.size() >= terms_to_sweep_) {
    std::erase_if(terms_, [](const auto& each) { return each.second.expired(); });
    terms_to_sweep_ = 2 * terms_.size();
  }
  for (const std::string& name : names) terms_.emplace(key_prefix + name, term);
}

}  // namespace holdfast::detail
