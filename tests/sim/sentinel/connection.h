// The connection of a client to a Sentinel group. It plays the parts of detail::Connection and
// wire::SentinelLocator, with the real MasterVote, GroupRefusal, GroupTimeout and Heartbeat.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_CONNECTION_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_CONNECTION_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "lock/core/engine/engine.h"
#include "lock/core/nodes/heartbeat.h"
#include "sim/sentinel/group.h"

namespace holdfast::core::sentinel_sim {

class GroupConnection final : public Transport {
 public:
  // The engine is first used after the constructor has returned. `work` must follow each call of
  // it.
  GroupConnection(Site& site, Group& group, Host& host, Engine& engine, Action work);

  // The server of the present connection, or of the last one.
  Server& server() { return *link_->server; }
  // Ends the connection, if there is one, and begins the next.
  void End(const NodeProblem& problem);

  // Is called once, when the Sentinels have next named the server for a new connection.
  Action at_located;

 private:
  struct Link {
    Server* server = nullptr;
    int life = 0;
    bool open = true;
    std::optional<Heartbeat> heartbeat = {};  // Set when the connection is ready.
    // Commands are numbered. After a lost message, the stream delivers nothing more.
    int sent = 0;
    int executed = 0;
    int answered = 0;
    std::deque<std::vector<Tag>> unanswered = {};
  };
  using LinkPtr = std::shared_ptr<Link>;
  using Located = std::function<void(const absl::StatusOr<GroupView>&)>;

  void Locate(Located done);
  void Recheck();
  void RecheckLater();
  void Start();
  void Connect(const GroupView& view);
  void OnGreeting(const LinkPtr& link, const Greeting& greeting, TimePoint opened);
  void OnReady(const LinkPtr& link, const Greeting& greeting, TimePoint opened);
  void OnProblem(const NodeProblem& problem);
  void Beat(const LinkPtr& link);
  bool IsFresh(const LinkPtr& link);
  void EndAfter(const LinkPtr& link, nanoseconds pause, const char* why, std::function<bool()> due);
  void Ask(const LinkPtr& link, std::vector<Tag> tags, std::function<Reply()> execute);
  void OnReply(const LinkPtr& link, const Reply& whole);

  bool Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
            TimePoint now) override;

  Site& site_;
  Group& group_;
  Host& host_;
  Engine& engine_;
  const Action work_;
  LinkPtr link_;
  bool rechecking_ = false;
};

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_CONNECTION_H_
