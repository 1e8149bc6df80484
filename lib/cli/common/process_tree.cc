#include "cli/common/process_tree.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <sstream>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "net/system.h"

namespace holdfast::cli {

pid_t SelfInProc() {
  std::array<char, 16> link{};
  return readlink("/proc/self", link.data(), link.size() - 1) > 0 ? std::atoi(link.data()) : 0;
}

std::string ReadProcFile(const std::string& path) {
  const net::UniqueFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string text;
  std::array<char, 4096> buffer;
  for (ssize_t size = 0; (size = read(file.get(), buffer.data(), buffer.size())) > 0;) {
    text.append(buffer.data(), static_cast<std::size_t>(size));
  }
  return text;
}

std::vector<int> NumbersIn(const std::string& folder) {
  std::vector<int> numbers;
  const std::unique_ptr<DIR, int (*)(DIR*)> entries(opendir(folder.c_str()), closedir);
  while (const dirent* entry = entries ? readdir(entries.get()) : nullptr) {
    if (int number = 0; absl::SimpleAtoi(entry->d_name, &number)) numbers.push_back(number);
  }
  return numbers;
}

// Reads a line such as "12 (sudo) S 11 12 …". The name may contain parentheses.
ProcessStat ReadStat(pid_t pid) {
  const std::string text = ReadProcFile(absl::StrCat("/proc/", pid, "/stat"));
  const std::size_t open = text.find('('), close = text.rfind(')');
  ProcessStat stat;
  if (open == std::string::npos || close == std::string::npos) return stat;
  stat.program = text.substr(open + 1, close - open - 1);
  std::istringstream fields(text.substr(close + 1));
  fields >> stat.state >> stat.parent >> stat.group;
  constexpr int kFieldsBeforeStartTime = 16;
  std::string skipped;
  for (int i = 0; i < kFieldsBeforeStartTime; ++i) fields >> skipped;
  fields >> stat.started;
  return stat;
}

ProcessTree::ProcessTree() {
  if (access("/proc/thread-self/children", R_OK) == 0) return;
  scanned_.emplace();
  for (const pid_t pid : NumbersIn("/proc")) (*scanned_)[ReadStat(pid).parent].push_back(pid);
}

std::vector<pid_t> ProcessTree::ChildrenOf(pid_t parent) {
  if (parent == 0) return {};
  if (scanned_) return std::exchange((*scanned_)[parent], {});
  std::vector<pid_t> children;
  const std::string threads = absl::StrCat("/proc/", parent, "/task/");
  for (const pid_t thread : NumbersIn(threads)) {
    const std::string list = ReadProcFile(absl::StrCat(threads, thread, "/children"));
    for (const absl::string_view word : absl::StrSplit(list, ' ')) {
      if (pid_t child = 0; absl::SimpleAtoi(word, &child)) children.push_back(child);
    }
  }
  return children;
}

}  // namespace holdfast::cli
