// The message about the quarantine of servers that all look new. It is the reason of each of their
// votes, and whoever lists the nodes shows it only once.
#ifndef HOLDFAST_LOCK_CORE_NODES_FIRST_WAIT_H_
#define HOLDFAST_LOCK_CORE_NODES_FIRST_WAIT_H_

#include <string>
#include <string_view>

#include "base/text.h"

namespace holdfast::core {

// Servers that all restarted without their data look the same, so the text has a condition.
inline constexpr char kFirstWaitAdvice[] =
    ". On new servers this is a one-time safety wait; skip it with --new-installation "
    "(`new_installation`) only if no lock was ever taken on them, never after a restart";

inline std::string FirstWaitText(int nodes, nanoseconds left) {
  const std::string who =
      nodes == 1 ? "the server looks new, and" : "the servers look new, and a quorum";
  return who + " votes in " + FormatDuration(left) + kFirstWaitAdvice;
}

// Whether `text` contains that message.
inline bool IsFirstWait(std::string_view text) {
  return text.find(kFirstWaitAdvice) != std::string_view::npos;
}

// Returns that message if it is the `reason` of one of the nodes, or else an empty text.
template <class Nodes, class Node>
std::string FirstWaitIn(const Nodes& nodes, std::string Node::*reason) {
  for (const Node& node : nodes) {
    if (IsFirstWait(node.*reason)) return node.*reason;
  }
  return "";
}

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_FIRST_WAIT_H_
