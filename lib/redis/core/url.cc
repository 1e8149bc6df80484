#include "redis/core/url.h"

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "base/text.h"
#include "redis/core/node_address.h"

namespace holdfast {
namespace {

using core::ParseNumber;
using core::Printable;

struct Scheme {
  std::string_view prefix;
  bool tls = false;
  bool unix_socket = false;
};

constexpr std::array<Scheme, 4> kSchemes = {
    {{"redis://"}, {"rediss://", true}, {"unix://", false, true}, {"redis+unix://", false, true}}};
constexpr int kMaxDatabase = 1'000'000;
constexpr std::size_t kMaxUnixPath = 107;  // sockaddr_un has 108 bytes, one of which ends the path.

std::optional<std::string> PercentDecode(std::string_view text) {
  std::string decoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      decoded.push_back(text[i]);
      continue;
    }
    const std::string_view digits = text.substr(i + 1, 2);
    const bool valid =
        digits.size() == 2 && std::all_of(digits.begin(), digits.end(), absl::ascii_isxdigit);
    if (!valid) return std::nullopt;
    decoded += absl::HexStringToBytes(core::ToAbsl(digits));
    i += 2;
  }
  return decoded;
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
  return std::any_of(kSchemes.begin(), kSchemes.end(),
                     [&](const Scheme& scheme) { return url.starts_with(scheme.prefix); });
}

// Whether the text before an '@' has the parameter by which other programs accept a password. Then
// the text behind the '@' is the rest of that password, and no host.
bool HasPasswordParameter(std::string_view text) {
  const std::string lower = absl::AsciiStrToLower(core::ToAbsl(text));
  return absl::StrContains(lower, "?password=") || absl::StrContains(lower, "&password=");
}

// Each of these functions removes its part from the front of `rest`, and returns a problem or "".

std::string TakeScheme(std::string_view& rest, const Scheme*& scheme) {
  if (rest.empty()) return "it is empty (a comma too many?)";
  for (const Scheme& known : kSchemes) {
    if (rest.starts_with(known.prefix)) scheme = &known;
  }
  if (scheme == nullptr) {
    return "it must start with redis://, rediss:// (through TLS), unix:// or redis+unix://";
  }
  rest.remove_prefix(scheme->prefix.size());
  return HasSecondUrl(rest) ? "another URL follows it without a comma between them" : "";
}

std::string TakeUserInfo(std::string_view& rest, Endpoint& endpoint) {
  const std::size_t at = rest.rfind('@');
  if (at == std::string_view::npos) return "";
  if (HasPasswordParameter(rest.substr(0, at))) {
    return "the password belongs before the host, as in redis://:PASSWORD@HOST, with %40 for '@'";
  }
  if (rest.substr(0, at).find('/') != std::string_view::npos) {
    return "a '/' in the user name or the password must be written as %2F";
  }
  const std::string_view user_info = rest.substr(0, at);
  rest.remove_prefix(at + 1);
  const std::size_t colon = user_info.find(':');
  const bool has_password = colon != std::string_view::npos;
  if (user_info.find('@') != std::string_view::npos) {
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
  if (bracketed && std::count(host.begin(), host.end(), ':') < 2) {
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

std::string ReadDatabase(std::string_view digits, Endpoint& endpoint) {
  const auto database = ParseNumber<int>(digits);
  if (!database || *database < 0 || *database > kMaxDatabase) {
    // Text behind a ':' may be a password in a URL without a host; text behind '?' or '=' may be a
    // password given as a parameter.
    const bool secret = digits.find_first_of(":?=") != std::string_view::npos;
    return "database '" + (secret ? "***" : Printable(digits)) + "' is not a number";
  }
  endpoint.database = *database;
  return "";
}

std::string TakeDatabase(std::string_view& rest, Endpoint& endpoint) {
  if (rest.find('?') != std::string_view::npos) return "only unix:// has parameters behind a '?'";
  if (rest.empty() || rest == "/") return "";
  if (rest.front() != '/') return "'" + Printable(rest) + "' behind the host";
  return ReadDatabase(rest.substr(1), endpoint);
}

std::string TakePath(std::string_view& rest, Endpoint& endpoint) {
  const std::string_view encoded = rest.substr(0, rest.find('?'));
  rest.remove_prefix(encoded.size());
  if (encoded.empty()) return "no path";
  if (encoded.front() != '/') return "the path does not start with '/'";
  auto path = PercentDecode(encoded);
  if (!path) return "bad percent-encoding in the path";
  if (path->find('\0') != std::string::npos) return "\\x00 cannot be part of a path";
  if (path->size() > kMaxUnixPath) {
    return "the path has " + std::to_string(path->size()) + " bytes, and a unix socket's at most " +
           std::to_string(kMaxUnixPath);
  }
  endpoint.unix_socket = *std::move(path);
  return "";
}

std::string TakeParameters(std::string_view& rest, Endpoint& endpoint) {
  bool seen = false;
  while (!rest.empty()) {
    rest.remove_prefix(1);  // '?' or '&'
    const std::string_view parameter = rest.substr(0, rest.find('&'));
    rest.remove_prefix(parameter.size());
    const std::string_view key = parameter.substr(0, parameter.find('='));
    if (key != "db") return "parameter '" + Printable(key) + "' is not known, only db is";
    if (std::exchange(seen, true)) return "parameter 'db' is given twice";
    if (parameter.size() == key.size()) return "parameter 'db' has no value";
    std::string problem = ReadDatabase(parameter.substr(3), endpoint);
    if (!problem.empty()) return problem;
  }
  return "";
}

using Take = std::string (*)(std::string_view& rest, Endpoint& endpoint);
constexpr std::array<Take, 4> kPartsOfHostUrl = {TakeUserInfo, TakeHost, TakePort, TakeDatabase};
constexpr std::array<Take, 3> kPartsOfUnixUrl = {TakeUserInfo, TakePath, TakeParameters};

std::string ParseRest(std::string_view rest, Endpoint& endpoint) {
  const Scheme* scheme = nullptr;
  std::string problem = TakeScheme(rest, scheme);
  if (!problem.empty()) return problem;
  endpoint.tls = scheme->tls;
  if (scheme->unix_socket && rest.starts_with('/') && rest.find('@') != std::string_view::npos) {
    return "an '@' in the path must be written as %40";
  }
  const std::span<const Take> parts =
      scheme->unix_socket ? std::span<const Take>(kPartsOfUnixUrl) : kPartsOfHostUrl;
  for (const Take take : parts) {
    problem = take(rest, endpoint);
    if (!problem.empty()) return problem;
  }
  return "";
}

bool AreDigits(std::string_view text) {
  return text.find_first_not_of("0123456789") == std::string_view::npos;
}

// Encodes all characters but letters, digits and those in `plain`.
std::string PercentEncode(std::string_view text, std::string_view plain) {
  std::string encoded;
  for (const char c : text) {
    if (absl::ascii_isalnum(static_cast<unsigned char>(c)) || plain.find(c) != plain.npos) {
      encoded.push_back(c);
    } else {
      encoded += "%" + absl::AsciiStrToUpper(absl::BytesToHexString({&c, 1}));
    }
  }
  return encoded;
}

// Shows the part of a URL behind the user and the password. Parameters are hidden, since other
// programs accept passwords there.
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
  return core::InvalidArgument("node URL \"" + MaskUrl(url) + "\": " + problem);
}

std::string Endpoint::name() const {
  if (!unix_socket.empty()) return "unix:" + unix_socket;
  return core::NodeAddress{.host = host, .port = port}.name();
}

std::string FormatUrl(const Endpoint& endpoint) {
  constexpr std::string_view kUnreserved = "-._~";
  std::string user_info;
  if (!endpoint.username.empty() || !endpoint.password.empty()) {
    user_info = PercentEncode(endpoint.username, kUnreserved) +
                (endpoint.password.empty() ? "" : ":") +
                PercentEncode(endpoint.password, kUnreserved) + "@";
  }
  const std::string database = std::to_string(endpoint.database);
  if (!endpoint.unix_socket.empty()) {
    return "unix://" + user_info + PercentEncode(endpoint.unix_socket, "-._~/") +
           (endpoint.database == 0 ? "" : "?db=" + database);
  }
  // A host with an '@' is invalid. The empty login keeps the text before that '@' from being parsed
  // as a login.
  if (user_info.empty() && endpoint.host.find('@') != std::string::npos) user_info = "@";
  return (endpoint.tls ? "rediss://" : "redis://") + user_info + endpoint.name() +
         (endpoint.database == 0 ? "" : "/" + database);
}

std::string MaskUrl(std::string_view url) {
  const std::size_t scheme = url.find_first_of(":@");
  const bool schemed = scheme != std::string_view::npos && url.substr(scheme).starts_with("://");
  const std::string_view front = url.substr(0, schemed ? scheme + 3 : 0);
  const std::string_view rest = url.substr(front.size());
  const std::size_t at = rest.rfind('@');
  if (at != std::string_view::npos) {
    if (HasPasswordParameter(rest.substr(0, at))) return Printable(front) + "***";
    return Printable(front) + "***" + MaskParameters(rest.substr(at));
  }
  if (front.ends_with("unix://") && rest.starts_with('/')) {
    return Printable(front) + MaskParameters(rest);
  }
  // Text in the place of the port may be a password in a URL without a host.
  const std::size_t port = rest.find(':', rest.starts_with('[') ? rest.find(']') : 0);
  if (port == std::string_view::npos) return Printable(front) + MaskParameters(rest);
  const std::string_view behind = rest.substr(port + 1);
  if (AreDigits(behind.substr(0, behind.find('/'))) && behind.find(':') == std::string_view::npos) {
    return Printable(front) + MaskParameters(rest);
  }
  return Printable(front) + Printable(rest.substr(0, port)) + ":***";
}

}  // namespace holdfast
