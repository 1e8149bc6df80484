// A program of a user: takes a lock in a coroutine, on the servers of HOLDFAST_NODES.
#include <holdfast/client.h>
#include <holdfast/sync/config.h>

#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/use_awaitable.hpp>
#include <iostream>

asio::awaitable<void> Guard(holdfast::Client client) {
  auto lock = co_await client.Acquire("consumer", {}, asio::use_awaitable);
  if (!lock.ok()) co_return;
  std::cout << "held with the fence " << lock->fence() << "\n";
  std::cout << "released: " << co_await lock->Release(asio::use_awaitable) << "\n";
}

int main() {
  asio::io_context io;
  const auto config = holdfast::ConfigFromEnvironment();
  auto client = holdfast::Client::Create(io.get_executor(),
                                         config.ok() ? config->locks : holdfast::ClientOptions());
  if (!client.ok()) return 1;
  asio::co_spawn(io, Guard(*std::move(client)), [](const std::exception_ptr&) {});
  client = absl::CancelledError();
  io.run();
}
