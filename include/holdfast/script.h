// A Lua script for Redis servers.
#ifndef HOLDFAST_SCRIPT_H_
#define HOLDFAST_SCRIPT_H_

#include <string>

#include "holdfast/command.h"

namespace holdfast {

// A list of strings and numbers, such as the keys or the arguments of a script, or the keys for
// `Redis::WatchKeys`. It is written like a Command, but without a command name in front. `{}` is an
// empty list.
using Arguments = Command;

// A Lua script and its SHA-1 digest, for `Redis::Run`. Create it once and reuse it. Several threads
// may use it at once.
class Script {
 public:
  // Stores the Lua source `text`, and computes its digest. Nothing is sent to a server yet.
  explicit Script(std::string text);

  // Returns the script's Lua source.
  const std::string& text() const { return text_; }

  // Returns the SHA-1 digest by which EVALSHA identifies the script, as 40 hexadecimal digits.
  const std::string& sha1() const { return sha1_; }

 private:
  std::string text_;
  std::string sha1_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SCRIPT_H_
