// Decides which of a cache's callers asks Redis for a missing or stale value.
//
// The callers of one key form a line. The first has the turn: it asks for the lock, and keeps
// reading the cache for the others, which send nothing. A caller whose wait is over is *late*. Its
// error must say why the lock is unavailable, so one late caller at a time may ask out of turn, and
// the other late callers get the same refusal.
#ifndef HOLDFAST_CACHE_TURNS_H_
#define HOLDFAST_CACHE_TURNS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "base/time.h"
#include "holdfast/detail/checked_mutex.h"

namespace holdfast::detail {

// How often the caller with the turn reads the cache, which lets it notice a value that is stored
// without the lock. A refusal is passed on for equally long.
inline constexpr core::milliseconds kPeekPause{100};

// Why a caller has given up on the lock.
struct LockRefusal {
  absl::Status status;
  bool is_outage = false;  // Then no caller should go on waiting for the lock.
};

// The lines of one cache. Thread-safe.
class Turns {
 public:
  class Place;
  using Ticket = std::uint64_t;

  // What other callers have found out for a caller that waits.
  struct News {
    std::shared_ptr<const std::string> value;
    std::optional<LockRefusal> refusal;
  };

 private:
  struct Waiter {
    std::function<void()> wake;
    News news = {};
  };

  // Each place is in either `waiters` or `askers`.
  struct Line {
    void WakeNext() const;

    Ticket next_ticket = 0;
    std::map<Ticket, Waiter> waiters;
    std::set<Ticket> late_waiters;
    std::set<Ticket> askers;           // They ask for the lock, or hold it.
    std::optional<Ticket> late_asker;  // Until it has the lock or a refusal.
    std::optional<LockRefusal> refusal;
    core::TimePoint refused_at;
  };
  using Lines = std::map<std::string, Line>;

  CheckedMutex mutex_;  // Also for the content of all lines.
  Lines lines_ ABSL_GUARDED_BY(mutex_);
};

// One caller's place in a line. The destructor passes the turn on.
class Turns::Place {
 public:
  // `wake` is called when there is news, or when the caller should read the cache and try again.
  // It runs on any thread and under the mutex, so it must only post to the caller.
  Place(Turns& turns, const std::string& key, std::function<void()> wake);
  ~Place();
  Place(const Place&) = delete;
  Place& operator=(const Place&) = delete;

  // Returns whether this caller may ask for the lock. If so, it may from now on.
  bool TryTakeTurn(bool is_late);
  News TakeNews();

  // Whether this caller waits while another one asks for the lock, or holds it.
  bool IsBehindAsker() const;
  bool HasWaiters() const;

  // Call this before a read, and pass the result to ShareValue. Callers that join later must not
  // get the value, because they may have changed the key after the read.
  Ticket EndOfLine() const;
  void ShareValue(const std::string& value, Ticket end_of_line);
  // Does nothing unless this caller has the turn, so a refusal is not passed on twice.
  void ShareRefusal(const LockRefusal& refusal);
  void WakeAll();
  void OnLocked();

 private:
  Line& line() const { return line_->second; }

  Turns& turns_;
  Lines::iterator line_;
  Ticket ticket_ = 0;
  bool has_locked_ = false;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_TURNS_H_
