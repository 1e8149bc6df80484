// Sets the wall clock of another process, even while that process runs.
#ifndef HOLDFAST_TESTS_CHAOS_CLOCK_FILE_H_
#define HOLDFAST_TESTS_CHAOS_CLOCK_FILE_H_

#include "chaos/wall_clock.h"
#include "support/socket.h"

namespace holdfast::testing {

class ClockFile {
 public:
  explicit ClockFile(std::int64_t nanoseconds_ahead);
  ~ClockFile();
  ClockFile(ClockFile&& other) noexcept;
  ClockFile& operator=(ClockFile&&) = delete;

  // The variables that give a process this clock. The variables are valid while this process runs.
  std::vector<std::string> environment() const;

  void Set(std::int64_t nanoseconds_ahead) { *offset_ = nanoseconds_ahead; }
  void Step(std::int64_t nanoseconds) { *offset_ += nanoseconds; }

 private:
  Fd file_;
  ClockOffset* offset_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_CLOCK_FILE_H_
