// The exported functions: they convert arguments and errors, and let no exception pass.
#include <algorithm>
#include <cstring>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/text.h"
#include "bindings/c/errors.h"
#include "bindings/c/native_client.h"
#include "bindings/c/queue.h"
#include "config/packages.h"
#include "holdfast/c.h"
#include "holdfast/errors.h"
#include "holdfast/version.h"
#include "net/authorities.h"
#include "net/stderr_log.h"

// NOLINTBEGIN(readability-identifier-naming)
struct holdfast_client {
  explicit holdfast_client(std::shared_ptr<holdfast::c::Queue> queue) : native(std::move(queue)) {}

  holdfast::c::NativeClient native;
};

struct holdfast_queue {
  ~holdfast_queue() { events->Close(); }

  std::shared_ptr<holdfast::c::Queue> events;
};
// NOLINTEND(readability-identifier-naming)

namespace holdfast::c {
namespace {

// Returns the status of `function(client)` as an error, unless the client is unusable.
template <class Function>
holdfast_error* CallClient(holdfast_client* client, const Function& function) noexcept {
  NativeClient& native = client->native;
  return CallForError([&]() -> absl::Status {
    RETURN_IF_ERROR(native.CheckUsableCheaply());
    return function(native);
  });
}

// The same for functions that return no error. They do nothing if the client is unusable.
template <class Function>
void CallClientQuietly(holdfast_client* client, const Function& function) noexcept {
  holdfast_error* const error = CallClient(client, [&](NativeClient& native) {
    function(native);
    return absl::OkStatus();
  });
  holdfast_error_free(error);
}

// Returns `read(lock)`, or 0 if the lock is not the program's.
template <class Number, class Read>
Number ReadLock(holdfast_client* client, holdfast_lock number, const Read& read) noexcept {
  Number result = 0;
  if (client->native.forked()) return result;
  const auto use = [&](const Lock& lock, const absl::Status& /*loss*/) { result = read(lock); };
  client->native.locks().Use(number, use);
  return result;
}

// Sets `*copy` to a text that the program passes to free(3).
absl::Status CopyForC(const std::string& text, char** copy) {
  *copy = strdup(text.c_str());
  return *copy == nullptr ? absl::InternalError("out of memory") : absl::OkStatus();
}

// Set by holdfast_use_camel_case.
constinit std::atomic<SettingStyle> style_of_messages = SettingStyle::kKeys;

// Implements holdfast_open_with. `queue` may be null.
absl::Status Open(const config::PackageArguments& arguments, const holdfast_queue* queue,
                  holdfast_client** client) {
  absl::StatusOr<Config> config = config::ReadPackageConfig(arguments);
  // HOLDFAST_PERMISSION_DENIED is for the refusals of servers, not for those of files.
  if (absl::IsPermissionDenied(config.status())) {
    return absl::UnknownError(config.status().message());
  }
  if (!config.ok()) return config.status();
  auto opened = std::make_unique<holdfast_client>(queue == nullptr ? nullptr : queue->events);
  config->locks.setting_style = style_of_messages;
  RETURN_IF_ERROR(opened->native.Open(*std::move(config), arguments.has_password_function));
  *client = opened.release();
  return absl::OkStatus();
}

holdfast_error* OpenClient(const char* text, const char* path, const holdfast_queue* queue,
                           bool asks_password, holdfast_client** client) noexcept {
  *client = nullptr;
  return CallForError([&] {
    return Open({.text = text, .path = path, .has_password_function = asks_password}, queue,
                client);
  });
}

// The arguments of holdfast_start_acquire_with, as C passes them.
struct AcquireArguments {
  const char* const* names = nullptr;
  const size_t* lengths = nullptr;
  size_t count = 0;
  const char* token = nullptr;
  const char* label = nullptr;
  const holdfast_options* options = nullptr;
};

Names NamesOf(const AcquireArguments& arguments) {
  std::vector<std::string> names;
  for (size_t i = 0; i < arguments.count; ++i) {
    const char* const name = arguments.names[i];
    const size_t length = arguments.lengths == nullptr ? std::strlen(name) : arguments.lengths[i];
    names.emplace_back(name, length);
  }
  return {std::move(names)};
}

absl::Status StartAcquire(NativeClient& client, const AcquireArguments& arguments,
                          Receiver receiver, holdfast_lock* lock) {
  const auto convert = arguments.token == nullptr ? ToCallOptions : ToTakeoverOptions;
  ASSIGN_OR_RETURN(const CallOptions options, convert(arguments.options, client.defaults()));
  AcquireRequest request = {
      .names = NamesOf(arguments), .options = options, .receiver = std::move(receiver)};
  if (arguments.token != nullptr) request.token = arguments.token;
  if (arguments.label != nullptr) request.label = arguments.label;
  ASSIGN_OR_RETURN(*lock, client.Acquire(std::move(request)));
  return absl::OkStatus();
}

absl::Status CheckTakeover(NativeClient& client, const AcquireArguments& arguments) {
  ASSIGN_OR_RETURN(const CallOptions options,
                   ToTakeoverOptions(arguments.options, client.defaults()));
  const char* const token = arguments.token == nullptr ? "" : arguments.token;
  return client.CheckTakeover(NamesOf(arguments), token, options);
}

absl::Status StartExtend(NativeClient& client, holdfast_lock lock, int64_t ttl_ms,
                         Receiver receiver) {
  ASSIGN_OR_RETURN(const std::chrono::milliseconds ttl, ToTtl(ttl_ms));
  return client.Extend(lock, ttl, std::move(receiver));
}

// If stderr has room, the line precedes what the program prints after the call.
void LogNotice(const absl::Status& notice) {
  constexpr std::chrono::seconds kPatience{1};
  const net::LogTopic topic = IsLost(notice) ? net::LogTopic::kLoss : net::LogTopic::kOther;
  if (net::LogToStderr(core::ToStd(notice.message()), topic)) net::FlushStderrLog(kPatience);
}

net::LogTopic ToLogTopic(holdfast_log_topic topic) {
  switch (topic) {
    case HOLDFAST_LOG_FAILED_RELEASE:
      return net::LogTopic::kFailedRelease;
    case HOLDFAST_LOG_LOSS_AT_RELEASE:
      return net::LogTopic::kLossAtRelease;
    case HOLDFAST_LOG_LOSS:
      return net::LogTopic::kLoss;
    default:
      return net::LogTopic::kOther;
  }
}

// Waits for the result of the only call in `queue`, and logs the notices that come with it.
absl::Status AwaitResult(const NativeClient& client, DrivingQueue& queue,
                         const net::ScopedSignalMask& blocked) {
  std::optional<absl::Status> result;
  while (!client.forked()) {  // A signal handler may fork.
    ASSIGN_OR_RETURN(const Event event, queue.Take());
    if (event.type == HOLDFAST_EVENT_DONE) {
      result = event.status;
    } else if (event.type == HOLDFAST_EVENT_NOTICE) {
      LogNotice(event.status);
    } else if (event.type == HOLDFAST_EVENT_NONE) {
      if (result) return *result;
      queue.AwaitEvent(Queue::Clock::now() + Queue::kLongestWait, blocked);
    }
  }
  return net::ForkedError();
}

// Makes a blocking function of `start(client, receiver)`.
template <class Start>
holdfast_error* CallAndWait(holdfast_client* client, const Start& start) noexcept {
  // The whole call takes mutexes that the event loop needs, so no slow handler may interrupt it.
  const net::ScopedSignalMask blocked(net::BackgroundSignalMask());
  return CallClient(client, [&](NativeClient& native) {
    const std::shared_ptr<DrivingQueue> queue = native.NewDrivingQueue();
    RETURN_IF_ERROR(start(native, Receiver(queue, /*tag=*/0)));
    absl::Status result = AwaitResult(native, *queue, blocked);
    queue->Close();
    return result;
  });
}

}  // namespace
}  // namespace holdfast::c

namespace c = holdfast::c;
using holdfast::detail::LockEnd;

const char* holdfast_version() { return HOLDFAST_VERSION; }

// --- Clients ------------------------------------------------------------------------------------

holdfast_error* holdfast_open(const char* config, holdfast_client** client) {
  return c::OpenClient(config, /*path=*/nullptr, /*queue=*/nullptr, /*asks_password=*/false,
                       client);
}

holdfast_error* holdfast_open_file(const char* path, holdfast_client** client) {
  return c::OpenClient(/*text=*/nullptr, path, /*queue=*/nullptr, /*asks_password=*/false, client);
}

holdfast_error* holdfast_open_with(const char* config, const char* path, holdfast_queue* queue,
                                   int asks_password, holdfast_client** client) {
  return c::OpenClient(config, path, queue, asks_password != 0, client);
}

holdfast_error* holdfast_open_with_variables(const char* config, const char* path,
                                             holdfast_queue* queue, int asks_password,
                                             const char* const* variables, size_t count,
                                             const char* name, holdfast_client** client) {
  *client = nullptr;
  return c::CallForError([&] {
    return c::Open({.text = config,
                    .path = path,
                    .has_password_function = asks_password != 0,
                    .runtime_variables = holdfast::config::OwnVariablesAmong({variables, count}),
                    .name_of_runtime_variables = name},
                   queue, client);
  });
}

void holdfast_give_password(holdfast_client* client, uint64_t tag, const char* text, int failed) {
  c::CallClientQuietly(client, [&](c::NativeClient& native) {
    if (failed != 0) {
      // With this code, the server counts as down. It has refused nothing, and calls may wait.
      native.passwords().Answer(tag, absl::UnavailableError(text));
    } else {
      native.passwords().Answer(tag, holdfast::Credentials{.password = text});
    }
  });
}

holdfast_error* holdfast_trust(const char* pem) {
  return c::CallForError([&] {
    holdfast::net::ExtraAuthorities::Set(pem);
    return absl::OkStatus();
  });
}

void holdfast_use_camel_case() { c::style_of_messages = holdfast::SettingStyle::kCamelCase; }

void holdfast_log(holdfast_log_topic topic, const char* line) try {
  if (line != nullptr) holdfast::net::LogToStderr(line, c::ToLogTopic(topic));
} catch (const std::exception&) {
  return;  // Without memory, the line is dropped.
}

void holdfast_close(holdfast_client* client) {
  c::CallClientQuietly(client, [](c::NativeClient& native) {
    if (native.CheckUsable().ok()) native.Close();
  });
}

// An unusable client is leaked. It cannot end its calls, and its descriptors may have new owners.
void holdfast_free(holdfast_client* client) {
  const c::ScopedNoCancellation no_cancellation;
  if (client != nullptr && client->native.CheckUsable().ok()) delete client;
}

// --- Blocking calls -----------------------------------------------------------------------------

holdfast_error* holdfast_acquire(holdfast_client* client, const char* const* names,
                                 const size_t* lengths, size_t count,
                                 const holdfast_options* options, holdfast_lock* lock) {
  const c::AcquireArguments arguments = {
      .names = names, .lengths = lengths, .count = count, .options = options};
  holdfast_error* const error =
      c::CallAndWait(client, [&](c::NativeClient& native, c::Receiver receiver) {
        return c::StartAcquire(native, arguments, std::move(receiver), lock);
      });
  if (error != nullptr) *lock = 0;
  return error;
}

holdfast_error* holdfast_extend(holdfast_client* client, holdfast_lock lock, int64_t ttl_ms) {
  return c::CallAndWait(client, [&](c::NativeClient& native, c::Receiver receiver) {
    return c::StartExtend(native, lock, ttl_ms, std::move(receiver));
  });
}

holdfast_error* holdfast_release(holdfast_client* client, holdfast_lock lock, const char* outcome) {
  return c::CallAndWait(client, [&](c::NativeClient& native, c::Receiver receiver) {
    return native.End(lock, LockEnd::kRelease, outcome, std::move(receiver));
  });
}

holdfast_error* holdfast_finish(holdfast_client* client, holdfast_lock lock, const char* outcome) {
  return c::CallAndWait(client, [&](c::NativeClient& native, c::Receiver receiver) {
    return native.End(lock, LockEnd::kFinish, outcome, std::move(receiver));
  });
}

holdfast_error* holdfast_break(holdfast_client* client, const char* name, size_t length,
                               int* removed) {
  holdfast_error* const error =
      c::CallAndWait(client, [&](c::NativeClient& native, c::Receiver receiver) {
        return native.Break(std::string(name, length), std::move(receiver));
      });
  *removed = error == nullptr ? 1 : 0;
  const bool found_nothing = holdfast_error_code(error) == HOLDFAST_LOST;
  if (!found_nothing) return error;
  holdfast_error_free(error);
  return nullptr;
}

// --- Calls that send nothing --------------------------------------------------------------------

int64_t holdfast_valid_ms(holdfast_client* client, holdfast_lock lock) {
  return c::ReadLock<int64_t>(client, lock, [](const holdfast::Lock& held) {
    return std::chrono::floor<std::chrono::milliseconds>(held.valid_for()).count();
  });
}

uint64_t holdfast_fence(holdfast_client* client, holdfast_lock lock, const char* name,
                        size_t length) {
  return c::ReadLock<uint64_t>(client, lock, [&](const holdfast::Lock& held) -> uint64_t {
    if (name == nullptr) return held.fence();
    const std::string_view wanted(name, length);
    return std::ranges::binary_search(held.names(), wanted) ? held.fence() : 0;
  });
}

int holdfast_slot(holdfast_client* client, holdfast_lock lock) {
  return c::ReadLock<int>(client, lock, [](const holdfast::Lock& held) { return held.slot(); });
}

int holdfast_recovery(holdfast_client* client, holdfast_lock lock) {
  return c::ReadLock<int>(client, lock, [](const holdfast::Lock& held) { return held.recovery(); });
}

int holdfast_confirm(holdfast_client* client, holdfast_lock lock, holdfast_queue* queue) {
  bool is_held = false;
  c::CallClientQuietly(client, [&](c::NativeClient& native) {
    is_held = native.locks().Confirm(lock, queue->events);
  });
  return is_held ? 1 : 0;
}

holdfast_error* holdfast_detach(holdfast_client* client, holdfast_lock lock,
                                char token[HOLDFAST_TOKEN_SIZE]) {
  return c::CallClient(client, [&](c::NativeClient& native) {
    ASSIGN_OR_RETURN(const std::string text, native.Detach(lock));
    const size_t length = text.copy(token, HOLDFAST_TOKEN_SIZE - 1);
    token[length] = '\0';
    return absl::OkStatus();
  });
}

// --- Queues -------------------------------------------------------------------------------------

holdfast_error* holdfast_queue_new(holdfast_queue** queue) {
  *queue = nullptr;
  return c::CallForError([&] {
    ASSIGN_OR_RETURN(auto has_events, c::EventFlag::New());
    *queue = new holdfast_queue{std::make_shared<c::PlainQueue>(std::move(has_events))};
    return absl::OkStatus();
  });
}

holdfast_error* holdfast_queue_new_driving(holdfast_client* client, holdfast_queue** queue) {
  *queue = nullptr;
  return c::CallClient(client, [&](const c::NativeClient& native) {
    RETURN_IF_ERROR(native.CheckUsable());
    *queue = new holdfast_queue{native.NewDrivingQueue()};
    return absl::OkStatus();
  });
}

int holdfast_queue_fd(const holdfast_queue* queue) {
  const c::ScopedNoCancellation no_cancellation;
  try {
    return queue->events->Descriptor();
  } catch (const std::bad_alloc&) {
    return -1;
  }
}

holdfast_error* holdfast_queue_next(holdfast_queue* queue, int timeout_ms, holdfast_event* event) {
  *event = {};
  return c::CallForError([&] {
    ASSIGN_OR_RETURN(const c::Event next, queue->events->Next(timeout_ms));
    *event = {.type = next.type, .tag = next.tag, .error = c::ToError(next.status)};
    return absl::OkStatus();
  });
}

size_t holdfast_queue_drive(holdfast_queue* queue) {
  const c::ScopedNoCancellation no_cancellation;
  return queue->events->Drive();
}

int holdfast_queue_expects_reply(holdfast_queue* queue) {
  return queue->events->ExpectsReply() ? 1 : 0;
}

void holdfast_queue_set_waker(holdfast_queue* queue, void (*wake)(void*), void* data) {
  queue->events->SetWaker([wake, data] { wake(data); });
}

void holdfast_queue_free(holdfast_queue* queue) {
  const c::ScopedNoCancellation no_cancellation;
  delete queue;
}

// --- Calls whose result is an event -------------------------------------------------------------

holdfast_error* holdfast_start_acquire(holdfast_client* client, const char* const* names,
                                       const size_t* lengths, size_t count,
                                       const holdfast_options* options, holdfast_queue* queue,
                                       uint64_t tag, holdfast_lock* lock) {
  return holdfast_start_acquire_with(client, names, lengths, count, /*token=*/nullptr,
                                     /*label=*/nullptr, options, queue, tag, lock);
}

holdfast_error* holdfast_start_acquire_with(holdfast_client* client, const char* const* names,
                                            const size_t* lengths, size_t count, const char* token,
                                            const char* label, const holdfast_options* options,
                                            holdfast_queue* queue, uint64_t tag,
                                            holdfast_lock* lock) {
  *lock = 0;
  const c::AcquireArguments arguments = {.names = names,
                                         .lengths = lengths,
                                         .count = count,
                                         .token = token,
                                         .label = label,
                                         .options = options};
  return c::CallClient(client, [&](c::NativeClient& native) {
    return c::StartAcquire(native, arguments, c::Receiver(queue->events, tag), lock);
  });
}

holdfast_error* holdfast_check_takeover(holdfast_client* client, const char* const* names,
                                        const size_t* lengths, size_t count, const char* token,
                                        const holdfast_options* options) {
  const c::AcquireArguments arguments = {
      .names = names, .lengths = lengths, .count = count, .token = token, .options = options};
  return c::CallClient(
      client, [&](c::NativeClient& native) { return c::CheckTakeover(native, arguments); });
}

holdfast_error* holdfast_start_extend(holdfast_client* client, holdfast_lock lock, int64_t ttl_ms,
                                      holdfast_queue* queue, uint64_t tag) {
  return c::CallClient(client, [&](c::NativeClient& native) {
    return c::StartExtend(native, lock, ttl_ms, c::Receiver(queue->events, tag));
  });
}

holdfast_error* holdfast_start_release(holdfast_client* client, holdfast_lock lock,
                                       const char* outcome, holdfast_queue* queue, uint64_t tag) {
  return c::CallClient(client, [&](c::NativeClient& native) {
    return native.End(lock, LockEnd::kRelease, outcome, c::Receiver(queue->events, tag));
  });
}

holdfast_error* holdfast_start_finish(holdfast_client* client, holdfast_lock lock,
                                      const char* outcome, holdfast_queue* queue, uint64_t tag) {
  return c::CallClient(client, [&](c::NativeClient& native) {
    return native.End(lock, LockEnd::kFinish, outcome, c::Receiver(queue->events, tag));
  });
}

holdfast_error* holdfast_start_break(holdfast_client* client, const char* name, size_t length,
                                     holdfast_queue* queue, uint64_t tag) {
  return c::CallClient(client, [&](c::NativeClient& native) {
    return native.Break(std::string(name, length), c::Receiver(queue->events, tag));
  });
}

holdfast_error* holdfast_start_inspect(holdfast_client* client, const char* name, size_t length,
                                       holdfast_queue* queue, uint64_t tag) {
  return c::CallClient(client, [&](c::NativeClient& native) {
    return native.Inspect(std::string(name, length), c::Receiver(queue->events, tag));
  });
}

void holdfast_cancel(holdfast_client* client, holdfast_lock lock) {
  c::CallClientQuietly(client, [&](c::NativeClient& native) { native.Cancel(lock); });
}

void holdfast_report_forgotten(holdfast_client* client, holdfast_lock lock) {
  c::CallClientQuietly(client, [&](c::NativeClient& native) { native.ReportForgotten(lock); });
}

// --- Metrics ------------------------------------------------------------------------------------

holdfast_error* holdfast_metrics(holdfast_client* client, const char* labels, char** text) {
  *text = nullptr;
  return c::CallClient(client, [&](c::NativeClient& native) {
    ASSIGN_OR_RETURN(const holdfast::Stats stats, native.GetStats());
    const std::string page = holdfast::PrometheusText(stats, labels == nullptr ? "" : labels);
    RETURN_IF_ERROR(holdfast::JoinPrometheusTexts({page}).status());  // This checks the labels.
    return c::CopyForC(page, text);
  });
}

holdfast_error* holdfast_join_metrics(const char* const* texts, size_t count, char** joined) {
  *joined = nullptr;
  return c::CallForError([&] {
    const std::vector<std::string> pages(texts, texts + count);
    ASSIGN_OR_RETURN(const std::string page, holdfast::JoinPrometheusTexts(pages));
    return c::CopyForC(page, joined);
  });
}

void holdfast_listen(holdfast_client* client, holdfast_queue* queue) {
  c::CallClientQuietly(client, [&](c::NativeClient& native) {
    native.reporter().SetListener(queue == nullptr ? nullptr : queue->events);
  });
}
