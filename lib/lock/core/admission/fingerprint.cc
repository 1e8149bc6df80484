#include "lock/core/admission/fingerprint.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <vector>

#include "base/text.h"

namespace holdfast::core {
namespace {

// Messages cut a stored configuration text to this length. Fifteen nodes with long names still fit,
// but a text from an unknown program cannot fill a log.
constexpr std::size_t kMaxShownBytes = 1024;

// One `key=value` of a fingerprint, the text form of a configuration. If a node stores another
// value than ours, the message about that is put together from the other members:
// "<before_theirs>THEIRS<after_theirs>, not <before_ours>OURS<after_ours>".
struct FingerprintField {
  std::string_view key;               // The fingerprint's text before the value.
  std::string_view before_theirs;     // The message's words before the node's value.
  std::string_view after_theirs;      // Its words after that value.
  std::string_view before_ours = "";  // Its words before this client's value.
  std::string_view after_ours = "";   // Its words after that value.
};

// The fields that every fingerprint (a configuration as a text) has. Each lists its key, and then
// the words around its value in a mismatch message. The schema is the version of the keys and
// scripts, and the membership identifies the set of nodes.
constexpr FingerprintField kSchemaField = {"schema=", "for version ", " of the keys"};
constexpr FingerprintField kQuorumField = {" quorum=", "for quorum ", ""};
constexpr FingerprintField kMaxTtlField = {" max_ttl=", "for a maxTtl of ", " ms"};
constexpr FingerprintField kMembershipField = {" membership=", "for other servers (", ")", "(",
                                               ")"};

// The fields of a fingerprint (a configuration as a text), in their order: first for a list of
// independent nodes, then for a single Redis Cluster. The membership comes last because its value
// may contain spaces.
constexpr FingerprintField kNodeListFields[] = {
    kSchemaField, {" nodes=", "for ", " nodes"}, kQuorumField, kMaxTtlField, kMembershipField};
constexpr FingerprintField kClusterFields[] = {kSchemaField,
                                               {" seats=", "for ", " seats"},
                                               {" groups=", "for ", " groups of seats"},
                                               kQuorumField,
                                               kMaxTtlField,
                                               kMembershipField};
// The index of "nodes=" in kNodeListFields.
constexpr std::size_t kNodeCountIndex = 1;
// The index of "seats=" in kClusterFields. A seat is a cluster hash slot that votes like a server.
constexpr std::size_t kSeatCountIndex = 1;
// The index of "groups=" in kClusterFields. Each lock is voted on by one group of seats.
constexpr std::size_t kGroupCountIndex = 2;

using FieldValues = std::vector<std::string_view>;  // The value of each field of a fingerprint.

// Returns the values of a fingerprint in the order of `fields`, or none if the text does not have
// these fields.
FieldValues ParseFieldValues(std::string_view text, std::span<const FingerprintField> fields) {
  FieldValues values;
  for (const FingerprintField& field : fields) {
    if (!text.starts_with(field.key)) return {};
    text.remove_prefix(field.key.size());
    const bool is_last = values.size() + 1 == fields.size();
    values.push_back(text.substr(0, is_last ? text.size() : text.find(' ')));
    text.remove_prefix(values.back().size());
  }
  return values;
}

// Returns a message that lists each field in which a node's configuration differs from ours.
std::string DescribeDifferingFields(const FieldValues& theirs, const FieldValues& wanted,
                                    std::span<const FingerprintField> fields) {
  std::string difference;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    if (theirs[i] == wanted[i]) continue;
    const FingerprintField& field = fields[i];
    difference += difference.empty() ? "it is configured " : "; ";
    difference += field.before_theirs;
    difference += Printable(theirs[i], kMaxShownBytes);
    difference += field.after_theirs;
    difference += ", not ";
    difference += field.before_ours;
    difference += Printable(wanted[i], kMaxShownBytes);
    difference += field.after_ours;
  }
  return difference;
}

// Returns words for a message about how the configuration `text` uses a cluster: "for 3 seats of
// one cluster" if three of its hash slots each have a vote, or "as one of 5 nodes" if the whole
// cluster has one vote.
std::string DescribeClusterUse(std::string_view text) {
  if (const FieldValues seats = ParseFieldValues(text, kClusterFields); !seats.empty()) {
    return "for " + Printable(seats[kSeatCountIndex], kMaxShownBytes) + " seats of one cluster";
  }
  return "as one of " +
         Printable(ParseFieldValues(text, kNodeListFields)[kNodeCountIndex], kMaxShownBytes) +
         " nodes";
}

bool IsClusterFingerprint(std::string_view text) {
  return !ParseFieldValues(text, kClusterFields).empty();
}

// Whether the text has one of the two forms of a fingerprint that this version can parse.
bool IsKnownFingerprint(std::string_view text) {
  return IsClusterFingerprint(text) || !ParseFieldValues(text, kNodeListFields).empty();
}

// Returns the server's address if the fingerprint has just one node, and names it by its address.
// Otherwise returns an empty text. The name of a cluster or a Sentinel group ends with a bracket,
// not a port, so it is never taken for an address.
std::string_view SingleServerAddress(std::string_view text) {
  const FieldValues values = ParseFieldValues(text, kNodeListFields);
  if (values.empty() || values[kNodeCountIndex] != "1") return {};
  const std::string_view name = values.back();
  const std::size_t colon = name.rfind(':');
  const bool has_port = colon != name.npos && ParseNumber<int>(name.substr(colon + 1));
  const bool is_address = has_port || name.starts_with("unix:");
  return is_address ? name : std::string_view();
}

}  // namespace

std::string WithStoredAddress(std::string_view stored, std::string_view ours) {
  const std::string_view stored_address = SingleServerAddress(stored);
  const std::string_view our_address = SingleServerAddress(ours);
  if (stored_address.empty() || our_address.empty()) return std::string(ours);
  const std::string_view before_address = ours.substr(0, ours.size() - our_address.size());
  return std::string(before_address).append(stored_address);
}

std::string MembershipOf(std::vector<std::string> names) {
  std::ranges::sort(names);
  std::string list;
  for (const std::string& name : names) {
    if (!list.empty()) list += ",";
    list += name;
  }
  return list;
}

std::string MakeFingerprint(int nodes, int quorum, milliseconds max_ttl,
                            std::string_view membership) {
  return "schema=1 nodes=" + std::to_string(nodes) + " quorum=" + std::to_string(quorum) +
         " max_ttl=" + std::to_string(max_ttl.count()) + " membership=" + std::string(membership);
}

std::string MakeClusterFingerprint(int seats, int groups, int quorum, milliseconds max_ttl,
                                   std::string_view membership) {
  return "schema=1 seats=" + std::to_string(seats) + " groups=" + std::to_string(groups) +
         " quorum=" + std::to_string(quorum) + " max_ttl=" + std::to_string(max_ttl.count()) +
         " membership=" + std::string(membership);
}

int QuorumInFingerprint(std::string_view fingerprint) {
  const std::size_t key_position = fingerprint.find(kQuorumField.key);
  if (key_position == std::string_view::npos) return 1;
  fingerprint.remove_prefix(key_position + kQuorumField.key.size());
  return ParseNumber<int>(fingerprint.substr(0, fingerprint.find(' '))).value_or(1);
}

bool HaveDifferentSeats(std::string_view stored, std::string_view ours) {
  const FieldValues theirs = ParseFieldValues(stored, kClusterFields);
  const FieldValues wanted = ParseFieldValues(ours, kClusterFields);
  if (theirs.empty() || wanted.empty()) return theirs.empty() != wanted.empty();
  return theirs[kSeatCountIndex] != wanted[kSeatCountIndex] ||
         theirs[kGroupCountIndex] != wanted[kGroupCountIndex];
}

bool HaveDifferentNodes(std::string_view stored, std::string_view ours) {
  const FieldValues theirs = ParseFieldValues(stored, kNodeListFields);
  const FieldValues wanted = ParseFieldValues(ours, kNodeListFields);
  if (theirs.empty() || wanted.empty()) return false;
  return theirs[kNodeCountIndex] != wanted[kNodeCountIndex] ||
         MismatchCause(stored, ours) == NodeCause::kOtherMembers;
}

NodeCause MismatchCause(std::string_view stored, std::string_view ours) {
  if (HaveDifferentSeats(stored, ours)) return NodeCause::kOther;
  const auto membership_of = [](std::string_view text) {
    return text.substr(text.find(kMembershipField.key));
  };
  const bool do_members_differ = IsKnownFingerprint(stored) && IsKnownFingerprint(ours) &&
                                 membership_of(stored) != membership_of(ours);
  return do_members_differ ? NodeCause::kOtherMembers : NodeCause::kOtherSettings;
}

std::string FingerprintDifference(std::string_view stored, std::string_view ours) {
  if (stored == ours) return "";
  if (!IsKnownFingerprint(stored) || !IsKnownFingerprint(ours)) {
    return "it is configured in a way that is not understood here (" +
           Printable(stored, kMaxShownBytes) + ")";
  }
  if (IsClusterFingerprint(stored) != IsClusterFingerprint(ours)) {
    return "it is configured " + DescribeClusterUse(stored) + ", not " + DescribeClusterUse(ours);
  }
  const FieldValues stored_values = ParseFieldValues(stored, kNodeListFields);
  const bool is_alone =
      !stored_values.empty() && ParseFieldValues(ours, kNodeListFields)[kNodeCountIndex] == "1";
  if (is_alone && stored_values[kNodeCountIndex] != "1") {
    return "it is configured as one of " +
           Printable(stored_values[kNodeCountIndex], kMaxShownBytes) + " servers (" +
           Printable(stored_values.back(), kMaxShownBytes) + "), but this client lists no others";
  }
  if (!is_alone && !stored_values.empty() && stored_values[kNodeCountIndex] == "1") {
    return "it is configured as a single server, but this client lists other servers too";
  }
  const std::span<const FingerprintField> fields =
      IsClusterFingerprint(ours) ? std::span<const FingerprintField>(kClusterFields)
                                 : std::span<const FingerprintField>(kNodeListFields);
  return DescribeDifferingFields(ParseFieldValues(stored, fields), ParseFieldValues(ours, fields),
                                 fields);
}

}  // namespace holdfast::core
