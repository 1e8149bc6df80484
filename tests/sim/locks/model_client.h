// A process with an engine: connected to all nodes, asleep at times, and keeping books on its
// calls.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_MODEL_CLIENT_H_
#define HOLDFAST_TESTS_SIM_LOCKS_MODEL_CLIENT_H_

#include "sim/locks/checks/key_watch.h"
#include "sim/locks/model_ear.h"

namespace holdfast::core {

class ModelClient final : public Transport,
                          public Randomness,
                          public WallClock,
                          public ModelLink::Host,
                          private DigestingObserver {
 public:
  // `unix_us` is the current time on the client's wall clock.
  ModelClient(Stage& stage, const EngineOptions& options, std::int64_t unix_us);

  Stage& stage() { return stage_; }
  const std::string& name() const override { return name_; }
  Engine& engine() override { return engine_; }
  ModelLink& link(int node) { return *links_[node]; }
  // Whether an attempt has an unanswered request.
  bool awaits_replies() const { return deciding_ > 0; }
  bool listens() const { return !ears_.empty(); }
  // The subscription to the node's messages breaks, if there is one.
  void BreakEar(int node) {
    if (!ears_.empty()) ears_[static_cast<std::size_t>(node)]->Break();
  }
  // Repoints one of the two node names that shared a server. `given` selects the name that began as
  // an alias; otherwise the other name moves. The name then resolves to its own server if `home` is
  // set, and otherwise to the other name's server.
  void MoveName(bool given, bool home);
  // Each name leads to its own server.
  void LeadNamesHome();
  // Gives the client a node filter that excludes this seat. It must not be connected yet.
  void Exclude(int seat);
  KeyWatch& keys() { return keys_; }
  bool fencing() const { return fencing_; }
  milliseconds max_ttl() const { return max_ttl_; }

  void Do(std::function<void()> what) override;

  // The process stands still, as when it is stopped or its machine is.
  void Sleep(nanoseconds pause);

  // The process crashes. Requests already sent may still arrive.
  void Die();
  bool dead() const { return dead_; }
  void AtDeath(std::function<void()> end) { at_death_.push_back(std::move(end)); }

  // Releases another client's lock by its token.
  void BreakLock(const std::vector<std::string>& names, const std::string& token);

  // Calls `notice` whenever a repair has been sent to a node.
  void AtRepair(std::function<void(int node)> notice) { at_repair_ = std::move(notice); }
  // Calls `notice` whenever the extension of an exclusive lock has been sent to a node.
  void AtExtension(std::function<void(const std::string& nonce)> notice) {
    at_extension_ = std::move(notice);
  }

  void StepWallClock(milliseconds by) { wall_offset_us_ += by.count() * 1000; }

  // Registers a call that must end within `limit`, or on wake-up if the process is asleep then.
  // `once` marks a single-attempt acquisition, which must end when all nodes have answered.
  std::uint64_t BeginCall(nanoseconds limit, bool once = false);
  void EndCall(std::uint64_t call);

  void OnConnected(int node, const HandshakeResult& greeting) override;
  void OnDisconnected() override;
  void OnAnswered(int node, const ModelLink::Unanswered& command, const Reply* reply) override;
  void OnRedirectedGrant(Tag tag, ReplyView grant) override;

  // The client's clock: the world's time, minus any sleep that the clock missed.
  TimePoint now() const override { return world_.now() - behind_; }
  TimePoint ToWorld(TimePoint mine) const { return mine + behind_; }
  void AtSuspension(std::function<void()> notice) { at_suspension_.push_back(std::move(notice)); }

  TimePoint woke() const { return woke_; }
  // How often the engine has reported that a release has missed a node (K5).
  int keys_left_behind() const { return keys_left_behind_; }
  // How often it has reported a kept lock without a node to spare (K7).
  int kept_without_spare() const { return kept_without_spare_; }

  // An observer knows a lock by its first name and its fence.
  using Held = std::pair<std::string, std::int64_t>;
  void NoteHeld(const Held& lock) { held_.insert(lock); }

  // When an automatic extension of `lock` last failed, if none has succeeded since. The time is
  // unknown for readers or permits that share a fence.
  std::optional<TimePoint> auto_extension_failed(const Held& lock) const {
    if (stage_.shape.shares() && held_.count(lock) > 1) return std::nullopt;
    const auto found = auto_extension_failed_.find(lock);
    return found == auto_extension_failed_.end() ? std::nullopt : std::optional(found->second);
  }

  // Checks, long after the last fault, that the client has leaked nothing and can use its nodes.
  void ExpectRest();

 private:
  // The votes on one attempt.
  struct Votes {
    std::string nonce;
    int granted = 0;
    int pending = 0;
  };
  struct Call {
    TimePoint deadline;
    bool once = false;
  };

  std::int64_t BootMicros() const { return world_.now().time_since_epoch().count() / 1000; }
  static EngineOptions Observed(EngineOptions options, Observer& observer) {
    options.observer = &observer;
    return options;
  }
  void OnExtended(const LockEvent& lock, nanoseconds valid_for, bool automatic) override;
  void OnExtendFailed(const LockEvent& lock, const absl::Status& why, bool automatic) override;
  void OnKeyLeftBehind(const LockEvent&, std::string_view) override { ++keys_left_behind_; }
  void OnKeptWithoutSpare(const LockEvent&, std::string_view) override { ++kept_without_spare_; }
  void Connect();
  // Whether the node's server also has another name.
  bool IsDoubled(int node) const;
  void Work(bool woken);
  void CheckIdle();
  void CheckDecided();
  void HoldUpTheOpening(int node);
  void ShortenRetention(Request& request) const;
  void ScheduleWake();
  static bool Decides(const Script& script) {
    return IsAcquire(&script) || &script == &kFinaliseScript || &script == &kFireScript;
  }

  // Sends the engine's requests at the end of this instant, so that they can be joined.
  void AskSoon();
  std::vector<Request> RequestsOf(std::span<const Tag> tags, const ScriptCall& call) const;
  void NoteAsked(Tag tag, const std::string& nonce);
  // Whether requests sent now must belong to the latest call, because no other call is active.
  bool IsAskedByTheCall() const { return calls_.size() == 1 && !others_; }

  bool Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
            TimePoint now) override;
  void ShortenBackoff(int node, TimePoint until) override {
    Record("hurry", node, until.time_since_epoch());
  }
  void Listen(int node, const std::string& channel) override;
  void Fill(std::span<std::byte> bytes) override { world_.random().FillWords(bytes); }
  void Discard() override { ++discards_; }
  std::int64_t UnixMicros() override { return BootMicros() + wall_offset_us_; }

  Stage& stage_;
  World& world_;
  const std::string name_;
  const bool fencing_;
  const int quorum_;
  const milliseconds max_ttl_;
  std::int64_t wall_offset_us_;
  std::deque<std::function<void()>> inbox_;
  bool busy_ = false;
  bool idle_ = true;
  bool dead_ = false;
  std::vector<std::function<void()>> at_death_;
  std::function<void(int)> at_repair_;
  std::function<void(const std::string&)> at_extension_;
  nanoseconds behind_{0};
  std::vector<std::function<void()>> at_suspension_;
  TimePoint asleep_until_;
  TimePoint woke_;
  TimePoint wake_at_ = kNever;
  std::uint64_t last_call_ = 0;
  std::map<std::uint64_t, Call> calls_;
  std::map<Tag, Votes> votes_;
  std::optional<Tag> attempt_;   // The latest attempt since the last call began.
  std::optional<int> doubled_;   // The node that is an alias of the next node.
  std::optional<int> excluded_;  // The seat that the client's node filter excludes.
  int deciding_ = 0;             // Unanswered requests of attempts.
  int discards_ = 0;
  int keys_left_behind_ = 0;
  int kept_without_spare_ = 0;
  bool asked_ = false;        // The last call has sent a request.
  bool asking_ = false;       // AskSoon() was called.
  bool others_ = false;       // Unsent requests may belong to a call that has ended.
  std::multiset<Held> held_;  // Every lock held so far.
  std::map<Held, TimePoint> auto_extension_failed_;
  KeyWatch keys_;
  Engine engine_;
  std::vector<std::unique_ptr<ModelLink>> links_;
  std::vector<std::unique_ptr<ModelEar>> ears_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_MODEL_CLIENT_H_
