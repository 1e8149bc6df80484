// Time zones whose rules a test can change.
#ifndef HOLDFAST_TESTS_SUPPORT_ZONE_DIRECTORY_H_
#define HOLDFAST_TESTS_SUPPORT_ZONE_DIRECTORY_H_

#include "support/temp_dir.h"

namespace holdfast::testing {

// An empty directory of zones, which TZDIR names while this object lives.
class ZoneDirectory {
 public:
  ZoneDirectory() {
    if (const char* const previous = std::getenv("TZDIR")) previous_ = previous;
    setenv("TZDIR", directory_.path().c_str(), 1);
  }
  ~ZoneDirectory() { setenv("TZDIR", previous_.c_str(), 1); }  // Empty counts as unset.

  // Installs a zone whose clocks are always `offset` ahead of UTC, in the format of RFC 8536.
  void Install(const std::string& zone, std::chrono::seconds offset) const {
    constexpr int kZerosInHeader = 32;
    const std::string abbreviation("TST\0", 4);
    std::string file = "TZif" + std::string(kZerosInHeader, '\0');
    file += BigEndian(1);  // The number of offsets.
    file += BigEndian(std::ssize(abbreviation));
    file += BigEndian(offset.count());
    file += std::string(2, '\0');  // It is standard time, and has the first abbreviation.
    Write(zone, file + abbreviation);
  }
  void Write(const std::string& zone, const std::string& content) const {
    directory_.Write(zone, content);
  }

 private:
  static std::string BigEndian(std::int64_t number) {
    std::string bytes;
    for (const int shift : {24, 16, 8, 0}) bytes += static_cast<char>(number >> shift);
    return bytes;
  }

  TempDir directory_;
  std::string previous_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_ZONE_DIRECTORY_H_
