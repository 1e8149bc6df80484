// Converts between JavaScript values and those of C. The TypeScript code has checked all arguments.
#ifndef HOLDFAST_BINDINGS_NODE_ADDON_VALUES_H_
#define HOLDFAST_BINDINGS_NODE_ADDON_VALUES_H_

#include <holdfast/c.h>
#include <node_api.h>

// Returns an array of zeros. Ends the process if there is no memory.
void* Allocate(size_t count, size_t size);

// Makes `function` the method `name` of `object`. The function gets `data` from ReadArguments.
void AddMethod(napi_env env, napi_value object, const char* name, napi_callback function,
               void* data);
// Fills `arguments`, with undefined for missing ones. Returns the `data` of the called function.
void* ReadArguments(napi_env env, napi_callback_info call, size_t count, napi_value* arguments);

napi_value GetField(napi_env env, napi_value object, const char* name);
bool ReadFlag(napi_env env, napi_value value);
int64_t ReadInteger(napi_env env, napi_value value);
holdfast_lock ReadLock(napi_env env, napi_value value);

// Returns a copy in UTF-8, which the caller frees, or nullptr for undefined. `length` may be
// nullptr.
char* ReadText(napi_env env, napi_value value, size_t* length);

typedef struct TextList {
  size_t count;
  const char** texts;
  size_t* lengths;
} TextList;

TextList ReadTextList(napi_env env, napi_value array);
void FreeTextList(TextList list);

napi_value MakeNumber(napi_env env, double number);
napi_value MakeFlag(napi_env env, bool flag);
napi_value MakeText(napi_env env, const char* text);
napi_value MakeLock(napi_env env, holdfast_lock lock);

// Returns a Failure of native.ts, or undefined if `error` is nullptr.
napi_value MakeFailure(napi_env env, const holdfast_error* error);
// As MakeFailure, but also frees the error.
napi_value TakeFailure(napi_env env, holdfast_error* error);
// Returns the failure if there is an error, and otherwise the text. Frees both.
napi_value TakeTextOrFailure(napi_env env, char* text, holdfast_error* error);

#endif  // HOLDFAST_BINDINGS_NODE_ADDON_VALUES_H_
