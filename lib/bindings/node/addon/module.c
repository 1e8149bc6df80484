// The addon's exports (Addon in addon.ts), and the life of a client: open, close and free.
#include <pthread.h>
#include <stdlib.h>

#include "client.h"
#include "values.h"

// --- The exit of the process --------------------------------------------------------------------
// process.exit() and uncaught exceptions skip Node's cleanup hooks. An atexit handler releases the
// locks instead. It runs after all JavaScript, so the program's exit listeners still have theirs.

static pthread_mutex_t all_clients_mutex = PTHREAD_MUTEX_INITIALIZER;
static Client* all_clients;  // The first in a list of the clients of all threads.

static void AddToAllClients(Client* client) {
  pthread_mutex_lock(&all_clients_mutex);
  client->next = all_clients;
  all_clients = client;
  pthread_mutex_unlock(&all_clients_mutex);
}

static void RemoveFromAllClients(Client* client) {
  pthread_mutex_lock(&all_clients_mutex);
  Client** link = &all_clients;
  while (*link != client) link = &(*link)->next;
  *link = client->next;
  pthread_mutex_unlock(&all_clients_mutex);
}

static void CloseAllClients(void) {
  pthread_mutex_lock(&all_clients_mutex);
  for (const Client* client = all_clients; client != nullptr; client = client->next) {
    holdfast_close(client->library);
  }
  pthread_mutex_unlock(&all_clients_mutex);
}

__attribute__((constructor)) static void CloseAllClientsAtExit(void) {
  atexit(CloseAllClients);
  at_quick_exit(CloseAllClients);  // Bun exits in this way.
}

// --- The methods of NativeClient (native.ts) that do not concern a lock -------------------------

static napi_value Ref(napi_env env, napi_callback_info call) {
  const Client* client = ReadArguments(env, call, 0, nullptr);
  napi_ref_threadsafe_function(env, client->waker);
  return nullptr;
}

static napi_value Unref(napi_env env, napi_callback_info call) {
  const Client* client = ReadArguments(env, call, 0, nullptr);
  napi_unref_threadsafe_function(env, client->waker);
  return nullptr;
}

// Passes the events of both queues to their handlers.
static napi_value Dispatch(napi_env env, napi_callback_info call) {
  Client* client = ReadArguments(env, call, 0, nullptr);
  DeliverEvents(client, holdfast_queue_drive(client->call_queue));
  DriveSoon(client->driver);  // More events may have arrived meanwhile.
  return nullptr;
}

static void CloseOnThreadPool(napi_env env, void* data) {
  (void)env;
  const Client* client = data;
  holdfast_close(client->library);
}

static void OnClosed(napi_env env, napi_status status, void* data) {
  (void)status;  // Nothing cancels the work.
  Client* client = data;
  napi_delete_async_work(env, client->closing);
  client->closing = nullptr;
  napi_value undefined = nullptr;
  napi_get_undefined(env, &undefined);
  napi_resolve_deferred(env, client->closed, undefined);
}

// Returns a promise, and closes on the thread pool: servers that do not answer cost a second.
static napi_value Close(napi_env env, napi_callback_info call) {
  Client* client = ReadArguments(env, call, 0, nullptr);
  napi_value promise = nullptr;
  napi_create_promise(env, &client->closed, &promise);
  napi_create_async_work(env, nullptr, MakeText(env, "holdfast"), CloseOnThreadPool, OnClosed,
                         client, &client->closing);
  napi_queue_async_work(env, client->closing);
  return promise;
}

static void FreeWakingQueue(Client* client) {
  holdfast_queue_free(client->waking_queue);  // First, so that the waker is no longer called.
  napi_release_threadsafe_function(client->waker, napi_tsfn_release);
}

// Runs for free(), or when the JavaScript thread ends. A terminated worker releases its locks here.
static void DestroyClient(void* data) {
  Client* client = data;
  if (client->driver) {  // Without one, `call_queue` is the waking queue.
    StopDriver(client->driver);
    holdfast_queue_free(client->call_queue);
    napi_async_destroy(client->env, client->async_context);
  }
  FreeWakingQueue(client);
  napi_delete_reference(client->env, client->event_handlers);
  napi_delete_reference(client->env, client->on_done);
  // If the JavaScript thread ends during close(), the thread pool still uses the rest. It is
  // leaked.
  if (client->closing) return;
  RemoveFromAllClients(client);
  holdfast_free(client->library);
  free(client);
}

static napi_value Free(napi_env env, napi_callback_info call) {
  Client* client = ReadArguments(env, call, 0, nullptr);
  napi_remove_env_cleanup_hook(env, DestroyClient, client);
  DestroyClient(client);
  return nullptr;
}

// --- Opening a client ---------------------------------------------------------------------------

// Runs on any thread, and makes the JavaScript thread call the function `wake`.
static void Wake(void* waker) {
  napi_call_threadsafe_function(waker, nullptr, napi_tsfn_nonblocking);
}

// Creates the queue whose events call the JavaScript function `wake`.
static holdfast_error* CreateWakingQueue(Client* client, napi_value wake) {
  napi_env env = client->env;
  napi_create_threadsafe_function(
      env, wake, nullptr, MakeText(env, "holdfast"), /*max_queue_size=*/0,
      /*initial_thread_count=*/1, nullptr, nullptr, nullptr, nullptr, &client->waker);
  napi_unref_threadsafe_function(env, client->waker);
  holdfast_error* error = holdfast_queue_new(&client->waking_queue);
  if (!error) holdfast_queue_set_waker(client->waking_queue, Wake, client->waker);
  return error;
}

// Opens the client of the C library, as the OpenRequest of addon.ts says.
static holdfast_error* OpenLibraryClient(Client* client, napi_value request) {
  napi_env env = client->env;
  char* authorities = ReadText(env, GetField(env, request, "authorities"), nullptr);
  char* config = ReadText(env, GetField(env, request, "config"), nullptr);
  char* path = ReadText(env, GetField(env, request, "path"), nullptr);
  const bool asks_password = ReadFlag(env, GetField(env, request, "asksPassword"));
  const bool has_variables = ReadFlag(env, GetField(env, request, "hasVariables"));
  const TextList variables = ReadTextList(env, GetField(env, request, "variables"));

  holdfast_error* error = holdfast_trust(authorities);
  if (!error && has_variables) {
    error = holdfast_open_with_variables(config, path, client->waking_queue, asks_password,
                                         variables.texts, variables.count, "process.env",
                                         &client->library);
  } else if (!error) {
    error = holdfast_open_with(config, path, client->waking_queue, asks_password, &client->library);
  }
  FreeTextList(variables);
  free(authorities);
  free(config);
  free(path);
  return error;
}

// Gives the calls a queue that the event loop drives. If that fails, they keep the waking queue,
// which is only slower.
static void TryToDriveCalls(Client* client) {
  napi_env env = client->env;
  holdfast_queue* queue = nullptr;
  holdfast_error* error = holdfast_queue_new_driving(client->library, &queue);
  if (error) {
    holdfast_error_free(error);
    return;
  }
  client->driver = StartDriver(env, queue, DeliverEventsFromLoop, client);
  if (!client->driver) {
    holdfast_queue_free(queue);
    return;
  }
  client->call_queue = queue;
  napi_async_init(env, nullptr, MakeText(env, "holdfast"), &client->async_context);
}

static napi_value MakeNativeClient(Client* client) {
  napi_env env = client->env;
  napi_value object = nullptr;
  napi_create_object(env, &object);
  AddCallMethods(client, object);
  AddMethod(env, object, "ref", Ref, client);
  AddMethod(env, object, "unref", Unref, client);
  AddMethod(env, object, "dispatch", Dispatch, client);
  AddMethod(env, object, "close", Close, client);
  AddMethod(env, object, "free", Free, client);
  return object;
}

// open(request) returns a NativeClient or a Failure.
static napi_value Open(napi_env env, napi_callback_info call) {
  napi_value request = nullptr;
  ReadArguments(env, call, 1, &request);
  Client* client = Allocate(1, sizeof(Client));
  client->env = env;

  holdfast_error* error = CreateWakingQueue(client, GetField(env, request, "wake"));
  if (!error) error = OpenLibraryClient(client, request);
  if (error) {
    FreeWakingQueue(client);
    free(client);
    return TakeFailure(env, error);
  }

  client->call_queue = client->waking_queue;
  if (ReadFlag(env, GetField(env, request, "drives"))) TryToDriveCalls(client);
  if (ReadFlag(env, GetField(env, request, "listens"))) {
    holdfast_listen(client->library, client->call_queue);
  }
  napi_value handlers = GetField(env, request, "events");
  napi_create_reference(env, handlers, 1, &client->event_handlers);
  napi_create_reference(env, GetField(env, handlers, "onDone"), 1, &client->on_done);
  AddToAllClients(client);
  napi_add_env_cleanup_hook(env, DestroyClient, client);
  return MakeNativeClient(client);
}

// --- The module ---------------------------------------------------------------------------------

// joinMetrics(texts) returns a text or a Failure.
static napi_value JoinMetrics(napi_env env, napi_callback_info call) {
  napi_value array = nullptr;
  ReadArguments(env, call, 1, &array);
  const TextList pages = ReadTextList(env, array);

  char* joined = nullptr;
  holdfast_error* error = holdfast_join_metrics(pages.texts, pages.count, &joined);
  FreeTextList(pages);
  return TakeTextOrFailure(env, joined, error);
}

// log(topic, line) queues a line for stderr.
static napi_value Log(napi_env env, napi_callback_info call) {
  napi_value arguments[2];
  ReadArguments(env, call, 2, arguments);
  char* line = ReadText(env, arguments[1], nullptr);
  holdfast_log((holdfast_log_topic)ReadInteger(env, arguments[0]), line);
  free(line);
  return nullptr;
}

NAPI_MODULE_INIT() {
  holdfast_use_camel_case();
  AddMethod(env, exports, "open", Open, nullptr);
  AddMethod(env, exports, "joinMetrics", JoinMetrics, nullptr);
  AddMethod(env, exports, "log", Log, nullptr);
  return exports;
}
