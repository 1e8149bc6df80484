// The CAs of a runtime that embeds the library, such as Node. They count like the system's.
#ifndef HOLDFAST_NET_AUTHORITIES_H_
#define HOLDFAST_NET_AUTHORITIES_H_

#include <string>
#include <utility>

#include "holdfast/detail/checked_mutex.h"
#include "net/fork.h"

namespace holdfast::net {

// Certificates in PEM form. Any thread may call the members. A forked child starts without any.
class ExtraAuthorities {
 public:
  static void Set(std::string pem) {
    const detail::MutexLock lock(OfProcess().mutex);
    OfProcess().pem = std::move(pem);
  }

  static std::string Get() {
    const detail::MutexLock lock(OfProcess().mutex);
    return OfProcess().pem;
  }

 private:
  struct State {
    detail::CheckedMutex mutex;
    std::string pem ABSL_GUARDED_BY(mutex);
  };

  static State& OfProcess() {
    static constinit PerProcess<State> state;
    return state.Get([] { return State(); });
  }
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_AUTHORITIES_H_
