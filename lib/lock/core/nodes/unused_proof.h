// Proves that servers have had no lock since their start, so that their first quarantine can count
// from then (docs/internals/locks.md, rule 14). The proof relies on the *marker*, a script that
// each client that takes locks loads into a server's script cache when it connects.
#ifndef HOLDFAST_LOCK_CORE_NODES_UNUSED_PROOF_H_
#define HOLDFAST_LOCK_CORE_NODES_UNUSED_PROOF_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/reply.h"

namespace holdfast::core {

// One attempt at the proof. The caller sends its commands on connections that have made no
// handshake, because a handshake loads the marker script. Each server goes through three steps:
//
//   1. examine.lua checks the server, and writes a stamp into its still empty guard.
//   2. SCRIPT EXISTS shows that no client has loaded the marker.
//   3. examine.lua checks again, and writes the result if the stamp is still there.
//
// A server on which a health check has recorded the proof skips step 2. No server takes step 3
// before all have passed step 2.
class UnusedProof {
 public:
  enum class Purpose {
    kUse,     // Makes the first quarantine count from the servers' start. Needs all servers.
    kRecord,  // Keeps the proof for a later kUse. Leaves out the servers that are unavailable.
  };
  enum class State {
    kUnderWay,
    kProven,
    kMayHaveBeenUsed,  // A server may have been used.
    kInterrupted,      // A server was unavailable, so another attempt may succeed.
  };
  using CommandWords = std::vector<std::string>;

  // `names` has the name of each server, for messages.
  UnusedProof(const std::vector<std::string>& names, Purpose purpose);

  // Returns the next command for `server`, if one is due. A reply from one server may make commands
  // for the others due. The caller reports the outcome of each command by exactly one call of
  // OnReply(), OnUnavailable() or OnRefused().
  std::optional<CommandWords> TakeCommand(int server);
  void OnReply(int server, const holdfast::Reply& reply);
  // The server cannot be reached, or is loading its data.
  void OnUnavailable(int server, const std::string& why);
  // The server has refused the command or the connection.
  void OnRefused(int server, const std::string& why);

  State state() const;
  // Why the state is kMayHaveBeenUsed or kInterrupted, with the name of the server.
  const std::string& obstacle() const { return obstacle_; }

 private:
  // The steps are in the order in which a server takes them.
  enum class Step {
    kStamp,        // Step 1 writes the stamp.
    kFindMarker,   // Step 2 looks for the marker.
    kFindRecord,   // The marker was found, so only a recorded proof can still help.
    kWrite,        // Step 3 writes the result.
    kDone,         // The result is written.
    kUnavailable,  // The server could not be examined.
  };
  struct Server {
    std::string name;
    Step step = Step::kStamp;
    bool awaits_reply = false;
    std::string stamp = {};
  };

  static CommandWords ExamineCommand(std::string_view action, const Server& server);
  bool IsAnyServerAt(Step step) const;
  bool IsExamining() const;
  bool MayWrite() const;
  void ReadExamination(Server& server, const holdfast::Reply& reply);
  void FailProof(const Server& server, const std::string& why);

  const Purpose purpose_;
  std::vector<Server> servers_;
  bool has_failed_ = false;
  std::string obstacle_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_UNUSED_PROOF_H_
