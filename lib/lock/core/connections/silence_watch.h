// Detects that the master of a cluster slot or a Sentinel group has gone silent, and so may have
// been replaced (docs/internals/failover.md, Clusters and F7). Each link has its own SilenceWatch.
//
// An answer proves only that the server was alive when the command was sent, because the answer may
// have waited in a local buffer. After half a node timeout without such proof the server is
// *stale*, because another server may replace it after a whole one. It stays stale even if it
// answers again.
#ifndef HOLDFAST_LOCK_CORE_CONNECTIONS_SILENCE_WATCH_H_
#define HOLDFAST_LOCK_CORE_CONNECTIONS_SILENCE_WATCH_H_

#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace holdfast::core {

class SilenceWatch {
 public:
  // `node_timeout` is the time after which a silent server may be replaced, or 0 for the default of
  // Redis Cluster. `first_sent_at` is when the first command was sent on this link.
  SilenceWatch(milliseconds node_timeout, TimePoint first_sent_at);

  // Records a command for which OnReply() will be called `answers` times. Commands are answered in
  // the order in which they were sent.
  void OnSent(TimePoint now, std::size_t answers);
  void OnReply();

  // Returns when the next ping is due, unless another command is sent before then.
  TimePoint next_due_at() const { return last_sent_at_ + interval_; }

  // Whether the server has been silent for so long that its answers do not count. Urgent commands,
  // such as releases, may still be sent to it.
  bool IsStale(TimePoint now) const { return SilenceAt(now) > max_silence_; }
  // Returns the time since the server was last known to be alive.
  nanoseconds SilenceAt(TimePoint now) const { return now - alive_at_; }

  // Returns `command_timeout`, but at most about as long as the server may stay silent.
  milliseconds CapCommandTimeout(milliseconds command_timeout) const;

 private:
  nanoseconds interval_;  // The time without commands after which a ping is sent.
  // After a longer silence, the server may have been replaced, so its late replies are discarded.
  nanoseconds max_silence_;
  TimePoint last_sent_at_;
  TimePoint alive_at_;  // The server is known to have been alive at this time or later.
  // When the *probe* was sent: the one command whose reply will next advance `alive_at_`. Any
  // command can serve as the probe.
  TimePoint watched_sent_at_;
  // How many answers are outstanding, up to and including the probe's. 0 if there is no probe.
  std::uint64_t answers_until_watched_ = 0;
  // How many answers are outstanding for all sent commands.
  std::uint64_t outstanding_answers_ = 0;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_CONNECTIONS_SILENCE_WATCH_H_
