// The names of one lock.
#ifndef HOLDFAST_NAMES_H_
#define HOLDFAST_NAMES_H_

#include <algorithm>
#include <concepts>
#include <initializer_list>
#include <iterator>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

// The name of a lock, or several names that are locked together. They are sorted and without
// duplicates, so that {"a", "b"} and {"b", "a", "b"} are equal. Functions that take Names also
// accept a string or a list in braces:
//
//   client.Acquire("order:42", …)
//   client.Acquire({"account:1", "account:2"}, …)
class Names {
 public:
  // Creates the list of a lock's names from one or more strings, which are copied.
  template <std::convertible_to<std::string_view> First,
            std::convertible_to<std::string_view>... More>
  Names(const First& first, const More&... more) {  // NOLINT(google-explicit-constructor)
    Assign({std::string_view(first), std::string_view(more)...});
  }

  // Creates the list of a lock's names from a vector, for when their number is known only at run
  // time.
  Names(std::vector<std::string> names);  // NOLINT(google-explicit-constructor)

  // Returns the names, sorted and without duplicates.
  std::span<const std::string> list() const { return names_; }

 private:
  // Not inline, because sorting would slow down the compilation of every caller.
  void Assign(std::initializer_list<std::string_view> names);
  void Normalize();

  absl::InlinedVector<std::string, 1> names_;  // There is usually only one name.
};

}  // namespace holdfast

#endif  // HOLDFAST_NAMES_H_
