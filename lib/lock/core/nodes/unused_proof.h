// The proof that servers have had no lock since their start (docs/internals/locks.md, rule 14).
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
//   1. examine.lua checks the server, and stamps its empty guard.
//   2. SCRIPT EXISTS shows that no client has loaded the marker.
//   3. examine.lua checks again, and writes the result if the stamp remains.
//
// A server with a recorded proof skips step 2. No server takes step 3 before all have passed
// step 2.
class UnusedProof {
 public:
  enum class Purpose {
    kUse,     // Makes the first quarantine count from the servers' start. Needs all servers.
    kRecord,  // Keeps the proof for a later kUse. Leaves out the servers that are unavailable.
  };
  enum class State {
    kUnderWay,
    kProven,
    kDoubted,      // A server may have been used.
    kInterrupted,  // A server was unavailable, so another attempt may succeed.
  };
  using CommandWords = std::vector<std::string>;

  // `names` are those of the servers, for messages.
  UnusedProof(const std::vector<std::string>& names, Purpose purpose);

  // Returns the next command for `server`, if one is due. Each reply may make commands for any
  // server due. A returned command must get exactly one of the three calls below.
  std::optional<CommandWords> TakeCommand(int server);
  void OnReply(int server, const holdfast::Reply& reply);
  // The server cannot be reached, or is loading its data.
  void OnUnavailable(int server, const std::string& why);
  // The server has refused the command or the connection.
  void OnRefused(int server, const std::string& why);

  State state() const;
  // Why the state is kDoubted or kInterrupted, with the name of the server.
  const std::string& obstacle() const { return obstacle_; }

 private:
  // In the order in which a server passes them.
  enum class Step { kStamp, kFindMarker, kFindRecord, kWrite, kDone, kUnavailable };
  struct Server {
    std::string name;
    Step step = Step::kStamp;
    bool awaits_reply = false;
    std::string stamp = {};
  };

  static CommandWords ExamineCommand(std::string_view action, const Server& server);
  bool IsAnyAt(Step step) const;
  bool IsExamining() const;
  bool MayWrite() const;
  void ReadExamination(Server& server, const holdfast::Reply& reply);
  void Doubt(const Server& server, const std::string& why);

  const Purpose purpose_;
  std::vector<Server> servers_;
  bool doubted_ = false;
  std::string obstacle_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_UNUSED_PROOF_H_
