// The commands of Redis 7.0: where their keys are, which only read, and which must not be sent on a
// shared connection.
#ifndef HOLDFAST_REDIS_CORE_CLUSTER_COMMAND_TABLE_H_
#define HOLDFAST_REDIS_CORE_CLUSTER_COMMAND_TABLE_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"

namespace holdfast::core {

// How to find the keys among the words of a command. Word 0 is the name.
enum class KeyFinder : std::uint8_t {
  kNone,             // The command has no keys.
  kRange,            // Every step-th word from `first` to `last` (-1: the last word).
  kCounted,          // The word at `first` is the number of keys, which follow it.
  kCountedAndFirst,  // As kCounted, and word 1 is a key, too.
  kStreams,          // The first half of the words behind STREAMS.
  kSort,             // Word 1, and the word behind STORE.
  kGeoRadius,        // Word 1, and the word behind STORE or STOREDIST.
  kMigrate,          // Word 3, or all words behind KEYS if word 3 is empty.
  kContainer,        // Word 1 is a subcommand with a row of its own, or without keys.
};

struct KeyPositions {
  KeyFinder finder = KeyFinder::kNone;
  std::int8_t first = 0;
  std::int8_t last = 0;
  std::int8_t step = 1;
};

struct CommandRow {
  std::string_view name = {};  // Lower case; of a subcommand "object|freq".
  KeyPositions keys = {};
  bool read_only = false;  // Replicas execute the command.
  bool may_block = false;
};

// The row of the command or, if there is one, of its subcommand; null for an unknown command.
const CommandRow* FindCommand(std::span<const std::string_view> words);

// Compares without regard to case.
bool IsWord(std::string_view word, std::string_view other);

// The keys of a command: its name, in any case, and its arguments. The result has views of `words`.
// A malformed command may have none or too few keys; the server refuses such a command anyway. The
// second word of a command that Redis 7.0 does not have is taken for its key, as most clients do;
// where that is wrong, the server's MOVED puts it right.
using CommandKeys = absl::InlinedVector<std::string_view, 4>;
CommandKeys KeysOf(std::span<const std::string_view> words);

// What a cluster client has to know of a command.
struct CommandTraits {
  CommandKeys keys = {};
  bool is_read_only = false;  // Replicas execute it. False for an unknown command.
  // It does the same within a transaction as outside. False for a command that may block, and for
  // an unknown one.
  bool fits_into_transaction = false;
};
CommandTraits TraitsOf(std::span<const std::string_view> words);

// Whether the command with this name runs a script or a function.
bool IsScript(std::string_view name);

// The slot of all the command's keys; nullopt without a key. If the keys are in different slots:
// kInvalidArgument, with a message that begins with CROSSSLOT and names two of the keys.
absl::StatusOr<std::optional<std::uint16_t>> SlotOfCommand(std::span<const std::string_view> words);
// The same, for a command with this name whose keys are known.
absl::StatusOr<std::optional<std::uint16_t>> SlotOfKeys(std::string_view name,
                                                        const CommandKeys& keys);

// Why the command may not be sent on a shared connection, and the alternative; empty if it may be
// sent. Such commands would change the connection, or the way in which replies are read, for all
// users of the connection.
std::string RefusedOnSharedConnection(std::span<const std::string_view> words);

// Why the command may not be sent to just any master of a cluster that has several, and the
// alternative; empty if it may be sent. The reply of one master would pass for that of all.
std::string RefusedOnSeveralMasters(std::string_view name);

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_CLUSTER_COMMAND_TABLE_H_
