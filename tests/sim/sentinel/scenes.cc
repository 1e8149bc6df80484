#include "sim/sentinel/scenes.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <ranges>
#include <vector>

#include "sim/sentinel/client.h"

namespace holdfast::core::sentinel_sim {
namespace {

constexpr int kClients = 4;
constexpr int kCutOffClients = 2;  // The first clients stay with the old master in a cut.

// Plays one fail-over. Each public function but the constructor is a scene.
class Director {
 public:
  Director(Site& site, LuaRunner& lua) : site_(site), settings_(site.settings), lua_(lua) {
    settings_.max_lag = seconds(1 + site.random.Below(3));
    settings_.down_after = milliseconds(1'000 + site.random.Below(4'000));
    settings_.max_ttl = milliseconds(1'000 + site.random.Below(2'000));
    settings_.timeout = site.random.Chance(50) ? 500ms : 2s;
    settings_.min_replicas = site.random.Below(2);
    settings_.trusts_failover = site.random.Chance(25);
    if (site.eviction_random.Chance(25)) BeginToEvict();
  }

  // The old master restarts before or after the fail-over.
  void Crash() {
    BeginSafely();
    group_->Kill(old());
    Wait(site_.UpTo(3 * settings_.down_after));
    group_->RestartEmpty(old());
    Recover();
  }

  void Planned() {
    BeginSafely();
    group_->FailOver(group_->sentinels[site_.random.Below(3)]);
    AwaitNewMaster();
    Recover();
  }

  void CutOff() {
    BeginSafely();
    Cut(site_.random.Chance(50));
    AwaitNewMaster();
    Recover();
  }

  // Clients that reconnect to the resumed master reach only a Sentinel that still names it.
  void StaleSentinel() {
    BeginSafely();
    Freeze(0);
    CutAfterAcknowledgements(true);
    ResumeAfterNewMaster();
  }

  // The clients freeze with their master, so no timeout has ended their connections.
  void LongFreeze() {
    BeginSafely();
    Freeze(kCutOffClients);
    CutAfterAcknowledgements(site_.random.Chance(50));
    ResumeAfterNewMaster();
  }

  // The master is replaced during a freeze that is shorter than T/2, perhaps by an operator. Only
  // F1 stops it, because the clients neither watch it nor list the other Sentinels.
  void ShortFreeze() {
    lists_one_sentinel_ = true;
    settings_.acknowledged_warnings = {"lost-replicas"};
    settings_.min_replicas = 1;
    settings_.max_lag = 10s;
    settings_.down_after = 1s;
    BeginSafely();
    Freeze(kCutOffClients);
    CutAfterAcknowledgements(true);
    if (site_.random.Chance(50)) group_->FailOver(group_->sentinels.back());
    Wait(site_.UpTo(settings_.overlap() / 2 - 1s));
    ResumeAll();
    AwaitNewMaster();
    Recover();
  }

  // An operator replaces a frozen master long before the Sentinels would.
  void PlannedDuringFreeze() {
    settings_.down_after = 30s;
    BeginSafely();
    Freeze(kCutOffClients);
    CutAfterAcknowledgements(site_.random.Chance(50));
    group_->FailOver(group_->sentinels.back());
    ResumeAfterNewMaster();
  }

  // A client and the master freeze between the Sentinels' answer and the handshake.
  void FreezeBeforeHandshake() {
    BeginSafely();
    GroupClient& client = clients_.front();
    client.at_located = [this] { Freeze(1); };
    client.link().Fail({Vote::kDown, "Connection reset by peer"});
    Await("the Sentinels' answer", [this] { return old().host.frozen; });
    CutAfterAcknowledgements(site_.random.Chance(50));
    ResumeAfterNewMaster();
  }

  // A replica returns to the old master, as after a restart with a fixed `replicaof`. Idle clients
  // get no error there, so only the Sentinels, which they reach, can tell them to leave.
  void ReplicaReturns() {
    BeginSafely();
    for (int i = 0; i < kCutOffClients; ++i) clients_[i].wanted.clear();
    Wait(4 * settings_.max_ttl + 2s);
    Cut(false);
    for (int i = 0; i < kCutOffClients; ++i) clients_[i].host().side = kBothSides;
    AwaitNewMaster();
    Server& replica = group_->servers[&group_->master() == &group_->servers[1] ? 2 : 1];
    replica.host.side = kCutOff;
    group_->Follow(replica, old());
    for (int i = 0; i < kCutOffClients; ++i) clients_[i].wanted = "a";
    Wait(settings_.overlap());
    Recover();
  }

  // Under allkeys-lru, the guard goes if it is idle for longer than the keys of a busy cache (E9).
  void IdleUnderLru() {
    constexpr seconds kLongestIdleTime = 2s;
    settings_.policy = Policy::kAllKeys;
    BeginSafely();
    for (GroupClient& client : clients_) client.wanted.clear();
    const TimePoint end = site_.now() + 4 * settings_.max_ttl + 10s;
    while (site_.findings.empty() && site_.now() < end) {
      site_.findings.Expect(site_.now() < old().guard_used + kLongestIdleTime, Checker::kShadows,
                            "connected clients leave the guard to be evicted");
      Wait(100ms);
    }
    Recover();
  }

  // The clients must notice a new policy by themselves, before the server runs out of memory (E1).
  void NewPolicy() {
    settings_.policy = Policy::kNoEviction;
    settings_.eviction_percent = 0;
    BeginSafely();
    settings_.policy = Policy::kVolatile;
    for (GroupClient& client : clients_) client.wanted.clear();
    Wait(ConnectionPolicy().identity_interval);
    BeginToEvict();
    for (GroupClient& client : clients_) client.wanted = "a";
    Wait(2 * settings_.max_ttl);
    Recover();
  }

  // The old master keeps a Sentinel and half of its replicas, so only the lease stops it (F8).
  void CutOffWithReplicas() {
    settings_.servers = 3 + site_.random.Below(3);
    if (site_.random.Chance(25)) settings_.max_lag = 0s;
    Begin();
    CutWithHalfOfReplicas();
    Await("a fail-over", [this] { return &group_->master() != &old(); });
    Wait(2 * settings_.overlap() + settings_.max_ttl + 5s);
    Recover();
  }

  // The old master satisfies F1, but its successor needs no replica.
  void SettingsOnlyOnOldMaster() {
    settings_.min_replicas = 1;
    Begin();
    for (Server& server : group_->servers | std::views::drop(1)) server.min_replicas = 0;
    CutWithHalfOfReplicas();
    AwaitNewMaster();
    Recover();
  }

  // Two clients and the old master lose the Sentinels. A holder reaches everything, and so takes
  // its lock along to the new master, while its key expires on the old one (F3).
  void ForcedWhileSentinelsAreLost() {
    settings_.min_replicas = 0;
    Begin();
    if (site_.random.Chance(50)) HandLockToLastClient();
    clients_.back().host().side = kBothSides;
    Cut(false);
    for (Server& server : group_->servers | std::views::drop(1)) server.host.side = kBothSides;
    group_->FailOver(group_->sentinels.back());
    AwaitNewMaster();
    Recover();
  }

  // The Sentinels' answers wait in the buffers of a client, while the master is replaced.
  void SuspendedWithUnreadAnswers() {
    settings_.min_replicas = 0;
    settings_.max_lag = 10s;
    Begin();
    Host& host = clients_.front().host();
    clients_.front().locator().after_round_is_sent = [&host] { host.frozen = true; };
    Await("a round", [&host] { return host.frozen; });
    Wait(20ms);
    CutWithHalfOfReplicas();
    group_->FailOver(group_->sentinels.back());
    Wait(site_.UpTo(5s));
    host.Resume();
    AwaitNewMaster();
    Recover();
  }

  // Nothing on the successor shows that it has replaced a master (F2).
  void SuccessorRestartsEmpty() {
    settings_.min_replicas = 0;
    settings_.timeout = 500ms;
    Begin();
    clients_.front().RunJobs();
    clients_.back().RunJobs();
    Wait(site_.UpTo(2s));
    CutWithHalfOfReplicas();
    group_->FailOver(group_->sentinels.back());
    group_->Kill(group_->master());
    group_->RestartEmpty(group_->master());
    AwaitNewMaster();
    Recover();
  }

  // In the next two scenes, the Sentinels renew the lease, so only the replica watch stops the old
  // master.
  void OnlyListedSentinelIsCutOff() {
    lists_one_sentinel_ = true;
    BeginSafely();
    Cut(true);
    AwaitNewMaster();
    Wait(site_.UpTo(80s));
    Recover();
  }

  void SentinelForgets() {
    BeginSafely();
    Cut(true);
    AwaitNewMaster();
    Wait(site_.UpTo(80s));
    group_->sentinels[1].host.side = kCutOff;
    group_->Forget(group_->sentinels[1]);
    Wait(10s);
    Recover();
  }

  // One Sentinel hangs for long, and then all hang for 3 s. No client may lose its connection.
  void HangingSentinels() {
    settings_.timeout = 2s;
    settings_.max_lag += 1s;
    BeginSafely();
    const int connections = CountConnections();
    group_->sentinels.front().host.frozen = true;
    Wait(10s + site_.UpTo(2s));
    for (Sentinel& sentinel : group_->sentinels) sentinel.host.frozen = true;
    Wait(3s);
    for (Sentinel& sentinel : group_->sentinels) sentinel.host.Resume();
    Wait(kGroupLease);
    site_.findings.Expect(CountConnections() == connections, Checker::kLiveness,
                          "a client has needlessly reconnected");
  }

  // The freeze is too short to end the lease, but the clients must not count on the answers (F7).
  void BriefFreeze() {
    settings_.max_lag = 1s;
    settings_.down_after = 30s;
    Begin();
    const int connections = CountConnections();
    Freeze(kCutOffClients);
    Wait(settings_.overlap() / 2 + 100ms);
    ResumeAll();
    Wait(1s);
    site_.findings.Expect(CountConnections() >= connections + kClients, Checker::kExclusion,
                          "a client goes on with a master that was silent for too long");
  }

 private:
  Server& old() { return group_->servers.front(); }
  void Wait(nanoseconds pause) { site_.Wait(pause); }

  void Await(const std::string& what, const std::function<bool()>& condition) {
    site_.Await(what, 60s, condition);
  }

  void BeginToEvict() {
    settings_.policy = Policy::kVolatile;
    settings_.eviction_percent = site_.eviction_random.Chance(50) ? 100 : 20;
  }

  void Begin() {
    group_.emplace(site_, lua_);
    for (int i = 0; i < kClients; ++i) {
      std::vector<Sentinel*> listed;
      for (Sentinel& sentinel : group_->sentinels) listed.push_back(&sentinel);
      if (lists_one_sentinel_) listed = {i < kCutOffClients ? listed.front() : listed.back()};
      clients_.emplace_back(site_, *group_, i, listed);
    }
    Wait(2s + site_.UpTo(1s));
  }

  void BeginSafely() {
    if (site_.random.Chance(25)) settings_.shows_config = false;
    Begin();
    Await("a first lock", [this] { return old().holds > 0; });
  }

  void Cut(bool with_sentinel) {
    site_.Say("network", with_sentinel ? "cuts the master off, with two clients and Sentinel 0"
                                       : "cuts the master off, with two clients");
    old().host.side = kCutOff;
    if (with_sentinel) group_->sentinels.front().host.side = kCutOff;
    for (int i = 0; i < kCutOffClients; ++i) clients_[i].host().side = kCutOff;
  }

  void CutWithHalfOfReplicas() {
    Cut(true);
    for (int i = 1; i <= settings_.servers / 2; ++i) group_->servers[i].host.side = kCutOff;
  }

  void HandLockToLastClient() {
    GroupClient& holder = clients_.back();
    holder.keeps_holding = true;
    for (GroupClient& client : clients_) client.wanted.clear();
    Wait(20s);
    holder.wanted = "a";
    Await("the holder's lock", [&, holds = holder.holds] { return holder.holds > holds; });
    holder.keeps_holding = false;
    for (GroupClient& client : clients_) client.wanted = "a";
    Wait(1s + site_.UpTo(2s));
  }

  int CountConnections() const {
    return std::ranges::fold_left(clients_ | std::views::transform(&GroupClient::connections), 0,
                                  std::plus());
  }

  // The frozen master will read these acknowledgements when it resumes.
  void CutAfterAcknowledgements(bool with_sentinel) {
    Wait(1s);
    Cut(with_sentinel);
  }

  void Freeze(int clients) {
    site_.Say(old().host.name, "freezes, with " + std::to_string(clients) + " clients");
    old().host.frozen = true;
    for (int i = 0; i < clients; ++i) clients_[i].host().frozen = true;
  }

  void ResumeAll() {
    site_.Say(old().host.name, "resumes");
    old().host.Resume();
    for (GroupClient& client : clients_) client.host().Resume();
  }

  void AwaitNewMaster() {
    Await("a lock from a new master",
          [this] { return &group_->master() != &old() && group_->master().holds > 0; });
  }

  void ResumeAfterNewMaster() {
    AwaitNewMaster();
    ResumeAll();
    Wait(settings_.overlap());
    Recover();
  }

  // Once the network is whole, each client must get a lock that nobody else wants.
  void Recover() {
    Wait(site_.UpTo(2 * settings_.max_ttl));
    site_.Say("network", "is whole");
    for (Server& server : group_->servers) server.host.side = kMain;
    for (Sentinel& sentinel : group_->sentinels) sentinel.host.side = kMain;
    for (GroupClient& client : clients_) client.host().side = kMain;
    Wait(site_.UpTo(2 * settings_.max_ttl));
    for (GroupClient& client : clients_) {
      client.wanted = "of " + client.host().name;
      client.holds = 0;
    }
    Await("a lock for each client",
          [this] { return std::ranges::count(clients_, 0, &GroupClient::holds) == 0; });
  }

  Site& site_;
  Settings& settings_;
  LuaRunner& lua_;
  std::optional<Group> group_;
  std::deque<GroupClient> clients_;
  bool lists_one_sentinel_ = false;  // Each client lists only a Sentinel on its own side of a cut.
};

struct NamedScene {
  const char* name;
  void (Director::*play)();
};
constexpr NamedScene kAllScenes[] = {
    {"crash", &Director::Crash},
    {"planned fail-over", &Director::Planned},
    {"cut", &Director::CutOff},
    {"stale Sentinel", &Director::StaleSentinel},
    {"long freeze", &Director::LongFreeze},
    {"short freeze", &Director::ShortFreeze},
    {"planned fail-over during a freeze", &Director::PlannedDuringFreeze},
    {"freeze before the handshake", &Director::FreezeBeforeHandshake},
    {"returning replica", &Director::ReplicaReturns},
    {"cut with half of the replicas", &Director::CutOffWithReplicas},
    {"settings only on the old master", &Director::SettingsOnlyOnOldMaster},
    {"forced fail-over", &Director::ForcedWhileSentinelsAreLost},
    {"unread answers", &Director::SuspendedWithUnreadAnswers},
    {"successor restarts empty", &Director::SuccessorRestartsEmpty},
    {"only listed Sentinel is cut off", &Director::OnlyListedSentinelIsCutOff},
    {"hanging Sentinels", &Director::HangingSentinels},
    {"brief freeze", &Director::BriefFreeze},
    {"Sentinel that forgets", &Director::SentinelForgets},
    {"idle under allkeys-lru", &Director::IdleUnderLru},
    {"new eviction policy", &Director::NewPolicy}};
static_assert(std::size(kAllScenes) == kScenes);

}  // namespace

Outcome Play(const Plan& plan, LuaRunner& lua, Happenings& happenings, std::FILE* trace) {
  const NamedScene& scene = kAllScenes[plan.seed % kScenes];
  Site site(plan.seed, happenings, trace);
  Director director(site, lua);
  return site.Play(scene.name, [&] { (director.*scene.play)(); });
}

}  // namespace holdfast::core::sentinel_sim
