// Fenced writes: only the newest holder of a lock can change the data.
//
// A holder may be paused for longer than the TTL, and then go on writing when another client has
// the lock already. So each holder gets a fencing token (`fence()` of the lock), a number that is
// larger than those of all earlier holders, and writes it along with the data. The store refuses a
// write whose token is smaller than one that it has seen. For data in Redis, with any client
// library:
//
//   const auto words = FencedSetCommand({.key = "report", .value = text, .fence = lock->fence()});
//   auto* reply = static_cast<redisReply*>(                                        // hiredis
//       redisCommandArgv(redis, static_cast<int>(words.size()), WordPointers(words).data(),
//                        WordSizes(words).data()));
//   if (reply == nullptr || reply->type != REDIS_REPLY_ARRAY) return Failed(reply);
//   if (reply->element[0]->integer == 0) return Stale();     // We are not the holder any more.
//
// Reply: an array of two integers. These are 1 and the given fencing token if the value was
//   written, or 0 and the newest token if the given one is older and nothing was changed.
// Errors: Redis replies with an error, and changes nothing, if the fencing token is 0 (a lock
//   without fencing) or not below 2^53, if the TTL is not positive, or if another program wrote to
//   the key `<key>:fence`.
// Retries: a fencing token may be used for many writes. The check cannot tell in which order one
//   holder made its writes, so retry only your latest write. A retry of an earlier write would
//   overwrite the later value.
// Keys: the newest fencing token is in the key `<key>:fence`, so that the data stays a plain string
//   for its readers, and may expire. That key has no expiry, and must be neither deleted nor
//   evicted (no `allkeys-…` policy), because a store that loses the newest token accepts all old
//   holders. The data may be deleted. On a Redis Cluster, give the key a hash tag (`{report}` or
//   `report:{7}`), so that both keys are in one slot.
// Limits: writes by other commands are not checked. All writers of a key must use the same lock,
//   because the fencing tokens of two locks cannot be compared. Reads are not checked either: the
//   previous holder can still write until your first write. If the new value depends on the old
//   one, store your token before you read (docs/guarantees.md, Fencing tokens).
//
// In SQL, the newest fencing token is a column, `fence bigint NOT NULL DEFAULT 0`, and the check is
// a condition. If no row was updated, the token is too old, or there is no such row:
//
//   UPDATE report SET value = :value, fence = :fence WHERE id = :id AND fence <= :fence;
//
// In PostgreSQL, and in SQLite from 3.24 on, this statement also works if the row is missing:
//
//   INSERT INTO report (id, value, fence) VALUES (:id, :value, :fence)
//     ON CONFLICT (id) DO UPDATE SET value = EXCLUDED.value, fence = EXCLUDED.fence
//     WHERE report.fence <= EXCLUDED.fence;
//
// Do not delete rows, because the token would be deleted as well. Instead, mark a row as deleted
// with the UPDATE above.
#ifndef HOLDFAST_FENCED_SET_H_
#define HOLDFAST_FENCED_SET_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace holdfast {

// A SET that Redis refuses if a newer holder of the lock has already written the key. Pass it to
// FencedSetCommand.
struct FencedSet {
  // The Redis key to set, which may contain any bytes. On a cluster, give it a hash tag, as in
  // `{report}`, because the write also uses the key `<key>:fence`, which must be in the same slot.
  std::string key = {};

  // The string to store, which may contain any bytes.
  std::string value = {};

  // The fencing token of your lock, from its `fence()`. It must not be 0.
  std::uint64_t fence = 0;

  // The TTL of the value, as with SET … PX. With nullopt, the value does not expire.
  std::optional<std::chrono::milliseconds> ttl = {};
};

// Returns a Redis command that sets a key, unless a newer holder of the lock has already written
// it. The command is a list of arguments, which you can send with `Execute` or with any other Redis
// client. It is an EVAL with the whole script (2 KB), so it works even if the server has not cached
// the script.
// Reply: an array of two integers. The first is 1 if the value was written, and 0 if your fencing
//   token was too old. The second is the newest fencing token of the key.
std::vector<std::string> FencedSetCommand(const FencedSet& write);

// Returns a shorter form of FencedSetCommand's command, an EVALSHA that has only the script's
// SHA-1. If the server has not cached the script, as at the first use and after a restart, it
// replies with a NOSCRIPT error. In that case, send the command of FencedSetCommand, which also
// caches the script.
std::vector<std::string> FencedSetShaCommand(const FencedSet& write);

// Returns `<key>:fence`, the Redis key that stores the newest fencing token for `key`.
std::string FenceKey(const std::string& key);

// Returns a pointer to each string of `words`, as the `argv` of hiredis's redisCommandArgv. The
// pointers are valid only as long as `words` is.
std::vector<const char*> WordPointers(const std::vector<std::string>& words);

// Returns the length of each string of `words`, as the `argvlen` of hiredis's redisCommandArgv.
std::vector<std::size_t> WordSizes(const std::vector<std::string>& words);

}  // namespace holdfast

#endif  // HOLDFAST_FENCED_SET_H_
