// A program that uses hiredis and Asio itself, beside a lock and a cache on the first server of
// HOLDFAST_NODES. Without USES_ASIO, it leaves Asio alone.
#include <hiredis/hiredis.h>
#include <holdfast/sync.h>
#include <holdfast/sync/cache.h>

#include <iostream>
#include <string>

#if defined(USES_ASIO)
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

static void UseAsio() {
  asio::io_context io;
  asio::steady_timer timer(io, std::chrono::milliseconds(1));
  timer.async_wait([](const asio::error_code&) {});
  io.run();
}
#else
static void UseAsio() {}
#endif

static bool UseHiredis() {
  redisReader* const reader = redisReaderCreate();
  redisReaderFeed(reader, "+OK\r\n", 5);
  void* reply = nullptr;
  redisReaderGetReply(reader, &reply);
  const bool is_read = std::string(static_cast<redisReply*>(reply)->str) == "OK";
  freeReplyObject(reply);
  redisReaderFree(reader);
  return is_read;
}

int main() {
  const holdfast::ClientOptions options = holdfast::ConfigFromEnvironment()->locks;
  const auto client = holdfast::BlockingClient::Create(options);
  if (!client.ok()) {
    std::cout << client.status().message() << "\n";
    return 1;
  }
  UseAsio();
  if (!UseHiredis()) return 1;

  const auto redis = holdfast::BlockingRedis::Create({.url = options.nodes[0]}).value();
  const auto cache = holdfast::BlockingCache::Create(redis).value();
  const std::string page(1 << 20, 'x');  // It arrives in several reads, and so hiredis parses it.
  if (!cache.Set("page", page).ok() || cache.Get("page").value() != page) return 1;

  auto lock = client->Acquire("consumer", {.wait = std::chrono::minutes(1)}).value();
  std::cout << "held with the fence " << lock.fence() << "\n";
  std::cout << "released: " << lock.Release() << "\n";
}
