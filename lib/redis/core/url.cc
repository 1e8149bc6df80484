#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "base/text.h"
#include "holdfast/endpoint.h"
#include "redis/core/node_address.h"
#include "redis/core/url_query.h"

namespace holdfast {
namespace {

using core::ParseNumber;
using core::PercentDecode;
using core::PercentEncode;
using core::Printable;

struct Scheme {
  std::string_view prefix;
  bool tls = false;
  bool unix_socket = false;
};

constexpr std::array<Scheme, 7> kSchemes = {{{"redis://"},
                                             {"rediss://", true},
                                             {"valkey://"},
                                             {"valkeys://", true},
                                             {"unix://", false, true},
                                             {"redis+unix://", false, true},
                                             {"redis+socket://", false, true}}};
constexpr std::size_t kMaxUnixPath = 107;  // sockaddr_un has 108 bytes, one of which ends the path.

constexpr char kAlternativeServers[] =
    "it lists alternative servers with ';', as Celery does, but all clients must lock on the same "
    "ones: name one server, or independent ones with commas";

bool AreDigits(std::string_view text) {
  return text.find_first_not_of("0123456789") == std::string_view::npos;
}

bool IsHostCharacter(unsigned char c, bool bracketed) {
  if (absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_') return true;
  return bracketed && (c == ':' || c == '%');
}

// Whether a second URL follows behind white space, as in a list without commas.
bool HasSecondUrl(std::string_view url) {
  constexpr std::string_view kWhiteSpace = " \t\r\n\v\f";
  const std::size_t end = std::min(url.find_first_of(kWhiteSpace), url.size());
  url.remove_prefix(std::min(url.find_first_not_of(kWhiteSpace, end), url.size()));
  return std::ranges::any_of(kSchemes,
                             [&](const Scheme& scheme) { return url.starts_with(scheme.prefix); });
}

// Whether the text before an '@' ends in a query. Then the text behind the '@' is the rest of a
// value, and no host. A password may have a '?', too, but does not look like an address before it.
bool EndsInQuery(std::string_view text) {
  const std::string lower = absl::AsciiStrToLower(core::ToAbsl(text));
  if (lower.contains("?password=") || lower.contains("&password=")) return true;
  const std::string_view front = text.substr(0, text.find('?'));
  if (front == text || !core::StartsWithParameter(text.substr(front.size() + 1))) return false;
  const std::size_t colon = front.rfind(':');
  return colon == front.npos || front.find_first_of("/@") != front.npos ||
         (colon > 0 && AreDigits(front.substr(colon + 1)));
}

bool HasSentinelScheme(std::string_view url) {
  const std::string_view scheme = url.substr(0, url.find(':'));
  return scheme.contains("sentinel") && url.substr(scheme.size()).starts_with("://");
}

// Each of these functions removes its part from the front of `rest`, and returns a problem or "".

std::string TakeScheme(std::string_view& rest, const Scheme*& scheme) {
  if (rest.empty()) return "it is empty (a comma too many?)";
  for (const Scheme& known : kSchemes) {
    if (rest.starts_with(known.prefix)) scheme = &known;
  }
  if (scheme == nullptr) {
    if (HasSentinelScheme(rest)) return core::kSentinelUrlProblem;
    if (rest.starts_with("fake://")) {
      return "fake:// works only in the Node and Python packages, as the only server in a URL, "
             "object or JSON text, or in HOLDFAST_NODES. `holdfast nodes up` starts real servers";
    }
    return "it must start with redis://, rediss:// (through TLS), unix:// or redis+unix://, or "
           "with valkey:// or valkeys://";
  }
  rest.remove_prefix(scheme->prefix.size());
  return HasSecondUrl(rest) ? "another URL follows it without a comma between them" : "";
}

std::string TakeUserInfo(std::string_view& rest, Endpoint& endpoint) {
  const std::size_t at = rest.rfind('@');
  if (at == std::string_view::npos) return "";
  if (EndsInQuery(rest.substr(0, at))) {
    return "an '@' in a parameter must be written as %40, and a '?' in a password as %3F";
  }
  if (rest.substr(0, at).contains('/')) {
    return "a '/' in the user name or the password must be written as %2F";
  }
  const std::string_view user_info = rest.substr(0, at);
  rest.remove_prefix(at + 1);
  const std::size_t colon = user_info.find(':');
  const bool has_password = colon != std::string_view::npos;
  if (user_info.contains('@')) {
    return "an '@' in the user name or the password must be written as %40";
  }
  auto username = PercentDecode(user_info.substr(0, colon));
  auto password = PercentDecode(has_password ? user_info.substr(colon + 1) : "");
  if (!username) return "bad percent-encoding in the user name";
  if (!password) return "bad percent-encoding in the password";
  endpoint.username = *std::move(username);
  endpoint.password = *std::move(password);
  return "";
}

std::string TakeHost(std::string_view& rest, Endpoint& endpoint) {
  const bool bracketed = rest.starts_with('[');
  if (bracketed) rest.remove_prefix(1);
  const std::size_t end = bracketed ? rest.find(']') : rest.find_first_of(":/?");
  if (bracketed && end == std::string_view::npos) return "'[' without ']'";
  std::string host(rest.substr(0, end));
  rest.remove_prefix(host.size() + (bracketed ? 1 : 0));
  // One spelling for each host, so that a node given twice is noticed.
  absl::AsciiStrToLower(&host);
  for (const char& c : host) {
    if (!IsHostCharacter(static_cast<unsigned char>(c), bracketed)) {
      return "'" + Printable({&c, 1}) + "' cannot be part of a host";
    }
  }
  if (bracketed && std::ranges::count(host, ':') < 2) {
    return "no IPv6 address between '[' and ']'";
  }
  if (!host.empty()) endpoint.host = std::move(host);
  return "";
}

std::string TakePort(std::string_view& rest, Endpoint& endpoint) {
  if (!rest.starts_with(':')) return "";
  const std::string_view digits = rest.substr(1, rest.find_first_of("/?") - 1);
  const auto port = ParseNumber<std::uint32_t>(digits);
  if (!port || *port == 0 || *port > 65535) {
    return "the port is not a number from 1 to 65535";
  }
  endpoint.port = static_cast<std::uint16_t>(*port);
  rest.remove_prefix(1 + digits.size());
  return "";
}

std::string ReadAnyQuery(std::string_view rest, bool has_database, Endpoint& endpoint) {
  return rest.empty() ? "" : core::ReadQuery(rest.substr(1), has_database, endpoint);
}

std::string TakeDatabaseAndQuery(std::string_view& rest, Endpoint& endpoint) {
  const std::string_view path = rest.substr(0, rest.find('?'));
  if (!path.empty() && path.front() != '/') return "'" + Printable(path) + "' behind the host";
  const std::size_t slashes = path.starts_with("//") ? 2 : 1;  // Celery writes two.
  const bool has_database = path.size() > slashes;
  std::string problem =
      has_database ? core::ReadDatabase(path.substr(slashes), endpoint.database) : "";
  if (!problem.empty()) return problem;
  return ReadAnyQuery(std::exchange(rest, {}).substr(path.size()), has_database, endpoint);
}

std::string TakePath(std::string_view& rest, Endpoint& endpoint) {
  const std::string_view encoded = rest.substr(0, rest.find('?'));
  rest.remove_prefix(encoded.size());
  if (encoded.empty()) return "no path";
  if (encoded.front() != '/') return "the path does not start with '/'";
  auto path = PercentDecode(encoded);
  if (!path) return "bad percent-encoding in the path";
  if (path->contains('\0')) return "\\x00 cannot be part of a path";
  if (path->size() > kMaxUnixPath) {
    return "the path has " + std::to_string(path->size()) + " bytes, and a unix socket's at most " +
           std::to_string(kMaxUnixPath);
  }
  endpoint.unix_socket = *std::move(path);
  return "";
}

std::string TakeQuery(std::string_view& rest, Endpoint& endpoint) {
  return ReadAnyQuery(std::exchange(rest, {}), /*has_database=*/false, endpoint);
}

using Take = std::string (*)(std::string_view& rest, Endpoint& endpoint);
constexpr std::array<Take, 4> kPartsOfHostUrl = {TakeUserInfo, TakeHost, TakePort,
                                                 TakeDatabaseAndQuery};
constexpr std::array<Take, 3> kPartsOfUnixUrl = {TakeUserInfo, TakePath, TakeQuery};

std::string ParseRest(std::string_view rest, Endpoint& endpoint, bool may_quote = true) {
  const Scheme* scheme = nullptr;
  std::string problem = TakeScheme(rest, scheme);
  if (!problem.empty()) return problem;
  endpoint.tls = scheme->tls;
  if (scheme->unix_socket && rest.starts_with('/') && rest.contains('@')) {
    return "an '@' in the path must be written as %40, and so must one in a parameter";
  }
  const std::span<const Take> parts =
      scheme->unix_socket ? std::span<const Take>(kPartsOfUnixUrl) : kPartsOfHostUrl;
  const bool is_list = rest.contains(";" + std::string(scheme->prefix));
  for (const Take take : parts) {
    problem = take(rest, endpoint);
    if (problem.empty()) continue;
    if (is_list) return kAlternativeServers;
    // Only the problems of the last part quote more than one character.
    return may_quote || take != parts.back() ? problem : "not a valid address";
  }
  return "";
}

// Shows the part of a URL behind the user and the password. Parameters are hidden, since they
// may have a password.
std::string MaskParameters(std::string_view rest) {
  const std::size_t question_mark = rest.find('?');
  if (question_mark == std::string_view::npos) return Printable(rest);
  const std::string_view parameters = rest.substr(question_mark + 1);
  if (parameters.starts_with("db=") && AreDigits(parameters.substr(3))) return Printable(rest);
  return Printable(rest.substr(0, question_mark)) + "?***";
}

}  // namespace

absl::StatusOr<Endpoint> ParseUrl(std::string_view url) {
  url = core::ToStd(absl::StripAsciiWhitespace(core::ToAbsl(url)));
  Endpoint endpoint;
  const std::string problem = ParseRest(url, endpoint);
  if (problem.empty()) return endpoint;
  return core::InvalidArgument("server URL \"" + MaskUrl(url) + "\": " + problem);
}

std::string core::UnquotedUrlProblem(std::string_view url) {
  Endpoint unused;
  return ParseRest(ToStd(absl::StripAsciiWhitespace(ToAbsl(url))), unused, /*may_quote=*/false);
}

std::string Endpoint::name() const {
  if (!unix_socket.empty()) return "unix:" + unix_socket;
  return core::NodeAddress{.host = host, .port = port}.name();
}

std::string FormatUrl(const Endpoint& endpoint) {
  std::string user_info;
  if (!endpoint.username.empty() || !endpoint.password.empty()) {
    user_info = PercentEncode(endpoint.username) + (endpoint.password.empty() ? "" : ":") +
                PercentEncode(endpoint.password) + "@";
  }
  const std::string database = std::to_string(endpoint.database);
  const bool is_unix = !endpoint.unix_socket.empty();
  std::string query = (is_unix && endpoint.database != 0 ? "&db=" + database : "") +
                      core::FormatSettings(endpoint.settings);
  if (!query.empty()) query.front() = '?';
  if (is_unix) return "unix://" + user_info + PercentEncode(endpoint.unix_socket, "/") + query;
  // A host with an '@' is invalid. The empty login keeps the text before that '@' from being parsed
  // as a login.
  if (user_info.empty() && endpoint.host.contains('@')) user_info = "@";
  // So is one with a '?', which must not begin a query.
  const std::string address = absl::StrReplaceAll(endpoint.name(), {{"?", "%3F"}});
  return (endpoint.tls ? "rediss://" : "redis://") + user_info + address +
         (endpoint.database == 0 ? "" : "/" + database) + query;
}

std::string MaskUrl(std::string_view url) {
  const std::size_t scheme = url.find_first_of(":@");
  const bool schemed = scheme != std::string_view::npos && url.substr(scheme).starts_with("://");
  const std::string_view front = url.substr(0, schemed ? scheme + 3 : 0);
  const std::string_view rest = url.substr(front.size());
  const std::size_t at = rest.rfind('@');
  if (at != std::string_view::npos) {
    // The '@' may be in the value of a parameter, also of an unknown one.
    const bool in_value = rest.find('=', rest.find('?')) < at || EndsInQuery(rest.substr(0, at));
    if (in_value) return Printable(front) + "***";
    return Printable(front) + "***" + MaskParameters(rest.substr(at));
  }
  if (front.ends_with("unix://") && rest.starts_with('/')) {
    return Printable(front) + MaskParameters(rest);
  }
  // Text in the place of the port may be a password in a URL without a host.
  const std::size_t port = rest.find(':', rest.starts_with('[') ? rest.find(']') : 0);
  const std::size_t query = rest.find('?');
  if (port == rest.npos || port > query) return Printable(front) + MaskParameters(rest);
  const bool has_query = query != rest.npos && core::StartsWithParameter(rest.substr(query + 1));
  const std::string_view behind = rest.substr(0, has_query ? query : rest.npos).substr(port + 1);
  if (AreDigits(behind.substr(0, behind.find('/'))) && !behind.contains(':')) {
    return Printable(front) + MaskParameters(rest);
  }
  return Printable(front) + Printable(rest.substr(0, port)) + ":***";
}

}  // namespace holdfast
