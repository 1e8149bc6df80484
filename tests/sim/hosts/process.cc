#include "sim/hosts/process.h"

#include <utility>

#include "lock/core/admission/fingerprint.h"

namespace holdfast::core::host_sim {
namespace {

EngineOptions WithOwner(EngineOptions options, const std::string& owner) {
  options.owner = owner;
  return options;
}

}  // namespace

EngineOptions OptionsForOneNode(milliseconds max_ttl, milliseconds timeout) {
  EngineOptions options;
  options.admission = {.nodes = {"group"},
                       .quorum = 1,
                       .max_ttl = max_ttl,
                       .fingerprint = MakeFingerprint(1, 1, max_ttl, "sim")};
  options.key_prefix = "lock:";
  options.command_timeout = options.connect_timeout = timeout;
  options.fencing = true;
  return options;
}

Process::Process(BasicSite& site, CalledScripts& scripts, const std::string& name,
                 EngineOptions options)
    : basic_site_(site),
      scripts_(scripts),
      host_(site.NewHost(name)),
      tag_(options.admission.tags.empty() ? "" : options.admission.tags.front()),
      timeout_(options.connect_timeout),
      engine_(WithOwner(std::move(options), name), *this, *this, *this, site.now()) {}

void Process::Connect(std::shared_ptr<Locator> locator, MakeLink make_link,
                      std::shared_ptr<NameCheck> name_check) {
  NodeConnection::Io io = {std::move(locator), timeout_,
                           std::make_unique<HostAlarm>(basic_site_, host_), std::move(make_link),
                           std::move(name_check)};
  connection_ = std::make_shared<NodeConnection>(0, tag_, ConnectionPolicy(), std::move(io), *this);
  connection_->Start();
}

void Process::Exit() {
  has_exited_ = true;
  engine_.CancelAll(basic_site_.now());
  connection_->Close({Vote::kDown, "the process exits"});
  engine_.Stop(basic_site_.now());
}

void Process::Work() {
  if (has_exited_) return;
  const TimePoint now = basic_site_.now();
  engine_.OnTimer(now);
  while (engine_.has_pending()) engine_.SendPending(now);
  const TimePoint next = engine_.next_timer();
  if (next >= wake_at_) return;
  wake_at_ = next;
  basic_site_.After(host_, next - now, [this, next] {
    if (wake_at_ == next) wake_at_ = kNever;
    Work();
  });
}

void Process::After(nanoseconds pause, Action action) {
  basic_site_.After(host_, pause, [this, action = std::move(action)] {
    action();
    Work();
  });
}

bool Process::Send(int, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
                   TimePoint now) {
  scripts_.Add(call.sent_script());
  return connection_->Send(tags, call, urgent, now);
}

void Process::OnReady(int node, const HandshakeResult& greeting) {
  Say("is connected to " + greeting.server);
  engine_.OnNodeReady(node, greeting, basic_site_.now());
  Work();
}

void Process::OnDown(int node, NodeProblem problem) {
  Say("has no connection: " + problem.reason);
  engine_.OnNodeDown(node, std::move(problem), basic_site_.now());
  After(0ms, [this] { Work(); });  // After the calls of OnNoReply().
}

void Process::OnReply(int node, Tag tag, ReplyView reply) {
  engine_.OnNodeReply(node, tag, reply, basic_site_.now());
  Work();
}

// OnDown() has been called, or follows at once.
void Process::OnNoReply(int node, Tag tag) { engine_.OnNodeNoReply(node, tag, basic_site_.now()); }

void Process::OnEvictionPolicyChanged(int node, const std::string& policy) {
  Say("learns of the policy " + policy);
  engine_.OnEvictionPolicyChanged(node, policy, basic_site_.now());
  After(0ms, [this] { Work(); });
}

void Process::OnOtherMaster(int node, const ServerInfo& info) {
  Say("finds another master");
  engine_.OnOtherMaster(node, info, basic_site_.now());
  Work();
}

}  // namespace holdfast::core::host_sim
