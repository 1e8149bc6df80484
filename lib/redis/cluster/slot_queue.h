// Keeps the commands of one hash slot in order, through all redirections and retries.
#ifndef HOLDFAST_REDIS_CLUSTER_SLOT_QUEUE_H_
#define HOLDFAST_REDIS_CLUSTER_SLOT_QUEUE_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "net/poll_set.h"
#include "redis/cluster/state.h"
#include "redis/wire/session.h"

namespace holdfast::cluster {

// A node may refuse one command and execute the next. While the slot is migrating, that depends on
// which of their keys have moved. A refused command that is sent again would then overwrite a later
// write. These rules prevent that:
//
// 1. A read may follow unanswered commands. If one of them is refused, the read is repeated.
// 2. A write may follow unanswered commands that have the same keys, since they share their fate.
// 3. Other writes wait. The commands that have gathered are then *joined* by MULTI and EXEC, so
//    that the node executes all of them or none, in one round trip.
// 4. After a refusal, nothing is sent until the refused command has its result.
// 5. A refused command fails if a later write has been executed in spite of these rules.
//
// Where commands cannot be joined, rule 3 would cost a round trip for each, so it applies only
// while the cluster is known to be resharding. Rule 5 covers the first refusal of a reshard there,
// and a node that starts to serve between two commands.
//
// The asynchronous commands of a slot share a queue. So do those of each net::CallScope.
//
// Lives on the cluster's strand, and only while it has commands.
class SlotQueue final : public std::enable_shared_from_this<SlotQueue>,
                        private net::PollSet::Asker {
 private:
  struct Entry;

 public:
  using Place = std::list<Entry>::iterator;
  using Outcome = absl::StatusOr<wire::Replies>;

  SlotQueue(ClusterState& cluster, QueueId id) : cluster_(cluster), id_(id) {}

  // Sends the command when its turn has come. The command must then report each attempt, and its
  // end.
  void Add(std::shared_ptr<ClusterCommand> command);
  void OnAttempt(Place place, Outcome outcome);
  void OnEnd(Place place);

  // Whether the first command waits for the cluster to recover.
  bool is_stalled() const;

  // Ends the commands that wait for their turn.
  void Cancel(const absl::Status& why);

 private:
  enum class Stage {
    kWaiting,   // For its turn.
    kUnderWay,  // It has been sent, or waits to be sent again.
    kAnswered,  // `outcome` is its result.
    kRefused,   // It was not executed, for the reason in `outcome`, and may be sent again.
    kAborted,   // It was not executed, because of a command that it was joined with.
  };

  struct Entry {
    std::shared_ptr<ClusterCommand> command;
    Stage stage = Stage::kWaiting;
    Outcome outcome = wire::Replies();
  };

  // Summarizes the commands that were sent since `sent_` was last empty.
  struct Wave {
    bool is_closed = false;  // Nothing may follow.
    std::size_t keys = 0;    // Identifies the keys of the first command.
    bool has_other_keys = false;
    bool is_joinable = true;
  };

  std::uint16_t slot() const { return id_.first; }

  void Ask() override;
  void Update();

  void SendWaiting();
  bool CanJoin() const;
  bool MayFollow(const ClusterCommand& next) const;
  std::size_t CountToJoin() const;
  ClusterCommand& TakeNext();
  void SendJoined(std::size_t count);
  void OnJoined(const Outcome& outcome);

  void Record(Entry& entry, Outcome outcome);
  void DeliverResults();
  void FailOvertaken();
  void SendAgain();

  ClusterState& cluster_;
  const QueueId id_;
  std::list<Entry> sent_;      // The first commands, in every stage but kWaiting.
  std::list<Entry> waiting_;   // The others.
  std::size_t under_way_ = 0;  // Entries in that stage.
  Wave wave_;
  // The most entries that `sent_` may have. It drops at a refusal and grows with each success, so
  // that a long queue is not sent again and again.
  std::size_t window_ = SIZE_MAX / 2;
  bool is_joining_in_vain_ = false;  // The node has rejected a command in a transaction.
  bool is_gathering_ = false;        // Ask() is due at the end of the turn.
  bool is_updating_ = false;
  std::string last_refusal_;  // For messages.
};

}  // namespace holdfast::cluster

#endif  // HOLDFAST_REDIS_CLUSTER_SLOT_QUEUE_H_
