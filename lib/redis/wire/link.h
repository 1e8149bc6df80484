// One connection to a server, from the look-up of its name to its end.
#ifndef HOLDFAST_REDIS_WIRE_LINK_H_
#define HOLDFAST_REDIS_WIRE_LINK_H_

#include <array>
#include <asio/any_io_executor.hpp>
#include <asio/error_code.hpp>
#include <asio/steady_timer.hpp>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "holdfast/endpoint.h"
#include "net/dialer.h"
#include "net/poll_set.h"
#include "net/system.h"
#include "net/tls.h"
#include "redis/core/auth.h"
#include "redis/core/locator.h"
#include "redis/core/pipeline.h"
#include "redis/core/resp.h"
#include "redis/wire/login.h"

namespace holdfast::wire {

struct LinkOptions {
  core::milliseconds connect_timeout{5'000};  // Until the link is ready.
  core::milliseconds command_timeout{5'000};
  core::ReplyLimits reply_limits = core::kOwnReplyLimits;  // Once the link is ready.
  bool no_delay = true;                                    // TCP_NODELAY.
  core::milliseconds keep_alive{0};  // Idle time before TCP probes the connection; 0: never.
  std::shared_ptr<const net::TlsContext> tls = {};  // For endpoints with `tls`.
  std::shared_ptr<net::PollSet> polls = {};  // The set of the strand; null: the link makes its own.
  net::AddressChoice addresses = {};
  std::shared_ptr<LoginSource> logins = {};  // Null: the endpoint has the login.
  net::Shortcut shortcut = {};               // Only for in-memory nodes.
  // How long the owner may handle pushes before other handlers get a turn. Without it, the owner
  // gets all pushes of a read together, which the notifications of locks rely on.
  std::optional<core::milliseconds> push_time_slice = {};
};

// A link on a socket: connects, sets up TLS if the endpoint asks for it, and logs in. Lives on one
// strand, `executor`, as does its owner. That is not asserted, because the executor may be of any
// type.
class Link final : public core::LinkBase,
                   public std::enable_shared_from_this<Link>,
                   private net::PollSet::Member,
                   private core::Pipeline::Receiver {
 public:
  Link(const asio::any_io_executor& executor, LinkOptions options, Owner& owner);

  void Start(const Endpoint& endpoint, std::optional<core::LoginOptions> login) override;
  void SetReady(core::milliseconds command_timeout) override;
  void ScheduleFlush() override;
  void SetAwaited(bool awaited) override;

  // Whether the peer has closed the connection, although that has not been read yet.
  bool IsClosedByPeer() const;
  // Whether the link reads nothing for a moment: see `LinkOptions::push_time_slice`.
  bool are_pushes_paused() const { return are_pushes_paused_; }
  void Fail(core::NodeProblem problem) override;
  void Detach() override;
  const net::Dialed& dialed() const { return dialer_->dialed(); }
  std::string address() const override { return dialed().address; }
  bool has_more_addresses() const override { return dialed().has_more; }
  std::vector<std::string> all_addresses() const override { return dialed().all_addresses; }

  // As Detach(), but the server sees the connection open while the caller keeps the socket. The
  // link must be ready.
  net::UniqueFd DetachSocket();

 private:
  // A link goes through its phases in this order, and skips those that it does not need.
  enum class Phase {
    kDialing,         // Resolves the name, and connects.
    kSecuring,        // Sets up TLS.
    kAuthenticating,  // Fetches a password from `LinkOptions::logins`, and sends it.
    kHandshaking,     // The link's login, or the owner's handshake.
    kReady,
    kEnded,
  };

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
  bool AllowSleeping();
  void OnBytes(std::string_view bytes);
  void OnEncryptedBytes(std::string_view bytes);
  void FailIfTlsHasEnded();
  void Receive(std::string_view bytes);
  void DeliverReplies(std::string_view bytes);
  void WatchLargeBuffers();
  void FreeIdleBuffers();

  void SetTimer(core::nanoseconds pause);
  void OnTimer();
  void OnTimerWhileReady(core::TimePoint now);
  core::NodeProblem TimeoutProblem() const;
  // Returns the error of the TLS session. `context` is the beginning of its reason.
  core::NodeProblem TlsProblem(Vote vote, const std::string& context = "") const;
  void FailWrite(const asio::error_code& error);
  void FailBroken(const asio::error_code& error);
  void CloseTls();
  void Close();

  // PollSet::Member
  bool Read(bool sleeps) override;
  void OnWritable() override;
  void Flush() override;
  core::TimePoint OldestRequest() const override;
  core::nanoseconds ShortestRoundTrip() const override { return shortest_round_trip_; }

  // core::Pipeline::Receiver
  void OnReply(core::Tag tag, core::ReplyView reply) override;
  void OnAnswers(core::Pipeline::Answers& answers) override;
  void OnPush(core::ReplyView reply) override;
  bool ShouldPausePushes() override;
  void OnNoReply(core::Tag tag) override;

  const asio::any_io_executor executor_;
  const LinkOptions options_;
  Owner* owner_;  // Null after Detach().

  Phase phase_ = Phase::kDialing;
  std::optional<core::LoginOptions> login_options_;
  std::optional<LinkLogin> link_login_;  // Only with `LinkOptions::logins`.
  core::Login login_;
  bool logs_in_later_ = false;  // The server is loading or busy, so the timer repeats the login.
  std::shared_ptr<net::Dialer> dialer_;
  const std::shared_ptr<net::PollSet> polls_;
  net::UniqueFd socket_;
  asio::steady_timer timer_;
  asio::steady_timer buffer_timer_;
  asio::steady_timer push_timer_;
  std::optional<net::TlsSession> tls_;
  std::string encrypted_;          // Encrypted bytes that are to be written.
  std::string encrypted_writing_;  // Those of the write that is under way.
  std::string_view unwritten_;     // The rest of a piece that the socket had no room for.
  bool has_received_ = false;      // The server has sent something, with TLS: within TLS.
  bool flush_scheduled_ = false;
  bool allows_sleeping_ = false;  // A read without MSG_DONTWAIT sleeps for a short time.
  core::nanoseconds shortest_round_trip_ = core::nanoseconds::max();
  bool overdue_ = false;  // A reply was overdue when the timer last fired.
  bool is_buffer_timer_set_ = false;
  core::TimePoint delivery_began_at_;
  bool are_pushes_paused_ = false;  // The pipeline may have pushes that are not delivered yet.
  std::array<char, 16 * 1024> received_;
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_LINK_H_
