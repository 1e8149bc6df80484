// Runs one attempt to prove that servers are unused (rule 14).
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
#include "lock/core/nodes/unused_proof.h"

namespace holdfast::admin {

// Uses plain connections, because those of a Client load the marker script. Must be created by
// std::make_shared, and used only on its strand.
class Examination : public std::enable_shared_from_this<Examination> {
 public:
  struct Result {
    core::UnusedProof::State state;
    std::string obstacle;  // Empty if the servers are proven unused.
    std::vector<NodeVote> unavailable;
  };
  using Done = std::function<void(const Result&)>;

  Examination(std::vector<Endpoint> servers, core::UnusedProof::Purpose purpose);

  // Calls `done` on `strand`, unless this returns an error or Cancel() comes first. `settings` has
  // the timeouts and logins.
  absl::Status Start(const asio::any_io_executor& strand, const ClientOptions& settings, Done done);
  void Cancel();

 private:
  void SendDueCommands();
  void OnReply(int server, const absl::StatusOr<Reply>& reply);
  void OnError(int server, const absl::Status& error);

  const std::vector<Endpoint> servers_;
  core::UnusedProof proof_;
  std::vector<Redis> connections_;  // One for each server.
  std::vector<NodeVote> unavailable_;
  Done done_;  // Empty after the end.
};

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_EXAMINATION_H_
