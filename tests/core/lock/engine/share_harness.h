// What the tests of readers and permits have in common.
#ifndef HOLDFAST_TESTS_CORE_LOCK_ENGINE_SHARE_HARNESS_H_
#define HOLDFAST_TESTS_CORE_LOCK_ENGINE_SHARE_HARNESS_H_

#include "core/lock/engine/engine_harness.h"

namespace holdfast::core {

// The arguments of scripts/shared/parts/share_call.lua.
enum class ShareArgument : std::size_t {
  kTtl = 0,
  kPass = 2,
  kConfig = 3,
  kNames = 6,
  kNonce,
  kHint,
  kLimit,
  kSlot,
  kPlace,
  kTime,
  kFence
};

// Three nodes, all connected.
class ShareHarness : public Connected {
 public:
  static constexpr int kNodes = 3;

  explicit ShareHarness(const EngineOptions& options = OptionsFor(kNodes)) : Connected(options) {}

  // Returns an argument of the oldest unanswered command of `node`.
  const std::string& Asked(int node, ShareArgument which) const {
    return At(node).arguments.at(static_cast<std::size_t>(which));
  }

  // `grant`: the counter, the slot, and further free slots.
  void Slot(int node, std::string_view grant) { Answer(node, {"SLOT", grant}); }
  // The lock has several holders.
  void Full(int node, std::string_view holders, std::string_view limit,
            std::string_view position = ":0") {
    Answer(node, {"BUSY", ":9000", "", ":0", ":1", position, position, holders, limit});
  }

  // Slot 2 of 3, with the fence 7.
  LeaseId HoldPermit() {
    Acquire({.auto_extend = false, .max_holders = 3});
    for (int node = 0; node < kNodes; ++node) Slot(node, "7,2");
    engine()->Observe(id(), this);
    return id();
  }

  // From now on, calls that wait take places in queues.
  void Subscribe() {
    Acquire({.wait = 60s});
    for (int node = 0; node < kNodes; ++node) Busy(node);
    Cancel();
    AnswerAll("ABSENT");
    for (int node = 0; node < kNodes; ++node) engine()->OnListening(node, true, now());
  }
  void Notify(int node, const std::string& nonce, const std::string& word) {
    engine()->OnNotification(node, nonce + ":" + word + ":" + std::string(kPass) + ":lock:a",
                             now());
  }

  void Downgrade(LeaseId lease) { engine()->Downgrade(lease, NoteChange(), now()); }
  void Resize(int permits) { engine()->Resize("a", permits, NoteChange(), now()); }
  // The result of the last Downgrade or Resize.
  const std::optional<absl::Status>& changed() const { return changed_; }

  int slot() { return engine()->share(id()).slot; }
  Failure failure() const { return GetFailure(status()).value(); }

 private:
  StatusDone NoteChange() {
    changed_.reset();
    return [this](absl::Status result) { changed_ = result; };
  }

  std::optional<absl::Status> changed_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_CORE_LOCK_ENGINE_SHARE_HARNESS_H_
