// A node that runs the real scripts on a model of Redis, has its own clock, and checks the requests
// that reach it.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_MODEL_NODE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_MODEL_NODE_H_

#include "lock/core/connections/handshake.h"
#include "lock/core/engine/engine.h"
#include "lock/core/key_set.h"
#include "sim/locks/checks/shadows.h"
#include "sim/locks/refusal.h"
#include "sim/locks/request.h"
#include "sim/locks/stage.h"

namespace holdfast::core {

class ModelNode {
 public:
  // Hears what is published to its channel, as long as its connection stands.
  class Subscriber {
   public:
    virtual std::string_view channel() const = 0;
    virtual void Hear(std::string_view text) = 0;
    virtual void Break() = 0;

   protected:
    ~Subscriber() = default;
  };
  void Subscribe(Subscriber& subscriber) { subscribers_.push_back(&subscriber); }
  void Unsubscribe(Subscriber& subscriber) { std::erase(subscribers_, &subscriber); }
  void BreakSubscriptions() {
    for (Subscriber* const each : std::vector(subscribers_)) each->Break();
  }

  static constexpr std::string_view kKeyPrefix = "lock:";

  // A writer, a reader or a permit.
  struct Lock {
    std::string_view key;
    std::string_view nonce;
    std::int64_t rest_ms = 0;
    bool shared = false;
    int slot = 0;             // Negative: only claimed.
    bool is_blocker = false;  // It stands for holders that the node does not know (E6, E8).
  };

  // A release that has deleted all keys of a lease.
  struct Removal {
    TimePoint when;
    bool by_token = false;
  };

  // A `durable` node keeps its data over a restart. A node with a `tag` stands for that seat of a
  // cluster, whichever server has the seat.
  ModelNode(Stage& stage, LuaRunner& lua, int index, bool durable, std::string tag = "");

  const std::string& name() const { return name_; }

  bool durable() const { return durable_; }

  std::int64_t UnixUs() const;
  // The time until the next full second on the node's clock.
  nanoseconds RestOfSecond() const {
    return std::chrono::microseconds(1'000'000 - UnixUs() % 1'000'000);
  }
  void StepClock(nanoseconds by) { clock_offset_ += by; }
  // The node's keys outlive their leases until the clock is right again.
  void SetClockBack(nanoseconds by);

  // `connected` says whether the request's connection is still open. `life` identifies the server
  // at the end of that connection.
  Reply Execute(const Request& request, bool connected, unsigned life);
  // Executes joined requests and returns a reply for each.
  std::vector<Reply> Execute(std::span<const Request> joined, bool connected, unsigned life);

  // The answers of server `life` to a handshake that began at `sent`.
  HandshakeResult Greet(TimePoint sent, unsigned life);
  // Empties the script cache, as SCRIPT FLUSH does.
  void ForgetScripts();
  // Leaves only the scripts that a real client's handshake loads.
  void ForgetScriptsOfJobs();

  // Acts as a first client that declares the node a new installation.
  void Install(std::string_view fingerprint, milliseconds max_ttl);

  // No request reaches a stopped node. Each restart begins a new, numbered life.
  enum class Loss { kNothing, kSinceSave, kEverything };
  void Stop(Loss loss);
  void Start();
  void BeFollowed();
  bool up() const { return up_ && !cut_off_; }
  // For `pause`, the node answers every request with `error` and executes none.
  void AnswerErrors(std::string_view error, nanoseconds pause) {
    error_ = error;
    errors_until_ = world_.now() + pause;
  }
  // For `pause`, the node refuses some commands, also inside scripts.
  void Refuse(const Refusal& refusal, nanoseconds pause);
  bool RefusesChannel(std::string_view channel) {
    return IsRefusing() && !(*refusal_)("SUBSCRIBE", std::span(&channel, 1)).empty();
  }
  // A node that is cut off accepts no new connections.
  void CutOff(bool cut_off) {
    cut_off_ = cut_off;
    if (cut_off) BreakSubscriptions();
  }
  unsigned life() const { return life_; }
  // Whether server `life` still answers.
  bool Serves(unsigned life) const { return life == life_ || (old_ && life == old_->life); }
  // The life of the server that a new connection reaches. Two servers may both claim the seat.
  unsigned Entry() {
    const bool astray = old_ && world_.random().Chance(30);
    return astray && stage_.shape.scene == Scene::kNone ? old_->life : life_;
  }

  // Migrate moves the seat to another server with all its data. FailOver moves the seat to a server
  // with older data, and the old server keeps serving until EndOld.
  void Migrate();
  void FailOver();
  const std::string& tag() const { return tag_; }
  // The node continues with the older data that its replica had.
  void FallBack();
  void EndOld() { old_.reset(); }
  void Save() { saved_ = node_.redis().entries(); }

  // The master stops, and a replica that has all its data and has run for long takes its place.
  void PromoteReplica();
  // The same, but the master keeps running, so that the address can return to it.
  void PromoteReplicaBesideMaster();
  void ReturnToOldMaster();
  // Restarts from the last save. As in Redis 7, INFO then shows a replication offset.
  void RestartFromSnapshot();
  // Continues with the last save, as a replica does that has missed later writes.
  void LoseWritesSinceSave();
  // The node has just lost locks, so it must grant none for max_ttl.
  void ExpectFullQuarantine();

  // Follow makes the node a writable replica with the data of `master`. BeMaster copies the data
  // again and promotes the node. Call both only while no connection reaches the node.
  void Follow(const ModelNode& master);
  void BeMaster(const ModelNode& master);

  void Flush() {
    forgot_ = true;
    revoked_.clear();
    node_.redis().Flush();
  }
  void EvictAll();
  void EvictGuard();
  // Sets the run's policy, and evicts all keys but the guard. No request in flight arrives.
  void TurnEvictionOn();
  Policy policy() const { return policy_; }
  void SetPolicy(Policy policy) { policy_ = policy; }
  void ResetStatistics();
  // Take and release the lock "a" as a library does that knows nothing of shadows.
  bool LockAsOtherLibrary(const std::string& nonce, milliseconds ttl);
  void ReleaseAsOtherLibrary(const std::string& nonce);
  // The address leads to another server, which is empty at first. The next call leads it back.
  void SwitchServers();
  // The address leads for good to a server that has run for long, and has had no client. It was
  // started empty, or from this node's last save.
  void MoveToOldServer(Loss loss);
  // The same for a server that was started from the last save at `started_us`.
  void MoveToRestoredServer(std::int64_t started_us);
  // The command by which an operator orders a quarantine.
  void ForceQuarantine();
  // Deletes each key, which the statistics do not show as a flush.
  void DeleteAll();
  void DeleteLock(const std::string& key);
  void SetLock(std::string_view name, std::string_view value, milliseconds ttl);

  bool forgot() const { return forgot_; }
  bool has_guard() { return !GuardField("run_id").empty(); }
  // Whether the node is shut, or will shut at the next request.
  bool is_shut();
  // Whether the node is shut, or was recently opened without a history.
  bool is_new();
  // A lower bound on the tokens that the node would grant for `name`.
  std::int64_t Knows(std::string_view name);

  bool Holds(std::string_view name, std::string_view nonce, Role role);
  // Whether a blocker keeps all callers from the lock.
  bool Blocks(std::string_view name) const;

  // Whether the node has the record of this run of the job, but no end in it.
  bool LacksEndOf(std::string_view nonce);

  // Views of what the node holds now. An evicted lock counts as long as its shadow does.
  std::vector<Lock> locks();
  // Counts the places in all queues that have the present pass, and a client that listens.
  int CountLivePlaces();
  // Adds a copy of the last place of each queue, for an attempt that its client does not know.
  void AddStrayPlaces();
  // The number of script calls so far.
  int calls() const { return calls_; }
  // Whether the node gave this attempt its turn so recently that the client may not know yet.
  bool ToldLately(std::string_view nonce, milliseconds within = milliseconds(1'000)) const {
    const auto told = told_.find(nonce);
    return told != told_.end() && world_.now() < told->second + within;
  }
  bool revived(std::string_view nonce) const { return revived_.contains(nonce); }
  // Whether this server has executed a release by token of that lease.
  bool revoked(const std::string& nonce) const { return revoked_.contains(nonce); }
  // Null in runs without a breaker, and if the node has refused a command of a later release.
  const Removal* RemovalOf(const std::string& nonce) const;

 private:
  // What a server had before a request.
  struct Before {
    std::set<std::pair<std::string, std::string>> holders;  // Keys and nonces.
    std::vector<std::int64_t> counters;                     // One for each name of the lease.
    int own = 0;                                            // The number of the lease's keys.
    bool has_counter = false;                               // Of the first lock, for an attempt.
    std::string first_entry;  // Of that lock's queue, for an attempt or a handover.
    // The rest is only for wrapped scripts.
    bool is_taken = false;    // Anybody holds one of the request's locks.
    bool is_whole = false;    // The lease holds all of them.
    bool is_evicted = false;  // The keys of all of them are missing.
  };
  // The keys of a server that need shadows, and the keys whose shadows have not expired.
  struct Shadowed {
    RedisModel::Entries keys;
    std::vector<std::string> live_shadows;
  };
  struct IssuedTokens {
    std::uint64_t history = 0;
    Tokens::Largest largest;
  };
  enum class KeyKind { kGuard, kShadowed, kCounter, kTombstone, kForWaiters };
  struct Old {
    LuaNode node;
    unsigned life = 0;
  };

  LuaNode& ServerOf(unsigned life) { return old_ && life == old_->life ? old_->node : node_; }
  bool AnswersErrors() const { return world_.now() < errors_until_ && !world_.healed(); }
  Reply Error() const;
  bool IsRefusing() const { return world_.now() < refuses_until_ && !world_.healed(); }
  std::string_view RefusalOf(std::string_view command, Words arguments);
  Reply RunScript(std::span<const Request> joined, LuaNode& server);
  void SetStartTime(std::int64_t unix_us);
  void NextLife();
  std::int64_t Publish(std::string_view channel, std::string_view text);
  std::string Identity() const;
  std::vector<Lock> LocksOn(const LuaNode& server) const;
  void ForgetSinceSave();
  template <class Replace>
  void NoteRevived(Replace replace);
  void CopyData(const ModelNode& master);
  std::int64_t UptimeS() const;
  std::string Ask(const std::vector<std::string_view>& command);
  std::string GuardField(std::string_view name) { return Ask({"HGET", GuardKeyOf(tag_), name}); }

  // model_node_checks.cc
  void CheckQueueEntry(const Request& request, ReplyView reply) const;
  void CheckNotices(const Request& request, LuaNode& server);
  void CheckHolders(const Request& request, ReplyView reply, LuaNode& server);
  void Check(const Request& request, ReplyView reply, bool connected, LuaNode& server);
  bool KnowsPlace(const Request& release) const;
  void OnReconfigured(ReplyView reply);
  void CheckGrant(const Request& request, ReplyView reply, LuaNode& server);
  void CheckInTime(const Request& request) const;
  void CheckTtl(const Request& request);
  void CheckKeptTime(const Request& request) const;
  bool IsClosed();
  void CheckOpening(const Request& request);
  int LocksOf(const Request& request, LuaNode& server) const;
  void Fail(std::string_view what, const Request& request) const;

  // model_node_counters.cc
  // Returns the text of the reply, or of its first element.
  std::string AskOn(LuaNode& server, const std::vector<std::string_view>& command) const;
  std::int64_t CounterOn(LuaNode& server, std::string_view key) const;
  std::int64_t LargestCounterOn(LuaNode& server) const;
  void NoteCounter(const Request& request, LuaNode& server, Before& before) const;
  void CheckCounter(const Request& request, ReplyView reply, const Before& before,
                    LuaNode& server) const;
  void CheckNewPause(const Request& request, const Before& before, LuaNode& server) const;

  // model_node_failovers.cc
  void CheckTrust(const Request& request, ReplyView reply);

  // model_node_repairs.cc
  Before NoteBefore(const Request& request, LuaNode& server) const;
  void CheckRepair(const Request& request, ReplyView reply, const Before& before, LuaNode& server);
  void CheckRepairedLease(const Request& request) const;
  void NoteRemoval(const Request& request, const Before& before, LuaNode& server);

  // model_node_evictions.cc
  KeyKind KindOf(std::string_view key) const;
  Shadows ShadowsOn(const LuaNode& server) const;
  bool IsFull() const;
  bool MayEvict(const std::string& key, const Shadows& shadows) const;
  void EvictSome(LuaNode& server);
  void Evict(const std::string& key, LuaNode& server);
  void ShrinkNewTable(LuaNode& server);
  void AddEvictedLocks(const LuaNode& server, std::vector<Lock>& locks) const;
  static Lock WriterOf(std::string_view key, std::string_view value, std::int64_t rest_ms);
  Lock SharerOf(std::string_view key, std::string_view nonce, std::string_view holder) const;
  bool Exists(const LuaNode& server, std::string_view key) const;
  std::string TextOrShadowOf(const std::string& key);
  Shadowed NoteShadowed(const LuaNode& server) const;
  void NoteUnwrapped(const Request& request, const LuaNode& server);
  void NoteEvictedLock(const Request& request, const LuaNode& server, Before& before) const;
  void CheckShadows(std::span<const Request> joined, const Shadowed& before, const LuaNode& server);
  void CheckFullServer(const Request& request, ReplyView reply) const;
  void CheckSweep(const Request& request, const LuaNode& server);
  void CheckWrittenKey(const Request& request, const std::string& key,
                       const RedisModel::Entry& entry, const Shadow* shadow) const;
  void CheckBystanders(std::span<const Request> joined, const Shadowed& before,
                       const Shadows& shadows) const;
  void CheckBlockers(const Request& request, const Shadowed& before, const LuaNode& server);
  bool MayTakeGuardForItsOwn(const LuaNode& server) const;
  void CheckEvictedLock(const Request& request, ReplyView reply, const Before& before,
                        const LuaNode& server) const;
  void FailShadows(std::string_view what, const Request& request) const;

  Stage& stage_;
  World& world_;
  const int index_;
  const std::string name_;
  LuaNode node_;
  std::optional<Old> old_;
  RedisModel spare_{100};  // See SwitchServers().
  const std::string tag_;
  std::string promoted_;  // As ServerInfo has it.
  std::string spare_promoted_;
  bool is_restarted_ = false;   // The server has an offset from its snapshot, but was no replica.
  bool hides_restart_ = false;  // No client has been admitted since the last restart.
  // The masters that a failover replaced before any client was admitted there.
  std::vector<std::string> unadmitted_masters_;
  bool is_quarantine_due_ = false;    // A client has reported one of them as a third server (F9).
  TimePoint grants_from_ = kLongAgo;  // With trusted failovers, any earlier grant is a finding.
  bool replica_ = false;
  const bool durable_;
  nanoseconds clock_offset_;
  double clock_rate_;  // 1, or either extreme that the drift factor allows.
  Random eviction_random_;
  Policy policy_ = Policy::kNoEviction;
  bool hindered_wrapper_ = false;  // The latest call was refused a command that shadows need.
  bool made_blocker_ = false;      // The latest script call replaced a lock with a blocker.
  bool up_ = true;
  bool cut_off_ = false;
  bool forgot_ = false;  // The node has lost data, or was shut for another reason.
  std::string_view error_;
  TimePoint errors_until_;
  std::optional<Refusal> refusal_;
  TimePoint refuses_until_;
  bool refused_ = false;      // The latest script call met a refusal.
  bool ever_denied_ = false;  // The ACL has stopped a script, perhaps between two writes.
  int calls_ = 0;
  unsigned life_ = 0;
  std::int64_t started_us_ = 0;
  RedisModel::Entries saved_;
  IssuedTokens tokens_when_shut_;  // At the start of the latest quarantine.
  std::vector<Subscriber*> subscribers_;
  std::map<std::string, TimePoint, std::less<>> told_;  // By nonce.
  std::vector<std::string> notices_;                    // Published by the running script.
  std::map<std::string, milliseconds> asked_for_;       // The ttls of attempts that may queue.
  std::set<std::string> released_;                      // Nonces.
  std::set<std::string> released_unwrapped_;            // Nonces. See NoteUnwrapped().
  std::set<std::string> repaired_;                      // Nonces.
  std::set<std::string> revoked_;                       // Nonces.
  std::map<std::string, Removal> removals_;             // By nonce.
  // Nonces of deleted keys that came back with older data, or from a stale shadow.
  std::set<std::string, std::less<>> revived_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_MODEL_NODE_H_
