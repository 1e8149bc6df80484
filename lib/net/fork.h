// Keeps fork(2) from copying a lock that another thread holds. The child has no such thread, so it
// would wait for that lock for ever.
#ifndef HOLDFAST_NET_FORK_H_
#define HOLDFAST_NET_FORK_H_

#include <atomic>
#include <memory>

#include "net/clock.h"

namespace holdfast::net {

// Makes fork(2) wait while the thread is in another library that has locks for the whole process.
// The constructor waits for a fork that is under way, so the thread must hold no lock that the
// child needs, not even that of a static's initialization. Guards of one kind may be nested.
class ForkGuard {
 public:
  enum Kind {
    // getaddrinfo(3). A fork waits until the last look-up is 500 ms old. An older one waits for a
    // name server, and holds no lock meanwhile.
    kLookup,
    // Work that does not wait for the network. A fork waits for up to 5 s.
    kWork,
  };

  explicit ForkGuard(Kind kind = kWork);
  ~ForkGuard();
  ForkGuard(const ForkGuard&) = delete;
  ForkGuard& operator=(const ForkGuard&) = delete;

  // Whether this process stems from a fork that gave up its wait for kWork.
  static bool WasOverrun();

 private:
  const Kind kind_;
};

// A value that is made at its first use in each process. A forked child leaks that of its parent.
// Unlike a mutex or the initialization of a static, this never waits for another thread.
template <class T>
class PerProcess {
 public:
  // Threads that come at the same time may each call `make`, but all get the same value.
  template <class Make>
  T& Get(Make make) {
    Made* made = made_.load();
    if (IsOurs(made)) return made->value;
    std::unique_ptr<Made> fresh(new Made{ForkGeneration(), make()});
    if (made_.compare_exchange_strong(made, fresh.get())) made = fresh.release();
    return made->value;
  }

  // There is no destructor, because threads may still use a static while the process exits.
  void Destroy() {
    if (Made* const made = made_.exchange(nullptr); IsOurs(made)) delete made;
  }

 private:
  struct Made {
    int fork_generation;
    T value;
  };
  static bool IsOurs(const Made* made) {
    return made != nullptr && made->fork_generation == ForkGeneration();
  }

  std::atomic<Made*> made_ = nullptr;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_FORK_H_
