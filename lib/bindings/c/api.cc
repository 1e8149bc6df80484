// The exported functions: they convert arguments and errors, and let no exception pass.
#include <algorithm>
#include <cstdio>
#include <cstring>
#include <exception>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "bindings/c/locks.h"
#include "bindings/c/queue.h"
#include "config/config.h"
#include "holdfast/c.h"
#include "holdfast/errors.h"
#include "holdfast/version.h"
#include "net/authorities.h"

// NOLINTBEGIN(readability-identifier-naming)
struct holdfast_error {
  holdfast_code code = HOLDFAST_OTHER;
  std::string message = {};
  std::string holder = {};
  std::int64_t remaining_ms = -1;
};

struct holdfast_client {
  ~holdfast_client() { locks->Close(); }

  const std::shared_ptr<holdfast::c::Locks> locks = std::make_shared<holdfast::c::Locks>();
};

struct holdfast_queue {
  ~holdfast_queue() { events->Close(); }

  std::shared_ptr<holdfast::c::Queue> events;
};
// NOLINTEND(readability-identifier-naming)

namespace holdfast::c {
namespace {

holdfast_error no_memory = {.message = "out of memory"};

holdfast_code CodeOf(const absl::Status& status) {
  if (IsHeldByOther(status)) return HOLDFAST_HELD;
  if (IsUndecided(status)) return HOLDFAST_UNDECIDED;
  if (IsNoQuorum(status)) return HOLDFAST_NO_QUORUM;
  if (IsLost(status)) return HOLDFAST_LOST;
  if (IsMisconfigured(status)) return HOLDFAST_MISCONFIGURED;
  if (IsAlreadyRun(status)) return HOLDFAST_ALREADY_RUN;
  if (absl::IsCancelled(status)) return HOLDFAST_CANCELLED;
  if (absl::IsInvalidArgument(status)) return HOLDFAST_INVALID_ARGUMENT;
  return absl::IsPermissionDenied(status) ? HOLDFAST_PERMISSION_DENIED : HOLDFAST_OTHER;
}

// Returns the status of `function()` as an error.
template <class Function>
holdfast_error* Call(Function function) noexcept try {
  absl::Status status;
  try {
    status = function();
  } catch (const std::exception& error) {
    status = absl::InternalError(error.what());
  }
  if (status.ok()) return nullptr;
  const Failure failure = GetFailure(status).value_or(Failure());
  return new holdfast_error{CodeOf(status), std::string(status.message()), failure.holder,
                            failure.remaining ? failure.remaining->count() : -1};
} catch (...) {
  return &no_memory;
}

template <class Function>
holdfast_error* CallClient(holdfast_client* client, Function function) noexcept {
  Locks& locks = *client->locks;
  return Call([&] { return locks.forked() ? net::ForkedError() : function(locks); });
}

// For functions that return no error. They do nothing in a forked child.
template <class Function>
void Try(holdfast_client* client, Function function) noexcept {
  holdfast_error* const error = CallClient(client, [&](Locks& locks) {
    function(locks);
    return absl::OkStatus();
  });
  holdfast_error_free(error);
}

// The checks of TLS name members of C++, which the caller knows as keys of the configuration.
absl::Status WithKeyNames(const absl::Status& status) {
  const std::map<absl::string_view, absl::string_view> keys = {
      {" ca_file ", " caFile "}, {" certificate_file ", " certFile "}, {" key_file ", " keyFile "}};
  return {status.code(), absl::StrReplaceAll(status.message(), keys)};
}

absl::Status Open(const char* text, const char* path, Caller program, bool asks_password,
                  holdfast_client** client) {
  *client = nullptr;
  absl::StatusOr<Config> config = path != nullptr   ? ReadConfigFile(path)
                                  : text != nullptr ? config::ParseConfigInCode(text)
                                                    : ConfigFromEnvironment();
  if (absl::IsPermissionDenied(config.status())) {  // That code is for the servers' refusals.
    return absl::UnknownError(config.status().message());
  }
  if (!config.ok()) return config.status();
  auto opened = std::make_unique<holdfast_client>();
  RETURN_IF_ERROR(WithKeyNames(opened->locks->Open(*config, std::move(program), asks_password)));
  *client = opened.release();
  return absl::OkStatus();
}

// Calls `start(queue)`, and waits for the result.
template <class Start>
holdfast_error* Await(Start start) noexcept {
  holdfast_queue* queue = nullptr;
  holdfast_error* error = holdfast_queue_new(&queue);
  if (error == nullptr) error = start(queue);
  for (holdfast_event event = {}; error == nullptr && event.type != HOLDFAST_EVENT_DONE;) {
    error = holdfast_queue_next(queue, -1, &event);
    if (event.type == HOLDFAST_EVENT_DONE) error = event.error;
    if (event.type != HOLDFAST_EVENT_NOTICE) continue;
    std::fprintf(stderr, "holdfast: %s\n", holdfast_error_message(event.error));
    holdfast_error_free(event.error);
  }
  holdfast_queue_free(queue);
  return error;
}

}  // namespace
}  // namespace holdfast::c

namespace c = holdfast::c;

const char* holdfast_version() { return HOLDFAST_VERSION; }

holdfast_code holdfast_error_code(const holdfast_error* error) {
  return error == nullptr ? HOLDFAST_OK : error->code;
}
const char* holdfast_error_message(const holdfast_error* error) {
  return error == nullptr ? "" : error->message.c_str();
}
const char* holdfast_error_holder(const holdfast_error* error) {
  return error == nullptr ? "" : error->holder.c_str();
}
int64_t holdfast_error_remaining_ms(const holdfast_error* error) {
  return error == nullptr ? -1 : error->remaining_ms;
}
void holdfast_error_free(holdfast_error* error) {
  if (error != &c::no_memory) delete error;
}

holdfast_error* holdfast_open(const char* config, holdfast_client** client) {
  return c::Call([&] { return c::Open(config, nullptr, {}, false, client); });
}

holdfast_error* holdfast_open_file(const char* path, holdfast_client** client) {
  return c::Call([&] { return c::Open(nullptr, path, {}, false, client); });
}

holdfast_error* holdfast_open_with(const char* config, const char* path, holdfast_queue* queue,
                                   int asks_password, holdfast_client** client) {
  return c::Call([&] { return c::Open(config, path, {queue->events}, asks_password, client); });
}

void holdfast_give_password(holdfast_client* client, uint64_t tag, const char* text, int failed) {
  c::Try(client, [&](c::Locks& locks) {
    if (failed != 0) return locks.GivePassword(tag, absl::UnknownError(text));
    locks.GivePassword(tag, holdfast::Credentials{.password = text});
  });
}

holdfast_error* holdfast_trust(const char* pem) {
  return c::Call([&] {
    holdfast::net::ExtraAuthorities::Set(pem);
    return absl::OkStatus();
  });
}

void holdfast_close(holdfast_client* client) {
  c::Try(client, [](c::Locks& locks) { locks.Close(); });
}

// A forked child leaks the client, because another thread may have been changing it.
void holdfast_free(holdfast_client* client) {
  if (client != nullptr && !client->locks->forked()) delete client;
}

holdfast_error* holdfast_acquire(holdfast_client* client, const char* const* names,
                                 const size_t* lengths, size_t count,
                                 const holdfast_options* options, holdfast_lock* lock) {
  holdfast_error* const error = c::Await([&](holdfast_queue* queue) {
    return holdfast_start_acquire(client, names, lengths, count, options, queue, 0, lock);
  });
  if (error != nullptr) *lock = 0;
  return error;
}

holdfast_error* holdfast_extend(holdfast_client* client, holdfast_lock lock, int64_t ttl_ms) {
  return c::Await(
      [&](holdfast_queue* queue) { return holdfast_start_extend(client, lock, ttl_ms, queue, 0); });
}

holdfast_error* holdfast_release(holdfast_client* client, holdfast_lock lock, const char* outcome) {
  holdfast_error* const error = c::Await([&](holdfast_queue* queue) {
    return holdfast_start_release(client, lock, outcome, queue, 0);
  });
  // Without a descriptor for the queue, the release has not started.
  if (error != nullptr) {
    c::Try(client, [&](c::Locks& locks) { locks.Release(lock, outcome, {}).IgnoreError(); });
  }
  return error;
}

int64_t holdfast_valid_ms(holdfast_client* client, holdfast_lock lock) {
  return client->locks->ReadLock(lock, [](const holdfast::Lock& held) {
    return std::chrono::floor<std::chrono::milliseconds>(held.valid_for()).count();
  });
}

uint64_t holdfast_fence(holdfast_client* client, holdfast_lock lock, const char* name,
                        size_t length) {
  return client->locks->ReadLock(lock, [&](const holdfast::Lock& held) -> uint64_t {
    if (name == nullptr) return held.fence();
    const auto found = std::ranges::find(held.names(), std::string_view(name, length));
    return found == held.names().end() ? 0 : held.fences()[found - held.names().begin()];
  });
}

int holdfast_slot(holdfast_client* client, holdfast_lock lock) {
  return client->locks->ReadLock(lock, [](const holdfast::Lock& held) { return held.slot(); });
}

holdfast_error* holdfast_queue_new(holdfast_queue** queue) {
  *queue = nullptr;
  return c::Call([&] {
    const auto events = std::make_shared<c::Queue>();
    if (events->fd() < 0) return absl::ErrnoToStatus(errno, "no file descriptor for a queue");
    *queue = new holdfast_queue{events};
    return absl::OkStatus();
  });
}

int holdfast_queue_fd(const holdfast_queue* queue) { return queue->events->fd(); }

holdfast_error* holdfast_queue_next(holdfast_queue* queue, int timeout_ms, holdfast_event* event) {
  *event = {};
  return c::Call([&] {
    const absl::StatusOr<c::Event> next = queue->events->Next(timeout_ms);
    if (next.ok()) *event = {next->type, next->tag, c::Call([&] { return next->status; })};
    return next.status();
  });
}

void holdfast_queue_set_waker(holdfast_queue* queue, void (*wake)(void*), void* data) {
  queue->events->set_waker([wake, data] { wake(data); });
}

void holdfast_queue_free(holdfast_queue* queue) { delete queue; }

holdfast_error* holdfast_start_acquire(holdfast_client* client, const char* const* names,
                                       const size_t* lengths, size_t count,
                                       const holdfast_options* options, holdfast_queue* queue,
                                       uint64_t tag, holdfast_lock* lock) {
  return holdfast_start_acquire_with(client, names, lengths, count, nullptr, nullptr, options,
                                     queue, tag, lock);
}

holdfast_error* holdfast_start_acquire_with(holdfast_client* client, const char* const* names,
                                            const size_t* lengths, size_t count, const char* token,
                                            const char* label, const holdfast_options* options,
                                            holdfast_queue* queue, uint64_t tag,
                                            holdfast_lock* lock) {
  *lock = 0;
  return c::CallClient(client, [&](c::Locks& locks) {
    std::vector<std::string> list;
    for (size_t i = 0; i < count; ++i) {
      list.push_back(lengths == nullptr ? names[i] : std::string(names[i], lengths[i]));
    }
    ASSIGN_OR_RETURN(*lock,
                     locks.Acquire(std::move(list), token, label, options, {queue->events, tag}));
    return absl::OkStatus();
  });
}

holdfast_error* holdfast_start_extend(holdfast_client* client, holdfast_lock lock, int64_t ttl_ms,
                                      holdfast_queue* queue, uint64_t tag) {
  return c::CallClient(client, [&](c::Locks& locks) {
    RETURN_IF_ERROR(holdfast::core::CheckNumber<int64_t>("ttl_ms", ttl_ms, 0, c::kLargest));
    return locks.Extend(lock, std::chrono::milliseconds(ttl_ms), {queue->events, tag});
  });
}

holdfast_error* holdfast_start_release(holdfast_client* client, holdfast_lock lock,
                                       const char* outcome, holdfast_queue* queue, uint64_t tag) {
  return c::CallClient(client, [&](c::Locks& locks) {
    return locks.Release(lock, outcome, {queue->events, tag});
  });
}

void holdfast_cancel(holdfast_client* client, holdfast_lock lock) {
  c::Try(client, [&](c::Locks& locks) { locks.Cancel(lock); });
}

holdfast_error* holdfast_start_inspect(holdfast_client* client, const char* name, size_t length,
                                       holdfast_queue* queue, uint64_t tag) {
  return c::CallClient(client, [&](c::Locks& locks) {
    return locks.Inspect({name, length}, {queue->events, tag});
  });
}

holdfast_error* holdfast_detach(holdfast_client* client, holdfast_lock lock,
                                char token[HOLDFAST_TOKEN_SIZE]) {
  return c::CallClient(client, [&](c::Locks& locks) { return locks.Detach(lock, token); });
}

holdfast_error* holdfast_metrics(holdfast_client* client, const char* labels, char** text) {
  *text = nullptr;
  return c::CallClient(client, [&](c::Locks& locks) {
    ASSIGN_OR_RETURN(const holdfast::Stats stats, locks.GetStats());
    const std::string page = holdfast::PrometheusText(stats, labels == nullptr ? "" : labels);
    RETURN_IF_ERROR(holdfast::JoinPrometheusTexts({page}).status());  // Checks the labels.
    *text = strdup(page.c_str());
    return *text == nullptr ? absl::InternalError(c::no_memory.message) : absl::OkStatus();
  });
}

void holdfast_listen(holdfast_client* client, holdfast_queue* queue) {
  c::Try(client, [&](c::Locks& locks) { locks.Listen(queue ? queue->events : nullptr); });
}
