#include "redis/core/url_query.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/text.h"
#include "base/time.h"
#include "redis/core/limits.h"

namespace holdfast::core {
namespace {

// Whether `word` is one of the words of `list`, which have spaces between them.
bool IsAmong(std::string_view word, std::string_view list) {
  const auto words = absl::StrSplit(ToAbsl(list), ' ');
  return std::find(words.begin(), words.end(), ToAbsl(word)) != words.end();
}

std::optional<bool> SwitchOf(const std::string& value) {
  const std::string lower = absl::AsciiStrToLower(value);
  if (IsAmong(lower, "true 1 yes")) return true;
  if (IsAmong(lower, "false 0 no")) return false;
  return std::nullopt;
}

struct QueryState {
  Endpoint& endpoint;
  bool has_database = false;
  bool begins_with_db = false;
  std::optional<bool> tls = {};
  bool needs_tls = false;
};

// Readers get a decoded value that is not empty. They return what is wrong with it, or "".
using ParameterReader = std::string (*)(const std::string& value, QueryState& query);

constexpr char kContradiction[] = "contradicts another part of the URL: keep only one of them";
constexpr char kNoSwitch[] = "must be true or false";
constexpr char kVerificationOff[] =
    "switches the verification of certificates off, which a URL cannot do: remove it, and name the "
    "server's CA in ssl_ca_certs. If there is no CA file, as on Heroku, use "
    "--unsafe-skip-tls-verification or the TLS option `unsafe_skip_verification` "
    "(unsafeSkipVerification). With the URL in HOLDFAST_NODES, you can also set "
    "HOLDFAST_UNSAFE_SKIP_TLS_VERIFICATION=true";

// The libraries do not agree on which of two values counts.
template <class Value>
std::string SetOnce(const Value& value, Value& field) {
  if (field != Value() && field != value) return kContradiction;
  field = value;
  return "";
}

template <std::string Endpoint::* kField>
std::string ReadLoginPart(const std::string& value, QueryState& query) {
  return SetOnce(value, query.endpoint.*kField);
}

std::string ReadClientName(const std::string& value, QueryState& query) {
  return SetOnce(value, query.endpoint.settings.client_name);
}

template <std::string UrlSettings::* kField>
std::string ReadTlsFile(const std::string& value, QueryState& query) {
  query.needs_tls = true;
  if (value.contains('\0')) return "has \\x00, which cannot be part of a path";
  return SetOnce(value, query.endpoint.settings.*kField);
}

enum class BareNumber { kSeconds, kMilliseconds };

// A time of 0 or less means "no limit" elsewhere. Here the client's own limit stays.
template <milliseconds UrlSettings::* kField, BareNumber kUnit>
std::string ReadTimeout(const std::string& value, QueryState& query) {
  const bool in_seconds = kUnit == BareNumber::kSeconds;
  const bool bare = value.find_first_not_of("-.0123456789") == value.npos;
  absl::Duration time;
  if (!absl::ParseDuration(bare ? value + (in_seconds ? "s" : "ms") : value, &time) ||
      time > absl::Hours(1)) {
    return absl::StrCat("must be at most 1 h: a number of ",
                        in_seconds ? "seconds" : "milliseconds", ", or a time such as 500ms");
  }
  if (time <= absl::ZeroDuration()) return "";
  return SetOnce(absl::ToChronoMilliseconds(absl::Ceil(time, absl::Milliseconds(1))),
                 query.endpoint.settings.*kField);
}

std::string ReadTlsSwitch(const std::string& value, QueryState& query) {
  const std::optional<bool> on = SwitchOf(value);
  if (!on) return kNoSwitch;
  if (*on && !query.endpoint.unix_socket.empty()) return "does not apply to a unix socket";
  if (query.endpoint.tls && !*on) return kContradiction;
  return SetOnce(on, query.tls);
}

std::string ReadDisposable(const std::string& value, QueryState& query) {
  const std::optional<bool> on = SwitchOf(value);
  if (!on) return kNoSwitch;
  query.endpoint.settings.disposable = *on;
  return "";
}

// `kVerifies` is the value under which the server's certificate is verified.
template <bool kVerifies>
std::string ReadVerification(const std::string& value, QueryState&) {
  const std::optional<bool> on = SwitchOf(value);
  if (!on) return kNoSwitch;
  return *on == kVerifies ? "" : kVerificationOff;
}

// For a client, Python's `optional` means the same as `required`.
std::string ReadCertificateDemand(const std::string& value, QueryState& query) {
  const std::string lower = absl::AsciiStrToLower(value);
  if (IsAmong(lower, "none cert_none 0")) return kVerificationOff;
  query.needs_tls = true;
  return IsAmong(lower, "required cert_required 2 optional cert_optional 1") ? ""
                                                                             : "must be required";
}

// Parameters with a reader are honoured, those with a refusal are errors, and the rest is ignored.
struct ParameterKind {
  std::string_view names;
  ParameterReader read = nullptr;
  const char* refusal = nullptr;
};

constexpr auto kConnectTimeout = &UrlSettings::connect_timeout;
constexpr auto kCommandTimeout = &UrlSettings::command_timeout;

constexpr ParameterKind kParameterKinds[] = {
    {"db virtual_host"},  // See ReadParameter().
    {"username", ReadLoginPart<&Endpoint::username>},
    {"password", ReadLoginPart<&Endpoint::password>},
    {"ssl tls", ReadTlsSwitch},
    {"disposable", ReadDisposable},
    {"client_name connectionName", ReadClientName},
    {"socket_connect_timeout dial_timeout", ReadTimeout<kConnectTimeout, BareNumber::kSeconds>},
    {"connectTimeout", ReadTimeout<kConnectTimeout, BareNumber::kMilliseconds>},
    {"socket_timeout read_timeout", ReadTimeout<kCommandTimeout, BareNumber::kSeconds>},
    {"commandTimeout", ReadTimeout<kCommandTimeout, BareNumber::kMilliseconds>},
    {"ssl_ca_certs", ReadTlsFile<&UrlSettings::ca_file>},
    {"ssl_certfile", ReadTlsFile<&UrlSettings::certificate_file>},
    {"ssl_keyfile", ReadTlsFile<&UrlSettings::key_file>},
    {"ssl_cert_reqs", ReadCertificateDemand},
    {"ssl_check_hostname rejectUnauthorized", ReadVerification<true>},
    {"skip_verify", ReadVerification<false>},
    // redis-py
    {"protocol decode_responses encoding encoding_errors health_check_interval legacy_responses "
     "lib_name lib_version max_connections retry_on_error retry_on_timeout socket_keepalive "
     "socket_read_size"},
    // ioredis
    {"autoResendUnfulfilledCommands autoResubscribe disconnectTimeout dropBufferSupport "
     "enableAutoPipelining enableOfflineQueue enableReadyCheck family keepAlive lazyConnect "
     "maxLoadingRetryTime maxRetriesPerRequest noDelay readOnly showFriendlyErrorStack "
     "socketTimeout stringNumbers"},
    // go-redis
    {"conn_max_idle_time conn_max_lifetime conn_max_lifetime_jitter context_timeout_enabled "
     "dialer_retries dialer_retry_timeout disable_identity identity_suffix idle_timeout "
     "max_active_conns max_concurrent_dials max_conn_age max_idle_conns max_redirects max_retries "
     "max_retry_backoff min_idle_conns min_retry_backoff pipeline_min_idle_conns "
     "pipeline_pool_size pipeline_read_buffer_size pipeline_write_buffer_size pool_fifo pool_size "
     "pool_timeout read_buffer_size read_only route_by_latency route_randomly write_buffer_size "
     "write_timeout"},
    {"master_name name sentinels sentinelUsername sentinelPassword", nullptr,
     "belongs to a Sentinel group, which one URL cannot name: use --sentinel URL,URL "
     "--sentinel-master NAME, or see docs/advanced/servers.md"},
    {"timeout connect_timeout", nullptr,
     "has different meanings and units in different libraries: write dial_timeout=5s for "
     "connecting, or read_timeout=5s for commands"},
    {"keyPrefix", nullptr,
     "would change the keys of locks: use the setting keyPrefix (--key-prefix), or the cache's "
     "prefix"},
    {"credential_provider", nullptr,
     "names Python code: use HOLDFAST_PASSWORD_COMMAND, or see docs/advanced/security.md"},
    {"addr", nullptr, "names a further server: give each server a URL of its own"},
    {"host port path", nullptr, "belongs before the '?', as in redis://HOST:PORT or unix:///PATH"},
    {"ssl_ca_data ssl_ca_path", nullptr, "is not supported: name one PEM file in ssl_ca_certs"},
    {"ssl_password", nullptr, "is not supported: the key file must have no passphrase"},
    {"ssl_ciphers ssl_min_version ssl_include_verify_flags ssl_exclude_verify_flags "
     "ssl_validate_ocsp ssl_validate_ocsp_stapled ssl_ocsp_expected_cert",
     nullptr,
     "is not supported: Holdfast uses TLS 1.2 or later with OpenSSL's defaults, and checks no "
     "revocations. Remove the parameter if that is enough"},
};

const ParameterKind* KindOfParameter(std::string_view name) {
  const auto found = std::ranges::find_if(
      kParameterKinds, [&](const ParameterKind& kind) { return IsAmong(name, kind.names); });
  return found == std::end(kParameterKinds) ? nullptr : found;
}

std::string ReadValue(ParameterReader read, std::string_view encoded, QueryState& query) {
  // The other libraries read '+' as a space and end the query at '#', which few users intend.
  if (encoded.find_first_of("+#") != encoded.npos) {
    return "is ambiguous: write %2B for '+', %20 for a space, and %23 for '#'";
  }
  const std::optional<std::string> value = PercentDecode(encoded);
  if (!value) return "has bad percent-encoding";
  return value->empty() ? "" : read(*value, query);
}

std::string ReadParameter(const ParameterKind& kind, std::string_view name,
                          std::optional<std::string_view> value, QueryState& query) {
  std::string problem;
  if (kind.refusal != nullptr) {
    problem = kind.refusal;
  } else if (!value) {
    problem = "has no value";
  } else if (name == "db" || name == "virtual_host") {
    const int before = query.endpoint.database;
    problem = ReadDatabase(*value, query.endpoint.database);
    // Behind another parameter, the text may be the rest of a password.
    if (!problem.empty() && query.begins_with_db && name == "db") return problem;
    if (!problem.empty()) problem = "is not a number";
    if (query.has_database && before != query.endpoint.database) problem = kContradiction;
    query.has_database = true;
  } else if (kind.read != nullptr) {
    problem = ReadValue(kind.read, *value, query);
  }
  return problem.empty() ? "" : absl::StrCat("parameter '", ToAbsl(name), "' ", problem);
}

// The name is not shown if it may be part of a password.
std::string UnknownParameter(std::string_view name, bool has_value, bool behind_password) {
  const auto is_plain = [](char c) { return absl::ascii_isalnum(c) || c == '_' || c == '.'; };
  if (behind_password) {
    return "a parameter behind the password is not known; an '&' in a password must be written as "
           "%26";
  }
  const bool shown = has_value && name.size() <= 40 && std::ranges::all_of(name, is_plain);
  return (shown ? "parameter '" + std::string(name) + "'" : "a parameter") +
         " is not known: correct its spelling, or remove it. docs/reference/configuration.md lists "
         "the known ones, such as disposable and ssl_ca_certs";
}

}  // namespace

std::optional<std::string> PercentDecode(std::string_view text) {
  std::string decoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      decoded.push_back(text[i]);
      continue;
    }
    const std::string_view digits = text.substr(i + 1, 2);
    unsigned char byte = 0;
    const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16);
    if (parsed.ptr - digits.data() != 2) {
      return std::nullopt;
    }
    decoded.push_back(static_cast<char>(byte));
    i += 2;
  }
  return decoded;
}

std::string PercentEncode(std::string_view text, std::string_view plain) {
  std::string encoded;
  for (const char c : text) {
    if (absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
        std::string_view("-._~").contains(c) || plain.contains(c)) {
      encoded.push_back(c);
    } else {
      encoded += "%" + absl::AsciiStrToUpper(absl::BytesToHexString({&c, 1}));
    }
  }
  return encoded;
}

std::string ReadDatabase(std::string_view digits, int& database) {
  const auto number = ParseNumber<int>(digits);
  if (!number || *number < 0 || *number > kMaxDatabase) {
    // Text behind a ':' may be a password in a URL without a host; text behind '?' or '=' may be a
    // password given as a parameter.
    const bool secret = digits.find_first_of(":?=") != std::string_view::npos;
    return "database '" + (secret ? "***" : Printable(digits)) + "' is not a number";
  }
  database = *number;
  return "";
}

std::string ReadQuery(std::string_view query, bool has_database, Endpoint& endpoint) {
  QueryState state = {endpoint, has_database, query.starts_with("db=")};
  std::set<std::string_view> seen;
  for (const absl::string_view piece : absl::StrSplit(ToAbsl(query), '&', absl::SkipEmpty())) {
    const std::string_view parameter = ToStd(piece);
    const std::string_view name = parameter.substr(0, parameter.find('='));
    std::optional<std::string_view> value;
    if (name.size() < parameter.size()) value = parameter.substr(name.size() + 1);
    const ParameterKind* const kind = KindOfParameter(name);
    if (kind == nullptr) {
      return UnknownParameter(name, value.has_value(), seen.contains("password"));
    }
    if (!seen.insert(name).second) return "parameter '" + std::string(name) + "' is given twice";
    std::string problem = ReadParameter(*kind, name, value, state);
    if (!problem.empty()) return problem;
  }
  endpoint.tls = state.tls.value_or(endpoint.tls);
  if (!state.needs_tls || endpoint.tls) return "";
  return "it has parameters for TLS, but does not switch TLS on: start it with rediss://";
}

bool StartsWithParameter(std::string_view query) {
  const std::size_t sign = query.find('=');
  return sign != query.npos && KindOfParameter(query.substr(0, sign)) != nullptr;
}

std::string FormatSettings(const UrlSettings& settings) {
  std::string text;
  const auto add_text = [&text](const char* name, const std::string& value) {
    if (!value.empty()) absl::StrAppend(&text, "&", name, "=", PercentEncode(value, "/"));
  };
  const auto add_time = [&text](const char* name, milliseconds time) {
    if (time.count() != 0) absl::StrAppend(&text, "&", name, "=", time.count(), "ms");
  };
  add_text("client_name", settings.client_name);
  add_time("dial_timeout", settings.connect_timeout);
  add_time("read_timeout", settings.command_timeout);
  add_text("ssl_ca_certs", settings.ca_file);
  add_text("ssl_certfile", settings.certificate_file);
  add_text("ssl_keyfile", settings.key_file);
  if (settings.disposable) text += "&disposable=true";
  return text;
}

}  // namespace holdfast::core
