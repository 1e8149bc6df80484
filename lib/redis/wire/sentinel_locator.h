// The connections to the Sentinels of a group.
#ifndef HOLDFAST_REDIS_WIRE_SENTINEL_LOCATOR_H_
#define HOLDFAST_REDIS_WIRE_SENTINEL_LOCATOR_H_

#include <asio/any_io_executor.hpp>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "holdfast/sentinel.h"
#include "holdfast/tls.h"
#include "redis/core/locator.h"
#include "redis/core/sentinel.h"
#include "redis/wire/link.h"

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

// Returns a core::MasterLocator that keeps a connection to each Sentinel, with the timeouts of
// `link`, from the first Locate() until Stop(). It lives on one strand, `executor`.
std::shared_ptr<core::Locator> MakeSentinelLocator(const asio::any_io_executor& executor,
                                                   SentinelSetup setup, const LinkOptions& link,
                                                   const std::string& client_name);

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_SENTINEL_LOCATOR_H_
