// The client behind holdfast_client. It passes calls from the program's threads to the event loop.
#ifndef HOLDFAST_BINDINGS_C_NATIVE_CLIENT_H_
#define HOLDFAST_BINDINGS_C_NATIVE_CLIENT_H_

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "bindings/c/acquire_calls.h"
#include "bindings/c/driving_queue.h"
#include "bindings/c/lock_table.h"
#include "bindings/c/marked_fd.h"
#include "bindings/c/options.h"
#include "bindings/c/password_requests.h"
#include "bindings/c/queue.h"
#include "bindings/c/reporter.h"
#include "holdfast/client.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/sync/config.h"
#include "net/io_thread.h"

namespace holdfast::c {

// holdfast/c.h describes the operations. Any thread may call them, but see CheckUsable().
class NativeClient {
 public:
  // `client_queue` is that of holdfast_open_with, or null.
  explicit NativeClient(std::shared_ptr<Queue> client_queue);
  ~NativeClient() { Close(); }
  NativeClient(const NativeClient&) = delete;
  NativeClient& operator=(const NativeClient&) = delete;

  // Must succeed before any other member is called.
  absl::Status Open(Config config, bool asks_password);
  void Close();
  bool forked() const { return net::ForkGeneration() != fork_generation_; }
  // These return an error in a forked child, and if the program has closed the client's
  // descriptors. No other member may be called then, not even the destructor.
  absl::Status CheckUsable() const;
  absl::Status CheckUsableCheaply() const;

  const LockDefaults& defaults() const { return defaults_; }
  LockTable& locks() { return *locks_; }
  Reporter& reporter() { return *reporter_; }
  PasswordRequests& passwords() { return *passwords_; }
  std::shared_ptr<DrivingQueue> NewDrivingQueue() const;

  absl::Status CheckTakeover(const Names& names, std::string_view token,
                             const CallOptions& options);

  // Unless these return an error, their receiver gets exactly one result.
  absl::StatusOr<holdfast_lock> Acquire(AcquireRequest request);
  absl::Status Extend(holdfast_lock number, std::chrono::milliseconds ttl, Receiver receiver);
  absl::Status End(holdfast_lock number, detail::LockEnd end, const char* outcome,
                   Receiver receiver);
  absl::Status Break(std::string name, Receiver receiver);
  absl::Status Inspect(std::string name, Receiver receiver);

  void Cancel(holdfast_lock number);
  void ReportForgotten(holdfast_lock number);
  absl::StatusOr<std::string> Detach(holdfast_lock number);
  absl::StatusOr<Stats> GetStats();

 private:
  using Kind = detail::IoLoop::Kind;

  absl::Status StopLoopUnlessOk(absl::Status status) const;
  void ReportNotices(std::vector<std::string> notices);
  ClientOptions WithOwnHooks(ClientOptions options, bool asks_password);
  void ReleaseAllAndStop();

  bool is_open() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return thread_ != nullptr; }
  // These two need an open client.
  detail::IoLoop& loop() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return *thread_->loop(); }
  void CancelLocked(holdfast_lock number) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const int fork_generation_ = net::ForkGeneration();
  const std::shared_ptr<Queue> client_queue_;
  const std::shared_ptr<LockTable> locks_;
  const std::shared_ptr<Reporter> reporter_;
  const std::shared_ptr<PasswordRequests> passwords_;
  std::once_flag closed_;

  // Only Open() changes these two.
  LockDefaults defaults_;
  ClientLoop client_loop_;

  // Only handlers of the loop change these two. `client_` is set while is_open().
  std::optional<Client> client_;
  AcquireCalls acquire_calls_;

  // A call holds the mutex until it has passed its work to the loop, so that no work follows
  // Close(). The loop never takes it.
  detail::CheckedMutex mutex_;
  // Null once the client is closed.
  std::shared_ptr<detail::IoThread> thread_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const MarkedFd> sockets_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_NATIVE_CLIENT_H_
