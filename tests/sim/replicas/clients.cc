#include "sim/replicas/clients.h"

#include <algorithm>
#include <utility>

namespace holdfast::core::replica_sim {
namespace {

EngineOptions EngineOptionsOf(const Settings& settings) {
  EngineOptions options = OptionsForOneNode(settings.max_ttl, kTimeout);
  if (settings.cluster_node_timeout) options.admission.tags = {settings.tag()};
  options.admission.acknowledged_warnings = settings.acknowledged_warnings;
  options.admission.trust_failover = settings.trusts_failover;
  if (settings.has_node_filter) options.admission.filtered_out = {"the other server"};
  return options;
}

// Says of each server that it is its cluster's only master.
class OnlyMasterCheck final : public ClusterCheck {
 public:
  explicit OnlyMasterCheck(int replicas) : replicas_(replicas) {}

  Result Check(ReplyView) const override { return {.replicas_of_only_master = replicas_}; }
  void Track(const std::shared_ptr<LinkBase>&) override {}

 private:
  const int replicas_;
};

std::shared_ptr<Locator> LocatorOf(const Settings& settings) {
  std::shared_ptr<ClusterCheck> check;
  if (settings.cluster_node_timeout) check = std::make_shared<OnlyMasterCheck>(settings.replicas);
  return std::make_shared<FixedLocator>(Endpoint{.host = "service"}, std::move(check));
}

}  // namespace

// --- ServiceClient ----------------------------------------------------------------------------

ServiceClient::ServiceClient(Site& site, Service& service, const std::string& name, Side side)
    : Process(site, service.scripts, name, EngineOptionsOf(site.settings)),
      site_(site),
      service_(service) {
  host().side = side;
  const auto make_link = [this](LinkBase::Owner& owner, const std::vector<std::string>&) {
    auto link = NewLink(owner);
    const bool is_look = link_ != nullptr && !link_->ended;
    if (!is_look) {
      link_ = link;
      ++connections;
    }
    return link;
  };
  After(0ms, [this, make_link] { Connect(LocatorOf(site_.settings), make_link, NewNameCheck()); });
}

std::shared_ptr<ServiceClient::ServiceLink> ServiceClient::NewLink(LinkBase::Owner& owner) {
  auto link = std::make_shared<ServiceLink>(owner, site_, service_, host(), kTimeout);
  if (!site_.settings.has_name_of_all_servers) return link;
  for (const Server& each : service_.servers) link->addresses_of_name.push_back(each.host.name);
  return link;
}

std::shared_ptr<NameCheck> ServiceClient::NewNameCheck() {
  NameCheck::Io io;
  io.alarm = std::make_unique<HostAlarm>(site_, host());
  io.make_link = [this](LinkBase::Owner& owner, const std::string& address) {
    auto link = NewLink(owner);
    for (Server& each : service_.servers) {
      if (each.host.name == address) link->PinTo(each);
    }
    return link;
  };
  io.with_login = [](Endpoint endpoint) { return endpoint; };
  return std::make_shared<NameCheck>(std::move(io), kLongestWaitForAddresses);
}

void ServiceClient::Reconfigure() {
  After(0ms, [this] {
    Say("reconfigures");
    engine().Reconfigure([](const std::vector<NodeStatus>&) {}, site_.now());
  });
}

void ServiceClient::Listen(int, const std::string& channel) {
  if (!channel_.empty()) return;
  channel_ = site_.settings.tag() + channel;
  site_.Repeat(host(), 10ms, 1s, [this] { CheckSubscription(); });
}

void ServiceClient::CheckSubscription() {
  const auto answers = [this](const Server& some) { return some.up && host().Reaches(some.host); };
  if (subscribed_at_ != nullptr) {
    if (answers(*subscribed_at_) && subscribed_at_->subscribers.contains(channel_)) return;
    std::exchange(subscribed_at_, nullptr)->subscribers.erase(channel_);
    engine().OnListening(0, false, site_.now());
  }
  Server& found = service_.ServerFor(host());
  if (answers(found)) {
    subscribed_at_ = &found;
    found.subscribers[channel_] = [this, &found](std::string text) {
      site_.Send(found.host, host(), [this, text = std::move(text)] {
        if (!connection().EndIfStale()) engine().OnNotification(0, text, site_.now());
        Work();
      });
    };
    engine().OnListening(0, true, site_.now());
  }
  Work();
}

// --- User -------------------------------------------------------------------------------------

User::User(Site& site, Service& service, const std::string& name, Side side, Habit first_habit)
    : ServiceClient(site, service, name, side), habit(std::move(first_habit)) {
  After(site_.UpTo(100ms), [this] { Acquire(); });
}

void User::Pause() {
  if (habit.sleeps) {
    After(100ms, [this] { Sleep(); });
  } else {
    After(site_.UpTo(habit.longest_pause), [this] { Acquire(); });
  }
}

// The next call may come before or after the timers that are overdue.
void User::Sleep() {
  Say("sleeps");
  host().frozen = true;
  site_.world.After(site_.UpTo(habit.longest_pause), [this] {
    Say("wakes up");
    const auto place = site_.random.Chance(50) ? host().inbox.begin() : host().inbox.end();
    host().inbox.insert(place, [this] {
      Acquire();
      while (engine().has_pending()) engine().SendPending(site_.now());
    });
    host().Resume();
    Work();
  });
}

void User::Acquire() {
  if (habit.name.empty()) return Pause();
  names_ = {habit.name};
  options_ = {.ttl = habit.ttl, .wait = habit.wait};
  options_.auto_extend = habit.extension == Habit::Extension::kAutomatic;
  const auto done = [this](Engine&, absl::StatusOr<LeaseId> id) {
    if (id.ok()) return Hold(*id);
    site_.OnRefusalOrLoss(host().name, "is refused: " + TextOf(id.status()));
    Pause();
  };
  engine().Acquire(0, names_, options_, done, site_.now());
}

void User::Hold(LeaseId id) {
  Say("gets " + names_.front() + " from " + server().host.name);
  lease_ = id;
  ++holds;
  ++server().holds;
  ++site_.happenings.acquired;
  for (const Server& other : service_.servers) {
    if (!server().GrantsBeside(other, site_.now())) continue;
    site_.OnSecondHolder("a lock of " + other.host.name + " is valid while " + server().host.name +
                         " grants locks");
  }
  engine().Observe(id, this);
  if (habit.extension == Habit::Extension::kFrequent) ExtendSoon();
  WhileHeldAfter(site_.UpTo(habit.longest_hold), [this] { Release(); });
}

void User::ExtendSoon() {
  WhileHeldAfter(site_.UpTo(1500ms), [this] {
    const auto done = [this, hold = releases_](const absl::Status& status) {
      if (hold != releases_) return;
      if (!status.ok()) site_.OnRefusalOrLoss(host().name, "cannot extend: " + TextOf(status));
      ExtendSoon();
    };
    engine().Extend(*lease_, options_.ttl, done, site_.now());
  });
}

void User::WhileHeldAfter(nanoseconds pause, Action action) {
  After(pause, [this, hold = releases_, action = std::move(action)] {
    if (hold == releases_) action();
  });
}

bool User::OnValidity(TimePoint valid_until, TimePoint /*lost_at*/) {
  if (site_.trace.on()) Say("holds it until " + site_.trace.At(valid_until));
  valid_until_ = valid_until;
  server().locks_end = std::max(server().locks_end, valid_until);
  const std::string wrong = site_.beliefs.Begin(this, names_.front(), valid_until, site_.now());
  if (!wrong.empty()) site_.OnSecondHolder(wrong);
  return true;
}

// The holder may go on until the validity ends.
void User::OnLost() {
  ++site_.happenings.lost;
  site_.OnRefusalOrLoss(host().name, "loses its lock");
  WhileHeldAfter(valid_until_ - site_.now(), [this] { Release(); });
}

void User::Release() {
  if (!lease_) return;
  Say("releases " + names_.front());
  ++releases_;
  site_.beliefs.End(this);
  engine().Release(*std::exchange(lease_, std::nullopt), nullptr, site_.now());
  Work();
  Pause();
}

// --- CronRun ----------------------------------------------------------------------------------

CronRun::CronRun(Site& site, Service& service, Side side, std::int64_t scheduled_ms)
    : ServiceClient(site, service, side == kMain ? "cron" : "cut-off cron", side) {
  options_.ttl = site.settings.max_ttl;
  options_.firing = {.instant = Firing::Time(milliseconds(scheduled_ms)),
                     .overlap = Overlap::kSkip};
  After(0ms, [this] { Run(); });
}

void CronRun::Run() {
  const auto done = [this](Engine&, absl::StatusOr<LeaseId> id) {
    if (id.ok()) {
      Say("runs the job on " + server().host.name);
      site_.OnRun(options_.firing->instant.time_since_epoch().count());
      engine().Release(*id, nullptr, site_.now());
    } else {
      site_.OnRefusalOrLoss(host().name, "is refused: " + TextOf(id.status()));
    }
    After(100ms, [this] { Exit(); });
  };
  engine().Acquire(0, names_, options_, done, site_.now());
}

}  // namespace holdfast::core::replica_sim
