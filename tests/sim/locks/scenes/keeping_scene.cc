#include "sim/locks/scenes/keeping_scene.h"

#include "holdfast/errors.h"

namespace holdfast::core {
namespace {

constexpr std::uint64_t kSceneCallId = 1;
constexpr milliseconds kSceneKeepFor{2'000};
constexpr milliseconds kAllConnected{200};
constexpr milliseconds kFewRoundTrips{40};
// A call waits for half of its command timeout at most.
constexpr milliseconds kLongestKeepingCall = ModelLink::kCommandTimeout / 2 + kFewRoundTrips;

}  // namespace

int CountKeeping(Stage& stage, const std::string& name, std::string_view nonce, nanoseconds time) {
  const auto is_kept = [&](const ModelNode::Lock& lock) {
    return lock.key.ends_with(":" + name) && lock.nonce == nonce &&
           milliseconds(lock.rest_ms) >= time;
  };
  return static_cast<int>(std::ranges::count_if(stage.nodes, [&](const auto& node) {
    return node->forgot() || std::ranges::any_of(node->locks(), is_kept);
  }));
}

KeepingScene::KeepingScene(ModelClient& client)
    : client_(client),
      stage_(client.stage()),
      world_(stage_.world),
      random_(world_.NewStream()),
      obstacle_(stage_.shape.obstacle),
      odd_node_(random_.Below(stage_.shape.nodes)),
      options_{.ttl = client.max_ttl(),
               .retry_delay = 50ms,
               .auto_extend = false,
               .keep_for = kSceneKeepFor} {
  options_.retry_jitter = 0ms;
  if (random_.Chance(50) || obstacle_ == Obstacle::kSlowConnect) options_.wait = 400ms;
  if (obstacle_ == Obstacle::kSlowConnect) {
    client_.link(odd_node_).SlowDownHandshakes(80ms);
    client_.Do([this] { Acquire(); });
    return;
  }
  world_.After(kAllConnected, [this] {
    SetObstacle();
    client_.Do([this] { Acquire(); });
  });
}

void KeepingScene::SetObstacle() {
  ModelNode& node = *stage_.nodes[odd_node_];
  const std::string rival = std::string(kNonceDigits, 'b') + ":1:rival";
  switch (obstacle_) {
    case Obstacle::kNone:
    case Obstacle::kSlowConnect:
    case Obstacle::kCutOffMasters:
      break;
    case Obstacle::kRivalsAttempt:
      node.SetLock(names_.front(), rival, milliseconds(5 + random_.Below(40)));
      break;
    case Obstacle::kLeftoverKey:
      node.SetLock(names_.front(), rival, 400ms);
      break;
    case Obstacle::kSlowNode:
      client_.link(odd_node_).StallRequests(70ms);
      break;
    case Obstacle::kSilentNode:
      client_.link(odd_node_).StallRequests(150ms);
      break;
    case Obstacle::kRefusedExtension:
      node.Refuse(Refusal(Refusal::Kind::kDeniedCommand, "PEXPIRE"), 300ms);
      break;
    case Obstacle::kCutConnections:
      client_.AtExtension([this](const std::string&) { CutAllConnections(); });
      break;
    case Obstacle::kDeniedTakeoverLock:
      if (random_.Chance(50)) options_.keep_for = {};
      for (const auto& each : stage_.nodes) {
        each->Refuse(Refusal(Refusal::Kind::kDeniedKeys, "takeover"), 600ms);
      }
      break;
  }
}

void KeepingScene::Acquire() {
  asked_at_ = world_.now();
  const auto done = [this](Engine&, const absl::StatusOr<LeaseId>& id) {
    if (id.ok()) {
      OnAcquired(*id);
    } else {
      OnFailed(id.status());
    }
  };
  client_.engine().Acquire(kSceneCallId, names_, options_, done, client_.now());
}

void KeepingScene::CutAllConnections() {
  if (std::exchange(has_cut_, true)) return;
  world_.After(nanoseconds(1), [this] {
    for (int node = 0; node < stage_.shape.nodes; ++node) {
      client_.link(node).HoldUp(1ms);
      client_.link(node).Block(800ms);
    }
  });
  if (random_.Chance(50)) return;
  world_.After(random_.Between(1ms, 100ms), [this] {
    client_.Do([this] { client_.engine().Cancel(kSceneCallId, client_.now()); });
  });
}

void KeepingScene::OnAcquired(LeaseId id) {
  token_ = client_.engine().token(id);
  stage_.leases[token_].fence = client_.engine().fence(id);
  stage_.leases[token_].Prolong(world_.now() + options_.ttl);
  client_.keys().LetExpire(token_);
  if (obstacle_ == Obstacle::kCutOffMasters) {
    HoldOnCutOffMasters(id);
    return;
  }
  client_.engine().Forget(id, client_.now());
  if (obstacle_ == Obstacle::kDeniedTakeoverLock) {
    world_.After(1ms, [this] { client_.Do([this] { TakeOver(); }); });
    return;
  }

  const bool passes = obstacle_ == Obstacle::kSlowConnect ||
                      obstacle_ == Obstacle::kRivalsAttempt || obstacle_ == Obstacle::kSlowNode;
  if (passes) {
    const int keeping = CountKeeping(stage_, names_.front(), token_, kSceneKeepFor / 2);
    Expect(keeping == stage_.shape.nodes, "a healthy node lacks a kept lock");
  } else {
    Expect(world_.now() - asked_at_ <= kLongestKeepingCall, "a call waits too long for a node");
  }
  Expect(client_.kept_without_spare() == (passes ? 0 : 1), "a wrong report of a missing spare");
  const int keeping = CountKeeping(stage_, names_.front(), token_, kSceneKeepFor - kFewRoundTrips);
  Expect(keeping >= stage_.shape.quorum, "the wait for a node has used up kept time");
}

void KeepingScene::HoldOnCutOffMasters(LeaseId id) {
  constexpr milliseconds kDelay{60};
  for (int node = 0; node < stage_.shape.nodes; ++node) client_.link(node).StallRequests(kDelay);
  const TimePoint latest_end = world_.now() + kSceneKeepFor + kDelay + kFewRoundTrips;
  cut_off_at_ = world_.now() + 500ms;
  world_.At(cut_off_at_, [this, latest_end] {
    Expect(CountKeeping(stage_, names_.front(), token_, latest_end - world_.now()) == 0,
           "extensions have moved the kept time");
    for (const auto& node : stage_.nodes) {
      node->Refuse(Refusal(Refusal::Kind::kNoReplicas), kSceneKeepFor);
    }
  });
  ExtendUntilLost(id);
}

void KeepingScene::ExtendUntilLost(LeaseId id) {
  const auto done = [this, id](const absl::Status& status) {
    if (IsLost(status)) {
      Expect(world_.now() > cut_off_at_, "a lock is lost without a cause");
      world_.After(1ms, [this, id] {
        client_.Do([this, id] { client_.engine().Forget(id, client_.now()); });
      });
      return;
    }
    Expect(world_.now() < cut_off_at_ + options_.ttl,
           "a holder outlasts its ttl on masters that are cut off");
    ExtendUntilLost(id);
  };
  const auto extend = [this, id, done] {
    client_.engine().Extend(id, options_.ttl, done, client_.now());
  };
  world_.After(1ms, [this, extend] { client_.Do(extend); });
}

void KeepingScene::OnFailed(const absl::Status& status) {
  Expect(obstacle_ == Obstacle::kCutConnections, "a call fails because of one node");
  Expect(GetFailure(status).value_or(Failure()).may_stay_taken,
         "a failed call leaves a kept lock in silence");
  world_.After(2 * ModelLink::kCommandTimeout, [this] {
    Expect(client_.keys_left_behind() == stage_.shape.nodes,
           "the release of a failed attempt misses nodes in silence");
  });
}

void KeepingScene::TakeOver() {
  const auto done = [this](Engine& engine, const absl::StatusOr<LeaseId>& id) {
    Expect(absl::IsPermissionDenied(id.status()), "a worker goes on without its takeover lock");
    if (id.ok()) engine.Forget(*id, client_.now());
  };
  TakeoverRequest request = {.names = names_,
                             .token = token_,
                             .takeover_lock_name = "takeover:" + token_,
                             .options = {.ttl = options_.ttl}};
  client_.engine().TakeOver(kSceneCallId + 1, std::move(request), done, client_.now());
}

}  // namespace holdfast::core
