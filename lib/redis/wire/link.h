// One connection to a server, from the look-up of its name to its end.
#ifndef HOLDFAST_REDIS_WIRE_LINK_H_
#define HOLDFAST_REDIS_WIRE_LINK_H_

#include <array>
#include <asio/any_io_executor.hpp>
#include <asio/error_code.hpp>
#include <asio/steady_timer.hpp>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "holdfast/endpoint.h"
#include "net/clock.h"
#include "net/dialer.h"
#include "net/poll_set.h"
#include "net/system.h"
#include "net/tls.h"
#include "redis/core/auth.h"
#include "redis/core/pipeline.h"
#include "redis/core/resp.h"
#include "redis/wire/login.h"

namespace holdfast::wire {

struct LinkOptions {
  core::milliseconds connect_timeout{5'000};  // Until the link is ready.
  core::milliseconds command_timeout{5'000};
  core::ReplyLimits reply_limits = {};  // Once the link is ready.
  bool no_delay = true;                 // TCP_NODELAY.
  core::milliseconds keep_alive{0};     // Idle time before TCP probes the connection; 0: never.
  std::shared_ptr<const net::TlsContext> tls = {};  // For endpoints with `tls`.
  std::shared_ptr<net::PollSet> polls = {};  // The set of the strand; null: the link makes its own.
  net::AddressChoice addresses = {};
  std::shared_ptr<LoginSource> logins = {};  // Null: the endpoint has the login.
  net::Shortcut shortcut = {};               // Only for in-memory nodes.
};

// Connects, sets up TLS if the endpoint asks for it, logs in, and moves the bytes of a pipeline.
// Each connection attempt needs a new link. Lives on one strand, `executor`, as does its owner.
// Before the owner is destroyed it must have called Detach() or received OnEnd().
class Link final : public std::enable_shared_from_this<Link>,
                   private net::PollSet::Member,
                   private core::Pipeline::Receiver {
 public:
  // Gets the replies, too.
  class Owner : public core::Pipeline::Receiver {
   public:
    // The connection is open, but TLS or the login is not complete yet. `missing` is the problem if
    // that never happens.
    virtual void OnStillConnecting(core::NodeProblem /*missing*/) {}
    // The connection is open. Now the link logs in, or the owner starts its own handshake.
    virtual void OnOpen() {}
    // The server is loading its data, or is busy with a script. The link will log in again in a
    // moment.
    virtual void OnNotYet(const core::NodeProblem& /*problem*/) {}
    // The link has logged in, and is ready for commands.
    virtual void OnLoggedIn() {}
    // Called before each write: the last moment to add commands to it.
    virtual void BeforeWrite() {}
    // The credentials have changed, and the connection cannot log in again, because it receives
    // pushes. The owner must replace the link.
    virtual void OnLoginOutdated() {}
    // The connection has ended. OnNoReply() follows for each unanswered command, unless the link
    // was not ready yet.
    virtual void OnEnd(core::NodeProblem problem) = 0;

   protected:
    ~Owner() = default;
  };

  Link(const asio::any_io_executor& executor, LinkOptions options, Owner& owner);

  // Connects, and logs in with `login`. Without `login` the owner does its own handshake from
  // OnOpen() on, and ends it with SetReady().
  void Start(const Endpoint& endpoint, std::optional<core::LoginOptions> login = {});

  // Ends the owner's handshake. From now on each command has `command_timeout` for its reply.
  void SetReady() { SetReady(options_.command_timeout); }
  void SetReady(core::milliseconds command_timeout);

  // Add commands here, and call ScheduleFlush().
  core::Pipeline& pipeline() { return pipeline_; }

  // Writes all added commands in one piece at the end of the turn (PollSet).
  void ScheduleFlush();

  // Whether the loop wakes up for received bytes (PollSet::SetAwaited). Has no effect before the
  // link is ready.
  void SetAwaited(bool awaited);

  // Valid from Start() on, also after the end of the link.
  const net::Dialed& dialed() const { return dialer_->dialed(); }

  // From OnOpen() on, this has the login that the handshake must send.
  const Endpoint& endpoint() const { return endpoint_; }

  // The deadline of the handshake.
  core::TimePoint connect_deadline() const { return connect_deadline_; }

  // Ends the connection, and calls OnEnd() with this problem.
  void Fail(core::NodeProblem problem);

  // Ends the connection without calling the owner.
  void Detach();
  // The same, but the server sees the connection open for as long as the caller keeps the socket.
  net::UniqueFd DetachSocket();

 private:
  enum class Phase { kDialing, kSecuring, kAuthenticating, kHandshaking, kReady, kEnded };

  std::shared_ptr<Member> AsMember() { return {shared_from_this(), this}; }
  void OnConnected(net::UniqueFd socket);
  asio::error_code SetSocketOptions();
  void StartTls();
  void Open();
  void Authenticate(LinkLogin::State state);
  bool IsFetchingLogin() const {
    return phase_ == Phase::kAuthenticating && pipeline_.unanswered() == 0;
  }
  void StartHandshake();
  void LogIn();
  void OnLogin(core::Tag tag, core::ReplyView reply);
  void LogInLater();

  std::string_view NextPiece();
  void PieceWritten();
  bool Write(std::string_view bytes);
  void OnBytes(std::string_view bytes);
  void OnSecuredBytes(std::string_view bytes);
  void Receive(std::string_view bytes);

  void Watch(core::nanoseconds pause);
  void OnWatch();
  void OnReadyWatch(core::TimePoint now);
  std::string TimeoutReason() const;
  std::string TlsReason() const;
  void FailWrite(const asio::error_code& error);
  void FailBroken(const asio::error_code& error);
  void CloseTls();
  void Shut();

  // PollSet::Member
  void OnReadable() override;
  void OnWritable() override;
  void Flush() override;

  // core::Pipeline::Receiver
  void OnReply(core::Tag tag, core::ReplyView reply) override;
  void OnAnswers(core::Pipeline::Answers& answers) override;
  void OnPush(core::ReplyView reply) override;
  void OnNoReply(core::Tag tag) override;

  const asio::any_io_executor executor_;
  const LinkOptions options_;
  Owner* owner_;  // Null after Detach().

  Phase phase_ = Phase::kDialing;
  Endpoint endpoint_;
  std::optional<core::LoginOptions> login_options_;
  std::optional<LinkLogin> link_login_;  // Only with `LinkOptions::logins`.
  core::Login login_;
  bool logs_in_later_ = false;
  std::shared_ptr<net::Dialer> dialer_;
  const std::shared_ptr<net::PollSet> polls_;
  net::UniqueFd socket_;
  asio::steady_timer timer_;
  core::TimePoint connect_deadline_;
  core::milliseconds command_timeout_{0};
  std::optional<net::TlsSession> tls_;
  core::Pipeline pipeline_;
  std::string secured_;  // Encrypted bytes that are to be written.
  std::string secured_writing_;
  std::string_view unwritten_;  // The rest of a piece that the socket had no room for.
  bool heard_ = false;          // The server has sent something, with TLS: within TLS.
  bool flush_scheduled_ = false;
  bool overdue_ = false;
  std::array<char, 16 * 1024> received_;
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_LINK_H_
