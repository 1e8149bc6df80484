#include "lock/core/admission/waiver.h"

#include <algorithm>

#include "base/assert.h"
#include "base/text.h"

namespace holdfast::core {

Waiver::Waiver(Disposability disposability)
    : is_declared_(disposability == Disposability::kDeclared),
      obstacle_(disposability == Disposability::kDeclaredWithTls ? "it uses TLS" : "") {}

Explanation Waiver::Warning() const {
  const std::string no_effect = "disposable=true has no effect, because ";
  if (replication_ == Replication::kHasReplica) {
    return {no_effect + "it has a replica, or had one",
            {"Remove disposable=true from the URL: new clients ignore it only while a replica is "
             "connected, so a restart can give a lock two holders"}};
  }
  if (replication_ == Replication::kWasReplica) {
    return {no_effect + "it is or was a replica",
            {"Remove disposable=true from the URL: new clients ignore it only until the server "
             "restarts as a master"}};
  }
  if (obstacle_.empty()) return {};
  return {no_effect + obstacle_, {"Remove disposable=true from the URL"}};
}

bool Waiver::MayRun(TimePoint now) const {
  return is_declared_ && shows_replication_ && !has_seen_replication() && now >= suspended_until_;
}

void Waiver::OnConnected(const ServerInfo& info, TimePoint now) {
  if (!is_declared_) return;
  shows_replication_ = info.shows_promotions;
  obstacle_ = shows_replication_ ? "" : "its INFO lacks the replication fields";
  if (info.replica || info.was_replica()) replication_ = Replication::kWasReplica;
  if (info.replicas > 0) replication_ = Replication::kHasReplica;
  is_due_ = MayRun(now);
  was_open_ = false;
  known_quarantine_end_.clear();
}

void Waiver::SuspendUntil(TimePoint time) { suspended_until_ = std::max(suspended_until_, time); }

void Waiver::OnGuardRead(const GuardState& node, TimePoint now) {
  const bool is_open = !node.answer.pass.empty();
  const bool is_new_state = node.history.quarantine_end_text != known_quarantine_end_;
  known_quarantine_end_ = node.history.quarantine_end_text;
  const bool must_stay = node.answer.quarantine_cause == QuarantineCause::kReconfigured ||
                         node.answer.quarantine_cause == QuarantineCause::kEvicted;
  if (must_stay) SuspendUntil(node.history.quarantine_ends_at);
  // An open node may still refuse jobs, if other clients have waited out its quarantine.
  const bool is_confirmation = is_open && was_open_;
  if (is_new_state && !is_confirmation) is_due_ = MayRun(now);
  if (is_open) was_open_ = false;
}

void Waiver::WriteArguments(std::int64_t unix_ms, std::string_view fingerprint,
                            ScriptCall& call) const {
  Assert(is_declared_, "only a disposable server's quarantine is waived");
  Assert(!has_seen_replication(), "a client that has seen replication never waives");
  call.Argument(unix_ms);
  call.Argument(was_open_ ? "1" : "0");
  call.Argument(fingerprint);
}

void Waiver::OnAnswer(const GuardState& node, ReplyView answer) {
  const std::string_view kind = answer.at(0).text();
  is_due_ = false;
  was_open_ = kind == "OPEN";
  obstacle_ = kind == "UNFIT" ? Printable(answer.at(1).text()) : "";
  if (kind == "HAS_REPLICA") replication_ = Replication::kHasReplica;
  if (kind == "WAS_REPLICA") replication_ = Replication::kWasReplica;
  // Two quarantines that begin within one millisecond have the same end.
  if (kind == "OPEN" || kind == "EMPTY" || kind == "MISMATCH") known_quarantine_end_.clear();
  const bool knows_its_end = !known_quarantine_end_.empty();
  if (kind == "STAYS" && knows_its_end) SuspendUntil(node.history.quarantine_ends_at);
}

void Waiver::OnError(const std::string& reason) {
  is_due_ = false;
  was_open_ = false;
  obstacle_ = "its script failed (" + reason + ")";
}

}  // namespace holdfast::core
