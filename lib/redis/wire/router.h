// Sends commands to one server, or to the nodes of a cluster.
#ifndef HOLDFAST_REDIS_WIRE_ROUTER_H_
#define HOLDFAST_REDIS_WIRE_ROUTER_H_

#include <asio/any_io_executor.hpp>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/command.h"
#include "holdfast/endpoint.h"
#include "holdfast/script.h"
#include "net/call_scope.h"
#include "redis/core/locator.h"
#include "redis/wire/session.h"

namespace holdfast::wire {

// One command, or a transaction from MULTI to EXEC. No other commands are executed in between. A
// unit (see CommandBatch) with a target; redirections of a cluster are followed.
struct Request {
  Commands commands = {};
  core::TimePoint deadline = {};
  std::string node = {};  // The target, as RoutedNode::address(); empty: the owner of the keys.
  ReplyCallback done = {};
  net::CallScope::Id call = net::CallScope::current();
  std::size_t parts_of_reply = 1;  // For ReplyLimits::For().
  // For an EVALSHA that becomes an EVAL if the connection has not run this script yet.
  std::shared_ptr<const Script> script = {};
  KeyList deleted_first = {};  // See CommandBatch.
  // See CommandBatch. Only a router that takes_pipelines() accepts independent commands.
  std::span<absl::StatusOr<Reply>> results = {};
};

struct RoutedNode {
  Endpoint endpoint = {};
  std::string id = {};
  bool master = true;
  std::string master_address = {};  // The address of a replica's master.

  std::string address() const { return endpoint.name(); }
};

// Whether none, some or all of the servers are known to be unavailable.
enum class Outage { kNone, kPartial, kTotal };

// Stays alive while requests are under way. Lives on one strand, as do its callbacks, which never
// run inside the call that they belong to.
class Router : public core::Locator {
 public:
  virtual void Start() = 0;
  virtual void Execute(Request&& request) = 0;
  // Whether independent commands would now fare the same as one request and as several.
  virtual bool takes_pipelines() const { return false; }

  // Finds the server of these keys, for a separate connection. Without keys: any master.
  virtual void LocateKeys(const std::vector<std::string>& keys, core::TimePoint deadline,
                          Located done) = 0;
  // Returns the name of that server if it is known, and no request is under way that a command on
  // another connection could overtake.
  virtual std::optional<std::string> IdleOwnerOf(const std::vector<std::string>& keys) const = 0;
  void Locate(core::TimePoint deadline, Located done) final {
    LocateKeys({}, deadline, std::move(done));
  }

  using Listed = absl::AnyInvocable<void(absl::StatusOr<std::vector<RoutedNode>>)>;
  virtual void Nodes(core::TimePoint deadline, Listed done) = 0;

  // Takes no further requests, and closes the connections once the last request has ended. Then
  // calls `done`.
  virtual void Quit(absl::AnyInvocable<void()> done) = 0;
  virtual void Disconnect() = 0;

  virtual bool has_several_masters() const { return false; }

  // These may be called from any thread.
  virtual bool is_open() const = 0;
  virtual bool is_connected() const = 0;
  virtual bool is_ready() const = 0;
  virtual Outage outage() const = 0;
};

// Call Disconnect() before it is destroyed.
class SingleRouter final : public Router {
 public:
  SingleRouter(const asio::any_io_executor& executor, const SessionOptions& options,
               std::shared_ptr<core::Locator> locator, EventSink on_event);

  void Start() override { session_->Start(); }
  void Execute(Request&& request) override;
  // Without a connection, each command counts for `max_queued`.
  bool takes_pipelines() const override { return session_->is_ready(); }
  std::optional<std::string> IdleOwnerOf(const std::vector<std::string>& keys) const override;
  void LocateKeys(const std::vector<std::string>& keys, core::TimePoint deadline,
                  Located done) override;
  void Nodes(core::TimePoint deadline, Listed done) override;
  void Quit(absl::AnyInvocable<void()> done) override;
  void Disconnect() override;
  void Track(const std::shared_ptr<core::LinkBase>& link) override { locator_->Track(link); }
  bool is_open() const override { return session_->is_open(); }
  bool is_connected() const override { return session_->is_connected(); }
  bool is_ready() const override { return session_->is_ready(); }
  Outage outage() const override;

 private:
  void OnEvent(ConnectionEvent event);

  const asio::any_io_executor executor_;
  const std::shared_ptr<core::Locator> locator_;
  const EventSink on_event_;
  std::shared_ptr<Session> session_;
  std::vector<absl::AnyInvocable<void()>> on_end_;
};

// These add the request's commands to a unit, or make a unit of it. `session` is the one that will
// send the unit, or null if that is unknown.
void AddRequest(const Request& request, const Session* session, CommandBatch& unit);
CommandBatch MakeUnit(Request&& request, const Session* session = nullptr);

// Turns an EVALSHA of `script` into an EVAL.
Command WithText(const Command& by_digest, const Script& script);

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_ROUTER_H_
