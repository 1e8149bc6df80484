#include "redis/wire/login.h"

#include <algorithm>
#include <chrono>
#include <system_error>
#include <utility>

#include "base/backoff.h"
#include "base/text.h"
#include "holdfast/detail/checked_mutex.h"
#include "net/clock.h"
#include "net/system.h"
#include "redis/core/sentinel.h"

namespace holdfast::wire {
namespace {

using core::TimePoint;

// holdfast/credentials.h documents these times.
constexpr core::milliseconds kFetchPatience{100};
constexpr core::milliseconds kReuseWithoutExpiry{1'000};
constexpr core::milliseconds kRefreshWithoutExpiry{10'000};
constexpr core::milliseconds kLeastFetchPause{50};
constexpr core::milliseconds kLongestFetchPause{5'000};
constexpr core::milliseconds kFetchAbandoned{60'000};
constexpr core::milliseconds kRotationTime{10'000};

constexpr std::chrono::hours kLongestLifetime{48};
constexpr core::milliseconds kPollWhileFetching{50};
constexpr core::milliseconds kPollWhileIdle{1'000};
// A provider that still runs when the process exits may use destroyed static objects.
constexpr core::milliseconds kLastFetchTime{100};

absl::StatusOr<Credentials> CallProvider(const CredentialsProvider& provider,
                                         const Endpoint& server) {
  try {
    return provider(server);
  } catch (...) {
    // The exception's text is not meant for messages, and may contain a secret.
    return absl::InternalError("the credentials provider threw an exception");
  }
}

core::nanoseconds LifetimeUntil(std::chrono::system_clock::time_point expiry) {
  const auto now = std::chrono::system_clock::now();
  return std::clamp(expiry, now, now + kLongestLifetime) - now;
}

// A file is read in microseconds, and a command may take seconds.
constexpr core::nanoseconds kFirstLoginPoll = std::chrono::microseconds(250);
constexpr core::milliseconds kLongestLoginPoll{20};

constexpr core::milliseconds kLeastRenewalPause{250};
constexpr core::milliseconds kLongestRenewalPause{30'000};
constexpr core::milliseconds kAcceptancePoll{100};
constexpr std::size_t kMaxProviderErrorBytes = 400;

bool HasLogin(const Endpoint& endpoint) {
  return !endpoint.username.empty() || !endpoint.password.empty();
}

// Whether a server may answer PING, or a proxy AUTH, with this error.
bool MayAnswerPing(std::string_view error) {
  constexpr std::string_view kWords[] = {
      "NOPERM", "NOAUTH", "LOADING", "BUSY", "MISCONF", "MASTERDOWN", "ERR unknown command"};
  return std::ranges::any_of(kWords,
                             [&](std::string_view word) { return error.starts_with(word); });
}

}  // namespace

struct LoginSource::Shared : std::enable_shared_from_this<Shared> {
  Shared(CredentialsProvider its_provider, Endpoint its_server)
      : provider(std::move(its_provider)), server(std::move(its_server)) {}

  // Starts a fetch, unless one is under way or must wait. Returns whether one is under way.
  bool Fetch(TimePoint now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    if (fetch_began && now < *fetch_began + kFetchAbandoned) return true;
    if (now < not_before) return false;
    fetch_began = now;
    try {
      net::StartThread("holdfast-login", [self = shared_from_this(), now] {
        const absl::StatusOr<Credentials> result = CallProvider(self->provider, self->server);
        const detail::MutexLock lock(self->mutex);
        if (self->fetch_began == now) self->Store(result);
      }).detach();
    } catch (const std::system_error&) {
      Store(absl::UnavailableError("no thread is available for the credentials provider"));
    }
    return fetch_began.has_value();
  }

  void Store(const absl::StatusOr<Credentials>& result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    last_began = *std::exchange(fetch_began, std::nullopt);
    last_ended = net::Now();
    error = result.status();
    fruitless = result.ok() && Take(*result) ? 0 : fruitless + 1;
    not_before = last_ended;
    if (fruitless > 0) {
      not_before += core::ReconnectPause(fruitless, net::RandomNumber(), kLeastFetchPause,
                                         kLongestFetchPause);
    }
    fetched.NotifyAll();
  }

  // Returns false if the credentials are known to be useless: refused before, or expired.
  bool Take(const Credentials& credentials) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    Login login = {credentials.username, credentials.password};
    if (latest != login) latest_refused = false;
    latest = std::move(login);
    expires = credentials.expiry.has_value();
    const core::nanoseconds fresh_for =
        expires ? LifetimeUntil(*credentials.expiry) / 2 : kRefreshWithoutExpiry;
    refresh_at = last_ended + fresh_for;
    return !latest_refused && fresh_for >= kLeastFetchPause;
  }

  absl::StatusOr<Login> LatestOrError() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    if (latest) return *latest;
    return error;
  }

  const CredentialsProvider provider;
  const Endpoint server;

  detail::CheckedMutex mutex;
  detail::Condition fetched;
  std::optional<TimePoint> fetch_began ABSL_GUARDED_BY(mutex);  // Set while a fetch is under way.
  // Of the last fetch that has ended.
  TimePoint last_began ABSL_GUARDED_BY(mutex) = core::kLongAgo;
  TimePoint last_ended ABSL_GUARDED_BY(mutex) = core::kLongAgo;
  absl::Status error ABSL_GUARDED_BY(mutex);  // Its error.
  // Fetches in a row that failed, or brought useless credentials.
  int fruitless ABSL_GUARDED_BY(mutex) = 0;
  TimePoint not_before ABSL_GUARDED_BY(mutex) = core::kLongAgo;

  std::optional<Login> latest ABSL_GUARDED_BY(mutex);
  bool latest_refused ABSL_GUARDED_BY(mutex) = false;
  bool expires ABSL_GUARDED_BY(mutex) = false;
  TimePoint refresh_at ABSL_GUARDED_BY(mutex) = core::kLongAgo;
  std::optional<Login> accepted ABSL_GUARDED_BY(mutex);  // The last login that a server accepted.
  std::optional<TimePoint> refused_since ABSL_GUARDED_BY(mutex);  // The first refusal after that.
};

std::shared_ptr<LoginSource> LoginSource::For(const CredentialsProvider& provider,
                                              const Endpoint& server) {
  return provider ? std::make_shared<LoginSource>(provider, server) : nullptr;
}

std::shared_ptr<LoginSource> LoginSource::For(const SentinelGroup& group,
                                              const CredentialsProvider& of_client) {
  return For(group.credentials ? group.credentials : of_client, core::DataEndpointOf(group));
}

LoginSource::LoginSource(CredentialsProvider provider, Endpoint server)
    : shared_(std::make_shared<Shared>(std::move(provider), std::move(server))) {}

LoginSource::~LoginSource() {
  const auto deadline = std::chrono::steady_clock::now() + kLastFetchTime;
  Shared& state = *shared_;
  const detail::MutexLock lock(state.mutex);
  while (state.fetch_began && state.fetched.WaitUntil(state.mutex, deadline)) {
  }
}

LoginSource::Answer LoginSource::ForNewConnection(TimePoint since, TimePoint now) {
  Shared& state = *shared_;
  const detail::MutexLock lock(state.mutex);
  const bool fresh =
      now < state.refresh_at && (state.expires || since < state.last_began + kReuseWithoutExpiry);
  if (fresh || state.last_ended >= since || !state.Fetch(now)) return state.LatestOrError();
  if (state.latest && now >= *state.fetch_began + kFetchPatience) return *state.latest;
  return std::nullopt;
}

LoginSource::Answer LoginSource::InsteadOf(const Login& refused, TimePoint since, TimePoint now) {
  Shared& state = *shared_;
  const detail::MutexLock lock(state.mutex);
  if (state.latest != refused) return state.LatestOrError();
  const bool fetching = state.last_began < since && state.Fetch(now);
  // The provider may have the new password before the server does.
  const bool has_older = state.accepted && state.accepted != refused;
  if (has_older && (!fetching || now >= since + kFetchPatience)) return *state.accepted;
  if (fetching) return std::nullopt;
  if (!state.error.ok()) return state.error;
  return refused;
}

LoginSource::Latest LoginSource::Poll(TimePoint now) {
  Shared& state = *shared_;
  const detail::MutexLock lock(state.mutex);
  const TimePoint due = std::max(state.refresh_at, state.not_before);
  if (now >= due) state.Fetch(now);
  const TimePoint next =
      state.fetch_began ? now + kPollWhileFetching : std::min<TimePoint>(due, now + kPollWhileIdle);
  return {state.latest.value_or(Login()), state.latest == state.accepted, next};
}

absl::Status LoginSource::error() const {
  const detail::MutexLock lock(shared_->mutex);
  return shared_->error;
}

Endpoint LoginSource::WithAcceptedLogin(Endpoint server) const {
  const detail::MutexLock lock(shared_->mutex);
  if (!shared_->accepted) return server;
  if (!shared_->accepted->username.empty()) server.username = shared_->accepted->username;
  server.password = shared_->accepted->password;
  return server;
}

void LoginSource::OnAccepted(const Login& login) {
  const detail::MutexLock lock(shared_->mutex);
  shared_->accepted = login;
  shared_->refused_since.reset();
  if (shared_->latest == login) shared_->latest_refused = false;
}

void LoginSource::OnRefused(const Login& login, TimePoint now) {
  const detail::MutexLock lock(shared_->mutex);
  if (!shared_->refused_since) shared_->refused_since = now;
  if (shared_->latest != login) return;
  shared_->latest_refused = true;
  shared_->refresh_at = now;
}

bool LoginSource::IsRotating(TimePoint now) const {
  const detail::MutexLock lock(shared_->mutex);
  return shared_->accepted && now < shared_->refused_since.value_or(now) + kRotationTime;
}

LinkLogin::LinkLogin(std::shared_ptr<LoginSource> source, Endpoint& endpoint,
                     core::Pipeline& pipeline, core::TimePoint now)
    : source_(std::move(source)),
      endpoint_(endpoint),
      default_user_(endpoint.username),
      pipeline_(pipeline),
      since_(now),
      next_(now) {}

Endpoint LinkLogin::With(const Login& login) const {
  Endpoint endpoint = endpoint_;
  endpoint.username = login.username.empty() ? default_user_ : login.username;
  endpoint.password = login.password;
  return endpoint;
}

LinkLogin::State LinkLogin::Advance(core::TimePoint now, core::TimePoint deadline) {
  if (sent_) return State::kSent;
  const bool again = refusals_ > 0;
  const LoginSource::Answer answer =
      again ? source_->InsteadOf(refused_, since_, now) : source_->ForNewConnection(since_, now);
  if (!answer) {
    next_ = now + std::clamp<core::nanoseconds>(now - since_, kFirstLoginPoll, kLongestLoginPoll);
    return State::kFetching;
  }
  if (!answer->ok()) {
    const absl::Status& error = answer->status();
    const bool passes = absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error);
    problem_ = {passes ? Vote::kDown : Vote::kDenied,
                (again ? problem_.reason + ", and no new password is available: "
                       : "no password is available: ") +
                    core::Printable(core::ToStd(error.message()), kMaxProviderErrorBytes),
                again ? problem_.cause : NodeCause::kOther};
    return Refuse(now);
  }
  if (again && **answer == refused_) return Refuse(now);
  const Endpoint endpoint = With(**answer);
  if (!HasLogin(endpoint)) return Finish({});
  sent_ = **answer;
  core::PushAuth(pipeline_, core::kLinkTag, endpoint, deadline);
  return State::kSent;
}

LinkLogin::State LinkLogin::OnReply(core::ReplyView reply, core::TimePoint now) {
  const Login login = *std::exchange(sent_, std::nullopt);
  active_ = login;
  if (!reply.is_error()) {
    source_->OnAccepted(login);
    return Finish({});
  }
  problem_ = core::AuthProblemOf(reply.text(), core::HasOnlyUser(With(login)));
  if (problem_.vote == Vote::kDown) return State::kFailed;
  // The handshake finds out more about a server that expects no password.
  if (problem_.vote != Vote::kDenied) return Finish({With(login).username, login.password});
  source_->OnRefused(login, now);
  refused_ = login;
  retry_at_ = now + kLeastRenewalPause;
  since_ = next_ = now;
  return ++refusals_ > 1 ? Refuse(now) : State::kFetching;
}

LinkLogin::State LinkLogin::Finish(const Login& left) {
  endpoint_.username = left.username;
  endpoint_.password = left.password;
  return State::kDone;
}

// Callers stop waiting for a node that denies them, which would be wrong during a rotation.
LinkLogin::State LinkLogin::Refuse(core::TimePoint now) {
  if (source_->IsRotating(now)) problem_.vote = Vote::kDown;
  return State::kFailed;
}

bool LinkLogin::Renew(core::TimePoint now, core::TimePoint deadline) {
  const LoginSource::Latest latest = source_->Poll(now);
  next_ = latest.next;
  if (sent_ || awaits_pong_ || latest.login == active_ || !HasLogin(With(latest.login))) {
    return true;
  }
  if (pipeline_.expects_pushes()) {
    // Do not give up a connection that works for a login that may not.
    next_ = std::min<core::TimePoint>(next_, now + kAcceptancePoll);
    return !latest.accepted;
  }
  if (latest.login == refused_ && now < retry_at_) return true;
  sent_ = latest.login;
  core::PushAuth(pipeline_, core::kLinkTag, With(latest.login), deadline);
  // Redis 8.8 does not answer a refused AUTH while earlier replies are still unsent.
  // Without this PING, each later reply would then be taken for that of the command before it.
  pipeline_.Command(core::kLinkTag, {{"PING"}}, deadline);
  return true;
}

// After a refusal the server keeps the connection logged in as before.
bool LinkLogin::OnRenewed(core::ReplyView reply, core::TimePoint now) {
  if (std::exchange(awaits_pong_, false)) {
    return reply.text() == "PONG" || MayAnswerPing(reply.text());
  }
  if (reply.is_error() && MayAnswerPing(reply.text())) return false;
  awaits_pong_ = reply.text() != "PONG";
  if (!awaits_pong_) pipeline_.SkipCommand();
  Login login = *std::exchange(sent_, std::nullopt);
  if (awaits_pong_ && !reply.is_error()) {
    source_->OnAccepted(login);
    active_ = std::move(login);
    return true;
  }
  source_->OnRefused(login, now);
  refusals_ = login == refused_ ? refusals_ + 1 : 1;
  refused_ = std::move(login);
  retry_at_ = now + core::ReconnectPause(refusals_, net::RandomNumber(), kLeastRenewalPause,
                                         kLongestRenewalPause);
  return true;
}

}  // namespace holdfast::wire
