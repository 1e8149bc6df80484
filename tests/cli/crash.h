// Imitates the crash of a host.
#ifndef HOLDFAST_TESTS_CLI_CRASH_H_
#define HOLDFAST_TESTS_CLI_CRASH_H_

#include "cli/program.h"

namespace holdfast::testing {

// Kills a process with all its descendants. All are suspended first, so that none can react to the
// death of another.
inline void Crash(pid_t root) {
  std::vector<pid_t> family = {root};
  for (std::size_t i = 0; i < family.size(); ++i) {
    SendSignal(family[i], SIGSTOP);
    std::error_code gone;
    const std::string threads = absl::StrCat("/proc/", family[i], "/task");
    for (const auto& thread : std::filesystem::directory_iterator(threads, gone)) {
      std::ifstream children(thread.path() / "children");
      for (pid_t child = 0; children >> child;) family.push_back(child);
    }
  }
  for (const pid_t pid : family) SendSignal(pid, SIGKILL);
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLI_CRASH_H_
