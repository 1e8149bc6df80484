#include "sim/sentinel/client.h"

#include <utility>

#include "lock/core/nodes/fingerprint.h"

namespace holdfast::core::sentinel_sim {
namespace {

EngineOptions EngineOptionsOf(const Settings& settings, const std::string& owner) {
  EngineOptions options;
  options.admission = {.nodes = {"group"},
                       .quorum = 1,
                       .max_ttl = settings.max_ttl,
                       .fingerprint = MakeFingerprint(1, 1, settings.max_ttl, "sim")};
  options.key_prefix = "lock:";
  options.owner = owner;
  options.command_timeout = options.connect_timeout = settings.timeout;
  options.fencing = true;
  return options;
}

}  // namespace

GroupClient::GroupClient(Site& site, Group& group, int number)
    : site_(site),
      group_(group),
      host_(site.NewHost("client " + std::to_string(number))),
      engine_(EngineOptionsOf(site.settings, host_.name), *this, *this, *this, site.now()) {
  After(site_.UpTo(100ms), &GroupClient::Connect);
}

void GroupClient::Connect() {
  const auto make_link = [this](LinkBase::Owner& owner, const std::vector<std::string>&) {
    if (at_located) std::exchange(at_located, nullptr)();
    return link_ = std::make_shared<ServerLink>(owner, site_, group_, host_);
  };
  NodeConnection::Io io = {std::make_shared<GroupLocator>(site_, group_, host_),
                           site_.settings.timeout, std::make_unique<HostAlarm>(site_, host_),
                           make_link};
  connection_ = std::make_shared<NodeConnection>(0, "", ConnectionPolicy(), std::move(io), *this);
  connection_->Start();
  After(site_.UpTo(100ms), &GroupClient::Acquire);
}

bool GroupClient::Send(int, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
                       TimePoint now) {
  group_.scripts.insert(&call.sent_script());
  return connection_->Send(tags, call, urgent, now);
}

void GroupClient::OnReady(int node, const HandshakeResult& greeting) {
  site_.Say(host_.name, "is connected to " + greeting.server);
  engine_.OnNodeReady(node, greeting, site_.now());
  Work();
}

void GroupClient::OnDown(int node, NodeProblem problem) {
  site_.Say(host_.name, "has no connection: " + problem.reason);
  engine_.OnNodeDown(node, std::move(problem), site_.now());
  After(0ms, &GroupClient::Work);  // After the calls of OnNoReply().
}

void GroupClient::OnReply(int node, Tag tag, ReplyView reply) {
  engine_.OnNodeReply(node, tag, reply, site_.now());
  Work();
}

// OnDown() has been called, or follows at once.
void GroupClient::OnNoReply(int node, Tag tag) { engine_.OnNodeNoReply(node, tag, site_.now()); }

void GroupClient::OnEvictionPolicyChanged(int node, const std::string& policy) {
  site_.Say(host_.name, "learns of the policy " + policy);
  engine_.OnEvictionPolicyChanged(node, policy, site_.now());
  After(0ms, &GroupClient::Work);
}

void GroupClient::Work() {
  engine_.OnTimer(site_.now());
  while (engine_.has_pending()) engine_.SendPending(site_.now());
  const TimePoint next = engine_.next_timer();
  if (next >= wake_at_) return;
  wake_at_ = next;
  site_.After(host_, next - site_.now(), [this, next] {
    if (wake_at_ == next) wake_at_ = kNever;
    Work();
  });
}

void GroupClient::After(nanoseconds pause, void (GroupClient::*act)()) {
  site_.After(host_, pause, [this, act] {
    (this->*act)();
    Work();
  });
}

void GroupClient::Acquire() {
  if (wanted.empty()) return After(100ms, &GroupClient::Acquire);
  names_ = {wanted};
  options_ = {
      .ttl = site_.settings.max_ttl, .wait = 1s, .retry_delay = 200ms, .retry_jitter = 100ms};
  options_.auto_extend = site_.random.Chance(25);
  options_.fair = false;
  const auto done = [this](Engine&, absl::StatusOr<LeaseId> id) {
    id.ok() ? Hold(*id) : After(site_.UpTo(200ms), &GroupClient::Acquire);
  };
  engine_.Acquire(0, names_, options_, done, site_.now());
}

void GroupClient::Hold(LeaseId id) {
  lease_ = id;
  ++holds;
  ++link_->server().holds;
  ++site_.happenings.acquired;
  const std::int64_t fence = engine_.fences(id).front();
  site_.Say(host_.name, "gets " + names_.front() + " from " + link_->server().host.name +
                            " with fence " + std::to_string(fence));
  engine_.Observe(id, this);
  site_.findings.Expect(fence > std::exchange(site_.fences[names_.front()], fence),
                        Checker::kTokens, "a fence went back");
  const nanoseconds longest = options_.auto_extend      ? 4 * options_.ttl
                              : site_.random.Chance(50) ? 3 * options_.ttl / 2
                                                        : 100ms;
  After(site_.UpTo(longest), &GroupClient::Release);
}

bool GroupClient::OnValidity(TimePoint valid_until, TimePoint /*lost_at*/) {
  if (site_.trace.on()) site_.Say(host_.name, "holds it until " + site_.trace.At(valid_until));
  const std::string wrong = site_.beliefs.Begin(this, names_.front(), valid_until, site_.now());
  if (!wrong.empty()) site_.findings.Add(Checker::kExclusion, wrong);
  return true;
}

void GroupClient::Release() {
  site_.Say(host_.name, "releases " + names_.front());
  site_.beliefs.End(this);
  engine_.Release(lease_, nullptr, site_.now());
  After(site_.UpTo(200ms), &GroupClient::Acquire);
}

}  // namespace holdfast::core::sentinel_sim
