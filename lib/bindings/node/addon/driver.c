// Lets Node's event loop do the I/O of a client's calls, which saves two thread switches for each.
//
// Two handles of libuv, Node's event loop, call holdfast_queue_drive:
// - A poll handle fires when a reply has arrived.
// - An idle handle is active while requests wait to be sent, or events to be taken. It fires before
//   the loop sleeps, so all calls of a tick share one write. Fake timers cannot hold it back.
//   It also keeps the loop from sleeping while a reply is so near that a wake-up would cost more.
#include "driver.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>

#include "values.h"

// --- libuv --------------------------------------------------------------------------------------
// The addon must also load in runtimes without libuv, so it looks the functions up at run time.

typedef struct UvHandle UvHandle;
typedef struct uv_loop_s UvLoop;
// The declarations below are those of this major version. Another one may change them.
enum { kUvMajorVersion = 1 };
enum { kUvIdleType = 6, kUvPollType = 8 };  // UV_IDLE and UV_POLL of uv_handle_type.
enum { kUvReadable = 1 };                   // UV_READABLE of uv_poll_event.

static struct {
  uint64_t (*hrtime)(void);
  size_t (*handle_size)(int type);
  void (*handle_set_data)(UvHandle* handle, void* data);
  void* (*handle_get_data)(const UvHandle* handle);
  void (*unref)(UvHandle* handle);
  void (*close)(UvHandle* handle, void (*on_closed)(UvHandle*));
  int (*poll_init)(UvLoop* loop, UvHandle* poll, int descriptor);
  int (*poll_start)(UvHandle* poll, int events, void (*on_ready)(UvHandle*, int, int));
  int (*idle_init)(UvLoop* loop, UvHandle* idle);
  int (*idle_start)(UvHandle* idle, void (*on_idle)(UvHandle*));
  int (*idle_stop)(UvHandle* idle);
} uv;
static bool uv_is_unusable = false;

static void* FindUvFunction(const char* name) {
  void* function = dlsym(RTLD_DEFAULT, name);
  if (!function) uv_is_unusable = true;
  return function;
}

static void FindUvFunctions(void) {
  unsigned (*version)(void) = FindUvFunction("uv_version");  // It returns 0xMMmmpp.
  if (version && version() >> 16U != kUvMajorVersion) uv_is_unusable = true;
  uv.hrtime = FindUvFunction("uv_hrtime");
  uv.handle_size = FindUvFunction("uv_handle_size");
  uv.handle_set_data = FindUvFunction("uv_handle_set_data");
  uv.handle_get_data = FindUvFunction("uv_handle_get_data");
  uv.unref = FindUvFunction("uv_unref");
  uv.close = FindUvFunction("uv_close");
  uv.poll_init = FindUvFunction("uv_poll_init");
  uv.poll_start = FindUvFunction("uv_poll_start");
  uv.idle_init = FindUvFunction("uv_idle_init");
  uv.idle_start = FindUvFunction("uv_idle_start");
  uv.idle_stop = FindUvFunction("uv_idle_stop");
}

// Returns the event loop of this thread, or nullptr if libuv cannot be used.
static UvLoop* FindUvLoop(napi_env env) {
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  pthread_once(&once, FindUvFunctions);
  UvLoop* loop = nullptr;
  if (!uv_is_unusable) napi_get_uv_event_loop(env, &loop);
  return loop;
}

// --- The driver ---------------------------------------------------------------------------------

struct Driver {
  holdfast_queue* queue;  // nullptr once the driver is stopped.
  EventsCallback* on_events;
  void* data;
  UvHandle* poll;
  UvHandle* idle;
  int open_handles;
  bool must_drive;  // Requests wait to be sent, or events to be taken.
};

// The calls that one batch of results leads to are sent before the next batch is delivered. With
// larger batches, the servers and JavaScript would take turns instead of working at the same time.
enum { kLargestBatch = 32 };
// After this time, further batches wait for the next iteration of the event loop, so that a steady
// load of calls starves no other I/O or timer.
enum { kLongestTurnNs = 500000 };

static void OnIdle(UvHandle* idle);

// Lets the event loop sleep, unless there is work to do or a reply is about to arrive.
static void UpdateIdleHandle(Driver* driver) {
  if (driver->must_drive || holdfast_queue_expects_reply(driver->queue)) {
    uv.idle_start(driver->idle, OnIdle);
  } else {
    uv.idle_stop(driver->idle);
  }
}

// Does the pending I/O, and delivers the events.
static void Drive(Driver* driver) {
  const uint64_t end_of_turn = uv.hrtime() + kLongestTurnNs;
  size_t events = holdfast_queue_drive(driver->queue);
  while (events > 0) {
    driver->on_events(driver->data, events < kLargestBatch ? events : kLargestBatch);
    if (!driver->queue) return;                    // JavaScript has freed the client.
    events = holdfast_queue_drive(driver->queue);  // Sends the calls that JavaScript has started.
    if (uv.hrtime() >= end_of_turn) break;
  }
  driver->must_drive = events > 0;
  UpdateIdleHandle(driver);
}

static void OnIdle(UvHandle* idle) {
  Driver* driver = uv.handle_get_data(idle);
  if (driver->must_drive) {
    Drive(driver);
  } else {
    UpdateIdleHandle(driver);
  }
}

static void OnReadable(UvHandle* poll, int status, int events) {
  (void)status;  // The queue's descriptor has no errors, and only one kind of event.
  (void)events;
  Drive(uv.handle_get_data(poll));
}

Driver* StartDriver(napi_env env, holdfast_queue* queue, EventsCallback* on_events, void* data) {
  UvLoop* loop = FindUvLoop(env);
  if (!loop) return nullptr;
  const int descriptor = holdfast_queue_fd(queue);
  if (descriptor < 0) return nullptr;
  UvHandle* poll = Allocate(1, uv.handle_size(kUvPollType));
  if (uv.poll_init(loop, poll, descriptor) != 0) {
    free(poll);
    return nullptr;
  }
  UvHandle* idle = Allocate(1, uv.handle_size(kUvIdleType));
  uv.idle_init(loop, idle);

  Driver* driver = Allocate(1, sizeof(Driver));
  *driver = (Driver){
      .queue = queue,
      .on_events = on_events,
      .data = data,
      .poll = poll,
      .idle = idle,
      .open_handles = 2,
  };
  uv.handle_set_data(poll, driver);
  uv.handle_set_data(idle, driver);
  uv.poll_start(poll, kUvReadable, OnReadable);
  uv.unref(poll);  // An open client alone does not keep Node alive.
  return driver;
}

void DriveSoon(Driver* driver) {
  if (!driver) return;
  driver->must_drive = true;
  UpdateIdleHandle(driver);
}

// libuv uses a handle until this callback, which comes in a later phase of the loop.
static void OnHandleClosed(UvHandle* handle) {
  Driver* driver = uv.handle_get_data(handle);
  free(handle);
  driver->open_handles -= 1;
  if (driver->open_handles == 0) free(driver);
}

void StopDriver(Driver* driver) {
  if (!driver) return;
  driver->queue = nullptr;
  uv.close(driver->poll, OnHandleClosed);
  uv.close(driver->idle, OnHandleClosed);
}
