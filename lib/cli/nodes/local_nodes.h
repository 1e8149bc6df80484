// The private servers of `holdfast nodes`, and their folder.
#ifndef HOLDFAST_CLI_NODES_LOCAL_NODES_H_
#define HOLDFAST_CLI_NODES_LOCAL_NODES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/nodes/local_server.h"
#include "net/system.h"

namespace holdfast::cli {

// Returns ${XDG_RUNTIME_DIR:-/tmp}/holdfast-nodes-<uid>.
std::string DefaultNodesFolder();

// Returns the URLs as a value for HOLDFAST_NODES.
std::string JoinUrls(const std::vector<LocalServer>& servers);

// The folder of the servers, with their list in nodes.json. It is locked against other calls of
// `holdfast nodes` for as long as this object lives.
class LocalNodes {
 public:
  // Opens a folder of this user. If there is none, creates it or returns kNotFound.
  static absl::StatusOr<LocalNodes> Open(const std::string& folder, bool create);

  const std::string& folder() const { return folder_; }
  const std::vector<LocalServer>& servers() const { return servers_; }

  // Starts servers until there are `count`. Starts known servers on their old ports, if they do not
  // run. If the first start is interrupted or fails, its servers are ended.
  absl::Status Start(int count);

  // Ends all servers and removes their files, and the folder if it is empty then.
  absl::Status Stop();

 private:
  LocalNodes(std::string folder, net::UniqueFd lock)
      : folder_(std::move(folder)), lock_(std::move(lock)) {}

  absl::Status Load();
  absl::Status Save() const;
  absl::Status StartOne(std::size_t index);
  absl::Status Remove() const;
  std::string ServerFolder(std::size_t index) const;
  std::string StatePath() const { return folder_ + "/nodes.json"; }

  std::string folder_;
  net::UniqueFd lock_;
  std::vector<LocalServer> servers_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_NODES_LOCAL_NODES_H_
