// The reply of a Redis server.
#ifndef HOLDFAST_REPLY_H_
#define HOLDFAST_REPLY_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

namespace detail {
struct ReplyAccess;
template <class T>
struct ReplyConverter;
}  // namespace detail

// The reply to a Redis command, or an element of an array reply. It is immutable, and cheap to
// copy, because copies and elements share their memory. Several threads may read it at once. Every
// accessor is safe on every type of reply: for example, text() of an integer is "", integer() of a
// string is 0, and a reply that is not an array has no elements.
//
//   for (const Reply& name : reply) std::cout << name.text();
//   auto fields = reply.As<std::map<std::string, std::string>>();
class Reply {
 public:
  // The types of reply in the Redis protocol.
  enum class Type : std::uint8_t {
    // No value, as GET returns for a missing key.
    kNil,
    // A signed 64-bit integer, as INCR returns.
    kInteger,
    // A bulk string, which may have any bytes.
    kString,
    // A simple string, such as OK or PONG.
    kStatus,
    // An error, such as that of one command in a transaction.
    kError,
    // A list of replies, which may be arrays themselves.
    kArray
  };
  class Iterator;

  // Makes a nil reply.
  Reply() = default;

  // Makes a copy that shares the memory of the original.
  Reply(const Reply&) = default;

  // Makes this reply a copy of another, with which it shares the memory.
  Reply& operator=(const Reply&) = default;

  // Takes the contents of `other`, which becomes nil.
  Reply(Reply&& other) noexcept
      : owner_(std::move(other.owner_)),
        node_(std::exchange(other.node_, {})),
        small_(other.small_) {}

  // Replaces this reply with the contents of `other`, which becomes nil.
  Reply& operator=(Reply&& other) noexcept {
    owner_ = std::move(other.owner_);
    node_ = std::exchange(other.node_, {});
    small_ = other.small_;
    return *this;
  }

  // Returns which of the Redis protocol's types this reply has.
  Type type() const { return node_.type; }

  // Returns whether the reply is nil, which GET returns for a missing key, for example.
  bool is_nil() const { return type() == Type::kNil; }

  // Returns whether the reply is an integer. A string of digits does not count.
  bool is_integer() const { return type() == Type::kInteger; }

  // Returns whether the reply is a bulk string. A status such as OK does not count.
  bool is_string() const { return type() == Type::kString; }

  // Returns whether the reply is a simple string, such as OK or PONG.
  bool is_status() const { return type() == Type::kStatus; }

  // Returns whether the reply is an error, which status() converts to an `absl::Status`.
  bool is_error() const { return type() == Type::kError; }

  // Returns whether the reply is an array, even an empty one.
  bool is_array() const { return type() == Type::kArray; }

  // Returns whether the reply is the simple string OK, which a successful SET returns, for example.
  bool is_ok() const { return is_status() && text() == "OK"; }

  // Returns the text of a string, a status or an error, and "" for any other reply. The view is
  // valid until this object is changed or destroyed. If this reply is an element of an array, the
  // view is valid as long as that array.
  std::string_view text() const;

  // Returns the value of an integer reply, and 0 for any other reply.
  std::int64_t integer() const { return is_integer() ? node_.integer : 0; }

  // Returns the number of elements of an array, and 0 for any other reply.
  std::size_t size() const { return is_array() ? node_.size : 0; }

  // Returns whether the reply has no elements. That is true of every reply that is not an array.
  bool empty() const { return size() == 0; }

  // Returns element `i` of an array, counted from 0, or nil if there is no such element.
  Reply operator[](std::size_t i) const;

  // Returns an iterator to the first element of an array, or end() if there are no elements.
  Iterator begin() const;

  // Returns the iterator that follows the last element of an array.
  Iterator end() const;

  // Looks up `field` in an array of alternating fields and values, such as the reply of HGETALL.
  // Returns the value of the first match, or nullopt if there is none.
  std::optional<Reply> Find(std::string_view field) const;

  // Returns an error status if this is an error reply, and OK for any other reply. GetRedisError
  // reads the server's error code, such as WRONGTYPE, from that status.
  absl::Status status() const;

  // Converts the reply to the C++ type T. This table shows the replies that each type accepts:
  //
  //   std::string                    a string or a status
  //   integers                       an integer, or a string with a decimal number
  //   double                         a string (including "inf" and "nan"), or an integer
  //   bool                           the integers 1 and 0, the status OK, and nil as false
  //   std::optional<T>               what T accepts, and nil as nullopt
  //   std::vector<T>, a set          an array
  //   std::pair, std::tuple          an array of the same size
  //   a map,                         an array of alternating keys and values, or of arrays of two;
  //   std::vector<std::pair<K, V>>   in a map with unique keys, the last value of a key counts
  //   Reply                          any reply, even an error
  //
  // Sets and maps may be ordered, unordered or flat, and may allow equal keys.
  //
  // Errors:
  //   - If the reply or one of its elements is an error reply, the result is that reply's status().
  //   - kOutOfRange if a number does not fit into T.
  //   - kInvalidArgument if the reply cannot be converted to T. The message shows the reply.
  template <class T>
  absl::StatusOr<T> As() const {
    return detail::ReplyConverter<T>::Convert(*this);
  }

  // Formats the reply for logs, much as redis-cli prints it. Unprintable bytes appear as \xNN, and
  // long output is cut at about 4 KiB. std::format and std::print give the same text.
  std::string ToString() const;

 private:
  friend struct detail::ReplyAccess;

  struct Node {
    Type type = Type::kNil;
    std::size_t size = 0;  // Bytes of text, elements of an array.
    union {
      std::int64_t integer = 0;
      const char* text;      // Owned by owner_; null for a text in small_.
      const Node* elements;  // Owned by owner_.
    };
  };
  static constexpr std::size_t kSmall = 16;  // Texts up to this size need no allocation.

  Reply(std::shared_ptr<const Node[]> owner, const Node& node)
      : owner_(std::move(owner)), node_(node) {}

  std::shared_ptr<const Node[]> owner_;  // Null if the reply fits into this object.
  Node node_;
  std::array<char, kSmall> small_ = {};
};

// Iterates over the elements of an array, which must outlive the iterator.
class Reply::Iterator {
 public:
  // Marks this class as an input iterator for the standard algorithms.
  using iterator_category = std::input_iterator_tag;

  // The type of an array's elements.
  using value_type = Reply;

  // The type of the distance between two iterators.
  using difference_type = std::ptrdiff_t;

  // The iterator's pointer type, which is void because elements are returned by value.
  using pointer = void;

  // The result of dereferencing, which is a cheap copy of the element.
  using reference = Reply;

  // Makes an iterator that belongs to no array, and must not be dereferenced.
  Iterator() = default;

  // Returns the current element, which shares the array's memory.
  Reply operator*() const { return (*array_)[index_]; }

  // Advances to the next element, and returns this iterator.
  Iterator& operator++() {
    ++index_;
    return *this;
  }

  // Advances to the next element, and returns the previous position.
  Iterator operator++(int) {
    Iterator before = *this;
    ++index_;
    return before;
  }

  // Returns whether both iterators are at the same position of the same Reply object.
  friend bool operator==(const Iterator&, const Iterator&) = default;

 private:
  friend class Reply;
  Iterator(const Reply* array, std::size_t index) : array_(array), index_(index) {}

  const Reply* array_ = nullptr;
  std::size_t index_ = 0;
};

inline std::string_view Reply::text() const {
  if (!is_string() && !is_status() && !is_error()) return {};
  return {node_.text == nullptr ? small_.data() : node_.text, node_.size};
}
inline Reply Reply::operator[](std::size_t i) const {
  return i < size() ? Reply(owner_, node_.elements[i]) : Reply();
}
inline Reply::Iterator Reply::begin() const { return {this, 0}; }
inline Reply::Iterator Reply::end() const { return {this, size()}; }

}  // namespace holdfast

#if defined(__cpp_lib_format)
/// @cond
// A partial specialization, so that a program's own full one takes precedence.
template <std::same_as<holdfast::Reply> Reply>
// NOLINTNEXTLINE(bugprone-std-namespace-modification)
struct std::formatter<Reply, char> : std::formatter<std::string_view, char> {
  template <class Context>
  auto format(const Reply& reply, Context& context) const {
    return std::formatter<std::string_view, char>::format(reply.ToString(), context);
  }
};
/// @endcond
#endif

#include "holdfast/detail/reply_convert.h"  // IWYU pragma: export

#endif  // HOLDFAST_REPLY_H_
