#include "sim/locks/keeping_user.h"

#include "holdfast/errors.h"
#include "sim/locks/scenes/keeping_scene.h"

namespace holdfast::core {
namespace {

// A call with several stages continues after each pause of its process. It only has to end.
constexpr std::chrono::hours kNoCallLimit{1};

// Without faults, all requests have taken effect after this time.
constexpr milliseconds kQuickRequests{50};

// E4: a shadow may expire this long after its key.
constexpr milliseconds kShadowLag{50};

// K1: a quorum has the lock until its kept time, unless somebody releases it or nodes lose data.
void CheckStillKept(Stage& stage, const std::vector<std::string>& names, const std::string& nonce) {
  if (stage.leases[nonce].is_released) return;
  for (const std::string& name : names) {
    const auto is_excused_or_keeps = [&](const auto& node) {
      return node->forgot() || node->Holds(name, nonce, Role());
    };
    const auto count = std::ranges::count_if(stage.nodes, is_excused_or_keeps);
    stage.findings.Expect(count >= stage.shape.quorum, Checker::kKept,
                          "a kept lock has ended before its time");
  }
}

// K4: the lock does not wait for the end of its ttl.
void CheckEnded(Stage& stage, const std::string& name, const std::string& nonce) {
  const auto keeps = [&](const auto& node) { return node->Holds(name, nonce, Role()); };
  stage.findings.Expect(std::ranges::count_if(stage.nodes, keeps) < stage.shape.quorum,
                        Checker::kKept, "a finished lock outlasts its kept time");
}

// K6: nobody can release a blocker, so it must not last for a kept time.
void CheckNoLongBlocker(Stage& stage) {
  const milliseconds longest = stage.shape.max_ttl + KeyWatch::kSlack;
  for (const auto& node : stage.nodes) {
    // Such a node may have copied a short blocker with another clock's expiry.
    if (node->forgot()) continue;
    for (const ModelNode::Lock& lock : node->locks()) {
      stage.findings.Expect(!lock.is_blocker || lock.rest_ms <= longest.count(), Checker::kKept,
                            "a blocker has replaced a kept lock");
    }
  }
}

}  // namespace

KeepingUser::KeepingUser(ModelClient& client)
    : client_(client), stage_(client.stage()), world_(stage_.world), random_(world_.NewStream()) {
  client.AtDeath([this] { EndBelief(); });
  // Requests do not say which of several users has made them.
  if (stage_.shape.users == 1) {
    client.AtExtension([this](const std::string& nonce) {
      // After NOSCRIPT, the extension of an earlier lock may be sent again during a later call.
      const bool is_first_extension = all_extended_nonces_.insert(nonce).second;
      if (is_first_extension) extended_nonces_.insert(nonce);
    });
  }
  After(UpTo(50), &KeepingUser::Begin);
}

void KeepingUser::Say(const std::string& what) const {
  if (stage_.trace.on()) stage_.trace.Say(client_.name(), what);
}

void KeepingUser::After(nanoseconds pause, void (KeepingUser::*act)()) {
  world_.After(pause, [this, act] { client_.Do([this, act] { (this->*act)(); }); });
}

AcquireOptions KeepingUser::DrawOptions() {
  AcquireOptions options = {.ttl = client_.max_ttl()};
  if (random_.Chance(50)) options.ttl = milliseconds(100 + random_.Below(400));
  if (stage_.shape.has_busy_workers) options.ttl = milliseconds(60 + random_.Below(150));
  if (random_.Chance(50)) options.wait = milliseconds(1 + random_.Below(1'000));
  options.retry_delay = milliseconds(50 + random_.Below(100));
  options.retry_jitter = milliseconds(random_.Below(20));
  options.fair = stage_.shape.queues;
  options.auto_extend = random_.Chance(50);
  if (options.auto_extend && random_.Chance(25)) {
    options.max_hold = options.ttl + milliseconds(random_.Below(500));
  }
  if (random_.Chance(20)) options.owner = "somebody: a reason";
  return options;
}

std::uint64_t KeepingUser::NewCallId() {
  const std::uint64_t call_id = ++stage_.last_call_id;
  was_cancelled_ = random_.Chance(15);
  if (!was_cancelled_) return call_id;
  world_.After(UpTo(random_.Chance(50) ? 15 : 300), [this, call_id] {
    client_.Do([this, call_id] { engine().Cancel(call_id, client_.now()); });
  });
  return call_id;
}

// --- Getting a lock ---------------------------------------------------------------------------

void KeepingUser::Begin() {
  if (world_.healed()) return;
  if (stage_.shape.evicts()) CheckNoLongBlocker(stage_);
  options_ = DrawOptions();
  asked_at_ = world_.now();
  is_worker_ =
      !stage_.task.token.empty() && random_.Chance(stage_.shape.has_busy_workers ? 95 : 65);
  if (is_worker_) {
    TakeOver();
  } else {
    Acquire();
  }
}

void KeepingUser::Acquire() {
  names_ = {"a"};
  if (random_.Chance(15)) names_.emplace_back("b");
  if (random_.Chance(80)) {
    options_.keep_for = milliseconds(50 + random_.Below(random_.Chance(60) ? 3'000 : 300));
  }
  if (stage_.shape.has_busy_workers) options_.keep_for = milliseconds(3'000);
  Say("wants " + Joined(names_) + ", kept for " + FormatDuration(options_.keep_for));
  extended_nonces_.clear();
  earlier_spare_reports_ = client_.kept_without_spare();
  const auto call = client_.BeginCall(kNoCallLimit);
  const auto done = [this, call](Engine&, const absl::StatusOr<LeaseId>& id) {
    client_.EndCall(call);
    if (id.ok()) {
      OnAcquired(*id);
      return;
    }
    Say("does not get it: " + TextOf(id.status()));
    ++stage_.happenings.refused;
    if (!GetFailure(id.status()).value_or(Failure()).may_stay_taken) CheckNotLeftTaken();
    After(UpTo(150), &KeepingUser::Begin);
  };
  engine().Acquire(NewCallId(), names_, options_, done, client_.now());
}

void KeepingUser::OnAcquired(LeaseId id) {
  ++stage_.happenings.acquired;
  token_ = engine().token(id);
  Stage::Lease& lease = stage_.leases[token_];
  lease.fence = engine().fence(id);
  Hold(id);
  const bool is_kept = options_.keep_for.count() > 0;
  Expect(IsTokenOfKeptLock(token_) == is_kept, "a token does not show whether its lock is kept");
  if (!is_kept) return;
  ++stage_.happenings.kept_for;
  CheckSpareNode();
  lease.kept_since = world_.now();
  lease.kept_until = world_.now() + options_.keep_for;
  // The nodes count from the request, which follows the start of the validity, by their own clocks.
  lease.surely_kept_until =
      CertainUntil(valid_until_ - options_.ttl, options_.keep_for, /*drift_factor=*/0.02);
  if (lease.surely_kept_until < world_.now()) return;
  world_.At(lease.surely_kept_until, [&stage = stage_, names = names_, nonce = token_] {
    CheckStillKept(stage, names, nonce);
  });
}

// K7: a kept lock has a node to spare, or is reported.
void KeepingUser::CheckSpareNode() {
  const Shape& shape = stage_.shape;
  const bool was_reported = client_.kept_without_spare() > earlier_spare_reports_;
  const nanoseconds rest =
      CertainUntil(asked_at_, options_.keep_for, /*drift_factor=*/0.02) - world_.now();
  if (was_reported || shape.nodes == shape.quorum || shape.seats || rest <= 0ms) return;
  Expect(CountKeeping(stage_, names_.front(), token_, rest) > shape.quorum,
         "a kept lock has no node to spare, and is not reported");
}

// K8: a call that has failed without a warning blocks the name for a ttl at most.
void KeepingUser::CheckNotLeftTaken() {
  const auto is_left = [this](const ModelNode::Lock& lock) {
    return extended_nonces_.contains(std::string(lock.nonce)) &&
           milliseconds(lock.rest_ms) > options_.ttl;
  };
  const auto is_free = [&](const auto& node) {
    return node->forgot() || std::ranges::none_of(node->locks(), is_left);
  };
  Expect(std::ranges::count_if(stage_.nodes, is_free) >= stage_.shape.quorum,
         "a failed call leaves a kept lock in silence");
}

// The queue delivers its latest task to any number of workers, even after the task has been done.
void KeepingUser::TakeOver() {
  names_ = stage_.task.names;
  token_ = stage_.task.token;
  Say("wants to take over " + token_ + " for " + FormatDuration(options_.ttl));
  const auto call = client_.BeginCall(kNoCallLimit);
  const auto done = [this, call](Engine&, const absl::StatusOr<LeaseId>& id) {
    client_.EndCall(call);
    if (id.ok()) {
      ++stage_.happenings.taken_over;
      Hold(*id);
    } else {
      OnNotTakenOver(id.status());
    }
  };
  TakeoverRequest request = {.names = names_,
                             .token = token_,
                             .takeover_lock_name = takeover_lock_name(),
                             .options = options_};
  engine().TakeOver(NewCallId(), std::move(request), done, client_.now());
}

void KeepingUser::OnNotTakenOver(const absl::Status& status) {
  Say("does not take it over: " + TextOf(status));
  ++stage_.happenings.not_taken_over;
  const nanoseconds took = world_.now() - asked_at_;
  // The takeover lock may have been lost meanwhile, and is then left to expire (rule 7).
  if (took > options_.ttl / 2) client_.keys().LetNameExpire(takeover_lock_name());
  if (IsLost(status)) {
    const Stage::Lease& lease = stage_.leases[token_];
    const bool must_exist =
        world_.now() < lease.surely_kept_until && !lease.is_released && !stage_.AnyNodeForgot();
    Expect(!must_exist, "a worker drops a task whose lock is still kept");
    if (stage_.task.token == token_ && random_.Chance(50)) stage_.task = {};
  }
  if (IsHeldByOther(status) && stage_.shape.is_faultless && !was_cancelled_) {
    Expect(took >= milliseconds(500) - kQuickRequests, "a worker does not wait for a detach");
  }
  After(UpTo(150), &KeepingUser::Begin);
}

void KeepingUser::Hold(LeaseId id) {
  Say("holds " + token_);
  id_ = id;
  was_told_of_loss_ = false;
  lost_at_ = kNever;
  engine().Observe(id, this);
  After(UpTo(80), &KeepingUser::NextStep);
}

// --- Holding it, and giving it up -------------------------------------------------------------

void KeepingUser::NextStep() {
  const bool hands_on_at_once = stage_.shape.has_busy_workers && !is_worker_;
  if (!hands_on_at_once && !world_.healed() && random_.Chance(is_lost() ? 30 : 55)) {
    if (random_.Chance(40)) Extend();
    After(UpTo(random_.Chance(70) ? 80 : 500), &KeepingUser::NextStep);
    return;
  }
  EndBelief();
  if (is_lost()) {
    client_.keys().LetExpire(token_);
    client_.keys().LetNameExpire(takeover_lock_name());
  }
  const int choice = random_.Below(100);
  if (hands_on_at_once || choice < 50) {
    Detach();
  } else if (choice < 75 && !is_worker_) {
    Finish();
  } else {
    Release();
  }
}

void KeepingUser::Extend() {
  Say("extends");
  const auto call = client_.BeginCall(ModelLink::kCommandTimeout);
  const auto done = [this, call](const absl::Status& status) {
    client_.EndCall(call);
    if (status.ok()) ++stage_.happenings.extended;
  };
  engine().Extend(id_, options_.ttl, done, client_.now());
}

void KeepingUser::Detach() {
  Say("detaches");
  engine().Forget(id_, client_.now());
  // K4: the lock stays at least as long as it was valid.
  if (!is_lost()) {
    world_.At(valid_until_ - nanoseconds(1), [&stage = stage_, names = names_, nonce = token_] {
      if (!stage.leases[nonce].is_released) stage.CheckHeldOnQuorum(names.front(), nonce);
    });
  }
  if (!is_worker_) {
    stage_.taken_over.insert(token_);
    stage_.task = {.names = names_, .token = token_};
  }
  After(UpTo(100), &KeepingUser::Begin);
}

void KeepingUser::Finish() {
  Say("finishes");
  ++stage_.happenings.finished;
  const TimePoint kept_until = stage_.leases[token_].kept_until;
  if (world_.now() < kept_until) client_.keys().LetExpire(token_);
  if (stage_.shape.is_faultless && !is_lost()) {
    const milliseconds lag = stage_.shape.evicts() ? kShadowLag : milliseconds(0);
    world_.At(std::max(kept_until, world_.now()) + kQuickRequests + lag,
              [&stage = stage_, name = names_.front(), nonce = token_] {
                CheckEnded(stage, name, nonce);
              });
  }
  if (random_.Chance(30)) {
    engine().Finish(id_, nullptr, client_.now());
    After(UpTo(100), &KeepingUser::Begin);
    return;
  }
  const auto call = client_.BeginCall(ModelLink::kCommandTimeout);
  const auto done = [this, call, was_lost = is_lost()](const absl::Status& status) {
    client_.EndCall(call);
    Expect(!was_lost || IsLost(status), "a loss is final");
    After(UpTo(100), &KeepingUser::Begin);
  };
  engine().Finish(id_, done, client_.now());
  if (random_.Chance(20)) CutOffSoon();
}

void KeepingUser::Release() {
  Say("releases");
  const bool was_lost = is_lost();
  Stage::Lease& lease = stage_.leases[token_];
  // A worker that has lost the lock leaves it to the next one (T3).
  if (!is_worker_ || !was_lost) lease.is_released = true;
  const bool must_report = !was_lost && world_.now() < lease.kept_until;
  const auto call = client_.BeginCall(kNoCallLimit);
  const auto done = [this, call, was_lost, must_report, had_lock = ReliableNodesWithLock(),
                     takeover_nonce = TakeoverNonce(),
                     reports = client_.keys_left_behind()](const absl::Status& status) {
    client_.EndCall(call);
    Say("has released: " + TextOf(status));
    Expect(!was_lost || IsLost(status), "a loss is final");
    if (status.ok()) ++stage_.happenings.released;
    const bool is_unsure = !status.ok() || client_.now() >= lost_at_;
    if (is_unsure) client_.keys().LetNameExpire(takeover_lock_name());
    if (is_worker_ && !status.ok() && !IsLost(status)) {
      world_.After(1s, [this, takeover_nonce] {
        Expect(!client_.keys().was_released(takeover_nonce),
               "a worker admits the next one, although its release may still arrive");
      });
    }
    const auto missed = std::ranges::count_if(
        ReliableNodesWithLock(), [&](ModelNode* node) { return had_lock.contains(node); });
    Expect(!must_report || missed <= client_.keys_left_behind() - reports,
           "a release has missed a node, and does not report it");
    After(UpTo(100), &KeepingUser::Begin);
  };
  engine().Release(id_, done, client_.now());
  if (random_.Chance(is_worker_ ? 70 : 15)) CutOffSoon();
}

void KeepingUser::CutOffSoon() {
  if (stage_.shape.is_faultless || world_.healed()) return;
  world_.After(nanoseconds(1), [this] {
    for (int node = 0; node < stage_.shape.nodes; ++node) {
      if (random_.Chance(15)) continue;
      ++stage_.happenings.faults[Fault::kBlockedConnection];
      client_.link(node).HoldUp(UpTo(800));
      client_.link(node).Block(UpTo(1'200));
    }
  });
}

// --- Beliefs ----------------------------------------------------------------------------------

std::set<ModelNode*> KeepingUser::ReliableNodesWithLock() const {
  std::set<ModelNode*> found;
  for (const auto& node : stage_.nodes) {
    if (!node->forgot() && node->Holds(names_.front(), token_, Role())) found.insert(node.get());
  }
  return found;
}

std::string KeepingUser::TakeoverNonce() const {
  std::map<std::string, int> node_counts;
  for (const auto& node : stage_.nodes) {
    for (const ModelNode::Lock& lock : node->locks()) {
      if (lock.key.ends_with(takeover_lock_name())) ++node_counts[std::string(lock.nonce)];
    }
  }
  for (const auto& [nonce, count] : node_counts) {
    if (count >= stage_.shape.quorum) return nonce;
  }
  return "";
}

void KeepingUser::CheckHeld() {
  for (const std::string& name : names_) stage_.CheckHeldOnQuorum(name, token_);
  if (!is_worker_ || stage_.AnyNodeForgot() || stage_.has_blocked) return;
  Expect(!TakeoverNonce().empty(), "a worker is certain without a takeover lock");
}

// Each user is a holder of its own, so two workers with one token are two holders.
bool KeepingUser::OnValidity(TimePoint valid_until, TimePoint lost_at) {
  Expect(!was_told_of_loss_, "a loss is final");
  Expect(valid_until <= client_.now() + options_.ttl, "a holder is certain for more than its ttl");
  // The holder may have seen the loss on its own clock before this update arrived.
  if (client_.now() >= lost_at_ && random_.Chance(50)) return false;
  Say("believes in it until " + stage_.trace.At(valid_until));
  valid_until_ = valid_until;
  lost_at_ = lost_at;
  believes_ = true;
  stage_.leases[token_].Prolong(valid_until);
  for (const std::string& name : names_) {
    const std::string wrong = stage_.beliefs.Begin(this, name, valid_until, world_.now());
    if (!wrong.empty()) stage_.findings.Add(Checker::kExclusion, wrong);
  }
  CheckHeld();
  world_.At(valid_until - nanoseconds(1), [this, valid_until] {
    if (believes_ && valid_until_ == valid_until) CheckHeld();
  });
  return true;
}

// The loss is reported early, so the holder may continue until the validity ends.
void KeepingUser::OnLost() {
  Say("hears that it is lost");
  Expect(!was_told_of_loss_, "a loss is told twice");
  const bool must_last = options_.auto_extend && options_.max_hold.count() == 0;
  Expect(!must_last || !stage_.shape.is_faultless, "a lock was not extended");
  was_told_of_loss_ = true;
  ++stage_.happenings.lost;
}

void KeepingUser::EndBelief() {
  stage_.beliefs.End(this);
  believes_ = false;
}

}  // namespace holdfast::core
