// Checks of invariants. They are on in debug builds and in the simulator, and cost nothing
// otherwise.
#ifndef HOLDFAST_BASE_ASSERT_H_
#define HOLDFAST_BASE_ASSERT_H_

#include <stdexcept>

namespace holdfast::core {

#if !defined(NDEBUG) || defined(HOLDFAST_ASSERTIONS)
constexpr bool kAssertions = true;
#else
constexpr bool kAssertions = false;
#endif

// The exception closes the client, which tells all holders that their locks are lost.
struct BrokenInvariant : std::logic_error {
  using std::logic_error::logic_error;
};

// `holds` must be cheap and have no side effect, because release builds evaluate it, too.
inline void Assert(bool holds, const char* invariant) {
  if (kAssertions && !holds) throw BrokenInvariant(invariant);
}

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_ASSERT_H_
