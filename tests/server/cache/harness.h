// Fixtures with a cache on its own server.
#ifndef HOLDFAST_TESTS_SERVER_CACHE_HARNESS_H_
#define HOLDFAST_TESTS_SERVER_CACHE_HARNESS_H_

#include <mutex>

#include "holdfast/cache.h"
#include "holdfast/log_observer.h"
#include "server/suite.h"

namespace holdfast::testing {

inline constexpr std::chrono::milliseconds kLong = std::chrono::minutes(10);

// Returns a value that the test needs to go on.
template <class T>
T Must(absl::StatusOr<T> result) {
  if (result.ok()) return *std::move(result);
  std::cerr << result.status() << "\n";
  std::abort();
}

inline BlockingCache NewCache(RedisServer& server, CacheOptions options = {.prefix = "p:"},
                              std::chrono::milliseconds command_timeout = kPatience) {
  const auto redis = Must(BlockingRedis::Create(
      {.url = server.url(), .command_timeout = command_timeout, .reconnect = NeverReconnect()}));
  return Must(BlockingCache::Create(redis, std::move(options)));
}

// Makes a cache with a lock client, which has its own connections and thread.
inline BlockingCache NewLockingCache(RedisServer& server, CacheOptions options = {.prefix = "p:"},
                                     std::chrono::seconds command_timeout = kPatientTimeout) {
  // In the URL, the timeout applies to both locks and values.
  const std::string url = UrlWithTimeout(server.url(), command_timeout);
  const auto client = Must(BlockingClient::Create({.nodes = {url}, .new_installation = true}));
  return Must(BlockingCache::Create(client, std::move(options)));
}

// Collects what clients log about their caches.
class CacheLog {
 public:
  std::shared_ptr<Observer> NewObserver() {
    return std::make_shared<LogObserver>([this](std::string_view line) {
      const std::scoped_lock lock(mutex_);
      if (line.starts_with("cache: ")) lines_.emplace_back(line);
    });
  }

  std::vector<std::string> lines() {
    const std::scoped_lock lock(mutex_);
    return lines_;
  }

 private:
  std::mutex mutex_;
  std::vector<std::string> lines_;
};

// Returns when the calls of GetOrCompute that were started before have acted on their first read.
inline void AwaitFirstReads(const BlockingCache& cache) {
  // The first PING may overtake the start of a call, but the second one follows its read.
  EXPECT_THAT(cache.Ping(), IsOk());
  EXPECT_THAT(cache.Ping(), IsOk());
}

// Runs `call` in a callback of the lock client, whenever it has acquired a lock.
struct CallOnAcquire : Observer {
  void OnAcquired(const LockEvent&, std::chrono::nanoseconds, int) override { call(); }
  std::function<void()> call;
};

class CacheTest : public ::testing::Test {
 protected:
  std::string Command(const std::vector<std::string>& argv) { return server_.Command(argv); }

  // Reads a key without the cache.
  std::string Stored(const std::string& key) { return Command({"GET", key}); }
  std::chrono::milliseconds Pttl(const std::string& key) {
    return std::chrono::milliseconds(std::stoll(Command({"PTTL", key})));
  }

  RedisServer server_{Durability::kNone};
  BlockingCache cache_ = NewCache(server_);
};

// Matches an OK result with a matching value.
template <class Matcher>
auto Yields(Matcher matcher) {
  return ::testing::AllOf(
      IsOk(), ::testing::ResultOf([](const auto& result) { return *result; }, std::move(matcher)));
}

// Matches the result of Get.
inline std::string Show(const absl::StatusOr<std::optional<std::string>>& value) {
  if (!value.ok()) return value.status().ToString();
  return *value ? "'" + **value + "'" : "absent";
}

template <class T>
std::string Show(const absl::StatusOr<T>& value) {
  if (!value.ok()) return value.status().ToString();
  return ::testing::PrintToString(*value);
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SERVER_CACHE_HARNESS_H_
