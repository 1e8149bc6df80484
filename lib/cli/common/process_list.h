// Removes secrets from the arguments that ps shows to all users of the host. Processes that are
// forked later, such as the watchdog, inherit the overwritten arguments.
#ifndef HOLDFAST_CLI_COMMON_PROCESS_LIST_H_
#define HOLDFAST_CLI_COMMON_PROCESS_LIST_H_

#include <span>
#include <string_view>

namespace holdfast::cli {

// Overwrites the passwords in the arguments of main(). The caller must have copied the arguments,
// and must use only that copy from now on.
void HidePasswordsInProcessList(std::span<char*> arguments);

// Overwrites `secret` in the same arguments. This is for release tokens, which only the parser can
// tell from the names of locks.
void HideInProcessList(std::string_view secret);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_PROCESS_LIST_H_
