// The files of `holdfast bench`. They are checked before the runs, which may take long.
#ifndef HOLDFAST_CLI_BENCH_FILES_H_
#define HOLDFAST_CLI_BENCH_FILES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/bench/result.h"
#include "net/system.h"

namespace holdfast::cli {

// Reads the file of --compare: at most 4 MiB, and from a pipe for at most 5 s.
absl::StatusOr<std::vector<EarlierRun>> ReadEarlierRuns(const std::string& file);

// The file of --report.
class PageFile {
 public:
  // Checks that the file can be written. An older page stays, and no empty file is left behind.
  absl::Status Open(const std::string& file);
  absl::Status Write(const std::string& page);

 private:
  absl::Status Error() const;

  std::string file_;
  net::UniqueFd fd_;  // Stays open if the file exists, because the reader of a pipe would end.
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_FILES_H_
