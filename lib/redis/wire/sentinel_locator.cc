#include "redis/wire/sentinel_locator.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "base/text.h"
#include "net/async.h"
#include "redis/core/errors.h"
#include "redis/wire/session.h"

namespace holdfast::wire {
namespace {

// A Sentinel has no vote while the client is not connected to it, so the pauses are short.
constexpr core::milliseconds kLeastSentinelPause{50};
constexpr core::milliseconds kLongestSentinelPause{1'000};
constexpr std::size_t kMaxSentinelRequests = 10'000;

CommandBatch AskForGroup(std::string_view name, bool counts, core::TimePoint deadline) {
  CommandBatch unit = {.deadline = deadline};
  unit.Add({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name});
  if (counts) {
    unit.Add({"SENTINEL", "MASTER", name});
    unit.Add({"SENTINEL", "MYID"});
  }
  return unit;
}

// The reply to MASTER has an address too, but during a fail-over it gets the new one later.
absl::StatusOr<core::GroupView> ReadGroupView(const Replies& replies) {
  const Reply& address = replies.front();
  if (address.is_nil()) return absl::NotFoundError("it watches no group of this name");
  if (address.is_error() && address.text().starts_with("ERR unknown command")) {
    return absl::FailedPreconditionError(
        "it is not a Sentinel: check the port, which is usually 26379");
  }
  // MYID may fail: it needs Redis 6.2, and an ACL permission that is optional.
  for (std::size_t i = 0; i < std::min<std::size_t>(replies.size(), 2); ++i) {
    if (replies[i].is_error()) return replies[i].status();
  }
  const absl::Status invalid = absl::InternalError("its answer to SENTINEL is not understood");
  if (address.size() != 2) return invalid;
  const auto host = core::CleanHost(address[0].text());
  const auto port = core::CleanPort(core::ParseNumber<std::int64_t>(address[1].text()).value_or(0));
  if (!host || !port) return invalid;
  core::GroupView view = {.master = {*host, *port}};
  if (replies.size() == 1) return view;
  const Reply count = replies[1].Find("num-other-sentinels").value_or(Reply());
  const std::optional<std::uint16_t> others = core::ParseNumber<std::uint16_t>(count.text());
  if (!others) return invalid;
  view.sentinels += *others;
  if (!replies[2].is_error()) view.sentinel_id = replies[2].text();
  return view;
}

absl::StatusOr<core::GroupView> GroupViewOf(const std::string& sentinel,
                                            const absl::StatusOr<Replies>& replies) {
  if (!replies.ok()) return detail::WithoutDelivery(replies.status());
  absl::StatusOr<core::GroupView> view = ReadGroupView(*replies);
  if (!view.ok()) return detail::WithContext(sentinel, view.status());
  return view;
}

// The commands only read, so they are sent once more if an idle connection breaks under them.
void SendWithOneRepeat(const std::shared_ptr<Session>& session, CommandBatch batch) {
  CommandBatch first = {.commands = batch.commands, .deadline = batch.deadline};
  first.done = [weak = std::weak_ptr(session),
                again = std::move(batch)](absl::StatusOr<Replies> replies) mutable {
    const auto alive = weak.lock();
    const bool broke =
        absl::IsUnavailable(replies.status()) && MayHaveBeenExecuted(replies.status());
    if (alive && broke) return alive->Send(std::move(again));
    again.done(std::move(replies));
  };
  session->Send(std::move(first));
}

class SentinelLocator final : public core::MasterLocator {
 public:
  SentinelLocator(const asio::any_io_executor& executor, SentinelSetup setup,
                  SessionOptions options)
      : MasterLocator(setup.data, setup.node_address, setup.sentinels.size(),
                      std::make_unique<net::StrandAlarm>(executor)),
        executor_(executor),
        endpoints_(std::move(setup.sentinels)),
        options_(std::move(options)) {}

  void Stop() override {
    MasterLocator::Stop();
    for (const auto& session : std::exchange(sessions_, {})) session->Disconnect();
  }

 private:
  void AskSentinel(std::size_t index, bool counts, core::TimePoint deadline,
                   Answered done) override {
    if (sessions_.empty()) Connect();
    CommandBatch batch = AskForGroup(name(), counts, deadline);
    batch.done = [sentinel = endpoints_[index].name(),
                  done = std::move(done)](const absl::StatusOr<Replies>& replies) mutable {
      done(GroupViewOf(sentinel, replies));
    };
    SendWithOneRepeat(sessions_[index], std::move(batch));
  }

  void Connect() {
    for (const Endpoint& sentinel : endpoints_) {
      sessions_.push_back(std::make_shared<Session>(executor_, options_,
                                                    std::make_shared<core::FixedLocator>(sentinel),
                                                    [](const ConnectionEvent&) {}));
      sessions_.back()->Start();
    }
  }

  const asio::any_io_executor executor_;
  const std::vector<Endpoint> endpoints_;
  const SessionOptions options_;
  std::vector<std::shared_ptr<Session>> sessions_;  // Empty, or one for each Sentinel.
};

}  // namespace

absl::StatusOr<SentinelSetup> SentinelSetup::Of(const SentinelGroup& group, const TlsOptions& tls) {
  ASSIGN_OR_RETURN(auto sentinels, core::CheckSentinelGroup(group));
  const bool uses_tls = std::ranges::any_of(sentinels, &Endpoint::tls);
  auto context = net::TlsContext::CreateIfNeeded(uses_tls, group.sentinel_tls.value_or(tls));
  if (!context.ok()) return detail::WithContext("Sentinel group " + group.name, context.status());
  return SentinelSetup{
      .data = core::DataEndpointOf(group),
      .node_address = group.node_address,
      .sentinels = sentinels,
      .sentinel_tls = *std::move(context),
      .sentinel_logins = LoginSource::For(group.sentinel_credentials, sentinels.front())};
}

std::shared_ptr<core::Locator> MakeSentinelLocator(const asio::any_io_executor& executor,
                                                   SentinelSetup setup, const LinkOptions& link,
                                                   const std::string& client_name) {
  SessionOptions options = {
      .link = link,
      .login = {.client_name = client_name, .sentinel = true},
      .reconnect = ReconnectWithBackoff(kLeastSentinelPause, kLongestSentinelPause),
      .keep_queued = false,
      .awaits_reconnect = true,
      .max_queued = kMaxSentinelRequests};
  options.link.tls = setup.sentinel_tls;
  options.link.logins = setup.sentinel_logins;
  options.link.reply_limits = core::kOwnReplyLimits;
  return std::make_shared<SentinelLocator>(executor, std::move(setup), std::move(options));
}

}  // namespace holdfast::wire
