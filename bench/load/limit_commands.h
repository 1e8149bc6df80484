// The commands of the bare and the plain client, formatted once, and the parts that change.
#ifndef HOLDFAST_BENCH_LOAD_LIMIT_COMMANDS_H_
#define HOLDFAST_BENCH_LOAD_LIMIT_COMMANDS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::bench {

inline constexpr std::size_t kPassSize = 16;  // Unix time in µs, as a guard has it.

// The encoded parts of a call. A joined call (docs/internals/locks.md, Joined calls) has the first
// call's head and arguments, the keys of all calls, and the other calls' own arguments. A plain
// command is never joined, and `arguments` holds all of it.
struct LimitCommand {
  std::string_view script;
  std::string keys;
  std::string arguments;
  std::string own;             // The nonce, and the hint of an acquire or the token of a release.
  std::size_t nonce_at;        // Offset in the arguments.
  std::size_t pass_at;         // Offset in the arguments; npos for a release.
  std::size_t fence_at;        // Offset in the arguments; npos without fencing.
  std::string_view reply;      // The prefix of a successful reply.
  std::size_t reply_size;      // The full length of a successful reply.
  std::string queue_key = {};  // Only for a release. These keys follow those of all calls.
};

// How many arguments a call has, and how many of them are its own.
inline constexpr std::size_t kOwnArguments = 2;
std::size_t ArgumentsOf(const LimitCommand& command);

// Appends a joined call for `calls` requests, with their collected `keys` and `arguments`.
void AppendCall(std::string& out, const LimitCommand& command, std::size_t calls,
                std::string_view keys, std::string_view arguments);

// Acquire and release of the `number`-th name.
std::array<LimitCommand, 2> MakeLimitCommands(int number, bool fencing);
std::array<LimitCommand, 2> MakePlainCommands(int number);

// Gives an acquire and its release the same nonce and fence, which are never reused.
class LimitNumbers {
 public:
  void WriteInto(std::array<LimitCommand, 2>& commands);

 private:
  std::uint64_t next_nonce_ = 1;
  std::int64_t last_proposed_fence_ = 0;
};

// Loads the scripts of both clients on a server. The call blocks.
void LoadScripts(int fd);

// Returns the pass that a server's guard requires, once a library client has been admitted.
std::string AwaitPass(int fd);

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_LIMIT_COMMANDS_H_
