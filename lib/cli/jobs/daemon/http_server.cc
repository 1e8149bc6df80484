#include "cli/jobs/daemon/http_server.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "asio/read.hpp"
#include "asio/write.hpp"

namespace holdfast::cli {
namespace {

constexpr std::size_t kLongestRequestHead = 8192;
constexpr std::size_t kMostDiscardedBytes = 65'536;
constexpr int kSendBufferBytes = 131'072;  // Limits the kernel's memory for a slow reader.
constexpr std::chrono::seconds kLongestExchange{10};
constexpr std::chrono::milliseconds kAcceptRetryDelay{100};

// Connections get at most an eighth of the file descriptors. The rest is left for the jobs.
std::size_t MostHttpConnections() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  return std::clamp<rlim_t>(limit.rlim_cur / 8, 2, 256);
}

bool HasEmptyLine(const std::string& text) {
  return text.contains("\n\r\n") || text.contains("\n\n");
}

}  // namespace

// Reads a request, writes the response, and waits for the client to close.
class HttpServer::Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(HttpServer& server, asio::ip::tcp::socket socket)
      : server_(server), socket_(std::move(socket)), deadline_(socket_.get_executor()) {}

  void Start() {
    MoveTo(&server_.idle_);
    deadline_.expires_after(kLongestExchange);
    deadline_.async_wait([self = shared_from_this()](asio::error_code) { self->Close(); });
    const auto bytes_wanted = [this](asio::error_code error, std::size_t) {
      return error || HasEmptyLine(input_) ? 0 : kLongestRequestHead;
    };
    asio::async_read(socket_, asio::dynamic_buffer(input_, kLongestRequestHead), bytes_wanted,
                     Then(&Connection::HandleRequest));
  }

  // The caller must hold a reference, because the server drops its own.
  void Close() {
    asio::error_code ignored;
    // A reset keeps the kernel from holding on to the rest of an abandoned response.
    if (list_ == &server_.busy_) socket_.set_option(asio::socket_base::linger(true, 0), ignored);
    socket_.close(ignored);
    deadline_.cancel();
    MoveTo(nullptr);
  }

 private:
  // Returns a completion handler that continues with `step`, or closes after an error.
  std::function<void(asio::error_code, std::size_t)> Then(void (Connection::*step)()) {
    return [self = shared_from_this(), step](asio::error_code error, std::size_t) {
      if (error || !self->socket_.is_open()) return self->Close();
      std::invoke(step, *self);
    };
  }

  void MoveTo(Connections* list) {
    if (list_ != nullptr) list_->erase(position_);
    list_ = list;
    if (list_ != nullptr) position_ = list_->insert(list_->end(), shared_from_this());
  }

  void HandleRequest() {
    MoveTo(&server_.busy_);
    is_head_ = input_.starts_with("HEAD ");
    if (!HasEmptyLine(input_)) {
      return Write(HttpResponse::Plain("431 Request Header Fields Too Large"));
    }
    const std::string line = input_.substr(0, input_.find_first_of("\r\n"));
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    if (words.size() != 3 || !words.back().starts_with("HTTP/1.")) {
      return Write(HttpResponse::Plain("400 Bad Request"));
    }
    const std::string& method = words[0];
    const std::string& target = words[1];
    if (method != "GET" && !is_head_) return Write(HttpResponse::Plain("405 Method Not Allowed"));
    const std::string path = target.substr(0, target.find('?'));
    server_.handler_(path, [weak = weak_from_this()](HttpResponse response) {
      if (const auto self = weak.lock()) self->Write(std::move(response));
    });
  }

  void Write(HttpResponse response) {
    std::size_t length = 0;
    for (const SharedText& part : response.body) length += part->size();
    if (!is_head_) output_ = std::move(response.body);
    std::string head = absl::StrCat(
        "HTTP/1.1 ", response.status, "\r\nContent-Type: ", response.content_type,
        "\r\nContent-Length: ", length, "\r\nAllow: GET, HEAD\r\nConnection: close\r\n\r\n");
    output_.insert(output_.begin(), ShareText(std::move(head)));
    std::vector<asio::const_buffer> buffers;
    buffers.reserve(output_.size());
    for (const SharedText& part : output_) buffers.push_back(asio::buffer(*part));
    asio::async_write(socket_, buffers, Then(&Connection::DiscardInput));
  }

  // Closing a socket with unread input resets the connection, which can destroy the response.
  void DiscardInput() {
    MoveTo(&server_.idle_);
    output_.clear();
    asio::error_code ignored;
    socket_.shutdown(asio::socket_base::shutdown_send, ignored);
    asio::async_read(socket_, asio::dynamic_buffer(input_, kMostDiscardedBytes),
                     Then(&Connection::Close));
  }

  HttpServer& server_;
  asio::ip::tcp::socket socket_;
  asio::steady_timer deadline_;
  Connections* list_ = nullptr;  // The server's list that has this connection, at `position_`.
  Connections::iterator position_;
  std::string input_;
  std::vector<SharedText> output_;
  bool is_head_ = false;
};

HttpServer::HttpServer(asio::io_context& io, ListeningSocket listening, Handler handler)
    : acceptor_(io, listening.endpoint.protocol(), fcntl(listening.fd.get(), F_DUPFD_CLOEXEC, 0)),
      protocol_(listening.endpoint.protocol()),
      handler_(std::move(handler)),
      most_connections_(MostHttpConnections()),
      retry_timer_(io) {
  acceptor_.set_option(asio::socket_base::send_buffer_size(kSendBufferBytes));
  AwaitConnection();
}

void HttpServer::AwaitConnection() {
  acceptor_.async_wait(asio::socket_base::wait_read, [this](asio::error_code) { Accept(); });
}

void HttpServer::Accept() {
  // Asio's own accept does not set close-on-exec, so a job would inherit the connection.
  const int fd = accept4(acceptor_.native_handle(), nullptr, nullptr, SOCK_CLOEXEC);
  if (fd < 0 && errno != EAGAIN && errno != ECONNABORTED) {
    // Without a free descriptor, the connection stays pending, and would wake the loop at once.
    retry_timer_.expires_after(kAcceptRetryDelay);
    retry_timer_.async_wait([this](asio::error_code) { Accept(); });
    return;
  }
  AwaitConnection();
  if (fd < 0) return;
  if (idle_.size() + busy_.size() >= most_connections_) {
    // The longer list loses its oldest, so neither idle clients nor slow readers displace a probe.
    const auto oldest = idle_.size() >= busy_.size() ? idle_.front() : busy_.front();
    oldest->Close();
  }
  asio::ip::tcp::socket socket(acceptor_.get_executor());
  asio::error_code error;
  socket.assign(protocol_, fd, error);
  if (error) {
    close(fd);
    return;
  }
  std::make_shared<Connection>(*this, std::move(socket))->Start();
}

}  // namespace holdfast::cli
