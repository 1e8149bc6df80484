#include "lock/core/nodes/node_connection.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "base/text.h"
#include "lock/core/scripts/scripts.h"
#include "redis/core/errors.h"
#include "redis/core/redirect.h"

namespace holdfast::core {
namespace {

// A node with this many unanswered commands gets only releases.
constexpr std::size_t kMaxUnanswered = 16 * 1024;

// The engine does not use these tags.
constexpr Tag kHeartbeatTag = kLinkTag + 2;
constexpr Tag kIdentityTag = kLinkTag + 1;
constexpr Tag kEarlierReleaseTag = kLinkTag - 1;  // The smallest one.

// After a connection that lasted for this time, the next one may be made at once.
constexpr milliseconds kStableAfter{1'000};
// The longest pause between two attempts while a caller waits.
constexpr milliseconds kShortBackoff{50};

// More frequent heartbeats would be a burden, and rarer ones would show too little.
constexpr milliseconds kMinHeartbeatInterval{20};
constexpr milliseconds kMaxHeartbeatInterval{5'000};
// With a shorter timeout, each short delay would end the connection.
constexpr milliseconds kMinCappedTimeout{50};

// Polling callers of earlier releases leave no mark, but the server caches their scripts: acquire
// of 1f7ebf5; acquire, acquire_all and share_acquire of 98848d2.
constexpr std::string_view kFindEarlierScripts[] = {"SCRIPT",
                                                    "EXISTS",
                                                    "c971a617ed40406868f43b6fd1fa821e589e6474",
                                                    "6bee695dba84701064dc9c18e62d2e21d751b10f",
                                                    "a32f84505629d37955d6d7490e10920298f37d2b",
                                                    "90a2cc42e29339f27b660ed235d28db5ac36fe17"};
constexpr milliseconds kEarlierReleaseInterval{1'000};
constexpr milliseconds kPauseAfterDenial{60'000};  // The server logs each denial.

// Whether the slot is on another server, or cannot be served at present. A slot that is being moved
// is still on this server.
bool LeadsElsewhere(Redirect::Kind kind) {
  return kind != Redirect::Kind::kNone && kind != Redirect::Kind::kAsk &&
         kind != Redirect::Kind::kTryAgain;
}

Vote VoteForLocatorError(const absl::Status& error) {
  if (absl::IsPermissionDenied(error) || absl::IsUnauthenticated(error)) return Vote::kDenied;
  return absl::IsFailedPrecondition(error) ? Vote::kRefused : Vote::kDown;
}

}  // namespace

Heartbeat::Heartbeat(milliseconds node_timeout, TimePoint asked) : sent_(asked), heard_(asked) {
  const milliseconds timeout = node_timeout.count() > 0 ? node_timeout : kDefaultNodeTimeout;
  interval_ = std::clamp<nanoseconds>(timeout / 4, kMinHeartbeatInterval, kMaxHeartbeatInterval);
  limit_ = std::max<nanoseconds>(timeout / 2, 2 * interval_);
}

// Only one command at a time is watched, so that no state is needed for each command. Commands to a
// stale server prove nothing.
void Heartbeat::OnSent(TimePoint now, std::size_t answers) {
  sent_ = now;
  unanswered_ += answers;
  if (awaited_ > 0 || IsStale(now)) return;
  asked_ = now;
  awaited_ = unanswered_ - answers + 1;
}

void Heartbeat::OnReply() {
  if (unanswered_ > 0) --unanswered_;
  if (awaited_ > 0 && --awaited_ == 0) heard_ = asked_;
}

milliseconds Heartbeat::CapCommandTimeout(milliseconds command_timeout) const {
  const auto longest = std::chrono::duration_cast<milliseconds>(limit_);
  return std::min(command_timeout, std::max(longest, kMinCappedTimeout));
}

std::string GroupRefusal(const HandshakeResult& master) {
  const ServerInfo& info = master.info;
  const int servers = std::max(master.group->servers, 1 + info.replicas);
  const int needed = std::max(servers / 2, 1);
  // INFO shows that both settings are above 0, but not their values.
  const int known = info.needs_replicas ? master.min_replicas.value_or(1) : 0;
  if (known >= needed) return "";
  const std::string setting = absl::StrCat("min-replicas-to-write ", needed);
  if (servers == 1) {
    return "the group has no replica: add two, and set " + setting +
           " on all servers; or use the server's own URL, without Sentinel";
  }
  if (info.needs_replicas && !master.min_replicas) {
    return absl::StrCat("a group of ", servers, " servers needs ", setting,
                        " or more, which cannot be checked without CONFIG GET: allow +config|get");
  }
  const bool counts_absent = servers > 1 + info.replicas;
  return absl::StrCat(
      "the master would go on writing after a fail-over, so a lock could have two holders: set ",
      setting, " and min-replicas-max-lag 2 on all ", servers, " servers of the group",
      counts_absent ? " (if some are gone for good, SENTINEL RESET forgets them)" : "");
}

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

// --- Connecting ---------------------------------------------------------------------------------

void NodeConnection::Start() {
  std::string pending = io_.locator->pending();
  if (!pending.empty()) listener_.OnConnecting(node_, {Vote::kDown, std::move(pending)});
  Locate();
}

void NodeConnection::Locate() {
  state_ = State::kLocating;
  auto located = [weak = weak_from_this()](absl::StatusOr<Endpoint> found) {
    const auto self = weak.lock();
    if (!self || self->state_ != State::kLocating) return;
    if (found.ok()) return self->Connect(*std::move(found));
    self->OnFailure({VoteForLocatorError(found.status()), std::string(found.status().message()),
                     detail::CauseOf(found.status())});
  };
  io_.locator->Locate(Now() + io_.locate_timeout, std::move(located));
}

void NodeConnection::Connect(Endpoint endpoint) {
  state_ = State::kConnecting;
  endpoint_ = std::move(endpoint);
  group_ = io_.locator->group();
  if (group_) {
    OnStillConnecting({Vote::kDown, "still connecting to the master " + endpoint_.name()});
  }
  retry_at_once_ = false;
  handshake_ = Handshake(policy_.takes_locks);
  old_clients_check_due_ = kLongAgo;
  LinkBase::Owner& owner = *this;
  link_ = io_.make_link(owner, tried_);
  io_.locator->Track(link_);
  link_->Start(endpoint_, std::nullopt);
}

// In later attempts, the reason why the last one failed is more useful.
void NodeConnection::OnStillConnecting(NodeProblem missing) {
  if (failures_ == 0) listener_.OnConnecting(node_, std::move(missing));
}

void NodeConnection::OnOpen() {
  opened_at_ = Now();
  handshake_.Start(link_->endpoint(), policy_.client_name, is_seat(), link_->pipeline(), opened_at_,
                   link_->connect_deadline());
}

void NodeConnection::OnHandshakeReply(Tag tag, ReplyView reply) {
  const Handshake::State state = handshake_.OnReply(tag, reply, link_->pipeline());
  if (state == Handshake::State::kFailed) return link_->Fail(handshake_.problem());
  if (link_->pipeline().unwritten() > 0) link_->ScheduleFlush();
  if (state != Handshake::State::kDone) return;
  HandshakeResult handshake = handshake_.result();
  handshake.server = endpoint_.name();
  handshake.group = group_;
  if (!handshake.info.replica) return group_ ? ConfirmMaster(handshake) : BecomeReady(handshake);
  retry_at_once_ = may_move();
  if (may_move()) return link_->Fail({Vote::kDown, "it is a replica"});
  const bool expects_master = had_master_ || link_->has_more_addresses();
  if (policy_.reads_replicas && !expects_master) return BecomeReady(handshake);
  // If there was a master before, this is a failover, which will end. Otherwise it looks like a
  // mistake in the configuration. In both cases the next attempt may find a master.
  link_->Fail({had_master_ ? Vote::kDown : Vote::kRefused,
               "it is a replica, and only masters can hold locks", NodeCause::kReplica});
}

// F6: the master may have been frozen, and replaced, before it answered the handshake.
void NodeConnection::ConfirmMaster(const HandshakeResult& handshake) {
  auto confirmed = [weak = weak_from_this(), link = link_,
                    handshake](const absl::StatusOr<Endpoint>& found) {
    const auto self = weak.lock();
    // If the Sentinels name another master, the locator has ended the link.
    if (!self || self->link_ != link) return;
    if (!found.ok()) {
      return link->Fail(
          {Vote::kDown, std::string(found.status().message()), detail::CauseOf(found.status())});
    }
    // Each attempt reads the settings again, so a running client recovers when they are corrected.
    std::string refusal = GroupRefusal(handshake);
    if (!refusal.empty()) return link->Fail({Vote::kRefused, std::move(refusal)});
    self->BecomeReady(handshake);
  };
  io_.locator->Locate(link_->connect_deadline(), std::move(confirmed));
}

void NodeConnection::BecomeReady(HandshakeResult handshake) {
  state_ = State::kReady;
  had_master_ = !handshake.info.replica;
  tried_.clear();
  if (is_seat()) {
    const milliseconds reported = handshake.cluster_node_timeout;
    heartbeat_.emplace(reported.count() > 0 ? reported : policy_.cluster_node_timeout, opened_at_);
  } else if (group_) {
    // F7: the heartbeat tolerates a silence of T/2. A master that was frozen for so long reads old
    // acknowledgments of its replicas when it resumes, and then writes for T.
    heartbeat_.emplace(handshake.overlap, opened_at_);
    handshake.overlap += handshake.overlap / 2;
  } else {
    failures_ = server_changes_;
  }
  ScheduleCheck(heartbeat_ ? heartbeat_->due() : opened_at_ + policy_.identity_interval);
  const milliseconds timeout = link_->command_timeout();
  link_->SetReady(heartbeat_ ? heartbeat_->CapCommandTimeout(timeout) : timeout);
  listener_.OnReady(node_, handshake);
}

// --- Commands and replies -----------------------------------------------------------------------

bool NodeConnection::Send(std::span<const Tag> tags, const ScriptCall& call, bool urgent,
                          TimePoint now) {
  if (!is_connected()) return false;
  if (!urgent && link_->pipeline().unanswered() >= kMaxUnanswered) return false;
  if (heartbeat_ && (state_ == State::kEnding || (!urgent && EndIfStale()))) {
    if (retry_at_once_) return false;
    // Rule 13: the command must fail after OnDown(), which announces the reconnect.
    withheld_.insert(withheld_.end(), tags.begin(), tags.end());
    return true;
  }
  link_->pipeline().Call(tags, call, now + link_->command_timeout());
  link_->ScheduleFlush();
  if (heartbeat_) heartbeat_->OnSent(now, tags.size());
  return true;
}

void NodeConnection::SendOwnCommand(Tag tag, std::span<const std::string_view> words,
                                    TimePoint now) {
  link_->pipeline().Command(tag, words, now + link_->command_timeout());
  if (heartbeat_) heartbeat_->OnSent(now, 1);
  link_->ScheduleFlush();
}

void NodeConnection::OnReply(Tag tag, ReplyView reply) {
  if (state_ == State::kConnecting) return OnHandshakeReply(tag, reply);
  if (reply.is_error()) OnErrorReply(reply.text());
  // An answer that ends too long a silence must not make the server fresh again.
  const bool stale = heartbeat_ && EndIfStale();
  if (heartbeat_ && !stale) heartbeat_->OnReply();
  // Only an answer without an error ends the row of failures. Otherwise two servers that redirect
  // to each other would cause reconnects without any pause.
  if (heartbeat_ && !reply.is_error() && tag != kEarlierReleaseTag) failures_ = 0;
  if (tag == kHeartbeatTag) return;
  if (tag == kIdentityTag) return OnIdentityReply(reply);
  if (tag == kEarlierReleaseTag) return OnOldClientsReply(reply);
  // Another server may have taken the place of this one before it answered.
  stale ? listener_.OnNoReply(node_, tag) : listener_.OnReply(node_, tag, reply);
}

void NodeConnection::OnAnswers(Pipeline::Answers& answers) {
  // Each answer is a sign of life, and may be the first one that came too late.
  if (heartbeat_) return Owner::OnAnswers(answers);
  if (!answers.error().empty()) OnErrorReply(answers.error());
  listener_.OnAnswers(node_, answers);
}

void NodeConnection::OnNoReply(Tag tag) {
  if (tag < kEarlierReleaseTag) listener_.OnNoReply(node_, tag);
}

void NodeConnection::OnErrorReply(std::string_view error) {
  // NOSCRIPT is harmless for a script that the handshake does not load. But a proxy may also lead
  // to a server that was restarted, and may have forgotten locks. INFO goes out before the script
  // is sent again, so a wrong server is found before it can grant anything.
  if (error.starts_with("NOSCRIPT")) SendOwnCommand(kIdentityTag, {{"INFO"}}, Now());
  if (is_seat()) {
    const Redirect::Kind kind = ReadRedirect(error).kind;
    if (!LeadsElsewhere(kind)) return;
    return EndSoon({Vote::kDown, Printable(error)}, kind == Redirect::Kind::kMoved);
  }
  if (LacksReplicas(error)) io_.locator->Recheck();
  // The address of a demoted master may lead to another server by now. A service that has got a
  // second shard needs other keys (docs/internals/failover.md, One slot).
  if (state_ == State::kReady && (ShowsReplica(error) || IsCrossSlot(error))) {
    RecordServerChange();
    EndSoon({Vote::kDown, Printable(error)}, /*retry_at_once=*/true);
  }
}

// --- Watching the server ------------------------------------------------------------------------

void NodeConnection::ScheduleCheck(TimePoint due) {
  io_.alarm->Set(due - Now(), [self = shared_from_this(), link = link_] {
    if (self->link_ == link && self->state_ == State::kReady) self->CheckServer();
  });
}

void NodeConnection::CheckServer() {
  const TimePoint now = Now();
  if (!heartbeat_) {
    SendOwnCommand(kIdentityTag, {{"INFO"}}, now);
    return ScheduleCheck(now + policy_.identity_interval);
  }
  if (now >= heartbeat_->due()) {
    if (EndIfStale()) return;
    // A key also shows whether the server still has the seat's slot.
    is_seat() ? SendOwnCommand(kHeartbeatTag, {{"EXISTS", guard_key_}}, now)
              : SendOwnCommand(kHeartbeatTag, {{"TIME"}}, now);
  }
  ScheduleCheck(heartbeat_->due());
}

// Asks for the time itself, because the process may have been stopped since the caller did.
bool NodeConnection::EndIfStale() {
  if (!heartbeat_) return false;
  const TimePoint now = Now();
  if (!heartbeat_->IsStale(now)) return false;
  EndSoon({Vote::kDown, "silent for " + FormatDuration(heartbeat_->SilenceAt(now))}, false);
  return true;
}

void NodeConnection::OnIdentityReply(ReplyView reply) {
  ServerInfo info;
  if (reply.is_error() || !ParseInfo(reply.text(), info)) return;
  const ServerInfo& known = handshake_.result().info;
  std::string change;
  if (info.replica && !known.replica) {
    change = "it has become a replica";
  } else if (info.run_id != known.run_id) {
    change = "it is another server than before, or was restarted";
  } else if (!info.promoted.empty() && info.promoted != known.promoted) {
    change = "it was a replica meanwhile";
  } else {
    return;
  }
  RecordServerChange();
  retry_at_once_ = true;
  link_->Fail({Vote::kDown, std::move(change)});  // Later answers do not count.
}

// Makes the backoff grow if each new link leads to a server that soon changes.
void NodeConnection::RecordServerChange() {
  if (Now() >= opened_at_ + kStableAfter) server_changes_ = 0;
  ++server_changes_;
}

void NodeConnection::CheckForOldClients(TimePoint now) {
  if (now < old_clients_check_due_) return;
  old_clients_check_due_ = now + kEarlierReleaseInterval;
  SendOwnCommand(kEarlierReleaseTag, kFindEarlierScripts, now);
}

void NodeConnection::OnOldClientsReply(ReplyView reply) {
  if (reply.is_error() && IsDenial(reply.text())) old_clients_check_due_ += kPauseAfterDenial;
  bool found = reply.size() == 0;  // An error rules nothing out.
  for (const ReplyView cached : reply) found = found || cached.integer() != 0;
  listener_.OnOldClientsChecked(node_, found);
}

// --- Ending and retrying ------------------------------------------------------------------------

// The link ends later, because this may be inside a call of the listener, and because answers that
// were read together with this one must still be delivered.
void NodeConnection::EndSoon(NodeProblem problem, bool retry_at_once) {
  if (state_ != State::kReady) return;
  io_.alarm->Post([self = shared_from_this(), link = link_, problem = std::move(problem)] {
    if (self->link_ == link) link->Fail(problem);
  });
  state_ = State::kEnding;
  retry_at_once_ = retry_at_once;
}

void NodeConnection::OnEnd(NodeProblem problem) {
  if (!may_move() && state_ == State::kConnecting && TryNextAddress(problem)) return;
  // Rule 13: a timeout or a change of the server is more than a closed connection.
  problem.reconnects = is_connected() && problem.vote == Vote::kDown && !retry_at_once_;
  if (is_connected() && Now() >= opened_at_ + kStableAfter) {
    failures_ = 0;
    retry_at_once_ = true;
  }
  link_ = nullptr;
  heartbeat_.reset();
  if (may_move() && state_ != State::kClosed) {
    problem.reason = endpoint_.name() + ": " + problem.reason;
  }
  const auto self = shared_from_this();
  OnFailure(std::move(problem));
  for (const Tag tag : std::exchange(withheld_, {})) OnNoReply(tag);
}

// After a replica or a silent server, the next attempt prefers the other addresses of the host
// name. Returns true if that attempt has begun, because a replica beside its master is no failure.
bool NodeConnection::TryNextAddress(const NodeProblem& problem) {
  // If the server has answered with an error, the reason is the server's own text.
  const bool replica = handshake_.result().info.replica || ShowsReplica(problem.reason);
  const bool silent = problem.vote == Vote::kDown || problem.vote == Vote::kNoAnswer;
  if (!link_->has_more_addresses() || !(replica || silent)) {
    tried_.clear();
    return false;
  }
  tried_.push_back(link_->address());
  if (replica) Connect(endpoint_);
  return replica;
}

void NodeConnection::OnFailure(NodeProblem problem) {
  if (state_ != State::kClosed) {
    state_ = State::kWaiting;
    ++failures_;
    ScheduleRetry();
  }
  listener_.OnDown(node_, std::move(problem));
}

void NodeConnection::ScheduleRetry() {
  const bool at_once = std::exchange(retry_at_once_, false) && failures_ == 1;
  nanoseconds pause = at_once ? nanoseconds(0) : ReconnectPause(failures_, listener_.Random());
  if (Now() < short_backoff_until_) pause = std::min<nanoseconds>(pause, kShortBackoff);
  io_.alarm->Set(pause, [self = shared_from_this()] { self->EndBackoff(); });
}

void NodeConnection::ShortenBackoff(TimePoint until) {
  short_backoff_until_ = std::max(short_backoff_until_, until);
  if (state_ == State::kWaiting && io_.alarm->remaining() > kShortBackoff) ScheduleRetry();
}

void NodeConnection::EndBackoff() {
  if (state_ == State::kWaiting) Locate();
}

void NodeConnection::Close(const NodeProblem& why) {
  if (state_ == State::kClosed) return;
  state_ = State::kClosed;
  io_.alarm->Cancel();
  link_ ? link_->Fail(why) : listener_.OnDown(node_, why);
  io_.locator->Stop();
}

}  // namespace holdfast::core
