// Keeps the static program from loading the host's modules, which are built for another C library
// and would crash it. It never calls setlocale() or iconv(), which load modules too.
#include <nss.h>
#include <openssl/crypto.h>
#include <sys/prctl.h>

#include <initializer_list>

#include "net/system.h"

namespace {

[[gnu::constructor]] void UseOnlyBuiltInModules() {
  holdfast::net::is_static_program = true;
  // Overrides /etc/nsswitch.conf. Since glibc 2.34, these two services are built in.
  __nss_configure_lookup("hosts", "files dns");
  for (const char* database : {"passwd", "group", "initgroups", "services", "protocols"}) {
    __nss_configure_lookup(database, "files");
  }
  // openssl.cnf can name providers and engines. TlsContext says why there is no exit handler.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, nullptr);
}

// Nested runs recognize each other by this name, but the downloaded file has a longer one.
[[gnu::constructor]] void NameTheProcess() { prctl(PR_SET_NAME, "holdfast"); }

}  // namespace
