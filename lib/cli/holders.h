// The readers or permits that hold a lock together, from what each node says of them.
#ifndef HOLDFAST_CLI_HOLDERS_H_
#define HOLDFAST_CLI_HOLDERS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "nlohmann/json.hpp"

namespace holdfast::cli {

struct Holder {
  int slot = 0;  // 0 for a reader.
  std::string owner = {};
  std::chrono::milliseconds left = {};
  std::string nonce = {};     // It is a secret. Empty if the node did not tell it.
  std::uint64_t counter = 0;  // The fencing counter of the grant; 0 if it is not known.
};

struct Holders {
  int count = 0;
  int max_holders = 0;              // The number of permits; 0 for readers.
  std::vector<Holder> listed = {};  // Of many holders, only some or none.

  bool is_complete() const { return std::cmp_greater_equal(listed.size(), count); }
};

// Returns the holders that `quorum` of these nodes have, by slot and owner. Nodes differ, since
// each holder has a quorum of its own. Unless all lists are complete, returns what one node in the
// middle says.
Holders AgreedHolders(std::vector<Holders> nodes, std::size_t quorum);

// Returns the first few owners: "alice, bob and 3 more".
std::string OwnersText(const Holders& holders);

// Returns a line for each holder. Empty if there is none.
std::string HoldersTable(const Holders& holders, const std::string& indent);

// Adds `mode`, `holders`, `max_holders` and `leases`. A lock that is held without `holders` is an
// exclusive one.
void AddHoldersToJson(const Holders& holders, bool is_held, nlohmann::ordered_json& json);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_HOLDERS_H_
