#include "sim/jobs/attempt.h"

#include "lock/core/key_set.h"
#include "lock/core/run_outcome.h"

namespace holdfast::core::job_sim {
namespace {

constexpr char kNonceMark[] = "e71c";  // E7

// The indexes of the fields in fire.lua's answer OPEN.
enum OpenAnswerField { kNextNumber = 2, kNextTime, kHoldsLock };

// Returns the servers that have given this answer. The answer "" is a grant.
NodeSet Saying(const QueryResult& result, std::string_view word) {
  NodeSet nodes;
  for (int i = 0; i < std::ssize(result.nodes); ++i) {
    const holdfast::Reply& reply = result.nodes[i].reply;
    if (!reply.is_nil() && (reply.is_array() ? reply[0] : reply).text() == word) nodes.set(i);
  }
  return nodes;
}

class Attempt : public std::enable_shared_from_this<Attempt> {
 public:
  Attempt(World& world, Process& process, Ledger& job, const Mishaps& mishaps, AttemptPlan plan)
      : world_(world), process_(process), job_(job), mishaps_(mishaps), plan_(std::move(plan)) {
    if (world.random.Chance(mishaps.bare_quorums)) ReachOnly(world.quorum());
    if (mishaps.lacks_quorum) ReachOnly(world.quorum() - 1);
  }

  void Check() {
    nonce_ = absl::StrCat(kNonceMark, absl::Hex(world_.random.Next(), absl::kZeroPad16),
                          std::string(12, '0'));
    Fire("", &Attempt::Acquire);
  }

 private:
  using Step = void (Attempt::*)(const QueryResult&);

  void ReachOnly(int count) {
    const int first = world_.random.Below(world_.size());
    reached_ = {};
    for (int i = 0; i < count; ++i) reached_.set((first + i) % world_.size());
  }
  void Ask(const Script& script, std::string_view third_key, std::vector<std::string> arguments,
           Step next) {
    const std::string& name = job_.spec.name;
    Query query = {&script, {std::string(kGuardKey), name}, std::move(arguments), reached_};
    if (!third_key.empty()) query.keys.push_back(std::string(third_key) + name);
    if (world_.random.Chance(mishaps_.stalls)) world_.Stall(process_, world_.Between(0s, 8s));
    world_.Send(process_, std::move(query), [self = shared_from_this(), next](QueryResult result) {
      if (next != nullptr) std::invoke(next, *self, result);
    });
  }
  void After(milliseconds delay, void (Attempt::*next)()) {
    world_.After(process_, delay, [self = shared_from_this(), next] { std::invoke(next, *self); });
  }
  bool Quorum(NodeSet nodes) const { return nodes.count() >= world_.quorum(); }
  // The servers that may have executed a request although they have not answered.
  NodeSet Silent(const QueryResult& result) const {
    NodeSet nodes;
    for (int i = 0; i < std::ssize(result.nodes); ++i) {
      if (reached_.test(i) && result.nodes[i].reply.is_nil()) nodes.set(i);
    }
    return nodes;
  }
  // If a quorum has missed the release, others see a run in progress until the lock expires.
  void Unclaim(const QueryResult& release) {
    job_.Unclaimed(nonce_, world_.now() + (Quorum(Silent(release)) ? kLockTtl : 0ms));
  }
  JobTime clock() const { return world_.now() + process_.skew; }
  bool is_marked() const { return plan_.recoveries > 0; }

  void Fire(const std::string& fence, Step next) {
    const std::string no_catch_up = "0";
    std::vector<std::string> arguments = {
        nonce_,     Digits(plan_.planned), Digits(plan_.apart), fence,
        retention_, process_.name,         no_catch_up};
    arguments.insert(arguments.end(), over_.begin(), over_.end());
    if (plan_.trigger == Trigger::kTimer) arguments.emplace_back("timer");
    if (plan_.trigger == Trigger::kRepeat) arguments.emplace_back("repeat");
    if (is_marked()) {
      arguments.push_back(
          absl::StrCat("recover:", plan_.recoveries, ":", recovery_, ":", Digits(recorded_time_)));
    }
    if (job_.spec.lost_votes_policy == Unknown::kRun) arguments.emplace_back("run");
    Ask(kFireScript, kRunRecordsPrefix, std::move(arguments), next);
  }

  // As with `waits_for_result = false`, this very run counts as done while it holds the lock.
  static NodeSet SayingDone(const QueryResult& result) {
    NodeSet nodes = Saying(result, "DONE");
    for (const int node : Saying(result, "OPEN")) {
      if (result.nodes[node].reply[kHoldsLock].integer() == 1) nodes.set(node);
    }
    return nodes;
  }

  // Returns whether the nodes ask for a higher number than this attempt has tried (J26).
  bool SwitchToRecovery(const QueryResult& marks) {
    const int tried = recovery_;
    for (const int node : Saying(marks, "OPEN")) {
      const holdfast::Reply& open = marks.nodes[node].reply;
      if (open[kNextNumber].integer() <= recovery_) continue;
      recovery_ = static_cast<int>(open[kNextNumber].integer());
      recorded_time_ = JobTime(milliseconds(open[kNextTime].integer()));
    }
    return recovery_ > tried;
  }

  void Acquire(const QueryResult& check) {
    if (Quorum(SayingDone(check)) || Quorum(Saying(check, "RUNS"))) return plan_.on_over("", false);
    valid_till_ = world_.now() + kLockTtl;
    Ask(kAcquireScript, "holdfast:fence:",
        {nonce_, Digits(kLockTtl), "$deadline", "$pass", "0", retention_, process_.name},
        &Attempt::Mark);
  }

  void Mark(const QueryResult& grants) {
    if (!Quorum(Saying(grants, ""))) return Withdraw();
    const bool dies = mishaps_.dies_at_record && mishaps_.dies_at_record(process_);
    if (dies) ReachOnly(std::max(world_.quorum() - 1, 1));
    Fire("0", &Attempt::Start);
  }

  void Start(const QueryResult& marks) {
    const NodeSet voters = Saying(marks, "FIRED") | Saying(marks, "UNSURE");
    may_repeat_ = !Saying(marks, "UNSURE").none();
    last_try_ = Saying(marks, "FORGOT").count() > world_.size() - world_.quorum();
    over_.push_back(nonce_);
    if (Quorum(voters | Silent(marks))) job_.Claimed(nonce_, plan_.planned);
    repeats_at_once_ = !Quorum(voters) && !last_try_ && SwitchToRecovery(marks);
    if (!Quorum(voters) || world_.now() >= valid_till_) return Withdraw();
    last_try_ = true;
    if (!plan_.may_start()) return Withdraw();
    failed_start_ = plan_.hesitates > 0ms || world_.random.Chance(mishaps_.failed_starts);
    if (failed_start_) return After(plan_.hesitates, &Attempt::Withdraw);
    Run(*voters.begin());
  }

  void Run(int voter) {
    world_.Say(process_.name, "runs ", job_.spec.name, " for ", Show(plan_.planned),
               recovery_ > 0 ? absl::StrCat(", as recovery ", recovery_) : "");
    job_.Started(process_, plan_.planned, began_, plan_.apart, may_repeat_);
    const bool overlaps = job_.spec.overlap == Overlap::kAllow;
    run_ = {{.planned = recorded_time_, .began = clock(), .owner = process_.name}, nonce_};
    if (is_marked()) run_.mark = recovery_;
    if (job_.run_starts) {
      start_ = &job_.run_starts->Add({.run = plan_.planned,
                                      .nonce = nonce_,
                                      .owner = process_.name,
                                      .number = run_.mark,
                                      .valid_until = AsTimePoint(valid_till_)});
    }
    run_.run.overlaps = overlaps;
    run_.run.may_repeat = may_repeat_;
    run_.run.trigger = plan_.trigger;
    ends_ =
        world_.now() + world_.Between(20ms, world_.random.Chance(mishaps_.long_runs) ? 12s : 300ms);
    if (mishaps_.run_time > 0ms) ends_ = world_.now() + mishaps_.run_time;
    if (plan_.lasts > 0ms) ends_ = world_.now() + plan_.lasts;
    if (mishaps_.on_start) mishaps_.on_start(process_, voter);
    plan_.on_run(run_);
    if (overlaps) Release(nullptr);
    After(std::min(ends_ - world_.now(), kLockTtl / 3), &Attempt::Continue);
  }

  void Continue() {
    const bool is_stopped = start_ != nullptr && plan_.is_told_to_stop();
    if (world_.now() < ends_ && !is_stopped) {
      if (!IsLost()) Extend();
      return After(std::min(ends_ - world_.now(), kLockTtl / 3), &Attempt::Continue);
    }
    const RunEnd end = {
        .result = kOutcomeOk, .was_told_to_stop = is_stopped, .is_recoverable = is_marked()};
    run_.run.ended = clock();
    run_.run.outcome = OutcomeOfRun(end, IsLost() ? Loss::kLost : Loss::kNone);
    if (start_ != nullptr) NoteEnd(is_stopped || IsLost());
    Ask(kEndedScript, kRunRecordsPrefix, {nonce_, retention_, run_.run.outcome},
        is_marked() ? &Attempt::ReleaseAfterEnd : nullptr);
    if (!is_marked()) Release(&Attempt::End);
  }

  // Only the runs of a job with `recoveries` are ever lost or stopped.
  bool IsLost() const { return start_ != nullptr && world_.now() >= valid_till_; }

  void Extend() {
    if (!extension_sent_at_) extension_sent_at_ = world_.now();
    Ask(kExtendScript, "", {nonce_, Digits(kLockTtl), "$deadline", "$config"},
        &Attempt::OnExtended);
  }

  void OnExtended(const QueryResult& result) {
    const std::optional<JobTime> sent_at = std::exchange(extension_sent_at_, std::nullopt);
    if (start_ == nullptr || !sent_at || IsLost() || !Quorum(Saying(result, "EXTENDED"))) return;
    valid_till_ = *sent_at + kLockTtl;
    start_->valid_until = AsTimePoint(valid_till_);
  }

  void NoteEnd(bool is_interrupted) {
    world_.Say(process_.name, "ends ", Show(plan_.planned), ": ", run_.run.outcome);
    if (is_interrupted) {
      start_->state = RunStarts::Start::State::kInterrupted;
    } else {
      job_.run_starts->Finish(*start_, run_.run.outcome);
    }
  }

  void ReleaseAfterEnd(const QueryResult&) { Release(&Attempt::End); }

  void Release(Step next) {
    Ask(kReleaseScript, "holdfast:fence:", {nonce_, retention_, "0"}, next);
  }

  void End(const QueryResult& release) {
    Unclaim(release);
    plan_.on_run(run_);
    plan_.on_over("", false);
  }

  void Withdraw() {
    Ask(kWithdrawScript, kRunRecordsPrefix, {nonce_, retention_}, &Attempt::Retry);
  }

  void Retry(const QueryResult& withdrawal) {
    Unclaim(withdrawal);
    if (std::exchange(repeats_at_once_, false)) return Check();
    if (!last_try_ && world_.now() < began_ + plan_.wait) {
      return After(world_.Between(10ms, 300ms), &Attempt::Check);
    }
    world_.Say(process_.name, "gives up ", job_.spec.name, " for ", Show(plan_.planned),
               failed_start_ ? ", which it could not start" : "");
    // Only for a recovery does a scheduler tell a failure from a refusal, which has no error.
    plan_.on_over(is_marked() ? "the attempt has failed" : "", failed_start_);
  }

  World& world_;
  Process& process_;
  Ledger& job_;
  const Mishaps& mishaps_;
  const AttemptPlan plan_;
  const JobTime began_ = world_.now();
  const std::string retention_ = Digits(kRunRecordRetention);
  NodeSet reached_ = NodeSet::First(kMaxNodes);
  std::string nonce_;
  std::vector<std::string> over_;  // The nonces that may have marks.
  int recovery_ = 0;
  JobTime recorded_time_ = plan_.planned;
  bool repeats_at_once_ = false;
  JobTime valid_till_{};
  std::optional<JobTime> extension_sent_at_;  // Of the oldest one without an answer.
  JobTime ends_{};
  bool last_try_ = false;
  bool may_repeat_ = false;
  bool failed_start_ = false;
  StartedRun run_;
  RunStarts::Start* start_ = nullptr;  // Null unless the job has `recoveries`.
};

}  // namespace

void StartAttempt(World& world, Process& process, Ledger& job, const Mishaps& mishaps,
                  AttemptPlan plan) {
  if (mishaps.hangs) return;
  std::make_shared<Attempt>(world, process, job, mishaps, std::move(plan))->Check();
}

}  // namespace holdfast::core::job_sim
