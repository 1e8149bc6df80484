// A server without Holdfast's metadata may have lost locks, so it grants none until those would
// have expired: its *quarantine*. This file proves that servers have had no lock since their start.
// Their quarantine can then be measured from that start, and so ends sooner
// (docs/internals/locks.md, rule 14). The proof relies on the *marker*, a script that each client
// that takes locks loads into a server's script cache when it connects.
#ifndef HOLDFAST_LOCK_CORE_NODES_NEVER_LOCKED_PROOF_H_
#define HOLDFAST_LOCK_CORE_NODES_NEVER_LOCKED_PROOF_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/reply.h"

namespace holdfast::core {

// One attempt to prove that servers have had no lock since their start. Each client that takes
// locks loads a marker script in its handshake, so the caller must use connections without a
// handshake. Each server goes through three steps:
//
//   1. examine.lua checks the server, and writes a stamp into its still empty metadata hash.
//   2. SCRIPT EXISTS shows that no client has loaded the marker.
//   3. examine.lua checks again, and writes the result if the stamp is still there.
//
// A server on which a health check has recorded the proof skips step 2. No server takes step 3
// before all have passed step 2.
class NeverLockedProof {
 public:
  // Says why the caller wants a proof that the servers have never had a lock.
  enum class Purpose {
    // Measures the first quarantine from the servers' start. All servers must be available.
    kShortenQuarantine,
    // Only records on each available server that it has had no lock, so that a later `holdfast
    // init` can shorten its quarantine.
    kStoreOnly,
  };
  enum class State {
    kUnderWay,
    kProven,           // No server has had a lock since its start.
    kMayHaveHadLocks,  // The proof has failed: a server may have had a lock.
    kInterrupted,      // A server was unavailable, so another attempt may succeed.
  };
  using CommandWords = std::vector<std::string>;  // A Redis command and its arguments.

  // `names` has the name of each server, for messages.
  NeverLockedProof(const std::vector<std::string>& names, Purpose purpose);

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
  // Why the state is kMayHaveHadLocks or kInterrupted, with the name of the server.
  const std::string& obstacle() const { return obstacle_; }

 private:
  // A server's progress in the proof that it has had no lock, in the order of the steps.
  enum class Step {
    // examine.lua checks the server, and writes a stamp to recognise later.
    kWriteStamp,
    // SCRIPT EXISTS looks for the marker, a script that clients load before they take locks.
    kFindMarker,
    // The marker was found. examine.lua looks for an earlier record that the server had no lock.
    kFindStoredProof,
    // examine.lua records that the server has had no lock, if the stamp shows that the server's
    // metadata is unchanged since the first step.
    kStoreProof,
    kDone,         // The result is written.
    kUnavailable,  // The server could not be examined.
  };
  struct Server {
    std::string name;
    Step step = Step::kWriteStamp;
    bool awaits_reply = false;
    // What examine.lua wrote to the server in the first step. The last step must find it unchanged.
    std::string stamp = {};
  };

  // Returns the EVAL of examine.lua, which checks that a server has had no lock. `action` is
  // "stamp" in the first step. In the last, it is "use" to shorten the quarantine, or "record" to
  // store the proof.
  static CommandWords ExamineCommand(std::string_view action, const Server& server);
  bool IsAnyServerAt(Step step) const;
  // Whether some server has yet to pass the checks that precede storing the proof.
  bool IsExamining() const;
  // Whether the servers may record that they have had no lock. All must have passed their checks,
  // except that Purpose::kStoreOnly leaves out unavailable ones.
  bool MayStoreProof() const;
  // Handles a reply of examine.lua, and moves the server to its next step.
  void ReadExamineReply(Server& server, const holdfast::Reply& reply);
  // Ends the attempt, because `server` may have had a lock.
  void FailProof(const Server& server, const std::string& why);

  // Whether to shorten the servers' quarantine, or only to record that they have had no lock.
  const Purpose purpose_;
  std::vector<Server> servers_;
  bool has_failed_ = false;
  // For the user: why it could not be proven that the servers have had no lock.
  std::string obstacle_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_NEVER_LOCKED_PROOF_H_
