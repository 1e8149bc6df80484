// The client behind holdfast_client: it keeps the locks by number, and turns results into events.
#ifndef HOLDFAST_BINDINGS_C_LOCKS_H_
#define HOLDFAST_BINDINGS_C_LOCKS_H_

#include <asio/cancellation_signal.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <deque>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/text.h"
#include "bindings/c/queue.h"
#include "holdfast/client.h"
#include "holdfast/errors.h"
#include "holdfast/observer.h"
#include "holdfast/sync/config.h"
#include "net/io_loop.h"

namespace holdfast::c {

// Larger numbers cannot even be converted. The client checks the real bounds.
inline constexpr std::int64_t kLargest = 1LL << 42;

// `given` may be null. `configured` is the `lock` section of the configuration.
absl::StatusOr<AcquireOptions> ToAcquireOptions(const holdfast_options* given,
                                                const AcquireOptions& configured,
                                                bool has_configured_ttl);

// Writes a line for each change, and none for a state that lasts.
class Log : public Observer {
 public:
  void OnAcquired(const LockEvent&, std::chrono::nanoseconds, int) override { waits_ = false; }
  void OnAttemptFailed(const LockEvent&, const absl::Status& why) override {
    if (!IsNoQuorum(why) || waits_) return;
    waits_ = true;
    Write("waiting for the servers: " + std::string(why.message()));
  }

  void OnRepairEnded(const LockEvent& lock, std::string_view why) override {
    WriteAbout(core::Printable(lock.name), ": ", why);
  }

  void OnNodeUp(std::string_view node) override {
    if (missing_.erase(std::string(node)) > 0) WriteAbout(node, " grants locks again", "");
  }
  void OnNodeDown(std::string_view node, std::string_view why) override {
    if (missing_.emplace(node).second) WriteAbout(node, " cannot be used: ", why);
  }
  void OnNodeRefused(std::string_view id, std::string_view why) override { OnNodeDown(id, why); }
  void OnNodeWarning(std::string_view node, std::string_view what) override {
    WriteAbout(node, ": ", what);
  }

 private:
  virtual void Write(std::string line) = 0;
  void WriteAbout(std::string_view subject, std::string_view state, std::string_view why) {
    Write(std::string(subject).append(state).append(why));
  }

  bool waits_ = false;
  std::set<std::string> missing_;
};

// The members are described in holdfast/c.h. Any thread may call them, but not in a forked child.
class Locks final : public std::enable_shared_from_this<Locks>, private Log {
 public:
  absl::Status Open(Config config, Caller program, bool asks_password);
  // Must be called before the destructor.
  void Close();
  bool forked() const { return net::ForkGeneration() != fork_generation_; }

  absl::StatusOr<holdfast_lock> Acquire(Names names, const char* token, const char* label,
                                        const holdfast_options* given, Caller caller);
  absl::Status Extend(holdfast_lock number, std::chrono::milliseconds ttl, Caller caller);
  absl::Status Release(holdfast_lock number, const char* outcome, Caller caller);
  void Cancel(holdfast_lock number);
  absl::Status Detach(holdfast_lock number, char* token);
  absl::Status Inspect(std::string name, Caller caller);
  absl::StatusOr<Stats> GetStats();
  void Listen(std::shared_ptr<Queue> queue);
  void GivePassword(std::uint64_t tag, absl::StatusOr<Credentials> answer);

  // Returns `read(lock)`, or 0 if the lock is not held.
  template <class Read>
  std::int64_t ReadLock(holdfast_lock number, Read read) {
    if (forked()) return 0;
    const std::lock_guard guard(mutex_);
    const Lock* const lock = Find(number);
    return lock == nullptr ? 0 : read(*lock);
  }

 private:
  struct Call;
  using Ttl = std::chrono::milliseconds;
  using Time = std::chrono::steady_clock::time_point;
  using ByName = std::multimap<std::string_view, Call*>;

  // An acquire, and then its lock. The call is cancelled once it is no longer in `calls_`.
  struct Call {
    holdfast_lock number = 0;
    Caller caller = {};
    std::string label = {};
    asio::cancellation_signal cancel = {};  // Only used on the client's thread.
    std::optional<Lock> lock = {};
    bool taken = false;                            // The program has taken the event of the grant.
    std::optional<ByName::iterator> watched = {};  // From then until the loss is reported.
    absl::Status loss = {};
    Time drop_at = Time::max();  // Set while a grant waits for the program.
  };
  using CallPtr = std::shared_ptr<Call>;

  // These run on the client's thread. It must not call the library while it holds the mutex,
  // because the library may call the observer.
  void Begin(const CallPtr& call, Names names, const AcquireOptions& options);
  void Send(const CallPtr& call, Names names, const AcquireOptions& options);
  void Attach(const CallPtr& call, Names names, std::string_view token, Ttl ttl);
  void OnResult(const CallPtr& call, Ttl ttl, absl::StatusOr<Lock> result);
  void ScheduleDrop(Time time);
  void DropUntakenGrants();
  void Announce(holdfast_event_type type, std::string_view name, std::chrono::nanoseconds time);
  void OnAcquired(const LockEvent& event, std::chrono::nanoseconds took, int attempts) override;
  void OnReleased(const LockEvent& event, const absl::Status& status) override;
  void OnLost(const LockEvent& event, std::string_view why) override;
  void Write(std::string line) override;

  absl::Status HandOver(Call& call);
  absl::StatusOr<Credentials> AskPassword(const Endpoint& server);

  // These need the mutex.
  Lock* Find(holdfast_lock number);
  void Unwatch(Call& call);
  void ReportLoss(Call& call, std::string_view why);
  std::optional<Lock> Remove(holdfast_lock number);
  const Caller& LogOf(const Call& call) const {
    return call.taken && program_.queue ? program_ : call.caller;
  }
  bool DeliverNotices(const Call& call);

  const int fork_generation_ = net::ForkGeneration();
  AcquireOptions configured_;
  bool has_configured_ttl_ = false;
  std::optional<Client> client_;                  // Only used on the client's thread.
  std::optional<asio::steady_timer> drop_timer_;  // Likewise.
  Caller program_;                                // Has the queue of holdfast_open_with, if any.
  std::once_flag closed_;
  // The labels of the calls under way, by their first name. Only used on the client's thread.
  std::multimap<std::string, std::string, std::less<>> labels_;

  std::mutex mutex_;                          // Guards the members below, and the calls.
  std::shared_ptr<detail::IoThread> thread_;  // Null once the client is closed.
  holdfast_lock last_number_ = 0;
  std::unordered_map<holdfast_lock, CallPtr> calls_;
  ByName watched_;
  std::map<std::uint64_t, std::promise<absl::StatusOr<Credentials>>> password_requests_;
  std::deque<std::string> notices_;  // They wait for a call whose queue is open.

  std::mutex listener_mutex_;  // Separate, because locks are released while `mutex_` is held.
  std::shared_ptr<Queue> listener_;
};

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_LOCKS_H_
