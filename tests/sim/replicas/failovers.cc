#include "sim/replicas/failovers.h"

#include <algorithm>

namespace holdfast::core::replica_sim {

// --- Partitions -------------------------------------------------------------------------------

void Failovers::Partition() {
  stage_.StartServers();
  AddOldUsers(settings_.max_ttl);
  StartCronOnBothSides(seconds(5 + site_.random.Below(20)));
  Settle();
  PlayPartition();
}

void Failovers::PartitionWithCronAlone() {
  const seconds period(10 + site_.random.Below(80));
  stage_.StartServers();
  StartCronOnBothSides(period);
  stage_.Wait(period + 2s + site_.UpTo(period));
  CutOffMajority();
  PromoteBehindCut();
  stage_.Wait(settings_.quarantine() + kReplTimeout + 2 * period);
  Recover();
}

void Failovers::PartitionWithFrozenClients() {
  stage_.StartServers();
  AddFrozenUsers();
  PlayPartition();
}

void Failovers::PartitionFromYoungReplicas() {
  stage_.StartLoneMaster();
  AddOldUsers(settings_.max_ttl);
  stage_.Wait(1s + site_.UpTo(30s));
  stage_.AddReplicas();
  stage_.Wait(30s);
  restarts_new_master_ = site_.random.Chance(50);
  if (restarts_new_master_) stage_.Wait(3s);  // The guard must reach the replicas.
  PlayPartition();
}

// Trusted failovers have no effect on a seat.
void Failovers::PartitionOfCluster() {
  settings_.cluster_node_timeout = seconds(4 + site_.random.Below(12));
  settings_.trusts_failover = site_.random.Chance(50);
  Partition();
}

void Failovers::TooFewMinReplicas() {
  settings_.replicas = 3 + site_.random.Below(2);
  settings_.min_replicas = 1;
  stage_.StartServers();
  AddOldUsers(settings_.max_ttl);
  StartCronOnBothSides(seconds(5 + site_.random.Below(20)));
  Settle();
  CutOff(settings_.replicas - 1);
  PromoteBehindCut();
  AwaitNewMaster();
  Recover();
}

void Failovers::LoweredMinReplicas() {
  settings_.min_replicas = (settings_.replicas + 1) / 2;
  stage_.StartServers();
  AddOldUsers(settings_.max_ttl);
  Settle();
  settings_.min_replicas = 0;
  Settle();
  PlayPartition();
}

// The limits are close to the sizes of the sockets' buffers, so replicas are dropped in turn.
void Failovers::PartitionUnderLoad() {
  constexpr std::int64_t kLimit = 4 << 20;
  const bool has_soft_limit = site_.random.Chance(50);
  (has_soft_limit ? settings_.soft_limit : settings_.hard_limit) = kLimit;
  settings_.replicas = site_.random.Chance(50) ? 1 : 3;
  stage_.StartServers();
  AddOldUsers(settings_.max_ttl);
  Settle();
  CutOffMajority();
  if (site_.random.Chance(25)) ForgetAcknowledgments();
  const std::int64_t bytes = kLimit / (1 + site_.random.Below(80));
  site_.Repeat(old_master().host, 0ms, 100ms, [this, bytes] {
    if (old_master().host.side == kCutOff) service().WriteToCache(old_master(), bytes);
  });
  PromoteBehindCut();
  AwaitNewMaster();
  Recover();
}

void Failovers::PartitionWithShortTimeout() {
  const int longest_s = site_.random.Chance(50) ? 4 : 15;
  const seconds time(3 + site_.random.Below(longest_s));
  if (site_.random.Chance(50)) {
    settings_.tcp_keepalive = time;
  } else {
    settings_.repl_timeout = 2 * time;
  }
  site_.random.Chance(50) ? Partition() : PartitionWithCronAlone();
}

void Failovers::HealedPartition() {
  stage_.StartServers();
  AddOldUsers(settings_.max_ttl);
  Settle();
  CutOffMajority();
  PromoteBehindCut();
  AwaitNewMaster();
  stage_.AddTaker(kCutOff, settings_.max_ttl);
  const bool has_unwatching_client = site_.random.Chance(50);
  if (has_unwatching_client) {
    site_.is_within_guarantee = false;
    settings_.acknowledged_warnings = {"lost-replicas"};
    User& user = stage_.AddTaker(kCutOff, settings_.max_ttl);
    if (site_.random.Chance(50)) user.habit.name.clear();
  }
  Settle();

  const std::string quarantine_end = QuarantineEndOfNewMaster();
  site_.Say("network", "is whole");
  for (Server& server : service().servers) server.host.side = kBothSides;
  service().MoveAddress(kCutOff, *new_master_);
  service().Follow(old_master(), *new_master_);
  stage_.AwaitLocks(settings_.quarantine() + 30s);
  const bool has_second_quarantine = QuarantineEndOfNewMaster() != quarantine_end;
  if (has_unwatching_client) {
    site_.findings.Expect(has_second_quarantine, Checker::kExclusion,
                          "the new master ignores the locks that the old one may have granted");
  } else {
    site_.findings.Expect(!has_second_quarantine, Checker::kLiveness,
                          "one failover costs two quarantines");
  }
}

void Failovers::PartitionOfAnHour() {
  stage_.StartServers();
  User& user =
      stage_.AddUser(kCutOff, {.ttl = settings_.max_ttl, .longest_hold = 1s, .longest_pause = 20s});
  Settle();
  CutOffMajority();
  service().Promote(*new_master_);
  stage_.Wait(settings_.overlap());
  const int holds = user.holds;
  stage_.Wait(kHour - settings_.overlap());
  site_.findings.Expect(user.holds == holds, Checker::kExclusion,
                        "the old master grants a lock within the hour");
  stage_.AwaitLocks(settings_.overlap() + 25s);
}

void Failovers::PartitionWithoutWatch() {
  settings_.acknowledged_warnings = {"lost-replicas"};
  site_.is_within_guarantee = false;
  stage_.StartServers();
  AddOldUsers(settings_.max_ttl);
  StartCronOnBothSides(5s);
  Settle();
  CutOffMajority();
  PromoteBehindCut();
  site_.Await("a second holder and a doubled run", settings_.quarantine() + 20s,
              [this] { return site_.second_holders > 0 && site_.doubled_runs > 0; });
}

// --- Promotions that the old master sees ------------------------------------------------------

void Failovers::Promotion() {
  stage_.StartServers();
  AddOldUsers(settings_.max_ttl);
  StartCronOnBothSides(seconds(5 + site_.random.Below(20)));
  Settle();
  PlayPromotion(0s);
}

void Failovers::PromotionWithFrozenClients() {
  stage_.StartServers();
  AddFrozenUsers();
  PlayPromotion(0s);
}

void Failovers::PromotionWithCrowd() {
  constexpr int kCrowd = 20;
  stage_.StartServers();
  for (int i = 0; i < kCrowd; ++i) {
    stage_.AddHolder(kCutOff, settings_.max_ttl, Habit::Extension::kAutomatic);
    stage_.Wait(site_.UpTo(200ms));
  }
  Settle();
  PromoteInReach();
  MoveWholeAddress();
  site_.Await("the crowd to leave the old master", settings_.overlap(), [this] {
    const auto has_left = [](const User& user) { return user.connections > 1; };
    return std::ranges::count_if(stage_.users, has_left) == kCrowd;
  });
  AwaitNewMaster();
  Recover();
}

void Failovers::PromotionDuringSleep() {
  stage_.StartServers();
  User& user = stage_.AddSleeper(kCutOff, settings_.max_ttl);
  user.habit.longest_pause = 2 * settings_.quarantine();
  Settle();
  PlayPromotion(0s);
}

void Failovers::FreezeDuringLook() {
  stage_.StartServers();
  User& user = stage_.AddHolder(kCutOff, settings_.max_ttl, Habit::Extension::kFrequent);
  Settle();
  PromoteInReach();
  site_.Await("a look", settings_.overlap(), [this] { return service().looks > 0; });
  MoveWholeAddress();
  // A client that gets to the new master reports the old one, and so prolongs the quarantine.
  const auto freeze_again = [this, &user] {
    site_.world.After(site_.UpTo(30ms),
                      [this, &user] { stage_.Freeze(user, settings_.quarantine()); });
  };
  service().at_look = [this, &user, freeze_again] {
    stage_.Freeze(user, site_.UpTo(settings_.overlap()), freeze_again);
  };
  AwaitNewMaster();
  Recover();
}

// A longer TTL than T would let a holder extend its lock on the new master, while it expires on the
// old one.
void Failovers::LateAddress() {
  const milliseconds ttl =
      std::min<milliseconds>(milliseconds(settings_.max_ttl) / 3, settings_.overlap());
  stage_.StartServers();
  AddOldUsers(ttl);
  Settle();
  const nanoseconds longest_lag = settings_.max_ttl - ttl;
  PlayPromotion(site_.random.Chance(50) ? longest_lag : site_.UpTo(longest_lag));
}

// --- Failovers after which locks must go on ---------------------------------------------------

void Failovers::LoneSurvivor() {
  stage_.StartServers();
  AddOldUsers(settings_.max_ttl);
  Settle();
  stage_.Wait(site_.UpTo(10s));
  new_master_ = stage_.ShuffledReplicas().front();
  for (Server& server : service().servers) {
    if (&server != new_master_) service().Kill(server);
  }
  // The record in the survivor's guard is then too old to let the number of replicas fall.
  if (site_.random.Chance(50)) stage_.Wait(40s);
  service().Promote(*new_master_);
  service().MoveAddress(kCutOff, *new_master_);
  stage_.AwaitLocks(settings_.quarantine() + 30s);
}

void Failovers::UndoneFailover() {
  stage_.StartServers();
  AddOldUsers(settings_.max_ttl);
  Settle();
  new_master_ = stage_.ShuffledReplicas().front();
  service().Promote(*new_master_);
  service().MoveAddress(kCutOff, *new_master_);
  stage_.Wait(site_.UpTo(settings_.quarantine()));
  service().MoveAddress(kCutOff, old_master());
  service().Follow(*new_master_, old_master());
  stage_.AwaitReplicas();
  // A client may need its identity check to leave the replica, and then begins a quarantine.
  stage_.AwaitLocks(ConnectionPolicy().identity_interval + settings_.quarantine() + 10s);
}

// --- Setups that clients refuse ---------------------------------------------------------------

void Failovers::HidingProxy() {
  settings_.has_hiding_proxy = true;
  stage_.StartServers();
  AddOldUsers(settings_.max_ttl);
  stage_.Wait(settings_.quarantine() + site_.UpTo(10s));
  CutOffMajority();
  service().Promote(*new_master_);
  LeadRivalsToNewMaster();
  stage_.Wait(settings_.quarantine() + 10s);
}

void Failovers::DisjointNodeFilters() {
  settings_.has_node_filter = true;
  stage_.StartLoneMaster();
  AddOldUsers(settings_.max_ttl);
  new_master_ = stage_.ShuffledReplicas().front();
  LeadRivalsToNewMaster();
  stage_.Wait(settings_.quarantine() + 10s);
}

void Failovers::NameWithSeveralMasters() {
  settings_.has_name_of_all_servers = true;
  stage_.StartLoneMaster();
  AddOldUsers(settings_.max_ttl);
  new_master_ = stage_.ShuffledReplicas().front();
  LeadRivalsToNewMaster();
  stage_.Wait(settings_.quarantine() + 10s);
  stage_.AddReplicas();
  service().MoveAddress(kMain, old_master());
  stage_.EndDisturbances();
  stage_.AwaitLocks(settings_.quarantine() + 20s);
}

// --- Steps ------------------------------------------------------------------------------------

// With few clients, nobody else may be there to look, or to renew the record.
void Failovers::AddOldUsers(milliseconds ttl) {
  const auto extension =
      site_.random.Chance(50) ? Habit::Extension::kFrequent : Habit::Extension::kAutomatic;
  stage_.AddHolder(kCutOff, ttl, extension);
  stage_.Wait(site_.UpTo(5s));
  if (site_.random.Chance(50)) stage_.AddTaker(kCutOff, ttl);
  if (site_.random.Chance(30)) stage_.AddWaiters(kCutOff, ttl);
  if (site_.random.Chance(30)) stage_.AddUser(kCutOff, {.ttl = ttl, .longest_pause = 20s});
}

void Failovers::AddFrozenUsers() {
  AddOldUsers(settings_.max_ttl);
  Settle();
  const nanoseconds longest = site_.random.Chance(50) ? settings_.overlap() : 70s;
  for (User& user : stage_.users) stage_.FreezeAtTimes(user, longest);
  if (site_.random.Chance(50)) stage_.AddSleeper(kCutOff, settings_.max_ttl);
  stage_.Wait(1s + site_.UpTo(20s));
}

void Failovers::StartCronOnBothSides(seconds period) {
  stage_.StartCron(kMain, period);
  stage_.StartCron(kCutOff, period);
}

// Lets the guard reach the replicas, and the clients' timers get a random phase.
void Failovers::Settle() { stage_.Wait(3s + site_.UpTo(10s)); }

// Leaves the record as version 2.0.0 writes it.
void Failovers::ForgetAcknowledgments() {
  RedisModel::Entries entries = old_master().node.redis().entries();
  std::get<RedisModel::Hash>(entries.at(GuardKeyOf("")).value).erase("acked");
  old_master().node.redis().Copy(entries);
}

std::string Failovers::QuarantineEndOfNewMaster() {
  const RedisModel::Entry& guard = new_master_->node.redis().entries().at(GuardKeyOf(""));
  return std::get<RedisModel::Hash>(guard.value).at("till");
}

void Failovers::CutOffMajority() {
  const int majority = settings_.replicas / 2 + 1;
  CutOff(majority + site_.random.Below(settings_.replicas - majority + 1));
}

// Separates the old master from this many replicas, and chooses the new master among them.
void Failovers::CutOff(int replicas) {
  site_.Say("network", "cuts the master off from " + std::to_string(replicas) + " of " +
                           std::to_string(settings_.replicas) + " replicas");
  const std::vector<Server*> shuffled = stage_.ShuffledReplicas();
  for (Server& server : service().servers) server.host.side = kCutOff;
  for (int i = 0; i < replicas; ++i) shuffled[i]->host.side = kMain;
  new_master_ = shuffled.front();
}

// The guarantee ends if a silent replica returns to the old master, so all follow the new one.
void Failovers::PromoteBehindCut() {
  if (site_.random.Chance(30)) stage_.Wait(site_.UpTo(20s));
  service().Promote(*new_master_);
  if (restarts_new_master_) {
    service().Kill(*new_master_);
    service().Restart(*new_master_);
  }
  for (Server& server : service().servers) {
    if (server.host.side == kMain && &server != new_master_) service().Follow(server, *new_master_);
  }
  LeadRivalsToNewMaster();
}

void Failovers::PlayPartition() {
  CutOffMajority();
  PromoteBehindCut();
  AwaitNewMaster();
  Recover();
}

// The other replicas follow the new master sooner or later, or never.
void Failovers::PromoteInReach() {
  new_master_ = stage_.ShuffledReplicas().front();
  service().Promote(*new_master_);
  for (Server* replica : stage_.ShuffledReplicas()) {
    if (replica == new_master_ || site_.random.Chance(50)) continue;
    site_.world.After(site_.UpTo(10s),
                      [this, replica] { service().Follow(*replica, *new_master_); });
  }
}

void Failovers::PlayPromotion(nanoseconds address_lag) {
  PromoteInReach();
  if (site_.random.Chance(50)) stage_.Wait(site_.UpTo(40s));
  LeadRivalsToNewMaster();
  stage_.Wait(address_lag);
  service().MoveAddress(kCutOff, *new_master_);
  AwaitNewMaster();
  Recover();
}

// One rival wants the first user's lock. The other shows when the new master begins to grant locks.
void Failovers::LeadRivalsToNewMaster() {
  service().MoveAddress(kMain, *new_master_);
  if (stage_.users.empty()) return;
  Habit habit = {.ttl = settings_.max_ttl, .longest_hold = 5s, .wait = 5s};
  stage_.AddUser(kMain, habit);
  habit.name = stage_.users.front().habit.name;
  stage_.AddUser(kMain, habit);
}

void Failovers::MoveWholeAddress() {
  LeadRivalsToNewMaster();
  service().MoveAddress(kCutOff, *new_master_);
}

// The old master drops its silent replicas in some of the runs.
void Failovers::AwaitNewMaster() {
  site_.Await("a lock from the new master", 2 * settings_.quarantine() + 10s,
              [this] { return new_master_->holds > 0; });
  stage_.Wait(site_.random.Chance(25) ? kReplTimeout : 5s);
}

// All clients must find the new master, even if nobody stops the old one. But a seat does not look.
void Failovers::Recover() {
  if (settings_.cluster_node_timeout || site_.random.Chance(20)) {
    service().Kill(old_master());
  } else if (site_.random.Chance(25)) {
    service().Follow(old_master(), *new_master_);
  }
  site_.Say("network", "is whole");
  for (Server& server : service().servers) server.host.side = kBothSides;
  service().MoveAddress(kCutOff, *new_master_);
  stage_.EndDisturbances();
  stage_.AwaitLocks(settings_.quarantine() + 30s);
}

}  // namespace holdfast::core::replica_sim
