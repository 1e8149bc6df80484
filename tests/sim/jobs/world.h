// Where schedulers are simulated: virtual time, servers that run the real scripts, and a network.
#ifndef HOLDFAST_TESTS_SIM_JOBS_WORLD_H_
#define HOLDFAST_TESTS_SIM_JOBS_WORLD_H_

#include "absl/strings/str_cat.h"
#include "jobs/core/heartbeats.h"
#include "jobs/core/job_nodes.h"
#include "jobs/core/job_state.h"
#include "lock/core/query.h"
#include "sim/jobs/evictor.h"
#include "sim/random.h"
#include "testing/model/lua_runner.h"

namespace holdfast::core::job_sim {

// A multiple of every period.
inline constexpr JobTime kEpoch{milliseconds(1'800'000'000'000)};

// Returns the seconds since kEpoch.
std::string Show(JobTime time);

inline TimePoint AsTimePoint(JobTime time) { return TimePoint(time - kEpoch); }

// A client of the servers.
struct Process {
  struct Session {
    std::string run_id = {};  // Of the server that was admitted.
    std::string pass = {};
    std::string config = {};
    JobTime opens{};
    bool refused = false;  // The server has answered the admission with an error.
    bool uses_wrappers = false;
    Policy policy = Policy::kNoEviction;  // As the process has last read it.
    JobTime policy_read_at{};
  };

  std::string name = {};
  milliseconds skew{0};
  bool alive = true;
  JobTime stalled_till{};
  std::map<int, Session> sessions = {};
  std::vector<JobTime> requests = {};  // When it has asked a server, once for each server.
};

// For a while, a server answers commands with an error, also inside scripts.
struct Refusal {
  JobTime till{};
  std::string_view error = {};
  std::vector<std::string_view> commands = {};  // Empty: any command.
  int percent = 100;
};

struct Server {
  LuaNode node;
  milliseconds skew{0};
  JobTime started = kEpoch;
  JobTime down_till{};
  RedisModel::Entries snapshot = {};
  Refusal refusal = {};
  int refusals = 0;  // The number of refused commands.
  Evictor evictor = {};
};

enum class Restart { kEmpty, kFromSnapshot, kOlderEmptyServer, kFlush };

class World {
 public:
  using Action = absl::AnyInvocable<void()>;
  static constexpr milliseconds kTimeout = 300ms;
  static constexpr milliseconds kPolicyReadInterval = 30s;  // E1

  World(std::uint64_t seed, LuaRunner& lua, std::FILE* trace)
      : random(seed), eviction_random(seed, 1), lua_(lua), trace_(trace) {}

  // With `as_new`, the servers are marked for their first use, and need no quarantine.
  void AddServers(int count, bool as_new);
  int size() const { return static_cast<int>(servers.size()); }
  int quorum() const { return size() / 2 + 1; }
  void RestartServer(int node, Restart how);
  void Refuse(int node, Refusal refusal);
  void SetPolicy(int node, Policy policy);
  // This is a loss of data. All other evictions happen by themselves, after scripts.
  void EvictGuard(int node);
  // Takes the lock for good, as a program does that knows nothing of Holdfast.
  void LockAsOtherProgram(int node, std::string_view key);
  // Send() admits servers as needed.
  void Admit(Process& process, int node);
  // Returns what the records of all servers say together.
  JobState Record(const std::string& job) const;
  // Returns what a health check would see if all servers answered.
  Heartbeats AllHeartbeats() const;

  JobTime now() const { return now_; }
  void At(JobTime time, Action action) { events_.emplace(std::max(time, now_), std::move(action)); }
  // The action waits while the process is stalled, and is dropped if the process has died.
  void After(Process& process, milliseconds delay, Action action);
  void Stall(Process& process, milliseconds length);
  // Ends early at the first finding.
  void RunUntil(JobTime end);

  // As Engine::Run. Replaces the arguments "$pass", "$config" and "$deadline" for each server.
  void Send(Process& process, Query query, QueryDone done);

  milliseconds Between(milliseconds low, milliseconds high) {
    return low + milliseconds(random.Below(static_cast<int>((high - low).count()) + 1));
  }
  template <class... Words>
  void Say(const std::string& who, const Words&... words) {
    if (trace_ == nullptr) return;
    std::fprintf(trace_, "%9s  %-10s %s\n", Show(now_).c_str(), who.c_str(),
                 absl::StrCat(words...).c_str());
  }
  void Fail(const std::string& text);
  const std::string& finding() const { return finding_; }

  Random random;
  Random eviction_random;  // A stream of its own lets a seed play the same scene under any policy.
  std::deque<Server> servers;
  milliseconds max_ttl = 6s;
  int lost_percent = 0;  // Of the messages, as `late_percent`.
  int late_percent = 0;
  // A server with shadows cannot refuse a release, `withdraw`, `ended` or `heartbeat` that lacks
  // its wrapper, and an eviction may then undo it. So such calls get their wrappers, unless this is
  // set.
  bool sends_all_unwrapped = false;
  // Called when a server has executed a query.
  std::function<void(int node, const Query&, const holdfast::Reply&)> on_script = nullptr;

 private:
  struct Round;

  void Transmit(Action arrive);
  holdfast::Reply Serve(Process& process, int node, const Query& query, JobTime sent);
  bool NeedsAdmission(Process::Session& session, int node) const;
  void EvictSome(int node);
  void CheckWithdrawal(int node, const Query& withdrawal);
  // Runs a query that only reads on a copy of the server, so that a check changes nothing.
  holdfast::Reply Peek(int node, const Query& query) const;
  JobNode PeekJob(int node, const std::string& job) const;
  std::int64_t ClockUs(int node) const;
  // Returns nil if the server has refused.
  holdfast::Reply Eval(int node, const Script& script, const std::vector<std::string>& keys,
                       const std::vector<std::string>& arguments);

  LuaRunner& lua_;
  std::FILE* const trace_;
  JobTime now_ = kEpoch;
  std::multimap<JobTime, Action> events_;
  std::string finding_;
};

inline std::string Digits(JobTime time) { return absl::StrCat(time.time_since_epoch().count()); }
inline std::string Digits(milliseconds length) { return absl::StrCat(length.count()); }

}  // namespace holdfast::core::job_sim

#endif  // HOLDFAST_TESTS_SIM_JOBS_WORLD_H_
