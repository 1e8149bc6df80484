// A condition for templates that exist only to explain a mistake. Not for direct use.
#ifndef HOLDFAST_DETAIL_ALWAYS_FALSE_H_
#define HOLDFAST_DETAIL_ALWAYS_FALSE_H_

namespace holdfast::detail {

// Makes a static_assert fail only when its template is used.
template <class>
inline constexpr bool kAlwaysFalse = false;

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_ALWAYS_FALSE_H_
