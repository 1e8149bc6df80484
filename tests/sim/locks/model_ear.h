// One client's subscription to the messages of one node, which breaks and comes back.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_MODEL_EAR_H_
#define HOLDFAST_TESTS_SIM_LOCKS_MODEL_EAR_H_

#include "sim/locks/model_link.h"

namespace holdfast::core {

class ModelEar final : public ModelNode::Subscriber {
 public:
  ModelEar(Stage& stage, ModelLink::Host& host, ModelNode& node, int index)
      : stage_(stage), world_(stage.world), host_(host), node_(&node), index_(index) {}
  ~ModelEar() { node_->Unsubscribe(*this); }
  ModelEar(const ModelEar&) = delete;
  ModelEar& operator=(const ModelEar&) = delete;

  // As Transport::Listen().
  void Listen(const std::string& channel) {
    const std::string old = std::exchange(channel_, node_->tag() + channel);
    if (old.empty()) Connect();
    if (old != channel_) Break();
  }

  std::string_view channel() const override { return channel_; }

  void Hear(std::string_view text) override {
    ++stage_.happenings.notices;
    last_arrival_ = std::max(last_arrival_, world_.now() + stage_.Delay());
    world_.At(last_arrival_, [this, life = life_, text = std::string(text)] {
      host_.Do([this, life, text] {
        if (life != life_) return;
        if (stage_.trace.on()) stage_.trace.Say(host_.name(), node_->name() + " tells: " + text);
        // Some clients fall behind in reading now and then.
        const bool in_burst = channel_.back() == '7' && ++heard_ % 3 != 0;
        host_.engine().OnNotification(index_, text, host_.now(), !in_burst);
      });
    });
  }

  // Messages that are on their way are lost.
  void Break() override {
    if (!std::exchange(open_, false)) return;
    node_->Unsubscribe(*this);
    ++life_;
    host_.Do([this] { host_.engine().OnListening(index_, false, host_.now()); });
    Connect();
  }

  void End() {
    ended_ = true;
    Break();
  }

  void MoveTo(ModelNode& node) {
    Break();
    node_ = &node;
  }

 private:
  void Connect() {
    world_.After(world_.random().Between(milliseconds(1), milliseconds(60)), [this] {
      if (ended_ || open_) return;
      if (!node_->up() || !stage_.CanConnect()) return Connect();
      if (channel_.empty() || node_->RefusesChannel(channel_)) return channel_.clear();
      open_ = true;
      node_->Subscribe(*this);
      world_.After(stage_.Delay(), [this, life = life_] {
        host_.Do([this, life] {
          if (life == life_) host_.engine().OnListening(index_, true, host_.now());
        });
      });
    });
  }

  Stage& stage_;
  World& world_;
  ModelLink::Host& host_;
  ModelNode* node_;
  const int index_;
  std::string channel_;  // Empty if the node has refused it.
  TimePoint last_arrival_;
  int life_ = 0;
  int heard_ = 0;
  bool open_ = false;
  bool ended_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_MODEL_EAR_H_
