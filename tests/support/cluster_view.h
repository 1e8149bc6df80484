// What a node of a Redis Cluster sees of its cluster.
#ifndef HOLDFAST_TESTS_SUPPORT_CLUSTER_VIEW_H_
#define HOLDFAST_TESTS_SUPPORT_CLUSTER_VIEW_H_

#include <string>
#include <utility>
#include <vector>

namespace holdfast::testing {

// One line of CLUSTER NODES.
struct NodeLine {
  std::string id = {};
  std::string flags = {};                       // "myself,master"
  std::string master_id = {};                   // "-": none.
  std::vector<std::pair<int, int>> slots = {};  // First and last.

  bool Has(const std::string& flag) const;
  bool Owns(int slot) const;
  std::string Summary() const;  // Omits the fields that differ between observers.
};

// From the reply of CLUSTER NODES.
std::vector<NodeLine> ParseClusterNodes(const std::string& text);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_CLUSTER_VIEW_H_
