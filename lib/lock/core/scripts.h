// The Lua scripts that run on the nodes: the text of lib/lock/core/scripts/*.lua, embedded at build
// time.
#ifndef HOLDFAST_LOCK_CORE_SCRIPTS_H_
#define HOLDFAST_LOCK_CORE_SCRIPTS_H_

#include <cstddef>

#include "redis/core/script_call.h"

namespace holdfast::core {

extern const Script kAcquireScript;
extern const Script kAcquireAllScript;
extern const Script kReleaseScript;
extern const Script kExtendScript;
extern const Script kInspectScript;
extern const Script kFinaliseScript;
extern const Script kAdmitScript;
extern const Script kOpenScript;
extern const Script kFireScript;
extern const Script kWithdrawScript;
extern const Script kEndedScript;
extern const Script kPauseScript;
extern const Script kWaitScript;
extern const Script kLeaveScript;
extern const Script kPresentScript;
extern const Script kShareAcquireScript;
extern const Script kShareExtendScript;
extern const Script kShareReleaseScript;
extern const Script kShareResizeScript;
extern const Script kWantScript;
extern const Script kFencedSetScript;

// Returns the script that takes an exclusive lock on so many names.
inline const Script& AcquireScriptFor(std::size_t names) {
  return names == 1 ? kAcquireScript : kAcquireAllScript;
}

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_SCRIPTS_H_
