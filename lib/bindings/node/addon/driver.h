// Lets Node's event loop do the I/O of a client's calls, which saves two thread switches for each.
#ifndef HOLDFAST_BINDINGS_NODE_ADDON_DRIVER_H_
#define HOLDFAST_BINDINGS_NODE_ADDON_DRIVER_H_

#include <holdfast/c.h>
#include <node_api.h>

typedef struct Driver Driver;

// Must take `count` events from the driver's queue. May stop the driver.
typedef void EventsCallback(void* data, size_t count);

// Starts to drive a driving queue. Returns nullptr if libuv is missing or cannot watch the queue.
// Call this only on Node: Bun and Deno export stubs of libuv's functions, which may abort.
Driver* StartDriver(napi_env env, holdfast_queue* queue, EventsCallback* on_events, void* data);

// Drives the queue before the event loop sleeps. Accepts nullptr.
void DriveSoon(Driver* driver);

// Frees the driver. The queue may be freed as soon as this returns. Accepts nullptr.
void StopDriver(Driver* driver);

#endif  // HOLDFAST_BINDINGS_NODE_ADDON_DRIVER_H_
