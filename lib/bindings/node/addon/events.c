// Passes the events of a client's queues to the handlers in JavaScript: NativeEvents of native.ts.
#include <stdint.h>

#include "client.h"
#include "values.h"

typedef struct Handlers {
  napi_value object;   // The NativeEvents.
  napi_value on_done;  // Its method onDone, which most events need.
} Handlers;

static void CallHandler(napi_env env, Handlers handlers, napi_value method, size_t count,
                        const napi_value* arguments) {
  napi_value ignored = nullptr;
  napi_call_function(env, handlers.object, method, count, arguments, &ignored);
}

// Calls onDone(tag, failure) or onLost(tag, failure).
static void DeliverResult(napi_env env, Handlers handlers, napi_value method,
                          const holdfast_event* event) {
  const napi_value arguments[] = {
      MakeNumber(env, (double)event->tag),
      MakeFailure(env, event->error),
  };
  CallHandler(env, handlers, method, 2, arguments);
}

// Calls onNotice(message) or onLossNotice(message).
static void DeliverNotice(napi_env env, Handlers handlers, const holdfast_event* event) {
  napi_value message = MakeText(env, holdfast_error_message(event->error));
  const bool is_loss = holdfast_error_code(event->error) == HOLDFAST_LOST;
  napi_value method = GetField(env, handlers.object, is_loss ? "onLossNotice" : "onNotice");
  CallHandler(env, handlers, method, 1, &message);
}

// Calls onPasswordRequest(tag, server).
static void DeliverPasswordRequest(napi_env env, Handlers handlers, const holdfast_event* event) {
  const char* server = holdfast_error_message(event->error);
  const napi_value arguments[] = {MakeNumber(env, (double)event->tag), MakeText(env, server)};
  CallHandler(env, handlers, GetField(env, handlers.object, "onPasswordRequest"), 2, arguments);
}

// Calls onLockEvent(type, name, milliseconds). holdfast_listen says what the event's fields mean.
static void DeliverLockEvent(napi_env env, Handlers handlers, const char* type,
                             const holdfast_event* event) {
  const char* name = holdfast_error_message(event->error);
  const double microseconds = (double)event->tag;
  const napi_value arguments[] = {
      MakeText(env, type),
      MakeText(env, name),
      MakeNumber(env, microseconds / 1000),
  };
  CallHandler(env, handlers, GetField(env, handlers.object, "onLockEvent"), 3, arguments);
}

static void DeliverEvent(napi_env env, Handlers handlers, const holdfast_event* event) {
  switch (event->type) {
    case HOLDFAST_EVENT_DONE:
      DeliverResult(env, handlers, handlers.on_done, event);
      break;
    case HOLDFAST_EVENT_LOST:
      DeliverResult(env, handlers, GetField(env, handlers.object, "onLost"), event);
      break;
    case HOLDFAST_EVENT_NOTICE:
      DeliverNotice(env, handlers, event);
      break;
    case HOLDFAST_EVENT_PASSWORD:
      DeliverPasswordRequest(env, handlers, event);
      break;
    case HOLDFAST_EVENT_LOCK_ACQUIRED:
      DeliverLockEvent(env, handlers, "acquired", event);
      break;
    case HOLDFAST_EVENT_LOCK_RELEASED:
      DeliverLockEvent(env, handlers, "released", event);
      break;
    case HOLDFAST_EVENT_LOCK_LOST:
      DeliverLockEvent(env, handlers, "lost", event);
      break;
    default:
      break;
  }
}

// Makes an exception of a handler an uncaught one, so that the next handler can be called.
static void ReportException(napi_env env) {
  bool pending = false;
  napi_is_exception_pending(env, &pending);
  if (!pending) return;
  napi_value exception = nullptr;
  napi_get_and_clear_last_exception(env, &exception);
  napi_fatal_exception(env, exception);
}

// Delivers events until the queue is empty, but at most `limit`.
static void DeliverFromQueue(napi_env env, Handlers handlers, holdfast_queue* queue, size_t limit) {
  for (size_t i = 0; i < limit; ++i) {
    holdfast_event event;
    holdfast_error_free(holdfast_queue_next(queue, /*timeout_ms=*/0, &event));
    if (event.type == HOLDFAST_EVENT_NONE) return;
    DeliverEvent(env, handlers, &event);
    holdfast_error_free(event.error);
    ReportException(env);
  }
}

void DeliverEvents(Client* client, size_t count) {
  Handlers handlers;
  napi_get_reference_value(client->env, client->event_handlers, &handlers.object);
  napi_get_reference_value(client->env, client->on_done, &handlers.on_done);
  // This queue comes first, so that the notice of a loss precedes the loss.
  DeliverFromQueue(client->env, handlers, client->waking_queue, SIZE_MAX);
  DeliverFromQueue(client->env, handlers, client->call_queue, count);
}

void DeliverEventsFromLoop(void* data, size_t count) {
  Client* client = data;
  napi_env env = client->env;
  napi_handle_scope handle_scope = nullptr;
  napi_callback_scope callback_scope = nullptr;
  napi_open_handle_scope(env, &handle_scope);
  napi_open_callback_scope(env, /*resource_object=*/nullptr, client->async_context,
                           &callback_scope);
  DeliverEvents(client, count);
  // This runs the microtasks, in which the callers go on. They may free the client.
  napi_close_callback_scope(env, callback_scope);
  napi_close_handle_scope(env, handle_scope);
}
