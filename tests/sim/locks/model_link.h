// One client's link to one node: an ordered stream that delays, breaks and reconnects.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_MODEL_LINK_H_
#define HOLDFAST_TESTS_SIM_LOCKS_MODEL_LINK_H_

#include "sim/locks/model_node.h"

namespace holdfast::core {

class ModelLink {
 public:
  static constexpr milliseconds kCommandTimeout{200};
  static constexpr std::size_t kMaxUnanswered = 6;

  struct Unanswered {
    Tag tag = 0;
    const Script* script = nullptr;
    std::string extended;  // The nonce, if the request is an extension.
    TimePoint deadline;
    std::optional<Request> again = {};  // The request to resend if no answer comes.
    bool answered = false;              // Another node's reply was used as the answer.
  };

  // The process at this end.
  class Host {
   public:
    // Runs `what` now, or when the process wakes up.
    virtual void Do(std::function<void()> what) = 0;
    virtual const std::string& name() const = 0;
    virtual Engine& engine() = 0;
    // The time on the host's clock.
    virtual TimePoint now() const = 0;
    virtual void OnConnected(int node, const HandshakeResult& greeting) = 0;
    virtual void OnDisconnected() = 0;
    // A request has got its answer, or will get none (null); the engine has not heard of it yet.
    virtual void OnAnswered(int node, const Unanswered& command, const Reply* reply) = 0;
    // A grant came by way of a redirection.
    virtual void OnRedirectedGrant(Tag tag, ReplyView grant) = 0;

   protected:
    ~Host() = default;
  };

  ModelLink(Stage& stage, Host& host, ModelNode& node, int index)
      : stage_(stage), world_(stage.world), host_(host), node_(&node), index_(index) {
    Connect(Between(0, 20));
  }

  ModelNode& node() const { return *node_; }

  // No connection is ever made.
  void LeaveOut() { left_out_ = true; }
  bool left_out() const { return left_out_; }

  void SlowDownHandshakes(nanoseconds by) { handshake_delay_ = by; }

  // Sends one request, or several joined requests.
  bool Send(const std::vector<Request>& requests, bool urgent) {
    const bool release = requests.front().script == &kReleaseScript;
    if (release && stage_.mistake == Mistake::kReleaseOnAnotherConnection) {
      for (const Request& request : requests) SendAside(request);
      return true;
    }
    if (!urgent && connection_->unanswered.size() >= kMaxUnanswered) return false;
    for (const Request& request : requests) Expect(request);
    if (!connection_->open) return true;  // The client has not noticed the break yet.
    auto& to_node = connection_->to_node;
    to_node.insert(to_node.end(), requests.begin(), requests.end());
    connection_->last_arrival = std::max(connection_->last_arrival, world_.now() + stage_.Delay());
    world_.At(connection_->last_arrival, [this, c = connection_] { Arrive(c); });
    return true;
  }

  bool IsReleaseOnItsWay(std::string_view nonce) const {
    const auto is_it = [&](const Request& next) {
      return next.releases() && next.nonce() == nonce;
    };
    const auto& sent = connection_->to_node;
    return std::any_of(sent.begin(), sent.end(), is_it) ||
           std::any_of(aside_.begin(), aside_.end(), is_it);
  }

  // Marks the pending request `tag` as answered. Returns false if there is no such request.
  bool AnswerOtherwise(Tag tag) {
    if (!connection_) return false;
    for (Unanswered& command : connection_->unanswered) {
      if (command.tag == tag && !command.answered) return command.answered = true;
    }
    return false;
  }

  // Breaks the connection. Any prefix of the requests in flight may still arrive, even much later,
  // unless the server stops.
  void Break(NodeProblem problem) {
    if (!connection_ || !connection_->open) return;
    connection_->open = false;
    connection_->to_client.clear();
    auto& to_node = connection_->to_node;
    to_node.resize(world_.random().Below(static_cast<int>(to_node.size()) + 1));
    connection_->held_up_until = world_.now() + Between(0, 600);
    host_.Do([this, c = connection_, problem] { NoticeEnd(c, problem); });
  }

  // Breaks the connection and prevents reconnecting for `pause`.
  void Block(nanoseconds pause) {
    blocked_until_ = world_.now() + pause;
    Break({Vote::kDown, "timed out"});
  }

  // Breaks the connection. All requests in flight arrive, but only after `pause`.
  void HoldUp(nanoseconds pause) {
    if (!connection_ || !connection_->open) return;
    const ConnectionPtr c = connection_;
    const std::deque<Request> to_node = c->to_node;
    Break({Vote::kDown, "Connection reset by peer"});
    c->to_node = to_node;
    c->held_up_until = world_.now() + pause;
  }

  // The connection stays open, but the node reads no new request for `pause`.
  void StallRequests(nanoseconds pause) {
    if (connection_) connection_->last_arrival = world_.now() + pause;
  }
  // The same for the client and new replies, which notifications may then overtake.
  void StallReplies(nanoseconds pause) {
    if (connection_) connection_->last_return = world_.now() + pause;
  }

  // The node's name resolves to another server from now on.
  void MoveTo(ModelNode& node) {
    Break({Vote::kDown, "Connection reset by peer"});
    node_ = &node;
  }

  // Does what a connection does with the reply to its periodic INFO.
  void ReadPolicy() {
    host_.Do([this] {
      if (!connection_ || !connection_->open) return;
      const std::string policy(NameOf(connection_->node.policy()));
      if (std::exchange(connection_->policy, policy) == policy) return;
      if (stage_.trace.on()) Say("has the policy " + policy);
      host_.engine().OnEvictionPolicyChanged(index_, policy, host_.now());
    });
  }

  // Whether the connection goes to a server that no longer has the seat.
  bool IsStale() const { return connection_ && !connection_->node.Serves(connection_->life); }

 private:
  struct Connection {
    Connection(ModelNode& to, unsigned to_life) : node(to), life(to_life) {}

    ModelNode& node;
    const unsigned life;  // The node's life at the handshake.
    std::string policy;   // The maxmemory-policy that the client knows of.
    bool open = true;
    bool watched = false;  // A timeout check is scheduled.
    std::deque<Request> to_node;
    std::deque<Reply> to_client;
    TimePoint last_arrival;
    TimePoint last_return;
    TimePoint held_up_until;
    std::deque<Unanswered> unanswered;
  };
  using ConnectionPtr = std::shared_ptr<Connection>;

  void Expect(const Request& request) {
    const TimePoint deadline = world_.now() + kCommandTimeout;
    connection_->unanswered.push_back(
        {request.tag, request.script, request.extends() ? request.nonce() : "", deadline});
    if (IsPlainAcquire(request.script) && stage_.mistake == Mistake::kAcquireResent) {
      connection_->unanswered.back().again = request;
    }
    if (!connection_->watched) WatchDeadline(connection_, deadline);
    if (stage_.trace.on()) Say("asks: " + TextOf(request));
  }

  void Say(const std::string& what) const {
    stage_.trace.Say(host_.name(), node_->name() + ": " + what);
  }

  nanoseconds Between(int low_ms, int high_ms) {
    return world_.random().Between(milliseconds(low_ms), milliseconds(high_ms));
  }

  void Connect(nanoseconds pause) {
    const bool reachable = stage_.CanConnect();
    world_.After(pause, [this, reachable] { reachable ? ShakeHands() : FailToConnect(); });
  }

  void SendAside(const Request& request) {
    aside_.push_back(request);
    world_.After(stage_.Delay(), [this, request] {
      aside_.pop_front();
      auto reply = std::make_shared<Reply>();
      const bool arrives = node_->up();
      if (arrives) *reply = node_->Execute(request, true, node_->life());
      host_.Do([this, tag = request.tag, arrives, reply] {
        if (!arrives) return host_.engine().OnNodeNoReply(index_, tag, host_.now());
        host_.engine().OnNodeReply(index_, tag, reply->root(), host_.now());
      });
    });
  }

  void FailToConnect() {
    host_.Do([this] {
      host_.engine().OnNodeDown(index_, {Vote::kDown, "cannot connect"}, host_.now());
    });
    Connect(Between(10, world_.random().Chance(20) ? 1500 : 100));
  }

  void ShakeHands() {
    const TimePoint sent = host_.now();
    world_.After(Between(0, 10), [this, sent] {
      const bool blocked = left_out_ || world_.now() < blocked_until_;
      ModelNode& node = *node_;
      if (!node.up() || blocked) return FailToConnect();
      const unsigned life = node.Entry();
      const HandshakeResult greeting = node.Greet(sent, life);
      // This delay includes the round trip that loads the scripts, if there is one.
      world_.After(Between(0, 10) + handshake_delay_,
                   [this, &node, greeting, life] { EndHandshake(node, greeting, life); });
    });
  }

  void EndHandshake(ModelNode& node, const HandshakeResult& greeting, unsigned life) {
    host_.Do([this, &node, greeting, life] {
      if (&node != node_ || !node.Serves(life)) return FailToConnect();
      connection_ = std::make_shared<Connection>(node, life);
      connection_->policy = greeting.info.maxmemory_policy;
      if (stage_.trace.on()) Say("is connected");
      host_.OnConnected(index_, greeting);
      for (const Request& request : std::exchange(again_, {})) Send({request}, true);
    });
  }

  // The node reads the next command of the stream.
  void Arrive(const ConnectionPtr& c) {
    if (c->to_node.empty() || !c->node.Serves(c->life)) return;
    if (!c->open && world_.now() < c->held_up_until) {
      return world_.At(c->held_up_until, [this, c] { Arrive(c); });
    }
    std::vector<Request> requests;
    do {
      requests.push_back(std::move(c->to_node.front()));
      c->to_node.pop_front();
    } while (!c->to_node.empty() && c->to_node.front().joined);
    if (stage_.shape.duplicates) {
      for (const Request& request : requests) RepeatSoon(request, c);
    }
    std::vector<Reply> replies = c->node.Execute(requests, c->open, c->life);
    if (c->open) c->last_return = std::max(c->last_return, world_.now() + stage_.Delay());
    for (std::size_t i = 0; i < requests.size(); ++i) {
      if (stage_.trace.on()) {
        stage_.trace.Say(c->node.name(), "of " + host_.name() + ": " + TextOf(requests[i]) + ": " +
                                             TextOf(replies[i].root()));
      }
      if (c->open) Answer(c, std::move(replies[i]));
    }
  }

  void Answer(const ConnectionPtr& c, Reply reply) {
    c->to_client.push_back(std::move(reply));
    world_.At(c->last_return, [this, c] { host_.Do([this, c] { Return(c); }); });
  }

  // Requests about the guard are not duplicated: the client does not repeat them after a late
  // answer either.
  void RepeatSoon(const Request& request, const ConnectionPtr& c) {
    const bool again = world_.random().Chance(80) && !world_.healed();
    const bool about_lock = IsPlainAcquire(request.script) || request.script == &kFinaliseScript ||
                            request.script == &kShareAcquireScript;
    if (!again || !about_lock) return;
    ++stage_.happenings.faults[Fault::kRepeatedRequest];
    world_.After(Between(0, 60), [request, c] {
      if (c->node.Serves(c->life)) c->node.Execute(request, false, c->life);
    });
  }

  void Return(const ConnectionPtr& c) {
    if (c != connection_ || c->to_client.empty()) return;
    const Reply reply = std::move(c->to_client.front());
    const Unanswered command = c->unanswered.front();
    c->to_client.pop_front();
    c->unanswered.pop_front();
    if (stage_.trace.on()) {
      Say("hears of " + std::string(command.script->name) + ": " + TextOf(reply.root()));
    }
    host_.OnAnswered(index_, command, &reply);
    if (command.answered) return;
    const bool granted = IsPlainAcquire(command.script) && IsNewGrant(reply.root());
    if (granted && c->life > 0) host_.OnRedirectedGrant(command.tag, reply.root());
    host_.engine().OnNodeReply(index_, command.tag, reply.root(), host_.now());
  }

  void WatchDeadline(const ConnectionPtr& c, TimePoint deadline) {
    c->watched = true;
    world_.At(deadline, [this, c] { host_.Do([this, c] { CheckDeadline(c); }); });
  }

  void CheckDeadline(const ConnectionPtr& c) {
    c->watched = false;
    if (c != connection_ || c->unanswered.empty()) return;
    const TimePoint deadline = c->unanswered.front().deadline;
    if (deadline > world_.now()) return WatchDeadline(c, deadline);
    Break({Vote::kNoAnswer, "silent"});
  }

  void NoticeEnd(const ConnectionPtr& c, NodeProblem problem) {
    connection_ = nullptr;
    problem.reconnects = problem.vote == Vote::kDown;
    if (stage_.trace.on()) Say("has lost its connection: " + problem.reason);
    host_.OnDisconnected();
    host_.engine().OnNodeDown(index_, problem, host_.now());
    for (const Unanswered& command : c->unanswered) {
      host_.OnAnswered(index_, command, nullptr);
      if (command.again) again_.push_back(*command.again);
      if (command.again || command.answered) continue;
      host_.engine().OnNodeNoReply(index_, command.tag, host_.now());
    }
    Connect(Between(5, 100));
  }

  Stage& stage_;
  World& world_;
  Host& host_;
  ModelNode* node_;
  int index_;
  nanoseconds handshake_delay_{0};
  TimePoint blocked_until_;
  ConnectionPtr connection_;
  bool left_out_ = false;
  std::deque<Request> aside_;  // Requests in flight outside this link's connection.
  std::deque<Request> again_;  // Requests to resend after reconnecting.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_MODEL_LINK_H_
