// The client processes of a run: they are replaced when they end, and can be paused and killed.
#ifndef HOLDFAST_TESTS_CHAOS_CREW_H_
#define HOLDFAST_TESTS_CHAOS_CREW_H_

#include "chaos/ledger.h"

namespace holdfast::testing {

class Crew {
 public:
  using Start = std::function<pid_t()>;
  explicit Crew(const Ledger& ledger) : ledger_(ledger) {}

  // Adds a process that works until the run is over and then exits successfully.
  void AddWorker(Start start) { Add({std::move(start), false}); }

  // Adds a short-lived process that may exit with any status allowed for `holdfast run`.
  void AddRun(Start start) { Add({std::move(start), true}); }

  // Replaces the processes that have ended.
  void Step();

  int size() const { return static_cast<int>(members_.size()); }
  bool paused(int member) const { return members_[member].paused; }
  void Pause(int member);
  void Continue(int member);
  void Kill(int member);

  // Waits for all processes to end, once the run is over.
  void Join();

  // Describes each process that ended unexpectedly.
  const std::vector<std::string>& failures() const { return failures_; }

  // How often runs of the program ended with which status.
  const std::map<int, int>& statuses() const { return statuses_; }

 private:
  struct Member {
    Start start;
    bool short_lived;
    pid_t pid = 0;  // 0: has ended.
    bool paused = false;
    bool killed = false;
    std::int64_t since = 0;  // When the process was started or resumed.
  };

  void Add(Member member);
  void Begin(Member& member);
  void LookAfter(Member& member);
  void NoteEnd(Member& member, int status);
  bool AllEnded() const;

  const Ledger& ledger_;
  std::vector<Member> members_;
  std::vector<std::string> failures_;
  std::map<int, int> statuses_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_CREW_H_
