#include "redis/wire/router.h"

#include <asio/post.hpp>
#include <span>
#include <string_view>
#include <utility>

#include "net/clock.h"

namespace holdfast::wire {

Command WithText(const Command& by_digest, const Script& script) {
  std::vector<std::string_view> words = by_digest.words();
  words[0] = "EVAL";
  words[1] = script.text();
  return Command(std::span<const std::string_view>(words));
}

void AddRequest(const Request& request, const Session* session, CommandBatch& unit) {
  unit.parts_of_last_reply = request.parts_of_reply;
  if (request.script) {
    unit.scripts.push_back(request.script->sha1());
    const bool has_script = session != nullptr && session->HasScript(request.script->sha1());
    if (!has_script) return unit.Add(WithText(request.commands.front(), *request.script));
  }
  for (const Command& command : request.commands) unit.Add(command);
}

CommandBatch MakeUnit(Request&& request, const Session* session) {
  CommandBatch unit = {.deadline = request.deadline,
                       .done = std::move(request.done),
                       .parts_of_last_reply = request.parts_of_reply,
                       .deleted_first = std::move(request.deleted_first),
                       .results = request.results};
  if (request.script) {
    AddRequest(request, session, unit);
  } else {
    unit.commands = std::move(request.commands);
  }
  return unit;
}

SingleRouter::SingleRouter(const asio::any_io_executor& executor, const SessionOptions& options,
                           std::shared_ptr<core::Locator> locator, EventSink on_event)
    : executor_(executor), locator_(std::move(locator)), on_event_(std::move(on_event)) {
  auto sink = [this](ConnectionEvent event) { OnEvent(std::move(event)); };
  session_ = std::make_shared<Session>(executor, options, locator_, std::move(sink));
}

void SingleRouter::Execute(Request&& request) {
  session_->Send(MakeUnit(std::move(request), session_.get()));
}

std::optional<std::string> SingleRouter::IdleOwnerOf(const std::vector<std::string>&) const {
  if (!session_->is_idle()) return std::nullopt;
  return session_->server();
}

void SingleRouter::LocateKeys(const std::vector<std::string>&, core::TimePoint deadline,
                              Located done) {
  asio::post(executor_, [locator = locator_, deadline, done = std::move(done)]() mutable {
    locator->Locate(deadline, std::move(done));
  });
}

void SingleRouter::Nodes(core::TimePoint deadline, Listed done) {
  Locate(deadline, [done = std::move(done)](absl::StatusOr<Endpoint> found) mutable {
    if (!found.ok()) return done(found.status());
    done(std::vector<RoutedNode>{RoutedNode{.endpoint = *std::move(found)}});
  });
}

void SingleRouter::Quit(absl::AnyInvocable<void()> done) {
  if (!session_->is_open()) return asio::post(executor_, std::move(done));
  on_end_.push_back(std::move(done));
  session_->Quit();
}

void SingleRouter::Disconnect() {
  session_->Disconnect();
  locator_->Stop();
}

Outage SingleRouter::outage() const {
  return net::Now() >= session_->away_from() ? Outage::kTotal : Outage::kNone;
}

void SingleRouter::OnEvent(ConnectionEvent event) {
  const bool end = event.kind == ConnectionEvent::Kind::kEnd;
  on_event_(std::move(event));
  if (!end) return;
  locator_->Stop();
  for (auto& done : std::exchange(on_end_, {})) asio::post(executor_, std::move(done));
}

}  // namespace holdfast::wire
