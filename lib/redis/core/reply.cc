#include "redis/core/reply.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "base/assert.h"

namespace holdfast::core {

void Reply::Clear() {
  elements_.clear();
  text_.clear();
}

std::size_t Reply::AddText(std::size_t parent, ReplyType type, std::string_view text) {
  const std::size_t start = text_.size();
  text_.append(text);
  return Add(parent, type, text.size(), static_cast<std::int64_t>(start));
}

}  // namespace holdfast::core

namespace holdfast::detail {

static_assert(static_cast<int>(Reply::Type::kNil) == static_cast<int>(core::ReplyType::kNil));
static_assert(static_cast<int>(Reply::Type::kArray) == static_cast<int>(core::ReplyType::kArray));

// Copies a reply into one block of memory: first the nodes, those of an array side by side, then
// the texts.
class ReplyAccess::Tree {
 public:
  static Reply Copy(core::ReplyView view) {
    std::size_t nodes = 0;
    std::size_t bytes = 0;
    Measure(view, nodes, bytes);
    // Unlike a Node, this is not initialized.
    struct alignas(Node) Room {
      std::array<std::byte, sizeof(Node)> bytes;
    };
    auto block =
        std::make_shared_for_overwrite<Room[]>(nodes + (bytes + sizeof(Room) - 1) / sizeof(Room));
    Node* const first = reinterpret_cast<Node*>(block.get());
    const Node root = Tree(first, reinterpret_cast<char*>(first + nodes)).Add(view);
    return {{std::move(block), first}, root};
  }

  // A node with only its type and size.
  static Reply::Node NodeOf(core::ReplyView view) {
    Reply::Node node;
    node.type = static_cast<Reply::Type>(view.type());
    node.size = std::max(view.size(), view.text().size());
    return node;
  }

 private:
  using Node = Reply::Node;

  Tree(Node* nodes, char* texts) : nodes_(nodes), texts_(texts) {}

  // Counts the elements below `view`, and the bytes of all texts.
  static void Measure(core::ReplyView view, std::size_t& nodes, std::size_t& bytes) {
    bytes += view.text().size();
    nodes += view.size();
    for (const core::ReplyView element : view) Measure(element, nodes, bytes);
  }

  Node Add(core::ReplyView view) {
    Node node = NodeOf(view);
    if (node.type == Reply::Type::kInteger) {
      node.integer = view.integer();
    } else if (node.type == Reply::Type::kArray) {
      node.elements = AddElements(view);
    } else {
      node.text = AddText(view.text());
    }
    return node;
  }

  const Node* AddElements(core::ReplyView array) {
    Node* const elements = nodes_;
    nodes_ += array.size();
    Node* next = elements;
    for (const core::ReplyView element : array) std::construct_at(next++, Add(element));
    return elements;
  }

  const char* AddText(std::string_view text) {
    const char* const start = texts_;
    texts_ = std::copy(text.begin(), text.end(), texts_);
    return start;
  }

  Node* nodes_;  // Where the next ones go.
  char* texts_;
};

Reply ReplyAccess::Copy(core::ReplyView view) {
  const std::string_view text = view.text();
  Reply reply;
  if (view.type() == core::ReplyType::kArray || text.size() > reply.small_.size()) {
    return Tree::Copy(view);
  }
  reply.node_ = Tree::NodeOf(view);
  if (reply.is_integer()) {
    reply.node_.integer = view.integer();
  } else {
    reply.node_.text = nullptr;
    std::copy(text.begin(), text.end(), reply.small_.begin());
  }
  return reply;
}

Reply ReplyAccess::Slice(Reply array, std::size_t first, std::size_t count) {
  core::Assert(array.is_array() && first + count <= array.size(), "the array has these elements");
  array.node_.elements += first;
  array.node_.size = count;
  return array;
}

}  // namespace holdfast::detail
