// Finds the master on which the Sentinels of a group agree (docs/internals/failover.md, F6 and F8).
#ifndef HOLDFAST_REDIS_CORE_SENTINEL_H_
#define HOLDFAST_REDIS_CORE_SENTINEL_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/environment.h"
#include "holdfast/endpoint.h"
#include "holdfast/sentinel.h"
#include "redis/core/locator.h"

namespace holdfast::core {

inline constexpr std::size_t kMaxSentinels = 50;
inline constexpr std::size_t kMaxGroupNameBytes = 256;

// Checks the options, and returns the endpoints of the Sentinels.
absl::StatusOr<std::vector<Endpoint>> CheckSentinelGroup(const SentinelGroup& group);

// Returns the login, database and TLS setting of the data servers. The host is the group's name,
// and the port is 0.
Endpoint DataEndpointOf(const SentinelGroup& group);

// Counts the answers of the Sentinels to one request. A single answer is not enough, because a
// Sentinel that was cut off still names the old master.
class MasterVote {
 public:
  MasterVote(std::string group, std::size_t sentinels);

  // Each Sentinel answers once. An error is kNotFound if the Sentinel does not know the group, and
  // kFailedPrecondition if the server is no Sentinel. Its message must name the Sentinel.
  void Add(absl::StatusOr<GroupView> answer);

  // Returns nullopt until a majority agrees, or all have answered.
  // Errors: kFailedPrecondition or kPermissionDenied if waiting cannot help; else kUnavailable.
  std::optional<absl::StatusOr<GroupView>> Result() const;
  // Says how many Sentinels have answered, and how many must agree.
  std::string Tally() const;

 private:
  std::size_t majority() const { return sentinels_ / 2 + 1; }
  GroupView Merged(const NodeAddress& master) const;
  absl::Status Failure() const;

  const std::string group_;
  std::size_t sentinels_;  // Without the duplicates that have answered.
  std::vector<GroupView> views_;
  std::vector<absl::Status> errors_;
};

// Finds the master of a group, and ends the links to a master that was replaced. A subclass
// transports the requests. Must be created by std::make_shared.
class MasterLocator : public Locator, public std::enable_shared_from_this<MasterLocator> {
 public:
  // `data` is the result of DataEndpointOf().
  MasterLocator(Endpoint data, NodeAddressMap node_address, std::size_t sentinels,
                std::unique_ptr<Alarm> alarm);

  void Locate(TimePoint deadline, Located done) override;
  std::string name() const override { return data_.host; }
  std::string problem() const override { return problem_; }
  std::optional<GroupView> group() const override { return view_; }
  void Track(const std::shared_ptr<LinkBase>& link) override;
  void Recheck() override;
  void Stop() override;

 protected:
  // Calls `done` once, by `deadline`, but not inside this call. With `counts`, also asks for the
  // number of Sentinels, and for the Sentinel's ID.
  using Answered = absl::AnyInvocable<void(absl::StatusOr<GroupView>)>;
  virtual void AskSentinel(std::size_t index, bool counts, TimePoint deadline, Answered done) = 0;

 private:
  void AskAllSentinels(bool counts, TimePoint deadline, Located done);
  absl::StatusOr<Endpoint> ApplyVote(const absl::StatusOr<GroupView>& result, TimePoint asked_at);
  // Tells the links to `master` that it was named, and ends all others.
  void UpdateLinks(const Endpoint& master, TimePoint asked_at);
  void ScheduleRecheck(TimePoint previous_start);

  const Endpoint data_;
  const NodeAddressMap node_address_;
  std::vector<std::string> ids_;  // Of each Sentinel; empty while unknown.
  const std::unique_ptr<Alarm> alarm_;
  std::optional<GroupView> view_;  // The last one that a majority agreed on.
  std::string problem_;
  std::vector<std::weak_ptr<LinkBase>> links_;
  bool active_ = false;  // From Locate() until Stop().
  bool rechecking_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_SENTINEL_H_
