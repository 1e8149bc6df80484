// An HTTP service with Boost.Beast, on the servers in HOLDFAST_NODES. It needs Boost 1.77 or later.
//
//   beast_service 127.0.0.1 8080
//
//   GET /ship/42   ships order 42, under the lock "order:42".
//   GET /count     adds 1 to a shared counter, under the lock "count".
//   Any other path returns a page that only one process computes.
//
// A request that waits for a lock occupies no thread, so a busy lock delays only the requests that
// need it. The calls of the cache block, so they run on a thread pool.
#include <holdfast/log_observer.h>
#include <holdfast/sync.h>
#include <holdfast/sync/boost_asio.h>
#include <holdfast/sync/cache.h>

#include <array>
#include <boost/asio.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

namespace io = boost::asio;
namespace http = boost::beast::http;
using io::ip::tcp;
using namespace io::experimental::awaitable_operators;
using namespace std::chrono_literals;

using Page = absl::StatusOr<std::string>;

std::string LockName(const std::string& order) { return "order:" + order; }

io::awaitable<Page> ShipOrder(std::string order) {
  // Once the lock is held, the order is shipped even if the browser hangs up.
  co_await io::this_coro::reset_cancellation_state(io::disable_cancellation());
  io::steady_timer query(co_await io::this_coro::executor, 20ms);  // Stands for your database.
  co_await query.async_wait(io::use_awaitable);
  co_return "shipped " + order;
}

class Site {
 public:
  Site(holdfast::BoostClient locks, holdfast::BlockingCache cache)
      : locks_(std::move(locks)), cache_(std::move(cache)) {}

  io::awaitable<Page> Get(const std::string& path) {
    const std::string ship_prefix = "/ship/";
    if (path.starts_with(ship_prefix)) {
      const auto ship = holdfast::CoAtomize(locks_, LockName, {.wait = 60s}, ShipOrder);
      return ship(path.substr(ship_prefix.size()));
    }
    if (path == "/count") {
      const auto count = holdfast::CoAtomize(locks_, {.channel = "count", .wait = 60s},
                                             [this] { return OnPool(Count()); });
      return count();
    }
    return OnPool(CachedPage(path));
  }

 private:
  // A blocking call cannot be cancelled, so `work` gets an empty cancellation slot.
  io::awaitable<Page> OnPool(io::awaitable<Page> work) {
    return io::co_spawn(pool_, std::move(work),
                        io::bind_cancellation_slot(io::cancellation_slot(), io::use_awaitable));
  }

  io::awaitable<Page> Count() const {
    const auto old = cache_.Get("count");
    if (!old.ok()) co_return old.status();
    std::string count = std::to_string(std::strtoll(old->value_or("0").c_str(), nullptr, 10) + 1);
    const auto stored = cache_.Set("count", count);
    if (!stored.ok()) co_return stored.status();
    co_return count;
  }

  io::awaitable<Page> CachedPage(std::string path) const {
    const auto compute = [&] { return "the page " + path; };
    co_return cache_.GetOrCompute(path, {.ttl = 1min, .share_errors = true}, compute);
  }

  holdfast::BoostClient locks_;
  holdfast::BlockingCache cache_;
  io::thread_pool pool_{8};
};

io::awaitable<void> AwaitHangUp(tcp::socket& peer) {
  std::array<char, 256> ignored{};
  boost::system::error_code error;
  while (!error) {
    co_await peer.async_read_some(io::buffer(ignored),
                                  io::redirect_error(io::use_awaitable, error));
  }
}

io::awaitable<void> Respond(Site& site, tcp::socket peer) {
  boost::beast::flat_buffer buffer;
  http::request<http::empty_body> request;
  co_await http::async_read(peer, buffer, request, io::use_awaitable);
  const std::string path(request.target());

  // Whichever ends first cancels the other, so a closed connection gives up its place in the queue.
  const auto first = co_await (site.Get(path) || AwaitHangUp(peer));
  const Page* const page = std::get_if<Page>(&first);
  if (page == nullptr) co_return;

  http::response<http::string_body> response;
  response.result(page->ok() ? http::status::ok : http::status::service_unavailable);
  response.body() = page->ok() ? **page : std::string(page->status().message());
  response.prepare_payload();
  co_await http::async_write(peer, response, io::use_awaitable);
}

io::awaitable<void> Listen(Site& site, tcp::acceptor& acceptor) {
  while (true) {
    tcp::socket peer = co_await acceptor.async_accept(io::use_awaitable);
    io::co_spawn(acceptor.get_executor(), Respond(site, std::move(peer)), io::detached);
  }
}

absl::Status Serve(const char* host, const char* port) {
  auto config = holdfast::ConfigFromEnvironment();
  if (!config.ok()) return config.status();
  config->locks.observer = std::make_shared<holdfast::LogObserver>();
  const auto client = holdfast::BlockingClient::Create(config->locks);
  if (!client.ok()) return client.status();
  const auto cache = holdfast::BlockingCache::Create(
      *client, {.prefix = "site:", .compute_when_unavailable = true});
  if (!cache.ok()) return cache.status();

  io::io_context loop;
  Site site(holdfast::BoostClient(loop.get_executor(), *client), *cache);
  tcp::acceptor acceptor(loop, *tcp::resolver(loop).resolve(host, port).begin());
  io::co_spawn(loop, Listen(site, acceptor), [](const std::exception_ptr& error) {
    if (error != nullptr) std::rethrow_exception(error);
  });
  std::cout << "listening" << std::endl;
  loop.run();
  return absl::OkStatus();
}

int main(int argc, char** argv) try {
  const absl::Status status = argc == 3
                                  ? Serve(argv[1], argv[2])
                                  : absl::InvalidArgumentError("usage: beast_service ADDRESS PORT");
  if (!status.ok()) std::cerr << status.message() << "\n";
  return status.ok() ? 0 : 1;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
