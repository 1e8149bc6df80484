#include "redis/wire/answered.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <functional>
#include <string>

namespace holdfast::wire {
namespace {

// The hashes of the addresses. A new one replaces the oldest.
constinit std::array<std::atomic<std::size_t>, 256> answered_hashes = {};
constinit std::atomic<std::size_t> answered_count = 0;

std::size_t HashOfAddress(const Endpoint& endpoint) {
  const char* const scheme = endpoint.tls ? "rediss://" : "redis://";
  return std::hash<std::string>()(scheme + endpoint.name());
}

}  // namespace

void RecordAnswerOf(const Endpoint& endpoint) {
  if (HasAnswered(endpoint)) return;
  const std::size_t oldest = answered_count.fetch_add(1) % answered_hashes.size();
  answered_hashes[oldest] = HashOfAddress(endpoint);
}

bool HasAnswered(const Endpoint& endpoint) {
  const std::size_t hash = HashOfAddress(endpoint);
  return std::ranges::any_of(answered_hashes, [hash](const auto& each) { return each == hash; });
}

}  // namespace holdfast::wire
