// One call of a script on a node.
#ifndef HOLDFAST_REDIS_CORE_SCRIPT_CALL_H_
#define HOLDFAST_REDIS_CORE_SCRIPT_CALL_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/text.h"
#include "redis/core/resp.h"

namespace holdfast::core {

// A Lua script that runs on servers. Scripts have much text in common, so each is a sequence of
// pieces from a shared table.
struct Script {
  static constexpr std::uint16_t kOnlyPiece[] = {0};

  // Joins the pieces. The result is not kept, because a server rarely needs more than the SHA-1.
  std::string Text() const;

  std::string_view name;
  std::string_view sha1;  // 40 hexadecimal digits, for EVALSHA.
  const std::string_view* pieces = nullptr;
  std::span<const std::uint16_t> order = kOnlyPiece;  // Positions in `pieces`.
  // The same script inside a wrapper that protects its keys from eviction, or null if it needs none
  // (docs/internals/eviction.md).
  const Script* wrapped = nullptr;
};

// Limits of one joined call (docs/internals/locks.md, Joined calls). A larger call would keep other
// clients of the server waiting.
inline constexpr std::size_t kMostJoinedCalls = 64;
inline constexpr std::size_t kMostJoinedKeys = 256;
inline constexpr std::size_t kLongestJoinedKeys = 1024;  // Of one call, in bytes.

// A script call that is built in pieces, and then sent to one server, or to several with nearly the
// same arguments. The object keeps its memory between uses.
class ScriptCall {
 public:
  // `with_text`: as EVAL with the whole text, for a server that forgot the script; else EVALSHA.
  ScriptCall(const Script& script, bool with_text) { Clear(script, with_text); }

  // Back to a call without keys and arguments: of this script, or of another one.
  void Clear() { Clear(*script_, with_text_); }
  void Clear(const Script& script, bool with_text);
  bool empty() const { return key_count_ == 0; }

  // Adds one key, the concatenation of `parts`.
  template <class... Parts>
  void Key(const Parts&... parts) {
    ++key_count_;
    keys_.Add(std::string_view(parts)...);
  }
  // So many, as they are written in a command.
  void Keys(std::size_t count, std::string_view written);

  void Argument(std::string_view text) {
    ++argument_count_;
    arguments_.Add(text);
  }
  void Argument(std::int64_t number) {
    ++argument_count_;
    arguments_.AddNumber(number);
  }

  // Two that differ from server to server. Given again they take the place of what they were.
  void ArgumentsOfServer(std::int64_t first, std::string_view second);

  // Sets whether the script is sent inside its wrapper, if it has one.
  void SetWrapped(bool is_wanted) { is_wrapped_ = is_wanted && script_->wrapped != nullptr; }

  const Script& script() const { return *script_; }
  bool is_wrapped() const { return is_wrapped_; }
  // The script as the server gets it.
  const Script& sent_script() const { return is_wrapped_ ? *script_->wrapped : *script_; }
  bool with_text() const { return with_text_; }

  // Appends the command.
  void AppendTo(std::string& out) const;

 private:
  const Script* script_ = nullptr;
  bool with_text_ = false;
  bool is_wrapped_ = false;
  std::size_t key_count_ = 0;
  std::size_t argument_count_ = 0;
  // The RESP-encoded parts of the call.
  WrittenArguments keys_;
  WrittenArguments arguments_;
  WrittenArguments of_server_;
  std::size_t of_server_at_ = 0;  // Where in `arguments_`.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_SCRIPT_CALL_H_
