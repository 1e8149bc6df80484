// An engine whose nodes answer as the fuzz input dictates. The engine's beliefs are checked against
// an independent record of the answers.
#ifndef HOLDFAST_TESTS_FUZZ_ENGINE_WORLD_H_
#define HOLDFAST_TESTS_FUZZ_ENGINE_WORLD_H_

#include "core/separate.h"
#include "lock/core/engine/engine.h"

namespace holdfast::fuzz {

// What a call of a script asks for, in the same terms for writers, readers and permits.
struct Request {
  // The name of the script that does the same for a writer outside queues, if there is one.
  std::string_view verb;
  bool shares = false;
  std::string nonce;  // Empty if the request is not about a lease.
  std::string pass;
  std::chrono::milliseconds ttl{0};
  std::int64_t hint = 0;
  int limit = 0;
  int slot = 0;
};

inline Request ReadRequest(std::string_view script, const std::vector<std::string>& arguments) {
  Request request;
  request.shares = script.starts_with("share_");
  std::string_view& verb = request.verb = script.substr(request.shares ? 6 : 0);
  if (verb == "wait" || verb == "acquire_all") verb = "acquire";
  if (verb == "leave") verb = "release";
  const bool lasts = verb == "acquire" || verb == "extend";
  if (!lasts && verb != "finalise" && verb != "release") return request;
  request.nonce = arguments[request.shares ? 7 : 0];
  if (lasts) request.ttl = std::chrono::milliseconds(std::stoll(arguments[request.shares ? 0 : 1]));
  if (verb == "acquire") {
    request.pass = arguments[request.shares ? 2 : 3];
    request.hint = std::stoll(arguments[request.shares ? 8 : 4]);
  }
  if (!request.shares) return request;
  request.limit = std::stoi(arguments[9]);
  request.slot = std::abs(std::stoi(arguments[10]));
  if (verb == "extend" && request.limit > 0 && request.ttl.count() == 0) verb = "align";
  return request;
}

using core::LeaseId;
using core::ReplyView;
using core::ScriptCall;
using core::TimePoint;

// The exchange between one node and the engine about one nonce.
struct NodeAccount {
  int acquires = 0;        // The number of acquires sent.
  int epoch = 0;           // The connection that carried the acquires.
  bool with_text = false;  // One acquire included the script's text.
  bool alone = false;      // One acquire was resent alone after a joined call was refused.
  bool forgot = false;     // The node answered NOSCRIPT to the latest acquire.
  bool refused = false;    // The node reported a missing or forbidden key, maybe another call's.
  bool told = false;       // A request may have left a key, and no reply ruled that out.
  bool granted = false;    // The node answered OK, with `counters`.
  int slot = 0;            // The permit slot that the node granted.
  bool final = false;      // The node answered FINAL.
  bool released = false;   // The node was sent a release.
  bool freed = false;      // The node answered a release.
  TimePoint certain_until = core::kLongAgo;
  std::vector<std::int64_t> counters = {};
};

struct Attempt {
  std::string nonce;
  std::size_t names = 1;
  std::vector<NodeAccount> nodes;
  std::vector<int> grants = {};  // The nodes that granted, in that order.
  int slot = 0;                  // The slot of a permit that was handed over.
};

// One call of the engine, which must call back once, and by its deadline.
struct Call {
  TimePoint deadline;
  bool done = false;
  bool ok = false;
  int turn = 0;  // The turn in which the call ended.
  std::uint64_t ticket = 0;
  // Only Acquire uses the remaining fields.
  std::vector<std::string> names;
  AcquireOptions options;
  Attempt* attempt = nullptr;  // The latest.
};

class World;

// A lock holder, and what the engine has reported to it.
struct Holder final : core::LeaseObserver {
  explicit Holder(World& its_world) : world(its_world) {}
  bool OnValidity(TimePoint until, TimePoint loss) override;
  void OnLost() override;

  World& world;
  LeaseId id;
  Attempt* attempt = nullptr;
  TimePoint valid_until = core::kLongAgo;
  TimePoint lost_at = core::kLongAgo;
  bool lost = false;
  bool open = true;
};

class World final : core::Transport, core::Randomness, core::WallClock {
 public:
  enum class Kind { kPlain, kUnfenced, kSeats, kWitnesses, kWitnessed };

  World(int nodes, int forgetful, Kind kind);

  int nodes() const { return static_cast<int>(nodes_.size()); }
  TimePoint now() const { return now_; }

  // What happens to the nodes. Answers are to the oldest command of the node, if there is one.
  void Up(int node);
  void Down(int node);
  void Answer(int node, ReplyView reply);
  void AnswerWell(int node, std::int64_t more);  // Adds `more` to the counter and the slot.
  void AnswerBadly(int node);
  void AnswerAll();
  void SetWitnesses(bool agreed);

  // Advance fires the due timers. Freeze only moves the clock, as for a stopped process.
  void Advance(nanoseconds by);
  void Freeze(nanoseconds by) { now_ += by; }

  void Acquire(std::size_t names, const AcquireOptions& options);
  void Attach(std::string_view suffix);  // What follows the nonce in the token.
  void Cancel() { engine_.Cancel(ticket_, now_); }
  void Extend(milliseconds ttl);
  void Downgrade();
  void Resize(int permits);
  void Release(bool told);
  void Forget();
  void Inspect();
  void AfterStartup();
  void Reconfigure();

  void set_full(bool full) { full_ = full; }
  void set_told_otherwise(bool told) { told_otherwise_ = told; }
  bool full() const { return full_; }
  bool told_otherwise() const { return told_otherwise_; }

  // Ends the turn and sends the engine's requests, unless GoOn was called.
  void EndTurn();
  void GoOn() { goes_on_ = true; }

  // Checks the invariants that hold between any two events.
  void CheckAll() const;
  // Everything ends; then nothing is in use.
  void Finish();

 private:
  friend Holder;

  struct Command : Request {
    core::Tag tag = 0;
    Attempt* attempt = nullptr;
    TimePoint sent;
    bool with_text = false;
  };
  struct Node {
    bool connected = false;
    int epoch = 0;
    std::string pass;  // The pass issued on this connection.
    std::deque<Command> commands;
  };

  bool Send(int node, std::span<const core::Tag> tags, const ScriptCall& call, bool urgent,
            TimePoint now) override;
  void Fill(std::span<std::byte> bytes) override;
  std::int64_t UnixMicros() override;

  int quorum() const { return options_.admission.quorum; }
  Attempt* AttemptOf(std::string_view nonce);
  Attempt* NewAttempt(std::string_view nonce, std::size_t names);
  void Ask();
  Command NoteSent(int node, const ScriptCall& call, const core::AskedAlone& asked, bool alone);
  void NoteAcquire(int node, const Command& command, const core::AskedAlone& asked, bool alone);
  void NoteAnswer(int node, const Command& command, ReplyView reply);
  void NoteGrant(int node, const Command& command, ReplyView reply);
  void NoteExtension(int node, const Command& command, ReplyView reply);
  void NoteState(int node, const Command& command, ReplyView reply);
  TimePoint CertainUntil(const Attempt& attempt) const;
  void OnAcquired(Call& call, const absl::StatusOr<LeaseId>& id);
  void CheckFence(const Attempt& attempt, std::int64_t fence) const;
  void CheckReleased(const Attempt& attempt) const;
  void CheckFreed(const Attempt& attempt) const;
  Call& NewCall(nanoseconds longest);
  core::StatusDone Told(Call& call, Attempt* attempt, bool release);
  void End(Call& call, const absl::Status& status) const;
  Holder* Latest();
  void CheckHolder(const Holder& holder) const;
  void CheckCalls() const;

  core::EngineOptions options_;
  TimePoint now_{std::chrono::seconds(1000)};
  std::vector<Node> nodes_;
  core::Reply reply_;
  std::deque<Attempt> attempts_;  // A deque keeps addresses stable.
  std::deque<Call> calls_;
  std::deque<Holder> holders_;
  std::uint64_t ticket_ = 0;
  std::uint64_t random_ = 1;
  std::vector<const Attempt*> to_release_;  // Must be released by the end of the turn.
  bool goes_on_ = false;
  int turn_ = 0;
  bool full_ = false;
  bool told_otherwise_ = false;
  core::Engine engine_;
};

}  // namespace holdfast::fuzz

#endif  // HOLDFAST_TESTS_FUZZ_ENGINE_WORLD_H_
