// TLS as a filter between the bytes of a socket and the plaintext. The filter does not own the
// socket.
#ifndef HOLDFAST_NET_TLS_H_
#define HOLDFAST_NET_TLS_H_

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/errors.h"
#include "holdfast/tls.h"

struct ssl_ctx_st;
struct ssl_st;
struct x509_store_ctx_st;

namespace holdfast::net {

struct TlsFree {
  void operator()(ssl_ctx_st* context) const;
  void operator()(ssl_st* session) const;
};

// What messages call the files of TlsOptions.
struct TlsFileNames {
  const char* ca;
  const char* certificate;
  const char* key;
};
inline constexpr TlsFileNames kTlsFileMembers = {"ca_file", "certificate_file", "key_file"};
inline constexpr TlsFileNames kTlsFileKeys = {"caFile", "certFile", "keyFile"};

// The certificates and settings that all sessions of a client share. Each new session reads the
// files again, and gets their last usable contents. Thread-safe.
class TlsContext {
 public:
  // Reads and checks everything that `options` name.
  // Errors: kInvalidArgument names the option, the file and the problem.
  //   kFailedPrecondition: see ForkGuard::WasOverrun.
  static absl::StatusOr<std::shared_ptr<const TlsContext>> Create(
      const TlsOptions& options, TlsFileNames names = kTlsFileMembers);

  // The same, but returns null if no connection needs TLS, because reading the system's authorities
  // takes long.
  static absl::StatusOr<std::shared_ptr<const TlsContext>> CreateIfNeeded(
      bool connects_by_tls, const TlsOptions& options, TlsFileNames names = kTlsFileMembers);

 private:
  friend class TlsSession;
  struct Pems;

  TlsContext(TlsOptions options, TlsFileNames names);

  // Returns OpenSSL's state for a new session. Sets `problem` if the files cannot be used.
  ssl_st* NewSession(std::string& problem) const;
  bool LacksAuthorities() const;
  absl::Status Load(const TlsOptions& options) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Build(const Pems& pems) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const TlsOptions options_;  // With absolute paths.
  const TlsFileNames names_;
  const bool lacks_authorities_ = LacksAuthorities();

  mutable detail::CheckedMutex mutex_;
  mutable std::unique_ptr<ssl_ctx_st, TlsFree> context_ ABSL_GUARDED_BY(mutex_);
  // The digest of the authorities in `context_`.
  mutable std::string authorities_ ABSL_GUARDED_BY(mutex_);
  mutable std::string contents_ ABSL_GUARDED_BY(mutex_);  // The digest of all that was last read.
  // Whether `context_` has these contents, or why not.
  mutable absl::Status built_ ABSL_GUARDED_BY(mutex_);
};

// The TLS of one connection; each connection needs a new session. Feed() takes the data from the
// socket, and Read() returns the plaintext. Data for the socket is appended to `outgoing`:
//
//   session.Start(outgoing);                 // Once the socket is connected; send `outgoing`.
//   …                                        // Then, whenever the socket was readable:
//   session.Feed({buffer.data(), read_some(buffer)});
//   while (std::size_t size = session.Read(buffer, outgoing)) reader.Feed({buffer.data(), size});
//   …                                        // Send `outgoing`; look at state().
//
// A session holds only the data that was fed but not read, the data that was written but cannot be
// sent yet, and two records of 16 KiB. Not thread-safe.
class TlsSession {
 public:
  enum class State {
    kHandshaking,  // Nothing is verified yet.
    kReady,        // The server is verified.
    kFailed,       // error() says why. `outgoing` may contain an alert to send.
    kClosed,       // Closed by the server's close_notify, FeedEnd or Close.
  };

  // The server's certificate must be for `host`, a name or an IP address, unless
  // `TlsOptions::server_name` is set. For `seed_host`, see Endpoint. A session may outlive its
  // context.
  TlsSession(const TlsContext& context, const std::string& host, const std::string& seed_host = "");
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  void Start(std::string& outgoing);

  // Copies `ciphertext`, so that Read() may write to the same buffer.
  void Feed(std::string_view ciphertext);

  // Must be called at the end of the socket's data, after all data was read. A server that ends
  // without close_notify, as Redis does, has also closed the connection: replies contain their
  // lengths, so a truncated reply cannot pass for a complete one.
  void FeedEnd();

  // Continues the handshake, and returns the number of bytes of plaintext that are in `buffer` now.
  // 0 means that more data must be fed, or that the session has ended.
  std::size_t Read(std::span<char> buffer, std::string& outgoing);

  // Data that is written before the session is ready will be sent by a Read(). After the end of the
  // session, data is ignored.
  void Write(std::string_view plaintext, std::string& outgoing);

  // Sends close_notify. The caller need not wait for the server's answer.
  void Close(std::string& outgoing);

  State state() const { return state_; }

  // Whether the server has answered in TLS yet.
  bool heard() const { return heard_; }

  // Returns a text about the server, such as "its certificate has expired": why the session is
  // kFailed or kClosed, or what a session that is still kHandshaking waits for. Empty while the
  // session is kReady. Until the server has sent data, it also names unusable certificate files.
  std::string error() const;
  NodeCause cause() const { return cause_; }

 private:
  static int OnVerified(int ok, x509_store_ctx_st* verification);
  void VerifyName(const std::string& name);
  void AcceptSeed(const std::string& name);

  // Sets the state after an OpenSSL call that was no success.
  void Judge(int result);
  void End(State state, std::string error);
  void Advance(std::string& outgoing);
  // Returns how many bytes of `plaintext` OpenSSL has taken.
  std::size_t Encrypt(std::string_view plaintext, std::string& outgoing);
  // Appends the data that OpenSSL wants to send to `outgoing`, and returns its size.
  std::size_t Flush(std::string& outgoing);

  const std::string name_;    // The certificate must be for this name,
  std::string seed_name_;     // or for this one, unless it is empty.
  std::string unsent_;        // Plaintext that cannot be sent yet.
  std::string verification_;  // The problem with the certificate.
  bool lacks_authorities_ = false;
  NodeCause verification_cause_ = NodeCause::kOther;
  std::string error_;
  NodeCause cause_ = NodeCause::kOther;
  std::string files_problem_;  // Why the session has older certificates than the files.
  State state_ = State::kHandshaking;
  bool heard_ = false;
  const std::unique_ptr<ssl_st, TlsFree> ssl_;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_TLS_H_
