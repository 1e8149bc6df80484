// Lets std::format print the enums of the public headers. Not for direct use.
#ifndef HOLDFAST_DETAIL_FORMAT_H_
#define HOLDFAST_DETAIL_FORMAT_H_

#include <version>

#if defined(__cpp_lib_format)

#include <concepts>
#include <cstddef>
#include <format>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace holdfast {

// Argument-dependent lookup finds this function only for the types of this namespace.
template <class Type>
std::true_type IsOfHoldfast(Type);

namespace detail {

void IsOfHoldfast() = delete;  // Hides the function above from ordinary lookup.

template <class Type>
concept PublicEnum = std::is_enum_v<Type> && requires(Type value) { IsOfHoldfast(value); };

inline constexpr std::size_t kMostEnumerators = 32;

// Ends in "kValue = holdfast::Vote::kHeld]", or in a number if the value has no name.
template <auto kValue>
constexpr const char* SpellingOf() {
  return __PRETTY_FUNCTION__;
}

// Returns "not_run" for the spelling of kNotRun, and "" for that of a number.
inline std::string EnumeratorIn(std::string_view spelling) {
  std::string name;
  const std::string_view last_word = spelling.substr(spelling.find_last_of(":)") + 1);
  if (!last_word.starts_with('k')) return name;
  for (const char letter : last_word.substr(1, last_word.find(']') - 1)) {
    const bool is_capital = letter >= 'A' && letter <= 'Z';
    if (is_capital && !name.empty()) name += '_';
    name += is_capital ? static_cast<char>(letter - 'A' + 'a') : letter;
  }
  return name;
}

// The compiler supplies the names, so that no table has to follow each change of an enum.
template <class Enum, std::size_t... kNumbers>
std::string EnumeratorName(Enum value, std::index_sequence<kNumbers...> /*numbers*/) {
  constexpr const char* kSpellings[] = {SpellingOf<static_cast<Enum>(kNumbers)>()...};
  const auto number = static_cast<std::size_t>(value);
  const std::string name = number < sizeof...(kNumbers) ? EnumeratorIn(kSpellings[number]) : "";
  return name.empty() ? std::to_string(static_cast<long long>(value)) : name;
}

}  // namespace detail
}  // namespace holdfast

template <holdfast::detail::PublicEnum Enum>
// NOLINTNEXTLINE(bugprone-std-namespace-modification)
struct std::formatter<Enum, char> : std::formatter<std::string_view, char> {
  template <class Context>
  auto format(Enum value, Context& context) const {
    std::string name;
    if constexpr (requires { VoteName(value); }) {
      name = VoteName(value);
    } else {
      using Numbers = std::make_index_sequence<holdfast::detail::kMostEnumerators>;
      name = holdfast::detail::EnumeratorName(value, Numbers());
    }
    return std::formatter<std::string_view, char>::format(name, context);
  }
};

#endif

#endif  // HOLDFAST_DETAIL_FORMAT_H_
