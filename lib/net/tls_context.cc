// The certificates and settings of a client's TLS sessions.
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/text.h"
#include "net/authorities.h"
#include "net/openssl.h"
#include "net/system.h"
#include "net/tls.h"

namespace holdfast::net {
namespace {

using core::Printable;

// Certificates and keys in PEM form, from a file or from a text, with errors that name the option.
struct KeyFree {
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(X509* certificate) const { X509_free(certificate); }
};
using KeyPtr = std::unique_ptr<EVP_PKEY, KeyFree>;
using X509Ptr = std::unique_ptr<X509, KeyFree>;

// A PEM text. `option` is its origin for messages: `ca_file "/etc/ca.pem"`, or `ca`.
struct Pem {
  Pem() = default;
  Pem(const Pem&) = delete;
  Pem& operator=(const Pem&) = delete;
  ~Pem() { OPENSSL_cleanse(text.data(), text.size()); }  // The text may be a key.

  std::string option;
  std::string text;
};

struct Close {
  void operator()(BIO* bio) const { BIO_free_all(bio); }
};
using BioPtr = std::unique_ptr<BIO, Close>;

constexpr std::size_t kMaxFileSize = 16 << 20;  // The system's authorities take about 0.25 MiB.

BioPtr Open(const Pem& pem) {
  return BioPtr(BIO_new_mem_buf(pem.text.data(), static_cast<int>(pem.text.size())));
}

// Without this callback, OpenSSL would ask for a passphrase at the terminal.
int RefusePassphrase(char* /*buffer*/, int /*size*/, int /*writing*/, void* asked) {
  *static_cast<bool*>(asked) = true;
  return -1;
}

// Returns kInvalidArgument for a problem with a TLS option.
absl::Status RefuseTls(const std::string& option, const std::string& problem) {
  return core::InvalidArgument("TLS: " + option + " " + problem);
}

// Takes a PEM text from `text`, which is the option `name`, or from the file `path`, which is the
// option `file_name`. Both may be empty.
absl::Status LoadPem(const std::string& name, const std::string& text, const std::string& file_name,
                     const std::string& path, Pem& pem) {
  if (!path.empty() && !text.empty()) {
    return RefuseTls(file_name, "and " + name + " are both given");
  }
  pem.option = name;
  pem.text = text;
  if (path.empty()) return absl::OkStatus();
  pem.option = file_name + " \"" + Printable(path) + "\"";
  const absl::Status read = ReadRegularFile(path, kMaxFileSize, pem.text);
  if (!read.ok()) return RefuseTls(pem.option, std::string(read.message()));
  return pem.text.empty() ? RefuseTls(pem.option, "is empty") : absl::OkStatus();
}

// Reads one or more certificates.
absl::Status ReadCertificates(const Pem& pem, std::vector<X509Ptr>& certificates) {
  const BioPtr bio = Open(pem);
  ERR_clear_error();
  while (X509* certificate = PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr)) {
    certificates.emplace_back(certificate);
  }
  const unsigned long error = ERR_peek_last_error();
  if (ERR_GET_REASON(error) != PEM_R_NO_START_LINE) {
    return RefuseTls(pem.option, "has a damaged certificate: " + TlsReason(error));
  }
  // Caches the extensions before threads share the certificates. OpenSSL would do it during a
  // handshake, with atomics that ThreadSanitizer cannot see.
  for (const X509Ptr& each : certificates) X509_check_purpose(each.get(), -1, 0);
  return certificates.empty() ? RefuseTls(pem.option, "has no certificate in PEM form")
                              : absl::OkStatus();
}

absl::Status ReadKey(const Pem& pem, KeyPtr& key) {
  bool asked = false;
  ERR_clear_error();
  key.reset(PEM_read_bio_PrivateKey(Open(pem).get(), nullptr, &RefusePassphrase, &asked));
  if (asked) return RefuseTls(pem.option, "has a passphrase; it must have none");
  return key == nullptr ? RefuseTls(pem.option, "has no usable private key in PEM form")
                        : absl::OkStatus();
}

// Returns the system's file of authorities, or null. OpenSSL knows only the place on the
// distribution that it was built for, and our packages bring their own OpenSSL.
const char* FindSystemBundle() {
  const auto readable = [](const char* path) { return access(path, R_OK) == 0 ? path : nullptr; };
  if (const char* chosen = secure_getenv("SSL_CERT_FILE")) return readable(chosen);
  for (const char* path :
       {X509_get_default_cert_file(), "/etc/ssl/certs/ca-certificates.crt",
        "/etc/pki/tls/certs/ca-bundle.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
        "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"}) {
    if (readable(path) != nullptr) return path;
  }
  return nullptr;
}

absl::Status TrustAuthorities(ssl_ctx_st* context, const Pem& pem) {
  if (pem.text.empty()) {
    const char* const bundle = FindSystemBundle();
    // The default paths include OpenSSL's own file. Other files must not widen a user's choice.
    if (bundle != nullptr && std::string_view(bundle) != X509_get_default_cert_file() &&
        secure_getenv("SSL_CERT_FILE") == nullptr && secure_getenv("SSL_CERT_DIR") == nullptr) {
      SSL_CTX_load_verify_locations(context, bundle, nullptr);
    }
    if (SSL_CTX_set_default_verify_paths(context) == 1) return absl::OkStatus();
    return RefuseTls("ca", "is not given, and the system's authorities cannot be used: " +
                               TlsReason(ERR_peek_last_error()));
  }
  std::vector<X509Ptr> authorities;
  absl::Status status = ReadCertificates(pem, authorities);
  for (const X509Ptr& authority : authorities) {
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get());
  }
  return status;
}

absl::Status UseIdentity(ssl_ctx_st* context, const Pem& certificate_pem, const Pem& key_pem) {
  std::vector<X509Ptr> chain;
  absl::Status status = ReadCertificates(certificate_pem, chain);
  if (!status.ok()) return status;
  KeyPtr key;
  status = ReadKey(key_pem, key);
  if (!status.ok()) return status;
  if (X509_check_private_key(chain.front().get(), key.get()) != 1) {
    return RefuseTls(key_pem.option, "does not belong to " + certificate_pem.option);
  }
  bool used = SSL_CTX_use_certificate(context, chain.front().get()) == 1 &&
              SSL_CTX_use_PrivateKey(context, key.get()) == 1;
  for (std::size_t i = 1; i < chain.size(); ++i) {
    used = used && SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1;
  }
  if (used) return absl::OkStatus();
  return RefuseTls(certificate_pem.option, "cannot be used: " + TlsReason(ERR_peek_last_error()));
}

absl::Status ShowIdentity(ssl_ctx_st* context, const Pem& certificate, const Pem& key) {
  if (certificate.text.empty() && key.text.empty()) return absl::OkStatus();
  if (key.text.empty()) return RefuseTls(certificate.option, "is given without a key");
  if (certificate.text.empty()) return RefuseTls(key.option, "is given without a certificate");
  return UseIdentity(context, certificate, key);
}

void Configure(ssl_ctx_st* context, bool verify) {
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_verify(context, verify ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  SSL_CTX_set_options(context, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION);
  // Writes one record at a time, from a buffer that may move, and keeps no buffers for idle
  // connections.
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS | SSL_MODE_AUTO_RETRY);
}

// Changes are found by digests, so that no further copy of a key stays in memory.
std::string DigestOf(const Pem& pem) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(pem.text.data()), pem.text.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

TlsOptions WithAbsolutePaths(TlsOptions options) {
  for (std::string* path : {&options.ca_file, &options.certificate_file, &options.key_file}) {
    *path = AbsolutePath(*path);
  }
  return options;
}

}  // namespace

struct TlsContext::Pems {
  Pem ca;
  Pem certificate;
  Pem key;
};

void TlsFree::operator()(ssl_ctx_st* context) const {
  const OpenSslCall call;
  SSL_CTX_free(context);
}

void TlsFree::operator()(ssl_st* session) const {
  const OpenSslCall call;
  SSL_free(session);
}

TlsContext::TlsContext(TlsOptions options, TlsFileNames names)
    : options_(WithAbsolutePaths(std::move(options))), names_(names) {}

bool TlsContext::LacksAuthorities() const {
  if (!options_.ca.empty() || !options_.ca_file.empty()) return false;
  const char* const folder = secure_getenv("SSL_CERT_DIR");
  return (folder == nullptr || *folder == '\0') && FindSystemBundle() == nullptr;
}

ssl_st* TlsContext::NewSession(std::string& problem) const {
  const detail::MutexLock lock(mutex_);
  problem = std::string(Load(options_).message());
  const OpenSslCall call;
  return SSL_new(context_.get());
}

absl::Status TlsContext::Load(const TlsOptions& options) const {
  Pems pems;
  absl::Status status = LoadPem("ca", options.ca, names_.ca, options.ca_file, pems.ca);
  status.Update(LoadPem("certificate", options.certificate, names_.certificate,
                        options.certificate_file, pems.certificate));
  status.Update(LoadPem("key", options.key, names_.key, options.key_file, pems.key));
  if (!status.ok()) return status;
  const OpenSslCall call;  // Not earlier, because a fork must not wait for a slow file system.
  // By default, OpenSSL frees its state in an exit handler, which crashes our threads that still
  // run. This has no effect if the application has used OpenSSL first.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  std::string contents = DigestOf(pems.ca) + DigestOf(pems.certificate) + DigestOf(pems.key);
  if (contents != contents_) built_ = Build(pems);
  contents_ = std::move(contents);
  return built_;
}

// Replaces `context_` on success. Open sessions keep the old one alive.
absl::Status TlsContext::Build(const Pems& pems) const {
  ERR_clear_error();
  std::unique_ptr<ssl_ctx_st, TlsFree> context(SSL_CTX_new(TLS_client_method()));
  if (context == nullptr) {
    return absl::InternalError("TLS cannot be used: " + TlsReason(ERR_peek_last_error()));
  }
  Configure(context.get(), !options_.unsafe_skip_verification);
  std::string authorities = DigestOf(pems.ca);
  absl::Status status;
  if (authorities == authorities_) {
    // Parsing the system's authorities again would hold up the client's thread.
    SSL_CTX_set1_cert_store(context.get(), SSL_CTX_get_cert_store(context_.get()));
  } else {
    status = TrustAuthorities(context.get(), pems.ca);
    Pem extra;
    if (pems.ca.text.empty()) extra.text = ExtraAuthorities::Get();
    // As in Node, the certificates before a damaged one count.
    if (!extra.text.empty()) TrustAuthorities(context.get(), extra).IgnoreError();
  }
  if (status.ok()) status = ShowIdentity(context.get(), pems.certificate, pems.key);
  if (!status.ok()) return status;
  context_ = std::move(context);
  authorities_ = std::move(authorities);
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::Create(const TlsOptions& options,
                                                                     TlsFileNames names) {
  if (ForkGuard::WasOverrun()) {
    return absl::FailedPreconditionError(
        "TLS cannot be used: this process was forked while another thread was stuck, and OpenSSL "
        "may be locked for ever. Start a new process");
  }
  std::shared_ptr<const TlsContext> context(new TlsContext(options, names));
  const detail::MutexLock lock(context->mutex_);
  const absl::Status status = context->Load(options);  // Errors show the paths as they were given.
  if (!status.ok()) return status;
  return context;
}

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::CreateIfNeeded(
    bool connects_by_tls, const TlsOptions& options, TlsFileNames names) {
  if (!connects_by_tls) return nullptr;
  return Create(options, names);
}

}  // namespace holdfast::net
