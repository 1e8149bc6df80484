// Runs one attempt to prove that servers have never been used for locks.
//
// A server without Holdfast's metadata may have lost locks, so it normally grants none for
// `max_ttl` after a client first sees it. If it is proven unused, this quarantine counts from the
// server's start instead (rule 14). core::NeverLockedProof chooses the commands and decides;
// Examination only carries the commands to the servers. It also finds the servers that are replicas
// of others in the list.
#ifndef HOLDFAST_LOCK_ADMIN_EXAMINATION_H_
#define HOLDFAST_LOCK_ADMIN_EXAMINATION_H_

#include <asio/any_io_executor.hpp>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/endpoint.h"
#include "holdfast/errors.h"
#include "holdfast/options.h"
#include "holdfast/redis.h"
#include "lock/core/nodes/never_locked_proof.h"
#include "lock/core/nodes/server_info.h"

namespace holdfast::admin {

// Uses plain Redis connections. A lock client would spoil the proof, because its handshake loads
// the script that marks a server as used. The object must be created by std::make_shared, and used
// only on its strand.
class Examination : public std::enable_shared_from_this<Examination> {
 public:
  struct Result {
    core::NeverLockedProof::State state;
    std::string obstacle;                // Why the proof has failed. Empty if it has succeeded.
    std::vector<NodeVote> unavailable;   // The servers that are unreachable or still loading.
    std::vector<NodeVote> own_replicas;  // The servers whose masters are in the list too.
  };
  using Done = std::function<void(const Result&)>;

  Examination(std::vector<Endpoint> servers, core::NeverLockedProof::Purpose purpose);

  // Calls `done` on `strand`, unless this function returns an error or Cancel() is called first.
  // `settings` supplies the timeouts, the TLS options and the credentials.
  absl::Status Start(const asio::any_io_executor& strand, const ClientOptions& settings, Done done);
  void Cancel();

 private:
  void ReadRoles();
  void SendDueCommands();
  void OnReply(int server, const absl::StatusOr<Reply>& reply);
  void OnError(int server, const absl::Status& error);
  void FinishIfComplete();
  std::vector<NodeVote> FindOwnReplicas() const;

  const std::vector<Endpoint> servers_;
  const core::NeverLockedProof::Purpose purpose_;
  core::NeverLockedProof proof_;
  std::vector<Redis> connections_;  // One for each server.
  std::vector<NodeVote> unavailable_;
  std::vector<core::ServerInfo> infos_{
      servers_.size()};  // Empty for a server that has not answered.
  int unanswered_infos_ = 0;
  Done done_;  // Empty once the examination has ended or was cancelled.
};

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_EXAMINATION_H_
