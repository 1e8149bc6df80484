#include "redis/wire/link.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <asio/error.hpp>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "redis/wire/answered.h"

namespace holdfast::wire {
namespace {

using core::NodeProblem;
using core::TimePoint;

// A server that expects TLS may answer plain text with an alert, which starts with this byte. No
// reply starts with it.
constexpr char kTlsAlert = 21;

constexpr char kNoPasswordYet[] =
    "still connecting: the password is being fetched; allow more time with a wait";
constexpr char kNoAnswerYet[] = "still connecting: no answer to the handshake";

// Pushes pause for a hundredth of the time that their handlers have taken, up to this limit.
constexpr int kHandlerTimePerPause = 100;
constexpr core::milliseconds kLongestPushPause{10};

// Large buffers are freed once they have been idle for a whole such period.
constexpr core::milliseconds kBufferIdlePeriod{1'000};

// How often a turn fills the buffer at most, so that a large reply does not hold up other work.
constexpr int kMostReadsInTurn = 16;

// The largest value of TCP_KEEPIDLE.
constexpr std::int64_t kMaxKeepIdle = 32'767;

asio::error_code SetNumber(int socket, int level, int name, int value) {
  if (setsockopt(socket, level, name, &value, sizeof value) == 0) return {};
  return net::LastError();
}

// These return how many bytes were read or written. `error` may be would_block.
std::size_t ReadSome(int socket, std::span<char> buffer, asio::error_code& error,
                     bool sleeps = false) {
  const ssize_t size = recv(socket, buffer.data(), buffer.size(), sleeps ? 0 : MSG_DONTWAIT);
  if (size < 0) error = net::LastError();
  if (size == 0) error = asio::error::eof;
  return static_cast<std::size_t>(std::max<ssize_t>(size, 0));
}

std::size_t WriteSome(int socket, std::string_view bytes, asio::error_code& error) {
  const ssize_t size = send(socket, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (size < 0) error = net::LastError();
  return static_cast<std::size_t>(std::max<ssize_t>(size, 0));
}

}  // namespace

Link::Link(const asio::any_io_executor& executor, LinkOptions options, Owner& owner)
    : executor_(executor),
      options_(std::move(options)),
      owner_(&owner),
      polls_(options_.polls ? options_.polls : std::make_shared<net::PollSet>(executor)),
      timer_(executor),
      buffer_timer_(executor),
      push_timer_(executor) {
  command_timeout_ = options_.command_timeout;
}

void Link::Start(const Endpoint& endpoint, std::optional<core::LoginOptions> login) {
  core::Assert(dialer_ == nullptr, "a link is started once");
  endpoint_ = endpoint;
  login_options_ = std::move(login);
  connect_deadline_ = net::Now() + options_.connect_timeout;
  dialer_ = std::make_shared<net::Dialer>(executor_, options_.connect_timeout, options_.addresses,
                                          options_.shortcut);
  const auto on_dialed = [self = shared_from_this()](const std::string& problem,
                                                     net::UniqueFd socket) {
    if (problem.empty()) return self->OnConnected(std::move(socket));
    self->Fail({.vote = Vote::kDown, .reason = problem, .is_unreachable = true});
  };
  dialer_->Dial(endpoint, on_dialed);
}

void Link::OnConnected(net::UniqueFd socket) {
  core::Assert(phase_ == Phase::kDialing, "only a dialing link gets a socket");
  socket_ = std::move(socket);
  asio::error_code error = SetSocketOptions();
  if (!error) error = polls_->Add(socket_.get(), AsMember());
  if (error) return Fail({Vote::kDown, "cannot connect: " + net::ErrorText(error)});
  SetTimer(connect_deadline_ - net::Now());
  if (!endpoint_.tls) {
    Open();
  } else {
    StartTls();
  }
  if (phase_ != Phase::kEnded) Flush();
}

asio::error_code Link::SetSocketOptions() {
  if (!endpoint_.unix_socket.empty()) return {};
  const int socket = socket_.get();
  asio::error_code error;
  if (options_.no_delay) error = SetNumber(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  if (error || options_.keep_alive.count() == 0) return error;
  // The kernel takes whole seconds. With three more probes it gives up after twice the idle time.
  const auto idle = std::clamp<std::int64_t>(options_.keep_alive.count() / 1000, 1, kMaxKeepIdle);
  const auto pause = std::max<std::int64_t>(idle / 3, 1);
  error = SetNumber(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  if (!error) error = SetNumber(socket, IPPROTO_TCP, TCP_KEEPIDLE, static_cast<int>(idle));
  if (!error) error = SetNumber(socket, IPPROTO_TCP, TCP_KEEPINTVL, static_cast<int>(pause));
  if (!error) error = SetNumber(socket, IPPROTO_TCP, TCP_KEEPCNT, 3);
  return error;
}

void Link::StartTls() {
  core::Assert(options_.tls != nullptr, "an endpoint with TLS has a TLS context");
  phase_ = Phase::kSecuring;
  tls_.emplace(*options_.tls, endpoint_.host, endpoint_.seed_host);
  tls_->Start(encrypted_);
  // The session may have failed when it was set up.
  if (tls_->state() == net::TlsSession::State::kFailed) return Fail({Vote::kError, tls_->error()});
  owner_->OnStillConnecting(TlsProblem(Vote::kDown, "connected, but "));
}

void Link::Open() {
  core::Assert(phase_ <= Phase::kSecuring, "a link opens once");
  if (!options_.logins) return StartHandshake();
  phase_ = Phase::kAuthenticating;
  link_login_.emplace(options_.logins, endpoint_, pipeline_, net::Now());
  Authenticate(LinkLogin::State::kFetching);
}

void Link::Authenticate(LinkLogin::State state) {
  core::Assert(phase_ == Phase::kAuthenticating, "the password is sent before the handshake");
  const TimePoint now = net::Now();
  if (state == LinkLogin::State::kFetching) state = link_login_->Advance(now, connect_deadline_);
  if (state == LinkLogin::State::kFailed) return Fail(link_login_->problem());
  const bool fetching = state == LinkLogin::State::kFetching;
  owner_->OnStillConnecting({Vote::kDown, fetching ? kNoPasswordYet : kNoAnswerYet});
  if (fetching) {
    SetTimer(link_login_->next() - now);
    return;
  }
  SetTimer(connect_deadline_ - now);
  ScheduleFlush();
  if (state == LinkLogin::State::kDone) StartHandshake();
}

void Link::StartHandshake() {
  phase_ = Phase::kHandshaking;
  owner_->OnOpen();
  if (login_options_ && phase_ == Phase::kHandshaking) LogIn();
}

void Link::LogIn() {
  core::Assert(phase_ == Phase::kHandshaking, "the login is part of the handshake");
  login_.Start(endpoint_, *login_options_, pipeline_, connect_deadline_);
  ScheduleFlush();
}

void Link::OnLogin(core::Tag tag, core::ReplyView reply) {
  switch (login_.OnReply(tag, reply)) {
    case core::Login::State::kUnderWay:
      return;
    case core::Login::State::kDone:
      SetReady(command_timeout_);
      owner_->OnLoggedIn();
      return;
    case core::Login::State::kNotYet:
      return LogInLater();
    case core::Login::State::kFailed:
      return Fail(login_.problem());
  }
}

void Link::LogInLater() {
  owner_->OnNotYet(login_.problem());
  if (net::Now() + core::kLoadingPause >= connect_deadline_) return Fail(login_.problem());
  logs_in_later_ = true;
  SetTimer(core::kLoadingPause);
}

void Link::SetReady(core::milliseconds command_timeout) {
  core::Assert(phase_ == Phase::kHandshaking, "SetReady() ends a handshake");
  phase_ = Phase::kReady;
  command_timeout_ = command_timeout;
  pipeline_.set_limits(options_.reply_limits);
  SetTimer(link_login_ ? core::milliseconds(0) : command_timeout_);
}

void Link::SetAwaited(bool awaited) {
  // An overdue reply may have arrived, and has to be read before the next OnTimerWhileReady().
  if (phase_ != Phase::kReady || (overdue_ && !awaited)) return;
  polls_->SetAwaited(socket_.get(), awaited);
}

bool Link::IsClosedByPeer() const {
  pollfd state = {.fd = socket_.get(), .events = POLLRDHUP, .revents = 0};
  return poll(&state, 1, 0) > 0;
}

void Link::ScheduleFlush() {
  if (flush_scheduled_) return;
  flush_scheduled_ = true;
  polls_->ScheduleFlush(AsMember());
}

void Link::Flush() {
  flush_scheduled_ = false;
  while (phase_ != Phase::kDialing && phase_ != Phase::kEnded && unwritten_.empty()) {
    const std::string_view bytes = NextPiece();
    if (bytes.empty()) return;
    WatchLargeBuffers();
    if (!Write(bytes)) return;
  }
}

TimePoint Link::OldestRequest() const {
  if (phase_ != Phase::kReady || pipeline_.deadline() == core::kNever) return core::kNever;
  return pipeline_.deadline() - command_timeout_;
}

// The next bytes to write, which are valid until PieceWritten().
std::string_view Link::NextPiece() {
  if (phase_ >= Phase::kHandshaking) owner_->BeforeWrite();
  if (!tls_) return pipeline_.StartWrite();
  if (phase_ >= Phase::kAuthenticating) {
    tls_->Write(pipeline_.StartWrite(), encrypted_);
    pipeline_.FinishWrite();
  }
  encrypted_writing_.swap(encrypted_);
  return encrypted_writing_;
}

void Link::PieceWritten() {
  encrypted_writing_.clear();
  if (!tls_) pipeline_.FinishWrite();
}

// Returns whether all bytes were written.
bool Link::Write(std::string_view bytes) {
  asio::error_code error;
  bytes.remove_prefix(WriteSome(socket_.get(), bytes, error));
  unwritten_ = bytes;
  if (error && error != asio::error::would_block) {
    FailWrite(error);
    return false;
  }
  if (!bytes.empty()) {
    polls_->AwaitRoom(socket_.get());
    return false;
  }
  PieceWritten();
  return true;
}

void Link::OnWritable() {
  if (phase_ == Phase::kEnded || unwritten_.empty()) return;
  if (Write(unwritten_)) Flush();
}

bool Link::Read(bool sleeps) {
  for (int reads = 0; reads < kMostReadsInTurn; ++reads) {
    // During a pause, further pushes wait in the server, so that they cannot fill the memory here.
    if (phase_ == Phase::kEnded || are_pushes_paused_) return reads > 0;
    asio::error_code error;
    const std::size_t size =
        ReadSome(socket_.get(), received_, error, sleeps && reads == 0 && AllowSleeping());
    if (error == asio::error::would_block || error == asio::error::interrupted) return reads > 0;
    if (error) {
      FailBroken(error);
      break;
    }
    polls_->ForgetCachedTime();
    if (const TimePoint asked_at = OldestRequest(); asked_at != core::kNever) {
      shortest_round_trip_ = std::min(shortest_round_trip_, polls_->now() - asked_at);
    }
    OnBytes({received_.data(), size});
    if (size < received_.size() || pipeline_.unanswered() == 0) break;
  }
  return true;
}

// Makes the socket a blocking one. All other reads and writes ask not to wait.
bool Link::AllowSleeping() {
  if (allows_sleeping_) return true;
  const timeval limit = {.tv_sec = 0, .tv_usec = net::PollSet::kLongestDirectWait.count()};
  int non_blocking = 0;
  allows_sleeping_ =
      setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) == 0 &&
      ioctl(socket_.get(), FIONBIO, &non_blocking) == 0;
  return allows_sleeping_;
}

void Link::OnBytes(std::string_view bytes) {
  if (tls_) {
    OnEncryptedBytes(bytes);
  } else {
    Receive(bytes);
  }
}

void Link::OnEncryptedBytes(std::string_view bytes) {
  tls_->Feed(bytes);
  std::size_t size = 0;
  do {
    size = tls_->Read(received_, encrypted_);
    if (phase_ == Phase::kSecuring && tls_->state() == net::TlsSession::State::kReady) Open();
    if (size > 0) Receive({received_.data(), size});
    if (phase_ == Phase::kEnded) return;
  } while (size > 0);
  Flush();  // TLS alerts are sent before the connection ends.
  FailIfTlsHasEnded();
}

// The pushes that came before the end are delivered first.
void Link::FailIfTlsHasEnded() {
  if (!tls_ || phase_ == Phase::kEnded || are_pushes_paused_) return;
  if (tls_->state() == net::TlsSession::State::kFailed) {
    core::NodeProblem problem = TlsProblem(Vote::kError);
    problem.cause = tls_->cause();
    Fail(std::move(problem));
  }
  if (tls_->state() == net::TlsSession::State::kClosed) Fail({Vote::kDown, tls_->error()});
}

void Link::Receive(std::string_view bytes) {
  const bool is_tls_alert = !has_received_ && !tls_ && bytes.front() == kTlsAlert;
  if (is_tls_alert) {
    return Fail(
        core::AdvisedProblem(Vote::kError, "it requires TLS", {"Start its URL with rediss://"}));
  }
  if (!has_received_) RecordAnswerOf(endpoint_);
  has_received_ = true;
  if (IsFetchingLogin() && bytes.front() == '-') {
    // A server that turns the connection away says so before any command.
    return Fail(core::ProblemOf(bytes.substr(1, bytes.find('\r') - 1)));
  }
  DeliverReplies(bytes);
}

// Delivers the replies that the pipeline has kept, and those in `bytes`.
void Link::DeliverReplies(std::string_view bytes) {
  if (pipeline_.expects_pushes() && options_.push_time_slice) delivery_began_at_ = net::Now();
  const bool ok = pipeline_.Receive(bytes, *this);
  if (phase_ == Phase::kEnded) return;
  if (ok) return WatchLargeBuffers();
  const NodeCause cause = pipeline_.is_other_protocol() ? NodeCause::kNotRedis : NodeCause::kOther;
  Fail({Vote::kError, pipeline_.error(), cause});
}

bool Link::ShouldPausePushes() {
  if (!options_.push_time_slice) return false;
  const core::nanoseconds time_in_handlers = net::Now() - delivery_began_at_;
  if (time_in_handlers < *options_.push_time_slice) return false;
  if (are_pushes_paused_) return true;
  are_pushes_paused_ = true;
  SetAwaited(false);  // Otherwise the unread data would keep the loop from sleeping.
  // One turn of the loop would be too short, because an extension takes several.
  push_timer_.expires_after(
      std::min<core::nanoseconds>(time_in_handlers / kHandlerTimePerPause, kLongestPushPause));
  push_timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    if (error || self->phase_ == Phase::kEnded) return;
    self->are_pushes_paused_ = false;
    self->SetAwaited(true);
    self->DeliverReplies({});
    self->FailIfTlsHasEnded();
  });
  return true;
}

void Link::WatchLargeBuffers() {
  if (is_buffer_timer_set_ || !pipeline_.has_large_buffers()) return;
  is_buffer_timer_set_ = true;
  buffer_timer_.expires_after(kBufferIdlePeriod);
  buffer_timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    if (error || self->phase_ == Phase::kEnded) return;
    self->is_buffer_timer_set_ = false;
    self->FreeIdleBuffers();
    self->WatchLargeBuffers();
  });
}

void Link::FreeIdleBuffers() {
  if (!unwritten_.empty()) return;  // It points into one of the buffers.
  if (!pipeline_.FreeIdleBuffers()) return;
  encrypted_.shrink_to_fit();
  encrypted_writing_.shrink_to_fit();
}

// Replies that were received together with the bytes that ended the connection are dropped.
void Link::OnReply(core::Tag tag, core::ReplyView reply) {
  if (phase_ == Phase::kAuthenticating) {
    return Authenticate(link_login_->OnReply(reply, net::Now()));
  }
  if (phase_ == Phase::kReady && tag == core::kLinkTag) {
    core::Assert(link_login_.has_value(), "only the link uses kLinkTag");
    if (link_login_->OnRenewed(reply, net::Now())) return;
    return Fail({Vote::kDown, "the new login is in doubt: " + core::Printable(reply.text())});
  }
  if (phase_ == Phase::kHandshaking && login_options_) return OnLogin(tag, reply);
  if (phase_ != Phase::kEnded) owner_->OnReply(tag, reply);
}

void Link::OnAnswers(core::Pipeline::Answers& answers) {
  if (phase_ == Phase::kEnded) return;
  owner_->OnAnswers(answers);
  if (phase_ != Phase::kEnded) core::Assert(answers.left() == 0, "the owner takes all answers");
}

void Link::OnPush(core::ReplyView reply) {
  if (phase_ != Phase::kEnded) owner_->OnPush(reply);
}

void Link::OnNoReply(core::Tag tag) {
  if (owner_ != nullptr && tag != core::kLinkTag) owner_->OnNoReply(tag);
}

// One timer watches the connection attempt, and then the oldest unanswered command. It is not set
// again for each command, but checks now and then whether a reply is overdue.
void Link::SetTimer(core::nanoseconds pause) {
  timer_.expires_after(pause);
  timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    if (!error && self->phase_ != Phase::kEnded) self->OnTimer();
  });
}

void Link::OnTimer() {
  const TimePoint now = net::Now();
  if (phase_ == Phase::kReady) return OnTimerWhileReady(now);
  if (logs_in_later_) {
    logs_in_later_ = false;
    LogIn();
  }
  // The timer may have been set again after this call was queued.
  if (now >= connect_deadline_) return Fail(TimeoutProblem());
  if (phase_ == Phase::kAuthenticating) return Authenticate(LinkLogin::State::kFetching);
  SetTimer(connect_deadline_ - now);
}

void Link::OnTimerWhileReady(TimePoint now) {
  const bool overdue = pipeline_.deadline() <= now;
  if (overdue && overdue_) return Fail(TimeoutProblem());
  // After a stop of the process the timer fires before the waiting replies are read. They get one
  // turn of the loop.
  overdue_ = overdue;
  if (overdue) SetAwaited(true);
  TimePoint next = std::min(pipeline_.deadline(), now + command_timeout_);
  if (link_login_) {
    if (!link_login_->Renew(now, now + command_timeout_)) {
      owner_->OnLoginOutdated();
      return;
    }
    if (pipeline_.unwritten() > 0) ScheduleFlush();
    next = std::min(next, link_login_->next());
  }
  SetTimer(overdue ? core::milliseconds(1) : next - now);
}

core::NodeProblem Link::TimeoutProblem() const {
  const std::string connect = core::FormatDuration(options_.connect_timeout);
  if (phase_ == Phase::kSecuring) {
    return TlsProblem(Vote::kNoAnswer, "no TLS within " + connect + ": ");
  }
  if (IsFetchingLogin()) {
    const absl::Status last = options_.logins->error();
    const std::string reason =
        "the password was not fetched within " + connect + "; the fetch goes on" +
        (last.ok() ? "" : " (before that: " + std::string(last.message()) + ")");
    return core::AdvisedProblem(Vote::kNoAnswer, reason, {"Check the source of the password"});
  }
  if (phase_ != Phase::kReady) return {Vote::kNoAnswer, "connected, but silent for " + connect};
  return {Vote::kNoAnswer, "silent for " + core::FormatDuration(command_timeout_)};
}

core::NodeProblem Link::TlsProblem(Vote vote, const std::string& context) const {
  const std::string reason = context + tls_->error();
  if (tls_->heard() || HasAnswered(endpoint_)) return {vote, reason};
  return core::AdvisedProblem(vote, reason,
                              {"If the server does not use TLS, start its URL with redis://"});
}

// Reads what the server sent before it closed the connection: replies, or the reason.
void Link::FailWrite(const asio::error_code& error) {
  asio::error_code end;
  while (phase_ != Phase::kEnded && !end) {
    const std::size_t size = ReadSome(socket_.get(), received_, end);
    if (!end) OnBytes({received_.data(), size});
  }
  FailBroken(error);
}

void Link::FailBroken(const asio::error_code& error) {
  if (phase_ == Phase::kEnded) return;
  // The program has closed the descriptor, whose number may belong to one of its files by now.
  if (error == asio::error::not_socket || error == asio::error::bad_descriptor) {
    polls_->Remove(socket_.get());
    socket_.Abandon();
  }
  if (tls_) tls_->FeedEnd();
  if (phase_ == Phase::kSecuring) return Fail(TlsProblem(Vote::kDown));
  // A server that expects TLS mostly closes a plain connection without an answer.
  const bool was_greeting = phase_ >= Phase::kAuthenticating && phase_ < Phase::kReady;
  const bool may_want_tls = !has_received_ && !tls_ && endpoint_.unix_socket.empty();
  core::Remedies remedies;
  if (was_greeting && may_want_tls && !HasAnswered(endpoint_)) {
    remedies.emplace_back("If the server uses TLS, start its URL with rediss://");
  }
  if (was_greeting) {
    remedies.emplace_back(
        "If it is a proxy, check that its server is up, and that it supports the commands in "
        "docs/advanced/servers.md");
  }
  Fail(core::AdvisedProblem(Vote::kDown, net::ErrorText(error), std::move(remedies)));
}

void Link::Fail(NodeProblem problem) {
  if (phase_ == Phase::kEnded) return;
  core::Assert(owner_ != nullptr, "a detached link has ended");
  const auto self = shared_from_this();
  const bool was_ready = phase_ == Phase::kReady;
  Close();
  owner_->OnEnd(std::move(problem));
  if (was_ready) pipeline_.Abandon(*this);
}

void Link::Detach() {
  owner_ = nullptr;
  Close();
}

net::UniqueFd Link::DetachSocket() {
  core::Assert(phase_ == Phase::kReady, "only a ready link gives its socket away");
  polls_->Remove(socket_.get());
  net::UniqueFd socket = std::move(socket_);
  Detach();
  return socket;
}

// Sends the close_notify of TLS, without which a server may log an error. After a partly written
// record the server could not read it.
void Link::CloseTls() {
  if (!tls_ || !socket_ || !unwritten_.empty() || !encrypted_.empty()) return;
  tls_->Close(encrypted_);
  asio::error_code ignored;
  if (!encrypted_.empty()) WriteSome(socket_.get(), encrypted_, ignored);
}

void Link::Close() {
  if (phase_ != Phase::kEnded) CloseTls();
  phase_ = Phase::kEnded;
  if (dialer_) dialer_->Cancel();
  if (socket_) polls_->Remove(socket_.get());
  socket_.Reset();
  timer_.cancel();
  buffer_timer_.cancel();
  push_timer_.cancel();
}

}  // namespace holdfast::wire
