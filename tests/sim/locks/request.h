// What clients ask of nodes, and where the scripts have which argument.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_REQUEST_H_
#define HOLDFAST_TESTS_SIM_LOCKS_REQUEST_H_

#include "base/text.h"
#include "base/time.h"
#include "core/admit_arguments.h"
#include "redis/core/pipeline.h"
#include "redis/core/reply.h"
#include "scripts/scripts.h"
#include "support/standard.h"

namespace holdfast::core {

// Whether the script takes exclusive locks, and no place in a queue.
inline bool IsPlainAcquire(const Script* script) {
  return script == &kAcquireScript || script == &kAcquireAllScript;
}

inline bool IsAcquire(const Script* script) {
  return IsPlainAcquire(script) || script == &kWaitScript || script == &kShareAcquireScript;
}

// Whether `script` takes the arguments of scripts/shared/parts/share_call.lua.
inline bool IsShareCall(const Script* script) {
  return script == &kShareAcquireScript || script == &kShareExtendScript ||
         script == &kShareReleaseScript || script == &kShareResizeScript ||
         script == &kRepairScript;
}
// The number of shared arguments before the first lease's arguments.
inline constexpr std::size_t kCommonShareArguments = 7;

// The number that is the field `index` of a text with colons, or 0.
inline std::int64_t NumberAt(std::string_view text, int index) {
  for (; index > 0; --index) text.remove_prefix(text.find(':') + 1);
  return ParseNumber<std::int64_t>(text.substr(0, text.find_first_of(":,"))).value_or(0);
}

// A call of a script on its way.
struct Request {
  Tag tag = 0;
  const Script* script = nullptr;
  bool with_text = false;
  std::vector<std::string> keys;
  std::vector<std::string> arguments;
  TimePoint sent = {};
  TimePoint deadline = {};  // A grant or extension must not take effect after this time.
  // `own` has the arguments that differ between joined requests. `joined` says that this request
  // shares a script call with the previous request.
  std::vector<std::string> own = {};
  bool joined = false;
  // The keys that a request declares behind those of its locks, for the whole script call.
  std::vector<std::string> declared = {};
  bool is_wrapped = false;     // The script is sent inside its wrapper against eviction.
  std::string queue_key = {};  // If the call has the queue of each lock in place of `declared`.
  // This request's part of the arguments that parts/given_buckets.lua lists, if the call has them.
  std::vector<std::string> bucket_fields = {};
  std::string bucket_hashes = {};

  const Script& sent_script() const { return is_wrapped ? *script->wrapped : *script; }
  const std::string& nonce() const {
    return arguments.at(IsShareCall(script) ? kCommonShareArguments : 0);
  }
  // The ttl of an acquire, extend or finish request.
  milliseconds ttl() const {
    return milliseconds(NumberAt(arguments.at(IsShareCall(script) ? 0 : 1), 0));
  }
  // The number of permits, or 0.
  std::int64_t limit() const {
    return IsShareCall(script) ? NumberAt(arguments.at(kCommonShareArguments + 2), 0) : 0;
  }
  // The slot argument of a request for a reader or a permit.
  std::int64_t slot() const { return NumberAt(arguments.at(kCommonShareArguments + 3), 0); }
  // The fence of a repair for the name with this index.
  std::int64_t fence(int name) const {
    return NumberAt(arguments.at(kCommonShareArguments + 6 + name), 0);
  }
  // Whether a release is by token. It has a negative number in place of its fences.
  bool revokes() const {
    return releases() && (arguments.back().starts_with('-') || has_release_deadline());
  }
  // Whether the request releases a lock that a worker has taken over (T4).
  bool has_release_deadline() const { return arguments.back().starts_with("before:"); }
  bool finishes() const { return script == &kFinishScript; }
  // The place in a queue that the request gives up, or "".
  std::string_view place_left() const {
    if (script == &kShareReleaseScript) return arguments.at(kCommonShareArguments + 4);
    const bool has_place = script == &kLeaveScript && arguments.at(4).rfind(':') > 0;
    return has_place ? arguments.at(4) : std::string_view();
  }
  bool repairs() const { return script == &kRepairScript; }
  // Whether the request makes keys last for its ttl. A repair counts like an extension.
  bool extends() const {
    return script == &kExtendScript || repairs() ||
           (script == &kShareExtendScript && ttl().count() > 0);
  }
  // Whether the request releases a lock, which may have expired already.
  bool releases() const {
    return script == &kReleaseScript || script == &kWithdrawScript ||
           script == &kShareReleaseScript || (script == &kLeaveScript && arguments.at(5) != "keep");
  }
};

// Returns the keys of the script call that carries these requests.
inline std::vector<std::string_view> KeysOfCall(std::span<const Request> joined) {
  const Request& first = joined.front();
  std::vector<std::string_view> keys(first.keys.begin(), first.keys.end());
  for (const Request& request : joined.subspan(1)) {
    keys.insert(keys.end(), request.keys.begin() + 1, request.keys.end());
  }
  keys.insert(keys.end(), first.declared.begin(), first.declared.end());
  for (const Request& request : joined) {
    if (!request.queue_key.empty()) keys.push_back(request.queue_key);
  }
  return keys;
}

// Returns its arguments. One of them may be stored in `hashes`.
inline std::vector<std::string_view> ArgumentsOfCall(std::span<const Request> joined,
                                                     std::string& hashes) {
  const Request& first = joined.front();
  std::vector<std::string_view> arguments(first.arguments.begin(), first.arguments.end());
  for (const Request& request : joined.subspan(1)) {
    arguments.insert(arguments.end(), request.own.begin(), request.own.end());
  }
  if (first.bucket_fields.empty()) return arguments;
  hashes = first.keys.front();
  for (const Request& request : joined) {
    arguments.insert(arguments.end(), request.bucket_fields.begin(), request.bucket_fields.end());
    hashes += request.bucket_hashes;
  }
  arguments.push_back(hashes);
  return arguments;
}

// Short descriptions for traces.
std::string TextOf(ReplyView reply);
std::string TextOf(const Request& request);

// Whether an acquire script granted the request anew. An integer reply is a single lock's counter.
inline bool IsNewGrant(ReplyView reply) {
  return reply.type() == ReplyType::kInteger || reply.at(0).text() == "OK" ||
         reply.at(0).text() == "SLOT";
}

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_REQUEST_H_
