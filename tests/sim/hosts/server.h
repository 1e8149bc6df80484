// A server on a simulated host. It answers the handshake, and runs the real scripts.
#ifndef HOLDFAST_TESTS_SIM_HOSTS_SERVER_H_
#define HOLDFAST_TESTS_SIM_HOSTS_SERVER_H_

#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/fake_link.h"
#include "sim/hosts/site.h"
#include "testing/model/lua_runner.h"

namespace holdfast::core::host_sim {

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
  int holds = 0;               // That clients got from this server.
  std::string loaded_in = {};  // The run_id under which it got the scripts.
};

}  // namespace holdfast::core::host_sim

#endif  // HOLDFAST_TESTS_SIM_HOSTS_SERVER_H_
