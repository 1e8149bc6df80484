#include "cache/state.h"

#include <exception>
#include <utility>

#include "absl/strings/cord.h"
#include "holdfast/detail/thrown.h"

namespace holdfast::detail {
namespace {

constexpr char kThrownPayload[] = "holdfast.cache/thrown";

std::string DescribeThrown(const std::exception_ptr& thrown) {
  constexpr char kThrew[] = "the computation threw";
  if (!thrown) return kThrew;
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& error) {
    return std::string(kThrew) + ": " + error.what();
  } catch (...) {
    return kThrew;
  }
}

}  // namespace

Command WithValue(const Command& head, std::string_view value, const Command& tail) {
  std::vector<std::string_view> words = head.words();
  words.push_back(value);
  for (const std::string_view word : tail.words()) words.push_back(word);
  return Command(std::span<const std::string_view>(words));
}

absl::Status ThrownError(const std::exception_ptr& thrown) {
  absl::Status error = absl::CancelledError(DescribeThrown(thrown));
  error.SetPayload(kThrownPayload, absl::Cord());
  return error;
}

bool IsThrown(const absl::Status& status) { return status.GetPayload(kThrownPayload).has_value(); }

void Flights::Lead(const std::shared_ptr<Flight>& flight) {
  const MutexLock lock(mutex_);
  flights_[flight->key] = flight;
}

std::optional<core::TimePoint> Flights::FollowOrLead(const std::shared_ptr<Flight>& own,
                                                     Flight::Follower follower) {
  const MutexLock lock(mutex_);
  std::weak_ptr<Flight>& entry = flights_[own->key];
  const std::shared_ptr<Flight> leader = entry.lock();
  if (!leader || net::Now() >= leader->overdue_at) {
    entry = own;
    return std::nullopt;
  }
  leader->followers.push_back(std::move(follower));
  return leader->overdue_at;
}

void Flights::End(const std::shared_ptr<Flight>& flight,
                  const absl::StatusOr<std::string>& result) {
  MutexLock lock(mutex_);
  const auto entry = flights_.find(flight->key);
  if (entry != flights_.end() && entry->second.lock() == flight) flights_.erase(entry);
  const std::vector<Flight::Follower> followers = std::exchange(flight->followers, {});
  lock.unlock();
  for (const Flight::Follower& follower : followers) follower(result);
}

void Flights::Forget(const std::vector<std::string>& keys) {
  if (fork_generation_ != net::ForkGeneration()) return;
  const MutexLock lock(mutex_);
  for (const std::string& key : keys) flights_.erase(key);
}

void Flights::ForgetAll() {
  if (fork_generation_ != net::ForkGeneration()) return;
  const MutexLock lock(mutex_);
  flights_.clear();
}

}  // namespace holdfast::detail
