#include "redis/wire/login_source.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <system_error>
#include <utility>

#include "base/backoff.h"
#include "net/clock.h"
#include "net/system.h"
#include "redis/core/sentinel.h"

namespace holdfast::net {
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

}  // namespace

struct LoginSource::Shared : std::enable_shared_from_this<Shared> {
  Shared(CredentialsProvider its_provider, Endpoint its_server)
      : provider(std::move(its_provider)), server(std::move(its_server)) {}

  // Starts a fetch, unless one is under way or must wait. Returns whether one is under way.
  bool Fetch(TimePoint now) {
    if (fetch_began && now < *fetch_began + kFetchAbandoned) return true;
    if (now < not_before) return false;
    fetch_began = now;
    try {
      StartThread("holdfast-login", [self = shared_from_this(), now] {
        const absl::StatusOr<Credentials> result = CallProvider(self->provider, self->server);
        const std::lock_guard lock(self->mutex);
        if (self->fetch_began == now) self->Store(result);
      }).detach();
    } catch (const std::system_error&) {
      Store(absl::UnavailableError("no thread is available for the credentials provider"));
    }
    return fetch_began.has_value();
  }

  void Store(const absl::StatusOr<Credentials>& result) {
    last_began = *std::exchange(fetch_began, std::nullopt);
    last_ended = Now();
    error = result.status();
    fruitless = result.ok() && Take(*result) ? 0 : fruitless + 1;
    not_before = last_ended;
    if (fruitless > 0) {
      not_before +=
          core::ReconnectPause(fruitless, RandomNumber(), kLeastFetchPause, kLongestFetchPause);
    }
    fetched.notify_all();
  }

  // Returns false if the credentials are known to be useless: refused before, or expired.
  bool Take(const Credentials& credentials) {
    Login login = {credentials.username, credentials.password};
    if (latest != login) latest_refused = false;
    latest = std::move(login);
    expires = credentials.expiry.has_value();
    const core::nanoseconds fresh_for =
        expires ? LifetimeUntil(*credentials.expiry) / 2 : kRefreshWithoutExpiry;
    refresh_at = last_ended + fresh_for;
    return !latest_refused && fresh_for >= kLeastFetchPause;
  }

  absl::StatusOr<Login> LatestOrError() const {
    if (latest) return *latest;
    return error;
  }

  const CredentialsProvider provider;
  const Endpoint server;

  std::mutex mutex;  // For all members below.
  std::condition_variable fetched;
  std::optional<TimePoint> fetch_began;   // Set while a fetch is under way.
  TimePoint last_began = core::kLongAgo;  // Of the last fetch that has ended.
  TimePoint last_ended = core::kLongAgo;
  absl::Status error;  // Its error.
  int fruitless = 0;   // Fetches in a row that failed, or brought useless credentials.
  TimePoint not_before = core::kLongAgo;

  std::optional<Login> latest;
  bool latest_refused = false;
  bool expires = false;
  TimePoint refresh_at = core::kLongAgo;
  std::optional<Login> accepted;           // The last login that a server accepted.
  std::optional<TimePoint> refused_since;  // The first refusal after that.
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
  std::unique_lock lock(shared_->mutex);
  shared_->fetched.wait_for(lock, kLastFetchTime, [this] { return !shared_->fetch_began; });
}

LoginSource::Answer LoginSource::ForNewConnection(TimePoint since, TimePoint now) {
  Shared& state = *shared_;
  const std::lock_guard lock(state.mutex);
  const bool fresh =
      now < state.refresh_at && (state.expires || since < state.last_began + kReuseWithoutExpiry);
  if (fresh || state.last_ended >= since || !state.Fetch(now)) return state.LatestOrError();
  if (state.latest && now >= *state.fetch_began + kFetchPatience) return *state.latest;
  return std::nullopt;
}

LoginSource::Answer LoginSource::InsteadOf(const Login& refused, TimePoint since, TimePoint now) {
  Shared& state = *shared_;
  const std::lock_guard lock(state.mutex);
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
  const std::lock_guard lock(state.mutex);
  const TimePoint due = std::max(state.refresh_at, state.not_before);
  if (now >= due) state.Fetch(now);
  const TimePoint next =
      state.fetch_began ? now + kPollWhileFetching : std::min<TimePoint>(due, now + kPollWhileIdle);
  return {state.latest.value_or(Login()), state.latest == state.accepted, next};
}

absl::Status LoginSource::error() const {
  const std::lock_guard lock(shared_->mutex);
  return shared_->error;
}

void LoginSource::OnAccepted(const Login& login) {
  const std::lock_guard lock(shared_->mutex);
  shared_->accepted = login;
  shared_->refused_since.reset();
  if (shared_->latest == login) shared_->latest_refused = false;
}

void LoginSource::OnRefused(const Login& login, TimePoint now) {
  const std::lock_guard lock(shared_->mutex);
  if (!shared_->refused_since) shared_->refused_since = now;
  if (shared_->latest != login) return;
  shared_->latest_refused = true;
  shared_->refresh_at = now;
}

bool LoginSource::IsRotating(TimePoint now) const {
  const std::lock_guard lock(shared_->mutex);
  return shared_->accepted && now < shared_->refused_since.value_or(now) + kRotationTime;
}

}  // namespace holdfast::net
