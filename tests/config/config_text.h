// A configuration as text, for tables of tests.
#ifndef HOLDFAST_TESTS_CONFIG_CONFIG_TEXT_H_
#define HOLDFAST_TESTS_CONFIG_CONFIG_TEXT_H_

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "config/expect.h"

namespace holdfast::testing {

inline std::string Shown(const std::string& text) { return text; }
inline std::string Shown(bool flag) { return flag ? "yes" : "no"; }
inline std::string Shown(std::chrono::milliseconds time) {
  return time == kWaitForever ? "forever" : absl::StrCat(time.count(), "ms");
}
template <class Number>
inline std::string Shown(Number number) {
  return absl::StrCat(number);
}

// The options that differ from the defaults, in a fixed order.
class OptionsText {
 public:
  void Add(std::string part) { parts_.push_back(std::move(part)); }

  template <class Value>
  void Add(const char* name, const Value& value, const Value& usual) {
    if (value != usual) Add(absl::StrCat(name, " ", Shown(value)));
  }

  std::string Join() const { return absl::StrJoin(parts_, "; "); }

 private:
  std::vector<std::string> parts_;
};

inline std::string ClusterOf(const std::vector<std::string>& roots) {
  return "cluster " + absl::StrJoin(roots, " ");
}

inline void AddPlaces(const Config& config, OptionsText& text) {
  std::vector<std::string> locks = config.locks.nodes;
  for (const auto& roots : config.locks.clusters) locks.push_back(ClusterOf(roots));
  const std::string place = absl::StrJoin(locks, " ");
  if (!config.locks.cache.has_value()) return text.Add("locks on " + place);
  const RedisOptions redis = DataOf(config);
  const std::string data =
      redis.cluster.empty() ? FormatUrl(redis.server) : ClusterOf(redis.cluster);
  text.Add(data == place ? data : "data on " + data);
  if (data != place) text.Add("locks on " + place);
  if (redis.cluster.empty()) return;
  text.Add("other nodes like", FormatUrl(redis.server), FormatUrl(Endpoint()));
  for (const auto& [node, login] : redis.cluster_credentials) {
    text.Add(absl::StrCat("login of ", node, " ", login.first, login.second));
  }
}

inline std::size_t CountPem(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, "-----BEGIN ");
  return parts.size() - 1;
}

inline std::string TextOf(const TlsOptions& tls) {
  OptionsText text;
  text.Add("authorities", CountPem(tls.ca), std::size_t{0});
  text.Add("certificates", CountPem(tls.certificate), std::size_t{0});
  text.Add("keys", CountPem(tls.key), std::size_t{0});
  text.Add("server name", tls.server_name, {});
  text.Add("unverified", tls.unsafe_skip_verification, false);
  return text.Join();
}

inline void AddConnection(const Config& config, OptionsText& text) {
  if (!config.locks.cache.has_value()) return;
  const RedisOptions& redis = *config.locks.cache;
  const RedisOptions usual;
  const std::string tls = TextOf(redis.tls);
  if (!tls.empty()) text.Add(tls);
  text.Add("TLS of the locks", TextOf(config.locks.tls), tls);
  text.Add("client name", redis.client_name, usual.client_name);
  text.Add("connect timeout", redis.connect_timeout, usual.connect_timeout);
  text.Add("connect timeout of the locks", config.locks.connect_timeout, redis.connect_timeout);
  text.Add("command timeout", redis.command_timeout, usual.command_timeout);
  if (redis.reconnect) {
    const auto pause = redis.reconnect(0, absl::OkStatus()).pause();
    text.Add("reconnects " + (pause.has_value() ? "after " + Shown(*pause) : "never"));
  }
  text.Add("offline queue", redis.offline_queue, usual.offline_queue);
  text.Add("redirections", redis.max_redirections, usual.max_redirections);
}

// The defaults of the packages that alova uses for locks.
inline Config AlovasLocks() {
  Config config;
  config.locks.key_prefix = "";
  config.lock.ttl = std::chrono::seconds(5);
  config.lock.wait = kWaitForever;
  config.lock.max_attempts = 11;
  config.atomize.retry_delay = std::chrono::milliseconds(100);
  config.atomize.retry_jitter = std::chrono::milliseconds(0);
  return config;
}

inline void AddLocks(const Config& config, OptionsText& text) {
  const bool alova = config.locks.key_prefix.empty();
  if (alova) text.Add("alova's locks");
  const Config usual = alova ? AlovasLocks() : Config();
  text.Add("lock prefix", config.locks.key_prefix, usual.locks.key_prefix);
  text.Add("longest ttl", config.locks.max_ttl, usual.locks.max_ttl);
  text.Add("ttl", config.lock.ttl, usual.lock.ttl);
  text.Add("wait", config.lock.wait, usual.lock.wait);
  text.Add("attempts", config.lock.max_attempts, usual.lock.max_attempts);
  text.Add("pause", config.lock.retry_delay, usual.lock.retry_delay);
  text.Add("jitter", config.lock.retry_jitter, usual.lock.retry_jitter);
  text.Add("atomize channel", absl::StrJoin(config.atomize.channel.list(), " "),
           absl::StrJoin(usual.atomize.channel.list(), " "));
  text.Add("atomize ttl", config.atomize.ttl, usual.atomize.ttl);
  text.Add("atomize wait", config.atomize.wait, usual.atomize.wait);
  text.Add("atomize pause", config.atomize.retry_delay, usual.atomize.retry_delay);
  text.Add("atomize jitter", config.atomize.retry_jitter, usual.atomize.retry_jitter);
}

inline std::string TextOf(const Config& config) {
  OptionsText text;
  AddPlaces(config, text);
  AddConnection(config, text);
  AddLocks(config, text);
  text.Add("cache prefix", config.cache.prefix, {});
  text.Add("cache ttl", config.cache.ttl, std::chrono::milliseconds(0));
  for (const std::string& notice : config.notices) {
    const std::size_t line = notice.find(':') + 1;
    const std::size_t end = notice.find(" has no effect");
    text.Add("notice " + notice.substr(line, end - line));
  }
  return text.Join();
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CONFIG_CONFIG_TEXT_H_
