#include "holdfast/script.h"

#include <openssl/sha.h>

#include <utility>

#include "absl/strings/escaping.h"

namespace holdfast {

// Unlike SHA1(), these functions take no lock, which a forked child could inherit.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
Script::Script(std::string text) : text_(std::move(text)) {
  std::string digest(SHA_DIGEST_LENGTH, '\0');
  SHA_CTX state;
  SHA1_Init(&state);
  SHA1_Update(&state, text_.data(), text_.size());
  SHA1_Final(reinterpret_cast<unsigned char*>(digest.data()), &state);
  sha1_ = absl::BytesToHexString(digest);
}
#pragma GCC diagnostic pop

}  // namespace holdfast
