#include "cache/state.h"

#include <exception>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "holdfast/detail/client_access.h"
#include "holdfast/detail/thrown.h"
#include "lock/client_state.h"
#include "redis/core/errors.h"

namespace holdfast::detail {
namespace {

constexpr char kThrownPayload[] = "holdfast.cache/thrown";

std::string DescribeThrown(const std::string& function, const std::exception_ptr& thrown) {
  std::string threw = function + " threw";
  if (!thrown) return threw;
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& error) {
    return threw + ": " + error.what();
  } catch (...) {
    return threw;
  }
}

// An exception must not escape, because the codec also runs in the client's event loop.
template <class Function>
absl::StatusOr<std::string> CallCodec(const Function& function, std::string_view input) {
  try {
    return function(input);
  } catch (...) {
    return absl::InternalError(DescribeThrown("the codec", std::current_exception()));
  }
}

std::string ValueOfKey(std::string_view key) { return "the value of " + core::Printable(key); }

}  // namespace

const RedisOptions& CacheState::redis_options() const {
  return RedisHandle::StateOf(redis).options();
}

Command CacheState::WithKeys(std::string_view name, const Keys& keys) const {
  Command command(name);
  for (const std::string& key : keys.list()) command.Add(KeyOf(key));
  return command;
}

absl::StatusOr<std::string_view> CacheState::Encode(std::string_view key, std::string_view value,
                                                    std::string& buffer) const {
  if (options.codec.encode) {
    auto encoded = CallCodec(options.codec.encode, value);
    if (!encoded.ok()) return WithContext(ValueOfKey(key) + " cannot be encoded", encoded.status());
    buffer = *std::move(encoded);
    value = buffer;
  }
  const std::size_t limit = redis_options().max_reply_bytes;
  if (value.size() <= limit) return value;
  return core::InvalidArgument(
      absl::StrCat(ValueOfKey(key), " takes ", value.size(), " bytes, and could not be read back: ",
                   "store a smaller value, or raise max_reply_bytes, which is ", limit));
}

absl::StatusOr<std::optional<std::string>> CacheState::Decode(std::string_view key,
                                                              const Reply& reply) const {
  auto stored = reply.As<std::optional<std::string>>();
  if (!stored.ok() || !*stored || !options.codec.decode) return stored;
  auto value = CallCodec(options.codec.decode, **stored);
  if (value.ok()) return std::optional(*std::move(value));
  return WithContext(ValueOfKey(key) + " cannot be decoded", value.status());
}

void CacheState::LogHiddenError(std::string_view key, const absl::Status& error,
                                std::string_view outcome) const {
  constexpr std::size_t kLongestError = 500;
  const std::string text = error.ToString(absl::StatusToStringMode::kWithNoExtraData);
  std::string warning = absl::StrCat(core::Printable(KeyOf(key)), ": ", core::ToAbsl(outcome), ": ",
                                     core::Printable(text, kLongestError));
  if (locks) ClientAccess::StateOf(*locks).Warn("cache", std::move(warning));
}

absl::Status ThrownError(const std::exception_ptr& thrown) {
  absl::Status error = absl::CancelledError(DescribeThrown("the computation", thrown));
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
  if (keys.empty() || fork_generation_ != net::ForkGeneration()) return;
  const MutexLock lock(mutex_);
  for (const std::string& key : keys) flights_.erase(key);
}

void Flights::ForgetAll() {
  if (fork_generation_ != net::ForkGeneration()) return;
  const MutexLock lock(mutex_);
  flights_.clear();
}

}  // namespace holdfast::detail
