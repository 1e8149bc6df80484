// The methods of NativeClient (native.ts) for locks, passwords and metrics. Each converts its
// arguments, and calls one function of holdfast/c.h. A method that fails returns a Failure.
// After a method has given the library something to send, DriveSoon lets the event loop send it.
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "client.h"
#include "values.h"

// --- The options of an acquire ------------------------------------------------------------------

typedef struct ShortText {
  char text[32];
} ShortText;

// Reads a short text, such as the name of an option, without allocating memory.
static ShortText ReadShortText(napi_env env, napi_value value) {
  ShortText result = {""};
  size_t length = 0;
  napi_get_value_string_latin1(env, value, result.text, sizeof result.text, &length);
  return result;
}

static bool Equals(ShortText read, const char* text) { return strcmp(read.text, text) == 0; }

// Reads milliseconds. Infinity becomes `no_limit`.
static int64_t ReadLimit(napi_env env, napi_value value, int64_t no_limit) {
  double milliseconds = 0;
  napi_get_value_double(env, value, &milliseconds);
  return isinf(milliseconds) ? no_limit : (int64_t)milliseconds;
}

static int64_t ReadOverlap(napi_env env, napi_value value) {
  const ShortText choice = ReadShortText(env, value);
  if (Equals(choice, "queue")) return HOLDFAST_OVERLAP_QUEUE;
  if (Equals(choice, "allow")) return HOLDFAST_OVERLAP_ALLOW;
  return HOLDFAST_OVERLAP_SKIP;
}

static int64_t ReadUnknown(napi_env env, napi_value value) {
  return Equals(ReadShortText(env, value), "run") ? HOLDFAST_UNKNOWN_RUN : HOLDFAST_UNKNOWN_SKIP;
}

static void SetOption(napi_env env, holdfast_options* options, ShortText name, napi_value value) {
  if (Equals(name, "ttl")) options->ttl_ms = ReadInteger(env, value);
  if (Equals(name, "wait")) options->wait_ms = ReadLimit(env, value, HOLDFAST_WAIT_FOREVER);
  if (Equals(name, "autoExtend")) options->auto_extend = ReadFlag(env, value);
  if (Equals(name, "maxHold")) options->max_hold_ms = ReadLimit(env, value, /*no_limit=*/0);
  if (Equals(name, "fair")) options->fair = ReadFlag(env, value);
  if (Equals(name, "shared")) options->shared = ReadFlag(env, value);
  if (Equals(name, "maxHolders")) options->max_holders = ReadInteger(env, value);
  if (Equals(name, "at")) options->once_at_ms = ReadInteger(env, value);
  if (Equals(name, "per")) options->once_per_ms = ReadInteger(env, value);
  if (Equals(name, "overlap")) options->overlap = ReadOverlap(env, value);
  if (Equals(name, "unknown")) options->unknown = ReadUnknown(env, value);
  if (Equals(name, "recoveries")) options->recoveries = ReadInteger(env, value);
  if (Equals(name, "keepFor")) options->keep_for_ms = ReadInteger(env, value);
  if (Equals(name, "owner")) options->owner = ReadText(env, value, nullptr);
  if (Equals(name, "detachOnFailure")) options->detach_on_failure = ReadFlag(env, value);
}

// Reads NativeOptions. Most calls set few options, so this visits only the keys that are present.
// The caller frees `owner`.
static holdfast_options ReadOptions(napi_env env, napi_value object) {
  holdfast_options options = HOLDFAST_OPTIONS_INIT;
  options.needs_confirmation = 1;
  napi_value keys = nullptr;
  uint32_t count = 0;
  napi_get_all_property_names(env, object, napi_key_own_only,
                              napi_key_enumerable | napi_key_skip_symbols, napi_key_keep_numbers,
                              &keys);
  napi_get_array_length(env, keys, &count);
  for (uint32_t i = 0; i < count; ++i) {
    napi_value key = nullptr;
    napi_value value = nullptr;
    napi_get_element(env, keys, i, &key);
    napi_get_property(env, object, key, &value);
    SetOption(env, &options, ReadShortText(env, key), value);
  }
  return options;
}

// --- Calls that end with onDone(tag) ------------------------------------------------------------

static napi_value StartAcquire(napi_env env, napi_callback_info call) {
  napi_value arguments[5];
  const Client* client = ReadArguments(env, call, 5, arguments);
  const int64_t tag = ReadInteger(env, arguments[0]);
  const TextList names = ReadTextList(env, arguments[1]);
  const holdfast_options options = ReadOptions(env, arguments[2]);
  char* metric_label = ReadText(env, arguments[3], nullptr);
  char* release_token = ReadText(env, arguments[4], nullptr);

  holdfast_lock lock = 0;
  holdfast_error* error = holdfast_start_acquire_with(client->library, names.texts, names.lengths,
                                                      names.count, release_token, metric_label,
                                                      &options, client->call_queue, tag, &lock);
  DriveSoon(client->driver);
  FreeTextList(names);
  free((void*)options.owner);
  free(metric_label);
  free(release_token);
  return error ? TakeFailure(env, error) : MakeLock(env, lock);
}

static napi_value StartExtend(napi_env env, napi_callback_info call) {
  napi_value arguments[3];
  const Client* client = ReadArguments(env, call, 3, arguments);
  const int64_t tag = ReadInteger(env, arguments[0]);
  const holdfast_lock lock = ReadLock(env, arguments[1]);
  const int64_t ttl = ReadInteger(env, arguments[2]);

  holdfast_error* error =
      holdfast_start_extend(client->library, lock, ttl, client->call_queue, tag);
  DriveSoon(client->driver);
  return TakeFailure(env, error);
}

// Is holdfast_start_release or holdfast_start_finish.
typedef holdfast_error* EndFunction(holdfast_client* client, holdfast_lock lock,
                                    const char* outcome, holdfast_queue* queue, uint64_t tag);

static napi_value StartEnd(napi_env env, napi_callback_info call, EndFunction* start) {
  napi_value arguments[3];
  const Client* client = ReadArguments(env, call, 3, arguments);
  const int64_t tag = ReadInteger(env, arguments[0]);
  const holdfast_lock lock = ReadLock(env, arguments[1]);
  char* outcome = ReadText(env, arguments[2], nullptr);

  holdfast_error* error = start(client->library, lock, outcome, client->call_queue, tag);
  DriveSoon(client->driver);
  free(outcome);
  return TakeFailure(env, error);
}

static napi_value StartRelease(napi_env env, napi_callback_info call) {
  return StartEnd(env, call, holdfast_start_release);
}

static napi_value StartFinish(napi_env env, napi_callback_info call) {
  return StartEnd(env, call, holdfast_start_finish);
}

// Is holdfast_start_inspect or holdfast_start_break.
typedef holdfast_error* NameFunction(holdfast_client* client, const char* name, size_t length,
                                     holdfast_queue* queue, uint64_t tag);

static napi_value StartOnName(napi_env env, napi_callback_info call, NameFunction* start) {
  napi_value arguments[2];
  const Client* client = ReadArguments(env, call, 2, arguments);
  const int64_t tag = ReadInteger(env, arguments[0]);
  size_t length = 0;
  char* name = ReadText(env, arguments[1], &length);

  holdfast_error* error = start(client->library, name, length, client->call_queue, tag);
  DriveSoon(client->driver);
  free(name);
  return TakeFailure(env, error);
}

static napi_value StartInspect(napi_env env, napi_callback_info call) {
  return StartOnName(env, call, holdfast_start_inspect);
}

static napi_value StartBreak(napi_env env, napi_callback_info call) {
  return StartOnName(env, call, holdfast_start_break);
}

// --- Calls that return their result at once -----------------------------------------------------

static napi_value Confirm(napi_env env, napi_callback_info call) {
  napi_value lock = nullptr;
  const Client* client = ReadArguments(env, call, 1, &lock);
  const bool held = holdfast_confirm(client->library, ReadLock(env, lock), client->call_queue);
  if (!held) DriveSoon(client->driver);
  return MakeFlag(env, held);
}

static napi_value Cancel(napi_env env, napi_callback_info call) {
  napi_value lock = nullptr;
  const Client* client = ReadArguments(env, call, 1, &lock);
  holdfast_cancel(client->library, ReadLock(env, lock));
  DriveSoon(client->driver);
  return nullptr;
}

static napi_value Detach(napi_env env, napi_callback_info call) {
  napi_value lock = nullptr;
  const Client* client = ReadArguments(env, call, 1, &lock);
  char release_token[HOLDFAST_TOKEN_SIZE];
  holdfast_error* error = holdfast_detach(client->library, ReadLock(env, lock), release_token);
  DriveSoon(client->driver);  // An attached lock must admit the next worker.
  return error ? TakeFailure(env, error) : MakeText(env, release_token);
}

static napi_value Abandon(napi_env env, napi_callback_info call) {
  napi_value lock = nullptr;
  const Client* client = ReadArguments(env, call, 1, &lock);
  holdfast_report_forgotten(client->library, ReadLock(env, lock));
  DriveSoon(client->driver);
  return nullptr;
}

static napi_value ValidFor(napi_env env, napi_callback_info call) {
  napi_value lock = nullptr;
  const Client* client = ReadArguments(env, call, 1, &lock);
  return MakeNumber(env, (double)holdfast_valid_ms(client->library, ReadLock(env, lock)));
}

static napi_value Fence(napi_env env, napi_callback_info call) {
  napi_value lock = nullptr;
  const Client* client = ReadArguments(env, call, 1, &lock);
  return MakeNumber(env, (double)holdfast_fence(client->library, ReadLock(env, lock), nullptr, 0));
}

static napi_value Slot(napi_env env, napi_callback_info call) {
  napi_value lock = nullptr;
  const Client* client = ReadArguments(env, call, 1, &lock);
  return MakeNumber(env, holdfast_slot(client->library, ReadLock(env, lock)));
}

static napi_value Recovery(napi_env env, napi_callback_info call) {
  napi_value lock = nullptr;
  const Client* client = ReadArguments(env, call, 1, &lock);
  return MakeNumber(env, holdfast_recovery(client->library, ReadLock(env, lock)));
}

static napi_value Metrics(napi_env env, napi_callback_info call) {
  napi_value argument = nullptr;
  const Client* client = ReadArguments(env, call, 1, &argument);
  char* labels = ReadText(env, argument, nullptr);

  char* text = nullptr;
  holdfast_error* error = holdfast_metrics(client->library, labels, &text);
  free(labels);
  return TakeTextOrFailure(env, text, error);
}

// The call's text is the password, or if `failed` is set, the reason why there is none.
static void AnswerPasswordRequest(napi_env env, napi_callback_info call, bool failed) {
  napi_value arguments[2];
  const Client* client = ReadArguments(env, call, 2, arguments);
  const int64_t tag = ReadInteger(env, arguments[0]);
  char* text = ReadText(env, arguments[1], nullptr);

  holdfast_give_password(client->library, tag, text, failed);
  free(text);
}

static napi_value GivePassword(napi_env env, napi_callback_info call) {
  AnswerPasswordRequest(env, call, /*failed=*/false);
  return nullptr;
}

static napi_value FailPassword(napi_env env, napi_callback_info call) {
  AnswerPasswordRequest(env, call, /*failed=*/true);
  return nullptr;
}

void AddCallMethods(Client* client, napi_value object) {
  napi_env env = client->env;
  AddMethod(env, object, "startAcquire", StartAcquire, client);
  AddMethod(env, object, "startExtend", StartExtend, client);
  AddMethod(env, object, "startRelease", StartRelease, client);
  AddMethod(env, object, "startFinish", StartFinish, client);
  AddMethod(env, object, "startInspect", StartInspect, client);
  AddMethod(env, object, "startBreak", StartBreak, client);
  AddMethod(env, object, "confirm", Confirm, client);
  AddMethod(env, object, "cancel", Cancel, client);
  AddMethod(env, object, "detach", Detach, client);
  AddMethod(env, object, "abandon", Abandon, client);
  AddMethod(env, object, "validFor", ValidFor, client);
  AddMethod(env, object, "fence", Fence, client);
  AddMethod(env, object, "slot", Slot, client);
  AddMethod(env, object, "recovery", Recovery, client);
  AddMethod(env, object, "metrics", Metrics, client);
  AddMethod(env, object, "givePassword", GivePassword, client);
  AddMethod(env, object, "failPassword", FailPassword, client);
}
