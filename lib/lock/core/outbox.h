// The questions of rounds that were not sent yet, and their arguments.
#ifndef HOLDFAST_LOCK_CORE_OUTBOX_H_
#define HOLDFAST_LOCK_CORE_OUTBOX_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/pool.h"
#include "lock/core/records.h"
#include "lock/core/scripts/scripts.h"
#include "redis/core/pipeline.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// The tag of a round's questions is the number of the round.
inline Tag TagOf(RoundNo round) { return static_cast<Tag>(round); }
inline RoundNo RoundOf(Tag tag) { return static_cast<RoundNo>(tag); }

// Now and then a release leaves the lock to clients that know no queues, for kWayTime.
inline constexpr milliseconds kWayTime{300};
inline constexpr std::int64_t kWayEveryUs = 9'000'000;

// Whether the questions of such rounds may be joined with others (docs/protocol.md, Joined calls).
inline bool IsJoined(Round::Kind kind) {
  return kind == Round::Kind::kAcquire || kind == Round::Kind::kExtend ||
         kind == Round::Kind::kRelease;
}

// Collects questions, and joins those that have enough in common into one call of a script. Each
// node gets the questions in the order in which they were added.
class Outbox {
 public:
  // The parts of a call that differ from node to node.
  struct Recipient {
    int node = 0;
    std::string_view guard_key;
    // These prove that we know its present state (Admission).
    std::string_view pass;  // Empty if the node does not vote.
    std::string_view config;
    std::int64_t clock_offset_ms = 0;
    bool one_slot = false;             // The node needs all keys in one slot (one_slot.h).
    std::string_view client = {};      // Our name in queues.
    std::string_view queue_pass = {};  // The pass of our places in queues.
    TimePoint now = {};
    bool notifies = false;  // The node can tell us that our turn has come.
  };

  // `has_seats`: the nodes are seats, whose keys differ.
  Outbox(std::string owner, bool has_seats, const Pool<LeaseSlot, LeaseNo>& leases,
         const Pool<Round, RoundNo>& rounds)
      : owner_(std::move(owner)), has_seats_(has_seats), leases_(leases), rounds_(rounds) {}

  void Add(RoundNo round, NodeSet nodes, bool with_text);
  bool empty() const { return questions_.empty(); }

  // Moves on to the next questions that can be sent in one call. Returns false if there are none.
  bool Next();
  // The rounds of the current call, and the nodes that get the call.
  std::span<const Tag> tags() const { return tags_; }
  const Round& first() const { return rounds_[RoundOf(tags_.front())]; }
  NodeSet nodes() const { return terms_.nodes; }
  // Returns the current call for one of these nodes. The result is valid until the next call of
  // this function.
  const ScriptCall& CallFor(const Recipient& to);

 private:
  // The properties that all questions of one call have in common.
  struct Terms {
    bool joined = false;     // Whether the question may be joined with others.
    bool with_text = false;  // For nodes that do not know the script.
    Round::Kind kind = Round::Kind::kInspect;
    const Script* script = nullptr;  // The lease may have changed when the call is written.
    NodeSet nodes;
    std::size_t names = 0;
    milliseconds ttl{0};          // kAcquire, kExtend
    std::int64_t deadline_ms{0};  // kAcquire, kExtend

    friend bool operator==(const Terms&, const Terms&) = default;
  };
  struct Question {
    RoundNo round = RoundNo::kNone;
    Terms terms;
  };

  Terms TermsOf(const Round& round, NodeSet nodes, bool with_text) const;
  std::size_t CountJoined() const;
  void Write(const Recipient& to);
  void WriteJob(const LeaseSlot& lease, const Recipient& to);
  void WriteFiring(const LeaseSlot& lease);
  void WritePlace(const Round& round, const Recipient& to);
  void WriteShares(const Recipient& to);
  void WriteShare(const Round& round, const Recipient& to);
  void WriteKeys(const KeySet& keys, const Recipient& to);
  void WriteArguments(const Round& round, const Recipient& to);
  void WriteArgumentsOfNode(const Round& round, const Recipient& to);
  void WriteOwn(const Round& round);

  const std::string owner_;
  const bool has_seats_;
  const Pool<LeaseSlot, LeaseNo>& leases_;
  const Pool<Round, RoundNo>& rounds_;
  std::vector<Question> questions_;  // In the order in which they are sent.
  std::size_t next_ = 0;             // The next question to send.
  Terms terms_;                      // The terms of the current call.
  std::vector<Tag> tags_;
  ScriptCall call_{kInspectScript, false};
  bool in_one_slot_ = false;  // Whether the keys in `call_` have kOneSlotTag.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_OUTBOX_H_
