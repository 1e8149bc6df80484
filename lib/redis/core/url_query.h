// The query of a URL, with the parameters of redis-py, ioredis and go-redis
// (docs/reference/configuration.md).
#ifndef HOLDFAST_REDIS_CORE_URL_QUERY_H_
#define HOLDFAST_REDIS_CORE_URL_QUERY_H_

#include <optional>
#include <string>
#include <string_view>

#include "holdfast/endpoint.h"

namespace holdfast::core {

inline constexpr char kSentinelUrlProblem[] =
    "one URL cannot name a Sentinel group: set `sentinel` in the configuration, "
    "write --sentinel redis://a:26379,redis://b:26379 "
    "--sentinel-master NAME, or see docs/advanced/servers.md";

// Returns why ParseUrl refuses `url`, for a text that may have a secret in any place.
std::string UnquotedUrlProblem(std::string_view url);

std::optional<std::string> PercentDecode(std::string_view text);
// Encodes all characters but letters, digits, "-._~" and those in `plain`.
std::string PercentEncode(std::string_view text, std::string_view plain = "");

// These return a problem, or "". No problem shows a text that may be a password.
std::string ReadDatabase(std::string_view digits, int& database);
// `query` is the text behind the '?'. `has_database`: the URL's path has named a database.
std::string ReadQuery(std::string_view query, bool has_database, Endpoint& endpoint);

// Whether `query` begins with the name of a known parameter and '='.
bool StartsWithParameter(std::string_view query);

// Returns "&name=value" for each setting that is set.
std::string FormatSettings(const UrlSettings& settings);

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_URL_QUERY_H_
