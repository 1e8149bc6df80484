// An HTTP service with Boost.Beast, on the servers in HOLDFAST_NODES. GET /count adds 1 to a shared
// counter under a lock. Any other path returns a page that only one process computes.
//
//   beast_service 127.0.0.1 8080
//
// Beside Boost.Asio, include only the headers in holdfast/sync. Their calls block, so this service
// has a thread pool.
#include <holdfast/sync.h>
#include <holdfast/sync/cache.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <chrono>
#include <iostream>
#include <string>
#include <utility>

#include "server_log.h"

namespace http = boost::beast::http;
using boost::asio::ip::tcp;
using namespace std::chrono_literals;

class Site {
 public:
  Site(holdfast::BlockingClient client, holdfast::BlockingCache cache)
      : client_(std::move(client)), cache_(std::move(cache)) {}

  absl::StatusOr<std::string> Page(const std::string& path) const {
    if (path == "/count") {
      return holdfast::Atomize(client_, {.channel = "count"}, [this] { return Count(); })();
    }
    return cache_.GetOrCompute(path, {.ttl = 1min, .share_errors = true},
                               [&] { return "the page " + path; });
  }

 private:
  absl::StatusOr<std::string> Count() const {
    const auto old = cache_.Get("count");
    if (!old.ok()) return old.status();
    std::string count = std::to_string(std::stoll(old->value_or("0")) + 1);
    const auto stored = cache_.Set("count", count);
    if (!stored.ok()) return stored.status();
    return count;
  }

  holdfast::BlockingClient client_;
  holdfast::BlockingCache cache_;
};

void Respond(const Site& site, tcp::socket& peer) {
  boost::beast::flat_buffer buffer;
  http::request<http::empty_body> request;
  boost::system::error_code error;
  http::read(peer, buffer, request, error);
  if (error) return;

  const auto page = site.Page(std::string(request.target()));
  http::response<http::string_body> response;
  response.result(page.ok() ? http::status::ok : http::status::service_unavailable);
  response.body() = page.ok() ? *page : std::string(page.status().message());
  response.prepare_payload();
  http::write(peer, response, error);
}

absl::Status Serve(const char* host, const char* port) {
  const auto config = holdfast::ConfigFromEnvironment();
  if (!config.ok()) return config.status();
  const auto client = holdfast::BlockingClient::Create(WithServerLog(config->locks));
  if (!client.ok()) return client.status();
  const auto cache = holdfast::BlockingCache::Create(
      *client, {.prefix = "site:", .compute_when_unavailable = true});
  if (!cache.ok()) return cache.status();

  const Site site(*client, *cache);
  boost::asio::thread_pool pool(8);
  tcp::acceptor acceptor(pool, *tcp::resolver(pool).resolve(host, port).begin());
  std::cout << "listening" << std::endl;
  while (true) {
    boost::asio::post(pool, [&site, peer = acceptor.accept()]() mutable { Respond(site, peer); });
  }
}

int main(int argc, char** argv) try {
  const absl::Status status = argc == 3
                                  ? Serve(argv[1], argv[2])
                                  : absl::InvalidArgumentError("usage: beast_service ADDRESS PORT");
  std::cerr << status.message() << "\n";
  return 1;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
