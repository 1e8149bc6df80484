// The loads with hiredis, which are the baseline. Each thread has its own connection to each
// server, and asynchronous callers share one. Nothing is retried, and no redirection is followed.
#include <hiredis/async.h>
#include <hiredis/hiredis.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "data/load.h"
#include "load/die.h"

namespace holdfast::bench {
namespace {

constexpr const char* kHost = "127.0.0.1";
constexpr std::string_view kCompareAndDelete =
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";
const std::string kTtlText = std::to_string(kTtl.count());

// A command in the form that hiredis takes. It refers to the words, and does not copy them.
struct Argv {
  static constexpr std::size_t kMostWords = 6;

  Argv(std::initializer_list<std::string_view> all) {
    for (const std::string_view word : all) {
      words.at(count) = word.data();
      sizes.at(count) = word.size();
      ++count;
    }
  }

  int count = 0;
  std::array<const char*, kMostWords> words{};
  std::array<std::size_t, kMostWords> sizes{};
};

template <auto Free>
struct FreeWith {
  void operator()(auto* object) const { Free(object); }
};
using OwnedReply = std::unique_ptr<redisReply, FreeWith<freeReplyObject>>;

std::string_view TextOf(const redisReply& reply) { return {reply.str, reply.len}; }

void ExpectNoError(const redisReply& reply) {
  if (reply.type == REDIS_REPLY_ERROR) Die(TextOf(reply));
}

class Connection {
 public:
  explicit Connection(int port) : context_(redisConnect(kHost, port)) {
    if (context_->err != 0) Die(context_->errstr);
    Execute({"PING"});  // Many connections at once would overflow the proxy's backlog.
  }

  // The next Read sends all appended commands.
  void Append(Argv command) {
    redisAppendCommandArgv(context_.get(), command.count, command.words.data(),
                           command.sizes.data());
  }

  OwnedReply Read() {
    void* received = nullptr;
    if (redisGetReply(context_.get(), &received) != REDIS_OK) Die(context_->errstr);
    OwnedReply reply(static_cast<redisReply*>(received));
    ExpectNoError(*reply);
    return reply;
  }

  OwnedReply Execute(const Argv& command) {
    Append(command);
    return Read();
  }

 private:
  std::unique_ptr<redisContext, FreeWith<redisFree>> context_;
};

// Tells which server has a key. Keys must not contain hash tags.
class SlotMap {
 public:
  explicit SlotMap(const Workload& workload) {
    if (!workload.is_cluster) {
      ports_ = {workload.port};
      return;
    }
    const OwnedReply ranges = Connection(workload.port).Execute({"CLUSTER", "SLOTS"});
    for (const redisReply* range : std::span(ranges->element, ranges->elements)) AddRange(*range);
  }

  const std::vector<int>& ports() const { return ports_; }

  // Returns an index of ports().
  std::size_t ServerOf(std::string_view key) const {
    return ports_.size() == 1 ? 0 : server_of_slot_[Crc16(key) % kSlotCount];
  }

 private:
  static constexpr std::size_t kSlotCount = 16'384;

  static std::uint16_t Crc16(std::string_view key) {
    constexpr std::uint16_t kPolynomial = 0x1021;
    std::uint16_t crc = 0;
    for (const unsigned char byte : key) {
      crc ^= byte << 8;
      for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? kPolynomial : 0);
    }
    return crc;
  }

  // In the benchmark's cluster, each master has one range.
  void AddRange(const redisReply& range) {
    const auto first_slot = range.element[0]->integer;
    const auto last_slot = range.element[1]->integer;
    const redisReply& master = *range.element[2];
    for (auto slot = first_slot; slot <= last_slot; ++slot) server_of_slot_[slot] = ports_.size();
    ports_.push_back(static_cast<int>(master.element[1]->integer));
  }

  std::vector<int> ports_;
  std::array<std::uint8_t, kSlotCount> server_of_slot_{};
};

// One thread's connections and calls. Those with several keys need a single server.
class BlockingCaller {
 public:
  using Call = void (BlockingCaller::*)(std::size_t key);

  BlockingCaller(const Workload& workload, const SlotMap& slots, int number)
      : workload_(workload), slots_(slots), own_key_("own:" + std::to_string(number)) {
    for (const int port : slots.ports()) connections_.emplace_back(port);
    release_sha_ = TextOf(*To(own_key_).Execute({"SCRIPT", "LOAD", kCompareAndDelete}));
  }

  static Call CallOf(const std::string& name) {
    if (name == "Get" || name == "GetOrCompute") return &BlockingCaller::Get;
    if (name == "Set") return &BlockingCaller::Set;
    if (name == "SetMany") return &BlockingCaller::SetMany;
    if (name == "GetField") return &BlockingCaller::GetField;
    if (name == "GetAll") return &BlockingCaller::GetAll;
    if (name == "SetFields") return &BlockingCaller::SetFields;
    if (name == "Pipeline") return &BlockingCaller::PipelineOfGets;
    if (name == "WatchKeys") return &BlockingCaller::WatchedTransaction;
    if (name == "Acquire") return &BlockingCaller::AcquireAndRelease;
    Die("unknown blocking call '" + name + "'");
  }

 private:
  Connection& To(std::string_view key) { return connections_[slots_.ServerOf(key)]; }

  void ExpectValue(const OwnedReply& reply) const { Expect(reply->len == workload_.value.size()); }

  void Get(std::size_t index) {
    const std::string& key = workload_.read_keys[index];
    ExpectValue(To(key).Execute({"GET", key}));
  }

  void Set(std::size_t index) {
    const std::string& key = workload_.written_keys[index];
    To(key).Execute({"SET", key, workload_.value, "PX", kTtlText});
  }

  void SetMany(std::size_t) {
    Connection& connection = connections_.front();
    for (const std::string& key : workload_.written_keys) {
      connection.Append({"SET", key, workload_.value, "PX", kTtlText});
    }
    for (std::size_t i = 0; i < kKeyCount; ++i) connection.Read();
  }

  void GetField(std::size_t) { ExpectValue(To(kReadHash).Execute({"HGET", kReadHash, kField})); }

  void GetAll(std::size_t) {
    Expect(To(kReadHash).Execute({"HGETALL", kReadHash})->elements == 2 * kFieldCount);
  }

  void SetFields(std::size_t) {
    To(kWrittenHash).Execute({"HSET", kWrittenHash, kField, workload_.value});
  }

  void PipelineOfGets(std::size_t) {
    Connection& connection = connections_.front();
    for (const std::string& key : workload_.read_keys) connection.Append({"GET", key});
    // Like Holdfast's caller, this one gets all values at once.
    std::array<OwnedReply, kKeyCount> replies;
    for (OwnedReply& reply : replies) reply = connection.Read();
    for (const OwnedReply& reply : replies) ExpectValue(reply);
  }

  void WatchedTransaction(std::size_t) {
    Connection& connection = To(own_key_);
    connection.Execute({"WATCH", own_key_});
    connection.Execute({"GET", own_key_});
    connection.Append({"MULTI"});
    connection.Append({"SET", own_key_, workload_.value});
    connection.Append({"EXEC"});
    connection.Read();
    connection.Read();
    Expect(connection.Read()->type == REDIS_REPLY_ARRAY);
  }

  void AcquireAndRelease(std::size_t) {
    const std::string key = "lock:" + own_key_;
    const std::string token = std::to_string(++acquisitions_);
    Connection& connection = To(key);
    const OwnedReply acquired = connection.Execute({"SET", key, token, "NX", "PX", kTtlText});
    Expect(acquired->type == REDIS_REPLY_STATUS);
    Expect(connection.Execute({"EVALSHA", release_sha_, "1", key, token})->integer == 1);
  }

  const Workload& workload_;
  const SlotMap& slots_;
  const std::string own_key_;
  std::vector<Connection> connections_;
  std::string release_sha_;
  std::uint64_t acquisitions_ = 0;
};

class BlockingCallers {
 public:
  explicit BlockingCallers(const Workload& workload)
      : slots_(workload), call_(BlockingCaller::CallOf(workload.call)) {
    for (int i = 0; i < workload.callers; ++i) callers_.emplace_back(workload, slots_, i);
  }

  void Call(int caller, std::size_t key) { (callers_[caller].*call_)(key); }

 private:
  const SlotMap slots_;
  const BlockingCaller::Call call_;
  std::deque<BlockingCaller> callers_;
};

// A connection of the asynchronous API, for an event loop that uses poll().
class AsyncConnection {
 public:
  explicit AsyncConnection(int port) : context_(redisAsyncConnect(kHost, port)) {
    if (context_->err != 0) Die(context_->errstr);
    context_->ev.data = &has_output_;
    context_->ev.addWrite = [](void* has_output) { *static_cast<bool*>(has_output) = true; };
    context_->ev.delWrite = [](void* has_output) { *static_cast<bool*>(has_output) = false; };
  }
  AsyncConnection(const AsyncConnection&) = delete;
  AsyncConnection& operator=(const AsyncConnection&) = delete;

  void Start(Argv command, redisCallbackFn* callback, void* data) {
    redisAsyncCommandArgv(context_.get(), callback, data, command.count, command.words.data(),
                          command.sizes.data());
  }

  // Sends as much as the socket takes, and returns what to wait for.
  pollfd Flush() {
    if (has_output_) redisAsyncHandleWrite(context_.get());
    const short events = has_output_ ? POLLIN | POLLOUT : POLLIN;
    return {.fd = context_->c.fd, .events = events, .revents = 0};
  }

  void Read() { redisAsyncHandleRead(context_.get()); }

 private:
  bool has_output_ = false;
  std::unique_ptr<redisAsyncContext, FreeWith<redisAsyncFree>> context_;
};

// Each caller starts its next call in the callback of the previous one.
class AsyncCallers {
 public:
  explicit AsyncCallers(const Workload& workload)
      : workload_(workload), slots_(workload), is_reading_(workload.call == "Get") {
    if (!is_reading_ && workload.call != "Set" && workload.call != "Execute") {
      Die("unknown asynchronous call '" + workload.call + "'");
    }
    for (const int port : slots_.ports()) connections_.emplace_back(port);
  }

  void Run(Turn& turn) {
    turn_ = &turn;
    active_callers_ = workload_.callers;
    for (int i = 0; i < workload_.callers; ++i) StartNext();
    std::vector<pollfd> polled(connections_.size());
    while (active_callers_ > 0) {
      std::ranges::transform(connections_, polled.begin(), &AsyncConnection::Flush);
      Must(poll(polled.data(), polled.size(), -1), "poll");
      for (std::size_t i = 0; i < polled.size(); ++i) {
        if ((polled[i].revents & ~POLLOUT) != 0) connections_[i].Read();
      }
    }
  }

 private:
  AsyncConnection& To(std::string_view key) { return connections_[slots_.ServerOf(key)]; }

  void StartNext() {
    const auto index = turn_->NextKey();
    if (!index) {
      --active_callers_;
    } else if (is_reading_) {
      const std::string& key = workload_.read_keys[*index];
      To(key).Start({"GET", key}, OnReply, this);
    } else {
      const std::string& key = workload_.written_keys[*index];
      To(key).Start({"SET", key, workload_.value, "PX", kTtlText}, OnReply, this);
    }
  }

  static void OnReply(redisAsyncContext* context, void* received, void* data) {
    if (received == nullptr) Die(context->errstr);
    const auto& reply = *static_cast<const redisReply*>(received);
    auto& self = *static_cast<AsyncCallers*>(data);
    ExpectNoError(reply);
    Expect(!self.is_reading_ || reply.len == self.workload_.value.size());
    self.StartNext();
  }

  const Workload& workload_;
  const SlotMap slots_;
  const bool is_reading_;
  std::deque<AsyncConnection> connections_;
  Turn* turn_ = nullptr;
  int active_callers_ = 0;
};

}  // namespace

Load MakeLoad(const Workload& workload) {
  if (workload.is_async) {
    return [callers = std::make_shared<AsyncCallers>(workload)](Turn& turn) { callers->Run(turn); };
  }
  const auto callers = std::make_shared<BlockingCallers>(workload);
  return OnThreads(workload.callers,
                   [callers](int caller, std::size_t key) { callers->Call(caller, key); });
}

}  // namespace holdfast::bench
