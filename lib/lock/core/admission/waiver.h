// Decides when a client runs waive.lua, which ends the quarantine of a server whose URL has
// `disposable=true` (docs/internals/locks.md, rule 18).
//
// The script runs first on each connection, because admit.lua would hide why an earlier quarantine
// began. It then runs once for each quarantine that admit.lua reports, even if that is over.
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_WAIVER_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_WAIVER_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/remedies.h"
#include "base/time.h"
#include "lock/core/admission/guard_state.h"
#include "lock/core/connections/server_info.h"
#include "redis/core/reply.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// Whether waive.lua may end a quarantine that is not a server's first.
constexpr bool MayBeWaived(QuarantineCause cause) {
  return cause == QuarantineCause::kLostData || cause == QuarantineCause::kFlushed ||
         cause == QuarantineCause::kFlushedAndEvicted || cause == QuarantineCause::kRestarted;
}

class Waiver {
 public:
  explicit Waiver(Disposability disposability);

  // Whether the user has declared the server disposable, and nothing is known to speak against it.
  bool applies() const { return is_declared_ && obstacle_.empty() && !has_seen_replication(); }
  bool MayEndQuarantine(TimePoint now) const { return applies() && MayRun(now); }
  // Whether waive.lua must run, or has not answered yet.
  bool is_due() const { return is_due_; }
  // Returns why the declaration has no effect on this server, or else no problem.
  Explanation Warning() const;

  void OnConnected(const ServerInfo& info, TimePoint now);
  // No quarantine is ended before `time`, even if the server forgets why it must wait.
  void SuspendUntil(TimePoint time);
  // `node` has just got an answer of admit.lua or open.lua.
  void OnGuardRead(const GuardState& node, TimePoint now);

  void WriteArguments(std::int64_t unix_ms, std::string_view fingerprint, ScriptCall& call) const;
  void OnAnswer(const GuardState& node, ReplyView answer);
  void OnError(const std::string& reason);

 private:
  enum class Replication { kNotSeen, kHasReplica, kWasReplica };

  bool has_seen_replication() const { return replication_ != Replication::kNotSeen; }
  bool MayRun(TimePoint now) const;

  const bool is_declared_;          // False with TLS.
  std::string obstacle_;            // Why the script cannot judge the server, by the last answer.
  bool shows_replication_ = false;  // A proxy can hide what the script would see.
  // Outlasts the connection, because a restarted server shows no replica until that reconnects.
  Replication replication_ = Replication::kNotSeen;
  bool is_due_ = false;
  // The last answer was OPEN, and admit.lua has not found the node open since.
  bool was_open_ = false;
  // The end of the node's latest quarantine, as admit.lua has last reported it. Empty if the guard
  // may have been replaced since.
  std::string known_quarantine_end_;
  TimePoint suspended_until_ = kLongAgo;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_WAIVER_H_
