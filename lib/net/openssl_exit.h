// Keeps OpenSSL usable while the process exits.
#ifndef HOLDFAST_NET_OPENSSL_EXIT_H_
#define HOLDFAST_NET_OPENSSL_EXIT_H_

#include <openssl/crypto.h>

namespace holdfast::net {

// Call this before any other use of OpenSSL. By default it frees its state in an exit handler,
// which crashes our threads that still run. No effect if the application has used OpenSSL first.
inline void SkipOpenSslCleanup() { OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr); }

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_OPENSSL_EXIT_H_
