#include "testing/memory_network.h"

#include <sys/socket.h>

#include <array>
#include <asio/local/stream_protocol.hpp>
#include <asio/post.hpp>
#include <asio/write.hpp>
#include <cerrno>
#include <future>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "net/clock.h"
#include "net/system.h"
#include "redis/core/resp.h"

namespace holdfast::detail {

// A node's end of a connection. It lasts as long as it reads or writes.
class MemoryNetwork::Session final : public std::enable_shared_from_this<Session>,
                                     public MemoryNode::Peer {
 public:
  Session(Host& host, asio::local::stream_protocol::socket socket)
      : host_(host), socket_(std::move(socket)) {
    host_.sessions.insert(this);
  }
  ~Session() {
    host_.node.Forget(*this);
    host_.sessions.erase(this);
  }

  void Read() {
    socket_.async_read_some(asio::buffer(input_),
                            [self = shared_from_this()](asio::error_code error, std::size_t size) {
                              if (!error && self->socket_.is_open()) self->OnRead(size);
                            });
  }

  void Close() {
    asio::error_code ignored;
    socket_.close(ignored);
  }

  void Send(std::string_view bytes) override {
    unsent_ += bytes;
    if (sending_.empty()) Write();
  }

 private:
  void OnRead(std::size_t size) {
    // A command has the form of a reply: an array of strings.
    commands_.Feed({input_.data(), size});
    core::ReplyReader::Result result;
    while ((result = commands_.Next()) == core::ReplyReader::Result::kReply) {
      std::vector<std::string_view> words;
      for (const core::ReplyView word : commands_.reply().root()) words.push_back(word.text());
      host_.node.Execute(*this, words, net::SystemWallClock().UnixMicros());
    }
    result == core::ReplyReader::Result::kError ? Close() : Read();
  }

  void Write() {
    sending_ = std::exchange(unsent_, {});
    if (sending_.empty()) return;
    asio::async_write(socket_, asio::buffer(sending_),
                      [self = shared_from_this()](asio::error_code error, std::size_t) {
                        if (!error) self->Write();
                      });
  }

  Host& host_;
  asio::local::stream_protocol::socket socket_;
  std::array<char, 16 * 1024> input_;
  core::ReplyReader commands_{{.bytes = 64 << 20, .elements = 1 << 20}};
  std::string sending_;
  std::string unsent_;
};

MemoryNetwork::MemoryNetwork(int nodes) {
  for (int id = 0; id < nodes; ++id) hosts_.emplace_back(id);
  thread_ = net::StartThread("holdfast-memory", [this] { io_.run(); });
}

MemoryNetwork::~MemoryNetwork() {
  io_.stop();
  thread_.join();
}

template <class Function>
auto MemoryNetwork::OnThread(Function function) {
  std::packaged_task<decltype(function())()> task(std::move(function));
  auto result = task.get_future();
  asio::post(io_, [task = std::move(task)]() mutable { task(); });
  return result.get();
}

absl::StatusOr<net::UniqueFd> MemoryNetwork::Connect(int node) {
  return OnThread([this, &host = hosts_[node]]() -> absl::StatusOr<net::UniqueFd> {
    if (!host.reachable) return absl::UnavailableError("the test has stopped this node");
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
      return absl::ResourceExhaustedError("cannot connect: " +
                                          std::generic_category().message(errno));
    }
    net::UniqueFd theirs(ends[0]);
    asio::local::stream_protocol::socket ours(io_, asio::local::stream_protocol(), ends[1]);
    std::make_shared<Session>(host, std::move(ours))->Read();
    return theirs;
  });
}

void MemoryNetwork::SetReachable(int node, bool reachable) {
  OnThread([&host = hosts_[node], reachable] {
    host.reachable = reachable;
    if (reachable) return;
    for (Session* const session : host.sessions) session->Close();
  });
}

}  // namespace holdfast::detail
