// A folder of its own for a test.
#ifndef HOLDFAST_TESTS_SUPPORT_TEMP_DIR_H_
#define HOLDFAST_TESTS_SUPPORT_TEMP_DIR_H_

#include "support/standard.h"

namespace holdfast::testing {

// Removed with its contents by the destructor, and also when the test program is killed.
class TempDir {
 public:
  // Asks for a folder in memory, if the machine has room. On a busy disk, one fsync can keep a
  // server silent for longer than the ttl of a test.
  struct InMemory {};

  TempDir();
  explicit TempDir(InMemory);
  ~TempDir();
  TempDir(const TempDir&) = delete;
  TempDir& operator=(const TempDir&) = delete;

  const std::string& path() const { return path_; }
  std::string File(const std::string& name) const { return path_ + "/" + name; }

  // Creates or replaces a file, and returns its path.
  std::string Write(const std::string& name, const std::string& text) const;

 private:
  std::string path_;
};

inline int ReadNumber(const std::string& path) {
  std::ifstream file(path);
  int number = 0;
  file >> number;
  return number;
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_TEMP_DIR_H_
