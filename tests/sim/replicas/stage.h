// The steps and checks that the scenes of the replica watch have in common.
#ifndef HOLDFAST_TESTS_SIM_REPLICAS_STAGE_H_
#define HOLDFAST_TESTS_SIM_REPLICAS_STAGE_H_

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "sim/replicas/clients.h"

namespace holdfast::core::replica_sim {

class Stage {
 public:
  // Draws the settings, which a scene may change until it starts the servers.
  Stage(Site& run, LuaRunner& lua);

  // Starts the servers, of which none is a replica yet.
  void StartLoneMaster();
  // Lets all other servers follow the first master, and waits until they are online.
  void AddReplicas();
  void StartServers();

  // Each of these users has a lock of its own.
  User& AddUser(Side side, Habit habit);
  User& AddHolder(Side side, milliseconds ttl, Habit::Extension extension);
  User& AddTaker(Side side, milliseconds ttl);
  User& AddSleeper(Side side, milliseconds ttl);
  // Two users that wait for each other in a queue.
  void AddWaiters(Side side, milliseconds ttl);
  // Starts a run of the job whenever the Unix time is a multiple of `period`.
  void StartCron(Side side, seconds period);
  // Suspends the process, and calls `then` after it has resumed.
  void Freeze(User& user, nanoseconds time, Action then = nullptr);
  // From now on, the process is often suspended for up to `longest`, whatever it is doing.
  void FreezeAtTimes(User& user, nanoseconds longest);
  // Ends the cron jobs, the freezes and the sleeps.
  void EndDisturbances();

  void Wait(nanoseconds pause) { site.Wait(pause); }
  void AwaitReplicas();
  // Checks that within `longest` each user gets a lock that nobody else wants.
  void AwaitLocks(nanoseconds longest);

  Server& first_master() { return service->servers.front(); }
  // Returns the first master's replicas in a random order.
  std::vector<Server*> ShuffledReplicas();

  Site& site;
  Settings& settings;
  std::optional<Service> service;
  std::deque<User> users;

 private:
  LuaRunner& lua_;
  std::deque<CronRun> cron_runs_;
  Host cron_host_;
  bool disturbs_ = true;
};

}  // namespace holdfast::core::replica_sim

#endif  // HOLDFAST_TESTS_SIM_REPLICAS_STAGE_H_
