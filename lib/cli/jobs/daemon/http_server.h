// A small HTTP server for probes and scrapes. It answers one GET or HEAD on each connection, and
// limits the size of a request, the time of a connection, and the number of connections.
#ifndef HOLDFAST_CLI_JOBS_DAEMON_HTTP_SERVER_H_
#define HOLDFAST_CLI_JOBS_DAEMON_HTTP_SERVER_H_

#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "asio/io_context.hpp"
#include "asio/ip/tcp.hpp"
#include "asio/steady_timer.hpp"
#include "cli/jobs/daemon/listen_address.h"

namespace holdfast::cli {

// Connections share a text, so that many slow readers of a large page take little memory.
using SharedText = std::shared_ptr<const std::string>;

inline SharedText ShareText(std::string text) {
  return std::make_shared<const std::string>(std::move(text));
}

struct HttpResponse {
  // Returns a response whose body repeats the status.
  static HttpResponse Plain(const std::string& status) {
    return {.status = status, .body = {ShareText(status + "\n")}};
  }

  std::string status = "200 OK";
  std::string content_type = "text/plain; charset=utf-8";
  std::vector<SharedText> body = {};
};

// Only one thread may run the io_context, and it must have stopped before the server is destroyed.
class HttpServer {
 public:
  using Respond = std::function<void(HttpResponse)>;
  // Gets the path without its query. Calls `respond` once, at once or later.
  using Handler = std::function<void(std::string_view path, Respond respond)>;

  HttpServer(asio::io_context& io, ListeningSocket listening, Handler handler);

 private:
  class Connection;
  using Connections = std::list<std::shared_ptr<Connection>>;  // The oldest is first.

  void AwaitConnection();
  void Accept();

  asio::ip::tcp::acceptor acceptor_;
  const asio::ip::tcp protocol_;
  const Handler handler_;
  const std::size_t most_connections_;
  asio::steady_timer retry_timer_;
  Connections idle_;  // Their request is incomplete, or they have been answered.
  Connections busy_;  // Their response is being prepared or written.
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_DAEMON_HTTP_SERVER_H_
