#include "lock/group.h"

#include <optional>
#include <utility>

#include "lock/core/scripts/scripts.h"
#include "net/async.h"

namespace holdfast::detail {

std::shared_ptr<core::NodeConnection> MakeConnection(const asio::any_io_executor& strand, int node,
                                                     std::shared_ptr<core::Locator> locator,
                                                     std::string_view tag,
                                                     ConnectionOptions options,
                                                     core::NodeConnection::Listener& listener) {
  auto make_link = [strand, link = options.link](wire::Link::Owner& owner,
                                                 std::vector<std::string> tried) mutable {
    link.addresses.last = std::move(tried);
    return std::make_shared<wire::Link>(strand, link, owner);
  };
  core::NodeConnection::Io io = {std::move(locator), options.link.connect_timeout,
                                 std::make_unique<net::StrandAlarm>(strand), std::move(make_link)};
  return std::make_shared<core::NodeConnection>(node, tag, std::move(options.policy), std::move(io),
                                                listener);
}

LockGroup::LockGroup(Owner& owner, net::PollSet& polls, core::EngineOptions options,
                     std::vector<wire::Route> routes, const ConnectionOptions& connection,
                     const asio::any_io_executor& strand)
    : owner_(owner),
      polls_(polls),
      options_(std::move(options)),
      strand_(strand),
      connection_options_(connection),
      routes_(std::move(routes)) {
  engine_.emplace(options_, *this, randomness_, wall_clock_, net::Now());
  for (int node = 0; node < engine_->node_count(); ++node) {
    ConnectionOptions of_node = connection;
    of_node.link.logins = routes_[node].logins;
    connections_.push_back(MakeConnection(strand, node, routes_[node].locator, TagOf(node),
                                          std::move(of_node), *this));
  }
}

void LockGroup::Start() {
  for (const auto& connection : connections_) connection->Start();
}

void LockGroup::Hurry(core::TimePoint until) {
  for (const auto& connection : connections_) connection->ShortenBackoff(until);
}

void LockGroup::Reconnect() {
  for (const auto& connection : connections_) connection->EndBackoff();
}

void LockGroup::Close() {
  if (notifications_ != nullptr) notifications_->Close();
  for (const auto& connection : connections_) {
    connection->Close({Vote::kDown, "the client was closed"});
  }
  closed_ = true;
  Enter([](core::Engine& engine, core::TimePoint now) { engine.Stop(now); });
}

// The new engine answers later calls: none of its nodes may vote, and waiting cannot mend that.
void LockGroup::Abandon() {
  if (std::exchange(abandoned_, true)) return;
  if (notifications_ != nullptr) notifications_->Close();
  engine_->Abandon();
  engine_.emplace(options_, *this, randomness_, wall_clock_, net::Now());
  asks_ = awaits_one_ = false;
  for (const auto& connection : connections_) {
    connection->Close({Vote::kRefused, "the client was closed by an exception"});
  }
}

void LockGroup::Ask() {
  Enter([](core::Engine& engine, core::TimePoint now) { engine.SendPending(now); });
  ChooseAwaited();
  asks_ = false;
}

// Wakes up only for the node whose answers decide, because all other wake-ups are wasted time.
void LockGroup::ChooseAwaited() {
  const std::optional<int> deciding = engine_->DecidingNode();
  if (!deciding && !awaits_one_) return;
  awaits_one_ = deciding.has_value();
  for (int node = 0; node < engine_->node_count(); ++node) {
    connections_[node]->SetAwaited(!deciding || node == *deciding);
  }
}

bool LockGroup::Send(int node, std::span<const core::Tag> tags, const core::ScriptCall& call,
                     bool urgent, core::TimePoint now) {
  if (!connections_[node]->Send(tags, call, urgent, now)) return false;
  // Q3: only a client that waits in a queue needs to know.
  if (&call.script() == &core::kWaitScript &&
      options_.pause_for_pollers == PauseForPollers::kAuto) {
    connections_[node]->CheckForOldClients(now);
  }
  return true;
}

void LockGroup::Hurry(int node, core::TimePoint until) {
  connections_[node]->ShortenBackoff(until);
}

void LockGroup::Listen(int node, const std::string& channel) {
  if (notifications_ == nullptr) {
    notifications_ = std::make_shared<Notifications>(strand_, *this, engine_->node_count(),
                                                     connection_options_.link,
                                                     connection_options_.policy.client_name);
  }
  const std::string tag = TagOf(node);
  notifications_->Listen(node, {routes_[node].locator, tag + channel, !tag.empty(),
                                connections_[node]->address(), routes_[node].logins});
}

void LockGroup::OnListening(int node, bool listening) {
  Enter(
      [&](core::Engine& engine, core::TimePoint now) { engine.OnListening(node, listening, now); });
}

void LockGroup::OnNotification(int node, std::string_view text, bool persisted) {
  // After a stop of this process, a replaced master's notice may be read before any timer runs.
  if (connections_[node]->EndIfStale()) return;
  Enter([&](core::Engine& engine, core::TimePoint now) {
    engine.OnNotification(node, text, now, persisted);
  });
}

void LockGroup::OnConnecting(int node, core::NodeProblem missing) {
  engine_->OnNodeConnecting(node, std::move(missing));
}

void LockGroup::OnReady(int node, const core::HandshakeResult& handshake) {
  Enter(
      [&](core::Engine& engine, core::TimePoint now) { engine.OnNodeReady(node, handshake, now); });
}

void LockGroup::OnDown(int node, core::NodeProblem problem) {
  Enter([&](core::Engine& engine, core::TimePoint now) {
    engine.OnNodeDown(node, std::move(problem), now);
  });
}

// Extensions need the exact time, because an answer that comes too late must not count, and the
// process may have been stopped since the turn began.
void LockGroup::OnReply(int node, core::Tag tag, core::ReplyView reply) {
  if (engine_->IsExtension(tag)) polls_.LookAtTheClock();
  Enter([&](core::Engine& engine, core::TimePoint now) {
    engine.OnNodeReply(node, tag, reply, now);
  });
}

void LockGroup::OnAnswers(int node, core::Pipeline::Answers& answers) {
  // An observer may take long between two answers, so each of them needs its own time.
  const bool each = options_.observer != nullptr || engine_->IsExtension(answers.first());
  if (each) return Listener::OnAnswers(node, answers);
  Enter([&](core::Engine& engine, core::TimePoint now) {
    answers.ForEach([&](core::Tag tag, core::ReplyView reply) {
      if (answers.left() > 3) engine.ExpectReplies(answers.upcoming(1), answers.upcoming(3));
      engine.OnNodeReply(node, tag, reply, now);
    });
  });
}

void LockGroup::OnNoReply(int node, core::Tag tag) {
  if (abandoned_) return;  // The previous engine sent this command.
  Enter([&](core::Engine& engine, core::TimePoint now) { engine.OnNodeNoReply(node, tag, now); });
}

std::uint64_t LockGroup::Random() { return net::RandomNumber(); }

}  // namespace holdfast::detail
