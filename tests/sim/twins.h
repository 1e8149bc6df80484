// A real server and the model of it, given the same commands.
#ifndef HOLDFAST_TESTS_SIM_TWINS_H_
#define HOLDFAST_TESTS_SIM_TWINS_H_

#include "redis/core/reply.h"
#include "scripts/scripts.h"
#include "support/redis_server.h"
#include "testing/model/lua_runner.h"

namespace holdfast::core {

// Whether the replies are equal except for times, given as numbers or text. Microsecond values
// match if both are close to `now_us`. Millisecond values of a minute or more match if they are
// close to each other. Errors also match if one lacks a part that Valkey omits.
bool AreAlike(ReplyView a, ReplyView b, std::int64_t now_us);

class Twins {
 public:
  // Sends the command to the server and the model, and keeps the answers for Compare.
  void Command(const std::vector<std::string>& argv);
  void Eval(const Script& script, const std::vector<std::string>& keys,
            const std::vector<std::string>& arguments);
  void EvalSha(const Script& script, const std::vector<std::string>& keys,
               const std::vector<std::string>& arguments);

  // Checks that the server and the model answered alike, and reports the first difference.
  void Compare();
  // Compares, and lets at least a millisecond pass for both.
  void Advance();

  // The first words of the answers, so that a test can check its coverage. The first word of a
  // nested answer is in brackets.
  const std::set<std::string>& words() const { return words_; }

  // Both forget data and scripts.
  void Reset();

  // The SHA-1 by which the server knows this text.
  std::string Sha1Of(const std::string& text);

 private:
  struct Asked {
    std::string text;
    Reply answer;  // The model's.
  };

  void SetClock();

  void Send(const std::vector<std::string>& argv);
  void SendScript(std::string name, const std::string& body, const std::vector<std::string>& keys,
                  const std::vector<std::string>& arguments);
  void Receive(Reply& reply);
  Reply& NewAnswer(const std::vector<std::string>& argv);

  testing::RedisServer server_;
  std::unique_ptr<redisContext, void (*)(redisContext*)> connection_ = Connect(server_.port());
  LuaRunner lua_;
  LuaNode model_{lua_, 1};
  std::int64_t now_us_ = 0;
  std::deque<Asked> asked_;
  std::set<std::string> words_;

  static std::unique_ptr<redisContext, void (*)(redisContext*)> Connect(std::uint16_t port);
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_TWINS_H_
