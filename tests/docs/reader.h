// Declares the names that code blocks in the docs use without declaring them. All data is checked
// against the servers that tests/docs/world.py starts.
#ifndef HOLDFAST_TESTS_DOCS_READER_H_
#define HOLDFAST_TESTS_DOCS_READER_H_

#include <hiredis/hiredis.h>
#include <holdfast/sync.h>
#include <holdfast/sync/cache.h>
#include <holdfast/sync/client.h>
#include <holdfast/sync/config.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

using namespace std::chrono_literals;

#define EXPECT(condition)                                                        \
  if (!(condition)) {                                                            \
    std::cerr << __FILE__ << ":" << __LINE__ << ": not so: " #condition << "\n"; \
    std::exit(1);                                                                \
  }

// Creates the object on first use, because most blocks create their own.
template <typename T>
class Lazy {
 public:
  explicit Lazy(std::function<absl::StatusOr<T>()> make) : make_(std::move(make)) {}

  T& operator*() {
    if (!made_) made_ = make_();
    if (!made_->ok()) std::cerr << made_->status().message() << "\n";
    EXPECT(made_->ok());
    return **made_;
  }
  T* operator->() { return &**this; }

 private:
  std::function<absl::StatusOr<T>()> make_;
  std::optional<absl::StatusOr<T>> made_;
};

inline Lazy<holdfast::BlockingClient> client([] {
  return holdfast::BlockingClient::Create({.nodes = {"redis://a", "redis://b", "redis://c"},
                                           .cache = holdfast::RedisOptions{.url = "redis://d"}});
});

// The reply as text, whether it is a text or a number.
inline std::string Ask(redisContext* server, const std::string& command) {
  auto* reply = static_cast<redisReply*>(redisCommand(server, command.c_str()));
  EXPECT(reply != nullptr);
  std::string answer =
      reply->type == REDIS_REPLY_INTEGER ? std::to_string(reply->integer) : reply->str;
  freeReplyObject(reply);
  return answer;
}

inline bool IsLocked(const std::string& name) {
  redisContext* const server = redisConnect("a", 6379);
  const std::string answer = Ask(server, "EXISTS lock:" + name);
  redisFree(server);
  return answer == "1";
}

// A store that refuses a smaller fence than it has seen.
struct Store {
  bool Write(int what, std::uint64_t fence) {
    std::uint64_t& newest = newest_[what];
    if (fence < newest) return false;
    newest = fence;
    return fence > 0;
  }

 private:
  std::map<int, std::uint64_t> newest_;
};
inline Store store;

inline int shipments = 0;
inline void ShipOrder(int what) {
  EXPECT(IsLocked("orders") || IsLocked("order:" + std::to_string(what)));
  ++shipments;
}

// The signal arrives while the worker is at its first order, or soon after.
inline std::atomic<bool> has_shipped = false;
inline void ShipNextOrder() {
  has_shipped = true;
  has_shipped.notify_all();
}
inline void WaitForSigterm() { has_shipped.wait(false); }

inline std::string AskTheBank(const std::string& currency) { return "1 " + currency; }

// After a flush, the servers grant no lock for longer than these calls wait.
inline void ExpectToServeThroughFlushes(const holdfast::BlockingCache& cache) {
  for (const char* const host : {"a", "b", "c", "d"}) {
    redisContext* const server = redisConnect(host, 6379);
    EXPECT(Ask(server, "FLUSHALL") == "OK");
    redisFree(server);
    for (int i = 0; i < 10; ++i) {
      const std::string key = host + std::to_string(i);
      EXPECT(cache.GetOrCompute(key, {}, [&] { return std::string(key); }).value_or("") == key);
    }
  }
}

inline absl::Status WriteReport() { return absl::OkStatus(); }
// The program shall end.
inline const std::stop_token stop = [] {
  std::stop_source source;
  source.request_stop();
  return source.get_token();
}();

using Block = std::function<absl::Status()>;

inline int Run(const std::string& where, const std::map<std::string, Block>& blocks) {
  const absl::Status end = blocks.at(where)();
  if (!end.ok()) std::cerr << "ended with: " << end.message() << "\n";
  return end.ok() ? 0 : 1;
}

#endif  // HOLDFAST_TESTS_DOCS_READER_H_
