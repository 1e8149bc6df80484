// What a user does in runs with readers and permits, and with its token.
#include "lock/core/share.h"
#include "sim/locks/model_user.h"

namespace holdfast::core {

void ModelUser::ChooseRole() {
  const Shape& shape = stage_.shape;
  if (shape.resizes && random_.Chance(12)) After(UpTo(200), &ModelUser::Resize);
  const int kind = random_.Below(100);
  options_.shared = kind < shape.reader_percent;
  if (kind < 100 - shape.permit_percent) return;
  names_ = {std::string(kHot)};
  const bool informed = stage_.limit.newest() > 0 && random_.Chance(75);
  options_.max_holders = informed ? stage_.limit.newest() : shape.permits;
  if (shape.other_limits && random_.Chance(15)) options_.max_holders = 1 + random_.Below(5);
  stage_.limit.OnAsked(options_.max_holders);
}

void ModelUser::Resize() {
  const int limit = 1 + random_.Below(4);
  if (stage_.trace.on()) Say("resizes to " + std::to_string(limit));
  stage_.limit.OnResizeBegun(world_.now());
  const auto call = client_.BeginCall(ModelLink::kCommandTimeout);
  const auto done = [this, call, limit, began = world_.now()](const absl::Status& status) {
    client_.EndCall(call);
    if (!status.ok()) return;
    ++happenings_.resized;
    stage_.limit.OnResized(limit, began, world_.now());
  };
  engine().Resize(std::string(kHot), limit, done, client_.now());
}

// No two hold one slot (beliefs.h). So there are at most K holders if no slot is above K.
void ModelUser::TakeRole() {
  role_ = Role::Of(options_, engine().share(id_).slot);
  happenings_.readers += options_.shared ? 1 : 0;
  const int limit = options_.max_holders;
  if (limit == 0) return;
  ++happenings_.permits;
  Expect(role_.slot >= 1 && role_.slot <= limit, Checker::kPermits, "a permit that does not exist");
  if (stage_.shape.clocks_step || stage_.AnyNodeForgot()) return;
  Expect(stage_.limit.Allows(limit, asked_), Checker::kPermits,
         "a permit by another number than the nodes were told");
}

// Returns whether this was the holder's step.
bool ModelUser::ChangesHands() {
  if (world_.healed() || !Extends()) return false;
  if (role_.writes() && random_.Chance(40)) {
    Downgrade();
    return true;
  }
  if (!random_.Chance(8)) return false;
  PassOn();
  return true;
}

// Readers may come in from now on, whatever the answer is.
void ModelUser::Downgrade() {
  if (stage_.trace.on()) Say("downgrades " + Joined(names_));
  role_.kind = Role::Kind::kReader;
  stage_.beliefs.Downgrade(this);
  const auto call = client_.BeginCall(ModelLink::kCommandTimeout);
  const auto done = [this, call](const absl::Status& status) {
    client_.EndCall(call);
    happenings_.downgraded += status.ok() ? 1 : 0;
  };
  engine().Downgrade(id_, done, client_.now());
  Continue();
}

// Detaches the lock, and takes it over by its token as another process would. It may be lost.
void ModelUser::PassOn() {
  const std::string token = Token();
  if (stage_.trace.on()) Say("passes on " + token);
  stage_.taken_over.emplace(engine().token(id_));
  EndBelief();
  engine().Forget(id_, client_.now());
  options_.auto_extend = lost_ = false;
  options_.max_hold = milliseconds(0);
  lost_at_ = kNever;
  id_ = engine().Attach(names_, token, client_.now());
  engine().Observe(id_, this);
  const auto call = client_.BeginCall(ModelLink::kCommandTimeout);
  const auto done = [this, call](const absl::Status& status) {
    client_.EndCall(call);
    if (!status.ok()) return After(nanoseconds(0), &ModelUser::Release);
    ++happenings_.passed_on;
    Continue();
  };
  engine().Extend(id_, Ttl(), done, client_.now());
}

// The engine is not told, so it goes on extending and repairing the lock.
void ModelUser::SufferBreak() {
  if (stage_.trace.on()) Say("has its lock broken: " + Token());
  EndBelief();
  broken_ = true;
  stage_.breaker->BreakLock(names_, Token());
}

// The connections break before or after the nodes have executed the release. Sometimes a break
// comes too late, and finds the lock released.
void ModelUser::ReleaseAcrossResets() {
  const auto reset = [this, names = names_, token = Token()] {
    if (world_.healed() || client_.dead()) return;
    for (int node = 0; node < stage_.shape.nodes; ++node) {
      ++happenings_.faults[Fault::kBrokenConnection];
      client_.link(node).Break({Vote::kDown, "Connection reset by peer"});
    }
    if (random_.Chance(50)) stage_.breaker->BreakLock(names, token);
  };
  for (int node = 0; node < stage_.shape.nodes; ++node) {
    client_.link(node).StallReplies(milliseconds(20));
  }
  world_.After(UpTo(20), reset);
  Release();
}

// Rule 17: a release reports a break that its tombstones prove, and no loss that did not happen.
void ModelUser::CheckReleaseResult(const std::string& nonce, TimePoint called,
                                   const absl::Status& result) {
  if (stage_.AnyNodeForgot()) return;
  bool broken_everywhere = true;
  bool released_everywhere = true;
  for (const auto& node : stage_.nodes) {
    const ModelNode::Removal* const removal = node->RemovalOf(nonce);
    if (removal == nullptr) return;
    const bool has_tombstone =
        removal->by_token && world_.now() < removal->when + client_.max_ttl();
    broken_everywhere = broken_everywhere && has_tombstone && removal->when < called;
    released_everywhere = released_everywhere && !removal->by_token;
  }
  if (stage_.evicted_tombstones.contains(nonce)) broken_everywhere = false;
  Expect(!broken_everywhere || !result.ok(), Checker::kLiveness,
         "the release of a broken lock succeeded");
  Expect(!released_everywhere || !IsLost(result), Checker::kLiveness,
         "a release that deleted the lock reported it as lost");
}

std::string ModelUser::Token() {
  return std::string(engine().token(id_)) + (role_.writes() ? "" : TokenSuffix(role_.slot));
}

}  // namespace holdfast::core
