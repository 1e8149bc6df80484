#include "lock/core/connections/node_connection.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "base/text.h"
#include "redis/core/errors.h"
#include "redis/core/redirect.h"

namespace holdfast::core {
namespace {

// A node with this many unanswered commands gets only urgent ones, such as releases.
constexpr std::size_t kMaxUnansweredCommands = 16 * 1024;

// The tags of the connection's own commands: a sign of life, and the INFO that identifies the
// server. The engine's tags are all below kLinkTag.
constexpr Tag kPingTag = kLinkTag + 2;
constexpr Tag kServerIdentityTag = kLinkTag + 1;

// After a connection that lasted for this time, the next one may be made at once.
constexpr milliseconds kMinStableConnectionAge{1'000};
// The longest pause between two attempts while a caller waits.
constexpr milliseconds kMaxBackoffWhileCallerWaits{50};

// How often the guard is read on a server that may evict it. Redis notes a key's use in seconds.
constexpr milliseconds kGuardTouchInterval{1'000};

// How often the node filter is asked again about a connected server.
constexpr milliseconds kFilterCheckInterval{1'000};

// Whether a cluster's error says that the slot is on another server, or cannot be served at
// present. A slot that is being migrated (ASK, TRYAGAIN) is still on this server.
bool IsSlotUnavailableHere(Redirect::Kind kind) {
  return kind != Redirect::Kind::kNone && kind != Redirect::Kind::kAsk &&
         kind != Redirect::Kind::kTryAgain;
}

// Returns for how long clients may use a group's master after a successor has been found.
milliseconds OverlapInGroup(const HandshakeResult& master) {
  if (!master.info.needs_replicas) return kGroupLease;
  // `overlap` is how long this master accepts writes after losing its replicas. The SilenceWatch
  // does not notice if it freezes for up to half that time. On resuming, the master takes its
  // replicas' old acknowledgments for new ones, and accepts writes for a whole `overlap` more (F7).
  return std::max(kGroupLease, master.overlap + master.overlap / 2);
}

// Returns how a node counts in a quorum when the search for its server has failed with `error`.
Vote VoteForLocatorError(const absl::Status& error) {
  if (absl::IsPermissionDenied(error) || absl::IsUnauthenticated(error)) return Vote::kDenied;
  return absl::IsFailedPrecondition(error) ? Vote::kRefused : Vote::kDown;
}

}  // namespace

NodeConnection::NodeConnection(int node, std::string_view tag, ConnectionPolicy policy, Io io,
                               Listener& listener)
    : node_(node),
      guard_key_(tag.empty() ? "" : GuardKeyOf(tag)),
      policy_(std::move(policy)),
      io_(std::move(io)),
      listener_(listener) {}

NodeConnection::~NodeConnection() {
  if (link_) link_->Detach();
}

void NodeConnection::CheckInvariants() const {
  // A link, or socket, exists from the start of an attempt to connect until it is closed.
  const bool needs_link = state_ == State::kConnecting || is_connected();
  Assert((link_ != nullptr) == needs_link, "there is a link exactly while connecting or connected");
  // Only a master that may be replaced gets pings, for as long as it is connected.
  const bool needs_silence_watch = is_connected() && may_change_server();
  Assert(silence_watch_.has_value() == needs_silence_watch,
         "there is a SilenceWatch exactly while a replaceable master is connected");
}

// --- Connecting ---------------------------------------------------------------------------------

void NodeConnection::Start() {
  // Callbacks refer to the connection through shared and weak pointers.
  Assert(!weak_from_this().expired(), "a connection is owned by a std::shared_ptr");
  Locate();
  ReportLocating();
}

// A caller may give up long before a Sentinel that hangs has timed out.
void NodeConnection::ReportLocating() {
  const std::string progress = io_.locator->problem();
  if (state_ != State::kLocating || progress.empty()) return;
  OnStillConnecting(
      {Vote::kDown, "still connecting: " + progress +
                        "; check their addresses, and whether they use TLS (rediss://)"});
  io_.alarm->Set(milliseconds(100), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->ReportLocating();
  });
}

void NodeConnection::Locate() {
  state_ = State::kLocating;
  CheckInvariants();
  auto on_located = [weak = weak_from_this()](absl::StatusOr<Endpoint> found) {
    const auto self = weak.lock();
    if (self && self->state_ == State::kLocating) self->OnLocated(std::move(found));
  };
  io_.locator->Locate(Now() + io_.locate_timeout, std::move(on_located));
}

void NodeConnection::OnLocated(absl::StatusOr<Endpoint> found) {
  std::optional<Exclusion> exclusion;
  if (std::optional<Endpoint> server = io_.locator->excluded_server()) {
    exclusion = {.server = server->name(), .reason = std::string(found.status().message())};
    found = *std::move(server);
  }
  if (exclusion != exclusion_) {
    exclusion_ = std::move(exclusion);
    listener_.OnExclusionChanged(node_, exclusion_);
    if (state_ != State::kLocating) return;  // The listener has closed the connection.
  }
  if (found.ok()) {
    Connect(*std::move(found));
    return;
  }
  OnFailure({VoteForLocatorError(found.status()), std::string(found.status().message()),
             detail::CauseOf(found.status())});
}

void NodeConnection::Connect(Endpoint endpoint) {
  state_ = State::kConnecting;
  endpoint_ = std::move(endpoint);
  group_ = io_.locator->group();
  if (group_) {
    OnStillConnecting({Vote::kDown, "still connecting to the master " + endpoint_.name()});
  }
  should_retry_at_once_ = false;
  handshake_ = Handshake(io_.locator->cluster_check());
  LinkBase::Owner& owner = *this;
  link_ = io_.make_link(owner, failed_addresses_);
  CheckInvariants();
  io_.locator->Track(link_);
  link_->Start(endpoint_, std::nullopt);
}

// Only the first attempt reports its progress. Later, the reason for the last failure says more.
void NodeConnection::OnStillConnecting(NodeProblem progress) {
  if (consecutive_failures_ == 0) listener_.OnConnecting(node_, std::move(progress));
}

void NodeConnection::OnOpen() {
  Assert(state_ == State::kConnecting, "a link opens only while connecting");
  opened_at_ = Now();
  handshake_.Start(link_->endpoint(), policy_.client_name, is_seat(), link_->pipeline(), opened_at_,
                   link_->connect_deadline());
}

void NodeConnection::OnHandshakeReply(Tag tag, ReplyView reply) {
  const Handshake::State state = handshake_.OnReply(tag, reply, link_->pipeline());
  if (state == Handshake::State::kFailed) {
    link_->Fail(handshake_.problem());
    return;
  }
  if (link_->pipeline().unwritten() > 0) link_->ScheduleFlush();
  if (state != Handshake::State::kDone) return;
  HandshakeResult handshake = handshake_.result();
  handshake.server = endpoint_.name();
  handshake.group = group_;
  if (handshake.info.replica) {
    OnReplicaFound(handshake);
  } else if (group_) {
    ConfirmMaster(handshake);
  } else if (io_.name_check && !is_seat() && !handshake.info.cluster) {
    CheckName(handshake);
  } else {
    BecomeReady(handshake);
  }
}

void NodeConnection::OnReplicaFound(const HandshakeResult& handshake) {
  should_retry_at_once_ = may_change_server();
  if (may_change_server()) {
    link_->Fail({Vote::kDown, "it is a replica"});
    return;
  }
  const bool expects_master = had_master_ || link_->has_more_addresses();
  if (policy_.accepts_replica && !expects_master) {
    BecomeReady(handshake);
    return;
  }
  // If the address led to a master before, a failover is under way. If it never did, the
  // configuration is probably wrong. In both cases the next attempt may find a master.
  link_->Fail({had_master_ ? Vote::kDown : Vote::kRefused,
               "it is a replica, and only masters can hold locks", NodeCause::kReplica});
}

// The Sentinels are asked again after the handshake, because the master may have been frozen and
// replaced before it answered (F6).
void NodeConnection::ConfirmMaster(const HandshakeResult& handshake) {
  auto on_confirmed = [weak = weak_from_this(), link = link_,
                       handshake](const absl::StatusOr<Endpoint>& found) {
    const auto self = weak.lock();
    // Nothing is left to do if the socket has been closed meanwhile. That includes the case that
    // the Sentinels have named another master.
    if (!self || self->link_ != link) return;
    if (!found.ok()) {
      link->Fail(
          {Vote::kDown, std::string(found.status().message()), detail::CauseOf(found.status())});
      return;
    }
    self->BecomeReady(handshake);
  };
  io_.locator->Locate(link_->connect_deadline(), std::move(on_confirmed));
}

void NodeConnection::CheckName(const HandshakeResult& handshake) {
  auto on_finding = [this, link = link_, result = handshake](const auto& found) mutable {
    if (link_ != link) return;
    if (is_connected()) {
      return Reconnect({Vote::kDown, "the masters at its host name have changed"});
    }
    result.master_addresses = found.masters;
    result.unchecked_addresses = found.unchecked;
    BecomeReady(result);
  };
  io_.name_check->OnHandshake(endpoint_, *link_, handshake.info, std::move(on_finding));
}

void NodeConnection::BecomeReady(HandshakeResult handshake) {
  Assert(state_ == State::kConnecting, "a link becomes ready only once, after connecting");
  state_ = State::kReady;
  had_master_ = !handshake.info.replica;
  failed_addresses_.clear();
  if (is_seat()) {
    const milliseconds reported = handshake.cluster_node_timeout;
    io_.locator->OnNodeTimeout(reported);
    silence_watch_.emplace(reported.count() > 0 ? reported : policy_.cluster_node_timeout,
                           opened_at_);
  } else if (group_) {
    silence_watch_.emplace(handshake.overlap, opened_at_);
    handshake.overlap_by_address = std::exchange(handshake.overlap, OverlapInGroup(handshake));
  } else {
    consecutive_failures_ = quick_server_changes_;
  }
  CheckInvariants();
  next_identity_check_at_ = opened_at_ + policy_.identity_interval;
  if (io_.locator->has_filter()) next_filter_check_at_ = opened_at_ + kFilterCheckInterval;
  AdoptEvictionPolicy(handshake.info);
  ScheduleServerCheck();
  const milliseconds timeout = link_->command_timeout();
  link_->SetReady(silence_watch_ ? silence_watch_->CapCommandTimeout(timeout) : timeout);
  listener_.OnReady(node_, handshake);
}

// --- Commands and replies -----------------------------------------------------------------------

bool NodeConnection::Send(std::span<const Tag> tags, const ScriptCall& call, bool urgent,
                          TimePoint now) {
  if (!is_connected()) return false;
  CheckInvariants();
  if (!urgent && link_->pipeline().unanswered() >= kMaxUnansweredCommands) return false;
  if (!urgent && state_ == State::kReady) EndIfStale();
  if (silence_watch_ && state_ == State::kEnding) {
    if (should_retry_at_once_) return false;
    // The command is accepted but not sent. OnEnd() fails it after OnDown() has announced the
    // reconnect, so that its caller can wait for the new socket (rule 13).
    unsent_tags_.append_range(tags);
    return true;
  }
  link_->pipeline().Call(tags, call, now + link_->command_timeout());
  link_->ScheduleFlush();
  if (silence_watch_) silence_watch_->OnSent(now, tags.size());
  return true;
}

void NodeConnection::SendOwnCommand(Tag tag, std::span<const std::string_view> words,
                                    TimePoint now) {
  link_->pipeline().Command(tag, words, now + link_->command_timeout());
  if (silence_watch_) silence_watch_->OnSent(now, 1);
  link_->ScheduleFlush();
}

void NodeConnection::OnReply(Tag tag, ReplyView reply) {
  if (state_ == State::kConnecting) {
    OnHandshakeReply(tag, reply);
    return;
  }
  if (reply.is_error()) OnErrorReply(reply.text());
  // The silence is checked before this reply is counted, so that a late reply cannot hide that the
  // server was silent for too long.
  const bool is_stale = EndIfStale();
  if (silence_watch_) {
    if (!is_stale) silence_watch_->OnReply();
    // Only a reply without an error resets the backoff. Otherwise two servers that redirect to each
    // other would cause reconnects without any pause.
    if (!reply.is_error()) consecutive_failures_ = 0;
  }
  if (tag == kPingTag) return;
  if (tag == kServerIdentityTag) {
    OnIdentityReply(reply);
  } else if (is_stale) {
    // The reply does not count, because the server may have been replaced before it answered.
    listener_.OnNoReply(node_, tag);
  } else {
    listener_.OnReply(node_, tag, reply);
  }
}

void NodeConnection::OnAnswers(Pipeline::Answers& answers) {
  if (silence_watch_) {
    // Each answer goes through OnReply(), because the SilenceWatch counts them, and any of them may
    // be the first that comes too late.
    Owner::OnAnswers(answers);
    return;
  }
  if (!answers.error().empty()) OnErrorReply(answers.error());
  listener_.OnAnswers(node_, answers);
}

void NodeConnection::OnNoReply(Tag tag) {
  const bool is_listeners_command = tag < kLinkTag;
  if (is_listeners_command) listener_.OnNoReply(node_, tag);
}

void NodeConnection::OnErrorReply(std::string_view error) {
  // NOSCRIPT is normal for a script that the handshake does not load. But it can also mean that a
  // proxy now leads to a restarted server, which may have forgotten locks. INFO goes out before the
  // script is sent again, so a wrong server is found before it can grant anything.
  // admit.lua answers CHANGED if it has seen such a change itself (F9).
  if (error.starts_with("NOSCRIPT") || error.starts_with("CHANGED")) {
    SendOwnCommand(kServerIdentityTag, {{"INFO"}}, Now());
  }
  if (is_seat()) {
    const Redirect::Kind kind = ReadRedirect(error).kind;
    if (IsSlotUnavailableHere(kind)) {
      DisconnectSoon({Vote::kDown, Printable(error)},
                     /*retry_at_once=*/kind == Redirect::Kind::kMoved);
    }
    return;
  }
  if (LacksReplicas(error)) io_.locator->Recheck();
  // Two errors need a new socket. If the master was demoted, its address may lead to another server
  // by now. If a service rejects keys in several slots, it has gained a second shard, and a new
  // handshake switches to keys with a hash tag (docs/internals/failover.md, One slot).
  if (state_ == State::kReady && (ShowsReplica(error) || IsCrossSlot(error))) {
    RecordServerChange();
    DisconnectSoon({Vote::kDown, Printable(error)}, /*retry_at_once=*/true);
  }
}

// --- Watching the server ------------------------------------------------------------------------

void NodeConnection::ScheduleServerCheck() {
  TimePoint due = std::min({next_identity_check_at_, next_guard_touch_at_, next_filter_check_at_});
  if (silence_watch_) due = std::min({due, silence_watch_->next_due_at(), LeaseEnd()});
  io_.alarm->Set(due - Now(), [self = shared_from_this(), link = link_] {
    if (self->link_ == link && self->state_ == State::kReady) self->CheckServer();
  });
}

void NodeConnection::CheckServer() {
  CheckInvariants();
  const TimePoint now = Now();
  if (now >= next_filter_check_at_) {
    next_filter_check_at_ = now + kFilterCheckInterval;
    if (io_.locator->IsServerExcluded() != exclusion_.has_value()) {
      DisconnectSoon({Vote::kDown, "the node filter has changed its answer"},
                     /*retry_at_once=*/true);
      return;
    }
  }
  if (EndIfStale()) return;
  if (silence_watch_ && now >= silence_watch_->next_due_at()) SendPing(now);
  if (now >= next_identity_check_at_) {
    SendOwnCommand(kServerIdentityTag, {{"INFO"}}, now);
    next_identity_check_at_ = now + policy_.identity_interval;
  }
  if (now >= next_guard_touch_at_) TouchGuard(now);
  ScheduleServerCheck();
}

void NodeConnection::SendPing(TimePoint now) {
  if (is_seat()) {
    // A command with a key also shows whether the server still owns the node's hash slot.
    SendOwnCommand(kPingTag, {{"EXISTS", guard_key_}}, now);
  } else {
    SendOwnCommand(kPingTag, {{"TIME"}}, now);
  }
}

// The command is HGET, because EXISTS and TYPE do not count as a use of the key.
void NodeConnection::TouchGuard(TimePoint now) {
  std::string key = guard_key_;
  if (!is_seat()) key = GuardKeyOf(handshake_.result().needs_one_slot ? kOneSlotTag : "");
  SendOwnCommand(kPingTag, {{"HGET", key, "pass"}}, now);
  next_guard_touch_at_ = now + kGuardTouchInterval;
}

void NodeConnection::AdoptEvictionPolicy(const ServerInfo& info) {
  eviction_policy_ = info.maxmemory_policy;
  next_guard_touch_at_ = info.may_evict_keys_without_ttl() ? Now() + kGuardTouchInterval : kNever;
}

// Reads the clock itself, because the process may have been suspended since the caller read it.
bool NodeConnection::EndIfStale() {
  if (!silence_watch_) return false;
  const TimePoint now = Now();
  if (silence_watch_->IsStale(now)) {
    Reconnect({Vote::kDown, "silent for " + FormatDuration(silence_watch_->SilenceAt(now))});
    return true;
  }
  if (now < LeaseEnd()) return false;
  const std::string failure = io_.locator->problem();
  Reconnect({Vote::kDown,
             absl::StrCat("the Sentinels have not named it as the master for ",
                          FormatDuration(kGroupLease), failure.empty() ? "" : ": ", failure)});
  return true;
}

void NodeConnection::OnIdentityReply(ReplyView reply) {
  ServerInfo info;
  if (reply.is_error() || !ParseInfo(reply.text(), info)) return;
  const ServerInfo& at_handshake = handshake_.result().info;
  std::string change;
  if (info.replica && !at_handshake.replica) {
    change = "it has become a replica";
  } else if (info.run_id != at_handshake.run_id) {
    change = "it is another server than before, or was restarted";
  } else if (!info.promotion_offset.empty() &&
             info.promotion_offset != at_handshake.promotion_offset) {
    change = "it was a replica meanwhile";
  }
  if (!change.empty()) {
    RecordServerChange();
    should_retry_at_once_ = true;
    // The socket is closed at once, not by DisconnectSoon(), because later answers of this server
    // must not count.
    link_->Fail({Vote::kDown, std::move(change)});
  } else if (state_ == State::kReady && info.maxmemory_policy != eviction_policy_) {
    AdoptEvictionPolicy(info);
    ScheduleServerCheck();
    listener_.OnEvictionPolicyChanged(node_, eviction_policy_);
  }
}

void NodeConnection::Look() {
  if (state_ != State::kReady) return;
  look_.Start(endpoint_, [this](const ServerInfo& master) {
    if (master.run_id != handshake_.result().info.run_id) listener_.OnOtherMaster(node_, master);
  });
}

void NodeConnection::RecordServerChange() {
  if (Now() >= opened_at_ + kMinStableConnectionAge) quick_server_changes_ = 0;
  ++quick_server_changes_;
}

// --- Ending and retrying ------------------------------------------------------------------------

// The socket cannot be closed at once, because the listener may be the caller, and because the
// replies that have already been read must still be delivered.
void NodeConnection::DisconnectSoon(NodeProblem problem, bool retry_at_once) {
  if (state_ != State::kReady) return;
  io_.alarm->Post([self = shared_from_this(), link = link_, problem = std::move(problem)] {
    if (self->link_ == link) link->Fail(problem);
  });
  state_ = State::kEnding;
  should_retry_at_once_ = retry_at_once;
  CheckInvariants();
}

void NodeConnection::OnEnd(NodeProblem problem) {
  Assert(link_ != nullptr, "only the present link reports its end");
  if (!may_change_server() && state_ == State::kConnecting) {
    const bool has_started_next_attempt = TryNextAddress(problem);
    if (has_started_next_attempt) return;
  }
  // Callers wait for the reconnect if a working connection was merely closed or went silent. They
  // do not after a command's timeout, or after a change of the server (rule 13).
  problem.reconnects = is_connected() && problem.vote == Vote::kDown && !should_retry_at_once_;
  if (is_connected() && Now() >= opened_at_ + kMinStableConnectionAge) {
    consecutive_failures_ = 0;
    should_retry_at_once_ = true;
  }
  link_ = nullptr;
  silence_watch_.reset();
  look_.Stop();
  if (may_change_server() && state_ != State::kClosed) {
    problem.reason = endpoint_.name() + ": " + problem.reason;
  }
  const auto keep_alive = shared_from_this();
  OnFailure(std::move(problem));
  const std::vector<Tag> unsent = std::exchange(unsent_tags_, {});
  for (const Tag tag : unsent) OnNoReply(tag);
}

// If the address has led to a replica, the next attempt starts at once, because it is normal for a
// host name to cover both a master and its replicas.
bool NodeConnection::TryNextAddress(const NodeProblem& problem) {
  // If the server has answered with an error such as MASTERDOWN, `reason` is the server's own text.
  const bool is_replica = handshake_.result().info.replica || ShowsReplica(problem.reason);
  const bool is_silent = problem.vote == Vote::kDown || problem.vote == Vote::kNoAnswer;
  if (!link_->has_more_addresses() || !(is_replica || is_silent)) {
    failed_addresses_.clear();
    return false;
  }
  failed_addresses_.push_back(link_->address());
  if (is_replica) Connect(endpoint_);
  return is_replica;
}

void NodeConnection::OnFailure(NodeProblem problem) {
  if (state_ != State::kClosed) {
    state_ = State::kWaiting;
    ++consecutive_failures_;
    ScheduleRetry();
  }
  CheckInvariants();
  listener_.OnDown(node_, std::move(problem));
}

void NodeConnection::ScheduleRetry() {
  const bool skips_backoff = should_retry_at_once_ && consecutive_failures_ == 1;
  should_retry_at_once_ = false;
  nanoseconds pause(0);
  if (!skips_backoff) {
    pause = ReconnectPause(consecutive_failures_, listener_.Random(), kShortestReconnectPause,
                           policy_.longest_backoff);
  }
  if (Now() < short_backoff_until_) {
    pause = std::min<nanoseconds>(pause, kMaxBackoffWhileCallerWaits);
  }
  io_.alarm->Set(pause, [self = shared_from_this()] { self->EndBackoff(); });
}

void NodeConnection::ShortenBackoff(TimePoint until) {
  short_backoff_until_ = std::max(short_backoff_until_, until);
  if (state_ == State::kWaiting && io_.alarm->remaining() > kMaxBackoffWhileCallerWaits) {
    ScheduleRetry();
  }
}

void NodeConnection::EndBackoff() {
  if (state_ == State::kWaiting) Locate();
}

void NodeConnection::Close(const NodeProblem& why) {
  if (state_ == State::kClosed) return;
  state_ = State::kClosed;
  io_.alarm->Cancel();
  if (io_.name_check) io_.name_check->Stop();
  if (link_) {
    link_->Fail(why);  // The link calls OnEnd(), which notifies the listener.
  } else {
    listener_.OnDown(node_, why);
  }
  io_.locator->Stop();
}

}  // namespace holdfast::core
