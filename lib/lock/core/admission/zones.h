// A zone is a label that the user gives to servers, such as the name of their data center.
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_ZONES_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_ZONES_H_

#include <map>
#include <string>

namespace holdfast::core {

// Returns the zone that ClientOptions::zones has for the server at `address`, or "".
inline std::string ZoneOfServer(const std::map<std::string, std::string>& zones,
                                const std::string& address) {
  const auto found = zones.find(address);
  return found == zones.end() ? "" : found->second;
}

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_ZONES_H_
