// Writes and reads the named arguments of admit.lua.
#ifndef HOLDFAST_TESTS_CORE_ADMIT_ARGUMENTS_H_
#define HOLDFAST_TESTS_CORE_ADMIT_ARGUMENTS_H_

#include "support/standard.h"

namespace holdfast::core {

// Returns the values of a call by their names. Read them with at(), which rejects a wrong name.
inline std::map<std::string, std::string> ByName(const std::vector<std::string>& arguments) {
  std::map<std::string, std::string> values;
  for (std::size_t i = 0; i < arguments.size(); i += 2) values[arguments[i]] = arguments.at(i + 1);
  return values;
}

// Returns all arguments of a call, with neutral values for those that are not `given`. Throws if a
// given name is unknown.
inline std::vector<std::string> AdmitArguments(
    std::initializer_list<std::pair<std::string_view, std::string_view>> given) {
  std::map<std::string_view, std::string_view> values = {
      {"run_id", ""},           {"fingerprint", ""},       {"max_ttl_ms", "0"},
      {"uptime_s", "0"},        {"trusts_disk", "0"},      {"is_declared_new", "0"},
      {"saw_data_loss", "0"},   {"reconfigures", "0"},     {"durability", "0"},
      {"seen_counter", "0"},    {"client_now", "0"},       {"waited_till", ""},
      {"other_leases_ms", "0"}, {"overlap_ms", "0"},       {"is_overlap_exact", "0"},
      {"io_threads", ""},       {"is_read_only", "0"},     {"seen_till", ""},
      {"other_server_at", ""},  {"ran_beside_other", "0"}, {"prefix", ""},
      {"may_evict", "0"},       {"failover_pause_ms", ""}, {"replica_uptime_s", ""},
      {"other_server_id", ""},  {"may_be_outdated", ""},   {"overlap_by_address_ms", ""}};
  for (const auto& [name, value] : given) values.at(name) = value;
  std::vector<std::string> arguments;
  for (const auto& [name, value] : values) {
    arguments.emplace_back(name);
    arguments.emplace_back(value);
  }
  return arguments;
}

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_CORE_ADMIT_ARGUMENTS_H_
