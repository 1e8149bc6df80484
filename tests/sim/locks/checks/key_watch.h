// Tracks the keys that one client may leave on the nodes, and checks that it leaves no others.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_CHECKS_KEY_WATCH_H_
#define HOLDFAST_TESTS_SIM_LOCKS_CHECKS_KEY_WATCH_H_

#include "sim/locks/model_link.h"

namespace holdfast::core {

class KeyWatch {
 public:
  // How long a key or a request may outlive what the client reckons: the clocks drift apart between
  // handshakes, and a handshake tells a node's time only as well as its own round trip.
  static constexpr milliseconds kSlack{200};

  explicit KeyWatch(Stage& stage) : stage_(stage) {}

  void OnRequest(const Request& request) {
    if (request.releases()) released_.insert(request.nonce());
    const std::string_view place = request.place_left();
    const bool sets_expiry = IsAcquire(request.script) || request.extends() || request.finishes();
    if (!sets_expiry && place.empty()) return;
    // A caller may get its turn until it has left the queue.
    const milliseconds ttl = place.empty() ? request.ttl() : milliseconds(NumberAt(place, 2));
    TimePoint& gone_by = gone_by_[request.nonce()];
    gone_by = std::max(gone_by, stage_.world.now() + ModelLink::kCommandTimeout + ttl);
  }

  // Records the reply of `node` to an extension.
  void OnExtendReply(const std::string& nonce, int node, ReplyView reply) {
    if (reply.text() == "EXTENDED") denied_[nonce].erase(node);
    if (reply.text() == "ABSENT" || reply.text() == "FOREIGN") denied_[nonce].insert(node);
  }
  // How many nodes have told the client that they no longer have the lock.
  int Denials(std::string_view nonce) const {
    const auto found = denied_.find(nonce);
    return found == denied_.end() ? 0 : static_cast<int>(found->second.size());
  }

  bool was_released(std::string_view nonce) const { return released_.contains(nonce); }

  // The keys of `nonce` need not be undone; they expire.
  void LetExpire(std::string_view nonce) { left_.emplace(nonce); }

  // The same for all nonces of the lock `name`.
  void LetNameExpire(const std::string& name) { left_names_.insert(name); }

  // Applies LetExpire to every nonce seen so far.
  void LetAllExpire() {
    for (const auto& [nonce, gone_by] : gone_by_) left_.insert(nonce);
  }

  // Checks that the client repeats the release of any released lock that the node still has.
  void CheckNewConnection(ModelNode& node, const ModelLink& link) const {
    for (const ModelNode::Lock& lock : node.locks()) {
      if (!released_.contains(lock.nonce) || !MustBeGone(node, lock)) continue;
      stage_.findings.Expect(link.IsReleaseOnItsWay(lock.nonce), Checker::kNothingLeft,
                             "a release was forgotten");
    }
  }

  // Once the engine has nothing more to do, no key is left that should have been undone, and none
  // that lives longer than its lease can.
  void CheckIdle(std::string_view client) const {
    for (const auto& node : stage_.nodes) {
      for (const ModelNode::Lock& lock : node->locks()) {
        const auto gone_by = gone_by_.find(lock.nonce);
        if (gone_by == gone_by_.end() || !MustBeGone(*node, lock)) continue;
        const auto is_its_name = [&](const std::string& name) { return lock.key.ends_with(name); };
        if (!left_.contains(lock.nonce) && std::ranges::none_of(left_names_, is_its_name)) {
          stage_.findings.Add(Checker::kNothingLeft,
                              std::string(client) + " left " + std::string(lock.key) + " behind");
        }
        stage_.findings.Expect(stage_.world.now() + RestOf(lock) <= gone_by->second,
                               Checker::kNothingLeft, "a key outlives its lease");
      }
    }
  }

 private:
  static nanoseconds RestOf(const ModelNode::Lock& lock) {
    return milliseconds(lock.rest_ms) - kSlack;
  }
  // Whether the key is a leak once its lease has ended: only its client can remove the key, and the
  // key will not expire soon.
  bool MustBeGone(const ModelNode& node, const ModelNode::Lock& lock) const {
    return !stage_.shape.clocks_step && !node.revived(lock.nonce) && !node.ToldLately(lock.nonce) &&
           !stage_.taken_over.contains(lock.nonce) && RestOf(lock) > nanoseconds(0);
  }

  Stage& stage_;
  std::map<std::string, TimePoint, std::less<>> gone_by_;  // By nonce.
  std::set<std::string, std::less<>> released_;
  std::set<std::string, std::less<>> left_;
  std::set<std::string> left_names_;
  std::map<std::string, std::set<int>, std::less<>> denied_;  // Nodes, by nonce.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_CHECKS_KEY_WATCH_H_
