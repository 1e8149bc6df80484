// The blocking calls of the C interface, as a worker that takes `pairs` and `drain` (worker.h).
// It works as blocking.cc does: each caller has a thread, and all share one client. That client has
// waited before, and each call has a new name. With `background`, no caller waits for its release.
//   holdfast_bench_c CONFIGURATION [background]
#define _POSIX_C_SOURCE 200809L  // NOLINT(bugprone-reserved-identifier)

#include <holdfast/c.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { kMaxCallers = 64 };

static bool releases_in_background = false;

// The work of one order. Times are nanoseconds.
typedef struct {
  holdfast_client* client;
  int count;
  atomic_int next;  // The index of the next pair.
  int64_t* acquires;
  int64_t* pairs;
  pthread_barrier_t start;
} Slice;

static _Noreturn void Die(const char* what) {
  fprintf(stderr, "bench: %s\n", what);
  _Exit(1);
}

static void MustBeOk(const holdfast_error* error) {
  if (error != nullptr) Die(holdfast_error_message(error));
}

static int64_t Nanoseconds(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return time.tv_sec * INT64_C(1000000000) + time.tv_nsec;
}

static double SecondsSince(clockid_t clock, int64_t start) {
  return (double)(Nanoseconds(clock) - start) / 1e9;
}

// The releases of one caller that go on in the background.
typedef struct {
  holdfast_queue* queue;
  int unfinished;
} Releases;

// Takes the results that have arrived, or with a `timeout_ms` of -1, all results.
static void CheckReleases(Releases* releases, int timeout_ms) {
  while (releases->unfinished > 0) {
    holdfast_event event;
    MustBeOk(holdfast_queue_next(releases->queue, timeout_ms, &event));
    if (event.type == HOLDFAST_EVENT_NONE) return;
    MustBeOk(event.error);
    releases->unfinished -= 1;
  }
}

// With a driving queue, the request goes out together with the next acquire.
static void StartRelease(holdfast_client* client, holdfast_lock lock, Releases* releases) {
  CheckReleases(releases, /*timeout_ms=*/0);
  MustBeOk(holdfast_start_release(client, lock, nullptr, releases->queue, /*tag=*/0));
  releases->unfinished += 1;
}

static void RunPairs(Slice* slice) {
  static atomic_int next_name;
  const int process = getpid();
  holdfast_options options = HOLDFAST_OPTIONS_INIT;
  options.wait_ms = 60000;
  char text[32];
  const char* name = text;
  Releases releases = {0};
  MustBeOk(holdfast_queue_new_driving(slice->client, &releases.queue));
  for (int i = slice->next++; i < slice->count; i = slice->next++) {
    snprintf(text, sizeof text, "new:%d:%d", process, next_name++);
    const int64_t start = Nanoseconds(CLOCK_MONOTONIC);
    holdfast_lock lock = 0;
    MustBeOk(holdfast_acquire(slice->client, &name, nullptr, 1, &options, &lock));
    slice->acquires[i] = Nanoseconds(CLOCK_MONOTONIC) - start;
    if (releases_in_background) {
      StartRelease(slice->client, lock, &releases);
    } else {
      MustBeOk(holdfast_release(slice->client, lock, nullptr));
    }
    slice->pairs[i] = Nanoseconds(CLOCK_MONOTONIC) - start;
  }
  CheckReleases(&releases, /*timeout_ms=*/-1);
  holdfast_queue_free(releases.queue);
}

static void* RunCaller(void* argument) {
  Slice* slice = argument;
  pthread_barrier_wait(&slice->start);
  RunPairs(slice);
  return nullptr;
}

// Prints the fields `seconds` and `cpu`. This thread is the first caller.
static void Measure(Slice* slice, int in_flight) {
  pthread_t callers[kMaxCallers];
  pthread_barrier_init(&slice->start, nullptr, (unsigned)in_flight);
  for (int i = 1; i < in_flight; ++i) {
    if (pthread_create(&callers[i], nullptr, RunCaller, slice) != 0) Die("cannot start a thread");
  }

  const int64_t cpu_at_start = Nanoseconds(CLOCK_PROCESS_CPUTIME_ID);
  const int64_t start = Nanoseconds(CLOCK_MONOTONIC);
  pthread_barrier_wait(&slice->start);
  RunPairs(slice);
  for (int i = 1; i < in_flight; ++i) pthread_join(callers[i], nullptr);
  const double seconds = SecondsSince(CLOCK_MONOTONIC, start);
  const double cpu = SecondsSince(CLOCK_PROCESS_CPUTIME_ID, cpu_at_start);

  pthread_barrier_destroy(&slice->start);
  printf("\"seconds\": %.9f, \"cpu\": %.9f", seconds, cpu);
}

static void PrintTimes(const char* field, const int64_t* times, int count) {
  printf(", \"%s\": [", field);
  for (int i = 0; i < count; ++i) printf("%s%" PRId64, i == 0 ? "" : ", ", times[i]);
  printf("]");
}

static void AnswerPairs(holdfast_client* client, int in_flight, int count) {
  if (in_flight < 1 || in_flight > kMaxCallers) Die("`pairs` takes 1 to 64 callers");
  if (count < 1) Die("`pairs` takes a count of at least 1");
  Slice slice = {.client = client, .count = count};
  // NOLINTBEGIN(clang-analyzer-optin.taint.TaintedAlloc): the count is from the benchmark's driver.
  slice.acquires = calloc((size_t)count, sizeof(int64_t));
  slice.pairs = calloc((size_t)count, sizeof(int64_t));
  // NOLINTEND(clang-analyzer-optin.taint.TaintedAlloc)
  if (slice.acquires == nullptr || slice.pairs == nullptr) Die("no memory for the times");

  printf("{");
  Measure(&slice, in_flight);
  PrintTimes("acquires", slice.acquires, count);
  PrintTimes("pairs", slice.pairs, count);
  printf("}\n");

  free(slice.acquires);
  free(slice.pairs);
}

static void Answer(holdfast_client* client, const char* order) {
  int in_flight = 0;
  int count = 0;
  if (sscanf(order, "pairs %d %d", &in_flight, &count) == 2) {
    AnswerPairs(client, in_flight, count);
  } else if (strcmp(order, "drain\n") == 0) {
    printf("{}\n");  // This worker has one server, which has answered every call.
  } else {
    Die("the C worker knows only the orders `pairs IN_FLIGHT COUNT` and `drain`");
  }
}

// The second call waits for the lock that the first one holds, and times out.
static void WaitOnce(holdfast_client* client) {
  const char* name = "busy";
  holdfast_options options = HOLDFAST_OPTIONS_INIT;
  options.wait_ms = 60000;
  holdfast_lock lock = 0;
  MustBeOk(holdfast_acquire(client, &name, nullptr, 1, &options, &lock));
  options.wait_ms = 500;
  holdfast_lock second = 0;
  holdfast_error* refusal = holdfast_acquire(client, &name, nullptr, 1, &options, &second);
  if (refusal == nullptr) Die("a call for a held lock was not refused");
  holdfast_error_free(refusal);
  MustBeOk(holdfast_release(client, lock, nullptr));
}

int main(int argc, char** argv) {
  releases_in_background = argc == 3 && strcmp(argv[2], "background") == 0;
  if (argc != 2 && !releases_in_background) {
    Die("usage: holdfast_bench_c CONFIGURATION [background]");
  }
  holdfast_client* client = nullptr;
  MustBeOk(holdfast_open(argv[1], &client));
  WaitOnce(client);
  printf("{}\n");
  fflush(stdout);

  char order[64];
  while (fgets(order, sizeof order, stdin) != nullptr) {
    Answer(client, order);
    fflush(stdout);
  }
  holdfast_free(client);
  return 0;
}
