// The callers of Scene::kWaitingLine, one for each client. The network is quick and no node fails,
// so more is promised than elsewhere: they are served in order, and as soon as there is room.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_SCENES_WAITING_LINE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_SCENES_WAITING_LINE_H_

#include "sim/locks/trouble.h"

namespace holdfast::core {

class WaitingLine {
 public:
  WaitingLine(Stage& stage, const ModelClients& clients);

  // For how long the first caller holds the lock, while the others line up.
  nanoseconds first_hold() const { return first_hold_; }

 private:
  struct Caller {
    ModelClient& client;
    AcquireOptions options = {};
    Role role = {};
    LeaseId id = {};
    int calls = 0;
    bool waits = false;
    bool holds = false;
    TimePoint asked = {};
    TimePoint served = {};
    TimePoint placed = {};  // When the caller has its places in the queues.
  };

  void After(nanoseconds pause, Caller& caller, void (WaitingLine::*act)(Caller&));
  nanoseconds UpTo(nanoseconds most) { return random_.Between(nanoseconds(0), most); }
  bool Opens(const Caller& caller) const {
    return &caller == &callers_.front() && caller.calls == 1;
  }
  AcquireOptions Options(const Caller& caller);
  void Acquire(Caller& caller);
  void Hold(Caller& caller, LeaseId id);
  void Release(Caller& caller);
  void TryOnce(Caller& caller);
  void Quit(Caller& caller);
  void BreakEars(Caller& caller);

  void CheckOrder(const Caller& served);
  void CheckSlot(Caller& caller);
  bool HasRoomFor(const Caller& caller) const;
  bool IsStalled() const;
  void WatchForStall();
  void Say(const Caller& caller, const std::string& what) const;

  Stage& stage_;
  World& world_;
  const Line line_;
  Random random_;
  const std::vector<std::string> names_ = {"a"};
  nanoseconds first_hold_ = milliseconds(300);
  std::deque<Caller> callers_;
  Caller* latecomer_ = nullptr;  // Begins to wait after the poller's first turn.
  int changes_ = 0;              // Counts changes of holders, waiters and subscribers.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_SCENES_WAITING_LINE_H_
