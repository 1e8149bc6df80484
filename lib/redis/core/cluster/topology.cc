#include "redis/core/cluster/topology.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "base/text.h"
#include "redis/core/errors.h"

namespace holdfast::core {
namespace {

using Element = holdfast::Reply;

constexpr std::size_t kMaxIdBytes = 64;

// Describes an element for an error message.
std::string Describe(const Element& element) {
  if (element.is_nil()) return "nil";
  if (element.is_integer()) return std::to_string(element.integer());
  if (element.is_array()) return "an array of " + std::to_string(element.size());
  return "'" + Printable(element.text(), 60) + "'";
}

// The positions in an entry of CLUSTER SLOTS. The master's replicas follow it.
struct SlotsEntry {
  enum : std::size_t { kFirstSlot, kLastSlot, kMaster };
};

// The positions in a node of such an entry.
struct ListedNode {
  enum : std::size_t { kHost, kPort, kId };
};

// Returns an empty string if the node has no valid ID. Redis 3 sends none.
std::string IdOfNode(const Element& node) {
  const Element id = node[ListedNode::kId];
  const std::string_view text = id.text();
  const bool valid = text.size() <= kMaxIdBytes && std::ranges::all_of(text, absl::ascii_isgraph);
  return valid ? std::string(text) : "";
}

// Builds a topology from the entries of a reply. It skips what it cannot use, because the rest of
// the cluster may still serve.
class Reader {
 public:
  explicit Reader(const NodeAddress& asked) : asked_(asked) {}

  void ReadEntry(const Element& entry) {
    ++entry_number_;
    if (entry.size() <= SlotsEntry::kMaster) {
      return NoteMalformed(Describe(entry) + " is no range with its nodes");
    }
    const auto range = ReadRange(entry[SlotsEntry::kFirstSlot], entry[SlotsEntry::kLastSlot]);
    if (!range) return;
    const Element listed_master = entry[SlotsEntry::kMaster];
    const std::optional<NodeAddress> address = ReadAddress(listed_master);
    if (!address) return;
    const int master = topology_.AddMaster(*address, IdOfNode(listed_master));
    if (master == Topology::kNobody) return NoteTooManyNodes();
    // If a slot is listed twice, the first entry counts, and MOVED corrects a wrong choice.
    topology_.Assign(*range, master);
    for (std::size_t i = SlotsEntry::kMaster + 1; i < entry.size(); ++i) {
      ReadReplica(entry[i], master);
    }
  }

  // `where` is the beginning of the message about a malformed reply.
  absl::StatusOr<Topology> Finish(const std::string& where) && {
    if (has_too_many_nodes_) {
      return absl::InternalError(where + "more than " + std::to_string(kMaxClusterNodes) +
                                 " nodes");
    }
    if (!topology_.nodes().empty()) return std::move(topology_);
    if (!first_problem_.empty()) return absl::InternalError(where + first_problem_);
    const char* const lacks = entry_number_ > 0 ? "address of any master" : "owner of any slot";
    return absl::UnavailableError(asked_.name() + " knows no " + lacks);
  }

 private:
  void NoteMalformed(const std::string& problem) {
    if (!first_problem_.empty()) return;
    first_problem_ = "entry " + std::to_string(entry_number_) + ": " + problem;
  }
  void NoteTooManyNodes() { has_too_many_nodes_ = true; }

  std::optional<std::uint16_t> ReadSlot(const Element& slot) {
    if (slot.is_integer() && slot.integer() >= 0 && slot.integer() < kSlots) {
      return static_cast<std::uint16_t>(slot.integer());
    }
    NoteMalformed(Describe(slot) + " is no slot");
    return std::nullopt;
  }

  std::optional<SlotRange> ReadRange(const Element& first_slot, const Element& last_slot) {
    const std::optional<std::uint16_t> first = ReadSlot(first_slot);
    const std::optional<std::uint16_t> last = ReadSlot(last_slot);
    if (!first || !last) return std::nullopt;
    if (*first <= *last) return SlotRange{.first = *first, .last = *last};
    NoteMalformed("slots " + std::to_string(*first) + " to " + std::to_string(*last) +
                  " are no range");
    return std::nullopt;
  }

  // An empty host stands for the host of the node that was asked. A node has port 0 if another one
  // has taken over its address, as after a restart without its files.
  std::optional<NodeAddress> ReadAddress(const Element& node) {
    if (node.size() <= ListedNode::kPort) {
      NoteMalformed(Describe(node) + " is no node");
      return std::nullopt;
    }
    const Element host = node[ListedNode::kHost];
    const Element port = node[ListedNode::kPort];
    if (host.text() == kUnknownHost || (port.is_integer() && port.integer() == 0)) {
      return std::nullopt;
    }
    const auto clean_host = host.text().empty() ? asked_.host : CleanHost(host.text());
    const auto clean_port = CleanPort(port.integer());
    const bool has_host = clean_host && (host.is_string() || host.is_nil());
    if (!has_host) NoteMalformed(Describe(host) + " is no host");
    if (!clean_port) NoteMalformed(Describe(port) + " is no port");
    if (!has_host || !clean_port) return std::nullopt;
    return NodeAddress{.host = *clean_host, .port = *clean_port};
  }

  void ReadReplica(const Element& node, int master) {
    const std::optional<NodeAddress> address = ReadAddress(node);
    if (!address) return;
    const int replica = topology_.AddReplica(*address, IdOfNode(node), master);
    if (replica == Topology::kNobody) NoteTooManyNodes();
  }

  const NodeAddress& asked_;
  Topology topology_;
  std::size_t entry_number_ = 0;  // Of the entry that is being read, counted from 1.
  std::string first_problem_;
  bool has_too_many_nodes_ = false;
};

absl::Status ErrorOf(const std::string& where, std::string_view error) {
  const std::string message = where + Printable(error);
  if (IsDenial(error)) {
    return detail::WithCause(absl::PermissionDeniedError(message), CauseOfReply(error));
  }
  if (error.contains("cluster support disabled")) {
    return absl::FailedPreconditionError(
        message + " (it is not a cluster, so for locks, list it in `nodes` or --nodes)");
  }
  return absl::UnavailableError(message);
}

}  // namespace

int Topology::OwnerOf(std::uint16_t slot) const { return slot < kSlots ? owners_[slot] : kNobody; }

std::vector<int> Topology::ReplicasOf(int master) const {
  std::vector<int> replicas;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (master >= 0 && nodes_[i].master == master) replicas.push_back(static_cast<int>(i));
  }
  return replicas;
}

std::vector<SlotRange> Topology::RangesOf(int owner) const {
  std::vector<SlotRange> ranges;
  for (std::uint16_t slot = 0; slot < kSlots; ++slot) {
    if (owners_[slot] != owner) continue;
    if (slot > 0 && owners_[slot - 1] == owner) {
      ranges.back().last = slot;
    } else {
      ranges.push_back({.first = slot, .last = slot});
    }
  }
  return ranges;
}

int Topology::Find(const NodeAddress& address) const {
  const auto found = index_of_.find(address.name());
  return found == index_of_.end() ? kNobody : found->second;
}

bool Topology::Move(std::uint16_t slot, const NodeAddress& address) {
  const int node = Find(address);
  if (node == kNobody || slot >= kSlots) return false;
  nodes_[static_cast<std::size_t>(node)].master = kNobody;
  owners_[slot] = static_cast<std::int16_t>(node);
  return true;
}

int Topology::AddMaster(const NodeAddress& address, std::string_view id) {
  const int node = Add(address, id, kNobody);
  if (node != kNobody) nodes_[static_cast<std::size_t>(node)].master = kNobody;
  return node;
}

int Topology::AddReplica(const NodeAddress& address, std::string_view id, int master) {
  return Add(address, id, master);
}

bool Topology::Assign(SlotRange range, int owner) {
  if (range.first > range.last || range.last >= kSlots) return false;
  const auto first = owners_.begin() + range.first;
  const auto end = owners_.begin() + range.last + 1;
  if (std::any_of(first, end, [](std::int16_t taken) { return taken != kNobody; })) return false;
  std::fill(first, end, static_cast<std::int16_t>(owner));
  if (last_assigned_ != kNobody && last_assigned_ != owner) has_several_masters_ = true;
  last_assigned_ = owner;
  return true;
}

int Topology::Add(const NodeAddress& address, std::string_view id, int master) {
  const int known = Find(address);
  if (known != kNobody) return known;
  if (nodes_.size() >= kMaxClusterNodes) return kNobody;
  const int index = static_cast<int>(nodes_.size());
  nodes_.push_back({.address = address, .id = std::string(id), .master = master});
  index_of_.emplace(address.name(), index);
  return index;
}

absl::StatusOr<Topology> ReadClusterSlots(const holdfast::Reply& reply, const NodeAddress& asked) {
  const std::string where = "CLUSTER SLOTS of " + asked.name() + ": ";
  if (reply.is_error()) return ErrorOf(where, reply.text());
  if (!reply.is_array()) return absl::InternalError(where + Describe(reply) + " is no array");
  if (reply.size() > kSlots) return absl::InternalError(where + Describe(reply) + " is too large");
  Reader reader(asked);
  for (const Element& entry : reply) reader.ReadEntry(entry);
  return std::move(reader).Finish(where);
}

std::set<std::string> ListedNodeIds(const holdfast::Reply& cluster_slots) {
  std::set<std::string> ids;
  for (const Element& entry : cluster_slots) {
    for (std::size_t i = SlotsEntry::kMaster; i < entry.size(); ++i) ids.insert(IdOfNode(entry[i]));
  }
  ids.erase("");
  return ids;
}

std::optional<int> ReplicasOfOnlyMaster(const holdfast::Reply& cluster_slots) {
  const Element first_entry = cluster_slots[0];
  if (first_entry.size() <= SlotsEntry::kMaster) return std::nullopt;
  const Element master = first_entry[SlotsEntry::kMaster];
  for (const Element& entry : cluster_slots) {
    const Element other = entry[SlotsEntry::kMaster];
    if (other[ListedNode::kHost].text() != master[ListedNode::kHost].text()) return std::nullopt;
    if (other[ListedNode::kPort].integer() != master[ListedNode::kPort].integer()) {
      return std::nullopt;
    }
  }
  return static_cast<int>(first_entry.size() - SlotsEntry::kMaster - 1);
}

}  // namespace holdfast::core
