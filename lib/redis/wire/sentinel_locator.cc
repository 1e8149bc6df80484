#include "redis/wire/sentinel_locator.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "redis/core/errors.h"
#include "redis/core/resp.h"

namespace holdfast::wire {
namespace {

// A master that is cut off, or was replaced on purpose, may not notice for a long time.
constexpr core::milliseconds kRecheckInterval{2'000};

// A Sentinel has no vote while the client is not connected to it, so the pauses are short.
constexpr core::milliseconds kLeastSentinelPause{50};
constexpr core::milliseconds kLongestSentinelPause{1'000};
constexpr std::size_t kMaxSentinelRequests = 10'000;

struct MasterRequest {
  core::MasterVote vote;
  Locator::Located done;  // Empty once it was called.
};

CommandBatch AskForGroup(std::string_view name, bool counts, core::TimePoint deadline) {
  constexpr std::string_view kSubcommands[] = {"GET-MASTER-ADDR-BY-NAME", "MASTER", "REPLICAS"};
  CommandBatch unit = {.commands = counts ? std::size(kSubcommands) : 1, .deadline = deadline};
  for (std::size_t i = 0; i < unit.commands; ++i) {
    const std::string_view words[] = {"SENTINEL", kSubcommands[i], name};
    core::AppendCommand(unit.bytes, words);
  }
  return unit;
}

std::optional<int> GroupField(const Reply& details, std::string_view name) {
  const auto number = core::ParseNumber<std::uint32_t>(details.Find(name).value_or(Reply()).text());
  if (!number) return std::nullopt;
  return static_cast<int>(std::min<std::uint32_t>(*number, 1'000'000'000));
}

// The reply to MASTER has an address too, but during a fail-over it gets the new one later.
absl::StatusOr<core::GroupView> ReadGroupView(const Replies& replies) {
  const Reply& address = replies.front();
  if (address.is_nil()) return absl::NotFoundError("it watches no group of this name");
  if (address.is_error() && address.text().starts_with("ERR unknown command")) {
    return absl::FailedPreconditionError(
        "it is not a Sentinel: check the port, which is usually 26379");
  }
  for (const Reply& reply : replies) {
    if (reply.is_error()) return reply.status();
  }
  const absl::Status invalid = absl::InternalError("its answer to SENTINEL is not understood");
  if (address.size() != 2) return invalid;
  const auto host = core::CleanHost(address[0].text());
  const auto port = core::CleanPort(core::ParseNumber<std::int64_t>(address[1].text()).value_or(0));
  if (!host || !port) return invalid;
  core::GroupView view = {.master = {*host, *port}};
  if (replies.size() == 1) return view;
  const std::optional<int> others = GroupField(replies[1], "num-other-sentinels");
  if (!others || !replies[2].is_array()) return invalid;
  view.sentinels += *others;
  // A Sentinel takes a backup by `redis-cli --rdb` for a replica with port 0, and never forgets it.
  for (const Reply& replica : replies[2]) view.servers += GroupField(replica, "port") == 0 ? 0 : 1;
  return view;
}

absl::StatusOr<core::GroupView> GroupViewOf(const Endpoint& sentinel,
                                            const absl::StatusOr<Replies>& replies) {
  if (!replies.ok()) {
    // Whether the command was sent does not matter here.
    const absl::string_view why = replies.status().message();
    return absl::Status(replies.status().code(), why.substr(0, why.rfind("; the command ")));
  }
  absl::StatusOr<core::GroupView> view = ReadGroupView(*replies);
  if (!view.ok()) return detail::WithContext(sentinel.name(), view.status());
  return view;
}

}  // namespace

absl::StatusOr<SentinelSetup> SentinelSetup::Of(const SentinelGroup& group, const TlsOptions& tls) {
  auto sentinels = core::CheckSentinelGroup(group);
  if (!sentinels.ok()) return sentinels.status();
  const bool uses_tls = std::ranges::any_of(*sentinels, &Endpoint::tls);
  auto context = net::TlsContext::CreateIfNeeded(
      uses_tls, group.sentinel_tls.value_or(uses_tls ? tls : TlsOptions()));
  if (!context.ok()) return detail::WithContext("Sentinel group " + group.name, context.status());
  return SentinelSetup{
      .data = core::DataEndpointOf(group),
      .node_address = group.node_address,
      .sentinels = *sentinels,
      .sentinel_tls = *std::move(context),
      .sentinel_logins = LoginSource::For(group.sentinel_credentials, sentinels->front())};
}

SentinelLocator::SentinelLocator(const asio::any_io_executor& executor, SentinelSetup setup,
                                 const LinkOptions& link, const std::string& client_name)
    : executor_(executor),
      setup_(std::move(setup)),
      options_{.link = link,
               .login = {.client_name = client_name},
               .reconnect = ReconnectWithBackoff(kLeastSentinelPause, kLongestSentinelPause),
               .keep_queued = false,
               .max_queued = kMaxSentinelRequests},
      timer_(executor) {
  options_.link.tls = setup_.sentinel_tls;
  options_.link.logins = setup_.sentinel_logins;
  options_.link.reply_limits = {};
}

std::string SentinelLocator::pending() const {
  return "still connecting: too few Sentinels have answered; check their addresses, and whether "
         "they use TLS (rediss://)";
}

void SentinelLocator::Connect() {
  for (const Endpoint& sentinel : setup_.sentinels) {
    sessions_.push_back(std::make_shared<Session>(executor_, options_,
                                                  std::make_shared<FixedLocator>(sentinel),
                                                  [](const ConnectionEvent&) {}));
    sessions_.back()->Start();
  }
}

void SentinelLocator::Locate(core::TimePoint deadline, Located done) {
  Ask(/*counts=*/true, deadline, std::move(done));
}

// Each call sends its own request, because the caller relies on an answer that is newer than the
// call (F6).
void SentinelLocator::Ask(bool counts, core::TimePoint deadline, Located done) {
  if (sessions_.empty()) Connect();
  const auto request = std::make_shared<MasterRequest>(
      MasterRequest{core::MasterVote(name(), sessions_.size()), std::move(done)});
  for (std::size_t i = 0; i < sessions_.size(); ++i) {
    CommandBatch unit = AskForGroup(name(), counts, deadline);
    unit.waiter.done = [weak = weak_from_this(), request, counts,
                        i](const absl::StatusOr<Replies>& replies) {
      const auto self = weak.lock();
      if (!self || !request->done) return;
      request->vote.Add(GroupViewOf(self->setup_.sentinels[i], replies));
      const auto result = request->vote.Result();
      if (!result) return;
      if (counts && result->ok()) self->view_ = **result;
      std::exchange(request->done, nullptr)(self->Accept(*result));
    };
    sessions_[i]->Send(std::move(unit));
  }
}

absl::StatusOr<Endpoint> SentinelLocator::Accept(const absl::StatusOr<core::GroupView>& result) {
  if (!result.ok()) {
    // The options were right before, so the Sentinels are probably being set up again.
    return view_ ? absl::UnavailableError(result.status().message()) : result.status();
  }
  // The user's map gets no password, and cannot turn TLS off.
  Endpoint address = {.host = result->master.host, .port = result->master.port};
  address.tls = setup_.data.tls;
  if (setup_.node_address) address = setup_.node_address(address);
  Endpoint master = setup_.data;
  master.host = address.host;
  master.port = address.port;
  master.unix_socket = address.unix_socket;
  LeaveFor(master);
  return master;
}

void SentinelLocator::LeaveFor(const Endpoint& master) {
  // A copy, because the owner of a link that ends may connect again at once.
  for (const std::weak_ptr<Link>& weak : std::vector(links_)) {
    const std::shared_ptr<Link> link = weak.lock();
    if (link == nullptr || link->endpoint().name() == master.name()) continue;
    link->Fail({Vote::kDown, "fail-over: the Sentinels name " + master.name() + " as the master"});
  }
}

void SentinelLocator::Track(const std::shared_ptr<Link>& link) {
  std::erase_if(links_, [](const std::weak_ptr<Link>& other) { return other.expired(); });
  if (links_.empty()) RecheckLater();
  links_.push_back(link);
}

// Without a majority of Sentinels, the connections stay where they are.
void SentinelLocator::Recheck() {
  if (sessions_.empty() || std::exchange(rechecking_, true)) return;
  Ask(/*counts=*/false, net::Now() + kRecheckInterval, [this](const absl::StatusOr<Endpoint>&) {
    rechecking_ = false;
    if (!sessions_.empty()) RecheckLater();
  });
}

void SentinelLocator::RecheckLater() {
  timer_.expires_after(kRecheckInterval);
  timer_.async_wait([weak = weak_from_this()](asio::error_code error) {
    if (const auto self = weak.lock(); self && !error) self->Recheck();
  });
}

void SentinelLocator::Stop() {
  timer_.cancel();
  links_.clear();
  for (const auto& session : std::exchange(sessions_, {})) session->Disconnect();
}

}  // namespace holdfast::wire
