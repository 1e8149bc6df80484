// The loads with Holdfast. All callers share one client.
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "asio/io_context.hpp"
#include "data/load.h"
#include "holdfast/cache.h"
#include "holdfast/redis.h"
#include "holdfast/sync/cache.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/redis.h"
#include "load/die.h"

namespace holdfast::bench {
namespace {

// Neither a busy host nor Valgrind may fail a call.
constexpr std::chrono::seconds kPatience{15};

template <class T>
T ValueOf(absl::StatusOr<T>&& result) {
  MustBeOk(result.status());
  return *std::move(result);
}

void ExpectValue(const Workload& workload, const absl::StatusOr<std::optional<std::string>>& read) {
  MustBeOk(read.status());
  Expect(read->has_value() && (*read)->size() == workload.value.size());
}

std::string UrlOf(const Workload& workload) {
  return "redis://127.0.0.1:" + std::to_string(workload.port);
}

// A template, because the options of an earlier commit may lack this member.
template <class Options>
void SetBusyPoll(Options& options, bool busy_poll) {
  if constexpr (requires { options.busy_poll; }) options.busy_poll = busy_poll;
}

RedisOptions RedisOptionsFor(const Workload& workload) {
  RedisOptions options;
  if (workload.is_cluster) {
    options.cluster = {UrlOf(workload)};
  } else {
    options.url = UrlOf(workload);
  }
  options.command_timeout = kPatience;
  SetBusyPoll(options, workload.busy_poll);
  return options;
}

BlockingClient MakeLockClient(const Workload& workload) {
  ClientOptions options;
  if (workload.is_cluster) {
    options.clusters = {{UrlOf(workload)}};
  } else {
    options.nodes = {UrlOf(workload)};
  }
  options.new_installation = true;
  options.busy_poll = workload.busy_poll;
  options.command_timeout = kPatience;
  return ValueOf(BlockingClient::Create(options));
}

BlockingCall AcquireAndRelease(const Workload& workload) {
  return [&workload, client = MakeLockClient(workload)](int caller, std::size_t) {
    auto lock = client.Acquire(workload.written_keys.at(caller), {.wait = kPatience});
    MustBeOk(lock.status());
    MustBeOk(lock->Release());
  };
}

BlockingCall GetOrComputeHit(const Workload& workload) {
  const BlockingCache cache = ValueOf(BlockingCache::Create(MakeLockClient(workload)));
  return [&workload, cache](int, std::size_t key) {
    const auto compute = []() -> absl::StatusOr<std::string> { Die("a stored key is missing"); };
    const std::string value =
        ValueOf(cache.GetOrCompute(workload.read_keys[key], {.ttl = kTtl}, compute));
    Expect(value.size() == workload.value.size());
  };
}

BlockingCall PipelineOfGets(const Workload& workload, const BlockingRedis& redis) {
  return [&workload, redis](int, std::size_t) {
    Batch batch;
    for (const std::string& key : workload.read_keys) batch.Add({"GET", key});
    for (const absl::StatusOr<Reply>& reply : redis.Pipeline(std::move(batch))) {
      MustBeOk(reply.status());
      Expect(reply->text().size() == workload.value.size());
    }
  };
}

BlockingCall WatchedTransaction(const Workload& workload, const BlockingRedis& redis) {
  return [&workload, redis](int caller, std::size_t) {
    const std::string& key = workload.written_keys.at(caller);
    const BlockingWatch watch = ValueOf(redis.WatchKeys(key));
    MustBeOk(watch.Execute({"GET", key}).status());
    Expect(ValueOf(watch.Transaction(Batch().Add({"SET", key, workload.value}))).has_value());
  };
}

BlockingCall CacheCall(const Workload& workload, const BlockingCache& cache) {
  if (workload.call == "Get") {
    return [&workload, cache](int, std::size_t key) {
      ExpectValue(workload, cache.Get(workload.read_keys[key]));
    };
  }
  if (workload.call == "Set") {
    return [&workload, cache](int, std::size_t key) {
      Expect(ValueOf(cache.Set(workload.written_keys[key], workload.value, {.ttl = kTtl})));
    };
  }
  if (workload.call == "SetMany") {
    Entries entries;
    for (const std::string& key : workload.written_keys) entries.Add(key, workload.value);
    return [cache, entries](int, std::size_t) { MustBeOk(cache.SetMany(entries, {.ttl = kTtl})); };
  }
  if (workload.call == "GetField") {
    return [&workload, cache](int, std::size_t) {
      ExpectValue(workload, cache.GetField(kReadHash, kField));
    };
  }
  if (workload.call == "GetAll") {
    return [cache](int, std::size_t) {
      Expect(ValueOf(cache.GetAll(kReadHash)).size() == kFieldCount);
    };
  }
  if (workload.call == "SetFields") {
    return [&workload, cache](int, std::size_t) {
      MustBeOk(cache.SetFields(kWrittenHash, {{kField, workload.value}}).status());
    };
  }
  Die("unknown blocking call '" + workload.call + "'");
}

BlockingCall MakeBlockingCall(const Workload& workload) {
  if (workload.call == "Acquire") return AcquireAndRelease(workload);
  if (workload.call == "GetOrCompute") return GetOrComputeHit(workload);
  const BlockingRedis redis = ValueOf(BlockingRedis::Create(RedisOptionsFor(workload)));
  if (workload.call == "Pipeline") return PipelineOfGets(workload, redis);
  if (workload.call == "WatchKeys") return WatchedTransaction(workload, redis);
  return CacheCall(workload, ValueOf(BlockingCache::Create(redis)));
}

// Each caller starts its next call in the callback of the previous one.
class AsyncCallers {
 public:
  explicit AsyncCallers(const Workload& workload)
      : workload_(workload),
        start_(StartOf(workload.call)),
        redis_(ValueOf(Redis::Create(io_.get_executor(), RedisOptionsFor(workload)))),
        cache_(ValueOf(Cache::Create(redis_))) {}

  void Run(Turn& turn) {
    turn_ = &turn;
    active_callers_ = workload_.callers;
    io_.restart();
    for (int i = 0; i < workload_.callers; ++i) StartNext();
    io_.run();
  }

 private:
  using Start = void (AsyncCallers::*)(std::size_t key);

  static Start StartOf(const std::string& call) {
    if (call == "Get") return &AsyncCallers::Get;
    if (call == "Set") return &AsyncCallers::Set;
    if (call == "Execute") return &AsyncCallers::Execute;
    Die("unknown asynchronous call '" + call + "'");
  }

  void StartNext() {
    if (const auto key = turn_->NextKey()) {
      (this->*start_)(*key);
    } else if (--active_callers_ == 0) {
      io_.stop();
    }
  }

  void Get(std::size_t key) {
    cache_.Get(workload_.read_keys[key],
               [this](const absl::StatusOr<std::optional<std::string>>& read) {
                 ExpectValue(workload_, read);
                 StartNext();
               });
  }

  void Set(std::size_t key) {
    cache_.Set(workload_.written_keys[key], workload_.value, {.ttl = kTtl},
               [this](const absl::StatusOr<bool>& stored) {
                 MustBeOk(stored.status());
                 StartNext();
               });
  }

  void Execute(std::size_t key) {
    redis_.Execute({"SET", workload_.written_keys[key], workload_.value, "PX", kTtl.count()},
                   [this](const absl::StatusOr<Reply>& reply) {
                     MustBeOk(reply.status());
                     StartNext();
                   });
  }

  const Workload& workload_;
  const Start start_;
  asio::io_context io_{1};
  const Redis redis_;
  const Cache cache_;
  Turn* turn_ = nullptr;
  int active_callers_ = 0;
};

}  // namespace

Load MakeLoad(const Workload& workload) {
  if (!workload.is_async) return OnThreads(workload.callers, MakeBlockingCall(workload));
  return [callers = std::make_shared<AsyncCallers>(workload)](Turn& turn) { callers->Run(turn); };
}

}  // namespace holdfast::bench
