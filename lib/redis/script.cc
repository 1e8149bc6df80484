#include "holdfast/script.h"

#include <openssl/sha.h>

#include <utility>

#include "absl/strings/escaping.h"
#include "net/openssl_exit.h"

namespace holdfast {

Script::Script(std::string text) : text_(std::move(text)) {
  net::SkipOpenSslCleanup();
  std::string digest(SHA_DIGEST_LENGTH, '\0');
  SHA1(reinterpret_cast<const unsigned char*>(text_.data()), text_.size(),
       reinterpret_cast<unsigned char*>(digest.data()));
  sha1_ = absl::BytesToHexString(digest);
}

}  // namespace holdfast
