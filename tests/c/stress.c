// Threads use one client through the C interface in every way at once, and it is closed under
// them. Meant for the sanitizers. Exits with 1 if two threads held a lock together, a fencing token
// fell, or a call did not end with exactly one event.
//   holdfast_c_stress CONFIGURATION ROUNDS SEED
#define _POSIX_C_SOURCE 200809L  // NOLINT(bugprone-reserved-identifier)

#include <holdfast/c.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { kThreads = 8, kNames = 3, kClients = 4, kPatienceMs = 60000 };

static const char* const kName[kNames] = {"a", "b", "c"};
static holdfast_client* client;
static atomic_int inside[kNames];
static atomic_ullong last_fence[kNames];
static atomic_int rounds_left;
static atomic_bool closing;  // From then on, the locks protect nothing.
static thread_local bool has_event_loop;

#define CHECK(condition) ((condition) ? (void)0 : Fail(#condition, __LINE__))

static void Fail(const char* condition, int line) {
  fprintf(stderr, "stress.c:%d: not true: %s\n", line, condition);
  _Exit(1);
}

static holdfast_code CodeOf(holdfast_error* error) {
  const holdfast_code code = holdfast_error_code(error);
  holdfast_error_free(error);
  return code;
}

// Waits as an event loop does, until the queue has an event.
static void Poll(holdfast_queue* queue) {
  struct pollfd readable = {.fd = holdfast_queue_fd(queue), .events = POLLIN};
  while (holdfast_queue_drive(queue) == 0) CHECK(poll(&readable, 1, kPatienceMs) == 1);
}

// Waits for the ends of the calls whose tags are the bits of `tags`. Returns the last result.
static holdfast_code Await(holdfast_queue* queue, uint64_t tags) {
  holdfast_code code = HOLDFAST_OK;
  while (tags != 0) {
    holdfast_event event;
    if (has_event_loop) Poll(queue);
    CHECK(holdfast_queue_next(queue, kPatienceMs, &event) == nullptr);
    CHECK(event.type != HOLDFAST_EVENT_NONE);
    code = CodeOf(event.error);
    if (event.type != HOLDFAST_EVENT_DONE) continue;
    CHECK(tags & event.tag);
    tags &= ~event.tag;
  }
  return code;
}

static void Work(holdfast_lock lock, int name) {
  const uint64_t fence = holdfast_fence(client, lock, kName[name], 1);
  const int others = inside[name]++;
  const uint64_t before = atomic_exchange(&last_fence[name], fence);
  CHECK((others == 0 && fence > before) || closing);
  --inside[name];
}

static void Block(int name, const holdfast_options* options) {
  holdfast_lock lock = 0;
  if (CodeOf(holdfast_acquire(client, &kName[name], nullptr, 1, options, &lock))) {
    CHECK(closing);
    return;
  }
  Work(lock, name);
  CHECK(CodeOf(holdfast_release(client, lock, nullptr)) == HOLDFAST_OK || closing);
}

static void UseQueue(holdfast_queue* queue, int name, const holdfast_options* options, int way) {
  holdfast_lock lock = 0;
  if (CodeOf(holdfast_start_acquire(client, &kName[name], nullptr, 1, options, queue, 1, &lock))) {
    return;
  }
  if (way == 0) holdfast_cancel(client, lock);
  if (Await(queue, 1) != HOLDFAST_OK || way == 0) return;
  Work(lock, name);
  uint64_t tags = 0;
  if (!CodeOf(holdfast_start_extend(client, lock, 20000, queue, 2))) tags |= 2;
  if (way == 1) holdfast_cancel(client, lock);
  if (!CodeOf(holdfast_start_release(client, lock, "ok", queue, 4))) tags |= 4;
  CHECK(holdfast_valid_ms(client, lock) == 0);
  Await(queue, tags);
}

// Leaves a short lock to expire or to be closed, and frees its queue before the events come.
static void Abandon(void) {
  holdfast_options options = HOLDFAST_OPTIONS_INIT;
  options.ttl_ms = 50;
  options.auto_extend = 0;
  options.shared = 1;
  const char* name = "abandoned";
  holdfast_queue* queue = nullptr;
  holdfast_lock lock = 0;
  CHECK(holdfast_queue_new(&queue) == nullptr);
  CodeOf(holdfast_start_acquire(client, &name, nullptr, 1, &options, queue, 1, &lock));
  holdfast_queue_free(queue);
}

static void* Run(void* seed) {
  holdfast_options options = HOLDFAST_OPTIONS_INIT;
  options.ttl_ms = 20000;
  options.wait_ms = kPatienceMs;
  holdfast_queue* queue = nullptr;
  holdfast_queue* driving = nullptr;
  CHECK(holdfast_queue_new(&queue) == nullptr);
  CHECK(holdfast_queue_new_driving(client, &driving) == nullptr);
  for (; !closing; --rounds_left) {
    const bool drives = rand_r(seed) % 4 != 0;
    has_event_loop = rand_r(seed) % 2 == 0;
    const int name = rand_r(seed) % kNames;
    const int way = rand_r(seed) % 6;
    if (way < 4) UseQueue(drives ? driving : queue, name, &options, way);
    if (way == 4) Block(name, &options);
    if (way == 5) Abandon();
  }
  holdfast_close(client);
  holdfast_queue_free(queue);
  holdfast_queue_free(driving);
  return nullptr;
}

int main(int argc, char** argv) {
  CHECK(argc == 4);
  unsigned seeds[kThreads];
  for (int i = 0; i < kThreads; ++i) seeds[i] = strtoul(argv[3], nullptr, 10) * kThreads + i;
  for (int life = 0; life < kClients; ++life) {
    CHECK(holdfast_open(argv[1], &client) == nullptr);
    rounds_left = atoi(argv[2]) / kClients;
    closing = 0;
    pthread_t threads[kThreads];
    for (int i = 0; i < kThreads; ++i) CHECK(!pthread_create(&threads[i], nullptr, Run, &seeds[i]));
    while (rounds_left > 0) nanosleep(&(struct timespec){.tv_nsec = 1000000}, nullptr);
    closing = 1;
    holdfast_close(client);
    for (int i = 0; i < kThreads; ++i) pthread_join(threads[i], nullptr);
    holdfast_free(client);
  }
  return 0;
}
