// The kinds of requests: one table of their properties, and the arguments of their scripts.
// Owns no state, and calls no part. To add a kind, see docs/internals/architecture.md, A new kind
// of request.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_REQUESTS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_REQUESTS_H_

#include <cstdint>
#include <span>

#include "lock/core/engine/answers.h"
#include "lock/core/engine/records.h"
#include "lock/core/nodes/node_table.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// In the order of the rows of kKindRows.
enum class RequestKind : std::uint8_t {
  kAcquire,
  kWait,       // As kAcquire, but nodes that refuse put the attempt into the lock's queue.
  kFinalise,   // Raises counters to the fence.
  kCheckRun,   // Checks whether a scheduled run is marked.
  kRecordRun,  // Marks a scheduled run, so that nobody else starts it.
  kEndRun,     // Records how the run ended.
  kAlign,      // Moves a permit to the slot that its quorum agreed on.
  kWant,       // Keeps new readers and permits out, for a writer without a place in the queue.
  kPresent,    // Tells the nodes that a waiting client is still alive.
  kExtend,
  kRepair,  // Puts the keys of a held lock on nodes that lack them.
  kRelease,
  kDrop,    // Takes a detached lock out of the queues.
  kResize,  // Sets the number of permits.
  kQuery,   // See Engine::Run().
};

// Now and then a release leaves the lock to polling clients, for kPollerPause.
inline constexpr milliseconds kPollerPause{300};
inline constexpr std::int64_t kPausePeriodUs = 9'000'000;

// The rounds whose requests go out in one call. There are several only if their kind is joined.
using CallRounds = std::span<const Round* const>;

// A script, and the function that writes its keys and arguments.
struct CallForm {
  const Script* script;  // Null if the query names it.
  void (*write)(CallRounds rounds, const Recipient& to, ScriptCall& call);
  bool reusable = false;  // Written once for all nodes, with a new WriteDeadline() for each.
};

struct KindRow {
  // The nodes that may get the request. Extenders are the voters, and the quarantined nodes whose
  // extensions count.
  enum Recipients : std::uint8_t { kVoters, kExtenders, kConnected };
  // kCreates and kExtends send a ttl and a deadline.
  enum Keys : std::uint8_t { kUntouched, kCreates, kExtends, kDeletes };
  // How long a request is sent again after the node did not execute it, as after NOSCRIPT.
  // kWhileHeld continues after the decision, so that all nodes get the request, not only a quorum.
  // kWhileOwed is also sent again after errors and broken connections, until it is confirmed.
  enum Resend : std::uint8_t { kWhileActive, kWhileHeld, kWhileOwed, kAlways };
  // The part whose Decide() decides the round. A round for kNobody runs in the background.
  enum Decider : std::uint8_t { kNobody, kAcquirer, kExtensions, kReleases, kQueries };

  RequestKind kind;
  const CallForm& form;
  const CallForm& shared_form;  // For readers and permits.
  Answer (*parse)(const Round& round, ReplyView reply);
  Decider decider;
  Recipients recipients;
  Resend resend;
  Keys keys = kUntouched;
  bool joined = false;  // See docs/internals/locks.md, Joined calls.

  bool sends_ttl() const { return keys == kCreates || keys == kExtends; }
  bool is_owed() const { return resend == kWhileOwed; }
};

extern const KindRow kKindRows[];
inline const KindRow& RowOf(const Round& round) {
  return kKindRows[static_cast<int>(round.kind())];
}

// Return the form that the round's request has now, and whether it may be joined with others.
const CallForm& FormOf(const Round& round);
bool MayBeJoined(const Round& round);

// Writes the deadline by the node's clock, and the proof that this client knows the node's present
// state, if the kind has them. Replaces what an earlier call of this function has written.
void WriteDeadline(const Round& round, const Recipient& to, ScriptCall& call);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_REQUESTS_H_
