// Options of TLS connections: the trusted authorities, and the client's certificate.
#ifndef HOLDFAST_TLS_H_
#define HOLDFAST_TLS_H_

#include <string>

namespace holdfast {

// The certificates and checks for TLS connections. These options apply to endpoints whose `tls` is
// set, for example by `rediss://`. They do not turn TLS on. Connections use TLS 1.2 or later, and
// never fall back to plain text.
//
// Creating a client fails with kInvalidArgument if any of these strings is set, but none of the
// servers or Sentinels in the same options uses TLS.
//
// All files and strings are in PEM form. Creating a client also fails if a certificate or key is
// invalid, or is given both as a file and as a string.
//
// The files are read again for each new connection, so you can renew certificates while the client
// runs. If a file is then missing or incomplete, or the certificate and key do not match, the
// client keeps using the last valid contents. If a handshake then fails, its error message mentions
// the problem with the files. The client's executor reads the files, so keep them on a local file
// system. The system's CA certificates are read only once.
struct TlsOptions {
  // The path of a PEM file with the certificates of one or more trusted authorities (CAs). If
  // neither this nor `ca` is set, the system's authorities are trusted.
  std::string ca_file = {};

  // The certificates of the trusted authorities as a PEM string, instead of `ca_file`.
  std::string ca = {};

  // The path of a PEM file with the client's certificate, followed by any intermediate
  // certificates. Set it if the server demands a client certificate, and set `key_file` or `key` as
  // well.
  std::string certificate_file = {};

  // The client's certificate and any intermediate certificates as a PEM string, instead of
  // `certificate_file`.
  std::string certificate = {};

  // The path of a PEM file with the private key of the client's certificate. The key must not be
  // protected by a passphrase.
  std::string key_file = {};

  // The private key of the client's certificate as a PEM string, instead of `key_file`.
  std::string key = {};

  // The host name or IP address that the server's certificate must be valid for. If this field is
  // empty, the host in the server's URL applies. Unless the name is an IP address, the client also
  // sends it in the TLS handshake (SNI).
  std::string server_name = {};

  // Turns off the verification of the server's certificate. Anybody on the network path can then
  // read and change all data. Use it only for tests, and for services whose certificates cannot be
  // verified.
  bool unsafe_skip_verification = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_TLS_H_
