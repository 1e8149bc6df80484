#include "sim/replicas/keepers.h"

#include <algorithm>

#include "holdfast/errors.h"

namespace holdfast::core::replica_sim {
namespace {

constexpr seconds kKeptTime = 2 * kHour;
constexpr milliseconds kKeepersRoundTrips{50};

}  // namespace

// --- Keeper -----------------------------------------------------------------------------------

// The TTL may be shorter than the wait for the replicas.
void Keeper::Keep(const std::string& name, milliseconds wait) {
  names_ = {name};
  options_ = {
      .ttl = milliseconds(200 + site_.random.Below(3'000)), .wait = wait, .auto_extend = false};
  options_.keep_for = kKeptTime;
  result_.reset();
  const auto done = [this](Engine& engine, const absl::StatusOr<LeaseId>& id) {
    Say(id.ok() ? "keeps " + names_.front() : "is refused: " + TextOf(id.status()));
    result_ = id.status();
    if (!id.ok()) return;
    ++site_.happenings.acquired;
    CheckKeptLock();
    engine.Forget(*id, site_.now());
  };
  After(site_.UpTo(1s), [this, done] { engine().Acquire(0, names_, options_, done, site_.now()); });
}

absl::Status Keeper::Await() {
  site_.Await("the keeper", options_.wait + 10s, [this] { return result_.has_value(); });
  const absl::Status result = result_.value_or(absl::UnknownError("no result"));
  if (!result.ok()) {
    const bool is_given_back =
        TimeLeftOn(server()) == 0ms && !GetFailure(result).value_or(Failure()).may_stay_taken;
    site_.findings.Expect(is_given_back, Checker::kLiveness, "a refused lock is not given back");
  }
  return result;
}

void Keeper::CheckKeptLock() {
  Server& master = server();
  const auto has_copy = [&](Server& other) {
    return &other != &master && TimeLeftOn(other) > kKeptTime / 2;
  };
  const auto copies = std::ranges::count_if(service_.servers, has_copy);
  // Replicas that have closed their connection no longer count (F14).
  const int replicas = service_.CountOnlineReplicas(master);
  const bool has_file = master.has_append_only_file && !master.is_writing_first_file;
  const bool survives_crash = replicas > 0 ? 2 * copies >= replicas : has_file;
  const bool may_evict = master.has_maxmemory && master.policy != "noeviction";
  site_.findings.Expect(survives_crash && !may_evict, Checker::kExclusion,
                        "a crash or an eviction could end a kept lock");
  site_.findings.Expect(TimeLeftOn(master) > kKeptTime - kKeepersRoundTrips, Checker::kExclusion,
                        "the wait for the replicas has used up kept time");
}

milliseconds Keeper::TimeLeftOn(Server& server) const {
  const RedisModel::Entries& entries = server.node.redis().Live(site_.UnixUs());
  const auto lock = entries.find(site_.settings.tag() + "lock:" + names_.front());
  if (lock == entries.end()) return 0ms;
  return milliseconds(lock->second.expires_ms - site_.UnixUs() / 1000);
}

// --- Keepers ----------------------------------------------------------------------------------

Keeper& Keepers::StartKeeper() {
  stage_.settings.max_lag = 10s;
  if (site_.random.Chance(25)) stage_.settings.cluster_node_timeout = 15s;
  stage_.StartServers();
  return keeper_.emplace(site_, *stage_.service);
}

void Keepers::Expect(bool is_true, const char* otherwise) {
  site_.findings.Expect(is_true, Checker::kLiveness, otherwise);
}

void Keepers::LoneServer() {
  stage_.settings.replicas = 0;
  Keeper& keeper = StartKeeper();
  Server& server = stage_.first_master();
  User& rival = stage_.AddHolder(kMain, stage_.settings.max_ttl, Habit::Extension::kAutomatic);
  site_.Await("the rival's lock", 5s, [&] { return rival.holds > 0; });
  const std::string busy_name = std::exchange(rival.habit.name, "");
  keeper.Keep("first", 0s);
  Expect(IsMisconfigured(keeper.Await()), "a server without a file is not misconfigured");

  server.has_append_only_file = server.is_writing_first_file = true;
  keeper.Keep("early", 0s);
  Expect(IsNoQuorum(keeper.Await()), "an unwritten file is no temporary problem");

  server.is_writing_first_file = false;
  server.has_maxmemory = site_.random.Chance(50);
  if (!server.has_maxmemory) server.policy = "allkeys-lru";
  keeper.Keep("second", 0s);
  Expect(keeper.Await().ok(), "a corrected server is refused");

  keeper.Keep(busy_name, 60s);
  stage_.Wait(2s);
  if (site_.random.Chance(50)) {
    server.has_append_only_file = false;
  } else {
    server.policy = "allkeys-lru";
    server.has_maxmemory = true;
  }
  rival.Release();
  Expect(IsMisconfigured(keeper.Await()), "a change during the wait goes unnoticed");

  rival.habit.name = "the rival's next lock";
  site_.Await("the rival's next lock", 5s, [&] { return rival.holds > 1; });
  keeper.Keep(rival.habit.name, 60s);
  site_.Await("the refusal of a hopeless call", 2s, [&] { return keeper.has_result(); });
}

void Keepers::MissingReplicas() {
  Keeper& keeper = StartKeeper();
  const std::vector<Server*> replicas = stage_.ShuffledReplicas();
  const int half = stage_.settings.replicas / 2;
  const int distant = site_.random.Below(half + 1);
  keeper.Keep("first", 0s);
  Expect(keeper.Await().ok(), "healthy replicas do not suffice");

  for (int i = 0; i < distant; ++i) replicas[i]->host.side = kNowhere;
  keeper.Keep("second", 0s);
  Expect(keeper.Await().ok(), "half of the replicas do not suffice");

  const bool do_all_stop = distant == 0 && site_.random.Chance(50);
  if (do_all_stop) {
    for (Server* replica : replicas) stage_.service->Kill(*replica);
    stage_.Wait(site_.UpTo(10s));
  } else {
    for (int i = 0; i <= half; ++i) replicas[i]->host.side = kNowhere;
  }
  keeper.Keep("third", 0s);
  Expect(IsNoQuorum(keeper.Await()), "missing replicas are no temporary problem");

  keeper.Keep("fourth", 60s);
  stage_.Wait(site_.UpTo(8s));
  for (Server* replica : replicas) {
    replica->host.side = kBothSides;
    if (do_all_stop) stage_.service->Restart(*replica);
  }
  Expect(keeper.Await().ok(), "a waiting call does not outlast the absence of replicas");
}

}  // namespace holdfast::core::replica_sim
