// One server that evicts keys, and two of its clients (docs/internals/eviction.md).
#ifndef HOLDFAST_TESTS_SERVER_LOCK_EVICTION_EVICTING_SERVER_H_
#define HOLDFAST_TESTS_SERVER_LOCK_EVICTION_EVICTING_SERVER_H_

#include "server/suite.h"

namespace holdfast::testing::eviction {

using State = LockVerdict::State;

inline constexpr char kGuard[] = "holdfast:guard";
inline constexpr AcquireOptions kExclusive = {.ttl = 30s};
inline constexpr AcquireOptions kKept = {.ttl = 30s, .keep_for = 1h};
inline constexpr AcquireOptions kReader = {.ttl = 30s, .shared = true};
inline constexpr AcquireOptions kOneOfTwo = {.ttl = 30s, .max_holders = 2};

// Makes the server evict every key that has a TTL, and refuse writes that need memory.
inline void Fill(RedisServer& server) {
  server.Command({"SET", "cached", "x", "PX", "100000"});
  server.Command({"CONFIG", "SET", "maxmemory", "1"});
  ASSERT_TRUE(Eventually([&] {
    const std::string keyspace = server.Command({"INFO", "keyspace"});
    return keyspace.find("expires=0") != std::string::npos;
  }));
}

inline void Evict(RedisServer& server) {
  Fill(server);
  server.Command({"CONFIG", "SET", "maxmemory", "0"});
}

inline Firing::Time Now() {
  return std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
}

inline std::vector<std::string> NamesOfLocks(const BlockingClient& client,
                                             const std::string& pattern) {
  std::vector<std::string> names;
  const LockCursor cursor(pattern);
  for (bool is_done = false; !is_done;) {
    const LockPage page = client.ListLocks(cursor).value();
    for (const LockVerdict& lock : page.locks) names.push_back(lock.name);
    is_done = page.done;
  }
  return names;
}

class EvictionTest : public ::testing::Test {
 protected:
  explicit EvictionTest(const std::string& policy = "volatile-lru")
      : nodes_(1, ServerSetup{.more = {"--maxmemory-policy", policy}}) {}

  RedisServer& server() { return nodes_[0]; }
  bool Exists(const std::string& key) { return server().Command({"EXISTS", key}) == "1"; }
  // Returns "buckets:shadows" of the table of locks.
  std::string Counts() { return server().Command({"HGET", kGuard, "shadows"}); }
  BlockingClient ClientWith(const std::string& permissions, bool read_only = false) {
    std::vector<std::string> words = {"ACL", "SETUSER", "app", "reset", "on", ">pw"};
    std::istringstream list(
        "~lock:* ~holdfast:* +ping +time +info +config|get +script|load "
        "+evalsha +eval +get +mget +pttl +type +hget +hmget +scan +exists "
        "+getrange " +
        permissions);
    for (std::string word; list >> word;) words.push_back(word);
    EXPECT_EQ(server().Command(words), "OK");
    return NewClient({.nodes = {server().url("app:pw@")}, .read_only = read_only});
  }

  Nodes nodes_;
  BlockingClient alice_ = NewClient(nodes_, "alice");
  BlockingClient bob_ = NewClient(nodes_, "bob");
};

}  // namespace holdfast::testing::eviction

#endif  // HOLDFAST_TESTS_SERVER_LOCK_EVICTION_EVICTING_SERVER_H_
