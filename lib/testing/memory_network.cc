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

#include "base/text.h"
#include "holdfast/script.h"
#include "net/clock.h"
#include "net/sha1.h"
#include "net/system.h"
#include "redis/core/resp.h"

namespace holdfast::detail {
namespace {

using core::ReplyType;

// Durable, so that clients have nothing to warn of.
constexpr char kServerInfo[] =
    "# Server\r\nredis_version:7.0.0\r\nuptime_in_seconds:0\r\nrole:master\r\n"
    "maxmemory_policy:noeviction\r\naof_enabled:1\r\nrun_id:";

}  // namespace

MemoryNode::MemoryNode(std::uint64_t id) : redis_(id) {
  redis_.TolerateUnknown();
  lua_.AddSha1Hex(&net::Sha1Hex);
  redis_.SetPublisher(
      [this](std::string_view channel, std::string_view text) { return Publish(channel, text); });
}

void MemoryNode::Execute(Peer& peer, core::Words command, std::int64_t now_us) {
  reply_.Clear();
  if (transactions_.contains(&peer)) {
    if (command[0] == "EXEC") return Commit(peer, now_us);
    transactions_[&peer].emplace_back(command.begin(), command.end());
    AnswerText(ReplyType::kStatus, "QUEUED");
  } else if (command[0] == "MULTI") {
    transactions_.try_emplace(&peer);
    AnswerText(ReplyType::kStatus, "OK");
  } else if (command[0] == "SUBSCRIBE" && command.size() == 2) {
    channels_[&peer].emplace(command[1]);
    AnswerArray({"subscribe", command[1]});
    reply_.AddInteger(0, std::ssize(channels_[&peer]));
  } else if (command[0] == "PING" && channels_.contains(&peer)) {
    AnswerArray({"pong", ""});
  } else {
    Answer(command, now_us);
  }
  std::string bytes;
  core::AppendReply(bytes, reply_.root());
  peer.Send(bytes);
}

void MemoryNode::Commit(Peer& peer, std::int64_t now_us) {
  const auto transaction = transactions_.extract(&peer);
  std::string count;
  core::AppendCount(count, transaction.mapped().size());
  peer.Send(count);
  for (const std::vector<std::string>& words : transaction.mapped()) {
    Execute(peer, std::vector<std::string_view>(words.begin(), words.end()), now_us);
  }
}

void MemoryNode::Forget(Peer& peer) {
  channels_.erase(&peer);
  transactions_.erase(&peer);
}

void MemoryNode::Answer(core::Words command, std::int64_t now_us) {
  const std::string_view name = command[0];
  const std::string_view first = command.size() > 1 ? command[1] : "";
  if ((name == "EVALSHA" || name == "EVAL") && command.size() > 2) {
    Eval(name == "EVAL" ? Load(first) : first, command.subspan(2), now_us);
  } else if (name == "SCRIPT" && first == "LOAD" && command.size() == 3) {
    AnswerText(ReplyType::kString, Load(command[2]));
  } else if (name == "INFO" && first.empty()) {
    AnswerText(ReplyType::kString, kServerInfo + redis_.run_id() + "\r\n");
  } else if (name == "CONFIG") {
    AnswerArray({"appendfsync", "always", "no-appendfsync-on-rewrite", "no"});
  } else if (name == "PING" || name == "CLIENT") {
    AnswerText(ReplyType::kStatus, name == "PING" ? "PONG" : "OK");
  } else {
    redis_.Execute(command, now_us, reply_);
  }
}

void MemoryNode::AnswerText(ReplyType type, std::string_view text) {
  reply_.AddText(core::Reply::kNone, type, text);
}

void MemoryNode::AnswerArray(std::initializer_list<std::string_view> texts) {
  const std::size_t array = reply_.AddArray(core::Reply::kNone);
  for (const std::string_view text : texts) reply_.AddText(array, ReplyType::kString, text);
}

// `words` are the number of keys, the keys, and the arguments.
void MemoryNode::Eval(std::string_view sha1, core::Words words, std::int64_t now_us) {
  const auto script = scripts_.find(sha1);
  if (script == scripts_.end()) {
    return AnswerText(ReplyType::kError, "NOSCRIPT No matching script.");
  }
  const std::size_t keys = core::ParseNumber<std::size_t>(words[0]).value_or(0);
  if (keys >= words.size()) return AnswerText(ReplyType::kError, "ERR more keys than arguments");
  const std::string_view text = script->second;
  lua_.Run({.name = "", .sha1 = script->first, .pieces = &text}, words.subspan(1, keys),
           words.subspan(1 + keys), redis_, now_us, reply_);
}

std::string_view MemoryNode::Load(std::string_view text) {
  return scripts_.try_emplace(Script(std::string(text)).sha1(), text).first->first;
}

std::int64_t MemoryNode::Publish(std::string_view channel, std::string_view text) {
  std::string message;
  if (!text.empty()) core::AppendCommand(message, {{"message", channel, text}});
  std::int64_t subscribers = 0;
  for (const auto& [peer, channels] : channels_) {
    if (!channels.contains(channel)) continue;
    ++subscribers;
    peer->Send(message);
  }
  return subscribers;
}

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
    core::ReplyReader::Result result = commands_.Next();
    while (result == core::ReplyReader::Result::kReply) {
      std::vector<std::string_view> words;
      for (const core::ReplyView word : commands_.reply().root()) words.push_back(word.text());
      host_.node.Execute(*this, words, net::SystemWallClock().UnixMicros());
      result = commands_.Next();
    }
    if (result == core::ReplyReader::Result::kError) {
      Close();
    } else {
      Read();
    }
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
