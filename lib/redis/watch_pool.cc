#include "redis/watch_pool.h"

#include <algorithm>
#include <utility>

namespace holdfast::detail {
namespace {

constexpr std::size_t kMostKeptConnections = 64;
// Two periods are too short for a firewall to forget an idle connection.
constexpr core::milliseconds kSweepPeriod{5'000};

}  // namespace

WatchPool::Session WatchPool::Take(std::string_view server) {
  // The latest first, so that those which a burst has left grow old.
  const auto found = std::ranges::find_last_if(entries_, [server](const Entry& entry) {
    return entry.session->is_idle() && entry.session->server() == server;
  });
  if (found.empty()) return nullptr;
  Session session = std::move(found.front().session);
  entries_.erase(found.begin());
  return session;
}

void WatchPool::Give(Session session, std::uint64_t generation) {
  const bool has_room = entries_.size() < kMostKeptConnections;
  if (generation != generation_ || !session->is_idle() || !has_room) return session->Disconnect();
  entries_.push_back({std::move(session)});
  SweepLater();
}

void WatchPool::Clear() {
  ++generation_;
  for (const Entry& entry : std::exchange(entries_, {})) entry.session->Disconnect();
  timer_.Cancel();
  is_sweep_due_ = false;
}

void WatchPool::SweepLater() {
  if (is_sweep_due_ || entries_.empty()) return;
  is_sweep_due_ = true;
  timer_.Set(kSweepPeriod, [self = shared_from_this()] { self->Sweep(); });
}

void WatchPool::Sweep() {
  is_sweep_due_ = false;
  for (Entry& entry : std::exchange(entries_, {})) {
    if (entry.is_old) {
      entry.session->Disconnect();
    } else {
      entries_.push_back({.session = std::move(entry.session), .is_old = true});
    }
  }
  SweepLater();
}

}  // namespace holdfast::detail
