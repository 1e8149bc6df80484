#include "cache/turns.h"

#include <utility>

#include "base/assert.h"
#include "net/clock.h"

namespace holdfast::detail {

void Turns::Line::WakeNext() const {
  if (askers.empty() && !waiters.empty()) waiters.begin()->second.wake();
  if (!late_asker && !late_waiters.empty()) waiters.at(*late_waiters.begin()).wake();
}

Turns::Place::Place(Turns& turns, const std::string& key, std::function<void()> wake)
    : turns_(turns) {
  const MutexLock lock(turns_.mutex_);
  line_ = turns_.lines_.try_emplace(key).first;
  ticket_ = line().next_ticket++;
  line().waiters.emplace(ticket_, Waiter{.wake = std::move(wake)});
}

Turns::Place::~Place() {
  const MutexLock lock(turns_.mutex_);
  const std::size_t erased = line().waiters.erase(ticket_) + line().askers.erase(ticket_);
  core::Assert(erased == 1, "a caller either waits or asks");
  line().late_waiters.erase(ticket_);
  if (line().late_asker == ticket_) line().late_asker.reset();
  if (has_locked_) line().refusal.reset();  // The lock may be free now.
  line().WakeNext();
  if (line().waiters.empty() && line().askers.empty()) turns_.lines_.erase(line_);
}

bool Turns::Place::TryTakeTurn(bool is_late) {
  const MutexLock lock(turns_.mutex_);
  if (line().askers.contains(ticket_)) return true;
  if (is_late) {
    if (line().refusal && net::Now() < line().refused_at + kPeekPause) {
      Waiter& self = line().waiters.at(ticket_);
      self.news.refusal = line().refusal;
      self.wake();
      return false;
    }
    if (line().late_asker) {
      line().late_waiters.insert(ticket_);
      return false;
    }
    line().late_asker = ticket_;
  } else if (!line().askers.empty() || line().waiters.begin()->first != ticket_) {
    return false;
  }
  line().waiters.erase(ticket_);
  line().late_waiters.erase(ticket_);
  line().askers.insert(ticket_);
  return true;
}

Turns::News Turns::Place::TakeNews() {
  const MutexLock lock(turns_.mutex_);
  const auto self = line().waiters.find(ticket_);
  if (self == line().waiters.end()) return {};
  return std::exchange(self->second.news, {});
}

bool Turns::Place::IsBehindAsker() const {
  const MutexLock lock(turns_.mutex_);
  return !line().askers.empty() && !line().askers.contains(ticket_);
}

bool Turns::Place::HasWaiters() const {
  const MutexLock lock(turns_.mutex_);
  return line().waiters.size() > line().waiters.count(ticket_);
}

Turns::Ticket Turns::Place::EndOfLine() const {
  const MutexLock lock(turns_.mutex_);
  return line().next_ticket;
}

void Turns::Place::ShareValue(const std::string& value, Ticket end_of_line) {
  if (!HasWaiters()) return;
  const auto shared = std::make_shared<const std::string>(value);
  const MutexLock lock(turns_.mutex_);
  for (auto& [ticket, waiter] : line().waiters) {
    if (ticket >= end_of_line) break;
    waiter.news.value = shared;
    waiter.wake();
  }
}

void Turns::Place::ShareRefusal(const LockRefusal& refusal) {
  const MutexLock lock(turns_.mutex_);
  if (!line().askers.contains(ticket_)) return;
  line().refusal = refusal;
  line().refused_at = net::Now();
  for (auto& [ticket, waiter] : line().waiters) {
    if (!refusal.is_outage && !line().late_waiters.contains(ticket)) continue;
    waiter.news.refusal = refusal;
    waiter.wake();
  }
}

void Turns::Place::WakeAll() {
  const MutexLock lock(turns_.mutex_);
  if (!line().askers.contains(ticket_)) return;
  for (const auto& [ticket, waiter] : line().waiters) waiter.wake();
}

void Turns::Place::OnLocked() {
  const MutexLock lock(turns_.mutex_);
  has_locked_ = true;
  if (line().late_asker == ticket_) line().late_asker.reset();
  line().WakeNext();
}

}  // namespace holdfast::detail
