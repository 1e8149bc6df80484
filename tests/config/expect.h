// Helpers of the tests of configuration.
#ifndef HOLDFAST_TESTS_CONFIG_EXPECT_H_
#define HOLDFAST_TESTS_CONFIG_EXPECT_H_

#include "config/sources.h"
#include "holdfast/sync/config.h"
#include "redis/core/limits.h"
#include "support/googletest.h"

namespace holdfast::testing {

// Reads `text`, which must be valid.
inline Config MustParse(std::string_view text, ConfigFormat format = ConfigFormat::kAuto) {
  auto config = ParseConfig(text, "test.yaml", format);
  EXPECT_TRUE(config.ok()) << config.status();
  return config.ok() ? *std::move(config) : Config();
}

// Merges flags and variables, by their names, with the file that they name.
inline absl::StatusOr<Config> Merge(const std::map<std::string, std::string>& given) {
  auto merged = config::MergeSources({{given.begin(), given.end()}});
  if (!merged.ok()) return merged.status();
  return std::move(merged->config);
}

// Returns the options for data as a client reads them. They must be valid.
inline RedisOptions DataOf(const Config& config) {
  if (!config.locks.cache.has_value()) {
    ADD_FAILURE() << "no server for data";
    return {};
  }
  RedisOptions redis = *config.locks.cache;
  const absl::Status status = core::CheckRedisOptions(redis);
  EXPECT_TRUE(status.ok()) << status;
  return redis;
}

// Returns the error of `text`.
inline std::string ErrorOf(std::string_view text) {
  const auto config = ParseConfig(text, "test.yaml");
  if (config.ok()) return "nothing";
  EXPECT_EQ(config.status().code(), absl::StatusCode::kInvalidArgument);
  return std::string(config.status().message());
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CONFIG_EXPECT_H_
