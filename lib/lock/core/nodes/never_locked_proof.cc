#include "lock/core/nodes/never_locked_proof.h"

#include <algorithm>
#include <iterator>
#include <string_view>

#include "base/text.h"
#include "lock/core/nodes/seats.h"
#include "scripts/scripts.h"

namespace holdfast::core {
namespace {

// Each client that takes locks leaves a *marker* script in the server's script cache when it
// connects. Returns a SCRIPT EXISTS command for it.
NeverLockedProof::CommandWords FindMarkerCommand() {
  return {"SCRIPT", "EXISTS", std::string(kMarkerScript.sha1)};
}

// Whether the reply to SCRIPT EXISTS says that the marker is not cached. Then no client that takes
// locks has connected.
bool ShowsNoMarker(const holdfast::Reply& reply) {
  return reply.size() == 1 && reply[0].is_integer() && reply[0].integer() == 0;
}

}  // namespace

NeverLockedProof::NeverLockedProof(const std::vector<std::string>& names, Purpose purpose)
    : purpose_(purpose) {
  for (const std::string& name : names) servers_.push_back({.name = name});
}

std::optional<NeverLockedProof::CommandWords> NeverLockedProof::TakeCommand(int index) {
  Server& server = servers_[index];
  const bool has_ended = server.step == Step::kDone || server.step == Step::kUnavailable;
  if (has_failed_ || has_ended || server.awaits_reply) return std::nullopt;
  if (server.step == Step::kStoreProof && !MayStoreProof()) return std::nullopt;

  server.awaits_reply = true;
  if (server.step == Step::kFindMarker) return FindMarkerCommand();
  if (server.step != Step::kStoreProof) return ExamineCommand("stamp", server);
  return ExamineCommand(purpose_ == Purpose::kShortenQuarantine ? "use" : "record", server);
}

NeverLockedProof::CommandWords NeverLockedProof::ExamineCommand(std::string_view action,
                                                                const Server& server) {
  CommandWords words = {"EVAL", std::string(kExamineScript.text), std::to_string(1 + kWitnessCount),
                        std::string(kGuardKey)};
  for (const std::string_view tag : kWitnessTags) words.push_back("holdfast:" + std::string(tag));
  words.insert(words.end(), {std::string(action), server.stamp});
  return words;
}

void NeverLockedProof::OnReply(int index, const holdfast::Reply& reply) {
  Server& server = servers_[index];
  server.awaits_reply = false;
  if (server.step != Step::kFindMarker) {
    ReadExamineReply(server, reply);
    return;
  }
  // Clients load a marker script when they connect, so a cached one means that the server may have
  // had locks. But the client may have been a health check, which first stores a proof that the
  // server has had none. So if a marker is found, the next step looks for such a proof.
  server.step = ShowsNoMarker(reply) ? Step::kStoreProof : Step::kFindStoredProof;
}

void NeverLockedProof::ReadExamineReply(Server& server, const holdfast::Reply& reply) {
  const holdfast::Reply result = reply[0];
  const holdfast::Reply detail = reply[1];
  if (result.text() == "PROVEN") {
    server.step = server.step == Step::kStoreProof ? Step::kDone : Step::kStoreProof;
  } else if (result.text() == "STAMPED" && server.step == Step::kWriteStamp) {
    server.stamp = detail.text();
    server.step = Step::kFindMarker;
  } else if (result.text() == "STAMPED" && server.step == Step::kFindStoredProof) {
    FailProof(server, "a client has used it since its start");
  } else if (result.text() == "DOUBT") {
    FailProof(server, Printable(detail.text()));
  } else {
    FailProof(server, kUnparsableReplyReason);
  }
}

void NeverLockedProof::OnUnavailable(int index, const std::string& why) {
  Server& server = servers_[index];
  server.awaits_reply = false;
  server.step = Step::kUnavailable;
  if (obstacle_.empty()) obstacle_ = server.name + ": it could not be examined: " + why;
}

void NeverLockedProof::OnRefused(int index, const std::string& why) {
  FailProof(servers_[index], "it could not be examined: " + why);
}

void NeverLockedProof::FailProof(const Server& server, const std::string& why) {
  if (has_failed_) return;
  has_failed_ = true;
  obstacle_ = server.name + ": " + why;
}

NeverLockedProof::State NeverLockedProof::state() const {
  if (has_failed_) return State::kMayHaveHadLocks;
  const bool awaits_reply = std::ranges::any_of(servers_, &Server::awaits_reply);
  const bool has_to_write = IsAnyServerAt(Step::kStoreProof) && MayStoreProof();
  if (awaits_reply || IsExamining() || has_to_write) return State::kUnderWay;
  return IsAnyServerAt(Step::kUnavailable) ? State::kInterrupted : State::kProven;
}

bool NeverLockedProof::IsAnyServerAt(Step step) const {
  return std::ranges::count(servers_, step, &Server::step) > 0;
}

bool NeverLockedProof::IsExamining() const {
  return std::ranges::any_of(servers_,
                             [](const Server& server) { return server.step < Step::kStoreProof; });
}

// All servers must have been examined first. A server without locks may be a fresh replacement for
// one that had granted locks. Those locks would then show only on the other servers.
bool NeverLockedProof::MayStoreProof() const {
  if (IsExamining()) return false;
  return purpose_ == Purpose::kStoreOnly || !IsAnyServerAt(Step::kUnavailable);
}

}  // namespace holdfast::core
