// Fenced writes: only the newest holder of a lock can change the data.
//
// A holder may be stopped for longer than the ttl, and then go on writing when another client has
// the lock already. So each holder gets a fence (`fence()` of the lock), a number that is larger
// than those of all earlier holders, and writes it along with the data. The store refuses a write
// whose fence is smaller than one that it has seen. For data in Redis, with any client library:
//
//   const auto words = FencedSetCommand({.key = "report", .value = text, .fence = lock->fence()});
//   auto* reply = static_cast<redisReply*>(                                        // hiredis
//       redisCommandArgv(redis, static_cast<int>(words.size()), WordPointers(words).data(),
//                        WordSizes(words).data()));
//   if (reply == nullptr || reply->type != REDIS_REPLY_ARRAY) return Failed(reply);
//   if (reply->element[0]->integer == 0) return Stale();     // We are not the holder any more.
//
// Reply: an array of two integers. These are 1 and the given fence if the value was written, or 0
//   and the newest fence if the given fence is older and nothing was changed.
// Errors: nothing is changed if the fence is 0 (a lock without fencing) or not below 2^53, if the
//   ttl is not positive, or if another program wrote to the fence's key.
// Retries: a fence may be used for many writes. The fence does not put the writes of one holder in
//   order, so repeat only the last write.
// Keys: the newest fence is in the key `<key>:fence`, so that the data stays a plain string for its
//   readers, and may expire. That key has no expiry, and must be neither deleted nor evicted (no
//   `allkeys-…` policy), because a store that forgets the newest fence accepts all old holders. The
//   data may be deleted. On a Redis Cluster, give the key a hash tag (`{report}` or `report:{7}`),
//   so that both keys are in one slot.
// Limits: writes by other commands are not checked. All writers of a key must use the same lock,
//   because the fences of two locks cannot be compared. Reads are not checked either: the previous
//   holder can still write until your first write. If the new value depends on the old one, store
//   your fence before you read (docs/guarantees.md, Fencing tokens).
//
// In SQL, the newest fence is a column, `fence bigint NOT NULL DEFAULT 0`, and the check is a
// condition. If no row was updated, the fence is too old, or there is no such row:
//
//   UPDATE report SET value = :value, fence = :fence WHERE id = :id AND fence <= :fence;
//
// In PostgreSQL, and in SQLite from 3.24 on, this statement also works if the row is missing:
//
//   INSERT INTO report (id, value, fence) VALUES (:id, :value, :fence)
//     ON CONFLICT (id) DO UPDATE SET value = EXCLUDED.value, fence = EXCLUDED.fence
//     WHERE report.fence <= EXCLUDED.fence;
//
// Do not delete rows, because the fence would be deleted as well. Mark them as deleted by such an
// UPDATE.
#ifndef HOLDFAST_FENCED_SET_H_
#define HOLDFAST_FENCED_SET_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace holdfast {

// A write. The key and the value may have any bytes.
struct FencedSet {
  std::string key = {};
  std::string value = {};
  std::uint64_t fence = 0;  // `fence()` of the lock.
  // The ttl of the value, as with SET … PX. Without a ttl the value does not expire.
  std::optional<std::chrono::milliseconds> ttl = {};
};

// Returns the command for the write, as words for any Redis client. It is an EVAL with the whole
// script (2 KB), so it always works.
std::vector<std::string> FencedSetCommand(const FencedSet& write);

// Returns the same command as an EVALSHA, with the SHA-1 of the script only. If the server does not
// know the script (at the first use, and after a restart), its error begins with NOSCRIPT. Then
// send FencedSetCommand once.
std::vector<std::string> FencedSetShaCommand(const FencedSet& write);

// Returns `<key>:fence`, the key of the newest fence.
std::string FenceKey(const std::string& key);

// Return the words as arguments for hiredis. The pointers point into `words`.
std::vector<const char*> WordPointers(const std::vector<std::string>& words);
std::vector<std::size_t> WordSizes(const std::vector<std::string>& words);

}  // namespace holdfast

#endif  // HOLDFAST_FENCED_SET_H_
