// Finds a server and its login before each try to connect.
#ifndef HOLDFAST_REDIS_WIRE_LOCATOR_H_
#define HOLDFAST_REDIS_WIRE_LOCATOR_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/endpoint.h"
#include "redis/core/sentinel.h"

namespace holdfast::wire {

class Link;
class LoginSource;

// Each try takes its address, TLS setting, login and database from the locator's answer. An error
// counts as a failed try. A locator lives on the strand of the connections that share it.
class Locator {
 public:
  virtual ~Locator() = default;

  // Calls `done` once, perhaps inside this call, and by `deadline` at the latest. Errors:
  // kPermissionDenied fails waiting commands and subscriptions at once; kFailedPrecondition tells
  // locks that waiting will not help.
  using Located = absl::AnyInvocable<void(absl::StatusOr<Endpoint>)>;
  virtual void Locate(core::TimePoint deadline, Located done) = 0;

  // What messages call the server until it is found.
  virtual std::string name() const { return "the server"; }

  // The rest is for Sentinel groups.

  // What messages say until the first Locate() has ended; empty: nothing special.
  virtual std::string pending() const { return ""; }
  // What the Sentinels said when the master was last located.
  virtual std::optional<core::GroupView> group() const { return std::nullopt; }
  // Ends `link`, which was started for an answer, when another server becomes the master.
  virtual void Track(const std::shared_ptr<Link>& /*link*/) {}
  // Checks at once whether another server has become the master.
  virtual void Recheck() {}
  // Closes the locator's own connections, until the next Locate().
  virtual void Stop() {}
};

// How connections reach a server. `logins` is for `LinkOptions::logins`.
struct Route {
  std::shared_ptr<Locator> locator;
  std::shared_ptr<LoginSource> logins = {};
};

// For a server whose address and login never change.
class FixedLocator final : public Locator {
 public:
  explicit FixedLocator(Endpoint endpoint) : endpoint_(std::move(endpoint)) {}

  void Locate(core::TimePoint, Located done) override { done(endpoint_); }
  std::string name() const override { return endpoint_.name(); }

 private:
  const Endpoint endpoint_;
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_LOCATOR_H_
