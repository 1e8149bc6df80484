// The connections by which commands read the keys of locks. Reading changes nothing on a node,
// while a lock client would set up a node that is empty.
#ifndef HOLDFAST_CLI_LOCKS_KEY_NODES_H_
#define HOLDFAST_CLI_LOCKS_KEY_NODES_H_

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "asio/io_context.hpp"
#include "cli/app.h"
#include "holdfast/client.h"
#include "holdfast/command.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "holdfast/redis.h"
#include "holdfast/reply.h"
#include "holdfast/script.h"

namespace holdfast::cli {

// Returns the pattern that matches this text alone.
std::string EscapedGlob(std::string_view text);

struct KeyNode {
  std::string name;  // As NodeStatus::node.
  std::string tag;   // The hash tag in front of all keys, if there is one.
  Redis redis;
  absl::Status failure = {};  // If this is set, the node is asked no more.
  // What the lock client says. A node that does not vote may have lost keys.
  NodeStatus status = {};
  // Whether the first try to connect has ended. Null for a cluster, whose commands wait for that.
  std::shared_ptr<const bool> tried = {};
};

// The nodes that vote on the same locks: all nodes, or the seats of one group.
struct KeyNodeGroup {
  int quorum = 0;
  std::vector<KeyNode> nodes = {};
};

// All members belong to one thread, and call their callbacks within RunUntil().
class KeyNodes {
 public:
  // Waits until each node has answered or failed.
  // Errors: as for OpenClient. An unreachable node is not an error.
  static absl::StatusOr<KeyNodes> Open(const CommonOptions& options);

  std::vector<KeyNodeGroup>& groups() { return groups_; }
  const std::vector<KeyNodeGroup>& groups() const { return groups_; }
  const std::string& prefix() const { return prefix_; }
  // Asks which nodes vote now, and retries failed nodes that are back.
  void Refresh();

  // Returns the group that votes on this lock.
  KeyNodeGroup& GroupOf(const std::string& name);
  asio::io_context& io() { return *io_; }
  const Client& client() const { return *client_; }

  using OnReply = std::function<void(const Reply&)>;

  // Returns the keys of these locks on the node.
  holdfast::Arguments KeysOf(const KeyNode& node, const std::vector<std::string>& names) const;

  // Asks for one page of the node's keys, as SCAN does.
  void Scan(KeyNode& node, const std::string& cursor, const std::string& pattern, int count,
            OnReply done) const;

  // Send a command or a script to a node. `done` gets nil if the node fails, or has failed earlier.
  static void Ask(KeyNode& node, holdfast::Command command, OnReply done);
  static void Ask(KeyNode& node, const Script& script, const holdfast::Arguments& keys,
                  const holdfast::Arguments& arguments, OnReply done);

  // Runs the loop until `done()` returns true.
  void RunUntil(const std::function<bool()>& done);
  void RunFor(std::chrono::milliseconds time);

 private:
  KeyNodes() : io_(std::make_unique<asio::io_context>()) {}

  absl::Status Connect(const ClientOptions& options);
  void FindTags();
  void FindVoters();
  holdfast::Arguments ProbeKeys(const KeyNode& node) const;

  std::unique_ptr<asio::io_context> io_;  // Declared first, so that it outlives the clients.
  std::string prefix_;
  std::vector<KeyNodeGroup> groups_;
  std::optional<Client> client_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_LOCKS_KEY_NODES_H_
