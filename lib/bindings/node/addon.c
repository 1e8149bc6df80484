// The C interface as a Node-API addon. Only native.ts calls it, with arguments that are checked
// already. Texts arrive as Buffers. A failure is returned as [code, message, holder, remaining].
#include <holdfast/c.h>
#include <math.h>
#include <node_api.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/queue.h>

#pragma GCC diagnostic ignored "-Wunused-parameter"  // Node-API dictates the callbacks.
// NOLINTBEGIN(misc-unused-parameters)

// A client with its own queue, which wakes the event loop of its thread.
typedef struct Channel {
  LIST_ENTRY(Channel) link;
  holdfast_client* client;
  holdfast_queue* queue;
  napi_threadsafe_function wake;
  napi_async_work closing;
  napi_deferred closed;
} Channel;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, Channel) channels;  // Of all threads.

// process.exit() and uncaught exceptions skip Destroy. This runs after all JavaScript, so the
// program's exit listeners still have their locks.
static void CloseAll(void) {
  Channel* channel = NULL;
  pthread_mutex_lock(&mutex);
  LIST_FOREACH(channel, &channels, link) if (channel->client) holdfast_close(channel->client);
  pthread_mutex_unlock(&mutex);
}

__attribute__((constructor)) static void CloseAllAtExit(void) { atexit(CloseAll); }

static void* Allocate(size_t size) {
  void* memory = calloc(1, size + 1);  // A size of 0 may give NULL.
  if (!memory) napi_fatal_error("holdfast", NAPI_AUTO_LENGTH, "out of memory", NAPI_AUTO_LENGTH);
  return memory;
}

// Returns NULL for undefined. `length` may be NULL.
static const char* ReadBytes(napi_env env, napi_value value, size_t* length) {
  void* data = NULL;
  napi_get_typedarray_info(env, value, NULL, length, &data, NULL, NULL);
  return data;
}

static napi_value Number(napi_env env, int64_t number) {
  napi_value value = NULL;
  napi_create_int64(env, number, &value);
  return value;
}

static napi_value Text(napi_env env, const char* text) {
  napi_value value = NULL;
  napi_create_string_utf8(env, text, NAPI_AUTO_LENGTH, &value);
  return value;
}

// Frees the error. JavaScript sees the NULL of a success as undefined.
static napi_value Failure(napi_env env, holdfast_error* error) {
  if (!error) return NULL;
  napi_value failure = NULL;
  napi_create_array(env, &failure);
  napi_set_element(env, failure, 0, Number(env, holdfast_error_code(error)));
  napi_set_element(env, failure, 1, Text(env, holdfast_error_message(error)));
  napi_set_element(env, failure, 2, Text(env, holdfast_error_holder(error)));
  napi_set_element(env, failure, 3, Number(env, holdfast_error_remaining_ms(error)));
  holdfast_error_free(error);
  return failure;
}

// Returns all events as a flat list of type, tag and failure.
static napi_value TakeEvents(napi_env env, const Channel* channel) {
  napi_value events = NULL;
  napi_create_array(env, &events);
  for (uint32_t i = 0;; i += 3) {
    holdfast_event event;
    holdfast_error_free(holdfast_queue_next(channel->queue, 0, &event));
    if (event.type == HOLDFAST_EVENT_NONE) return events;
    napi_set_element(env, events, i, Number(env, event.type));
    napi_set_element(env, events, i + 1, Number(env, (int64_t)event.tag));
    if (event.error) napi_set_element(env, events, i + 2, Failure(env, event.error));
  }
}

static void Wake(void* wake) { napi_call_threadsafe_function(wake, NULL, napi_tsfn_nonblocking); }

// Runs after Close, or when the thread ends. A terminated worker releases its locks here.
static void Destroy(void* data) {
  Channel* channel = data;
  holdfast_queue_free(channel->queue);  // First, so that Wake is no longer called.
  napi_release_threadsafe_function(channel->wake, napi_tsfn_release);
  if (channel->closing) return;  // The thread pool still uses the client.
  pthread_mutex_lock(&mutex);
  LIST_REMOVE(channel, link);
  pthread_mutex_unlock(&mutex);
  holdfast_free(channel->client);
  free(channel);
}

// open(config, path, CAs, asksPassword, wake) returns a channel. The texts end with a null byte.
static napi_value Open(napi_env env, napi_callback_info info) {
  napi_value args[5], handle = NULL;
  bool asks = false;
  napi_get_cb_info(env, info, &(size_t){5}, args, NULL, NULL);
  napi_get_value_bool(env, args[3], &asks);
  const char *config = ReadBytes(env, args[0], NULL), *path = ReadBytes(env, args[1], NULL);
  Channel* channel = Allocate(sizeof *channel);
  napi_create_threadsafe_function(env, args[4], NULL, Text(env, "holdfast"), 0, 1, NULL, NULL, NULL,
                                  NULL, &channel->wake);
  napi_unref_threadsafe_function(env, channel->wake);
  holdfast_error* error = holdfast_trust(ReadBytes(env, args[2], NULL));
  if (!error) error = holdfast_queue_new(&channel->queue);
  if (!error) holdfast_queue_set_waker(channel->queue, Wake, channel->wake);
  if (!error) error = holdfast_open_with(config, path, channel->queue, asks, &channel->client);
  pthread_mutex_lock(&mutex);
  LIST_INSERT_HEAD(&channels, channel, link);
  pthread_mutex_unlock(&mutex);
  if (error) {
    Destroy(channel);
    return Failure(env, error);
  }
  napi_add_env_cleanup_hook(env, Destroy, channel);
  napi_create_external(env, channel, NULL, NULL, &handle);
  return handle;
}

// Runs on the thread pool, because servers that do not answer cost a second.
static void Close(napi_env env, void* data) { holdfast_close(((Channel*)data)->client); }

static void OnClosed(napi_env env, napi_status status, void* data) {
  Channel* channel = data;
  napi_delete_async_work(env, channel->closing);
  channel->closing = NULL;
  napi_resolve_deferred(env, channel->closed, Number(env, 0));
}

static napi_value StartClose(napi_env env, Channel* channel) {
  napi_value promise = NULL;
  napi_create_promise(env, &channel->closed, &promise);
  napi_create_async_work(env, NULL, Text(env, "holdfast"), Close, OnClosed, channel,
                         &channel->closing);
  napi_queue_async_work(env, channel->closing);
  return promise;
}

static napi_value Detach(napi_env env, holdfast_client* client, holdfast_lock lock) {
  char token[HOLDFAST_TOKEN_SIZE];
  holdfast_error* error = holdfast_detach(client, lock, token);
  return error ? Failure(env, error) : Text(env, token);
}

static napi_value Metrics(napi_env env, holdfast_client* client, const char* labels) {
  char* text = NULL;
  holdfast_error* error = holdfast_metrics(client, labels, &text);
  napi_value result = error ? Failure(env, error) : Text(env, text);
  free(text);
  return result;
}

// `f` has the fields of holdfast_options after `size`. Returns a lock.
static napi_value Acquire(napi_env env, Channel* channel, napi_value list, const double* f,
                          int64_t tag, napi_value token, napi_value label) {
  const int64_t wait = isinf(f[1]) ? HOLDFAST_WAIT_FOREVER : (int64_t)f[1];
  const holdfast_options how = {sizeof how, f[0], wait, f[2], f[3], f[4],
                                f[5],       f[6], f[7], f[8], f[9], f[10]};
  uint32_t count = 0;
  napi_get_array_length(env, list, &count);
  const char** names = Allocate(count * sizeof *names);
  size_t* lengths = Allocate(count * sizeof *lengths);
  napi_value name = NULL, result = NULL;
  for (uint32_t i = 0; i < count && napi_get_element(env, list, i, &name) == napi_ok; ++i) {
    names[i] = ReadBytes(env, name, &lengths[i]);
  }
  holdfast_lock lock = 0;
  holdfast_error* error = holdfast_start_acquire_with(
      channel->client, names, lengths, count, ReadBytes(env, token, NULL),
      ReadBytes(env, label, NULL), &how, channel->queue, tag, &lock);
  free(names);
  free(lengths);
  napi_create_bigint_uint64(env, lock, &result);
  return error ? Failure(env, error) : result;
}

// The same as Op in native.ts.
enum { kAcquire, kExtend, kRelease, kValidMs, kFence, kSlot, kCancel, kDetach, kInspect };
enum { kEvents = kInspect + 1, kPassword, kRef, kUnref, kClose, kFree, kMetrics, kListen };

// call(channel, op, lock or names, argument, tag, token, label). The argument is a number or bytes.
static napi_value Call(napi_env env, napi_callback_info info) {
  napi_value args[7];
  Channel* channel = NULL;
  int64_t op = 0, number = 0, tag = 0;
  holdfast_lock lock = 0;
  size_t size = 0;
  napi_get_cb_info(env, info, &(size_t){7}, args, NULL, NULL);
  napi_get_value_external(env, args[0], (void**)&channel);
  napi_get_value_int64(env, args[1], &op);
  napi_get_value_bigint_uint64(env, args[2], &lock, &(bool){false});
  napi_get_value_int64(env, args[3], &number);
  napi_get_value_int64(env, args[4], &tag);
  const void* bytes = ReadBytes(env, args[3], &size);
  holdfast_client* client = channel->client;
  holdfast_queue* queue = channel->queue;
  if (op == kAcquire && bytes) return Acquire(env, channel, args[2], bytes, tag, args[5], args[6]);
  if (op == kExtend) return Failure(env, holdfast_start_extend(client, lock, number, queue, tag));
  if (op == kRelease) return Failure(env, holdfast_start_release(client, lock, bytes, queue, tag));
  if (op == kValidMs) return Number(env, holdfast_valid_ms(client, lock));
  if (op == kFence) return Number(env, (int64_t)holdfast_fence(client, lock, bytes, size));
  if (op == kSlot) return Number(env, holdfast_slot(client, lock));
  if (op == kCancel) holdfast_cancel(client, lock);
  if (op == kDetach) return Detach(env, client, lock);
  if (op == kInspect) return Failure(env, holdfast_start_inspect(client, bytes, size, queue, tag));
  if (op == kMetrics) return Metrics(env, client, bytes);
  if (op == kListen) holdfast_listen(client, queue);
  if (op == kEvents) return TakeEvents(env, channel);
  if (op == kPassword) holdfast_give_password(client, tag, bytes, /*failed=*/lock != 0);
  if (op == kRef) napi_ref_threadsafe_function(env, channel->wake);
  if (op == kUnref) napi_unref_threadsafe_function(env, channel->wake);
  if (op == kClose) return StartClose(env, channel);
  if (op == kFree) napi_remove_env_cleanup_hook(env, Destroy, channel);
  if (op == kFree) Destroy(channel);
  return NULL;
}

NAPI_MODULE_INIT() {
  const napi_property_descriptor functions[] = {{"open", .method = Open}, {"call", .method = Call}};
  napi_define_properties(env, exports, 2, functions);
  return exports;
}
// NOLINTEND(misc-unused-parameters)
