// JSON for tests. Reading what is missing throws an exception, which fails only the running test.
// In nlohmann::json, it aborts the test program or is undefined.
#ifndef HOLDFAST_TESTS_SUPPORT_JSON_H_
#define HOLDFAST_TESTS_SUPPORT_JSON_H_

#include "support/process.h"

#ifdef NLOHMANN_JSON_VERSION_MAJOR
#error "include support/json.h instead of nlohmann/json.hpp"
#endif

namespace holdfast::testing {

// The JSON is usually the output of the last process, which then printed an error instead.
[[noreturn]] inline void ThrowJsonError(const char* problem) {
  std::ostringstream message;
  message << "unexpected JSON: " << problem << "\nthe last process: " << LastFinished();
  throw std::out_of_range(message.str());
}

template <class Value, class Allocator>
class CheckedArray : public std::vector<Value, Allocator> {
 public:
  using std::vector<Value, Allocator>::vector;

  // A const Json calls this too, because it has only a pointer to its array.
  Value& operator[](std::size_t index) {
    if (index >= this->size()) ThrowJsonError("an array is too short");
    return this->at(index);
  }
};

}  // namespace holdfast::testing

#define JSON_ASSERT(condition) \
  ((condition) ? void() : ::holdfast::testing::ThrowJsonError("expected " #condition))
#include "nlohmann/json.hpp"

namespace holdfast::testing {

using Json = nlohmann::basic_json<std::map, CheckedArray>;

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_JSON_H_
