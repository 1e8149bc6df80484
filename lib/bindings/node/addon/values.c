// Converts between JavaScript values and those of C. values.h describes each function.
#include "values.h"

#include <stdlib.h>

void* Allocate(size_t count, size_t size) {
  void* memory = calloc(count == 0 ? 1 : count, size);  // A count of 0 may give nullptr.
  if (!memory) napi_fatal_error("holdfast", NAPI_AUTO_LENGTH, "out of memory", NAPI_AUTO_LENGTH);
  return memory;
}

void AddMethod(napi_env env, napi_value object, const char* name, napi_callback function,
               void* data) {
  napi_value method = nullptr;
  napi_create_function(env, name, NAPI_AUTO_LENGTH, function, data, &method);
  napi_set_named_property(env, object, name, method);
}

void* ReadArguments(napi_env env, napi_callback_info call, size_t count, napi_value* arguments) {
  void* data = nullptr;
  napi_get_cb_info(env, call, &count, arguments, nullptr, &data);
  return data;
}

napi_value GetField(napi_env env, napi_value object, const char* name) {
  napi_value field = nullptr;
  napi_get_named_property(env, object, name, &field);
  return field;
}

bool ReadFlag(napi_env env, napi_value value) {
  bool flag = false;
  napi_get_value_bool(env, value, &flag);
  return flag;
}

int64_t ReadInteger(napi_env env, napi_value value) {
  int64_t integer = 0;
  napi_get_value_int64(env, value, &integer);
  return integer;
}

holdfast_lock ReadLock(napi_env env, napi_value value) {
  holdfast_lock lock = 0;
  bool lossless = false;
  napi_get_value_bigint_uint64(env, value, &lock, &lossless);
  return lock;
}

char* ReadText(napi_env env, napi_value value, size_t* length) {
  size_t size = 0;
  if (napi_get_value_string_utf8(env, value, nullptr, 0, &size) != napi_ok) return nullptr;
  char* text = Allocate(size + 1, sizeof(char));
  napi_get_value_string_utf8(env, value, text, size + 1, &size);
  if (length) *length = size;
  return text;
}

TextList ReadTextList(napi_env env, napi_value array) {
  uint32_t count = 0;
  napi_get_array_length(env, array, &count);
  const TextList list = {
      .count = count,
      .texts = (const char**)Allocate(count, sizeof(char*)),
      .lengths = Allocate(count, sizeof(size_t)),
  };
  for (uint32_t i = 0; i < count; ++i) {
    napi_value element = nullptr;
    napi_get_element(env, array, i, &element);
    list.texts[i] = ReadText(env, element, &list.lengths[i]);
    // A worker that is being terminated can no longer read arrays.
    if (!list.texts[i]) list.texts[i] = Allocate(1, sizeof(char));
  }
  return list;
}

void FreeTextList(TextList list) {
  for (size_t i = 0; i < list.count; ++i) free((void*)list.texts[i]);
  free((void*)list.texts);
  free(list.lengths);
}

napi_value MakeNumber(napi_env env, double number) {
  napi_value value = nullptr;
  napi_create_double(env, number, &value);
  return value;
}

napi_value MakeFlag(napi_env env, bool flag) {
  napi_value value = nullptr;
  napi_get_boolean(env, flag, &value);
  return value;
}

napi_value MakeText(napi_env env, const char* text) {
  napi_value value = nullptr;
  napi_create_string_utf8(env, text, NAPI_AUTO_LENGTH, &value);
  return value;
}

napi_value MakeLock(napi_env env, holdfast_lock lock) {
  napi_value value = nullptr;
  napi_create_bigint_uint64(env, lock, &value);
  return value;
}

// Returns the name of the class in errors.ts that stands for `error`.
static const char* ErrorClassOf(const holdfast_error* error) {
  switch (holdfast_error_code(error)) {
    case HOLDFAST_HELD:
      return "HeldError";
    case HOLDFAST_UNDECIDED:
      return "UndecidedError";
    case HOLDFAST_NO_QUORUM:
      return holdfast_error_outcome(error)[0] == '\0' ? "NoQuorumError" : "RunRefusedError";
    case HOLDFAST_LOST:
      return "LostError";
    case HOLDFAST_MISCONFIGURED:
      return "MisconfiguredError";
    case HOLDFAST_ALREADY_RUN:
      return "AlreadyRunError";
    case HOLDFAST_CANCELLED:
      return "CancelledError";
    case HOLDFAST_INVALID_ARGUMENT:
      return "InvalidArgumentError";
    case HOLDFAST_PERMISSION_DENIED:
      return "PermissionDeniedError";
    default:
      return "OtherError";
  }
}

static void SetTextUnlessEmpty(napi_env env, napi_value object, const char* name,
                               const char* text) {
  if (text[0] != '\0') napi_set_named_property(env, object, name, MakeText(env, text));
}

napi_value MakeFailure(napi_env env, const holdfast_error* error) {
  napi_value failure = nullptr;
  if (!error) {
    napi_get_undefined(env, &failure);
    return failure;
  }
  const char* error_class = ErrorClassOf(error);
  const int64_t remaining = holdfast_error_remaining_ms(error);
  napi_create_object(env, &failure);
  napi_set_named_property(env, failure, "errorClass", MakeText(env, error_class));
  napi_set_named_property(env, failure, "message", MakeText(env, holdfast_error_message(error)));
  SetTextUnlessEmpty(env, failure, "holder", holdfast_error_holder(error));
  SetTextUnlessEmpty(env, failure, "outcome", holdfast_error_outcome(error));
  if (remaining >= 0) {
    napi_set_named_property(env, failure, "remaining", MakeNumber(env, (double)remaining));
  }
  return failure;
}

napi_value TakeFailure(napi_env env, holdfast_error* error) {
  napi_value failure = MakeFailure(env, error);
  holdfast_error_free(error);
  return failure;
}

napi_value TakeTextOrFailure(napi_env env, char* text, holdfast_error* error) {
  napi_value result = error ? TakeFailure(env, error) : MakeText(env, text);
  free(text);
  return result;
}
