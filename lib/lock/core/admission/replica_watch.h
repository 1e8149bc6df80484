// Stops a client from using a master that may have been replaced by one of its replicas
// (docs/internals/failover.md, F13 to F17).
//
// Unless min-replicas-to-write is set, a master that is cut off from its replicas goes on accepting
// writes. The new master's quarantine allows for that only during the *overlap*. So the client
// regularly runs watch.lua, which compares the replicas that the master hears with those that it
// had. The script's *verdict* says whether the master counts, and for how long.
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_REPLICA_WATCH_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_REPLICA_WATCH_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "holdfast/nodes.h"
#include "lock/core/admission/guard_state.h"
#include "lock/core/connections/handshake.h"
#include "redis/core/reply.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// Whether the watch would notice in time that this server has lost its replicas.
bool CanWatchReplicas(const HandshakeResult& handshake, const AdmissionOptions& options);

// The watch over one connection to a master. It chooses the calls of watch.lua, and the caller
// sends them, one at a time, and reports their answers.
//
// A lock's validity starts when its request is sent (rule 1). So it suffices to send no request
// after valid_until(), and the answers to earlier ones may count whenever they arrive.
class ReplicaWatch {
 public:
  // What the caller must do after an answer.
  enum class Action {
    kNone,
    kLook,       // Find out, on another connection, to which server the node's address leads.
    kReconnect,  // The address may lead to another master.
  };

  // A watch that is off.
  ReplicaWatch() = default;
  // A watch for a new connection. In the cases of F17, it is off.
  ReplicaWatch(const HandshakeResult& handshake, const AdmissionOptions& options);

  WatchState state() const { return state_; }
  std::optional<WatchMode> mode() const { return mode_; }
  // Whether the connection has had verdicts, and none of them has let the master count.
  bool has_only_refused() const { return has_only_refused_.value_or(false); }
  // Whether a verdict has run out, and the next check has no answer yet.
  bool is_renewing() const { return state_ == WatchState::kUnchecked && !is_first_check_; }
  // When the present verdict runs out, or kNever unless the master counts because of one.
  TimePoint valid_until() const { return valid_until_; }
  // When the next call of watch.lua is due, or kNever.
  TimePoint due_at() const { return is_check_pending_ ? kNever : due_at_; }

  // Records that the call which is due is being sent.
  void StartCheck(TimePoint now);
  // Writes the arguments of that call.
  void WriteArguments(ScriptCall& call) const;
  // Returns the arguments with which watch.lua gives the same verdict, but stores nothing.
  std::vector<std::string> ArgumentsOfPreview() const;
  Action OnAnswer(ReplyView answer);
  // The call has failed. The previous verdict stays until it runs out.
  Action OnError(NodeProblem problem);
  // Drops the verdict if it has run out, as it does while the process is suspended.
  void ExpireVerdict(TimePoint now);
  // A look has found `other` at the node's address. The next call tells the old master (F15).
  void OnOtherMaster(const ServerInfo& other);

  // Makes the next call clear the server's record of its replicas (F16). That call is also made if
  // only this client's options have turned the watch off.
  void ForgetReplicas();
  bool is_forgetting() const { return next_ == Request::kForget || sent_ == Request::kForget; }

  // Returns why the master does not count, or why the client must reconnect.
  NodeProblem Problem() const;
  // Returns nullopt if the watch is off, or knows of no replica.
  std::optional<WatchedReplicas> replicas() const;

 private:
  // The values of watch.lua's argument `action`.
  enum class Request { kCheck, kOfferLook, kReportOtherMaster, kForget };

  bool is_on() const { return mode_ == WatchMode::kOn; }
  void Count(TimePoint valid_until, TimePoint due_at);
  void Refuse(TimePoint due_at);
  // Ends the pending call, after its answer has set the state. Returns `action`, unless the call
  // has reported another master.
  Action FinishCheck(Action action);

  std::optional<WatchMode> mode_;            // Nullopt without a connection.
  std::chrono::seconds replica_timeout_{0};  // These two are explained in HandshakeResult.
  std::int64_t replica_buffer_bytes_ = 0;
  SettingStyle style_ = SettingStyle::kMembers;
  // The time within which the client must stop using a replaced master. It is 0 if no client
  // watches this server.
  milliseconds overlap_{0};
  bool may_look_ = false;  // False for a seat or a Sentinel group, which have no single address.

  WatchState state_ = WatchState::kCounts;
  TimePoint valid_until_ = kNever;
  TimePoint watched_until_ = kNever;  // A check after this time follows a gap in the watch.
  WatchedReplicas replicas_;
  std::optional<bool> has_only_refused_;  // Nullopt before the first verdict.
  bool is_replaced_ = false;              // Some client has found another master at the address.
  std::optional<NodeProblem> error_;      // Why the latest call has failed.

  bool is_check_pending_ = false;
  bool is_first_check_ = true;  // No call has ended on this connection yet.
  TimePoint sent_at_;
  TimePoint due_at_ = kNever;
  Request sent_ = Request::kCheck;  // What the pending call asks for.
  Request next_ = Request::kCheck;  // What the next call must ask for.
  std::string found_id_;            // The master_replid2 of the master that a look has found.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_REPLICA_WATCH_H_
