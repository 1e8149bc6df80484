#include "lock/client_state.h"

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <ranges>

#include "base/status.h"
#include "base/text.h"
#include "holdfast/log_observer.h"
#include "holdfast/observer.h"
#include "lock/connector.h"
#include "lock/core/connections/seats.h"
#include "lock/core/failure.h"
#include "lock/core/limits.h"
#include "metrics/label_table.h"
#include "net/async.h"
#include "net/sha1.h"
#include "net/system.h"
#include "redis/state.h"

namespace holdfast::detail {
namespace {

// How long a client that shuts down waits for its releases, if the keys that remain are too few to
// keep other clients from taking the lock.
constexpr core::milliseconds kMaxWaitForLeftoverKeys{200};
// How long a client that shuts down waits for its releases, if a lock might otherwise stay taken
// for the rest of its TTL.
constexpr core::milliseconds kMaxWaitForLeftoverLocks{1'000};
// How often a client that shuts down checks whether its releases have ended.
constexpr core::milliseconds kShutdownPollInterval{1};

// How long a client that shuts down waits for the reply to the last repetition of a release
// (rule 4).
constexpr core::milliseconds kMaxWaitForLastReply{200};

// TCP keep-alive detects a vanished node on an idle connection. The command timeout does that only
// while commands are sent.
constexpr core::milliseconds kKeepAlive{30'000};

// An error message quotes at most this many bytes of a lock's name.
constexpr std::size_t kMaxQuotedNameBytes = 40;

// Collects a list of answers from each group. When all have arrived, calls `done` with the lists
// concatenated in the order of the groups.
template <class Answer>
class GroupAnswers : public std::enable_shared_from_this<GroupAnswers<Answer>> {
 public:
  using Answers = std::vector<Answer>;
  using Done = absl::AnyInvocable<void(Answers)>;

  GroupAnswers(int groups, Done done)
      : answers_by_group_(static_cast<std::size_t>(groups)),
        missing_group_count_(groups),
        done_(std::move(done)) {}

  Done CallbackFor(int group) {
    return [self = this->shared_from_this(), group](Answers answers) {
      self->Add(group, std::move(answers));
    };
  }

  void Add(int group, Answers answers) {
    answers_by_group_[static_cast<std::size_t>(group)] = std::move(answers);
    --missing_group_count_;
    if (missing_group_count_ > 0) return;
    Answers all;
    for (Answers& part : answers_by_group_) {
      all.append_range(std::views::as_rvalue(part));
    }
    done_(std::move(all));
  }

 private:
  std::vector<Answers> answers_by_group_;
  int missing_group_count_;
  Done done_;
};

// Returns when a lock's queue pauses, so that clients that poll get a chance. Without a key prefix,
// the locks may be shared with other Redlock libraries. Their polling leaves no trace and cannot be
// detected, so kAuto then means kAlways (Q2).
PauseForPollers EffectivePauseForPollers(const ClientOptions& options) {
  const bool is_auto = options.pause_for_pollers == PauseForPollers::kAuto;
  return is_auto && options.key_prefix.empty() ? PauseForPollers::kAlways
                                               : options.pause_for_pollers;
}

std::shared_ptr<Observer> ObserverOf(const ClientOptions& options) {
  if (options.observer == nullptr) return std::make_shared<LogObserver>();
  return options.observer == SilentObserver() ? nullptr : options.observer;
}

core::EngineOptions MakeEngineOptions(const ClientOptions& options,
                                      core::AdmissionOptions admission, Observer* observer,
                                      std::shared_ptr<core::LabelTable> labels) {
  core::EngineOptions engine;
  engine.admission = std::move(admission);
  engine.admission.acknowledged_warnings = options.acknowledged_warnings;
  engine.admission.setting_style = options.setting_style;
  engine.key_prefix = options.key_prefix;
  engine.owner = OwnerTextOf(options);
  engine.drift_factor = options.drift_factor;
  engine.connect_timeout = options.connect_timeout;
  engine.command_timeout = options.command_timeout;
  engine.fencing = options.fencing;
  engine.pause_for_pollers = EffectivePauseForPollers(options);
  engine.observer = observer;
  engine.reports_only_problems = options.observer == nullptr;
  engine.labels = std::move(labels);
  engine.sha1 = &net::Sha1Hex;
  return engine;
}

ConnectionOptions MakeConnectionOptions(const ClientOptions& options,
                                        std::shared_ptr<const net::TlsContext> tls,
                                        std::shared_ptr<net::PollSet> polls) {
  ConnectionOptions connection;
  connection.policy.client_name = options.client_name;
  connection.link.connect_timeout = options.connect_timeout;
  connection.link.command_timeout = options.command_timeout;
  connection.link.keep_alive = kKeepAlive;
  connection.link.tls = std::move(tls);
  connection.link.polls = std::move(polls);
  if (options.connector) {
    connection.link.shortcut = std::bind_front(&Connector::Connect, options.connector);
  }
  connection.policy.cluster_node_timeout = options.cluster_node_timeout;
  connection.policy.accepts_replica = options.read_only;
  connection.checks_host_name =
      !core::IsAcknowledged(core::WarningKind::kSeveralMasters, options.acknowledged_warnings);
  // The pause after a failover begins only when a client reaches the new master.
  constexpr std::chrono::milliseconds kBackoffForTrustedFailover{500};
  if (options.trust_failover) connection.policy.longest_backoff = kBackoffForTrustedFailover;
  return connection;
}

ClusterSeats::Options MakeSeatsOptions(const ClientOptions& options,
                                       const std::vector<Endpoint>& roots,
                                       const wire::LinkOptions& link) {
  ClusterSeats::Options seats;
  seats.roots = roots;
  seats.link = link;
  seats.client_name = options.client_name;
  seats.filter = options.node_filter;
  seats.zones = options.zones;
  seats.max_ttl = options.max_ttl;
  seats.node_timeout = options.cluster_node_timeout;
  seats.hints = options.cluster_hints;
  return seats;
}

}  // namespace

std::string OwnerTextOf(const ClientOptions& options) {
  if (!options.owner.empty()) return options.owner;
  const std::string label = options.label.empty() ? "" : " " + options.label;
  return net::HostName() + ":" + std::to_string(getpid()) + label;
}

ClientState::ClientState(const asio::any_io_executor& executor, ClientOptions options,
                         const Voters& voters, std::shared_ptr<const net::TlsContext> tls,
                         std::shared_ptr<RedisHandle> redis)
    : executor_(executor),
      strand_(net::MakeStrand(executor)),
      options_(std::move(options)),
      observer_(ObserverOf(options_)),
      fork_generation_(net::ForkGeneration()),
      poll_set_(std::make_shared<net::PollSet>(strand_, options_.busy_poll)),
      redis_(std::move(redis)),
      engine_timer_(strand_),
      shutdown_timer_(strand_) {
  MakeGroups(voters, MakeConnectionOptions(options_, std::move(tls), poll_set_));
}

void ClientState::MakeGroups(const Voters& voters, const ConnectionOptions& connection) {
  for (const std::vector<Endpoint>& roots : voters.clusters) {
    wire::LinkOptions link = connection.link;
    const std::size_t voter_index = voters.nodes.size() + clusters_.size();
    link.logins = voters.logins[voter_index];
    ClusterSeats::Options seats = MakeSeatsOptions(options_, roots, link);
    seats.on_replaced = std::bind_front(&ClientState::WarnOfReplacedCluster, this);
    clusters_.push_back(std::make_shared<ClusterSeats>(strand_, seats));
  }
  const auto labels = std::make_shared<core::LabelTable>(options_.metric_label);
  const auto make_group = [&](core::AdmissionOptions admission, Observer* observer) {
    const bool has_witnesses = core::AreNodesWitnesses(admission.witness_role);
    auto routes = RoutesOf(voters, admission.tags, connection);
    auto group = std::make_unique<LockGroup>(
        *this, *poll_set_, MakeEngineOptions(options_, std::move(admission), observer, labels),
        std::move(routes), connection, strand_);
    if (has_witnesses) witness_group_ = group.get();
    return group;
  };
  NodeGroups node_groups = NodeGroupsOf(options_, voters);
  // The nodes record which key prefixes their clients use. Every client connects to all groups, so
  // it is enough that the first group keeps this list.
  core::AdmissionOptions& first_group = node_groups.groups.front();
  first_group.key_prefix = options_.key_prefix;
  first_group.prefix_check = options_.prefix_check;
  if (options_.read_only) first_group.prefix_check.records = false;
  for (core::AdmissionOptions& admission : node_groups.groups) {
    groups_.push_back(make_group(std::move(admission), observer_.get()));
  }
  if (node_groups.witnesses) {
    // This group gets no observer, because it has no votes on locks to report.
    witness_only_group_ = make_group(*std::move(node_groups.witnesses), /*observer=*/nullptr);
  }
}

void ClientState::Warn(std::string node, std::string what) {
  if (observer_ == nullptr) return;
  Run(0, [self = shared_from_this(), node = std::move(node), what = std::move(what)](
             core::Engine&, core::TimePoint) { self->observer_->OnNodeWarning(node, what); });
}

void ClientState::WarnOfReplacedCluster(const std::string& root) {
  Warn(root,
       "no server of the previous cluster replies, so the client has moved to a different cluster "
       "at this address, which lacks the previous locks. If you have not replaced the cluster, "
       "correct the configured addresses and restart this process");
}

// Returns how to find, and log in to, each voter of one group. On a single cluster, the voters are
// the seats with the hash tags `tags`. Otherwise they are the plain nodes, one seat of each
// cluster, and the Sentinel groups, in this order.
std::vector<wire::Route> ClientState::RoutesOf(const Voters& voters,
                                               const std::vector<std::string>& tags,
                                               const ConnectionOptions& connection) const {
  std::vector<wire::Route> routes;
  const auto add = [&](std::shared_ptr<core::Locator> locator) {
    // All seats of a single cluster share one login.
    const std::size_t login_index = voters.is_one_cluster() ? 0 : routes.size();
    routes.push_back({std::move(locator), voters.logins[login_index]});
  };
  if (voters.is_one_cluster()) {
    for (const std::string& tag : tags) add(clusters_.front()->LocatorFor(tag));
    return routes;
  }
  for (const Endpoint& node : voters.nodes) add(std::make_shared<core::FixedLocator>(node));
  for (const auto& cluster : clusters_) add(cluster->LocatorFor(tags[routes.size()]));
  for (const wire::SentinelSetup& group : voters.sentinel_groups) {
    add(wire::MakeSentinelLocator(strand_, group, connection.link, connection.policy.client_name));
  }
  return routes;
}

ClientState::~ClientState() = default;

absl::Status ClientState::Start() {
  ASSIGN_OR_RETURN(loss_watch_, net::LossWatch::Get());
  absl::Status status = engine_timer_.Open(weak_from_this(), [this] {
    EnterAllGroups([](core::Engine& engine, core::TimePoint now) { engine.OnTimer(now); });
  });
  if (!status.ok()) return status;
  net::DispatchOn(strand_, [self = shared_from_this()] {
    const auto start = [&](LockGroup& group) {
      group.Start();
      self->engine_timer_.EnsureBy(group.engine().no_timer_before());
    };
    if (self->witness_only_group_) start(*self->witness_only_group_);
    for (const auto& group : self->groups_) start(*group);
  });
  return status;
}

void ClientState::Close() {
  was_close_called_ = true;
  poll_set_->Call([self = shared_from_this()] {
    self->phase_ = std::max(self->phase_, Phase::kClosing);
    self->EnterAllGroups(
        [](core::Engine& engine, core::TimePoint now) { engine.CancelAcquisitions(now); });
  });
}

void ClientState::Reconnect() {
  poll_set_->Call([self = shared_from_this()] {
    for (const auto& group : self->groups_) group->Reconnect();
  });
}

void ClientState::CancelAll() {
  EnterAllGroups([](core::Engine& engine, core::TimePoint now) { engine.CancelAll(now); });
}

bool ClientState::IsInUse() const {
  const auto in_use = [](const auto& group) { return group->engine().is_in_use(); };
  return pending_steps_ > 0 || std::ranges::any_of(groups_, in_use);
}

void ClientState::Shutdown() {
  poll_set_->Call([self = shared_from_this()] {
    if (self->phase_ >= Phase::kShuttingDown) return;
    self->phase_ = Phase::kShuttingDown;
    // The rest of the shutdown is queued as a separate call, so that it runs even if an observer
    // throws in CancelAll() below.
    self->poll_set_->Call([self] {
      const core::TimePoint now = net::Now();
      if (self->WorstLeftover() != core::Leftover::kNothing) {
        for (const auto& group : self->groups_) {
          group->ShortenBackoff(now + kMaxWaitForLeftoverLocks);
        }
      }
      self->CloseAfterReleases(now);
    });
    self->CancelAll();
  });
}

core::Leftover ClientState::WorstLeftover() const {
  core::Leftover worst = core::Leftover::kNothing;
  for (const auto& group : groups_) worst = std::max(worst, group->engine().leftover());
  return worst;
}

bool ClientState::IsLastReleasePending(core::TimePoint now) const {
  if (skips_last_release_) return false;
  return std::ranges::any_of(groups_, [now](const auto& group) {
    return now < group->engine().final_release_due_at() + kMaxWaitForLastReply;
  });
}

// Polls until the pending releases have ended or their time is up, and then closes the connections.
void ClientState::CloseAfterReleases(core::TimePoint shutdown_began_at) {
  const core::TimePoint now = net::Now();
  const core::Leftover leftover = WorstLeftover();
  const core::milliseconds max_wait = leftover == core::Leftover::kBlockingKeys
                                          ? kMaxWaitForLeftoverLocks
                                          : kMaxWaitForLeftoverKeys;
  const bool awaits_leftover =
      leftover != core::Leftover::kNothing && now < shutdown_began_at + max_wait;
  if (!awaits_leftover && !IsLastReleasePending(now)) {
    CloseAll();
    return;
  }
  shutdown_timer_.expires_after(kShutdownPollInterval);
  shutdown_timer_.async_wait([self = shared_from_this(), shutdown_began_at](asio::error_code) {
    self->CloseAfterReleases(shutdown_began_at);
  });
}

void ClientState::CloseAll() {
  phase_ = Phase::kClosed;
  if (was_close_called_ && redis_ != nullptr) redis_->state().Disconnect();
  // While a Client or Lock exists, other threads may still read `redis_`.
  if (handle_.expired()) redis_ = nullptr;
  engine_timer_.Close();
  for (const auto& cluster : clusters_) cluster->Stop();
  if (witness_only_group_) witness_only_group_->Close();
  for (const auto& group : groups_) group->Close();
}

absl::Status ClientState::CheckProcess() const {
  return net::ForkGeneration() == fork_generation_ ? absl::OkStatus() : net::ForkedError();
}

absl::Status ClientState::CheckOpen() const {
  absl::Status status = CheckProcess();
  if (status.ok() && was_close_called_) status = absl::CancelledError(core::kClosedByUser);
  return status;
}

absl::Status ClientState::CheckWritable() const {
  if (!options_.read_only) return CheckOpen();
  return absl::InvalidArgumentError(
      "this call writes, but the client has the option `read_only`: use another client");
}

int ClientState::GroupOf(const std::string& name) const {
  return group_count() == 1 ? 0 : core::SeatGroupOf(name, group_count());
}

absl::StatusOr<int> ClientState::GroupOf(std::span<const std::string> names) const {
  const int group = GroupOf(names.front());
  for (const std::string& name : names) {
    if (GroupOf(name) == group) continue;
    return core::InvalidArgument(
        "the names \"" + core::Printable(names.front(), kMaxQuotedNameBytes) + "\" and \"" +
        core::Printable(name, kMaxQuotedNameBytes) +
        "\" belong to different groups of seats, and cannot be locked together; a common hash "
        "tag, as \"{orders}\", in all names brings them into one");
  }
  return group;
}

absl::StatusOr<int> ClientState::GroupForToken(std::span<const std::string> names,
                                               std::string_view token) const {
  RETURN_IF_ERROR(core::CheckNames(names));
  RETURN_IF_ERROR(core::CheckToken(token));
  RETURN_IF_ERROR(CheckWritable());
  return GroupOf(names);
}

absl::StatusOr<int> ClientState::GroupForTakeover(std::span<const std::string> names,
                                                  std::string_view token,
                                                  const AcquireOptions& takeover) const {
  RETURN_IF_ERROR(core::CheckTakeOver(takeover, options().max_ttl, options().setting_style));
  return GroupForToken(names, token);
}

void ClientState::AfterStartup(NodeStatusesCallback done) {
  if (group_count() == 1) {
    Run(0, [done = std::move(done)](core::Engine& engine, core::TimePoint now) mutable {
      engine.AfterStartup(std::move(done), now);
    });
    return;
  }
  const auto collected = std::make_shared<GroupAnswers<NodeStatus>>(group_count(), std::move(done));
  for (int group = 0; group < group_count(); ++group) {
    Run(group, [collected, group](core::Engine& engine, core::TimePoint now) {
      engine.AfterStartup(collected->CallbackFor(group), now);
    });
  }
}

// Reconfigures the group with the cluster's witnesses first, because the other groups send nothing
// until the witnesses have confirmed the configuration.
void ClientState::Reconfigure(NodeStatusesCallback done) {
  const auto collected = std::make_shared<GroupAnswers<NodeStatus>>(group_count(), std::move(done));
  auto reconfigure_others = [self = shared_from_this(), collected] {
    for (int group = 0; group < self->group_count(); ++group) {
      if (self->groups_[group].get() == self->witness_group_) continue;
      self->poll_set_->Call([self, collected, group] {
        self->groups_[group]->Enter([&](core::Engine& engine, core::TimePoint now) {
          engine.Reconfigure(collected->CallbackFor(group), now);
        });
      });
    }
  };
  if (witness_group_ == nullptr) {
    reconfigure_others();
    return;
  }
  poll_set_->Call([this, collected, reconfigure_others = std::move(reconfigure_others)]() mutable {
    auto on_witnesses_done = [this, collected, reconfigure_others = std::move(reconfigure_others)](
                                 std::vector<NodeStatus> statuses) {
      // Witnesses that also vote on locks are the seats of group 0.
      if (witness_group_ != witness_only_group_.get()) collected->Add(0, std::move(statuses));
      reconfigure_others();
    };
    witness_group_->Enter([&](core::Engine& engine, core::TimePoint now) {
      engine.Reconfigure(std::move(on_witnesses_done), now);
    });
  });
}

void ClientState::Probe(core::VotesDone done) {
  const auto collected = std::make_shared<GroupAnswers<NodeVote>>(group_count(), std::move(done));
  for (int group = 0; group < group_count(); ++group) {
    Run(group, [collected, group](core::Engine& engine, core::TimePoint now) {
      engine.Probe(collected->CallbackFor(group), now);
    });
  }
}

void ClientState::GetStats(absl::AnyInvocable<void(Stats)> done) {
  poll_set_->Call([this, done = std::move(done)]() mutable {
    core::StatsSum sum;
    for (const auto& group : groups_) group->engine().AddTo(sum, net::Now());
    done(sum.Total());
  });
}

void ClientState::AfterCall(LockGroup& group) {
  if (&group == witness_group_) BroadcastWitnessState();
  if (phase_ != Phase::kClosed) engine_timer_.EnsureBy(group.engine().no_timer_before());
  if (phase_ == Phase::kClosing && !IsInUse()) Shutdown();
  if (!group.ClaimSendScheduling()) return;
  poll_set_->ScheduleAsk(std::shared_ptr<net::PollSet::Asker>(shared_from_this(), &group));
}

void ClientState::OnException() {
  if (witness_only_group_) witness_only_group_->Abandon();
  for (const auto& group : groups_) group->Abandon();
  // Abandon() has replaced the engines, and the new ones do not know that the client is closing.
  if (phase_ != Phase::kOpen) CancelAll();
}

// Passes any change in what the cluster's witnesses report on to the engines of the other groups.
void ClientState::BroadcastWitnessState() {
  const core::WitnessState& state = witness_group_->engine().witness_state();
  if (state == last_witness_state_) return;
  last_witness_state_ = state;
  for (const auto& group : groups_) {
    if (group.get() == witness_group_) continue;
    group->Enter([this](core::Engine& engine, core::TimePoint now) {
      engine.SetWitnesses(last_witness_state_, now);
    });
  }
}

ClientHandle::~ClientHandle() {
  if (state_->CheckProcess().ok()) {
    state_->Shutdown();
    return;
  }
  // This is a forked child. The state is leaked, because closing it would remove the parent's
  // sockets from the epoll set that both processes share.
  static_cast<void>(new std::shared_ptr<ClientState>(std::move(state_)));
}

}  // namespace holdfast::detail
