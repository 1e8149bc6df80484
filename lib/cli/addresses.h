// Compares the servers behind the addresses of a node's host name.
#ifndef HOLDFAST_CLI_ADDRESSES_H_
#define HOLDFAST_CLI_ADDRESSES_H_

#include <string>
#include <vector>

#include "holdfast/options.h"

namespace holdfast::cli {

struct AddressFinding {
  std::string warning;  // Set if the name leads to several masters.
  std::string note;     // Set if some addresses could not be compared.
};

// Returns a finding for each of `options.nodes`. Sends only INFO, to all addresses at the same
// time, and only for names that have more than one address.
std::vector<AddressFinding> CompareAddresses(const ClientOptions& options);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_ADDRESSES_H_
