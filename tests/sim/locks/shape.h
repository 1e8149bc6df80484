// A run's setup, drawn from its seed, and the parts that shrinking removed.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_SHAPE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_SHAPE_H_

#include "sim/locks/eviction.h"
#include "sim/locks/mistakes.h"
#include "sim/locks/scenes/scene.h"

namespace holdfast::core {

class Digest;

struct Shape {
  bool seats = false;  // The nodes are the seats of one cluster, whichever server has them.
  int nodes = 0;
  int quorum = 0;
  milliseconds max_ttl{0};
  // With seats or masters that fail over, how long an old server may keep serving after a failover.
  milliseconds node_timeout{0};
  // The clocks of nodes and holders may step. A lock can then be held twice, but tokens still order
  // the holders.
  bool clocks_step = false;
  bool wrong_wall_clocks = false;  // The clients' wall clocks are wrong.
  bool no_hints = false;           // Clients give no clock hints: tokens come from counters alone.
  // In Scene::kOneWrongClock, how far the first client's or the first node's clock is ahead.
  std::chrono::hours client_clock_error{0};
  std::chrono::hours node_clock_error{0};
  milliseconds retention{0};  // How long idle counters are kept; 0: an hour.
  bool installed = false;     // An earlier client has declared all nodes new.
  int durable_percent = 0;    // The share of durable nodes.
  // Locks are rarely wanted, and often left to expire: then few nodes know of a token.
  bool quiet = false;
  // Locks that are extended automatically are held on for some seconds after the trouble, when
  // nothing may keep them from being extended.
  bool patient = false;
  // A request may be carried out twice, as no connection would, but some proxy might.
  bool duplicates = false;
  // One client's configuration differs from the others', so that client must get no lock.
  bool stranger = false;
  Scene scene = Scene::kNone;
  milliseconds next_max_ttl{0};  // The max_ttl of the clients that take over; 0: no takeover.
  int clients = 0;
  int users = 0;            // The maximum number of users per client.
  bool in_step = false;     // Users act at the same instants, so their requests are joined.
  bool queues = false;      // Most waiting callers use queues.
  bool jobs = false;        // Most locks are for jobs, by clocks that are about right.
  bool overlaps = false;    // Runs of a job may overlap, as Overlap::kAllow has it.
  milliseconds trouble{0};  // How long things go wrong, before there is time to come to rest.
  Line line = Line::kPlain;
  Successor successor = Successor::kPromoted;
  LossBeforeInit loss_before_init = LossBeforeInit::kRestore;
  LossAmidTrust loss_amid_trust = LossAmidTrust::kNone;
  int reader_percent = 0;  // The share of calls that are readers.
  int permit_percent = 0;  // The share of calls for permits. The rest are writers.
  int permits = 0;         // The initial number of permits.
  bool resizes = false;
  bool other_limits = false;  // Some callers are wrong about the number of permits.
  Plot plot = Plot::kRollingRestart;
  Cast cast = Cast::kWriter;
  int holders = 0;           // The size of the cast.
  bool handed_over = false;  // The cast gets the lock from the queue, while one node is slow.
  // The seed of the commands that nodes refuse amid the other faults; 0: they refuse none.
  std::uint64_t refusals = 0;
  // The seed of the clients' node filters, which exclude one seat each; 0: they have none.
  std::uint64_t filters = 0;
  Evictions evictions = {};
  bool keeps_locks = false;  // The callers keep locks, and take them over (keeping_user.h).
  // Locks are kept for long and handed on at once, and many workers with short ttls compete.
  bool has_busy_workers = false;
  bool is_faultless = false;       // Nothing goes wrong, so that times can be checked closely.
  bool has_quick_network = false;  // No message is slow, so that many locks are granted.
  Obstacle obstacle = Obstacle::kNone;
  int recoveries = 0;           // If not 0, the callers are those of recovery_scene.h.
  bool is_partitioned = false;  // Each of these callers reaches only a quorum of the nodes.

  bool evicts() const { return evictions.policy != Policy::kNoEviction; }
  // Whether the scene has its own callers, a quick network, and no random faults.
  bool scripted() const {
    return is_faultless || scene == Scene::kWaitingLine || scene == Scene::kRepairs ||
           scene == Scene::kRefusals;
  }
  // Tickets, instants of jobs and short deadlines need the nodes' clocks to run at one rate. So do
  // timely repairs of long leases: drift makes an extension late, and the next try comes 500 ms
  // later.
  bool exact_clocks() const {
    if (scene != Scene::kRepairs) return scripted() || has_one_wrong_clock() || recoveries > 0;
    return plot == Plot::kOvertaken || cast == Cast::kJob || max_ttl > milliseconds(3'000);
  }
  bool shares() const { return reader_percent + permit_percent > 0; }
  // Whether a node may have two servers at once.
  bool fails_over() const { return seats || scene == Scene::kMastersFailOver; }
  bool trusts_failovers() const { return scene == Scene::kTrustedFailovers; }
  bool has_one_wrong_clock() const { return scene == Scene::kOneWrongClock; }
  // Whether the scene's only fault of nodes is ordinary maintenance (maintenance_trouble.cc).
  bool has_maintenance() const {
    return scene == Scene::kRestoredBackup || scene == Scene::kOlderFiles ||
           scene == Scene::kEvictionTurnedOn;
  }
  // Whether the only client's address moves between two servers that keep running.
  bool switches_back() const {
    return scene == Scene::kSwitchedBack || loss_amid_trust == LossAmidTrust::kReturn;
  }
  // As HandshakeResult::overlap.
  milliseconds overlap() const { return seats ? milliseconds(0) : node_timeout; }
  // Whether locks are excluded by time alone, with clocks that can be relied on.
  bool steady() const { return !fails_over() && !clocks_step; }
  // Whether every client gets what it is entitled to, once nothing goes wrong any more.
  bool fair() const { return !stranger && scene != Scene::kReconfigured; }
};

// `random`: the first stream of `seed`.
Shape DrawShape(std::uint64_t seed, Random& random);
// The same for a run about kept locks and takeovers.
Shape DrawKeptShape(std::uint64_t seed, Random& random);
// The same for a run of Scene::kTrustedFailovers.
Shape DrawTrustingShape(std::uint64_t seed, Random& random);
// The same for a run of Scene::kOneWrongClock.
Shape DrawWrongClockShape(std::uint64_t seed, Random& random);
// The same for a run about recoveries.
Shape DrawRecoveryShape(std::uint64_t seed, Random& random);
// A seed's remainder by this number chooses healthy servers, partitions, or faults of all kinds.
inline constexpr std::uint64_t kRecoveryShapes = 3;

// One run. Shrinking removes parts of the plan for as long as a finding remains.
struct Plan {
  std::uint64_t seed = 0;
  std::set<int> without = {};               // Faults that do not happen, by number.
  std::optional<milliseconds> length = {};  // Overrides the drawn length of the fault phase.
  Mistake mistake = Mistake::kNone;
  bool quick_network = false;  // No message is slow, and no connection attempt fails.
  Digest* digest = nullptr;    // Gets all requests and results of the run.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_SHAPE_H_
