// The part of `holdfast init` or `holdfast doctor` that proves the nodes unused (rule 14).
#ifndef HOLDFAST_TESTS_SIM_LOCKS_MODEL_INIT_H_
#define HOLDFAST_TESTS_SIM_LOCKS_MODEL_INIT_H_

#include "lock/core/nodes/never_locked_proof.h"
#include "sim/locks/model_node.h"

namespace holdfast::core {

class ModelInit : public std::enable_shared_from_this<ModelInit> {
 public:
  // Calls `done` when the proof has ended, with or without success.
  static void Run(Stage& stage, NeverLockedProof::Purpose purpose, std::function<void()> done) {
    std::make_shared<ModelInit>(stage, purpose, std::move(done))->SendDueCommands();
  }

  ModelInit(Stage& stage, NeverLockedProof::Purpose purpose, std::function<void()> done)
      : stage_(stage), proof_(NamesOfNodes(stage), purpose), done_(std::move(done)) {}

 private:
  static std::vector<std::string> NamesOfNodes(const Stage& stage) {
    std::vector<std::string> names;
    names.reserve(stage.nodes.size());
    for (const auto& node : stage.nodes) names.push_back(node->name());
    return names;
  }

  void SendDueCommands() {
    for (int node = 0; node < std::ssize(stage_.nodes); ++node) {
      auto words = proof_.TakeCommand(node);
      if (!words) continue;
      stage_.world.After(stage_.Delay(), [self = shared_from_this(), node, words = *words] {
        self->Execute(node, words);
      });
    }
  }

  void Execute(int index, const NeverLockedProof::CommandWords& words) {
    if (!done_) return;
    ModelNode& node = *stage_.nodes[index];
    if (node.up()) {
      const Reply reply = node.ExecuteProof(words);
      if (stage_.trace.on()) stage_.trace.Say(node.name(), "is examined: " + TextOf(reply.root()));
      proof_.OnReply(index, detail::ReplyAccess::Copy(reply.root()));
    } else {
      proof_.OnUnavailable(index, "cannot connect");
    }
    if (proof_.state() == NeverLockedProof::State::kUnderWay) return SendDueCommands();
    if (proof_.state() == NeverLockedProof::State::kProven) ++stage_.happenings.proofs;
    std::exchange(done_, nullptr)();
  }

  Stage& stage_;
  NeverLockedProof proof_;
  std::function<void()> done_;  // Empty after the end.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_MODEL_INIT_H_
