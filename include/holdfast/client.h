// The asynchronous lock client, for standalone Asio.
//
//   asio::io_context io;
//   absl::StatusOr<Client> client = Client::Create(io.get_executor(), {.nodes = {…}});
//   client->Acquire("order:42", {}, [&](absl::StatusOr<Lock> lock) {
//     if (lock.ok()) …                         // The destructor of `lock` releases it.
//     client->Close();                         // So that io.run() returns.
//   });
//   io.run();
//
// The client extends each lock until you release it. Extensions run on the executor, so do not
// block it. For blocking work, use BlockingClient (holdfast/sync/client.h).
#ifndef HOLDFAST_CLIENT_H_
#define HOLDFAST_CLIENT_H_

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "asio/any_io_executor.hpp"
#include "holdfast/admin.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/admin_calls.h"
#include "holdfast/detail/initiate.h"
#include "holdfast/errors.h"
#include "holdfast/lock.h"
#include "holdfast/names.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "holdfast/redis.h"
#include "holdfast/stats.h"

namespace holdfast {

namespace detail {
class ClientState;
class ClientHandle;
}  // namespace detail

// Acquires locks asynchronously, on an Asio executor. Create one client and share it: copies are
// cheap, and use the same connections.
//
// A client holds a lock once a quorum of the servers, normally a majority, has granted it. On a
// Redis Cluster, each lock is stored in a few fixed hash slots, and each slot counts as a server
// (`ClientOptions::seats`).
//
// Completion: the last argument may be a callback, use_awaitable, use_future and so on. Errors are
//   returned as a Status, also by `co_await` and futures, and are never thrown. So Asio's `||` and
//   `&&` treat a failed call like a successful one. Handlers run on their associated executor, or
//   else on the client's, but never inside the call that started them.
// Time: operations end within the command timeout (`ClientOptions::command_timeout`), unless their
//   comments say otherwise.
// Cancellation: only Acquire and TakeOver can be cancelled, by the handler's cancellation slot,
//   with any type of cancellation. By Asio's rules, a cancelled coroutine throws at its next
//   co_await. So such a coroutine must leave the release to the Lock's destructor, or reset its
//   cancellation state before it awaits Release.
// Administration: ListLocks, CheckRestart, PrepareBreak, Break and the calls for jobs send several
//   short requests on the connections of the locks. Each request ends within the command timeout,
//   and a server that has failed is not asked again in the same call or listing. The results
//   (holdfast/admin.h) list the servers that did not reply. If fewer than a quorum reply, the call
//   fails.
// Threads: any member may be called from any thread, and the executor may have many threads.
//   Arguments are copied before a call returns.
// Lifetime: a Client or a Lock must not outlive its io_context, and keeps run() from returning
//   until you call Close(). Destroying the last copy of the client and the last Lock also closes
//   the client: waiting operations are cancelled and the connections are closed. Before that,
//   releases in progress get 200 ms to finish, or up to 1 s if a lock would stay taken otherwise.
//   An unanswered acquire request gets up to the command timeout plus 0.7 s. If you stop or destroy
//   the io_context earlier, locks are not released, and expire at the end of their TTL or
//   `keep_for`.
// fork(2): in the child, operations of the parent's client fail with kFailedPrecondition. The child
//   must create its own client. So that the child inherits no locked mutex, fork() waits for
//   Holdfast's calls of OpenSSL (5 s at most, after which the child cannot use TLS) and DNS
//   look-ups (1 s).
class Client {
 public:
  // Creates a client, after checking the options, and starts to connect. Does not block: the first
  // operations wait for the connections, within their own deadlines.
  // Errors: kInvalidArgument if an option is invalid (the message names it), or kResourceExhausted
  //   if no thread or file descriptor is available. An empty executor throws
  //   asio::execution::bad_executor.
  static absl::StatusOr<Client> Create(asio::any_io_executor executor, ClientOptions options);

  // Acquires the lock of one name ("order:42") or of several names ({"from", "to"}). Several names
  // are locked together by one request to each server, so you get all of them or none.
  // Signature: void(absl::StatusOr<Lock>).
  // Errors: each name that begins with "Is" is a function that tests the returned status.
  //   - IsHeldByOther: the lock is busy.
  //   - IsNoQuorum, IsUndecided: too few servers can grant locks, or too few replied in time.
  //   - IsMisconfigured, kPermissionDenied: the servers refuse the client's configuration, its
  //     credentials or a command.
  //   - IsAlreadyRun, only for a scheduled job (`options.firing`): the job has already been started
  //     for this time, or is paused.
  //   - IsRunRefused, only for a scheduled job: the servers will never accept this run.
  //   - kInvalidArgument: a name or an option is invalid.
  //   - kCancelled: the call was cancelled, or the client was closed.
  // Cancellation: completes with kCancelled, unless the lock has been acquired by then.
  // Time: at most `options.wait`, or the command timeout if `wait` is 0. The options `keep_for` and
  //   `firing` can make the call take longer, as their comments describe.
  // Waiting: by default, waiting callers get the lock in order of arrival (`AcquireOptions::fair`).
  //   The call also waits while too few servers can be reached.
  // Failure: if the call fails or is cancelled, the client removes the lock's key from all servers
  //   that it has asked. An unreachable server keeps the key until the TTL is over, or possibly for
  //   all of `keep_for`. `Failure::may_stay_taken` and `Observer::OnKeyLeftBehind` report the
  //   latter case.
  // Limits: 1 to 256 names, each of 1 byte to 1 KiB, with any bytes. If `ClientOptions::groups` is
  //   above 1 on a cluster, names that you lock together must map to the same group of hash slots,
  //   so give them the same hash tag.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Lock>)) CompletionToken>
  auto Acquire(Names names, AcquireOptions options, CompletionToken&& completion_token) const;

  // Takes over a lock that another process, or this one, has acquired and then passed on with
  // Lock::Detach(). `token` is the release token that Detach() returned, and `names` are all names
  // of the lock. If several workers have the token, only one at a time gets the lock. The others
  // are refused until that worker releases or detaches it, or for one TTL after that worker has
  // crashed.
  // Signature: void(absl::StatusOr<Lock>). The lock is extended like any other. Its fence() is 0,
  //   so if the worker needs the fencing token, send it along with the release token. Finish and
  //   the destructor release the lock, even if it was acquired with `keep_for`. If this worker has
  //   lost the lock, Finish, Release and the destructor leave it to the next worker.
  // Options: `ttl` and the options for waiting and automatic extension apply. `owner` is the name
  //   that other workers see when they are refused.
  // Errors: the same as for Acquire. IsHeldByOther(status) means that another worker has the lock.
  //   In addition, IsLost(status) means that the lock has ended, or that the token is not this
  //   lock's. A failed or cancelled call leaves the lock as it is.
  // Time: up to `options.wait` (or the command timeout if `wait` is 0), plus the command timeout.
  //   If another worker has the lock, the call waits for at least 0.5 s, because that worker may
  //   just have detached it.
  // Limits: if a server loses the lock, for example in a restart, extensions do not write it back
  //   to that server. They do so only for a lock from Acquire.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Lock>)) CompletionToken>
  auto TakeOver(Names names, std::string_view token, AcquireOptions options,
                CompletionToken&& completion_token) const;

  // Makes a lock that was acquired elsewhere last for `ttl` from now, but never shortens it.
  // `token` is that lock's release token (`Lock::token`), and `names` are all its names. The call
  // does not make you the lock's holder: to do the work that it protects, call TakeOver.
  // Signature: void(absl::StatusOr<std::chrono::nanoseconds>), with the time for which the lock is
  //   now certain to last.
  // Errors: the same as for `Lock::Extend`. IsLost(status) means that the lock has ended, or that
  //   the token is not this lock's. kInvalidArgument means an invalid name, token or TTL.
  // Time: up to the command timeout.
  // Limits: if a server has lost the lock, this call does not write it back. So a lock that only
  //   such calls extend does not survive a rolling restart of servers without persistence.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::chrono::nanoseconds>))
                CompletionToken>
  auto ExtendByToken(Names names, std::string_view token, std::chrono::milliseconds ttl,
                     CompletionToken&& completion_token) const;

  // Releases a lock that was acquired elsewhere, even if a worker has taken it over. `token` is
  // that lock's release token (`Lock::token`), and `names` are all its names.
  // Signature: void(absl::Status).
  // Errors: the same as for `Lock::Release`. IsLost(status) means that the lock had ended before,
  //   or that the token is not this lock's. kInvalidArgument means an invalid name or token.
  // Time: up to the command timeout.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto ReleaseByToken(Names names, std::string_view token,
                      CompletionToken&& completion_token) const;

  // Changes the number of permits of the semaphore `name`. From then on, Acquire calls with a
  // different `AcquireOptions::max_holders` fail (IsMisconfigured is true), including calls that
  // are already waiting.
  //
  // Present holders keep their permits, and can extend them. If you lower the number, each server
  // grants a new permit only while it has fewer holders than the new number. The new limit is
  // guaranteed only once the holders from before the change have released their permits.
  //
  // The call succeeds if a quorum (normally a majority) of the servers has stored the number. The
  // other servers get it later, when clients acquire permits.
  // Signature: void(absl::Status).
  // Errors: after an error, some servers may have the new number anyway, so repeat the call.
  //   - IsNoQuorum(status) or IsUndecided(status): too few servers are available, or replied in
  //     time.
  //   - IsMisconfigured(status), or the code kPermissionDenied: the servers refuse this client.
  //   - kInvalidArgument: the name or the number is invalid.
  // Limits: `max_holders` is 1 to kMaxPermits.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Resize(std::string_view name, int max_holders, CompletionToken&& completion_token) const;

  // Asks the servers who holds the lock `name`. The answer is in `Inspection::verdict`.
  // Signature: void(absl::StatusOr<Inspection>). A server that does not reply is part of the
  //   result, not an error.
  // Errors: kInvalidArgument for an invalid name.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Inspection>)) CompletionToken>
  auto Inspect(std::string_view name, CompletionToken&& completion_token) const {
    return Administer<Inspection>(std::forward<CompletionToken>(completion_token),
                                  [name = std::string(name)](auto& state, auto done) {
                                    detail::AdminCalls::Inspect(state, name, std::move(done));
                                  });
  }

  // Deleted, because only one name can be inspected at a time. Without this overload,
  // std::string_view would mistake two names in braces for a pair of iterators.
  template <class CompletionToken>
  void Inspect(std::initializer_list<const char*>, CompletionToken&&) const = delete;

  // Returns the next page of a listing of locks. Call it repeatedly with the same cursor until
  // `LockPage::done` is true. The listing has each lock that matches the cursor's pattern and has a
  // key on any server. A lock that is taken or released during the listing may be missing. If there
  // are more than 900,000 locks, a lock may be listed twice. The client's memory use for a listing
  // is bounded, and usually below 15 MB.
  // Signature: void(absl::StatusOr<LockPage>).
  // Errors: if too few servers reply, you still get the locks that were found, and then an error in
  //   place of the last page.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<LockPage>)) CompletionToken>
  auto ListLocks(const LockCursor& cursor, CompletionToken&& completion_token) const {
    return Administer<LockPage>(std::forward<CompletionToken>(completion_token),
                                [cursor](auto& state, auto done) {
                                  detail::AdminCalls::ListLocks(state, cursor, std::move(done));
                                });
  }

  // Checks whether one more server can be restarted now without interrupting locks. The answer is
  // yes if, whichever server stops, enough servers remain to grant new locks and to keep every held
  // lock. The check takes a test lock on each server, lists all locks under `key_prefix`, and then
  // tests the servers again. It does not consider locks that are acquired meanwhile.
  //
  // Do not set `ClientOptions::new_installation` on a client that calls CheckRestart or SyncJobs
  // during a rolling restart. A server that has restarted empty would count as new, and could grant
  // a lock that is still held.
  // Signature: void(absl::StatusOr<RestartCheck>).
  // Errors: kInvalidArgument for a `read_only` client. If the locks cannot be listed, the result's
  //   state is kUnknown.
  // Time: normally as long as it takes to list the locks once. It takes longer in these cases:
  //   - If a holder would lose its lock, the check waits up to `options.patience` for that to
  //     change.
  //   - If some keys look like the remains of a released lock, it waits for about the command
  //     timeout, to be sure that they do not belong to an Acquire call in progress.
  //   - If a server has only just begun to grant locks after a restart, it refuses to start jobs
  //     for up to 2 s more, and the check waits for that.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<RestartCheck>)) CompletionToken>
  auto CheckRestart(const RestartCheckOptions& options, CompletionToken&& completion_token) const {
    return Administer<RestartCheck>(std::forward<CompletionToken>(completion_token),
                                    [client = *this, options](auto& /*state*/, auto done) {
                                      detail::JobCalls::CheckRestart(client, options,
                                                                     std::move(done));
                                    });
  }

  // The first step of removing a lock by force. It reads who holds the lock `name` and returns a
  // plan, which you can check and then pass to Break. This call changes nothing.
  // Signature: void(absl::StatusOr<BreakPlan>).
  // Errors: the call fails if too few servers reply. It fails with kPermissionDenied if the ACL
  //   does not let the Redis user list the lock's readers or semaphore permits.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<BreakPlan>)) CompletionToken>
  auto PrepareBreak(std::string_view name, CompletionToken&& completion_token) const {
    return Administer<BreakPlan>(std::forward<CompletionToken>(completion_token),
                                 [name = std::string(name)](auto& state, auto done) {
                                   detail::AdminCalls::PrepareBreak(state, name, std::move(done));
                                 });
  }

  // Removes a lock by force from the holders in `plan`, which comes from PrepareBreak. First make
  // sure that these holders have stopped, because a running holder may continue its work until it
  // notices the loss.
  //
  // The call removes the exclusive holder, all readers or semaphore permits, or a key that another
  // program has written under the lock's name. Anybody who has acquired the lock since PrepareBreak
  // keeps it. Of a lock on several names, only the name in the plan is freed. Fencing tokens keep
  // increasing, and a semaphore keeps its number of permits.
  //
  // If nobody held the lock, the call removes the keys in `plan` that failed Acquire calls have
  // left behind. To be sure that those calls are over, it first waits until the plan is old enough:
  // `command_timeout`, but at least its default of 2 s, plus 500 ms.
  //
  // The removal is tried up to 8 times, until no server that replies has the key. A server that did
  // not reply is listed in `BreakResult::missing`, and may keep the key until it expires.
  // Limits: above 400 readers, the servers' work grows with the square of the number of readers.
  // Signature: void(absl::StatusOr<BreakResult>).
  // Errors: if a server replies but still has the key after the last try, the call fails with the
  //   error of the removal, or else with kUnavailable.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<BreakResult>)) CompletionToken>
  auto Break(const BreakPlan& plan, CompletionToken&& completion_token) const {
    return Administer<BreakResult>(std::forward<CompletionToken>(completion_token),
                                   [plan](auto& state, auto done) {
                                     detail::AdminCalls::Break(state, plan, std::move(done));
                                   });
  }

  // Returns all jobs that were scheduled, run or paused within the last 400 days.
  // Signature: void(absl::StatusOr<JobList>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<JobList>)) CompletionToken>
  auto ListJobs(CompletionToken&& completion_token) const {
    return Administer<JobList>(
        std::forward<CompletionToken>(completion_token),
        [](auto& state, auto done) { detail::JobCalls::ListJobs(state, std::move(done)); });
  }

  // Returns the history of one job. A job that has never run has no runs, which is not an error.
  // Signature: void(absl::StatusOr<JobInspection>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<JobInspection>)) CompletionToken>
  auto InspectJob(std::string_view name, CompletionToken&& completion_token) const {
    return Administer<JobInspection>(std::forward<CompletionToken>(completion_token),
                                     [name = std::string(name)](auto& state, auto done) {
                                       detail::JobCalls::InspectJob(state, name, std::move(done));
                                     });
  }

  // Copies the pauses, schedules and histories of all jobs to the servers that have lost them, and
  // returns the jobs as ListJobs does. A running scheduler does this for its own jobs. If you have
  // several servers, and jobs that no scheduler runs, call it after each restart of a server.
  // Signature: void(absl::StatusOr<JobList>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<JobList>)) CompletionToken>
  auto SyncJobs(CompletionToken&& completion_token) const {
    return Administer<JobList>(
        std::forward<CompletionToken>(completion_token),
        [](auto& state, auto done) { detail::JobCalls::SyncJobs(state, std::move(done)); });
  }

  // Pauses a job, so that no host starts it until you call ResumeJob. A run in progress is not
  // stopped. You can also pause a job that has never run. `by` is one line of text that tells
  // others who paused the job. Its first 256 bytes are stored.
  // Signature: void(absl::StatusOr<bool>), false if the job was already paused.
  // Errors: if too few servers reply, IsNoQuorum is true for the error. The job may be paused
  //   anyway, so repeat the call.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto PauseJob(std::string_view name, std::string_view by,
                CompletionToken&& completion_token) const {
    return ChangeJob(name, detail::JobChange::kPause, by,
                     std::forward<CompletionToken>(completion_token));
  }

  // Lets a paused job run again. Runs that were due during the pause do not take place later. `by`
  // is one line of text that says who resumed the job.
  // Signature: void(absl::StatusOr<bool>), false if the job was not paused.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto ResumeJob(std::string_view name, std::string_view by,
                 CompletionToken&& completion_token) const {
    return ChangeJob(name, detail::JobChange::kResume, by,
                     std::forward<CompletionToken>(completion_token));
  }

  // Unblocks a job after a clock error. If clocks were ahead, the job may have runs recorded for
  // times that are still in the future, and cannot run until those times have passed. This call
  // removes those records, so that the job runs again at those times. Check the servers' clocks
  // before you call it.
  // Signature: void(absl::StatusOr<bool>), false if the job was not blocked.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto ResetJob(std::string_view name, CompletionToken&& completion_token) const {
    return ChangeJob(name, detail::JobChange::kReset, "",
                     std::forward<CompletionToken>(completion_token));
  }

  // Retires a job that you no longer want: removes its schedule from Redis, so that the job is not
  // reported as overdue. The job's history stays. Schedulers that still have the job stop running
  // it, until they restart or the job is added to them again.
  // Signature: void(absl::StatusOr<bool>), false if the job was retired already, or is unknown.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto RetireJob(std::string_view name, CompletionToken&& completion_token) const {
    return ChangeJob(name, detail::JobChange::kRetire, "",
                     std::forward<CompletionToken>(completion_token));
  }

  // Tells the health check (CheckJobs) to stop reporting the job's past runs that failed, were
  // missed or have an unknown outcome. These runs stay in the history. The check still reports
  // later runs, the outcome of a run that is now in progress, and other problems, such as an
  // overdue run. `by` is one line of text that tells others who acknowledged the runs. Its first
  // 100 bytes are stored.
  // Signature: void(absl::StatusOr<bool>), false if there was nothing to acknowledge.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto AcknowledgeJob(std::string_view name, std::string_view by,
                      CompletionToken&& completion_token) const {
    return ChangeJob(name, detail::JobChange::kAcknowledge, by,
                     std::forward<CompletionToken>(completion_token));
  }

  // Returns for each server whether it grants locks, and the reason if it does not. On a Redis
  // Cluster, there is instead one entry for each hash slot that stores locks
  // (`ClientOptions::seats`), ordered by group if there are several `groups`.
  // Signature: void(absl::StatusOr<std::vector<NodeStatus>>).
  // Time: a new client waits until its first attempt to connect to each server has ended, for at
  //   most three quarters of the command timeout.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<NodeStatus>>))
                CompletionToken>
  auto Nodes(CompletionToken&& completion_token) const;

  // Tests each server by acquiring, extending and releasing a lock on it. On a Redis Cluster, it
  // tests each hash slot that stores locks. The test lock is under `key_prefix`, and has a name
  // that nobody else uses. The test fails if a server is out of memory or denies a command, for
  // example.
  // Signature: void(absl::StatusOr<std::vector<NodeVote>>), in the order of Nodes(). In each entry,
  //   `vote` is kGranted if the test passed, and otherwise describes the first step that failed. A
  //   server that does not grant locks yet is not tested, and its entry says why.
  // Time: up to three times the command timeout.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<NodeVote>>)) CompletionToken>
  auto Probe(CompletionToken&& completion_token) const;

  // Returns the counters and latencies of this client since its creation. Does not contact Redis.
  // Signature: void(absl::StatusOr<Stats>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Stats>)) CompletionToken>
  auto GetStats(CompletionToken&& completion_token) const;

  // Stores this client's configuration (`nodes`, `tolerate_forgetful`, `max_ttl`, `membership`) on
  // the servers. Call it after you change these options, because the servers refuse clients whose
  // configuration differs from the stored one. First stop the clients with the old configuration,
  // because they will be unable to extend their locks.
  //
  // After the change, a server grants no locks until the TTLs of all earlier locks are over. It
  // does not wait for the end of `keep_for`, so a lock with that option may end up on too few of
  // the new servers to remain held.
  //
  // The call also makes a master forget the replicas that it no longer hears (see WatchedReplicas),
  // even if the configuration stays the same. Make sure first that none of them was promoted.
  // Signature: void(absl::StatusOr<std::vector<NodeStatus>>), the state of the servers afterwards.
  //   Servers that could not be reached keep the old configuration.
  // Time: up to the command timeout. On a single cluster with several `groups`, or with `seats`
  //   other than 3, up to twice that.
  // Limits: the `seats` and `groups` of a cluster cannot be changed by this call
  //   (docs/advanced/cluster.md, Seats and groups).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<NodeStatus>>))
                CompletionToken>
  auto Reconfigure(CompletionToken&& completion_token) const;

  // Returns a client for ordinary Redis commands. It connects to the server or cluster in
  // `ClientOptions::cache`. Without that option, it connects to the server or cluster that stores
  // the locks. Every call returns the same Redis client. The first call opens its connections,
  // which are separate from the connections for locks.
  // Errors: kFailedPrecondition if `cache` is not set and the locks are on several servers or
  //   clusters.
  // Limits: the Redis client runs on the executor that also extends your locks, so slow Pub/Sub
  //   handlers or very large batches can delay extensions. For such work, create a separate
  //   BlockingRedis, or a Redis on another executor.
  absl::StatusOr<Redis> redis() const;

  // Closes the client and all its copies, without blocking. Calls that wait for a lock, and all
  // later calls except GetStats, fail with kCancelled. Held locks stay valid, and can be extended
  // and released. Once the last Lock is released or destroyed, all connections are closed,
  // including the connections of redis(). The client then no longer keeps the executor busy.
  // Time: if a server has not replied to an acquire request yet, it might still grant that lock.
  //   The connections then stay open for up to the command timeout plus 0.7 s, counted from the
  //   request.
  void Close() const;

  // The type of the client's executor, as Asio expects of an I/O object.
  using executor_type = asio::any_io_executor;

  // Returns the executor that was passed to Create.
  executor_type get_executor() const;

 private:
  friend struct detail::ClientAccess;

  explicit Client(std::shared_ptr<detail::ClientHandle> handle) : handle_(std::move(handle)) {}

  // Calls `start(state, completion)`.
  template <class Result, class CompletionToken, class Start>
  auto Administer(CompletionToken&& completion_token, Start start) const {
    return detail::Initiate<absl::StatusOr<Result>>(
        std::forward<CompletionToken>(completion_token), get_executor(),
        [client = *this, start = std::move(start)](detail::AdminDone<Result> done) {
          start(client.state(), std::move(done));
        });
  }

  template <class CompletionToken>
  auto ChangeJob(std::string_view name, detail::JobChange change, std::string_view by,
                 CompletionToken&& completion_token) const {
    return Administer<bool>(
        std::forward<CompletionToken>(completion_token),
        [name = std::string(name), change, by = std::string(by)](auto& state, auto done) {
          detail::JobCalls::ChangeJob(state, name, change, by, std::move(done));
        });
  }

  detail::ClientState& state() const;
  const asio::any_io_executor& executor() const;
  std::uint64_t NextCallId() const;

  // Returns the ID by which `handler` can cancel its call, or 0 if it cannot.
  template <class Handler>
  std::uint64_t CallIdFor(Handler& handler) const {
    std::uint64_t call_id = 0;
    detail::OnCancel(handler, [&] {
      call_id = NextCallId();
      return [weak = std::weak_ptr(handle_), call_id] { Cancel(weak, call_id); };
    });
    return call_id;
  }
  static void Cancel(const std::weak_ptr<detail::ClientHandle>& client, std::uint64_t call_id);
  void StartAcquire(std::uint64_t call_id, Names&& names, const AcquireOptions& given,
                    detail::Completion<absl::StatusOr<Lock>> done) const;
  void StartTakeOver(std::uint64_t call_id, Names&& names, std::string_view token,
                     const AcquireOptions& requested,
                     detail::Completion<absl::StatusOr<Lock>> done) const;
  void StartExtendByToken(Names names, std::string token, std::chrono::milliseconds ttl,
                          detail::Completion<absl::StatusOr<std::chrono::nanoseconds>> done) const;
  void StartReleaseByToken(Names names, std::string token,
                           detail::Completion<absl::Status> done) const;
  void StartResize(std::string name, int max_holders, detail::Completion<absl::Status> done) const;
  void StartNodes(detail::Completion<absl::StatusOr<std::vector<NodeStatus>>> done) const;
  void StartProbe(detail::Completion<absl::StatusOr<std::vector<NodeVote>>> done) const;
  void StartGetStats(detail::Completion<absl::StatusOr<Stats>> done) const;
  void StartReconfigure(detail::Completion<absl::StatusOr<std::vector<NodeStatus>>> done) const;

  std::shared_ptr<detail::ClientHandle> handle_;
};

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Lock>)) CompletionToken>
auto Client::Acquire(Names names, AcquireOptions options,
                     CompletionToken&& completion_token) const {
  // The state is passed as arguments, so that only tokens that start later copy it.
  return asio::async_initiate<CompletionToken, void(absl::StatusOr<Lock>)>(
      [](auto handler, const Client& client, Names wanted, const AcquireOptions& how) {
        const std::uint64_t call_id = client.CallIdFor(handler);
        client.StartAcquire(call_id, std::move(wanted), how,
                            detail::MakeCompletion<absl::StatusOr<Lock>, detail::Hop::kPostTimed>(
                                std::move(handler), client.executor()));
      },
      completion_token, *this, std::move(names), options);
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Lock>)) CompletionToken>
auto Client::TakeOver(Names names, std::string_view token, AcquireOptions options,
                      CompletionToken&& completion_token) const {
  return asio::async_initiate<CompletionToken, void(absl::StatusOr<Lock>)>(
      [](auto handler, const Client& client, Names wanted, const std::string& secret,
         const AcquireOptions& how) {
        const std::uint64_t call_id = client.CallIdFor(handler);
        client.StartTakeOver(call_id, std::move(wanted), secret, how,
                             detail::MakeCompletion<absl::StatusOr<Lock>, detail::Hop::kPostTimed>(
                                 std::move(handler), client.executor()));
      },
      completion_token, *this, std::move(names), std::string(token), options);
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::chrono::nanoseconds>)) CompletionToken>
auto Client::ExtendByToken(Names names, std::string_view token, std::chrono::milliseconds ttl,
                           CompletionToken&& completion_token) const {
  using Result = absl::StatusOr<std::chrono::nanoseconds>;
  return detail::Initiate<Result>(
      std::forward<CompletionToken>(completion_token), get_executor(),
      [client = *this, names = std::move(names), token = std::string(token),
       ttl](detail::Completion<Result> done) mutable {
        client.StartExtendByToken(std::move(names), std::move(token), ttl, std::move(done));
      });
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Client::ReleaseByToken(Names names, std::string_view token,
                            CompletionToken&& completion_token) const {
  return detail::Initiate<absl::Status>(
      std::forward<CompletionToken>(completion_token), get_executor(),
      [client = *this, names = std::move(names),
       token = std::string(token)](detail::Completion<absl::Status> done) mutable {
        client.StartReleaseByToken(std::move(names), std::move(token), std::move(done));
      });
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Client::Resize(std::string_view name, int max_holders,
                    CompletionToken&& completion_token) const {
  return detail::Initiate<absl::Status>(
      std::forward<CompletionToken>(completion_token), get_executor(),
      [client = *this, name = std::string(name),
       max_holders](detail::Completion<absl::Status> done) mutable {
        client.StartResize(std::move(name), max_holders, std::move(done));
      });
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<NodeStatus>>)) CompletionToken>
auto Client::Nodes(CompletionToken&& completion_token) const {
  using Result = absl::StatusOr<std::vector<NodeStatus>>;
  return detail::Initiate<Result>(
      std::forward<CompletionToken>(completion_token), get_executor(),
      [client = *this](detail::Completion<Result> done) { client.StartNodes(std::move(done)); });
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<NodeVote>>)) CompletionToken>
auto Client::Probe(CompletionToken&& completion_token) const {
  using Result = absl::StatusOr<std::vector<NodeVote>>;
  return detail::Initiate<Result>(
      std::forward<CompletionToken>(completion_token), get_executor(),
      [client = *this](detail::Completion<Result> done) { client.StartProbe(std::move(done)); });
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Stats>)) CompletionToken>
auto Client::GetStats(CompletionToken&& completion_token) const {
  using Result = absl::StatusOr<Stats>;
  return detail::Initiate<Result>(
      std::forward<CompletionToken>(completion_token), get_executor(),
      [client = *this](detail::Completion<Result> done) { client.StartGetStats(std::move(done)); });
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<NodeStatus>>)) CompletionToken>
auto Client::Reconfigure(CompletionToken&& completion_token) const {
  using Result = absl::StatusOr<std::vector<NodeStatus>>;
  return detail::Initiate<Result>(std::forward<CompletionToken>(completion_token), get_executor(),
                                  [client = *this](detail::Completion<Result> done) {
                                    client.StartReconfigure(std::move(done));
                                  });
}

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_H_
