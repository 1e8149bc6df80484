// A command for a Redis server.
#ifndef HOLDFAST_COMMAND_H_
#define HOLDFAST_COMMAND_H_

#include <charconv>
#include <concepts>
#include <cstddef>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "holdfast/detail/standard.h"

namespace holdfast {
namespace detail {

template <class T>
concept CommandText =
    std::convertible_to<const T&, std::string_view> && !std::same_as<T, std::nullptr_t>;

// Numbers, but not truth values and characters.
template <class T>
concept CommandNumber =
    std::is_arithmetic_v<T> && !std::same_as<T, bool> && !std::same_as<T, char> &&
    !std::same_as<T, wchar_t> && !std::same_as<T, char8_t> && !std::same_as<T, char16_t> &&
    !std::same_as<T, char32_t>;

// An argument of a command: bytes, or a number, which is sent in decimal.
template <class T>
concept CommandArgument = CommandText<T> || CommandNumber<T>;

// The bytes of an argument while the command is made: in the memory of the caller, or digits in
// this object.
class CommandWord {
 public:
  template <CommandText T>
  explicit CommandWord(const T& text) : bytes_(text) {}
  template <CommandNumber T>
  explicit CommandWord(const T& number)
      : bytes_(digits_,
               static_cast<std::size_t>(
                   std::to_chars(digits_, digits_ + sizeof digits_, number).ptr - digits_)) {}
  CommandWord(const CommandWord&) = delete;
  CommandWord& operator=(const CommandWord&) = delete;

  operator std::string_view() const { return bytes_; }  // NOLINT(google-explicit-constructor)

 private:
  char digits_[48];  // Enough for the shortest form of any number.
  std::string_view bytes_;
};

}  // namespace detail

// A Redis command with its arguments, which may have any bytes. The command's name and each
// argument are called its words. Functions that take a Command accept the words in braces:
//
//   client.Execute({"SET", key, value, "PX", 1500})
//   client.Execute(Command("MGET").AddAll(keys))
//   client.Execute(words)                             // a std::vector<std::string>
//
// Numbers become decimal text, and a floating-point number becomes the shortest text with the same
// value. Text in a char array ends at the first zero byte. A Command copies its words.
class Command {
 public:
  // Makes an empty command, which cannot be executed until you give it a name with Add.
  Command() = default;

  // Makes a command from its name and arguments, which may be strings or numbers.
  template <detail::CommandArgument First, detail::CommandArgument... More>
  Command(const First& first, const More&... more) {  // NOLINT(google-explicit-constructor)
    Add(first, more...);
  }

  // Makes a command from a list of strings, which are its name followed by its arguments.
  explicit Command(std::span<const std::string_view> words) { AddWords(words); }

  // Makes a command from a vector of strings, which are its name followed by its arguments, such as
  // the result of FencedSetCommand. The constructor is a template only to keep the compiler from
  // converting braces, as in `Command({"GET", key})`, to a vector.
  template <std::same_as<std::vector<std::string>> Words>
  Command(const Words& words) {  // NOLINT(google-explicit-constructor)
    AddAll(words);
  }

  // Makes an independent copy of another command, with all its arguments.
  Command(const Command&) = default;

  // Replaces this command with an independent copy of another command.
  Command& operator=(const Command&) = default;

  // Takes the name and arguments of `other`, which becomes empty.
  Command(Command&& other) noexcept
      : body_(std::exchange(other.body_, {})), size_(std::exchange(other.size_, 0)) {}

  // Replaces this command with the name and arguments of `other`, which becomes empty.
  Command& operator=(Command&& other) noexcept {
    body_ = std::exchange(other.body_, {});
    size_ = std::exchange(other.size_, 0);
    return *this;
  }

  // Appends strings or numbers as arguments, and returns this command. It is safe to pass a
  // string_view that points into this command, such as the result of word().
  template <detail::CommandArgument... Arguments>
  Command& Add(const Arguments&... arguments) & {
    AddWords(std::initializer_list<std::string_view>{detail::CommandWord(arguments)...});
    return *this;
  }

  // Appends strings or numbers to a temporary command, as in `Command("GET").Add(key)`.
  template <detail::CommandArgument... Arguments>
  Command&& Add(const Arguments&... arguments) && {
    return std::move(Add(arguments...));
  }

  // Appends each element of a container, or each key and value of a map, and returns this command.
  // The elements must not point into this command, so do not pass the result of its own words().
  template <class Range>
  Command& AddAll(const Range& arguments) & {
    for (const auto& argument : arguments) {
      // A text may have a member `first`, too.
      if constexpr (!requires { detail::CommandWord(argument); }) {
        Add(argument.first, argument.second);
      } else {
        Add(argument);
      }
    }
    return *this;
  }

  // Appends the elements of a container to a temporary command, as in
  // `Command("MGET").AddAll(keys)`.
  template <class Range>
  Command&& AddAll(const Range& arguments) && {
    return std::move(AddAll(arguments));
  }

  // Returns the number of arguments, plus 1 for the command's name. An empty command has size 0.
  std::size_t size() const { return size_; }

  // Returns whether the command has neither a name nor arguments.
  bool empty() const { return size_ == 0; }

  // Returns the command's name if `i` is 0, and otherwise argument `i`, or "" if there is no such
  // argument. This takes O(i) time. The view is valid until the command is changed.
  std::string_view word(std::size_t i) const;

  // Returns the name and all arguments. The views are valid until the command is changed.
  std::vector<std::string_view> words() const;

  // Returns the command's name in upper case, or "" if the command is empty.
  std::string name() const;

  // Returns the command's name and its number of arguments, for messages and logs. The values of
  // the arguments are left out.
  std::string Describe() const;

  // Appends the command to `out` in the wire format of Redis (RESP).
  void AppendTo(std::string& out) const;

  // Returns the size of the command in the wire format of Redis (RESP), in bytes.
  std::size_t encoded_size() const;

  // Returns whether both commands have the same name and arguments, byte for byte.
  friend bool operator==(const Command&, const Command&) = default;

 private:
  void AddWords(std::span<const std::string_view> words);  // They may point into `body_`.

  std::string body_;  // The words as RESP bulk strings.
  std::size_t size_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_COMMAND_H_
