// The C interface (C99), in libholdfast_c. docs/reference/packages.md has examples.
//
// Each client has a thread that extends its locks, whatever the program does. Results are events in
// a queue, which has a file descriptor for event loops. holdfast_acquire, holdfast_extend and
// holdfast_release block instead, and do the client's I/O on the calling thread. The only callback
// is that of holdfast_queue_set_waker.
//
// Errors: a function that returns holdfast_error* returns NULL on success. Free each error with
//   holdfast_error_free.
// Arguments: they are copied before a call returns. Pointers must not be NULL unless a comment says
//   so.
// Threads: any thread may call any function, but not at the same time as the function that frees
//   the same object. No function is a cancellation point: pthread_cancel(3) takes effect after the
//   call has returned, and releases no lock. Asynchronous cancellation is not supported.
// Signals: no function may be called from a signal handler. The blocking calls, and a thread that
//   drives the client, block signals for about 5 ms at most, so that a slow handler does not hold
//   up the client's I/O.
// fork(2): the parent keeps its locks. In the child, calls on the parent's clients and queues fail
//   with HOLDFAST_OTHER, and the child may free them. The child must open its own client.
// Descriptors: open clients and queues after daemonizing. If the program closes their descriptors,
//   calls fail with HOLDFAST_OTHER, and held locks expire.
// Memory: if the client's thread cannot allocate memory, the process is terminated.
// Compatibility: later versions may add functions, error codes, event types, and fields at the end
//   of holdfast_options. Ignore unknown events, and treat unknown codes as HOLDFAST_OTHER.
#ifndef HOLDFAST_C_H_
#define HOLDFAST_C_H_

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

// NOLINTBEGIN(readability-identifier-naming)

// Returns the version of the loaded library. holdfast/version.h has the version of the headers.
const char* holdfast_version(void);

// --- Errors -------------------------------------------------------------------------------------

// An error that a function has returned, or that an event carries. Read it with functions such as
// holdfast_error_code and holdfast_error_message, and free it with holdfast_error_free. The strings
// that these functions return are valid until then. They are never NULL, and may contain bytes that
// are not UTF-8.
typedef struct holdfast_error holdfast_error;

// The kind of an error, as holdfast_error_code returns it. Later versions may add codes, so treat
// an unknown code as HOLDFAST_OTHER.
typedef enum holdfast_code {
  HOLDFAST_OK = 0,                 // The call succeeded.
  HOLDFAST_HELD = 1,               // The lock is held, or is reserved for callers in its queue.
  HOLDFAST_UNDECIDED = 2,          // The time ran out before enough servers had replied.
  HOLDFAST_NO_QUORUM = 3,          // Too few servers are reachable and able to grant locks.
  HOLDFAST_LOST = 4,               // The lock was lost or released.
  HOLDFAST_MISCONFIGURED = 5,      // The servers have another configuration or `max_holders`.
  HOLDFAST_ALREADY_RUN = 6,        // The job was already started for this time, or is paused.
  HOLDFAST_CANCELLED = 7,          // The call was cancelled, or the client was closed.
  HOLDFAST_INVALID_ARGUMENT = 8,   // A name, an option or the configuration is invalid.
  HOLDFAST_PERMISSION_DENIED = 9,  // The servers refuse the credentials or a command (ACL).
  HOLDFAST_OTHER = 10              // Any other error, such as a missing file or no memory.
} holdfast_code;

// Returns the kind of the error, or HOLDFAST_OK if `error` is NULL.
holdfast_code holdfast_error_code(const holdfast_error* error);

// Returns a message for people, which may change between versions. Accepts NULL. The string is
// valid until the error is freed.
const char* holdfast_error_message(const holdfast_error* error);

// Returns who holds the lock or has run the job, such as "web-1:4711", or "" if that is unknown.
// Accepts NULL. The string is valid until the error is freed.
const char* holdfast_error_holder(const holdfast_error* error);

// Returns how many milliseconds the current holder's lock had left when the call was refused, or -1
// if that is unknown. Accepts NULL.
int64_t holdfast_error_remaining_ms(const holdfast_error* error);

// For HOLDFAST_ALREADY_RUN, returns how the other caller's run for the same scheduled time has
// ended. That is "ok", or the description of a failure that was passed to holdfast_release. It is
// "" if no end was recorded when your call began, because the run is still in progress, its process
// has died, the job is paused, or the scheduled time was skipped. Accepts NULL. The string is valid
// until the error is freed.
const char* holdfast_error_outcome(const holdfast_error* error);

// Frees an error and the strings that were read from it. Accepts NULL.
void holdfast_error_free(holdfast_error* error);

// --- Clients ------------------------------------------------------------------------------------

// A lock client, with its connections to Redis and a thread that extends its locks. Create it with
// holdfast_open, share it among your threads, and free it with holdfast_free.
typedef struct holdfast_client holdfast_client;

// Creates a client and starts to connect, without waiting for the servers. `config` is a URL, or
// YAML or JSON as in docs/reference/configuration.md, such as "nodes: [redis://a, redis://b,
// redis://c]". If `config` is NULL, the environment variables apply: HOLDFAST_NODES,
// HOLDFAST_CONFIG and so on. Otherwise only HOLDFAST_TRUST_FAILOVER does, unless the configuration
// sets `trustFailover`. If other variables are set that would have changed something, a notice (see
// HOLDFAST_EVENT_NOTICE) names them.
holdfast_error* holdfast_open(const char* config, holdfast_client** client);

// Creates a client as holdfast_open does, but reads the configuration from the file at `path`. Only
// a configuration from a file may have a `passwordCommand`.
holdfast_error* holdfast_open_file(const char* path, holdfast_client** client);

// Cancels all waiting calls, releases all locks, and ends the client's thread. Finish the work
// under the locks first. When this function returns, all events are in their queues, including
// HOLDFAST_EVENT_LOST for each lock that was held. Later acquires fail with HOLDFAST_CANCELLED.
// Time: a round trip, or about a second if servers do not reply. After an unanswered acquire
// request, up to `commandTimeout` plus 0.7 s.
// If a cancelled call with `keep_for_ms` may have left its lock taken, a warning is written to
// stderr.
void holdfast_close(holdfast_client* client);

// Closes the client if it is open, and frees it. Accepts NULL.
void holdfast_free(holdfast_client* client);

// --- Locks --------------------------------------------------------------------------------------

// The number that identifies a lock within one client. It is never 0 and is never reused, so a call
// with the number of a released lock is safe, and fails with HOLDFAST_LOST. Release each lock that
// you have acquired, even if it was lost, because the client keeps it in memory until then. Locks
// are not re-entrant.
typedef uint64_t holdfast_lock;

// A value for any numeric field of holdfast_options except `size`.
enum {
  HOLDFAST_DEFAULT = -1  // The field is not set, so its default applies.
};

// The values of `overlap` in holdfast_options, for a job whose previous run is still in progress.
enum {
  HOLDFAST_OVERLAP_SKIP = 0,   // The call fails with HOLDFAST_HELD, so the new run is skipped.
  HOLDFAST_OVERLAP_QUEUE = 1,  // The new run waits for the previous one, for up to `wait_ms`.
  HOLDFAST_OVERLAP_ALLOW = 2   // The new run starts beside the previous one.
};

// The values of `unknown` in holdfast_options, for a run whose record Redis may have lost.
enum {
  HOLDFAST_UNKNOWN_SKIP = 0,  // The call fails with HOLDFAST_NO_QUORUM, so the job may not run.
  HOLDFAST_UNKNOWN_RUN = 1    // One caller runs the job, so it may run twice.
};

// The longest `wait_ms`, a year. In practice it means no limit.
#define HOLDFAST_WAIT_FOREVER INT64_C(31536000000)

// The options of one call that acquires a lock. Initialize them with HOLDFAST_OPTIONS_INIT, which
// sets each field to HOLDFAST_DEFAULT.
// The `lock` section of the configuration changes the defaults, except that of `auto_extend`.
typedef struct holdfast_options {
  // The size of this struct, which HOLDFAST_OPTIONS_INIT sets. It lets later versions add fields.
  int64_t size;

  // How long the lock lasts unless it is extended, from 10 ms to the setting `maxTtl` (normally
  // 30 s). The default is 10 s.
  int64_t ttl_ms;

  // How long to wait for the lock. With 0, the call makes a single attempt. The default is 0,
  // except for a job, where it is 10 s. A job first reads its run record, which adds up to
  // `commandTimeout` if servers do not reply.
  int64_t wait_ms;

  // Whether the client extends the lock in the background, after each third of the TTL: 1 (the
  // default) or 0.
  int64_t auto_extend;

  // The longest time for which the client extends the lock automatically, so that a process that
  // hangs loses its lock. 0 means no limit. The default is 1 hour, or the TTL if that is longer. A
  // value below the default TTL lowers that TTL, but it must not be below a TTL that you have set.
  int64_t max_hold_ms;

  // Whether a waiting caller joins the lock's queue, which serves callers in order of arrival: 1
  // (the default) or 0. With 0, the caller polls instead.
  int64_t fair;

  // Set this to 1 for a read lock, which other readers may hold at the same time.
  int64_t shared;

  // Set this to use the lock as a semaphore with this many permits, 1 to 1,000. The caller takes
  // one of the permits.
  int64_t max_holders;

  // The scheduled time of a job's run, in ms since 1970. It may be at most 31 days in the past and
  // 1 s in the future. If this field or `once_per_ms` is set, only one caller gets the lock for
  // each scheduled time, and the others fail with HOLDFAST_ALREADY_RUN. With only `once_per_ms`,
  // the scheduled time is now.
  int64_t once_at_ms;

  // The period of a job that many hosts start but only one may run. Starts that are less than half
  // a period apart count as the same run, so only one of them gets the lock, and the others fail
  // with HOLDFAST_ALREADY_RUN. Without `once_at_ms`, the period must be at least 2 s.
  int64_t once_per_ms;

  // What happens if the job's previous run is still in progress: HOLDFAST_OVERLAP_SKIP (the
  // default), HOLDFAST_OVERLAP_QUEUE or HOLDFAST_OVERLAP_ALLOW. All callers of a job should use the
  // same value.
  int64_t overlap;

  // What happens if Redis may have lost the record of this run in a restart or failover. With
  // HOLDFAST_UNKNOWN_SKIP (the default), the call fails with HOLDFAST_NO_QUORUM. With
  // HOLDFAST_UNKNOWN_RUN, one caller runs the job, perhaps for the second time. The default
  // `wait_ms` then counts from the moment at which the servers grant locks again.
  int64_t unknown;

  // Set this to 1 if the client should give the lock up unless you call holdfast_confirm within one
  // TTL. It is meant for language bindings, whose tasks may never resume. The default is 0.
  int64_t needs_confirmation;

  // How long the lock stays taken after it was acquired, even if its holder exits: 10 ms to 30
  // days. The default is 0, an ordinary lock. It is only for exclusive locks. End your work with
  // holdfast_finish, because holdfast_release ends the lock at once.
  //
  // A notice warns if the lock is stored on so few of several servers that one more failure would
  // lose it. Even a failed call may leave the lock taken for this long, in which case its error or
  // a notice says so.
  int64_t keep_for_ms;
  __extension__ union {
    // For internal use: lets HOLDFAST_OPTIONS_INIT leave `owner` unset in a way that version 1.0.0
    // of the library accepts too.
    int64_t unset_owner;

    // The description of the holder that other callers see, of up to 256 bytes. If it is unset or
    // NULL, they see the client's `owner`. Do not read this field unless you have set it.
    const char* owner;
  };

  // Set this to 1 to leave a lock that you take over by its release token to the next worker if
  // your work fails. holdfast_finish and holdfast_close then detach the lock instead of releasing
  // it, so call holdfast_release once the work has succeeded. The default is 0.
  int64_t detach_on_failure;
} holdfast_options;

// clang-format off

// The initializer for holdfast_options, which sets `size` and leaves all options at their defaults.
#define HOLDFAST_OPTIONS_INIT \
  { sizeof(holdfast_options), -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, {-1}, -1 }
// clang-format on

// Acquires a lock on `count` names together, and sets `*lock`. You get all of the names or none.
// There may be 1 to 256 names of 1 to 1,024 bytes. `lengths` has their lengths, or is NULL if the
// names end with a null byte. `options` may be NULL. Blocks for up to `wait_ms`, and writes notices
// (see HOLDFAST_EVENT_NOTICE) to stderr. To cancel a wait, use holdfast_start_acquire.
holdfast_error* holdfast_acquire(holdfast_client* client, const char* const* names,
                                 const size_t* lengths, size_t count,
                                 const holdfast_options* options, holdfast_lock* lock);

// Makes the lock last for `ttl_ms` from now. Never shortens it. After any error but HOLDFAST_LOST,
// the lock is still held for the time that holdfast_valid_ms returns. Blocks for up to
// `commandTimeout`.
holdfast_error* holdfast_extend(holdfast_client* client, holdfast_lock lock, int64_t ttl_ms);

// Releases the lock, and frees it whatever the result. Blocks for up to `commandTimeout`.
//
// For a job, `outcome` tells `holdfast jobs` how the run has ended: "ok", or a description of the
// failure in up to 64 bytes. NULL records only that the run has ended, which counts as a success.
// If the lock is known to be lost, "lock lost" is recorded instead of a success. Other locks ignore
// `outcome`.
// Errors: HOLDFAST_LOST means that the lock was lost before, so another holder may have worked at
//   the same time. After other errors, the lock expires at the end of its TTL or its `keep_for_ms`.
holdfast_error* holdfast_release(holdfast_client* client, holdfast_lock lock, const char* outcome);

// Ends the work under the lock, which normally releases it. This is the same as holdfast_release,
// except that a lock that you have acquired with `keep_for_ms` stays taken for the rest of that
// time, and no longer. If that time is already over, the lock is released. holdfast_close ends such
// locks in the same way.
holdfast_error* holdfast_finish(holdfast_client* client, holdfast_lock lock, const char* outcome);

// Removes the current holders of the lock `name` by force, as `holdfast break` does. First make
// sure that they are gone, because a running holder continues its work until it notices the loss.
// Sets `*removed` to 1, or to 0 if there was nothing to remove. Blocks for a few round trips, or
// for about 3 s if only the keys of failed attempts or releases are left.
holdfast_error* holdfast_break(holdfast_client* client, const char* name, size_t length,
                               int* removed);

// Returns how much longer the lock is certain to be held, in ms by the local clock. Returns 0 if
// the lock is lost, released or not acquired yet. Does not contact Redis.
int64_t holdfast_valid_ms(holdfast_client* client, holdfast_lock lock);

// Returns the fencing token of one of the lock's names, a number below 2^53 that is larger than
// those of all earlier holders. If `name` is NULL, the first name in byte order is used. Returns 0
// if the lock is released or not acquired yet. Does not contact Redis.
uint64_t holdfast_fence(holdfast_client* client, holdfast_lock lock, const char* name,
                        size_t length);

// Returns the number of a semaphore permit, from 1 to `max_holders`. Returns 0 if the lock is not a
// permit, or is released or not acquired yet. Does not contact Redis.
int holdfast_slot(holdfast_client* client, holdfast_lock lock);

// --- Without blocking ---------------------------------------------------------------------------

// A queue of events, which delivers the results of calls that do not block. Each function whose
// name begins with holdfast_start either returns an error, or leads to exactly one
// HOLDFAST_EVENT_DONE with the `tag` that you passed, which may be any number.
//
// A queue may serve several clients, and a client may use several queues, for example one for each
// thread or event loop.
typedef struct holdfast_queue holdfast_queue;

// What an event reports. Later versions may add types, so ignore those that you do not know.
typedef enum holdfast_event_type {
  // There was no event, because holdfast_queue_next timed out or was interrupted by a signal.
  HOLDFAST_EVENT_NONE = 0,
  // The call with this `tag` has ended. `error` is NULL on success.
  HOLDFAST_EVENT_DONE = 1,
  // The lock that was acquired with this queue and `tag` is lost, or is about to expire. Stop the
  // work, and then release the lock. `error` says why. This event comes at most once for a lock,
  // and only after its HOLDFAST_EVENT_DONE.
  HOLDFAST_EVENT_LOST = 2,
  // A line for your log, about a server or a lost lock. The line is the message of `error`, and
  // `tag` is 0. Each notice comes once, in the queue of a call that waits for or holds a lock. If
  // there is no such call, the client keeps up to 32 notices for its next acquire.
  HOLDFAST_EVENT_NOTICE = 3,
  // The client needs a password for the server that the message of `error` names. Reply with
  // holdfast_give_password. Only clients that were opened with `asks_password` send this event (see
  // holdfast_open_with).
  HOLDFAST_EVENT_PASSWORD = 4,
  // The client has acquired a lock, after waiting for `tag` microseconds. See holdfast_listen.
  HOLDFAST_EVENT_LOCK_ACQUIRED = 5,
  // The client has released a lock, after holding it for `tag` microseconds. See holdfast_listen.
  HOLDFAST_EVENT_LOCK_RELEASED = 6,
  // The client has lost a lock, after holding it for `tag` microseconds. See holdfast_listen.
  HOLDFAST_EVENT_LOCK_LOST = 7
} holdfast_event_type;

// One event from a queue, as holdfast_queue_next returns it.
typedef struct holdfast_event {
  // What the event reports. It determines the meaning of the other fields.
  holdfast_event_type type;

  // Usually the number that you passed when you started the call. See holdfast_event_type for the
  // exceptions.
  uint64_t tag;

  // The error or the message of the event, or NULL. You must free it with holdfast_error_free.
  holdfast_error* error;
} holdfast_event;

// Creates an empty queue of events, and sets `*queue`. Free it with holdfast_queue_free.
holdfast_error* holdfast_queue_new(holdfast_queue** queue);

// Returns a file descriptor for your event loop that is readable while the queue has events. Do not
// read or close it.
// For a queue from holdfast_queue_new_driving, see holdfast_queue_drive.
int holdfast_queue_fd(const holdfast_queue* queue);

// Takes the next event from the queue, and waits for up to `timeout_ms` if there is none. 0 does
// not wait, and -1 has no limit. The event's type is HOLDFAST_EVENT_NONE if the time is over, or if
// a signal handler has run.
holdfast_error* holdfast_queue_next(holdfast_queue* queue, int timeout_ms, holdfast_event* event);

// Frees the queue, and discards its present and future events. Your locks are not affected, but if
// a discarded event reports a successful acquire, that lock is given up, as by holdfast_cancel.
// Accepts NULL.
void holdfast_queue_free(holdfast_queue* queue);

// Starts holdfast_acquire without blocking. Unless it returns an error, `queue` gets exactly one
// HOLDFAST_EVENT_DONE with `tag` and the result.
//
// `*lock` is set at once, but the lock is yours only when you take an event that reports success.
// If the event reports an error, the lock is freed. The client extends the lock while the event
// waits in the queue. If the lock is lost meanwhile, the error is HOLDFAST_UNDECIDED.
holdfast_error* holdfast_start_acquire(holdfast_client* client, const char* const* names,
                                       const size_t* lengths, size_t count,
                                       const holdfast_options* options, holdfast_queue* queue,
                                       uint64_t tag, holdfast_lock* lock);

// Starts holdfast_extend without blocking. Unless it returns an error, `queue` gets exactly one
// HOLDFAST_EVENT_DONE with `tag` and the result.
holdfast_error* holdfast_start_extend(holdfast_client* client, holdfast_lock lock, int64_t ttl_ms,
                                      holdfast_queue* queue, uint64_t tag);

// Starts holdfast_release without blocking. Unless it returns an error, `queue` gets exactly one
// HOLDFAST_EVENT_DONE with `tag` and the result.
holdfast_error* holdfast_start_release(holdfast_client* client, holdfast_lock lock,
                                       const char* outcome, holdfast_queue* queue, uint64_t tag);

// Starts holdfast_finish without blocking. Unless it returns an error, `queue` gets exactly one
// HOLDFAST_EVENT_DONE with `tag` and the result.
holdfast_error* holdfast_start_finish(holdfast_client* client, holdfast_lock lock,
                                      const char* outcome, holdfast_queue* queue, uint64_t tag);

// Starts holdfast_break without blocking. Unless it returns an error, `queue` gets exactly one
// HOLDFAST_EVENT_DONE with `tag`. That event reports success if something was removed, and
// HOLDFAST_LOST if there was nothing to remove.
holdfast_error* holdfast_start_break(holdfast_client* client, const char* name, size_t length,
                                     holdfast_queue* queue, uint64_t tag);

// Cancels a call of holdfast_start_acquire whose lock you have not used, and frees the lock. If the
// lock was granted meanwhile, it is released in the background, and if it is a job's lock, another
// caller may run the job. A lock that you were taking over by its release token is not released,
// but left as it is.
//
// Unless you have already taken the call's event, it still arrives, and reports HOLDFAST_CANCELLED
// or an earlier failure.
void holdfast_cancel(holdfast_client* client, holdfast_lock lock);

// Asks who holds the lock `name`, without blocking. Unless it returns an error, `queue` gets
// exactly one HOLDFAST_EVENT_DONE with `tag`. That event reports success if nobody holds the lock,
// and otherwise HOLDFAST_HELD with the holder and the remaining time. Other codes mean that too few
// servers could tell.
holdfast_error* holdfast_start_inspect(holdfast_client* client, const char* name, size_t length,
                                       holdfast_queue* queue, uint64_t tag);

// --- Handing a lock to another process ----------------------------------------------------------

// The size of the buffer that holdfast_detach needs.
enum {
  HOLDFAST_TOKEN_SIZE = 64  // Enough bytes for any release token and its null byte.
};

// Frees the lock without releasing it, so that another process can take it over. Writes the lock's
// release token to `token`, followed by a null byte. Keep the token secret, because anybody who has
// it can release the lock. The lock is no longer extended, and lasts for the rest of its TTL or its
// `keep_for_ms`.
holdfast_error* holdfast_detach(holdfast_client* client, holdfast_lock lock,
                                char token[HOLDFAST_TOKEN_SIZE]);

// Starts to take over a detached lock by its release token, or to acquire a lock with a label for
// the metrics. If `token` and `label` are NULL, this is holdfast_start_acquire.
//
// With a `token`, the call takes over the lock and extends it by `ttl_ms`. Only one worker at a
// time gets it, and the others fail with HOLDFAST_HELD. HOLDFAST_LOST means that the lock has
// ended, or that the token does not match it. The fencing token is 0. The client releases the lock
// only while it is yours and not lost, because another worker may have taken it over otherwise.
//
// The options `wait_ms`, `auto_extend`, `max_hold_ms` and `owner` apply to a takeover, but the
// defaults are a wait of half a second and no automatic extension. `keep_for_ms` is refused, and
// the options for read locks, semaphores and jobs are ignored.
//
// A takeover needs extra Redis keys to keep other workers out. If the ACL denies these keys, a lock
// that was not acquired with `keep_for_ms` is taken over without that protection, and a notice
// warns of it.
//
// A `label` becomes the lock's `lock_label` in the metrics. Always give a name the same label.
// Beyond 100 labels or 128 bytes, the label is "other".
holdfast_error* holdfast_start_acquire_with(holdfast_client* client, const char* const* names,
                                            const size_t* lengths, size_t count, const char* token,
                                            const char* label, const holdfast_options* options,
                                            holdfast_queue* queue, uint64_t tag,
                                            holdfast_lock* lock);

// Returns an error if holdfast_start_acquire_with would refuse these arguments as invalid. Does not
// contact Redis. Call it before you detach a lock in order to take it over again.
holdfast_error* holdfast_check_takeover(holdfast_client* client, const char* const* names,
                                        const size_t* lengths, size_t count, const char* token,
                                        const holdfast_options* options);

// --- Metrics -------------------------------------------------------------------------------------

// Sets `*text` to the client's metrics in the text format of Prometheus. Free it with free(3).
// `labels` is NULL, or labels to add to each sample, such as `client="billing",zone="a"`. Does not
// contact Redis.
holdfast_error* holdfast_metrics(holdfast_client* client, const char* labels, char** text);

// Merges the metrics of several clients into one page for Prometheus. `texts` are `count` results
// of holdfast_metrics, which must have different labels. Free `*joined` with free(3).
holdfast_error* holdfast_join_metrics(const char* const* texts, size_t count, char** joined);

// Makes the client send an event to `queue` whenever it acquires, releases or loses a lock. You
// must keep reading that queue. It replaces the queue of an earlier call, and NULL stops the
// events.
//
// The message of the event's `error` has the lock's names, separated by ", ". Its `tag` is a time
// in microseconds: how long the call waited for HOLDFAST_EVENT_LOCK_ACQUIRED, and otherwise how
// long the lock was held. Attaching, detaching and breaking a lock cause no event.
void holdfast_listen(holdfast_client* client, holdfast_queue* queue);

// --- Driving the client -------------------------------------------------------------------------

// Creates a queue whose reader does the network I/O of `client` itself, which saves two thread
// switches for each call. This is called driving the client. holdfast_queue_next drives while it
// waits, and an event loop calls holdfast_queue_drive. Whenever you do not drive, the client's
// thread takes over within 2 ms, so locks are extended and events arrive as with any queue.
// Threads: only one thread at a time may use the queue, except to start calls.
// Limits: the queue has no file descriptor until you call holdfast_queue_fd, which returns -1 if
//   the process has none left. holdfast_queue_set_waker does not work with it. A signal may fail to
//   end a wait in holdfast_queue_next, so pass a timeout if you rely on signals.
holdfast_error* holdfast_queue_new_driving(holdfast_client* client, holdfast_queue** queue);

// Does the pending network I/O for a queue from holdfast_queue_new_driving, without waiting. It
// sends the requests of the calls that were started, and reads the replies that have arrived. Call
// it after you have started calls, and whenever the queue's descriptor is readable.
//
// Returns the number of events in the queue. Take them all, because the descriptor may not become
// readable for them. For any other queue, the function only returns that number.
size_t holdfast_queue_drive(holdfast_queue* queue);

// Returns 1 if a reply is expected so soon that your event loop should not go to sleep, because
// waking it would take about as long. In that case, the function calls sched_yield(2) first, and
// the loop should ask again in its next iteration. It returns 1 for at most 0.3 ms after
// holdfast_queue_drive, and never if the setting `busyPoll` is false.
int holdfast_queue_expects_reply(holdfast_queue* queue);

// --- For packages of other languages ------------------------------------------------------------

// Creates a client that sends its notices and requests for passwords to `queue`, for bindings to
// other languages. Otherwise, this is holdfast_open_file, or holdfast_open if `path` is NULL. You
// must keep reading the queue. It gets the notices about the configuration and about held locks,
// and HOLDFAST_EVENT_DONE with the tag 0 after each holdfast_close.
//
// If `asks_password` is not 0, the queue gets HOLDFAST_EVENT_PASSWORD for new connections, after a
// server has refused the credentials, and every 10 s. Your replies replace the configured
// passwords. The exceptions are the passwords in the section `sentinel` that are for the Sentinels
// themselves, or that come from a file or command.
holdfast_error* holdfast_open_with(const char* config, const char* path, holdfast_queue* queue,
                                   int asks_password, holdfast_client** client);

// Creates a client as holdfast_open_with does, for a runtime that has its own copy of the
// environment. `variables` are `count` strings of the form NAME=value, and `name` is what messages
// call that copy. They replace the HOLDFAST_* variables of the process only if opening would
// otherwise fail because no servers are configured. In any other case, if they differ from the
// variables of the process, the first client gets a notice.
holdfast_error* holdfast_open_with_variables(const char* config, const char* path,
                                             holdfast_queue* queue, int asks_password,
                                             const char* const* variables, size_t count,
                                             const char* name, holdfast_client** client);

// Replies to the HOLDFAST_EVENT_PASSWORD with this `tag`, which you must do within 30 s. `text` is
// the password. If you could not get one, set `failed` to 1 (or any value but 0), and pass the
// reason as `text`, which then appears in errors. In that case, the last good password stays in
// use. If there is none, the server counts as down, and the client asks again.
void holdfast_give_password(holdfast_client* client, uint64_t tag, const char* text, int failed);

// Confirms that your code has received a lock that was acquired with `needs_confirmation`. Call it
// after the acquire has reported success. A task may never resume after its event loop has taken
// that event, so the client gives the lock up, as holdfast_cancel does, if it is not confirmed
// within one TTL of being granted.
//
// Returns 1 if the lock is held. Its HOLDFAST_EVENT_LOST then comes to `queue`, with the tag of the
// acquire. Returns 0 if the lock was given up or lost, or the client is closed. The lock is then
// freed, unless it was already yours before this call.
int holdfast_confirm(holdfast_client* client, holdfast_lock lock, holdfast_queue* queue);

// Sets CA certificates, in PEM form, that this process trusts in addition to the system's. They
// apply to clients that are opened later, unless their configuration names its own CAs.
holdfast_error* holdfast_trust(const char* pem);

// Makes error messages spell the options of a call in camel case, as JavaScript does: maxHold
// instead of max_hold. It applies to all clients that this process opens later.
void holdfast_use_camel_case(void);

// Makes the queue call `wake(data)` whenever it stops being empty, for event loops that cannot poll
// a file descriptor. Set this before the queue's first use, and take events with a timeout of 0.
// `wake` runs on any thread until the queue is freed, and must not block or call this library.
void holdfast_queue_set_waker(holdfast_queue* queue, void (*wake)(void*), void* data);

// NOLINTEND(readability-identifier-naming)

#ifdef __cplusplus
}
#endif

#endif  // HOLDFAST_C_H_
