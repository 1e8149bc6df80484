#include <algorithm>
#include <array>
#include <exception>
#include <functional>
#include <utility>
#include <variant>

#include "base/status.h"
#include "holdfast/cache.h"
#include "holdfast/detail/thread_hold.h"
#include "holdfast/detail/thrown.h"
#include "holdfast/sync/cache.h"
#include "net/callback_calls.h"
#include "net/io_thread.h"

namespace holdfast {
namespace {

using ComputeResult = absl::StatusOr<std::string>;

// GetOrCompute asks its caller to compute, or ends. The Status is the error of a call that could
// not be started.
using ComputeEvent = std::variant<absl::Status, Cache::Done, ComputeResult>;

// Hands the next event to the waiting caller. Used in the client's loop only.
struct WaitingCaller {
  absl::AnyInvocable<void(ComputeEvent)> tell;
};

// Runs an operation in the client's loop and waits for its result.
template <class Result>
Result Wait(detail::IoThread& thread, detail::CacheCall<Result> call) {
  return thread.Await<Result>([&call](auto handler) { call(std::move(handler)); });
}

// Fails in a callback of the lock client, which occupies the event loop that would have to answer.
// `locks_thread` is null unless the cache has a connection and a loop of its own.
absl::Status CheckLockAccess(const std::shared_ptr<detail::IoThread>& locks_thread) {
  return locks_thread ? locks_thread->CheckCaller() : absl::OkStatus();
}

// Cancels the calls of StartGetOrCompute, and waits for their callbacks if this thread may block.
// They are counted apart from the client's calls, because a cache may outlive its BlockingClient.
void EndCallbackCalls(const std::shared_ptr<detail::CallbackCalls>& calls,
                      const detail::IoThread& thread, const detail::IoThread* locks_thread) {
  if (thread.loop()->forked()) {
    // The destructor of its condition variable would hang if a thread of the parent was waiting.
    static_cast<void>(new std::shared_ptr<detail::CallbackCalls>(calls));
    return;
  }
  calls->Close();
  const bool blocks_locks = locks_thread != nullptr && !locks_thread->CheckCaller().ok();
  if (thread.CheckCaller().ok() && !blocks_locks) calls->AwaitAll();
}

ComputeResult ToResult(ComputeEvent event) {
  if (auto* value = std::get_if<ComputeResult>(&event)) return std::move(*value);
  return std::get<absl::Status>(event);
}

// Runs `compute`, during which this thread counts as the holder of `key` for `client`.
ComputeResult Computed(BlockingCache::Compute& compute, const void* client,
                       std::span<const std::string> key, std::exception_ptr& thrown) {
  try {
    const detail::ThreadHold hold(client, key);
    return compute();
  } catch (...) {
    thrown = std::current_exception();
    return detail::ThrownError(thrown);
  }
}

}  // namespace

BlockingCache::BlockingCache(std::shared_ptr<detail::IoThread> locks_thread,
                             std::shared_ptr<detail::IoThread> thread, Cache&& cache)
    : locks_thread_(std::move(locks_thread)),
      thread_(std::move(thread)),
      callback_calls_(std::make_shared<detail::CallbackCalls>(*thread_->loop())) {
  // Each copy of this object owns the threads, so they still exist in the last copy's destructor.
  const auto on_last_copy = [calls = callback_calls_, data_thread = thread_.get(),
                             lock_thread = locks_thread_.get()](const Cache* last) {
    EndCallbackCalls(calls, *data_thread, lock_thread);
    delete last;
  };
  cache_.reset(new Cache(std::move(cache)), on_last_copy);
}

absl::StatusOr<BlockingCache> BlockingCache::Create(const BlockingRedis& redis,
                                                    CacheOptions options) {
  ASSIGN_OR_RETURN(auto cache, Cache::Create(*redis.redis_, std::move(options)));
  return BlockingCache(nullptr, redis.thread_, std::move(cache));
}

absl::StatusOr<BlockingCache> BlockingCache::Create(const BlockingClient& locks,
                                                    CacheOptions options) {
  ASSIGN_OR_RETURN(auto cache, Cache::Create(*locks.client_, std::move(options)));
  return BlockingCache(nullptr, locks.thread_, std::move(cache));
}

absl::StatusOr<BlockingCache> BlockingCache::Create(const BlockingClient& locks,
                                                    const BlockingRedis& redis,
                                                    CacheOptions options) {
  ASSIGN_OR_RETURN(auto cache, Cache::Create(*locks.client_, *redis.redis_, std::move(options)));
  locks.thread_->Stay();  // The other client's loop uses the lock client.
  return BlockingCache(locks.thread_, redis.thread_, std::move(cache));
}

absl::StatusOr<std::optional<std::string>> BlockingCache::Get(std::string_view key) const {
  return Wait(*thread_, cache_->MakeGet(key));
}

absl::StatusOr<std::vector<std::optional<std::string>>> BlockingCache::GetMany(
    const Keys& keys) const {
  return Wait(*thread_, cache_->MakeGetMany(keys));
}

absl::StatusOr<bool> BlockingCache::Set(std::string_view key, std::string_view value,
                                        SetOptions options) const {
  return Wait(*thread_, cache_->MakeSet(key, value, options));
}

absl::Status BlockingCache::SetMany(const Entries& entries, SetManyOptions options) const {
  return Wait(*thread_, cache_->MakeSetMany(entries, options));
}

absl::StatusOr<bool> BlockingCache::Remove(std::string_view key) const {
  return Wait(*thread_, cache_->MakeRemove(key));
}

absl::StatusOr<std::int64_t> BlockingCache::RemoveMany(const Keys& keys) const {
  return Wait(*thread_, cache_->MakeRemoveMany(keys));
}

absl::StatusOr<bool> BlockingCache::Exists(std::string_view key) const {
  return Wait(*thread_, cache_->MakeExists(key));
}

absl::StatusOr<std::vector<bool>> BlockingCache::ExistsMany(const Keys& keys) const {
  return Wait(*thread_, cache_->MakeExistsMany(keys));
}

absl::StatusOr<std::optional<std::chrono::milliseconds>> BlockingCache::Ttl(
    std::string_view key) const {
  return Wait(*thread_, cache_->MakeTtl(key));
}

absl::StatusOr<bool> BlockingCache::Expire(std::string_view key,
                                           std::chrono::milliseconds ttl) const {
  return Wait(*thread_, cache_->MakeExpire(key, ttl));
}

absl::StatusOr<bool> BlockingCache::ExpireAt(std::string_view key,
                                             std::chrono::system_clock::time_point when) const {
  return Wait(*thread_, cache_->MakeExpireAt(key, when));
}

absl::StatusOr<bool> BlockingCache::Persist(std::string_view key) const {
  return Wait(*thread_, cache_->MakePersist(key));
}

// Computes outside of the loop, so that the client's thread goes on with connections and locks.
ComputeResult BlockingCache::GetOrCompute(std::string_view key, ComputeOptions options,
                                          Compute compute, std::stop_token cancel) const {
  const absl::Status lock_access = CheckLockAccess(locks_thread_);
  const void* const lock_client = (locks_thread_ ? locks_thread_ : thread_)->loop().get();
  const std::array full_key = {prefix() + std::string(key)};
  const bool is_nested = detail::ThreadHold::Exists(lock_client, full_key);
  if (is_nested) options.wait = std::min(options.wait, std::chrono::milliseconds(0));
  const auto caller = std::make_shared<WaitingCaller>();
  // Set after the start of the call, and then notices an earlier stop request.
  std::optional<std::stop_callback<std::function<void()>>> on_cancel;
  ComputeEvent event = thread_->Await<ComputeEvent>([&](auto handler) {
    caller->tell = std::move(handler);
    auto ask_caller = [caller](Cache::Done done) { caller->tell(std::move(done)); };
    auto [start, stop] = cache_->MakeGetOrCompute(key, options, std::move(ask_caller), lock_access);
    start([caller](ComputeResult value) { caller->tell(std::move(value)); });
    on_cancel.emplace(cancel, std::move(stop));
  });
  auto* done = std::get_if<Cache::Done>(&event);
  if (done == nullptr) {
    ComputeResult result = ToResult(std::move(event));
    if (is_nested && !result.ok()) return detail::BlameOwnHold(full_key, result.status());
    return result;
  }
  std::exception_ptr thrown;
  ComputeResult value = Computed(compute, lock_client, full_key, thrown);
  // The loop may learn of the stop request only after this result, and would then share the error.
  const absl::Status own_error = cancel.stop_requested() ? value.status() : absl::OkStatus();
  if (!own_error.ok()) value = absl::CancelledError("the computation was cancelled");
  value = ToResult(thread_->Await<ComputeEvent>([&](auto handler) {
    caller->tell = std::move(handler);
    (*done)(std::move(value));
  }));
  // With `stale_on_error`, there may be a value in spite of the exception.
  if (thrown != nullptr && !value.ok()) std::rethrow_exception(thrown);
  if (!own_error.ok()) return own_error;
  return value;
}

absl::StatusOr<std::int64_t> BlockingCache::Increment(std::string_view key,
                                                      IncrementOptions options) const {
  return Wait(*thread_, cache_->MakeIncrement(key, options));
}

absl::StatusOr<std::int64_t> BlockingCache::SetFields(std::string_view key, const Entries& fields,
                                                      SetFieldsOptions options) const {
  return Wait(*thread_, cache_->MakeSetFields(key, fields, options));
}

absl::StatusOr<std::optional<std::string>> BlockingCache::GetField(std::string_view key,
                                                                   std::string_view field) const {
  return Wait(*thread_, cache_->MakeGetField(key, field));
}

absl::StatusOr<std::map<std::string, std::string>> BlockingCache::GetAll(
    std::string_view key) const {
  return Wait(*thread_, cache_->MakeGetAll(key));
}

absl::StatusOr<std::int64_t> BlockingCache::RemoveFields(std::string_view key,
                                                         const Keys& fields) const {
  return Wait(*thread_, cache_->MakeRemoveFields(key, fields));
}

absl::StatusOr<std::vector<std::string>> BlockingCache::Scan(std::string_view pattern,
                                                             ScanOptions options) const {
  return Wait(*thread_, cache_->MakeScan(pattern, options));
}

absl::StatusOr<std::int64_t> BlockingCache::Clear(ClearOptions options) const {
  const bool may_await_lock_client = CheckLockAccess(locks_thread_).ok();
  return Wait(*thread_, cache_->MakeClear(options, may_await_lock_client));
}

absl::Status BlockingCache::Ping() const { return Wait(*thread_, cache_->MakePing()); }

const std::string& BlockingCache::prefix() const { return cache_->prefix(); }

const Cache& BlockingCache::async() const {
  thread_->Stay();
  return *cache_;
}

}  // namespace holdfast
