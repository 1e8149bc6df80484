// A proxy in front of a real server that lets just one step of its conversations fail.
#ifndef HOLDFAST_TESTS_SUPPORT_FAULT_PROXY_H_
#define HOLDFAST_TESTS_SUPPORT_FAULT_PROXY_H_

#include "support/proxy.h"
#include "support/request_parser.h"

namespace holdfast::testing {

enum class StepFault {
  kRefused,      // All connections are reset, and new ones refused until Heal.
  kResetBefore,  // The client's connection is reset. Nothing of the step gets through.
  kResetAfter,   // The connection is reset after the step gets through.
  kCutInside,    // The first half of the message gets through, then the connection ends.
  kSilence,      // The connection stays open, and nothing gets through any more, either way.
  kGarbage,      // One byte of the message is changed to break the protocol.
};
std::ostream& operator<<(std::ostream& os, StepFault fault);

inline constexpr StepFault kStepFaults[] = {StepFault::kRefused,    StepFault::kResetBefore,
                                            StepFault::kResetAfter, StepFault::kCutInside,
                                            StepFault::kSilence,    StepFault::kGarbage};

// Steps are counted from 1, over all connections: each connection that is accepted, each request
// and each reply, when it is complete here. So the number of a step does not depend on how the
// kernel cuts streams into pieces. (An accepted connection has no bytes: it is reset, or silent.)
//
// A test runs its conversation with a fault at step 1, 2, 3 …, until a run ends without `fired()`.
// The proxy is thread-safe.
class FaultProxy final : public LoopbackServer {
 public:
  FaultProxy(std::uint16_t target_port, StepFault fault, int step);
  ~FaultProxy() override { Stop(); }

  bool fired() const { return fired_; }
  int open_connections() const { return open_; }

  // Accepts connections again. Silent connections stay silent.
  void Heal() {
    Do([this] { SetRefusing(false); });
  }

  // The requests that went to the server so far, whole and unharmed.
  std::vector<Argv> delivered() const;

 private:
  struct Link {
    Fd client;
    Fd target;
    std::string from_client = {};
    std::string from_target = {};
    bool silent = false;
  };

  void AddSockets(std::vector<pollfd>& polled) const override;
  void Serve() override;
  void OnAccepted(Fd client) override;
  void Pump(Link& link);
  // False at the end of the stream.
  static bool Read(const Fd& from, std::string& to);
  void ForwardAll(Link& link, Direction direction);
  void Forward(Link& link, Direction direction, std::string message);
  void Strike(Link& link, Direction direction, std::string message);
  void Pass(Link& link, Direction direction, const std::string& message);
  bool IsStruck() { return ++steps_ == step_; }

  const std::uint16_t target_port_;
  const StepFault fault_;
  const int step_;

  // Once the proxy's thread has started, no other thread touches these members.
  std::list<Link> links_;
  int steps_ = 0;

  std::atomic<bool> fired_ = false;
  std::atomic<int> open_ = 0;
  mutable std::mutex mutex_;
  std::vector<Argv> delivered_;  // Guarded by mutex_.
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_FAULT_PROXY_H_
