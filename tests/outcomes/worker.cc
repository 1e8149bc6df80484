// Runs a job with the C++ library or the C library. ways.py describes what a worker does.
//   outcomes_worker RunOnce|CoRunOnce|Scheduler|CoScheduler|C
#include <signal.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "asio/bind_cancellation_slot.hpp"
#include "asio/cancellation_signal.hpp"
#include "asio/co_spawn.hpp"
#include "asio/io_context.hpp"
#include "asio/post.hpp"
#include "asio/steady_timer.hpp"
#include "asio/use_awaitable.hpp"
#include "holdfast/c.h"
#include "holdfast/co_schedule.h"
#include "holdfast/co_scheduler.h"
#include "holdfast/errors.h"
#include "holdfast/sync/config.h"
#include "holdfast/sync/run_once.h"
#include "holdfast/sync/scheduler.h"

namespace holdfast {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds kPollInterval{20};

void Say(const std::string& line) {
  std::puts(line.c_str());
  std::fflush(stdout);
}

void CheckOk(const absl::Status& status) {
  if (status.ok()) return;
  Say(status.ToString());
  std::abort();
}

std::string Setting(const char* variable) {
  const char* const value = std::getenv(variable);
  if (value != nullptr) return value;
  Say(absl::NotFoundError(variable).ToString());
  std::abort();
}

seconds TimeSetting(const char* variable) { return seconds(std::stoll(Setting(variable))); }

// Returns a token that fires at SIGTERM. Call this before any other thread is started.
std::stop_token WatchForShutdown() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::stop_source shutdown;
  std::thread([signals, shutdown]() mutable {
    int signal = 0;
    sigwait(&signals, &signal);
    shutdown.request_stop();
    Say("stopping");
  }).detach();
  return shutdown.get_token();
}

// --- The job's work ---

// Returns the result of the work, or nothing if the work goes on.
std::optional<absl::Status> PollWork(bool is_told_to_stop) {
  if (std::filesystem::exists("succeed")) return absl::OkStatus();
  if (std::filesystem::exists("fail")) return absl::DataLossError("the disk is full");
  if (!is_told_to_stop) return std::nullopt;
  Say("told to stop");
  return absl::OkStatus();
}

// Holdfast fires `stop`. Only the caller of RunOnce fires `cancel`.
absl::Status Work(const std::stop_token& stop, const std::stop_token& cancel = {}) {
  Say("started");
  while (!cancel.stop_requested()) {
    if (const auto result = PollWork(stop.stop_requested())) return *result;
    std::this_thread::sleep_for(kPollInterval);
  }
  return absl::CancelledError("the program is shutting down");
}

// Throws if the coroutine is cancelled.
asio::awaitable<absl::Status> CoWork(std::stop_token stop) {
  Say("started");
  asio::steady_timer timer(co_await asio::this_coro::executor);
  while (true) {
    if (const auto result = PollWork(stop.stop_requested())) co_return *result;
    timer.expires_after(kPollInterval);
    co_await timer.async_wait(asio::use_awaitable);
  }
}

// A CoScheduler tells a job to stop by cancelling it.
asio::awaitable<absl::Status> CoWorkUntilCancelled(const JobRun& run) {
  try {
    co_return co_await CoWork(run.stop());
  } catch (const std::system_error&) {
    Say("told to stop");
  }
  co_return absl::OkStatus();
}

// --- C++ ---

ClientOptions OptionsOfClient() {
  const auto config = ConfigFromEnvironment();
  CheckOk(config.status());
  return config->locks;
}

BlockingClient NewBlockingClient() {
  auto client = BlockingClient::Create(OptionsOfClient());
  CheckOk(client.status());
  return *std::move(client);
}

Client NewClient(asio::io_context& io) {
  auto client = Client::Create(io.get_executor(), OptionsOfClient());
  CheckOk(client.status());
  return *std::move(client);
}

RunOnceOptions OptionsOfRun() {
  return {.instant = Firing::Time(TimeSetting("AT")),
          .wait = TimeSetting("WAIT"),
          .ttl = TimeSetting("TTL"),
          .max_run = TimeSetting("MAX_HOLD")};
}

std::string NameOf(const absl::Status& result) {
  if (result.ok()) return "ok";
  if (IsLost(result)) return "IsLost";
  if (IsHeldByOther(result)) return "IsHeldByOther";
  return absl::StatusCodeToString(result.code());
}

void UseRunOnce(const std::stop_token& shutdown) {
  const auto work = [&](const Held& held) { return Work(held.lost(), shutdown); };
  const BlockingClient client = NewBlockingClient();
  Say("result " + NameOf(RunOnce(client, Setting("JOB"), OptionsOfRun(), work, shutdown)));
}

void UseCoRunOnce(const std::stop_token& shutdown) {
  asio::io_context io;
  const Client client = NewClient(io);
  asio::cancellation_signal cancellation;
  const auto cancel = [&] { cancellation.emit(asio::cancellation_type::terminal); };
  const std::stop_callback on_shutdown(shutdown, [&] { asio::post(io, cancel); });
  const auto work = [](const Held& held) { return CoWork(held.lost()); };
  const auto report = [&](const std::exception_ptr& error, const absl::Status& result) {
    Say("result " + (error == nullptr ? NameOf(result) : "exception"));
    client.Close();
  };
  asio::co_spawn(io, CoRunOnce(client, Setting("JOB"), OptionsOfRun(), work),
                 asio::bind_cancellation_slot(cancellation.slot(), report));
  io.run();
}

SchedulerOptions OptionsOfScheduler() {
  const auto report = [](const JobEvent& event) {
    Say(std::string("result ") + JobEventName(event.kind));
  };
  return {.patience = TimeSetting("STOP_TIMEOUT"), .on_event = report};
}

template <class AnyScheduler, class Function>
void AddJob(AnyScheduler& scheduler, Function work) {
  const auto times = CronTimes::Every(TimeSetting("EVERY"));
  CheckOk(times.status());
  const JobOptions options = {.ttl = TimeSetting("TTL"), .max_run = TimeSetting("MAX_HOLD")};
  CheckOk(scheduler.Add(Setting("JOB"), *times, work, options));
}

void UseScheduler(const std::stop_token& shutdown) {
  Scheduler scheduler(NewBlockingClient(), OptionsOfScheduler());
  AddJob(scheduler, [](const JobRun& run) { return Work(run.stop()); });
  CheckOk(scheduler.Run(shutdown));
}

void UseCoScheduler(const std::stop_token& shutdown) {
  asio::io_context io;
  const Client client = NewClient(io);
  CoScheduler scheduler(client, OptionsOfScheduler());
  AddJob(scheduler, [](const JobRun& run) { return CoWorkUntilCancelled(run); });
  scheduler.Run(shutdown, [&](const absl::Status& status) {
    CheckOk(status);
    client.Close();
  });
  io.run();
}

// --- C ---

// Frees `error`.
std::string NameOf(holdfast_error* error) {
  const holdfast_code code = holdfast_error_code(error);
  std::string message = holdfast_error_message(error);
  holdfast_error_free(error);
  if (code == HOLDFAST_OK) return "ok";
  if (code == HOLDFAST_LOST) return "HOLDFAST_LOST";
  if (code == HOLDFAST_HELD) return "HOLDFAST_HELD";
  return message;
}

void CheckOk(holdfast_error* error) {
  if (error != nullptr) CheckOk(absl::UnknownError(NameOf(error)));
}

std::int64_t MillisecondsSetting(const char* variable) {
  return milliseconds(TimeSetting(variable)).count();
}

struct CEvent {
  holdfast_event_type type = HOLDFAST_EVENT_NONE;
  std::string result;
};

CEvent NextEvent(holdfast_queue* queue) {
  holdfast_event event = {};
  CheckOk(holdfast_queue_next(queue, static_cast<int>(kPollInterval.count()), &event));
  return {.type = event.type, .result = NameOf(event.error)};
}

std::string RunJobInC(holdfast_client* client, holdfast_queue* queue) {
  holdfast_options options = HOLDFAST_OPTIONS_INIT;
  options.once_at_ms = MillisecondsSetting("AT");
  options.wait_ms = MillisecondsSetting("WAIT");
  options.ttl_ms = MillisecondsSetting("TTL");
  options.max_hold_ms = MillisecondsSetting("MAX_HOLD");
  const std::string job = Setting("JOB");
  const char* const name = job.c_str();
  holdfast_lock lock = 0;
  CheckOk(holdfast_start_acquire(client, &name, nullptr, 1, &options, queue, /*tag=*/1, &lock));
  CEvent acquired;
  while (acquired.type != HOLDFAST_EVENT_DONE) acquired = NextEvent(queue);
  if (acquired.result != "ok") return acquired.result;

  Say("started");
  std::optional<absl::Status> work;
  while (!work) work = PollWork(NextEvent(queue).type == HOLDFAST_EVENT_LOST);
  const std::string outcome = work->ok() ? "ok" : std::string(work->message());
  const std::string released = NameOf(holdfast_release(client, lock, outcome.c_str()));
  return released == "ok" ? outcome : released;
}

void UseC(const std::stop_token& shutdown) {
  holdfast_client* client = nullptr;
  holdfast_queue* queue = nullptr;
  CheckOk(holdfast_open(nullptr, &client));
  CheckOk(holdfast_queue_new(&queue));
  {
    const std::stop_callback on_shutdown(shutdown, [client] { holdfast_close(client); });
    Say("result " + RunJobInC(client, queue));
  }
  holdfast_queue_free(queue);
  holdfast_free(client);
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  const std::map<std::string, void (*)(const std::stop_token&)> ways = {
      {"RunOnce", holdfast::UseRunOnce},
      {"CoRunOnce", holdfast::UseCoRunOnce},
      {"Scheduler", holdfast::UseScheduler},
      {"CoScheduler", holdfast::UseCoScheduler},
      {"C", holdfast::UseC},
  };
  if (argc != 2 || !ways.contains(argv[1])) return EXIT_FAILURE;
  ways.at(argv[1])(holdfast::WatchForShutdown());
  return EXIT_SUCCESS;
}
