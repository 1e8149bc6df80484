// The acquires of a C client that are under way, from their first request to their event.
#ifndef HOLDFAST_BINDINGS_C_ACQUIRE_CALLS_H_
#define HOLDFAST_BINDINGS_C_ACQUIRE_CALLS_H_

#include <asio/cancellation_signal.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "bindings/c/lock_table.h"
#include "bindings/c/options.h"
#include "bindings/c/queue.h"
#include "holdfast/client.h"

namespace holdfast::c {

// The arguments of holdfast_start_acquire_with.
struct AcquireRequest {
  Names names;
  std::optional<std::string> token = {};  // If set, the lock is taken over by this release token.
  std::string label = {};
  CallOptions options;
  Receiver receiver;
};

// All members must be used in handlers of the client's event loop, and the object must outlive
// that loop.
class AcquireCalls {
 public:
  explicit AcquireCalls(std::shared_ptr<LockTable> locks) : locks_(std::move(locks)) {}

  // Calls can start between these two. `client` must last as long.
  void Open(const Client& client, asio::io_context& io);
  void Close();

  // Starts the call for the entry `number` of the lock table. Its receiver gets exactly one result.
  void Start(holdfast_lock number, AcquireRequest request);
  // Ends the call's wait, if it still waits. Its entry must have been abandoned.
  void Cancel(holdfast_lock number);

  // Returns the metric label of the calls under way whose first name is `name`.
  std::string LabelOf(std::string_view name) const;

 private:
  using Clock = LockTable::Clock;
  using Labels = std::multimap<std::string, std::string, std::less<>>;

  struct Call {
    holdfast_lock number = 0;
    AcquireRequest request;
    asio::cancellation_signal cancel = {};
    std::optional<Labels::iterator> label = {};
  };
  using CallPtr = std::shared_ptr<Call>;

  void RestoreJobRecordAndSend(const CallPtr& call);
  void Send(const CallPtr& call);
  void OnResult(const CallPtr& call, absl::StatusOr<Lock> result);
  void RecordRefusalAndFail(const CallPtr& call, absl::Status failure);

  void Succeed(const Call& call, std::string name, Clock::time_point confirm_by);
  void Fail(const Call& call, absl::Status status);
  void CheckConfirmationsBy(Clock::time_point time);

  const std::shared_ptr<LockTable> locks_;
  const Client* client_ = nullptr;  // Null while closed.
  std::optional<asio::steady_timer> confirmation_timer_;
  std::unordered_map<holdfast_lock, Call*> cancellable_;  // The calls that the client has.
  Labels labels_;
};

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_ACQUIRE_CALLS_H_
