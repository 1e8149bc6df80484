#include "lock/core/admission/replica_watch.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "scripts/scripts.h"

namespace holdfast::core {
namespace {

// A longer overlap would not let watch.lua tell a closed connection from a timed-out one (F14).
constexpr milliseconds kLongestWatchedOverlap{12'000};
// A healthy replica's lag is up to 1 s, and is rounded, so a shorter overlap would refuse it.
constexpr milliseconds kShortestWatchedOverlap{3'000};

// How often a master without replicas is checked, because it may get one.
constexpr milliseconds kLoneCheckInterval{30'000};
// How often a master is checked that hears too few replicas, or whose check has failed.
constexpr milliseconds kRefusalCheckInterval{1'000};

// Larger numbers from a server are capped, to avoid overflows.
constexpr int kMostReplicas = 1'000'000;

// The positions of the fields in the answer of watch.lua.
struct WatchReply {
  static constexpr std::size_t kVerdict = 0;
  static constexpr std::size_t kValidMs = 1;
  static constexpr std::size_t kHasTurn = 2;
  static constexpr std::size_t kHeard = 3;
  static constexpr std::size_t kExpected = 4;
  static constexpr std::size_t kIsInDoubt = 5;
};

int ParseReplicaCount(ReplyView field) {
  return static_cast<int>(std::clamp<std::int64_t>(field.integer(), 0, kMostReplicas));
}

// Returns for how long the quarantine of a new master allows this one to go on (F2, F8, F11).
milliseconds AllowedOverlap(const HandshakeResult& handshake, const AdmissionOptions& options) {
  if (handshake.group) return kGroupLease;
  if (!handshake.info.cluster) return handshake.overlap;
  return NodeTimeout(options.cluster_node_timeout, handshake.cluster_node_timeout);
}

// The cases of F17 that apply to all clients of this server.
WatchMode ModeForServer(const HandshakeResult& handshake, const AdmissionOptions& options) {
  const ServerInfo& info = handshake.info;
  if (info.cluster && !handshake.replicas_of_only_master) return WatchMode::kSeveralShards;
  if (info.replication_id.empty()) return WatchMode::kHiddenReplicas;
  const bool is_too_short = AllowedOverlap(handshake, options) < kShortestWatchedOverlap;
  return is_too_short ? WatchMode::kShortNodeTimeout : WatchMode::kOn;
}

// The cases of F17 that depend on the client's options.
WatchMode ModeForClient(const HandshakeResult& handshake, const AdmissionOptions& options) {
  const bool reads_witnesses = options.witness_role == WitnessRole::kOnlyReadsWitnesses;
  if (options.is_read_only || reads_witnesses) return WatchMode::kReadOnly;
  const bool has_one_address = !handshake.info.cluster && !handshake.group;
  const bool can_trust = has_one_address && handshake.info.shows_promotions;
  if (options.trust_failover && can_trust) return WatchMode::kTrustedFailover;
  const bool accepts = IsAcknowledged(WarningKind::kLostReplicas, options.acknowledged_warnings);
  return accepts ? WatchMode::kAcknowledged : WatchMode::kOn;
}

}  // namespace

bool CanWatchReplicas(const HandshakeResult& handshake, const AdmissionOptions& options) {
  const bool shows_replicas = handshake.info.replicas == 0 || handshake.info.listed_replicas > 0;
  return shows_replicas && ModeForServer(handshake, options) == WatchMode::kOn;
}

// The watch starts even if INFO lists none of the present replicas, because it may list a new one.
ReplicaWatch::ReplicaWatch(const HandshakeResult& handshake, const AdmissionOptions& options)
    : mode_(ModeForServer(handshake, options)),
      replica_timeout_(handshake.replica_timeout),
      replica_buffer_bytes_(handshake.replica_buffer_bytes),
      style_(options.setting_style) {
  if (!is_on()) return;
  overlap_ = std::min(AllowedOverlap(handshake, options), kLongestWatchedOverlap);
  mode_ = ModeForClient(handshake, options);
  if (!is_on()) return;
  may_look_ = !handshake.info.cluster && !handshake.group;
  state_ = WatchState::kUnchecked;
  due_at_ = kLongAgo;
}

void ReplicaWatch::StartCheck(TimePoint now) {
  Assert(now >= due_at(), "a check is sent when it is due, and after the previous one");
  is_check_pending_ = true;
  sent_at_ = now;
  sent_ = std::exchange(next_, Request::kCheck);
  // A new connection shows where the address leads, so it would waste a turn.
  const bool stays_connected = !is_first_check_ && now <= watched_until_;
  if (sent_ == Request::kCheck && may_look_ && stays_connected) sent_ = Request::kOfferLook;
}

void ReplicaWatch::WriteArguments(ScriptCall& call) const {
  call.Argument(overlap_.count());
  call.Argument(replica_timeout_.count());
  call.Argument(replica_buffer_bytes_);
  switch (sent_) {
    case Request::kCheck:
      call.Argument("");
      break;
    case Request::kOfferLook:
      call.Argument("look");
      break;
    case Request::kReportOtherMaster:
      call.Argument("found");
      call.Argument(found_id_);
      break;
    case Request::kForget:
      call.Argument("forget");
      break;
  }
}

std::vector<std::string> ReplicaWatch::ArgumentsOfPreview() const {
  return {absl::StrCat(overlap_.count()), absl::StrCat(replica_timeout_.count()),
          absl::StrCat(replica_buffer_bytes_), "preview"};
}

ReplicaWatch::Action ReplicaWatch::OnAnswer(ReplyView answer) {
  const bool has_found_other_master =
      sent_ == Request::kReportOtherMaster || next_ == Request::kReportOtherMaster;
  if (!is_on() || has_found_other_master) return FinishCheck(Action::kNone);

  const std::string_view verdict = answer.at(WatchReply::kVerdict).text();
  const bool is_refusal = verdict == "CUT" || verdict == "REPLACED";
  has_only_refused_ = is_refusal && has_only_refused_.value_or(true);

  // A client that was suspended has missed its turns to look, and may be the last one on a replaced
  // master. A new connection shows where the address leads before any lock is requested (F15).
  const bool is_in_doubt = answer.at(WatchReply::kIsInDoubt).integer() == 1;
  if (is_in_doubt && may_look_ && sent_at_ > watched_until_) {
    error_.reset();
    if (state_ == WatchState::kRefuses) state_ = WatchState::kUnchecked;
    due_at_ = kNever;
    return FinishCheck(Action::kReconnect);
  }

  const milliseconds usual_interval = overlap_ * 5 / 12;
  if (verdict == "LONE") {
    // A replica may have arrived just after this check, and is protected from the next one on.
    const TimePoint due_at = sent_at_ + kLoneCheckInterval;
    Count(due_at + overlap_, due_at);
  } else if (verdict == "OK") {
    const milliseconds reported(answer.at(WatchReply::kValidMs).integer());
    const milliseconds valid_for = std::clamp(reported, kRefusalCheckInterval, overlap_);
    Count(sent_at_ + valid_for, sent_at_ + std::min(usual_interval, valid_for * 5 / 7));
  } else if (verdict == "CUT") {
    Refuse(sent_at_ + kRefusalCheckInterval);
  } else if (verdict == "REPLACED") {
    Refuse(sent_at_ + usual_interval);
  } else {
    return OnError({Vote::kError, kUnparsableReplyReason});
  }
  error_.reset();
  is_replaced_ = verdict == "REPLACED";
  replicas_ = {.expected = ParseReplicaCount(answer.at(WatchReply::kExpected)),
               .heard = ParseReplicaCount(answer.at(WatchReply::kHeard))};

  // A new connection waits for its second verdict, so that the client does not reconnect in a loop.
  if (is_replaced_ && !is_first_check_) return FinishCheck(Action::kReconnect);
  const bool has_turn = answer.at(WatchReply::kHasTurn).integer() == 1;
  return FinishCheck(has_turn ? Action::kLook : Action::kNone);
}

ReplicaWatch::Action ReplicaWatch::OnError(NodeProblem problem) {
  error_ = std::move(problem);
  due_at_ = sent_at_ + kRefusalCheckInterval;
  if (state_ == WatchState::kUnchecked) state_ = WatchState::kRefuses;
  return FinishCheck(Action::kNone);
}

ReplicaWatch::Action ReplicaWatch::FinishCheck(Action action) {
  Assert(is_check_pending_, "an answer belongs to a check");
  is_check_pending_ = false;
  is_first_check_ = false;
  const bool has_reported = std::exchange(sent_, Request::kCheck) == Request::kReportOtherMaster;
  if (!is_on() || has_reported) due_at_ = kNever;
  if (next_ != Request::kCheck) due_at_ = kLongAgo;
  return has_reported ? Action::kReconnect : action;
}

void ReplicaWatch::Count(TimePoint valid_until, TimePoint due_at) {
  Assert(due_at < valid_until, "a verdict is renewed before it runs out");
  state_ = WatchState::kCounts;
  valid_until_ = valid_until;
  watched_until_ = valid_until;
  due_at_ = due_at;
}

void ReplicaWatch::Refuse(TimePoint due_at) {
  state_ = WatchState::kRefuses;
  valid_until_ = kNever;
  watched_until_ = sent_at_ + overlap_ * 7 / 12;
  due_at_ = due_at;
}

void ReplicaWatch::ExpireVerdict(TimePoint now) {
  if (now <= valid_until_) return;
  state_ = error_ ? WatchState::kRefuses : WatchState::kUnchecked;
  valid_until_ = kNever;
}

void ReplicaWatch::OnOtherMaster(const ServerInfo& other) {
  Assert(is_on(), "only a watch that is on makes the client look");
  found_id_ = other.previous_replication_id;
  next_ = Request::kReportOtherMaster;
  is_replaced_ = true;
  replicas_.expected = std::max(replicas_.expected, replicas_.heard + 1);
  Refuse(kLongAgo);
}

void ReplicaWatch::ForgetReplicas() {
  if (overlap_.count() == 0 || next_ == Request::kReportOtherMaster) return;
  next_ = Request::kForget;
  due_at_ = kLongAgo;
}

NodeProblem ReplicaWatch::Problem() const {
  if (state_ != WatchState::kRefuses) {
    return {Vote::kDown, "it has lost a replica, and the client has not checked it lately"};
  }
  if (error_ && !is_replaced_) return *error_;
  const std::string counts = absl::StrCat("it had ", replicas_.expected,
                                          replicas_.expected == 1 ? " replica" : " replicas",
                                          " and now hears ", replicas_.heard);
  NodeProblem problem = {Vote::kError, counts, NodeCause::kTooFewReplicas};
  if (is_replaced_) {
    problem.reason += ", and a client has found another master at its address";
    problem.Advise(
        {"Make the address lead only to the new master, and stop this server or make it a replica",
         "To go back to this server instead, stop the other master, wait until its locks "
         "have expired, and run `holdfast reconfigure` with the same settings as the clients"});
  } else {
    problem.reason += ", so a replica may have replaced it as the master";
    problem.Advise(
        {"If a replica was promoted, connect to the new master, and stop this server, "
         "because it would grant locks again after an hour",
         "Otherwise, bring the replicas back: locks resume as soon as it hears at least half",
         "To go on without the replicas, make sure that none was promoted, and then run "
         "`holdfast reconfigure` with the same settings as the clients",
         "To turn this protection off, and risk two holders after a failover, set " +
             AcknowledgementOf(WarningKind::kLostReplicas, style_)});
  }
  return problem;
}

std::optional<WatchedReplicas> ReplicaWatch::replicas() const {
  if (replicas_.expected == 0) return std::nullopt;
  return replicas_;
}

}  // namespace holdfast::core
