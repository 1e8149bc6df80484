// A node's data, and what Redis 7 does with them: the few commands that the scripts and the cache
// use, with its very answers and errors, on a clock that is passed in.
#ifndef HOLDFAST_TESTING_MODEL_REDIS_MODEL_H_
#define HOLDFAST_TESTING_MODEL_REDIS_MODEL_H_

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "redis/core/reply.h"

namespace holdfast::core {

using Words = std::span<const std::string_view>;

class RedisModel {
 public:
  static constexpr std::int64_t kForever = std::numeric_limits<std::int64_t>::max();

  using Hash = std::map<std::string, std::string, std::less<>>;
  using SortedSet = std::map<std::string, double, std::less<>>;  // Scores by member.
  struct Entry {
    std::variant<std::string, Hash, SortedSet> value = {};
    std::int64_t expires_ms = kForever;  // By this node's clock.
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  enum class Caller { kClient, kScript };

  // Models of different ids have different run ids.
  explicit RedisModel(std::uint64_t id);

  // `now_us`: this node's Unix time. A command or an option that the model does not know ends the
  // process: to answer like a server of another kind would prove nothing.
  void Execute(Words argv, std::int64_t now_us, Reply& reply, Caller caller = Caller::kClient);

  // Answers unknown commands and options with an error instead, for those that users send.
  void TolerateUnknown() { tolerates_unknown_ = true; }

  // Sets whether this server has a replica. If so, the data that a server starts with may be a
  // copy.
  void SetFollowed(bool followed) { followed_ = followed; }
  // Replaces what INFO says about replication. Each line of the text must end with "\r\n".
  using ReplicationInfo = std::function<std::string()>;
  void SetReplicationInfo(ReplicationInfo info) { replication_info_ = std::move(info); }

  // Receives a published message and returns the number of subscribers. An empty text only counts
  // the subscribers.
  using Publisher = std::function<std::int64_t(std::string_view channel, std::string_view text)>;
  void SetPublisher(Publisher publisher) { publisher_ = std::move(publisher); }

  // Returns the error with which the server refuses a command of a script, or "". The call of the
  // script itself comes first, as the command EVAL with the declared keys. redis.acl_check_cmd is
  // the command ACL.
  using Refuser = std::function<std::string_view(std::string_view command, Words arguments)>;
  void SetRefuser(Refuser refuser) { refuser_ = std::move(refuser); }
  // Returns false unless `reply` now has such an error.
  bool Refuses(std::string_view command, Words arguments, Reply& reply) const;

  void Flush();
  bool flushed() const { return flushes_ > 0; }  // Since the server started.
  // Removes the key as a server does that lacks memory.
  void Evict(const std::string& key) { evictions_ += static_cast<int>(entries_.erase(key)); }
  bool evicted() const { return evictions_ > 0; }  // Since the server started.
  // Does to the count of evictions what CONFIG RESETSTAT does.
  void ResetEvictionCount() { evictions_ = 0; }
  // Lists a command that the model does not execute, such as "flushdb", in its statistics.
  void CountCommand(std::string name) { other_commands_.insert(std::move(name)); }
  // Sets the Unix time from which INFO counts the uptime.
  void SetStartTime(std::int64_t unix_us) { started_at_us_ = unix_us; }
  std::int64_t start_time_us() const { return started_at_us_; }
  void Restart();
  void RestartEmpty();
  // Restarts with older data.
  void RestartFrom(Entries saved);

  const std::string& run_id() const { return run_id_; }  // 40 hexadecimal digits.

  // Copies a master's data, as a replica does.
  void Copy(const RedisModel& master) { Copy(master.entries_); }
  void Copy(const Entries& entries) { entries_ = entries; }

  // The text at a key, without a command; null where there is none.
  const std::string* Peek(std::string_view key, std::int64_t now_ms) const;

  // The entries that a save would write now.
  const Entries& entries() const { return entries_; }
  // The entries that have not expired.
  const Entries& Live(std::int64_t now_us);

 private:
  struct Call {
    Words argv;
    std::int64_t now_us;
    Reply& reply;

    std::int64_t now_ms() const { return now_us / 1000; }
    void AnswerError(std::string_view text) const;
    void AnswerStatus(std::string_view text) const;
    void AnswerInteger(std::int64_t value) const;
    void AnswerNil() const;
    void AnswerString(std::string_view text) const;
  };
  struct Command {
    std::string_view name;
    int arity;  // The word count, including the name; negative for a minimum.
    void (RedisModel::*run)(const Call&);
  };
  static const Command* FindCommand(std::string_view name);
  struct SetOptions;

  void Del(const Call& call);
  void Exists(const Call& call);
  void FlushAll(const Call& call);
  void Get(const Call& call);
  void GetRange(const Call& call);
  void HDel(const Call& call);
  void HGet(const Call& call);
  void HGetAll(const Call& call);
  void HMGet(const Call& call);
  void HSet(const Call& call);
  void MGet(const Call& call);
  void MSet(const Call& call);
  void IncrBy(const Call& call);
  void Info(const Call& call);
  void Persist(const Call& call);
  void PExpire(const Call& call);
  void PTtl(const Call& call);
  void Scan(const Call& call);
  void Set(const Call& call);
  void SetRange(const Call& call);
  void PubSub(const Call& call);
  void Publish(const Call& call);
  void Time(const Call& call);
  void Type(const Call& call);
  void ZAdd(const Call& call);
  void ZRange(const Call& call);
  void ZRank(const Call& call);
  void ZRem(const Call& call);

  static bool ReadSetOptions(const Call& call, SetOptions& options);
  Entry* Find(std::string_view key, std::int64_t now_ms);
  bool FindHash(const Call& call, Hash*& hash);
  static constexpr std::string_view kWrongType =
      "WRONGTYPE Operation against a key holding the wrong kind of value";
  [[noreturn]] static void NotModelled(std::string_view what);
  bool FindSortedSet(const Call& call, SortedSet*& set);
  void ChangeRunId();

  Entries entries_;
  std::uint64_t id_;
  unsigned starts_ = 0;
  int flushes_ = 0;
  int evictions_ = 0;
  std::int64_t started_at_us_ = 0;
  std::set<std::string> other_commands_;
  bool followed_ = false;
  bool tolerates_unknown_ = false;
  ReplicationInfo replication_info_;
  Publisher publisher_;
  Refuser refuser_;
  std::string run_id_;
};

// Appends `reply` as a server sends it.
void AppendReply(std::string& out, ReplyView reply);

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTING_MODEL_REDIS_MODEL_H_
