// Serves in-memory nodes through socket pairs, on a thread of its own.
#ifndef HOLDFAST_TESTING_MEMORY_NETWORK_H_
#define HOLDFAST_TESTING_MEMORY_NETWORK_H_

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "net/system.h"
#include "redis/core/reply.h"
#include "testing/model/lua_runner.h"
#include "testing/model/redis_model.h"

namespace holdfast::detail {

// A Redis server without I/O: the commands that locks and caches need, on the model of Redis.
class MemoryNode {
 public:
  // A connection.
  class Peer {
   public:
    virtual void Send(std::string_view bytes) = 0;

   protected:
    ~Peer() = default;
  };

  explicit MemoryNode(std::uint64_t id);
  MemoryNode(const MemoryNode&) = delete;
  MemoryNode& operator=(const MemoryNode&) = delete;

  // Executes a command, and sends the reply to `peer`. `now_us` is the Unix time.
  void Execute(Peer& peer, core::Words command, std::int64_t now_us);
  // Ends the subscriptions and the transaction of `peer`.
  void Forget(Peer& peer);

 private:
  void Commit(Peer& peer, std::int64_t now_us);
  void Answer(core::Words command, std::int64_t now_us);
  void AnswerText(core::ReplyType type, std::string_view text);
  void AnswerArray(std::initializer_list<std::string_view> texts);
  void Eval(std::string_view sha1, core::Words words, std::int64_t now_us);
  std::string_view Load(std::string_view text);
  std::int64_t Publish(std::string_view channel, std::string_view text);

  core::LuaRunner lua_;
  core::RedisModel redis_;
  std::map<std::string, std::string, std::less<>> scripts_;       // Texts by SHA-1.
  std::map<Peer*, std::set<std::string, std::less<>>> channels_;  // Of the subscribers.
  std::map<Peer*, std::vector<std::vector<std::string>>> transactions_;
  core::Reply reply_;
};

// All functions may be called from any thread. They wait for the network's thread, which never
// blocks.
class MemoryNetwork {
 public:
  explicit MemoryNetwork(int nodes);
  ~MemoryNetwork();
  MemoryNetwork(const MemoryNetwork&) = delete;
  MemoryNetwork& operator=(const MemoryNetwork&) = delete;

  // Returns the client's end of a new connection.
  absl::StatusOr<net::UniqueFd> Connect(int node);
  // An unreachable node closes its connections, and refuses new ones.
  void SetReachable(int node, bool reachable);

 private:
  class Session;
  struct Host {
    explicit Host(int id) : node(id) {}

    MemoryNode node;
    std::set<Session*> sessions;
    bool reachable = true;
  };

  template <class Function>
  auto OnThread(Function function);

  std::deque<Host> hosts_;  // Declared before io_, whose handlers own the sessions.
  asio::io_context io_;
  asio::executor_work_guard<asio::io_context::executor_type> work_{io_.get_executor()};
  std::thread thread_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_TESTING_MEMORY_NETWORK_H_
