// A service with coroutines that works only while it holds a lock on the servers in HOLDFAST_NODES.
// If the lock is lost, the service stops its work and waits for the lock again. On SIGINT or
// SIGTERM it releases the lock and exits.
#include <holdfast/client.h>
#include <holdfast/config.h>

#include <asio/co_spawn.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <exception>
#include <iostream>
#include <utility>
#include <variant>

#include "server_log.h"

using namespace std::chrono_literals;
using namespace asio::experimental::awaitable_operators;

// Ends only when it is cancelled.
asio::awaitable<void> Work(std::uint64_t fence) {
  asio::steady_timer timer(co_await asio::this_coro::executor);
  while (true) {
    std::cout << "working, with the fencing token " << fence << std::endl;
    timer.expires_after(1s);
    co_await timer.async_wait(asio::use_awaitable);
  }
}

// Returns only for an error that waiting cannot fix, such as a wrong password.
asio::awaitable<absl::Status> WorkUnderTheLock(holdfast::Client client) {
  const holdfast::AcquireOptions options = {
      .ttl = 3s, .wait = holdfast::kWaitForever, .auto_extend = true};
  while (true) {
    auto lock = co_await client.Acquire("importer", options, asio::use_awaitable);
    if (!lock.ok()) co_return lock.status();
    // Whichever ends first cancels the other. The destructor of `lock` releases the lock.
    const auto end = co_await (Work(lock->fence()) || lock->WaitLost(asio::use_awaitable));
    const absl::Status* why = std::get_if<1>(&end);
    if (why != nullptr && holdfast::IsLost(*why)) std::cout << "the lock was lost" << std::endl;
  }
}

asio::awaitable<absl::Status> Serve(holdfast::Client client) {
  asio::signal_set signals(client.get_executor(), SIGINT, SIGTERM);
  const auto end = co_await (WorkUnderTheLock(client) || signals.async_wait(asio::use_awaitable));
  client.Close();  // Lets io.run() return when the release is complete.
  co_return end.index() == 0 ? std::get<0>(end) : absl::OkStatus();
}

absl::Status Run() {
  const auto config = holdfast::ConfigFromEnvironment();
  if (!config.ok()) return config.status();
  asio::io_context io;
  const auto client = holdfast::Client::Create(io.get_executor(), WithServerLog(config->locks));
  if (!client.ok()) return client.status();

  absl::Status result;
  asio::co_spawn(io, Serve(*client), [&](const std::exception_ptr& error, absl::Status status) {
    if (error) std::rethrow_exception(error);
    result = std::move(status);
  });
  io.run();
  return result;
}

int main() {
  const absl::Status status = Run();
  if (!status.ok()) std::cerr << status.message() << "\n";
  return status.ok() ? 0 : 1;
}
