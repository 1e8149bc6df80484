// Remembers the end of what a job writes to stderr, for `keepOutput`.
#ifndef HOLDFAST_CLI_RUN_OUTPUT_TAIL_H_
#define HOLDFAST_CLI_RUN_OUTPUT_TAIL_H_

#include <sys/types.h>

#include <cstdint>
#include <span>
#include <string>

namespace holdfast::cli {

// The last bytes of a pipe. The relay reads the pipe, and notes them in a file that it shares with
// the run's process. That process never has to ask the relay, which a slow reader may block.
class OutputTail {
 public:
  // `file` is empty at first, and `pipe` is either end. Both stay the caller's.
  OutputTail(int file, int pipe) : file_(file), pipe_(pipe) {}

  // For the relay. Returns what read() does.
  ssize_t ReadAndNote(std::span<char> buffer) const;

  // Returns the last kilobyte that was written since the previous call, even if the relay has not
  // read it yet. Passwords in URLs are masked, and the first UTF-8 character is whole.
  std::string Take();

 private:
  int file_;
  int pipe_;
  std::uint64_t taken_ = 0;  // How many bytes had been written at the last Take().
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_OUTPUT_TAIL_H_
