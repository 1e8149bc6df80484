// What the processes of a chaos run did, in memory that they all share.
#ifndef HOLDFAST_TESTS_CHAOS_LEDGER_H_
#define HOLDFAST_TESTS_CHAOS_LEDGER_H_

#include "support/socket.h"

namespace holdfast::testing {

inline constexpr int kWorkers = 16;

// What a worker does with a name.
enum class Role {
  kOwn,    // Nobody else wants the name; held for a moment.
  kHot,    // All workers want the name; held for a moment.
  kSlow,   // Some workers want the name; held, extended or not, while nodes come and go.
  kMixed,  // A few workers and the program want the name.
  kCold,   // One of many names, by a client that is new; often not released.
};
inline constexpr int kRoles = 5;
inline constexpr int kSlowNames = 4;
inline constexpr int kMixedNames = 2;
inline constexpr int kColdNames = 16;
inline constexpr int kNames = kWorkers + 1 + kSlowNames + kMixedNames + kColdNames;

// For Role::kCold, returns cold name number `worker` % kColdNames.
int NameOf(Role role, int worker);
Role RoleOf(int name);
bool HasRole(int worker, Role role);

// What the lock is called on the nodes.
std::string LockName(int name);

// CLOCK_BOOTTIME, in nanoseconds: the same for all processes.
std::int64_t BootTime();

// A break of a held lock.
struct Breach {
  std::int64_t begun = 0;  // 0: the lock was not broken.
  std::int64_t done = 0;   // When the break succeeded; 0 if it failed.
  std::int64_t ttl = 0;    // Of the lock.
};

// A period in which a client held a lock. The library confirmed the hold at both ends.
struct Hold {
  int name = 0;
  int worker = 0;
  std::uint64_t fence = 0;  // 0: the process was killed while recording the hold.
  std::int64_t asked = 0;   // Nothing was sent for this lock before.
  std::int64_t from = 0;
  std::int64_t until = 0;  // Advanced during the hold, so that a killed holder leaves a record.
  int slot = 0;            // The permit's slot.
  bool reads = false;
  bool downgraded = false;  // This read hold continues a write hold.
  Breach breach = {};
};

// An attempt to write a value that only the newest holder may write.
struct Write {
  int name = 0;
  bool accepted = false;
  bool held = false;         // The writer still had the lock when the answer was there.
  std::uint64_t fence = 0;   // 0: as in a Hold.
  std::uint64_t before = 0;  // The largest token known to have been written earlier.
  std::uint64_t newest = 0;  // What the store answered.
};

// A number that nothing but the lock protects.
struct Counter {
  // Sets the value to `seen` + 1. The process may be killed between any two of the three steps.
  void Raise(std::int64_t seen) {
    ++begun;
    value = seen + 1;
    ++raised;
  }

  volatile std::int64_t value = 0;
  std::atomic<std::int64_t> begun = 0;   // Increments started.
  std::atomic<std::int64_t> raised = 0;  // Increments completed.
  // Counts holders that stalled until their lock expired and may still have written. After such a
  // write, the value proves nothing.
  std::atomic<int> late_writes = 0;
};

// How the attempts of the clients of one role got their tokens, and how their calls ended.
struct Outcomes {
  std::atomic<std::uint64_t> attempts = 0;
  std::atomic<std::uint64_t> one_round_trip = 0;
  std::atomic<std::uint64_t> finalised = 0;
  std::atomic<std::uint64_t> finalise_failed = 0;
  std::atomic<std::uint64_t> refused = 0;
  std::atomic<std::uint64_t> lost = 0;
  std::atomic<std::uint64_t> repaired = 0;
};

// The value that only the newest holder of a name may write.
struct Stored {
  std::atomic<std::uint64_t> newest = 0;  // The largest token of an accepted write.
  std::uint64_t found = 0;                // The token in the store at the end of the run.
};

class Ledger {
 public:
  // Has room for `capacity` holds and as many writes. Create the ledger before forking.
  explicit Ledger(int capacity);

  // Opens the ledger of another process, which must still be running.
  explicit Ledger(const std::string& path);
  ~Ledger();
  Ledger(const Ledger&) = delete;
  Ledger& operator=(const Ledger&) = delete;

  // For processes that were not forked.
  std::string path() const;

  // A full ledger drops new entries.
  void Add(const Hold& hold) { Begin(hold); }
  void Add(const Write& write);

  // Adds the hold and returns the entry, for the caller to advance its `until`.
  Hold& Begin(const Hold& hold);
  int size() const;

  // The run is over once the ledger is full, or closed.
  void Close() { shared_->closed = true; }
  bool over() const { return shared_->closed || size() == shared_->capacity; }

  Counter& counter(int name) { return shared_->counters[name]; }
  Stored& stored(int name) { return shared_->stored[name]; }
  Outcomes& outcomes(Role role) { return shared_->outcomes[static_cast<int>(role)]; }

  // Tracks the longest time by which a call overran its deadline.
  void NoteLateness(std::int64_t nanoseconds);
  std::int64_t lateness() const { return shared_->lateness; }

  // Read the entries only after all writers have finished.
  std::span<const Hold> holds() const { return {holds_, static_cast<std::size_t>(size())}; }
  std::span<const Write> writes() const;

 private:
  struct Shared {
    int capacity = 0;
    std::atomic<int> taken = 0;
    std::atomic<int> written = 0;
    std::atomic<bool> closed = false;
    std::atomic<std::int64_t> lateness = 0;
    Hold beyond;  // Stands in for dropped holds.
    std::array<Counter, kNames> counters;
    std::array<Stored, kNames> stored;
    std::array<Outcomes, kRoles> outcomes;
  };

  static std::size_t SizeFor(int capacity);

  Fd file_;
  Shared* shared_;
  Hold* holds_;
  Write* writes_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_LEDGER_H_
