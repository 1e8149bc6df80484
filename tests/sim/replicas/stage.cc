#include "sim/replicas/stage.h"

#include <algorithm>
#include <utility>

namespace holdfast::core::replica_sim {

Stage::Stage(Site& run, LuaRunner& lua) : site(run), settings(run.settings), lua_(lua) {
  settings.replicas = site.random.Chance(40) ? 1 : 2 + site.random.Below(3);
  if (site.random.Chance(25)) settings.acknowledged_warnings = {"fail-over"};  // It has no effect.
  if (site.random.Chance(40)) {
    settings.max_lag = seconds(1 + site.random.Below(9));
    settings.max_ttl = seconds(5 + site.random.Below(26));
  }
}

// --- Servers ----------------------------------------------------------------------------------

void Stage::StartLoneMaster() {
  site.Say("settings", "T is " + std::to_string(settings.overlap().count()) + " s, and max_ttl " +
                           std::to_string(settings.max_ttl.count()) + " s");
  service.emplace(site, lua_);
}

void Stage::AddReplicas() {
  for (Server* replica : ShuffledReplicas()) service->Follow(*replica, first_master());
  AwaitReplicas();
}

void Stage::StartServers() {
  StartLoneMaster();
  AddReplicas();
}

void Stage::AwaitReplicas() {
  site.Await("the replicas", 10s, [this] {
    return service->CountOnlineReplicas(first_master(), 1s) == settings.replicas;
  });
}

std::vector<Server*> Stage::ShuffledReplicas() {
  std::vector<Server*> replicas;
  for (int i = 1; i <= settings.replicas; ++i) {
    replicas.insert(replicas.begin() + site.random.Below(i), &service->servers[i]);
  }
  return replicas;
}

// --- Clients ----------------------------------------------------------------------------------

User& Stage::AddUser(Side side, Habit habit) {
  const std::string name = "client " + std::to_string(users.size());
  if (habit.name.empty()) habit.name = "the lock of " + name;
  return users.emplace_back(site, *service, name, side, std::move(habit));
}

User& Stage::AddHolder(Side side, milliseconds ttl, Habit::Extension extension) {
  return AddUser(side, {.ttl = ttl, .longest_hold = 10 * kHour, .extension = extension});
}

User& Stage::AddTaker(Side side, milliseconds ttl) {
  return AddUser(side, {.ttl = ttl, .longest_hold = 100ms, .longest_pause = 2s});
}

User& Stage::AddSleeper(Side side, milliseconds ttl) {
  return AddUser(side, {.ttl = ttl, .longest_hold = 100ms, .longest_pause = 50s, .sleeps = true});
}

void Stage::AddWaiters(Side side, milliseconds ttl) {
  const Habit habit = {.name = "the waiters' lock",
                       .ttl = ttl,
                       .longest_hold = 8s,
                       .extension = Habit::Extension::kAutomatic,
                       .wait = 20s};
  AddUser(side, habit);
  AddUser(side, habit);
}

void Stage::StartCron(Side side, seconds period) {
  const std::chrono::microseconds unix_time(site.UnixUs());
  site.Repeat(cron_host_, period - unix_time % period, period, [this, side] {
    const std::int64_t scheduled_ms = site.UnixUs() / 1000;
    site.world.After(site.UpTo(300ms), [this, side, scheduled_ms] {
      if (disturbs_) cron_runs_.emplace_back(site, *service, side, scheduled_ms);
    });
  });
}

void Stage::Freeze(User& user, nanoseconds time, Action then) {
  site.Say(user.host().name, "freezes");
  ++site.happenings.faults[Fault::kSleepingClient];
  user.host().frozen = true;
  site.world.After(time, [this, &user, then = std::move(then)] {
    site.Say(user.host().name, "resumes");
    user.host().Resume();
    if (then) then();
  });
}

void Stage::FreezeAtTimes(User& user, nanoseconds longest) {
  site.world.After(site.UpTo(10s), [this, &user, longest] {
    if (!disturbs_) return;
    Freeze(user, site.UpTo(longest), [this, &user, longest] { FreezeAtTimes(user, longest); });
  });
}

void Stage::EndDisturbances() {
  disturbs_ = false;
  for (User& user : users) {
    user.habit.sleeps = false;
    user.habit.longest_pause = 500ms;
  }
  const auto is_frozen = [](User& user) { return user.host().frozen; };
  Wait(200ms);  // A sleep may be about to begin.
  site.Await("the frozen clients", kHour, [&] { return std::ranges::none_of(users, is_frozen); });
}

void Stage::AwaitLocks(nanoseconds longest) {
  for (User& user : users) {
    user.habit = {.name = "the last lock of " + user.host().name,
                  .ttl = settings.max_ttl,
                  .longest_hold = 1s,
                  .longest_pause = 500ms};
    user.holds = 0;
    user.Release();
  }
  site.Await("a lock for each client", longest,
             [this] { return std::ranges::count(users, 0, &User::holds) == 0; });
}

}  // namespace holdfast::core::replica_sim
