// A reply of a Redis server, in two buffers that are used again and again.
#ifndef HOLDFAST_REDIS_CORE_REPLY_H_
#define HOLDFAST_REDIS_CORE_REPLY_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/reply.h"

namespace holdfast::core {

enum class ReplyType : std::uint8_t { kNil, kInteger, kString, kStatus, kError, kArray };

class Reply;

// An element of a reply: a view, valid until the reply is changed. Each function is safe for all
// types of elements; for a wrong type it returns "", 0 or nil.
class ReplyView {
 public:
  inline ReplyType type() const;
  bool is_error() const { return type() == ReplyType::kError; }
  bool is_nil() const { return type() == ReplyType::kNil; }

  inline std::string_view text() const;  // Of a string, a status or an error.
  inline std::int64_t integer() const;   // Of an integer.
  inline std::size_t size() const;       // Number of elements of an array.
  // The i-th element of an array. Takes as many steps as there are elements before it.
  inline ReplyView at(std::size_t i) const;

  // Iterates over the elements of an array. Other types have none.
  class Iterator;
  inline Iterator begin() const;
  inline Iterator end() const;

 private:
  friend class Reply;
  ReplyView(const Reply* reply, std::size_t index) : reply_(reply), index_(index) {}

  const Reply* reply_;
  std::size_t index_;
};

class ReplyView::Iterator {
 public:
  Iterator(ReplyView element, std::size_t left) : element_(element), left_(left) {}
  ReplyView operator*() const { return element_; }
  inline Iterator& operator++();
  bool operator==(const Iterator& other) const { return left_ == other.left_; }

 private:
  ReplyView element_;
  std::size_t left_;  // Including the current element.
};

// Owns the elements of one reply, in depth-first order. Clear() keeps the memory for the next
// reply.
class Reply {
 public:
  static constexpr std::size_t kNone = static_cast<std::size_t>(-1);

  ReplyView root() const { return {this, elements_.empty() ? kNone : 0}; }

  void Clear();

  // These add an element at the end of the array `parent` (kNone: as the root), and return its
  // index. An array must be complete before its own parent gets another element.
  std::size_t AddText(std::size_t parent, ReplyType type, std::string_view text);
  std::size_t AddInteger(std::size_t parent, std::int64_t value) {
    return Add(parent, ReplyType::kInteger, 0, value);
  }
  std::size_t AddNil(std::size_t parent) { return Add(parent, ReplyType::kNil, 0, 0); }
  std::size_t AddArray(std::size_t parent) { return Add(parent, ReplyType::kArray, 0, 0); }

  // These add the elements of a reply whose bytes are complete: the elements of an array follow it,
  // without a parent, and a text is a part of the piece that is set at the end.
  void AddArrayOf(std::size_t elements) {
    elements_.push_back({ReplyType::kArray, static_cast<std::uint32_t>(elements), 0, 0});
  }
  void AddPart(ReplyType type, std::size_t start, std::size_t size) {
    Add(kNone, type, size, static_cast<std::int64_t>(start));
  }
  void SetPiece(std::string_view piece) { text_.assign(piece); }

  std::size_t text_bytes() const { return text_.size(); }

 private:
  friend class ReplyView;

  // The elements of an array follow it.
  struct Element {
    ReplyType type = ReplyType::kNil;
    std::uint32_t elements = 0;  // Of an array.
    std::size_t size = 0;        // Bytes of text.
    std::int64_t value = 0;      // The integer; or where the text starts in text_.
  };

  std::size_t Add(std::size_t parent, ReplyType type, std::size_t size, std::int64_t value) {
    const std::size_t index = elements_.size();
    elements_.push_back({type, 0, size, value});
    if (parent != kNone) ++elements_[parent].elements;
    return index;
  }

  // The index behind an element and all its descendants.
  std::size_t Behind(std::size_t index) const {
    for (std::size_t left = 1; left > 0; --left) left += elements_[index++].elements;
    return index;
  }

  std::vector<Element> elements_;
  std::string text_;
};

ReplyType ReplyView::type() const {
  return index_ == Reply::kNone ? ReplyType::kNil : reply_->elements_[index_].type;
}

std::string_view ReplyView::text() const {
  const ReplyType is = type();
  if (is != ReplyType::kString && is != ReplyType::kStatus && is != ReplyType::kError) return {};
  const Reply::Element& element = reply_->elements_[index_];
  return {reply_->text_.data() + element.value, element.size};
}

std::int64_t ReplyView::integer() const {
  return type() == ReplyType::kInteger ? reply_->elements_[index_].value : 0;
}

std::size_t ReplyView::size() const {
  return index_ == Reply::kNone ? 0 : reply_->elements_[index_].elements;
}

ReplyView ReplyView::at(std::size_t i) const {
  if (i >= size()) return {reply_, Reply::kNone};
  std::size_t child = index_ + 1;
  while (i-- > 0) child = reply_->Behind(child);
  return {reply_, child};
}

ReplyView::Iterator& ReplyView::Iterator::operator++() {
  element_.index_ = --left_ == 0 ? Reply::kNone : element_.reply_->Behind(element_.index_);
  return *this;
}

ReplyView::Iterator ReplyView::begin() const {
  return Iterator({reply_, size() == 0 ? Reply::kNone : index_ + 1}, size());
}

ReplyView::Iterator ReplyView::end() const { return Iterator({reply_, Reply::kNone}, 0); }

}  // namespace holdfast::core

namespace holdfast::detail {

// Makes replies of the public API.
struct ReplyAccess {
  // A copy that owns its memory. Nil, integers and short texts need no allocation, other replies
  // one.
  static Reply Copy(core::ReplyView view);

  // An array of `count` elements of `array`, from the index `first` on. It shares their memory.
  static Reply Slice(Reply array, std::size_t first, std::size_t count);

 private:
  class Tree;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_REDIS_CORE_REPLY_H_
