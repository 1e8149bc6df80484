// What all parts of one run share.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_STAGE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_STAGE_H_

#include "sim/findings.h"
#include "sim/happenings.h"
#include "sim/locks/checks/beliefs.h"
#include "sim/locks/checks/fenced_store.h"
#include "sim/locks/checks/history.h"
#include "sim/locks/checks/permit_limit.h"
#include "sim/locks/checks/tokens.h"
#include "sim/locks/digest.h"
#include "sim/locks/shape.h"
#include "sim/trace.h"

namespace holdfast::core {

class ModelClient;
class ModelNode;
class ReplyView;
struct Request;

struct Stage {
  // What the holders of a nonce were told.
  struct Lease {
    void Prolong(TimePoint until) { valid_until = std::max(valid_until, until); }

    std::int64_t fence = 0;            // The fence of the first name.
    TimePoint valid_until = kLongAgo;  // The latest end of its validity.
    TimePoint broken = kNever;         // When a break had reached all nodes.
    // For a kept lock: its kept time, and until when the nodes have it despite delays and drift.
    TimePoint kept_since = kNever;
    TimePoint kept_until = kLongAgo;
    TimePoint surely_kept_until = kLongAgo;
    bool is_released = false;  // Whether somebody has asked for the release of a kept lock.
  };

  // A lock that its holder has detached, so that workers can take it over.
  struct Task {
    std::vector<std::string> names = {};
    std::string token = {};  // Empty if there is no such lock.
  };

  // A run of a job whose lock has been released.
  struct EndedRun {
    std::string nonce;
    const ModelClient* client = nullptr;
  };

  World& world;
  const Shape& shape;
  Happenings& happenings;
  Findings findings;
  Trace trace;
  FencedStore store;
  std::vector<std::unique_ptr<ModelNode>> nodes = {};
  Beliefs beliefs = Beliefs();
  Tokens tokens = {};
  History history = {};         // The history of the most contended name.
  PermitLimit limit = {};       // The permit limit of the same name.
  bool history_broken = false;  // Nodes forgot tokens: the later ones do not follow the earlier.
  // A clock that is ahead has set a floor, so the clocks no longer make up for lost tokens.
  bool has_opened_ahead = false;
  // The last lock whose release a quorum confirmed; empty if there is none.
  std::vector<std::string> released_names = {};
  std::string released_token = {};
  std::set<std::int64_t> runs = {};  // The instants for which the job ran.
  std::vector<EndedRun> ended_runs = {};
  std::int64_t last_run = 0;  // The latest instant for which a run was attempted.
  // In Scene::kOlderFiles, the quarantine of the restarted nodes lasts at least until this time.
  TimePoint quarantined_until = kLongAgo;
  std::int64_t caught_up_to = 0;  // A new job may count as run up to then.
  // Nonces by which somebody else has tried to take over a lock since.
  std::set<std::string, std::less<>> taken_over = {};
  std::optional<int> held_up_node = {};      // The node whose open request is delayed.
  std::map<std::string, Lease> leases = {};  // By nonce.
  ModelClient* breaker = nullptr;  // Releases the locks of others by their tokens, if there is one.
  // Waiters may have lost their order, may wait until their next poll, and may delay a repair (E2).
  bool has_evicted_queue = false;
  std::set<std::string> evicted_tombstones = {};  // Their nonces. A break may be undone (E2).
  // A blocker has a reason: a lock was deleted, or a server cannot list its holders or has lost its
  // count of evictions. Blockers are themselves evicted and copied, so this stays set.
  bool may_block = false;
  bool has_blocked = false;  // A blocker has replaced a lock (E6, E8).
  // If set, this is called just before a client asks to open a node.
  std::function<void(ModelClient&, int node)> at_opening = {};
  // If set, this is called when a node has executed a request that is not joined with others.
  std::function<void(int node, const Request&, ReplyView reply)> at_script = {};
  Task task = {};
  std::uint64_t last_call_id = 0;
  bool quick_network = false;
  Mistake mistake = Mistake::kNone;
  Digest* digest = nullptr;

  // Draws a message delay: usually short, sometimes longer than the timeout.
  nanoseconds Delay();
  bool CanConnect();

  // Whether the nodes guarantee that later tokens for `name` exceed `token`. The guarantee is lost
  // if no node knows the token. The guarantee is also lost if a quorum of nodes are new and do not
  // know the token, because such nodes may vouch for each other, as at a first start
  // (docs/internals/locks.md, Admission). In Scene::kOneWrongClock, the clocks give the guarantee.
  bool IsKnown(std::string_view name, std::int64_t token) const;
  // Restarts the token history if the nodes have lost too much data.
  void LookAtTokens();

  // Checks that a quorum of nodes protects a lock that a client believes it holds under `nonce`.
  void CheckHeldOnQuorum(std::string_view name, std::string_view nonce, Role role = {});

  bool AnyNodeForgot() const;
  // Whether a node has a lock from a copy of data. Such a lock expires by the clock of the server
  // that granted it, which may be far ahead.
  bool AnyRevivedLock() const;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_STAGE_H_
