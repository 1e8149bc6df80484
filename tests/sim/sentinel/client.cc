#include "sim/sentinel/client.h"

#include <algorithm>
#include <utility>

namespace holdfast::core::sentinel_sim {
namespace {

EngineOptions EngineOptionsOf(const Settings& settings) {
  EngineOptions options = OptionsForOneNode(settings.max_ttl, settings.timeout);
  options.admission.acknowledged_warnings = settings.acknowledged_warnings;
  options.admission.trust_failover = settings.trusts_failover;
  return options;
}

}  // namespace

GroupClient::GroupClient(Site& site, Group& group, int number, std::vector<Sentinel*> listed)
    : Process(site, group.scripts, "client " + std::to_string(number),
              EngineOptionsOf(site.settings)),
      site_(site),
      group_(group),
      locator_(std::make_shared<GroupLocator>(site, group, host(), std::move(listed))) {
  After(site_.UpTo(100ms), [this] { Start(); });
}

void GroupClient::Start() {
  const auto make_link = [this](LinkBase::Owner& owner, const std::vector<std::string>&) {
    if (at_located) std::exchange(at_located, nullptr)();
    link_ = std::make_shared<ServerLink>(owner, site_, group_, host(), site_.settings.timeout);
    ++connections;
    return link_;
  };
  Connect(locator_, make_link);
  AcquireAfter(site_.UpTo(100ms));
}

void GroupClient::RunJobs() {
  const std::chrono::microseconds unix_time(site_.UnixUs());
  site_.Repeat(host(), 1s - unix_time % 1s, 1s, [this] { After(0ms, [this] { RunJob(); }); });
}

void GroupClient::RunJob() {
  const seconds due(site_.UnixUs() / 1'000'000);
  JobCall& call = job_calls_.emplace_back();
  call.names = {"job " + std::to_string(due.count())};
  call.options = {
      .ttl = site_.settings.max_ttl, .wait = 12s, .retry_delay = 1s, .auto_extend = false};
  call.options.fair = false;
  call.options.firing = {.instant = Firing::Time(due), .overlap = Overlap::kSkip};
  const auto done = [this, &call](Engine& engine, absl::StatusOr<LeaseId> id) {
    if (!id.ok()) return;
    Say("runs " + call.names.front() + " on " + link_->server().host.name);
    ++site_.happenings.jobs;
    site_.findings.Expect(site_.runs.insert(call.names.front()).second, Checker::kFirings,
                          "a job runs twice");
    engine.Release(*id, nullptr, site_.now());
  };
  engine().Acquire(0, call.names, call.options, done, site_.now());
}

void GroupClient::AcquireAfter(nanoseconds pause) {
  After(pause, [this] { Acquire(); });
}

void GroupClient::Acquire() {
  if (wanted.empty()) return AcquireAfter(100ms);
  names_ = {wanted};
  options_ = {
      .ttl = site_.settings.max_ttl, .wait = 1s, .retry_delay = 200ms, .retry_jitter = 100ms};
  options_.auto_extend = keeps_holding || site_.random.Chance(25);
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
  for (const Server& other : group_.servers) {
    site_.findings.Expect(!link_->server().GrantsBeside(other, site_.now()), Checker::kExclusion,
                          "a lock of one master is valid while another grants locks");
  }
  engine().Observe(id, this);
  site_.findings.Expect(fence > std::exchange(site_.fences[names_.front()], fence),
                        Checker::kTokens, "a fence went back");
  const nanoseconds longest = options_.auto_extend      ? 4 * options_.ttl
                              : site_.random.Chance(50) ? 3 * options_.ttl / 2
                                                        : 100ms;
  After(keeps_holding ? 15s : site_.UpTo(longest), [this] { Release(); });
}

bool GroupClient::OnValidity(TimePoint valid_until, TimePoint /*lost_at*/) {
  if (site_.trace.on()) Say("holds it until " + site_.trace.At(valid_until));
  link_->server().locks_end = std::max(link_->server().locks_end, valid_until);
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
