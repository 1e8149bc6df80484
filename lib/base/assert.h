// Checks of invariants. They are on in debug builds and in the simulator, and cost nothing
// otherwise.
#ifndef HOLDFAST_BASE_ASSERT_H_
#define HOLDFAST_BASE_ASSERT_H_

#include <stdexcept>

namespace holdfast::core {

// An exception closes the client, which tells all holders that their locks are lost.
struct BrokenInvariant : std::logic_error {
  using std::logic_error::logic_error;
};

// `holds` must be cheap and have no side effect, because release builds evaluate it, too.
inline void Assert([[maybe_unused]] bool holds, [[maybe_unused]] const char* invariant) {
#if !defined(NDEBUG) || defined(HOLDFAST_ASSERTIONS)
  if (!holds) throw BrokenInvariant(invariant);
#endif
}

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_ASSERT_H_
