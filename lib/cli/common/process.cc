#include "cli/common/process.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

namespace holdfast::cli {

bool KeepOnly(std::initializer_list<int> files) {
  const int end = kFirstKept + static_cast<int>(files.size());
  std::vector<int> moved;  // Out of the way first, because one may have the number of another.
  for (const int file : files) moved.push_back(fcntl(file, F_DUPFD, end));
  if (std::ranges::contains(moved, -1)) return false;
  for (int i = 0; i + kFirstKept < end; ++i) dup2(moved[i], i + kFirstKept);
  close_range(end, ~0U, 0);
  close_range(STDIN_FILENO, STDERR_FILENO, 0);
  OccupyStandardStreams();
  return true;
}

}  // namespace holdfast::cli
