// What the other parts of Holdfast need of a lock client's private state. Not for direct use.
#ifndef HOLDFAST_DETAIL_CLIENT_ACCESS_H_
#define HOLDFAST_DETAIL_CLIENT_ACCESS_H_

#include <chrono>
#include <memory>

namespace holdfast {
class BlockingClient;
class Client;
class Lock;
}  // namespace holdfast

namespace holdfast::core {
struct RunEnd;
}  // namespace holdfast::core

namespace holdfast::detail {

class ClientState;

struct ClientAccess {
  static ClientState& StateOf(const Client& client);
  static const ClientState& StateOf(const BlockingClient& client);
  // For the scheduler, which sends requests from a loop of its own.
  static const Client& Async(const BlockingClient& client);
  // As Lock::SetOutcome(), with all that decides the outcome of the run (J24).
  static void SetRunEnd(Lock& lock, core::RunEnd end);
  // For the lock of a job: the time under which the nodes have recorded its run. That of a recovery
  // differs from the scheduled time (J26).
  static std::chrono::sys_time<std::chrono::milliseconds> RecordedTimeOf(const Lock& lock);
};

// Follows a client through its closing, which outlasts the Client objects. Use it only on the
// single thread that runs the client's executor.
class ClosingWatch {
 public:
  explicit ClosingWatch(const Client& client);

  bool is_closed() const;
  // After an unanswered acquire request, closing waits for a last release (rule 4). These tell
  // whether it would wait now, and keep it from waiting.
  bool awaits_last_release() const;
  void SkipLastRelease() const;

 private:
  std::weak_ptr<ClientState> state_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_CLIENT_ACCESS_H_
