// Finds the master of a Sentinel group, and ends the connections to a master that was replaced.
#ifndef HOLDFAST_REDIS_WIRE_SENTINEL_LOCATOR_H_
#define HOLDFAST_REDIS_WIRE_SENTINEL_LOCATOR_H_

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "holdfast/sentinel.h"
#include "holdfast/tls.h"
#include "redis/core/sentinel.h"
#include "redis/wire/link.h"
#include "redis/wire/locator.h"
#include "redis/wire/session.h"

namespace holdfast::wire {

// The checked options of a group.
struct SentinelSetup {
  // `tls` are the client's options. Errors: kInvalidArgument.
  static absl::StatusOr<SentinelSetup> Of(const SentinelGroup& group, const TlsOptions& tls);

  Endpoint data = {};  // See core::DataEndpointOf().
  NodeAddressMap node_address = {};
  std::vector<Endpoint> sentinels = {};
  std::shared_ptr<const net::TlsContext> sentinel_tls = {};
  std::shared_ptr<LoginSource> sentinel_logins = {};
};

// Keeps a connection to each Sentinel, from the first Locate() until Stop(). Must be created by
// std::make_shared. Lives on one strand, `executor`.
class SentinelLocator final : public Locator, public std::enable_shared_from_this<SentinelLocator> {
 public:
  // The connections to the Sentinels take their timeouts from `link`.
  SentinelLocator(const asio::any_io_executor& executor, SentinelSetup setup,
                  const LinkOptions& link, const std::string& client_name);

  void Locate(core::TimePoint deadline, Located done) override;
  std::string name() const override { return setup_.data.host; }
  std::string pending() const override;
  std::optional<core::GroupView> group() const override { return view_; }
  void Track(const std::shared_ptr<Link>& link) override;
  void Recheck() override;
  void Stop() override;

 private:
  void Connect();
  // With `counts`, also asks for the numbers of servers and Sentinels.
  void Ask(bool counts, core::TimePoint deadline, Located done);
  absl::StatusOr<Endpoint> Accept(const absl::StatusOr<core::GroupView>& result);
  void LeaveFor(const Endpoint& master);
  void RecheckLater();

  const asio::any_io_executor executor_;
  const SentinelSetup setup_;
  SessionOptions options_;
  std::vector<std::shared_ptr<Session>> sessions_;  // Empty, or one for each Sentinel.
  std::optional<core::GroupView> view_;             // The last one that a majority agreed on.
  std::vector<std::weak_ptr<Link>> links_;
  bool rechecking_ = false;
  asio::steady_timer timer_;
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_SENTINEL_LOCATOR_H_
