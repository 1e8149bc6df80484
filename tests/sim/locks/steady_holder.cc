#include "sim/locks/steady_holder.h"

#include "lock/core/share.h"

namespace holdfast::core {

SteadyHolder::SteadyHolder(ModelClient& client, std::vector<std::string> names,
                           AcquireOptions options, bool standby)
    : client_(client),
      stage_(client.stage()),
      names_(std::move(names)),
      options_(options),
      standby_(standby) {}

void SteadyHolder::Say(const std::string& what) const {
  if (stage_.trace.on()) stage_.trace.Say(client_.name(), what + " " + Joined(names_));
}

void SteadyHolder::Acquire() {
  Say("wants to be " + Role::Of(options_).Text() + " of");
  const auto done = [this](Engine&, absl::StatusOr<LeaseId> id) {
    if (id.ok()) return Hold(*id);
    if (stage_.shape.scene == Scene::kRefusals && !IsHeldByOther(id.status())) {
      return stage_.world.After(milliseconds(300), [this] { Acquire(); });
    }
    stage_.findings.Add(Checker::kLiveness, "a caller was never served: " + id.status().ToString());
  };
  client_.Do([this, done] { client_.engine().Acquire(0, names_, options_, done, client_.now()); });
}

void SteadyHolder::Hold(LeaseId id) {
  Engine& engine = client_.engine();
  ++stage_.happenings.acquired;
  id_ = id;
  open_ = true;
  nonce_ = engine.token(id);
  role_ = Role::Of(options_, engine.share(id).slot);
  const std::int64_t fence = engine.fence(id);
  stage_.leases[nonce_].fence = fence;
  Say("is " + role_.Text() + " with token " + std::to_string(fence) + " of");
  for (std::size_t i = 0; i < names_.size() && client_.fencing(); ++i) {
    const std::string wrong = stage_.tokens.Finish(nonce_, names_[i], fence, true, role_);
    if (!wrong.empty()) stage_.findings.Add(Checker::kTokens, wrong);
  }
  engine.Observe(id, this);
  if (!standby_ && !stage_.world.healed()) return;
  stage_.world.After(milliseconds(10), [this] { Release(); });
}

void SteadyHolder::Release() {
  if (!std::exchange(open_, false)) return;
  Say("releases");
  stage_.beliefs.End(this);
  client_.Do([this] { client_.engine().Release(id_, nullptr, client_.now()); });
}

void SteadyHolder::ExpectBreak() {
  broken_ = true;
  stage_.beliefs.End(this);
}

std::string SteadyHolder::token() const {
  return nonce_ + (role_.writes() ? "" : TokenSuffix(role_.slot));
}

bool SteadyHolder::IsOn(ModelNode& node) const {
  return std::ranges::all_of(names_,
                             [&](const auto& name) { return node.Holds(name, nonce_, role_); });
}

bool SteadyHolder::OnValidity(TimePoint valid_until, TimePoint) {
  stage_.leases[nonce_].Prolong(valid_until);
  if (broken_) return true;
  for (const std::string& name : names_) {
    const std::string wrong =
        stage_.beliefs.Begin(this, name, valid_until, stage_.world.now(), role_);
    if (!wrong.empty()) stage_.findings.Add(Checker::kExclusion, wrong);
    stage_.CheckHeldOnQuorum(name, nonce_, role_);
  }
  return true;
}

void SteadyHolder::OnLost() {
  Say("has lost");
  lost_ = true;
  ++stage_.happenings.lost;
  client_.keys().LetExpire(nonce_);
  stage_.findings.Expect(broken_ || stage_.has_blocked, Checker::kRepairs,
                         "a lock was lost although a quorum voted");
}

}  // namespace holdfast::core
