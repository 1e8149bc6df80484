// Logins whose credentials change (holdfast/credentials.h).
#ifndef HOLDFAST_REDIS_WIRE_LOGIN_H_
#define HOLDFAST_REDIS_WIRE_LOGIN_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/credentials.h"
#include "holdfast/endpoint.h"
#include "holdfast/sentinel.h"
#include "redis/core/auth.h"
#include "redis/core/locator.h"
#include "redis/core/pipeline.h"

namespace holdfast::wire {

// The provider runs on a detached thread, so that no function here blocks. Connections poll for the
// result: a callback could outlive their executor. Thread-safe.
class LoginSource {
 public:
  struct Login {
    std::string username = {};
    std::string password = {};
    friend bool operator==(const Login&, const Login&) = default;
  };
  // nullopt: a fetch is under way, so ask again in a moment.
  using Answer = std::optional<absl::StatusOr<Login>>;

  // Returns null if `provider` is empty.
  static std::shared_ptr<LoginSource> For(const CredentialsProvider& provider,
                                          const Endpoint& server);
  // The same for the data servers of a group, whose own provider comes before the client's.
  static std::shared_ptr<LoginSource> For(const SentinelGroup& group,
                                          const CredentialsProvider& of_client);

  LoginSource(CredentialsProvider provider, Endpoint server);
  ~LoginSource();
  LoginSource(const LoginSource&) = delete;
  LoginSource& operator=(const LoginSource&) = delete;

  // Returns the login for a connection that has waited for it since `since`.
  Answer ForNewConnection(core::TimePoint since, core::TimePoint now);

  // Returns another login to try, after OnRefused() at `since`. If there is none, the result is the
  // provider's error, or else `refused`.
  Answer InsteadOf(const Login& refused, core::TimePoint since, core::TimePoint now);

  // For open connections, which call this again by `next`. Starts a fetch if one is due.
  struct Latest {
    Login login;
    bool accepted = false;  // By a server, on another connection.
    core::TimePoint next;
  };
  Latest Poll(core::TimePoint now);

  // The error of the last fetch.
  absl::Status error() const;

  // Returns `server` with the login that was last accepted, if there is one.
  Endpoint WithAcceptedLogin(Endpoint server) const;

  void OnAccepted(const Login& login);
  void OnRefused(const Login& login, core::TimePoint now);

  // Whether logins have worked until a short while ago. The server and the provider are not updated
  // at the same instant, so such a refusal will probably pass.
  bool IsRotating(core::TimePoint now) const;

 private:
  struct Shared;
  const std::shared_ptr<Shared> shared_;  // Shared with the threads.
};

// The first AUTH has a round trip of its own, so that a refusal can be followed by a second try.
class LinkLogin {
 public:
  enum class State {
    kFetching,  // Call Advance() again by `next()`.
    kSent,      // Flush the pipeline, and pass the reply to OnReply().
    kDone,
    kFailed,
  };

  // `endpoint` and `pipeline` must outlive this object. At kDone, `endpoint` has the login that the
  // handshake must still send, which is usually none.
  LinkLogin(std::shared_ptr<LoginSource> source, Endpoint& endpoint, core::Pipeline& pipeline,
            core::TimePoint now);

  State Advance(core::TimePoint now, core::TimePoint deadline);
  State OnReply(core::ReplyView reply, core::TimePoint now);

  // Called by `next()` after kDone. Sends AUTH if the credentials have changed. Returns false if
  // the connection must be replaced instead, because it has subscriptions.
  bool Renew(core::TimePoint now, core::TimePoint deadline);
  // Returns false if the connection must end, because replies can no longer be matched to commands.
  bool OnRenewed(core::ReplyView reply, core::TimePoint now);

  core::TimePoint next() const { return next_; }
  // The reason for kFailed.
  const core::NodeProblem& problem() const { return problem_; }

 private:
  using Login = LoginSource::Login;

  Endpoint With(const Login& login) const;
  State Finish(const Login& left);
  State Refuse(core::TimePoint now);

  const std::shared_ptr<LoginSource> source_;
  Endpoint& endpoint_;
  const std::string default_user_;
  core::Pipeline& pipeline_;

  core::TimePoint since_;  // When the wait for the source began.
  core::TimePoint next_;
  std::optional<Login> sent_;  // Set until AUTH is answered.
  bool awaits_pong_ = false;   // AUTH is answered, and the PING behind it is not.
  Login active_;               // The login of the connection.
  Login refused_;
  int refusals_ = 0;
  core::TimePoint retry_at_ = core::kLongAgo;  // For `refused_`, on an open connection.
  core::NodeProblem problem_;
};

// How connections reach a server. `logins` is for `LinkOptions::logins`.
struct Route {
  std::shared_ptr<core::Locator> locator;
  std::shared_ptr<LoginSource> logins = {};
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_LOGIN_H_
