// Runs a user's Lua script, by its digest if the server has the script.
#include <memory>
#include <optional>
#include <utility>

#include "holdfast/redis.h"
#include "net/call_scope.h"
#include "net/sha1.h"
#include "redis/call.h"
#include "redis/core/errors.h"
#include "redis/state.h"
#include "redis/wire/router.h"

namespace holdfast {
namespace detail {
namespace {

// These are the words of the server: a script may also end with an error of the code NOSCRIPT.
bool LacksScript(const absl::Status& status) {
  const std::optional<RedisError> error = GetRedisError(status);
  return error && error->code == "NOSCRIPT" && error->message.starts_with("No matching script");
}

// The server allows only the scripts that it already has.
bool LacksEval(const absl::Status& status) {
  const std::optional<RedisError> error = GetRedisError(status);
  if (!error) return false;
  if (error->code == "NOPERM") return error->message.contains("'eval'");
  return absl::IsUnimplemented(status) && error->message.contains("EVAL");
}

// If the server lacks the script, its text comes one round trip late. An asynchronous caller may
// have sent later commands by then. So its request has the text until the connection is known to
// have the script. If the server has lost the script since, the run fails rather than change the
// order of commands on a key.
class ScriptRun final : public std::enable_shared_from_this<ScriptRun> {
 public:
  ScriptRun(std::shared_ptr<RedisHandle> client, std::string node, const Script& script,
            const Arguments& keys, const Arguments& arguments,
            Completion<absl::StatusOr<Reply>> done)
      : client_(std::move(client)),
        node_(std::move(node)),
        script_(std::make_shared<const Script>(script)),
        keys_(keys),
        by_digest_(Command("EVALSHA", script.sha1(), keys.size())
                       .AddAll(keys.words())
                       .AddAll(arguments.words())),
        deadline_(client_->state().Deadline()),
        done_(std::move(done)) {}

  // Must be called on the strand.
  void Start() {
    Send(is_awaited() || state().lacks_eval() ? Form::kDigest : Form::kAsConnectionNeeds);
  }

 private:
  enum class Form { kAsConnectionNeeds, kDigest, kText };

  RedisState& state() const { return client_->state(); }
  bool is_awaited() const { return call_ != net::CallScope::kNone; }

  void Send(Form form) {
    wire::Request request = {.deadline = deadline_, .node = node_, .call = call_};
    request.commands.push_back(form == Form::kText ? wire::WithText(by_digest_, *script_)
                                                   : by_digest_);
    if (form == Form::kAsConnectionNeeds) request.script = script_;
    request.done =
        ForOneReply(state(), [self = shared_from_this(), form](absl::StatusOr<Reply> reply) {
          self->OnReply(form, std::move(reply));
        });
    state().ExecuteNow(std::move(request));
    if (!is_awaited()) state().script_keys().Begin(this, keys_);
  }

  void OnReply(Form form, absl::StatusOr<Reply> reply) {
    const bool is_last = is_awaited() || state().script_keys().End(this, keys_);
    const bool needs_digest = form == Form::kAsConnectionNeeds && LacksEval(reply.status());
    const bool needs_text = form != Form::kText && LacksScript(reply.status());
    if (!needs_digest && !needs_text) return done_(std::move(reply));
    if (needs_digest) state().set_lacks_eval();
    if (is_last) return Send(needs_text ? Form::kText : Form::kDigest);
    done_(NotExecuted(absl::StatusCode::kAborted,
                      "a later command has overtaken the script, which was refused: " +
                          std::string(reply.status().message())));
  }

  const std::shared_ptr<RedisHandle> client_;
  const std::string node_;
  const std::shared_ptr<const Script> script_;
  const Arguments keys_;
  const Command by_digest_;
  const net::CallScope::Id call_ = net::CallScope::current();
  const core::TimePoint deadline_;  // For all forms together.
  Completion<absl::StatusOr<Reply>> done_;
};

}  // namespace
}  // namespace detail

Script::Script(std::string text) : text_(std::move(text)) {
  const core::Sha1Digits digits = net::Sha1Hex(text_);
  sha1_.assign_range(digits);
}

void Redis::StartRun(const Script& script, const Arguments& keys, const Arguments& arguments,
                     detail::Completion<absl::StatusOr<Reply>> done) const {
  detail::RedisState& state = handle_->state();
  if (const absl::Status status = state.CheckProcess(); !status.ok()) return done(status);
  auto run =
      std::make_shared<detail::ScriptRun>(handle_, node_, script, keys, arguments, std::move(done));
  state.Run([run = std::move(run)](wire::Router&) { run->Start(); });
}

}  // namespace holdfast
