// A server on a simulated host. It answers the handshake, and runs the real scripts.
#ifndef HOLDFAST_TESTS_SIM_HOSTS_SERVER_H_
#define HOLDFAST_TESTS_SIM_HOSTS_SERVER_H_

#include <algorithm>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/fake_link.h"
#include "sim/hosts/site.h"
#include "testing/model/lua_runner.h"

namespace holdfast::core::host_sim {

inline std::string InfoLine(const char* key, const absl::AlphaNum& value) {
  return absl::StrCat(key, ":", value, "\r\n");
}

inline std::string ReplicaInfoLine(int number, const char* state, std::int64_t offset,
                                   seconds lag) {
  return absl::StrCat("slave", number, ":ip=192.0.2.2,port=6379,state=", state, ",offset=", offset,
                      ",lag=", lag.count(), "\r\n");
}

inline bool IsWrite(std::string_view command) {
  constexpr std::string_view kWrites[] = {"DEL",      "HDEL", "HSET", "PEXPIRE", "PEXPIREAT",
                                          "SETRANGE", "SET",  "ZADD", "ZREM"};
  return std::ranges::contains(kWrites, command);
}

// The scripts that clients have called, so that servers can find them by their hashes.
class CalledScripts {
 public:
  void Add(const Script& script) { scripts_.insert(&script); }

  // Returns null unless the command calls one of these scripts.
  const Script* CalledBy(const CommandWords& words) const {
    if (!words[0].starts_with("EVAL")) return nullptr;
    for (const Script* script : scripts_) {
      if (words[1] == (words[0] == "EVAL" ? script->Text() : script->sha1)) return script;
    }
    return nullptr;
  }

 private:
  std::set<const Script*> scripts_;
};

struct BasicServer {
  // Lets the server grant locks without a quarantine.
  void MarkAsNew(const std::string& guard_key) {
    RedisModel& redis = node.redis();
    redis.Copy({{guard_key, {RedisModel::Hash{{"new", redis.run_id()}}}}});
  }

  Reply Evaluate(const Script& script, const CommandWords& words, std::int64_t unix_us) {
    const std::vector<std::string_view> rest(words.begin() + 3, words.end());
    const std::size_t keys = std::stoul(words[2]);
    Reply reply;
    node.Eval(script, std::span(rest).first(keys), std::span(rest).subspan(keys), unix_us, reply);
    return reply;
  }

  // Whether `other` may still have a holder, while this server grants a lock. A server that grants
  // one lock would grant any. One that has only extended locks does not count, because this grant
  // may be an old one.
  bool GrantsBeside(const BasicServer& other, TimePoint now) const {
    return &other != this && other.holds > 0 && other.locks_end > now;
  }

  // Returns the bytes of the reply to a command that is none of the CalledScripts.
  std::string Answer(const CommandWords& words, ServerFacts facts) {
    if (words.back() == kReceiptScript.Text()) loaded_in = node.redis().run_id();
    facts.has_scripts = loaded_in == node.redis().run_id();
    return facts.ReplyTo(words);
  }

  Host host;
  LuaNode node;
  bool up = true;
  int life = 0;  // Changes whenever the server ends the connections of its clients.
  TimePoint started = {};
  int holds = 0;                   // That clients got from this server.
  TimePoint locks_end = kLongAgo;  // The latest validity that a client has got from this server.
  std::string loaded_in = {};      // The run_id under which it got the scripts.
};

}  // namespace holdfast::core::host_sim

#endif  // HOLDFAST_TESTS_SIM_HOSTS_SERVER_H_
