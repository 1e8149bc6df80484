#include "sim/replicas/outages.h"

#include <algorithm>

namespace holdfast::core::replica_sim {

// With an L of 1 s, an acknowledgment that is a little late looks like a stall.
Outages::Outages(Stage& stage) : stage_(stage), site_(stage.site), settings_(stage.settings) {
  settings_.max_lag = std::max(settings_.max_lag, 2s);
}

// --- No call may fail -------------------------------------------------------------------------

void Outages::None() {
  if (site_.random.Chance(25)) settings_.replicas = 0;
  if (site_.random.Chance(25)) settings_.cluster_node_timeout = 15s;
  stage_.StartServers();
  AddUsers();
  BeginCalm();
  stage_.Wait(70s);
  EndCalm();
  site_.findings.Expect(service().looks == 0, Checker::kLiveness,
                        "a client looks although no replica is missing");
}

void Outages::Restart() {
  constexpr int kCrowd = 15;
  if (site_.random.Chance(25)) settings_.hard_limit = 0;
  if (site_.random.Chance(50)) settings_.soft_limit = 0;
  stage_.StartServers();
  AddUsers();
  for (int i = 0; i < kCrowd; ++i) {
    stage_.AddUser(kMain, {.ttl = settings_.max_ttl, .longest_pause = 30s});
    stage_.Wait(site_.UpTo(300ms));
  }
  BeginCalm();
  const int count = 1 + site_.random.Below(settings_.replicas);
  RestartReplicas(count, site_.UpTo(50s));
  EndCalm();
}

// The last acknowledgment may be a second older than the stall.
void Outages::ShortStall() {
  stage_.StartServers();
  AddUsers();
  BeginCalm();
  for (int i = 0; i < 3; ++i) {
    site_.Say("network", "stalls the replicas");
    for (Server* replica : stage_.ShuffledReplicas()) replica->host.frozen = true;
    stage_.Wait(settings_.max_lag - 1020ms);
    for (Server* replica : stage_.ShuffledReplicas()) replica->host.Resume();
    stage_.Wait(1s + site_.UpTo(5s));
  }
  EndCalm();
}

void Outages::DistantMinority() {
  settings_.replicas = 2 + site_.random.Below(3);
  stage_.StartServers();
  AddUsers();
  BeginCalm();
  SetSideOfReplicas(1 + site_.random.Below(settings_.replicas / 2), kNowhere);
  stage_.Wait(kReplTimeout + site_.UpTo(20s));
  SetSideOfReplicas(settings_.replicas, kBothSides);
  stage_.AwaitReplicas();
  EndCalm();
}

void Outages::PassingReplica() {
  stage_.StartLoneMaster();
  AddUsers();
  BeginCalm();
  stage_.AddReplicas();
  stage_.Wait(site_.UpTo(40s));
  for (Server* replica : stage_.ShuffledReplicas()) {
    if (site_.random.Chance(50)) {
      service().Kill(*replica);
    } else {
      service().Promote(*replica);
    }
  }
  stage_.Wait(45s);
  EndCalm();
}

void Outages::FailedLooks() {
  stage_.StartServers();
  stage_.AddHolder(kMain, settings_.max_ttl, Habit::Extension::kFrequent);
  stage_.AddTaker(kMain, settings_.max_ttl);
  BeginCalm();
  service().MoveAddress(kMain, service().servers[1]);
  RestartReplicas(1, site_.UpTo(20s));
  stage_.Wait(10s);
  EndCalm();
}

void Outages::WithoutWatch() {
  settings_.trusts_failover = site_.random.Chance(50);
  if (!settings_.trusts_failover) settings_.acknowledged_warnings = {"lost-replicas"};
  stage_.StartServers();
  AddUsers();
  BeginCalm();
  SetSideOfReplicas(settings_.replicas, kNowhere);
  stage_.Wait(2 * settings_.overlap());
  EndCalm();
}

void Outages::EnoughMinReplicas() {
  settings_.replicas = 2;
  settings_.min_replicas = 1;
  stage_.StartServers();
  AddUsers();
  BeginCalm();
  RestartReplicas(1, site_.UpTo(20s));
  EndCalm();
}

// --- Locks must resume ------------------------------------------------------------------------

// A refused client checks every second, and then needs up to one more for its next call.
constexpr milliseconds kTimeToResume{2'100};

void Outages::LongStall() {
  StopLocks();
  SetSideOfReplicas(settings_.replicas, kBothSides);
  stage_.AwaitReplicas();
  stage_.AwaitLocks(kTimeToResume);
}

void Outages::RemovedReplicas() {
  StopLocks();
  stage_.users.front().Reconfigure();
  stage_.AwaitLocks(kTimeToResume);
}

void Outages::RestartOfMaster() {
  StopLocks();
  service().Kill(stage_.first_master());
  service().Restart(stage_.first_master());
  stage_.AwaitLocks(settings_.quarantine() + 10s);
}

void Outages::HourOfLooks() {
  stage_.StartServers();
  stage_.AddUser(kMain, {.ttl = settings_.max_ttl, .longest_pause = 100s});
  BeginCalm();
  RestartReplicas(1, settings_.overlap());
  stage_.Wait(kHour - 60s);
  const int looks_before_end = service().looks;
  stage_.Wait(60s);
  const int looks = service().looks;
  site_.findings.Expect(looks > looks_before_end, Checker::kLiveness, "the looks end too early");
  stage_.Wait(60s);
  site_.findings.Expect(service().looks == looks, Checker::kLiveness, "the looks do not end");
}

// --- Steps ------------------------------------------------------------------------------------

void Outages::AddUsers() {
  stage_.AddHolder(kMain, settings_.max_ttl, Habit::Extension::kAutomatic);
  stage_.Wait(site_.UpTo(5s));
  stage_.AddTaker(kMain, settings_.max_ttl);
  if (site_.random.Chance(50)) stage_.AddWaiters(kMain, settings_.max_ttl);
  if (site_.random.Chance(50)) stage_.AddSleeper(kMain, settings_.max_ttl);
  if (site_.random.Chance(50)) stage_.StartCron(kMain, seconds(5 + site_.random.Below(20)));
}

void Outages::BeginCalm() {
  site_.is_calm = true;
  calm_since_ = site_.now();
  stage_.Wait(1s + site_.UpTo(10s));
}

// Only a client that was suspended may have needed another connection.
void Outages::EndCalm() {
  stage_.Wait(settings_.overlap());
  for (const User& user : stage_.users) {
    site_.findings.Expect(user.holds > 0, Checker::kLiveness, "a client has got no lock");
    site_.findings.Expect(user.connections == 1 || user.habit.sleeps, Checker::kLiveness,
                          "a client has needlessly reconnected");
  }
  const seconds calm_time = ceil<seconds>(site_.now() - calm_since_);
  site_.findings.Expect(service().looks <= calm_time.count(), Checker::kLiveness,
                        "the clients look more than once per second");
}

void Outages::RestartReplicas(int count, nanoseconds downtime) {
  for (int i = 1; i <= count; ++i) service().Kill(service().servers[i]);
  stage_.Wait(downtime);
  for (int i = 1; i <= count; ++i) service().Restart(service().servers[i]);
  stage_.AwaitReplicas();
}

void Outages::SetSideOfReplicas(int count, Side side) {
  site_.Say("network", (side == kNowhere ? "loses " : "finds ") + std::to_string(count) + " of " +
                           std::to_string(settings_.replicas) + " replicas");
  for (int i = 1; i <= count; ++i) service().servers[i].host.side = side;
}

// Makes all replicas fall silent, perhaps for longer than the master lists them.
void Outages::StopLocks() {
  stage_.StartServers();
  stage_.AddHolder(kMain, settings_.max_ttl, Habit::Extension::kAutomatic);
  User& taker = stage_.AddUser(kMain, {.ttl = settings_.max_ttl, .longest_hold = 100ms});
  stage_.Wait(1s + site_.UpTo(10s));
  SetSideOfReplicas(settings_.replicas, kNowhere);
  stage_.Wait(settings_.overlap() + 100ms);
  const int holds = taker.holds;
  stage_.Wait(site_.UpTo(kReplTimeout + 20s));
  site_.findings.Expect(taker.holds == holds, Checker::kExclusion,
                        "a master that hears no replica grants a lock");
  site_.findings.Expect(taker.connections == 1, Checker::kLiveness,
                        "a refused client does not keep its connection");
}

}  // namespace holdfast::core::replica_sim
