// Keeps OpenSSL usable in a forked child.
#ifndef HOLDFAST_NET_OPENSSL_CALL_H_
#define HOLDFAST_NET_OPENSSL_CALL_H_

#include <openssl/crypto.h>

#include "net/fork.h"

namespace holdfast::net {

// Must exist during every call of OpenSSL, which does not prepare its locks for fork(2).
class OpenSslCall {
 public:
  OpenSslCall() { static thread_local const ThreadEnd thread_end; }

 private:
  // OpenSSL would free the state of a thread by itself, but with its locks and without a guard.
  struct ThreadEnd {
    ~ThreadEnd() {
      const ForkGuard guard;
      if (!ForkGuard::WasOverrun()) OPENSSL_thread_stop();
    }
  };

  const ForkGuard guard_;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_OPENSSL_CALL_H_
