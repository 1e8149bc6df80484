#include "lock/connection.h"

#include <algorithm>
#include <asio/post.hpp>
#include <span>
#include <utility>

#include "base/backoff.h"
#include "base/text.h"
#include "lock/core/nodes/group_rules.h"
#include "lock/core/nodes/handshake.h"
#include "lock/core/scripts/scripts.h"
#include "redis/core/errors.h"
#include "redis/core/pipeline.h"
#include "redis/core/redirect.h"
#include "redis/core/resp.h"

namespace holdfast::detail {
namespace {

using Redirection = core::Redirect::Kind;

// A node with this many unanswered commands gets only releases.
constexpr std::size_t kMaxUnanswered = 16 * 1024;

// The engine does not use these tags.
constexpr core::Tag kHeartbeatTag = static_cast<core::Tag>(-1);
constexpr core::Tag kIdentityTag = static_cast<core::Tag>(-2);
constexpr core::Tag kEarlierReleaseTag = wire::LinkLogin::kTag - 1;  // The smallest one.

// After a connection that lasted for this time, the next one may be made at once.
constexpr core::milliseconds kProven{1'000};

// The longest pause between two tries while a caller waits.
constexpr core::milliseconds kHurriedPause{50};

// Whether the slot is on another server, or cannot be served at present. A slot that is being moved
// is still on this server.
bool LeadsElsewhere(Redirection kind) {
  return kind != Redirection::kNone && kind != Redirection::kAsk && kind != Redirection::kTryAgain;
}

// The node's vote while its locator fails with `error`.
Vote VoteFor(const absl::Status& error) {
  if (absl::IsPermissionDenied(error) || absl::IsUnauthenticated(error)) return Vote::kDenied;
  return absl::IsFailedPrecondition(error) ? Vote::kRefused : Vote::kDown;
}

}  // namespace

Connection::Connection(const asio::any_io_executor& executor, int node,
                       std::shared_ptr<wire::Locator> locator, std::string_view tag,
                       ConnectionOptions options, Listener& listener)
    : executor_(executor),
      node_(node),
      locator_(std::move(locator)),
      guard_key_(tag.empty() ? "" : core::GuardKeyOf(tag)),
      options_(std::move(options)),
      listener_(listener),
      timer_(executor) {}

Connection::~Connection() {
  if (link_) link_->Detach();
}

void Connection::Start() {
  std::string pending = locator_->pending();
  if (!pending.empty()) listener_.OnConnecting(node_, {Vote::kDown, std::move(pending)});
  Locate();
}

void Connection::Locate() {
  state_ = State::kLocating;
  auto located = [weak = weak_from_this()](absl::StatusOr<Endpoint> found) {
    const auto self = weak.lock();
    if (!self || self->state_ != State::kLocating) return;
    if (found.ok()) return self->Connect(*std::move(found));
    self->OnProblem({VoteFor(found.status()), std::string(found.status().message())});
  };
  locator_->Locate(net::Now() + options_.link.connect_timeout, std::move(located));
}

void Connection::Connect(Endpoint endpoint) {
  state_ = State::kConnecting;
  endpoint_ = std::move(endpoint);
  group_ = locator_->group();
  if (group_) {
    OnStillConnecting({Vote::kDown, "still connecting to the master " + endpoint_.name()});
  }
  given_up_ = false;
  moved_ = false;
  handshake_ = {};
  earlier_release_ = {};
  wire::LinkOptions link = options_.link;
  link.addresses.last = tried_;
  link_ = std::make_shared<wire::Link>(executor_, std::move(link),
                                       static_cast<wire::Link::Owner&>(*this));
  locator_->Track(link_);
  link_->Start(endpoint_);
}

void Connection::Hurry(core::TimePoint until) {
  hurried_until_ = std::max(hurried_until_, until);
  const auto soon = asio::steady_timer::clock_type::now() + kHurriedPause;
  if (state_ == State::kWaiting && timer_.expiry() > soon) ConnectAgain();
}

void Connection::Reconnect() {
  if (state_ == State::kWaiting) Locate();
}

void Connection::Close(const core::NodeProblem& why) {
  if (state_ == State::kClosed) return;
  state_ = State::kClosed;
  timer_.cancel();
  link_ ? link_->Fail(why) : listener_.OnDown(node_, why);
  locator_->Stop();
}

// In later tries, the reason why the last try failed is more useful.
void Connection::OnStillConnecting(core::NodeProblem missing) {
  if (failures_ == 0) listener_.OnConnecting(node_, std::move(missing));
}

void Connection::OnOpen() {
  opened_at_ = net::Now();
  handshake_.Start(link_->endpoint(), options_.client_name, is_seat(), link_->pipeline(),
                   opened_at_, link_->connect_deadline());
}

void Connection::OnHandshake(core::Tag tag, core::ReplyView reply) {
  const core::Handshake::State state = handshake_.OnReply(tag, reply);
  if (state == core::Handshake::State::kFailed) return link_->Fail(handshake_.problem());
  if (state != core::Handshake::State::kDone) return;
  core::Greeting greeting = handshake_.greeting();
  greeting.server = endpoint_.name();
  greeting.group = group_;
  if (!greeting.info.replica) return group_ ? ConfirmMaster(greeting) : OnReady(greeting);
  moved_ = may_move();
  if (moved_) return link_->Fail({Vote::kDown, "it is a replica"});
  if (options_.reads_replicas && !served_ && !link_->dialed().has_more) return OnReady(greeting);
  // If there was a master before, this is a fail-over, which will end. Otherwise it looks like a
  // mistake in the configuration. In both cases the next try may find a master.
  link_->Fail({served_ ? Vote::kDown : Vote::kRefused,
               "it is a replica, and only masters can hold locks", true});
}

// F6: the master may have been frozen, and replaced, before it answered the handshake.
void Connection::ConfirmMaster(const core::Greeting& greeting) {
  auto located = [weak = weak_from_this(), link = link_,
                  greeting](const absl::StatusOr<Endpoint>& found) {
    const auto self = weak.lock();
    // If the Sentinels name another master, the locator has ended the link.
    if (!self || self->link_ != link) return;
    if (!found.ok()) return link->Fail({Vote::kDown, std::string(found.status().message())});
    // The next try reads the settings again, so a running client recovers when they are corrected.
    std::string refusal = core::GroupRefusal(greeting);
    if (!refusal.empty()) return link->Fail({Vote::kRefused, std::move(refusal)});
    self->OnReady(greeting);
  };
  locator_->Locate(link_->connect_deadline(), std::move(located));
}

// Called when a try to connect has failed. After a replica or a silent server, the next try prefers
// the other addresses of the host name. Returns true if that try has begun at once, because a
// replica beside its master is no failure that the listener must hear of.
bool Connection::TryNextAddress(const core::NodeProblem& problem) {
  const bool replica = handshake_.greeting().info.replica || core::ShowsReplica(problem.reason);
  const bool silent = problem.vote == Vote::kDown || problem.vote == Vote::kNoAnswer;
  if (!link_->dialed().has_more || !(replica || silent)) {
    tried_.clear();
    return false;
  }
  tried_.push_back(link_->dialed().address);
  if (replica) Connect(endpoint_);
  return replica;
}

void Connection::OnReady(core::Greeting greeting) {
  state_ = State::kReady;
  served_ = !greeting.info.replica;
  tried_.clear();
  command_timeout_ = options_.link.command_timeout;
  if (is_seat()) {
    const core::milliseconds told = greeting.cluster_node_timeout;
    heartbeat_.emplace(told.count() > 0 ? told : options_.cluster_node_timeout, opened_at_);
  } else if (group_) {
    heartbeat_.emplace(core::GroupTimeout(greeting), opened_at_);
    greeting.overlap = core::GroupOverlap(greeting);
  }
  if (heartbeat_) {
    command_timeout_ = heartbeat_->Bound(command_timeout_);
    CallAt(heartbeat_->due(), &Connection::Beat);
  } else {
    failures_ = changes_;
    CallAt(opened_at_ + options_.identity_interval, &Connection::IdentifyAgain);
  }
  link_->SetReady(command_timeout_);
  listener_.OnReady(node_, greeting);
}

bool Connection::Send(std::span<const core::Tag> tags, const core::ScriptCall& call, bool urgent,
                      core::TimePoint now) {
  if (state_ != State::kReady) return false;
  if (!urgent && link_->pipeline().unanswered() >= kMaxUnanswered) return false;
  if (heartbeat_ && (given_up_ || (!urgent && !IsFresh()))) return false;
  link_->pipeline().Call(tags, call, now + command_timeout_);
  link_->ScheduleFlush();
  if (heartbeat_) heartbeat_->OnSent(now, tags.size());
  return true;
}

void Connection::CheckForEarlierRelease(core::TimePoint now) {
  if (earlier_release_.TakeTurn(now)) Ask(kEarlierReleaseTag, earlier_release_.kCommand, now);
}

// Reads the clock again, because the process may have been stopped since the caller read it.
bool Connection::IsFresh() {
  const core::TimePoint now = net::Now();
  if (!heartbeat_->IsStale(now)) return true;
  GiveUp({Vote::kDown, "silent for " + core::HumanDuration(heartbeat_->SilenceAt(now))}, false);
  return false;
}

// Ends the connection later, because this may be inside a call of the listener, and because answers
// that were read together with this one must still be delivered.
void Connection::GiveUp(core::NodeProblem problem, bool moved) {
  if (given_up_) return;
  asio::post(executor_, [self = shared_from_this(), link = link_, problem = std::move(problem)] {
    if (self->link_ == link) link->Fail(problem);
  });
  given_up_ = true;
  moved_ = moved;
}

void Connection::OnReply(core::Tag tag, core::ReplyView reply) {
  if (state_ == State::kConnecting) return OnHandshake(tag, reply);
  if (reply.is_error()) ReadError(reply.text());
  // An answer that ends too long a silence must not make the server fresh again.
  const bool fresh = !EndIfStale();
  if (heartbeat_ && fresh) heartbeat_->OnReply();
  // Only an answer without an error ends the row of failures. Otherwise two servers that redirect
  // to each other would cause reconnects without any pause.
  if (heartbeat_ && !reply.is_error() && tag != kEarlierReleaseTag) failures_ = 0;
  if (tag == kHeartbeatTag) return;
  if (tag == kIdentityTag) return ReadIdentity(reply);
  if (tag == kEarlierReleaseTag) {
    return listener_.OnEarlierRelease(node_, earlier_release_.Read(reply));
  }
  // Another server may have taken the place of this one before it answered.
  fresh ? listener_.OnReply(node_, tag, reply) : listener_.OnNoReply(node_, tag);
}

void Connection::OnAnswers(core::Pipeline::Answers& answers) {
  // Each answer is a sign of life, and may be the first one that came too late.
  if (heartbeat_) return Owner::OnAnswers(answers);
  if (!answers.error().empty()) ReadError(answers.error());
  listener_.OnAnswers(node_, answers);
}

void Connection::ReadError(std::string_view error) {
  ReadUnknownScript(error);
  if (is_seat()) return ReadRedirection(error);
  if (core::LacksReplicas(error)) locator_->Recheck();
  ReadDemotion(error);
}

void Connection::ReadRedirection(std::string_view error) {
  const Redirection kind = core::ReadRedirect(error).kind;
  if (!LeadsElsewhere(kind)) return;
  GiveUp({Vote::kDown, core::Printable(error)}, kind == Redirection::kMoved);
}

// Connects again, because the address may lead to another server by now. This happens at once, but
// with pauses if each new connection is to a master that soon becomes a replica.
void Connection::ReadDemotion(std::string_view error) {
  // When a service gets a second server, it needs other keys from then on (one_slot.h).
  if (given_up_ || (!core::ShowsReplica(error) && !core::IsCrossSlot(error))) return;
  CountChange();
  GiveUp({Vote::kDown, core::Printable(error)}, true);
}

void Connection::CountChange() {
  if (net::Now() >= opened_at_ + kProven) changes_ = 0;
  ++changes_;
}

void Connection::IdentifyAgain() {
  Identify();
  CallAt(net::Now() + options_.identity_interval, &Connection::IdentifyAgain);
}

void Connection::Identify() { Ask(kIdentityTag, {{"INFO"}}, net::Now()); }

// NOSCRIPT is harmless for a script that the handshake does not load. But a proxy may also lead to
// a server that was restarted, and may have forgotten locks. INFO goes out before the script is
// sent again, so a wrong server is found before it can grant anything.
void Connection::ReadUnknownScript(std::string_view error) {
  if (error.starts_with("NOSCRIPT")) Identify();
}

void Connection::ReadIdentity(core::ReplyView reply) {
  core::ServerInfo info;
  if (reply.is_error() || !core::ParseInfo(reply.text(), info)) return;
  const core::ServerInfo& known = handshake_.greeting().info;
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
  CountChange();
  moved_ = true;
  link_->Fail({Vote::kDown, std::move(change)});  // Later answers do not count.
}

void Connection::Beat() {
  const core::TimePoint now = net::Now();
  if (now >= heartbeat_->due()) {
    if (!IsFresh()) return;
    // A key also shows whether the server still has the seat's slot.
    is_seat() ? Ask(kHeartbeatTag, {{"EXISTS", guard_key_}}, now)
              : Ask(kHeartbeatTag, {{"TIME"}}, now);
  }
  CallAt(heartbeat_->due(), &Connection::Beat);
}

// Makes the call at `due`, if the present link is still in use then.
void Connection::CallAt(core::TimePoint due, void (Connection::*call)()) {
  timer_.expires_after(due - net::Now());
  timer_.async_wait([self = shared_from_this(), link = link_, call](asio::error_code error) {
    if (!error && self->link_ == link && !self->given_up_) (self.get()->*call)();
  });
}

void Connection::Ask(core::Tag tag, std::span<const std::string_view> words, core::TimePoint now) {
  link_->pipeline().Command(tag, words, now + command_timeout_);
  if (heartbeat_) heartbeat_->OnSent(now, 1);
  link_->ScheduleFlush();
}

void Connection::OnNoReply(core::Tag tag) {
  if (tag < kEarlierReleaseTag) listener_.OnNoReply(node_, tag);
}

void Connection::OnEnd(core::NodeProblem problem) {
  if (!may_move() && state_ == State::kConnecting && TryNextAddress(problem)) return;
  if (!may_move() && state_ == State::kReady && net::Now() >= opened_at_ + kProven) {
    failures_ = 0;
    moved_ = true;
  }
  link_ = nullptr;
  heartbeat_.reset();
  if (may_move() && state_ != State::kClosed) {
    problem.reason = endpoint_.name() + ": " + problem.reason;
  }
  OnProblem(std::move(problem));
}

void Connection::OnProblem(core::NodeProblem problem) {
  if (state_ != State::kClosed) {
    state_ = State::kWaiting;
    ++failures_;
    ConnectAgain();
  }
  listener_.OnDown(node_, std::move(problem));
}

core::nanoseconds Connection::Pause() {
  if (std::exchange(moved_, false) && failures_ == 1) return core::nanoseconds(0);
  const core::nanoseconds pause = core::ReconnectPause(failures_, listener_.Random());
  return net::Now() < hurried_until_ ? std::min<core::nanoseconds>(pause, kHurriedPause) : pause;
}

void Connection::ConnectAgain() {
  timer_.expires_after(Pause());
  timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    if (!error && self->state_ == State::kWaiting) self->Locate();
  });
}

}  // namespace holdfast::detail
