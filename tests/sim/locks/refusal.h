// A state in which a server refuses some commands, also inside scripts, as Redis 7.0 does.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_REFUSAL_H_
#define HOLDFAST_TESTS_SIM_LOCKS_REFUSAL_H_

#include "sim/random.h"
#include "testing/model/redis_model.h"

namespace holdfast::core {

// A RedisModel::Refuser.
class Refusal {
 public:
  enum class Kind {
    kNoReplicas,
    kMisconf,
    kReadOnly,
    kOutOfMemory,
    kDeniedCommand,  // The ACL lacks the command `what`.
    kDeniedKeys,     // The ACL lacks all keys and channels that contain `what`.
  };
  static constexpr int kKinds = 6;

  explicit Refusal(Kind kind, std::string what = "") : kind_(kind), what_(std::move(what)) {}

  static Refusal Draw(Random& random) {
    constexpr std::array kCommands = {
        "EVAL", "TIME", "GET",  "MGET",   "SET",   "DEL",  "PTTL",    "HGET",    "HMGET", "HGETALL",
        "HSET", "HDEL", "ZADD", "ZRANGE", "ZRANK", "ZREM", "PEXPIRE", "PUBLISH", "TYPE",  "PUBSUB"};
    constexpr std::array kKeys = {
        "lock:a",           "lock:b",          "holdfast:fence:", "holdfast:wait:",
        "holdfast:client:", "holdfast:to:",    "holdfast:way:",   "holdfast:limit:",
        "holdfast:guard:",  "holdfast:fired:", "holdfast:job:"};
    const auto any = [&](const auto& all) { return all[random.Below(std::ssize(all))]; };
    if (random.Chance(35)) return Refusal(Kind::kDeniedCommand, any(kCommands));
    const auto kind = static_cast<Kind>(random.Below(kKinds));
    if (kind == Kind::kDeniedCommand) return Refusal(kind, any(kCommands));
    return Refusal(kind, kind == Kind::kDeniedKeys ? any(kKeys) : "");
  }

  Kind kind() const { return kind_; }
  bool refuses_all_writes() const {
    return kind_ == Kind::kNoReplicas || kind_ == Kind::kMisconf || kind_ == Kind::kReadOnly;
  }
  bool denies_handovers() const {
    return what_ == "PUBSUB" || what_ == "PUBLISH" || what_ == "ZREM";
  }
  std::string Text() const {
    constexpr std::array kNames = {"NOREPLICAS", "MISCONF", "READONLY",
                                   "OOM",        "NOPERM ", "NOPERM "};
    return kNames[static_cast<int>(kind_)] + what_;
  }

  std::string_view operator()(std::string_view command, Words arguments) {
    if (command == "ACL") {
      if (kind_ != Kind::kDeniedCommand && kind_ != Kind::kDeniedKeys) return "";
      command = arguments.front();
      arguments = arguments.subspan(1);
    }
    const bool starts = command == "EVAL";
    const bool allocates = command == "SET" || command == "HSET" || command == "ZADD";
    const bool writes = allocates || command == "DEL" || command == "HDEL" || command == "ZREM" ||
                        command == "PEXPIRE";
    switch (kind_) {
      case Kind::kNoReplicas:
        return writes ? "NOREPLICAS Not enough good replicas to write." : "";
      case Kind::kMisconf:
        return writes ? "MISCONF Errors writing to the AOF file: No space left on device" : "";
      case Kind::kReadOnly:
        return writes ? "READONLY You can't write against a read only replica." : "";
      case Kind::kOutOfMemory:
        // After its first write, a script may write on.
        if (allocates && !has_written_) {
          return "OOM command not allowed when used memory > 'maxmemory'.";
        }
        has_written_ = !starts && (has_written_ || writes);
        return "";
      case Kind::kDeniedCommand:
        if (!command.ends_with(what_) || (command != what_ && command != "SPUBLISH")) return "";
        return starts ? "NOPERM this user has no permissions to run the 'evalsha' command"
                      : "ERR The user executing the script can't run this command or subcommand";
      case Kind::kDeniedKeys:
        if (!IsDenied(command, arguments)) return "";
        return starts ? "NOPERM this user has no permissions to access one of the keys used as "
                        "arguments"
                      : "ERR The user executing the script can't access at least one of the keys "
                        "mentioned in the command arguments";
    }
    return "";
  }

 private:
  bool IsDenied(std::string_view command, Words arguments) const {
    const bool all_keys = command == "EVAL" || command == "MGET" || command == "DEL";
    const Words keys = all_keys || arguments.empty() ? arguments : arguments.first(1);
    return std::ranges::any_of(keys, [&](auto key) { return key.find(what_) != key.npos; });
  }

  Kind kind_;
  std::string what_;
  bool has_written_ = false;  // In the running script.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_REFUSAL_H_
