// Writes the calls of admit.lua and open.lua, and records their answers in each node's GuardState.
// Admission decides when they are sent, and what follows from the answers.
//
// Invariants: a seat's guard never changes its key. fingerprint() differs from the options'
// fingerprint at most in the address of an only server.
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_GUARD_CALLS_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_GUARD_CALLS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lock/core/admission/guard_state.h"
#include "lock/core/admission/opening_policy.h"
#include "lock/core/admission/reconfiguration.h"
#include "redis/core/reply.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// Returns kUnknown for a word that this version does not know.
QuarantineCause ParseQuarantineCause(ReplyView field);
// Whether a STATE answer of admit.lua or open.lua has all required fields, and a valid counter.
bool IsValidStateAnswer(ReplyView answer);
// Whether the node's server was already running while another one served at its address.
bool RanBesidePreviousServer(const GuardState& node);

class GuardCalls {
 public:
  // Keeps references to the arguments, which are members of the Admission that owns this object.
  GuardCalls(const AdmissionOptions& options, std::vector<GuardState>& nodes,
             const OpeningPolicy& opening_policy, const Reconfiguration& reconfiguration);

  std::string_view guard_key(int node) const { return guard_keys_[node]; }
  // Sets the guard's key for a new connection to a node that is not a seat.
  void ChooseKey(int node, bool needs_one_slot);
  // Our configuration as a text, which the scripts compare with the stored one.
  const std::string& fingerprint() const { return fingerprint_; }
  // Takes the server's address from the `stored` configuration. Returns whether ours has changed.
  bool AdoptStoredAddress(std::string_view stored);

  void WriteAdmitArguments(int node, bool reconfigures, std::int64_t unix_ms, TimePoint now,
                           ScriptCall& call) const;
  void WriteOpenArguments(int node, std::int64_t unix_ms, TimePoint now, ScriptCall& call) const;

  // Records STATE, the answer that says whether the node is in quarantine.
  void ReadStateAnswer(int node, ReplyView answer, TimePoint now);
  // Records MISMATCH, the answer of a node that stores another configuration.
  void ReadMismatchAnswer(int node, ReplyView answer, TimePoint now);
  // Lets a read-only client use an empty, disposable server, as it uses one that is declared new.
  void AssumeNeverLocked(int node);

 private:
  milliseconds QuarantineLength(int node) const;
  // Returns the message about how the `stored` configuration differs from ours.
  std::string MismatchText(int node, std::string_view stored) const;
  void AdoptState(GuardState& node, ReplyView answer, TimePoint now) const;
  void AdoptUnstoredState(GuardState& node, ReplyView answer, TimePoint now) const;

  const AdmissionOptions& options_;
  std::vector<GuardState>& nodes_;
  const OpeningPolicy& opening_policy_;
  const Reconfiguration& reconfiguration_;
  std::vector<std::string> guard_keys_;
  std::string fingerprint_ = options_.fingerprint;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_GUARD_CALLS_H_
