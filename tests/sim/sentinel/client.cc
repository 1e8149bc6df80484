#include "sim/sentinel/client.h"

#include <utility>

namespace holdfast::core::sentinel_sim {

GroupClient::GroupClient(Site& site, Group& group, int number)
    : Process(site, group.scripts, "client " + std::to_string(number),
              OptionsForOneNode(site.settings.max_ttl, site.settings.timeout)),
      site_(site),
      group_(group) {
  After(site_.UpTo(100ms), [this] { Start(); });
}

void GroupClient::Start() {
  const auto make_link = [this](LinkBase::Owner& owner, const std::vector<std::string>&) {
    if (at_located) std::exchange(at_located, nullptr)();
    link_ = std::make_shared<ServerLink>(owner, site_, group_, host(), site_.settings.timeout);
    return link_;
  };
  Connect(std::make_shared<GroupLocator>(site_, group_, host()), make_link);
  AcquireAfter(site_.UpTo(100ms));
}

void GroupClient::AcquireAfter(nanoseconds pause) {
  After(pause, [this] { Acquire(); });
}

void GroupClient::Acquire() {
  if (wanted.empty()) return AcquireAfter(100ms);
  names_ = {wanted};
  options_ = {
      .ttl = site_.settings.max_ttl, .wait = 1s, .retry_delay = 200ms, .retry_jitter = 100ms};
  options_.auto_extend = site_.random.Chance(25);
  options_.fair = false;
  const auto done = [this](Engine&, absl::StatusOr<LeaseId> id) {
    id.ok() ? Hold(*id) : AcquireAfter(site_.UpTo(200ms));
  };
  engine().Acquire(0, names_, options_, done, site_.now());
}

void GroupClient::Hold(LeaseId id) {
  lease_ = id;
  ++holds;
  ++link_->server().holds;
  ++site_.happenings.acquired;
  const std::int64_t fence = engine().fence(id);
  Say("gets " + names_.front() + " from " + link_->server().host.name + " with fence " +
      std::to_string(fence));
  engine().Observe(id, this);
  site_.findings.Expect(fence > std::exchange(site_.fences[names_.front()], fence),
                        Checker::kTokens, "a fence went back");
  const nanoseconds longest = options_.auto_extend      ? 4 * options_.ttl
                              : site_.random.Chance(50) ? 3 * options_.ttl / 2
                                                        : 100ms;
  After(site_.UpTo(longest), [this] { Release(); });
}

bool GroupClient::OnValidity(TimePoint valid_until, TimePoint /*lost_at*/) {
  if (site_.trace.on()) Say("holds it until " + site_.trace.At(valid_until));
  const std::string wrong = site_.beliefs.Begin(this, names_.front(), valid_until, site_.now());
  if (!wrong.empty()) site_.findings.Add(Checker::kExclusion, wrong);
  return true;
}

void GroupClient::Release() {
  Say("releases " + names_.front());
  site_.beliefs.End(this);
  engine().Release(lease_, nullptr, site_.now());
  AcquireAfter(site_.UpTo(200ms));
}

}  // namespace holdfast::core::sentinel_sim
