// The asynchronous lock client, for standalone Asio.
//
//   asio::io_context io;
//   absl::StatusOr<Client> client = Client::Create(io.get_executor(), {.nodes = {…}});
//   client->Acquire("order:42", {.auto_extend = true}, [&](absl::StatusOr<Lock> lock) {
//     if (lock.ok()) …                         // The destructor of `lock` releases it.
//     client->Close();                         // So that io.run() returns.
//   });
//   io.run();
//
// Without `auto_extend`, the lock expires after its TTL, by default 10 s, even during your work.
// Extensions run on the executor, so do not block it. For blocking work, use BlockingClient
// (holdfast/sync/client.h).
#ifndef HOLDFAST_CLIENT_H_
#define HOLDFAST_CLIENT_H_

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "asio/any_io_executor.hpp"
#include "holdfast/admin.h"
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
// Redis Cluster, a few fixed hash slots take the place of the servers (`ClientOptions::seats`).
//
// Completion: the last argument may be a callback, use_awaitable, use_future and so on. Errors are
//   values, not exceptions: `co_await` and futures yield the Status, and for `||` and `&&` a
//   failure is a completion like any other. Handlers run on their associated executor, or else on
//   the client's, but never inside the call that started them.
// Time: operations end within the command timeout, unless their comments say otherwise.
// Cancellation: only Acquire and TakeOver can be cancelled, by the handler's cancellation slot,
//   with any type of cancellation. By Asio's rules, a cancelled coroutine throws at its next
//   co_await. So leave the release of its lock to the destructor, or reset the coroutine's
//   cancellation state first.
// Administration: ListLocks, CheckRestart, PrepareBreak, Break and the calls for jobs send several
//   short requests on the connections of the locks. Each request ends within the command timeout,
//   and a server that has failed is not asked again in the same call or listing. holdfast/admin.h
//   describes the results, and the errors if servers are missing.
// Threads: any member may be called from any thread, and the executor may have many threads.
//   Arguments are copied before a call returns.
// Lifetime: a Client or a Lock keeps the context of its executor busy until Close(), and must not
//   outlive the context. When the last copy and the last Lock are destroyed, waiting operations are
//   cancelled and the connections are closed. Releases that are under way get 200 ms before that,
//   or up to 1 s if a lock would stay taken otherwise. An unanswered acquire request gets longer:
//   see Close(). If the context is stopped or destroyed earlier, locks are not released, and expire
//   with their TTL, or at the end of their `keep_for`.
// fork(2): in the child, operations of the parent's client fail with kFailedPrecondition. The child
//   must create its own client. So that the child inherits no locked mutex, fork() waits for
//   Holdfast's calls of OpenSSL (5 s at most, after which the child cannot use TLS) and DNS
//   look-ups (1 s).
// gcc 12: in an expression with a `co_await`, this compiler destroys a temporary twice if it is a
//   braced struct or a lambda that owns memory, such as a captured string. Put it in a variable
//   first. The library's own arguments are safe in braces: the options of single calls own no
//   memory, and classes such as Names and Command have constructors.
class Client {
 public:
  // Creates a client, after checking the options, and starts to connect. Does not block: the first
  // operations wait for the connections, within their own deadlines.
  // Errors: kInvalidArgument names the invalid option. kResourceExhausted: no thread or file
  //   descriptor is available. An empty executor throws asio::execution::bad_executor.
  static absl::StatusOr<Client> Create(asio::any_io_executor executor, ClientOptions options);

  // Acquires the lock of one name ("order:42") or of several names ({"from", "to"}). Several names
  // are locked together by one request to each server, so you get all of them or none.
  // Signature: void(absl::StatusOr<Lock>).
  // Errors: IsHeldByOther, IsUndecided, IsNoQuorum, IsMisconfigured, kCancelled, kInvalidArgument,
  //   kPermissionDenied. With `options.firing`, also IsAlreadyRun.
  // Cancellation: completes with kCancelled, unless the lock has been acquired by then.
  // Time: at most `options.wait`, or the command timeout if `wait` is 0.
  // Waiting: see AcquireOptions::fair. The client also waits while too few servers can be reached.
  // Failure: a failed or cancelled attempt is released on all servers that were asked. A server
  //   that cannot be reached keeps the lock's key until the TTL is over. With `keep_for`, it may
  //   keep it for that whole time: see Failure::may_stay_taken and Observer::OnKeyLeftBehind.
  // Limits: 1 to 256 names, each of 1 byte to 1 KiB, with any bytes. On a cluster with several
  //   `ClientOptions::groups`, all names must belong to the same group.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Lock>)) CompletionToken>
  auto Acquire(Names names, AcquireOptions options, CompletionToken&& completion_token) const;

  // Continues with a lock that some process acquired and then detached. `token` is the release
  // token that Lock::Detach() returned, and `names` are all names of the lock. If several workers
  // have the token, only one at a time gets the lock. The others are refused until that worker
  // releases or detaches it, or for one TTL after that worker has crashed.
  // Signature: void(absl::StatusOr<Lock>). The lock is valid for `options.ttl`. Its fencing token
  //   is 0, so send the worker the original fencing token too. Finish and the destructor release
  //   the lock, even if it was acquired with `keep_for`. If this worker has lost the lock, Finish,
  //   Release and the destructor leave it to the next worker.
  // Options: the options for waiting and automatic extension apply, and so does `owner`, which
  //   refused workers see.
  // Errors: those of Acquire. IsHeldByOther: another worker has the lock. IsLost: the lock has
  //   ended, or the token does not match it. A failed or cancelled call leaves the lock as it is.
  // Time: as Acquire, plus the command timeout. A call waits for 0.5 s before it is refused,
  //   because the previous worker may just have detached the lock.
  // Limits: as with Attach, extensions do not restore the lock on servers that have lost it.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Lock>)) CompletionToken>
  auto TakeOver(Names names, std::string_view token, AcquireOptions options,
                CompletionToken&& completion_token) const;

  // Returns a Lock with which you can extend or release a lock by its release token, even while
  // another process uses it. To work under the lock, call TakeOver instead.
  // Does not contact Redis. `valid_for()` is 0 until an extension has succeeded, but Release works
  // at once. The result owns the lock: its destructor releases the lock, unless Detach() was
  // called.
  // Limits: extensions do not restore an attached lock on servers that have lost it, so a rolling
  //   restart of servers without persistence ends it.
  // Errors: kInvalidArgument for an invalid name or a malformed token.
  absl::StatusOr<Lock> Attach(Names names, std::string_view token) const;

  // Changes the number of permits of the semaphore `name`. From then on, callers with a different
  // `AcquireOptions::max_holders` fail with IsMisconfigured, including waiting callers. Holders
  // keep and extend their permits. If the number is lowered, each server grants a permit only while
  // it has fewer holders than the new number. A server may not know all older holders, so the new
  // number is a strict bound only once those holders are gone.
  // Signature: void(absl::Status). Succeeds if a quorum of the servers has stored the number. The
  //   other servers learn the number from later holders.
  // Errors: IsNoQuorum, IsUndecided, IsMisconfigured, kInvalidArgument, kPermissionDenied. After an
  //   error, some servers may have the new number anyway, so repeat the call.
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

  // Returns the next page of the locks that match the cursor's pattern and have a key on any
  // server. A lock that is taken or released during the listing may be missing. If there are more
  // than 900,000 locks, a lock may be listed twice. Memory is bounded, and usually below 15 MB.
  // Signature: void(absl::StatusOr<LockPage>).
  // Errors: if too few servers have replied, the call that would return the last page fails
  //   instead.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<LockPage>)) CompletionToken>
  auto ListLocks(const LockCursor& cursor, CompletionToken&& completion_token) const {
    return Administer<LockPage>(std::forward<CompletionToken>(completion_token),
                                [cursor](auto& state, auto done) {
                                  detail::AdminCalls::ListLocks(state, cursor, std::move(done));
                                });
  }

  // Checks whether one more server can be restarted now without interrupting locks. That is so if,
  // whichever single server stops, a quorum of the servers still grants locks, and every holder
  // keeps its lock on a quorum. The check probes the servers, lists all locks under `key_prefix`,
  // and probes again. It does not consider locks that are acquired meanwhile.
  // Signature: void(absl::StatusOr<RestartCheck>).
  // Errors: kInvalidArgument for a `read_only` client. If the locks cannot be listed, the result's
  //   state is kUnknown.
  // Time: normally as long as it takes to list the locks once. The check lists them again for up to
  //   `options.patience` while some holder would lose its lock, and for about the command timeout
  //   if some key may be a `RestartCheck::Leftover`. A server that has just left its quarantine
  //   still refuses the runs of jobs for up to 2 s, and the check waits for that too.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<RestartCheck>)) CompletionToken>
  auto CheckRestart(const RestartCheckOptions& options, CompletionToken&& completion_token) const {
    return Administer<RestartCheck>(std::forward<CompletionToken>(completion_token),
                                    [client = *this, options](auto& /*state*/, auto done) {
                                      detail::AdminCalls::CheckRestart(client, options,
                                                                       std::move(done));
                                    });
  }

  // Reads who holds the lock `name`, and returns the plan that Break needs. Changes nothing.
  // Signature: void(absl::StatusOr<BreakPlan>).
  // Errors: among other cases, kPermissionDenied if the Redis user may not list the lock's readers
  //   or permits.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<BreakPlan>)) CompletionToken>
  auto PrepareBreak(std::string_view name, CompletionToken&& completion_token) const {
    return Administer<BreakPlan>(std::forward<CompletionToken>(completion_token),
                                 [name = std::string(name)](auto& state, auto done) {
                                   detail::AdminCalls::PrepareBreak(state, name, std::move(done));
                                 });
  }

  // Removes by force the holders that PrepareBreak has seen. First make sure that they are gone,
  // because a running holder may continue its work until it notices the loss.
  //
  // It removes the exclusive holder, all readers or permits, or the key of another program. Later
  // holders stay, and so do the other names of a lock on several names. Fencing tokens keep
  // increasing, and a semaphore keeps its number of permits.
  //
  // If nobody held the lock, it removes the keys that abandoned attempts to acquire it have left,
  // as far as `plan` has seen them. To tell these from attempts in progress, it waits until the
  // plan is 500 ms older than `command_timeout` or its default, whichever is longer.
  //
  // The removal is tried up to 8 times, until no server that replies has the key. A server in
  // `BreakResult::missing` that did not reply may keep the key until it expires.
  // Limits: above 400 readers, the servers' work grows with the square of their number.
  // Signature: void(absl::StatusOr<BreakResult>).
  // Errors: kUnavailable, or the error of the removal, if a server replies but keeps its key.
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
        [](auto& state, auto done) { detail::AdminCalls::ListJobs(state, std::move(done)); });
  }

  // Returns the history of one job. A job that has never run has no runs, which is not an error.
  // Signature: void(absl::StatusOr<JobInspection>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<JobInspection>)) CompletionToken>
  auto InspectJob(std::string_view name, CompletionToken&& completion_token) const {
    return Administer<JobInspection>(std::forward<CompletionToken>(completion_token),
                                     [name = std::string(name)](auto& state, auto done) {
                                       detail::AdminCalls::InspectJob(state, name, std::move(done));
                                     });
  }

  // Returns all jobs as ListJobs does, and also copies their pauses, schedules and histories to
  // servers that have lost them. Schedulers do that for their own jobs. For other jobs, call it
  // after each restart of a server.
  // Signature: void(absl::StatusOr<JobList>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<JobList>)) CompletionToken>
  auto SyncJobs(CompletionToken&& completion_token) const {
    return Administer<JobList>(
        std::forward<CompletionToken>(completion_token),
        [](auto& state, auto done) { detail::AdminCalls::SyncJobs(state, std::move(done)); });
  }

  // Keeps all hosts from starting the job until ResumeJob, even if it has never run. A run in
  // progress is not stopped. `by` is one line that tells others who asked; its first 256 bytes are
  // stored.
  // Signature: void(absl::StatusOr<bool>), false if the job was already paused.
  // Errors: IsNoQuorum. The job may be paused anyway, so repeat the call.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto PauseJob(std::string_view name, std::string_view by,
                CompletionToken&& completion_token) const {
    return ChangeJob(name, detail::JobChange::kPause, by,
                     std::forward<CompletionToken>(completion_token));
  }

  // Lets a paused job run again. Runs that were due during the pause are not caught up.
  // Signature: void(absl::StatusOr<bool>), false if the job was not paused.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto ResumeJob(std::string_view name, std::string_view by,
                 CompletionToken&& completion_token) const {
    return ChangeJob(name, detail::JobChange::kResume, by,
                     std::forward<CompletionToken>(completion_token));
  }

  // Unblocks a job that has run for a time in the future, because clocks were ahead. The records of
  // these runs are removed, so the job runs again for those times. Check the clocks of the servers
  // first.
  // Signature: void(absl::StatusOr<bool>), false if the job was not blocked.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto ResetJob(std::string_view name, CompletionToken&& completion_token) const {
    return ChangeJob(name, detail::JobChange::kReset, "",
                     std::forward<CompletionToken>(completion_token));
  }

  // Removes the schedule of a job that is no longer wanted, so that it is not reported as overdue.
  // Its history stays. Schedulers that still have the job stop running it, until they add it again
  // or restart.
  // Signature: void(absl::StatusOr<bool>), false if the job was retired already, or is unknown.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto RetireJob(std::string_view name, CompletionToken&& completion_token) const {
    return ChangeJob(name, detail::JobChange::kRetire, "",
                     std::forward<CompletionToken>(completion_token));
  }

  // Makes the health check ignore the job's failed, missed and unknown runs so far. They stay in
  // the history, with the first 100 bytes of `by`, a line that tells others who acknowledged them.
  // A run in progress, later outcomes and other problems, such as an overdue run, are still
  // reported.
  // Signature: void(absl::StatusOr<bool>), false if there was nothing to acknowledge.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<bool>)) CompletionToken>
  auto AcknowledgeJob(std::string_view name, std::string_view by,
                      CompletionToken&& completion_token) const {
    return ChangeJob(name, detail::JobChange::kAcknowledge, by,
                     std::forward<CompletionToken>(completion_token));
  }

  // Returns for each server whether it grants locks, and the reason if it does not. For a cluster,
  // there is one entry for each seat (`ClientOptions::seats`), one group after the other.
  // Signature: void(absl::StatusOr<std::vector<NodeStatus>>).
  // Time: a new client waits until its first attempt to connect to each server has ended, for at
  //   most three quarters of the command timeout.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<NodeStatus>>))
                CompletionToken>
  auto Nodes(CompletionToken&& completion_token) const;

  // Acquires, extends and releases a test lock on each server, or on each seat of a cluster. The
  // lock is under `key_prefix`, and has a name that nobody else uses. The test fails if a server is
  // out of memory or denies a command, for example.
  // Signature: void(absl::StatusOr<std::vector<NodeVote>>), in the order of Nodes(). Each `vote` is
  //   kGranted, or the first failure with its reason. A server that does not grant locks yet is
  //   reported as such, and is not tested.
  // Time: up to three times the command timeout.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<NodeVote>>)) CompletionToken>
  auto Probe(CompletionToken&& completion_token) const;

  // Returns the counters and latencies of this client since its creation. Does not contact Redis.
  // Signature: void(absl::StatusOr<Stats>).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<Stats>)) CompletionToken>
  auto GetStats(CompletionToken&& completion_token) const;

  // Makes the servers accept this client's configuration (`nodes`, `tolerate_forgetful`, `max_ttl`,
  // `membership`) instead of the one that they have stored. Stop the clients of the old
  // configuration first, because their locks can no longer be extended. A server whose
  // configuration changes grants no locks until all locks of the old configuration have expired. It
  // does not wait for locks with `keep_for`, so such a lock may be left without a quorum of the new
  // servers.
  // Signature: void(absl::StatusOr<std::vector<NodeStatus>>), the state of the servers afterwards.
  //   Servers that could not be reached keep the old configuration.
  // Time: up to the command timeout. On a single cluster with several `groups`, or with `seats`
  //   other than 3, up to twice that.
  // Limits: the `seats` and `groups` of a cluster cannot be changed like this
  //   (docs/advanced/cluster.md, Seats and groups).
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::StatusOr<std::vector<NodeStatus>>))
                CompletionToken>
  auto Reconfigure(CompletionToken&& completion_token) const;

  // Returns a client for ordinary Redis commands. That client uses the server or cluster of
  // `ClientOptions::cache`, or else that of the locks, if they have only one. All calls return the
  // same client. The first call opens its connections, which the locks do not share.
  // Errors: kFailedPrecondition if there are several servers or clusters, and no `cache`.
  // Limits: that client shares the executor that extends the locks. For slow Pub/Sub handlers or
  //   very large batches, create a separate BlockingRedis, or a Redis on another executor.
  absl::StatusOr<Redis> redis() const;

  // Closes the client and all its copies, without blocking. Calls that wait for a lock, and all
  // later calls except GetStats, fail with kCancelled. Held locks stay valid, and can be extended
  // and released. Once the last Lock is released or destroyed, all connections are closed,
  // including the connections of redis(). The client then no longer keeps the executor busy.
  // Time: if an acquire request is unanswered, the connections stay open until that request can no
  //   longer take the lock, which is for up to the command timeout plus 0.7 s from the request.
  void Close() const;

  // The type of the client's executor, as Asio expects of an I/O object.
  using executor_type = asio::any_io_executor;

  // Returns the executor that was passed to Create.
  executor_type get_executor() const;

 private:
  friend struct detail::AdminCalls;

  explicit Client(std::shared_ptr<detail::ClientHandle> handle) : handle_(std::move(handle)) {}

  // Calls `start(state, completion)`.
  template <class Result, class CompletionToken, class Start>
  auto Administer(CompletionToken&& completion_token, Start start) const {
    return detail::Initiate<absl::StatusOr<Result>>(
        std::forward<CompletionToken>(completion_token), get_executor(),
        [client = *this, start = std::move(start)](detail::AdminCalls::Done<Result> done) {
          start(client.state(), std::move(done));
        });
  }

  template <class CompletionToken>
  auto ChangeJob(std::string_view name, detail::JobChange change, std::string_view by,
                 CompletionToken&& completion_token) const {
    return Administer<bool>(
        std::forward<CompletionToken>(completion_token),
        [name = std::string(name), change, by = std::string(by)](auto& state, auto done) {
          detail::AdminCalls::ChangeJob(state, name, change, by, std::move(done));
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
