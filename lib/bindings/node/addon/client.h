// The state behind a NativeClient of native.ts, and what the files of the addon do with it.
#ifndef HOLDFAST_BINDINGS_NODE_ADDON_CLIENT_H_
#define HOLDFAST_BINDINGS_NODE_ADDON_CLIENT_H_

#include <holdfast/c.h>
#include <node_api.h>

#include "driver.h"

typedef struct Client {
  struct Client* next;  // In the list of all clients of the process.
  napi_env env;
  holdfast_client* library;  // The client of the C library.
  napi_ref event_handlers;   // The NativeEvents of native.ts.
  napi_ref on_done;          // Their method onDone, because a look-up by name is slow.

  // Gets the requests for passwords, and the notices for holders. Its events call `waker`.
  holdfast_queue* waking_queue;
  napi_threadsafe_function waker;  // Also keeps Node alive, between ref() and unref().

  // Gets the results of calls, losses and the listener's events, so that they stay in order.
  // With a driver it is a driving queue, and otherwise the same as `waking_queue`.
  holdfast_queue* call_queue;
  Driver* driver;                    // nullptr on Bun and Deno.
  napi_async_context async_context;  // In which the driver calls JavaScript.

  napi_async_work closing;  // Set while the thread pool closes the client.
  napi_deferred closed;     // The promise that close() has returned.
} Client;

// Adds the methods for locks, passwords and metrics (calls.c).
void AddCallMethods(Client* client, napi_value object);

// Passes all events of `waking_queue`, and `count` of `call_queue`, to JavaScript (events.c).
void DeliverEvents(Client* client, size_t count);
// As DeliverEvents, but for the event loop, which calls this with no JavaScript on the stack.
// `data` is the client.
void DeliverEventsFromLoop(void* data, size_t count);

#endif  // HOLDFAST_BINDINGS_NODE_ADDON_CLIENT_H_
