#include "cache/bounded_reads.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "holdfast/redis_errors.h"
#include "redis/core/errors.h"

namespace holdfast::detail {
namespace {

// KEYS: the arguments of the read. ARGV: its name, and the limits for bytes and elements. Returns
// the reply if it fits, and otherwise the number of parts that it needs, or the negated position of
// an element that is too large by itself.
constexpr char kBoundedReadScript[] = R"(
    local reply = redis.pcall(ARGV[1], unpack(KEYS))
    local most_bytes, most_elements = tonumber(ARGV[2]), tonumber(ARGV[3])
    local bytes = 0
    for i = 1, #reply do
      local size = #(reply[i] or '')
      if size > most_bytes then return -i end
      bytes = bytes + size
    end
    local parts = math.ceil(math.max(bytes / most_bytes, #reply / most_elements))
    return parts > 1 and parts or reply)";

// Uses EVAL, because the second attempt after NOSCRIPT would see the caller's later writes.
Command InBoundedScript(const RedisOptions& options, const Command& read) {
  const std::vector<std::string_view> words = read.words();
  const auto keys = std::span(words).subspan(1);
  // On a cluster, a single value is the usual part of a GetMany, and is read as cheaply as by Get.
  if (words.front() == "MGET" && keys.size() == 1) return read;
  const bool uses_replicas = options.read_from_replicas && !options.cluster.empty();
  Command eval(uses_replicas ? "EVAL_RO" : "EVAL", kBoundedReadScript, keys.size());
  eval.AddAll(keys).Add(words.front(), options.max_reply_bytes, options.max_reply_elements);
  return eval;
}

// After CROSSSLOT, the caller can send the script again for each slot.
bool IsRefusedScript(const absl::StatusOr<Reply>& reply) {
  const absl::Status& error = reply.status();
  if (!GetRedisError(error) || ErrorCodeOf(error) == "CROSSSLOT") return false;
  return absl::IsPermissionDenied(error) || absl::IsUnimplemented(error) ||
         absl::IsInvalidArgument(error);
}

BoundedReply ToBoundedReply(Reply reply) {
  if (!reply.is_integer()) return {.reply = std::move(reply)};
  const std::int64_t number = reply.integer();
  if (number < 0) return {.oversized_element = static_cast<std::size_t>(-(number + 1))};
  return {.parts = static_cast<std::size_t>(number)};
}

BoundedReplies ToBoundedReplies(std::vector<absl::StatusOr<Reply>> replies) {
  std::vector<BoundedReply> bounded;
  for (absl::StatusOr<Reply>& reply : replies) {
    RETURN_IF_ERROR(reply.status());
    bounded.push_back(ToBoundedReply(*std::move(reply)));
  }
  return bounded;
}

void ReadWithoutScript(const CachePointer& cache, Batch reads, Completion<BoundedReplies> done) {
  auto read = [cache](std::vector<absl::StatusOr<Reply>> replies) {
    BoundedReplies result = ToBoundedReplies(std::move(replies));
    // If the plain reads fail too, the script may not have been the cause.
    if (result.ok()) cache->scripts->is_refused = true;
    return result;
  };
  AskEach<BoundedReplies>(cache, std::move(reads), std::move(read))(std::move(done));
}

}  // namespace

void ReadBounded(const CachePointer& cache, Batch reads, Completion<BoundedReplies> done) {
  if (cache->scripts->is_refused) {
    return ReadWithoutScript(cache, std::move(reads), std::move(done));
  }
  Batch scripts;
  for (const Command& read : reads.commands()) {
    scripts.Add(InBoundedScript(cache->redis_options(), read));
  }
  auto on_replies = [cache, reads = std::move(reads),
                     done = std::move(done)](std::vector<absl::StatusOr<Reply>> replies) mutable {
    if (std::ranges::any_of(replies, IsRefusedScript)) {
      return ReadWithoutScript(cache, std::move(reads), std::move(done));
    }
    done(ToBoundedReplies(std::move(replies)));
  };
  cache->redis.Pipeline(std::move(scripts), std::move(on_replies));
}

absl::Status TooLargeToRead(const CacheState& cache, const std::string& what) {
  const RedisOptions& options = cache.redis_options();
  return absl::ResourceExhaustedError(absl::StrCat(
      what, " does not fit into a reply: raise max_reply_bytes (", options.max_reply_bytes,
      ") or max_reply_elements (", options.max_reply_elements, ")"));
}

}  // namespace holdfast::detail
