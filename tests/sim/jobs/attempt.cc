#include "sim/jobs/attempt.h"

#include "lock/core/key_set.h"

namespace holdfast::core::job_sim {
namespace {

constexpr milliseconds kLockTtl = 3s;

// Returns the servers that have given this answer. The answer "" is a grant.
constexpr char kNonceMark[] = "e71c";  // E7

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
    if (!world.random.Chance(mishaps.bare_quorums)) return;
    const int first = world.random.Below(world.size());
    reached_ = {};
    for (int i = 0; i < world.quorum(); ++i) reached_.set((first + i) % world.size());
  }

  void Check() {
    nonce_ = absl::StrCat(kNonceMark, absl::Hex(world_.random.Next(), absl::kZeroPad16),
                          std::string(12, '0'));
    Fire("", &Attempt::Acquire);
  }

 private:
  using Step = void (Attempt::*)(const QueryResult&);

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

  void Fire(const std::string& fence, Step next) {
    const std::string no_catch_up = "0";
    std::vector<std::string> arguments = {
        nonce_,     Digits(plan_.planned), Digits(plan_.apart), fence,
        retention_, process_.name,         no_catch_up};
    arguments.insert(arguments.end(), over_.begin(), over_.end());
    if (plan_.trigger == Trigger::kTimer) arguments.emplace_back("timer");
    if (plan_.trigger == Trigger::kRepeat) arguments.emplace_back("repeat");
    if (job_.spec.lost_votes_policy == Unknown::kRun) arguments.emplace_back("run");
    Ask(kFireScript, kRunRecordsPrefix, std::move(arguments), next);
  }

  void Acquire(const QueryResult& check) {
    if (Quorum(Saying(check, "DONE")) || Quorum(Saying(check, "RUNS"))) return plan_.on_over(false);
    valid_till_ = world_.now() + kLockTtl;
    Ask(kAcquireScript, "holdfast:fence:",
        {nonce_, Digits(kLockTtl), "$deadline", "$pass", "0", retention_, process_.name},
        &Attempt::Mark);
  }

  void Mark(const QueryResult& grants) {
    Quorum(Saying(grants, "")) ? Fire("0", &Attempt::Start) : Withdraw();
  }

  void Start(const QueryResult& marks) {
    const NodeSet voters = Saying(marks, "FIRED") | Saying(marks, "UNSURE");
    may_repeat_ = !Saying(marks, "UNSURE").none();
    last_try_ = Saying(marks, "FORGOT").count() > world_.size() - world_.quorum();
    over_.push_back(nonce_);
    if (Quorum(voters | Silent(marks))) job_.Claimed(nonce_, plan_.planned);
    if (!Quorum(voters) || world_.now() >= valid_till_) return Withdraw();
    last_try_ = true;
    if (!plan_.may_start()) return Withdraw();
    failed_start_ = plan_.hesitates > 0ms || world_.random.Chance(mishaps_.failed_starts);
    if (failed_start_) return After(plan_.hesitates, &Attempt::Withdraw);
    Run(*voters.begin());
  }

  void Run(int voter) {
    world_.Say(process_.name, "runs ", job_.spec.name, " for ", Show(plan_.planned));
    job_.Started(process_, plan_.planned, began_, plan_.apart, may_repeat_);
    const bool overlaps = job_.spec.overlap == Overlap::kAllow;
    run_ = {{.planned = plan_.planned, .began = clock(), .owner = process_.name}, nonce_};
    run_.run.overlaps = overlaps;
    run_.run.may_repeat = may_repeat_;
    run_.run.trigger = plan_.trigger;
    ends_ =
        world_.now() + world_.Between(20ms, world_.random.Chance(mishaps_.long_runs) ? 12s : 300ms);
    if (plan_.lasts > 0ms) ends_ = world_.now() + plan_.lasts;
    if (mishaps_.on_start) mishaps_.on_start(process_, voter);
    plan_.on_run(run_);
    if (overlaps) Release(nullptr);
    After(std::min(ends_ - world_.now(), kLockTtl / 3), &Attempt::Continue);
  }

  void Continue() {
    if (world_.now() < ends_) {
      Ask(kExtendScript, "", {nonce_, Digits(kLockTtl), "$deadline", "$config"}, nullptr);
      return After(std::min(ends_ - world_.now(), kLockTtl / 3), &Attempt::Continue);
    }
    run_.run.ended = clock();
    run_.run.outcome = "ok";
    Ask(kEndedScript, kRunRecordsPrefix, {nonce_, retention_, "ok"}, nullptr);
    Release(&Attempt::End);
  }

  void Release(Step next) {
    Ask(kReleaseScript, "holdfast:fence:", {nonce_, retention_, "0"}, next);
  }

  void End(const QueryResult& release) {
    Unclaim(release);
    plan_.on_run(run_);
    plan_.on_over(false);
  }

  void Withdraw() {
    Ask(kWithdrawScript, kRunRecordsPrefix, {nonce_, retention_}, &Attempt::Retry);
  }

  void Retry(const QueryResult& withdrawal) {
    Unclaim(withdrawal);
    if (!last_try_ && world_.now() < began_ + plan_.wait) {
      return After(world_.Between(10ms, 300ms), &Attempt::Check);
    }
    world_.Say(process_.name, "gives up ", job_.spec.name, " for ", Show(plan_.planned),
               failed_start_ ? ", which it could not start" : "");
    plan_.on_over(failed_start_);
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
  JobTime valid_till_{};
  JobTime ends_{};
  bool last_try_ = false;
  bool may_repeat_ = false;
  bool failed_start_ = false;
  StartedRun run_;
};

}  // namespace

void StartAttempt(World& world, Process& process, Ledger& job, const Mishaps& mishaps,
                  AttemptPlan plan) {
  if (mishaps.hangs) return;
  std::make_shared<Attempt>(world, process, job, mishaps, std::move(plan))->Check();
}

}  // namespace holdfast::core::job_sim
