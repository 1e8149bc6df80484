// Eight processes contend for the locks of a Sentinel group, and make fenced writes, while its
// master fails over: never two holders at once, and each token larger than the one before it.
//
//   chaos sentinel FAILOVERS [--seed S] [--advised] [--min-replicas]
//
// The kinds of fail-over take turns: cut, frozen, crash, planned, split. The servers have the
// default settings of Redis, so a master that is cut off stays writable for the clients on its
// side. During the first cut, a control without the lease and the replica watch must get two
// holders.
//
// --advised       Uses the default max_ttl and a usual down-after time, instead of short ones.
// --min-replicas  Sets min-replicas-to-write 1. There is then no control, because the old master
//                 stops by itself, and no split, because the new master would have no replica.
//
// The exit status is 0 if only the control had violations, and 77 if the machine does not permit
// network namespaces.
#include "chaos/sentinel_worker.h"
#include "chaos/suite.h"

namespace holdfast::testing {
namespace sentinel_run {
namespace {

constexpr int kProcesses = 8;
constexpr int kClientHosts = SentinelSite::kHosts - SentinelSite::kFirstClient;
constexpr int kHoldsPerFailOver = 20'000;  // Far more than the processes can take.

// A partition lasts until the new master has granted this many locks, so that both sides overlap.
constexpr int kEnoughGrants = 50;

// A Sentinel that was kept from running for 2 s does nothing for the next 30 s.
constexpr std::chrono::minutes kLongestStep{5};

enum class Kind { kCut, kFrozen, kCrash, kPlanned, kSplit };
constexpr const char* kKinds[] = {"cut", "frozen", "crash", "planned", "split"};

struct Arguments {
  int fail_overs = 0;
  std::uint64_t seed = 0;
  SentinelSettings settings = {.needs_replica = false, .down_after = 2s, .max_ttl = 2s};
};

struct FailOver {
  Kind kind = Kind::kCut;
  std::int64_t began = 0;
  std::int64_t granted = 0;  // When the new master granted its first lock.
  int old_grants = 0;        // By the old master, after `began`.
  std::string remark = {};
};

double Seconds(std::int64_t nanoseconds) { return static_cast<double>(nanoseconds) / 1e9; }

// The longest time in which no process got any lock.
double TimeWithoutLocks(const FailOver& fail_over, const Ledger& ledger) {
  std::set<std::int64_t> times = {fail_over.granted};
  for (const Hold& hold : ledger.holds()) {
    if (hold.from > fail_over.began && hold.from < fail_over.granted) times.insert(hold.from);
  }
  std::int64_t longest = 0;
  std::int64_t last = fail_over.began;
  for (const std::int64_t time : times) {
    longest = std::max(longest, time - std::exchange(last, time));
  }
  return Seconds(longest);
}

void PrintTimes(std::vector<double> times) {
  std::ranges::sort(times);
  const double median = (times[(times.size() - 1) / 2] + times[times.size() / 2]) / 2;
  printf("  %6.1f s %6.1f s", median, times.back());
}

void PrintKinds(const std::vector<FailOver>& all, const Ledger& ledger) {
  printf("%-13s  %17s  %17s  %s\n", "", "without locks", "until new master", "holds granted by");
  printf("%-7s %5s  %8s %8s  %8s %8s  %s\n", "kind", "count", "median", "longest", "median",
         "longest", "the old master");
  for (std::size_t kind = 0; kind < std::size(kKinds); ++kind) {
    std::vector<double> without_locks, until_new;
    int old_grants = 0;
    for (const FailOver& each : all) {
      if (each.kind != static_cast<Kind>(kind)) continue;
      without_locks.push_back(TimeWithoutLocks(each, ledger));
      until_new.push_back(Seconds(each.granted - each.began));
      old_grants += each.old_grants;
    }
    if (until_new.empty()) continue;
    printf("%-7s %5zu", kKinds[kind], until_new.size());
    PrintTimes(without_locks);
    PrintTimes(until_new);
    printf("  %d\n", old_grants);
  }
}

int GrantsOfOthers(const GrantsByServer& grants, int master) {
  int count = 0;
  for (int server = 0; server < SentinelSite::kServers; ++server) {
    if (server != master) count += grants[server].count;
  }
  return count;
}

// Two more workers, one on each side of a cut, with a database and a ledger of their own. They have
// turned the replica watch off. No option turns the lease off, so the worker beside the old master
// lists only the Sentinel on that side, which goes on renewing it.
class Control {
 public:
  Control(const SentinelSite& site, Shift shift) : site_(site), shift_(std::move(shift)) {
    const Inside inside(site.host(0));  // For its loopback device; clients use the socket.
    store_.emplace(ServerSetup{.durability = Durability::kNone, .unix_socket = true});
    shift_.store = store_->socket_path();
    shift_.options.sentinel_groups.front().database = 1;
    shift_.options.acknowledged_warnings = {"lost-replicas"};
  }
  ~Control() { Stop(); }

  // `side` will be cut off. It has the master, `sentinel`, and some of the clients' hosts.
  bool Start(const std::set<int>& side, int sentinel) {
    const int near = *side.lower_bound(SentinelSite::kFirstClient);
    int far = SentinelSite::kFirstClient;
    while (side.contains(far)) ++far;
    if (const Inside inside(site_.host(far)); !Install(shift_.options)) return false;
    Shift cut_off = shift_;
    cut_off.options.sentinel_groups.front().sentinels = {site_.UrlOf(sentinel)};
    AddWorker(near, cut_off);
    AddWorker(far, shift_);
    return true;
  }

  const GrantsByServer& grants() const { return grants_; }

  // Ends the workers, and returns whether they have held a lock at the same time.
  bool Judge() {
    Stop();
    const auto is_overlap = [](const std::string& text) { return text.contains("two holders"); };
    const auto overlaps = std::ranges::count_if(Violations(ledger_), is_overlap);
    printf("control without the lease and the watch: %d holds, %td times two holders\n",
           ledger_.size(), overlaps);
    for (const std::string& failure : crew_.failures()) printf("FAILED: %s\n", failure.c_str());
    if (overlaps == 0) puts("FAILED: the control was safe, so this run proves nothing");
    return overlaps > 0 && crew_.failures().empty();
  }

 private:
  void AddWorker(int host, const Shift& shift) {
    crew_.AddWorker([this, host, shift, worker = crew_.size()] {
      const Inside inside(site_.host(host));
      return Fork([&] { return WorkOnGroup(worker, shift, site_, ledger_, grants_); });
    });
  }

  void Stop() {
    ledger_.Close();
    crew_.Join();
  }

  const SentinelSite& site_;
  Shift shift_;
  std::optional<RedisServer> store_;
  Ledger ledger_{kHoldsPerFailOver};
  Crew crew_{ledger_};
  GrantsByServer& grants_ = *new (MapShared(sizeof(GrantsByServer))) GrantsByServer;
};

class Run {
 public:
  Run(const Arguments& arguments, SentinelSite& site)
      : arguments_(arguments),
        site_(site),
        random_(arguments.seed),
        ledger_(arguments.fail_overs * kHoldsPerFailOver) {}

  bool Do() {
    bool ran = AwaitHealth() && StartWorkers();
    const auto kinds = needs_replica() ? static_cast<int>(Kind::kSplit) : std::ssize(kKinds);
    for (int i = 0; ran && i < arguments_.fail_overs; ++i) {
      ran = Play(static_cast<Kind>(i % kinds));
    }
    ledger_.Close();
    crew_.Join();
    if (!ran) site_.PrintLogs();
    return Judge() && ran;
  }

 private:
  bool needs_replica() const { return arguments_.settings.needs_replica; }

  bool Await(const char* what, const std::function<bool()>& condition) {
    const auto poll = [&] {
      std::this_thread::sleep_for(50ms);
      crew_.Step();
      return !crew_.failures().empty() || condition();
    };
    if (Eventually(poll, kLongestStep)) return crew_.failures().empty();
    printf("FAILED: waited in vain for %s\n", what);
    return false;
  }

  // A busy machine may cause further fail-overs, so the master is looked up each time.
  bool AwaitHealth() {
    return Await("a healthy group", [this] {
      const std::optional<int> master = site_.HealthyMaster();
      master_ = master.value_or(master_);
      const auto grants = [this] { return grants_[master_].count.exchange(0) > 0; };
      return master && (crew_.size() == 0 || grants());
    });
  }

  static int HostOf(int worker) { return SentinelSite::kFirstClient + worker % kClientHosts; }
  int Draw(int bound) { return static_cast<int>(random_() % static_cast<unsigned>(bound)); }
  int AnySentinel() { return SentinelSite::kFirstSentinel + Draw(3); }

  Shift NewShift() const {
    return {.options = {.max_ttl = arguments_.settings.max_ttl, .sentinel_groups = {site_.group()}},
            .seed = arguments_.seed,
            .store = site_.store()};
  }

  bool StartWorkers() {
    const Shift shift = NewShift();
    for (int worker = 0; worker < kProcesses; ++worker) {
      const Inside inside(site_.host(HostOf(worker)));
      if (worker == 0 && !Install(shift.options)) return false;
      crew_.AddWorker([this, worker, shift] {
        const Inside host(site_.host(HostOf(worker)));
        return Fork([&] { return WorkOnGroup(worker, shift, site_, ledger_, grants_); });
      });
    }
    return true;
  }

  bool Play(Kind kind) {
    ResetGrants();
    if (!AwaitHealth()) return false;
    std::this_thread::sleep_for(1ms * Draw(1'000));  // Redis checks its replicas once per second.
    now_ = {.kind = kind};
    if (!Cause(kind)) return false;
    now_.old_grants = grants_[master_].count;
    fail_overs_.push_back(now_);
    printf("%2zu %-7s %5.1f s without locks, %3d holds granted by the old master%s\n",
           fail_overs_.size(), kKinds[static_cast<int>(kind)], TimeWithoutLocks(now_, ledger_),
           now_.old_grants, now_.remark.c_str());
    return true;
  }

  bool Cause(Kind kind) {
    switch (kind) {
      case Kind::kCut:
        return fail_overs_.empty() && !needs_replica() ? CutWithControl() : Cut(DrawSide());
      case Kind::kFrozen:
        return Freeze();
      case Kind::kCrash:
        return Crash();
      case Kind::kPlanned:
        return Plan();
      case Kind::kSplit:
        return Split();
    }
    std::unreachable();
  }

  void ResetGrants() {
    for (Grants& each : grants_) each.first = each.count = 0;
  }

  // Call this as soon as the fault is in place.
  void Begin() {
    now_.began = BootTime();
    ResetGrants();
  }

  bool AwaitNewMaster() {
    return Await("a lock from a new master", [this] {
      for (int server = 0; server < SentinelSite::kServers; ++server) {
        if (server != master_ && grants_[server].count > 0) now_.granted = grants_[server].first;
      }
      return now_.granted != 0;
    });
  }

  bool AwaitEndOfWrites() {
    return Await("the end of the old master's writes",
                 [this] { return !site_.Writes(master_) || site_.HealthyMaster() == master_; });
  }

  // Lets the clients on both sides of a partition work, for as long as that can show anything.
  bool AwaitWorkOnBothSides() {
    if (needs_replica()) return AwaitEndOfWrites();
    const int enough = GrantsOfOthers(grants_, master_) + kEnoughGrants;
    if (!Await("more locks", [&] { return GrantsOfOthers(grants_, master_) >= enough; })) {
      return false;
    }
    if (site_.Writes(master_)) now_.remark += "; it stayed writable";
    return true;
  }

  // The master, one or two hosts of clients, and mostly a Sentinel, which goes on naming the
  // master.
  std::set<int> DrawSide() { return Draw(3) == 0 ? MasterAndClients() : SideWith(AnySentinel()); }

  std::set<int> MasterAndClients() {
    return {master_, HostOf(Draw(kProcesses)), HostOf(Draw(kProcesses))};
  }

  std::set<int> SideWith(int sentinel) {
    std::set<int> side = MasterAndClients();
    side.insert(sentinel);
    now_.remark += "; a Sentinel was on its side";
    return side;
  }

  // The cut also lasts until `may_end`.
  bool Cut(const std::set<int>& side, const std::function<bool()>& may_end = [] { return true; }) {
    site_.Cut(side);
    Begin();
    const bool played =
        AwaitNewMaster() && AwaitWorkOnBothSides() && Await("the end of the cut", may_end);
    site_.Cut({});
    return played;
  }

  bool CutWithControl() {
    const int sentinel = AnySentinel();
    const std::set<int> side = SideWith(sentinel);
    Control control(site_, NewShift());
    const auto has_begun = [&] { return control.grants()[master_].count > 0; };
    const auto has_moved = [&] {
      return GrantsOfOthers(control.grants(), master_) >= kEnoughGrants;
    };
    if (!control.Start(side, sentinel) || !Await("the control's first lock", has_begun)) {
      return false;
    }
    return Cut(side, has_moved) && control.Judge();
  }

  // The old master keeps one of its two replicas. That satisfies the replica watch, so only the
  // lease stops its clients.
  bool Split() {
    std::set<int> side = SideWith(AnySentinel());
    side.insert((master_ + 1) % SentinelSite::kServers);
    return Cut(side);
  }

  // The master resumes with unread acknowledgements of its replicas, and so writes again. Half of
  // the workers on its side freeze with it, so that their connections are still open then.
  bool Freeze() {
    const std::set<int> side = DrawSide();
    for (int worker = 0; worker < kProcesses / 2; ++worker) {
      if (side.contains(HostOf(worker))) crew_.Pause(worker);
    }
    site_.Freeze(master_);
    Begin();
    std::this_thread::sleep_for(1'200ms);  // A replica sends one acknowledgement per second.
    ResetGrants();                         // The master granted these just before it froze.
    site_.Cut(side);
    bool played = AwaitNewMaster();
    site_.Resume(master_);
    const std::int64_t resumed = BootTime();
    for (int worker = 0; worker < kProcesses; ++worker) crew_.Continue(worker);
    // The master may refuse writes until it has read the acknowledgements.
    Eventually([this] { return site_.Writes(master_); }, 1s);
    played = played && AwaitWorkOnBothSides();
    if (needs_replica()) {
      const std::int64_t ms = (BootTime() - resumed) / 1'000'000;
      now_.remark += absl::StrCat("; it refused writes ", ms, " ms after it resumed");
    }
    site_.Cut({});
    return played;
  }

  // The old master restarts as a master without the latest data, until the Sentinels find it.
  bool Crash() {
    site_.Kill(master_);
    Begin();
    const int sentinel = AnySentinel();
    if (!Await("a promotion", [&] { return site_.MasterNamedBy(sentinel) != master_; })) {
      return false;
    }
    site_.Start(master_);
    return AwaitNewMaster();
  }

  bool Plan() {
    const int sentinel = AnySentinel();
    if (!Await("SENTINEL FAILOVER", [&] { return site_.BeginFailOver(sentinel); })) return false;
    Begin();
    return AwaitNewMaster() && AwaitEndOfWrites();
  }

  bool Judge() {
    Store store(site_.store());
    for (int name = 0; name < kNames; ++name) ledger_.stored(name).found = store.TokenOf(name);
    PrintKinds(fail_overs_, ledger_);
    const auto refused = std::ranges::count(ledger_.writes(), false, &Write::accepted);
    printf("%d holds; %zu fenced writes, of which the store refused %td as stale\n", ledger_.size(),
           ledger_.writes().size(), refused);
    for (const std::string& failure : crew_.failures()) printf("FAILED: %s\n", failure.c_str());
    const std::vector<std::string> violations = Violations(ledger_);
    PrintViolations(violations);
    return crew_.failures().empty() && violations.empty();
  }

  const Arguments arguments_;
  SentinelSite& site_;
  std::mt19937_64 random_;
  Ledger ledger_;
  Crew crew_{ledger_};
  GrantsByServer& grants_ = *new (MapShared(sizeof(GrantsByServer))) GrantsByServer;
  int master_ = 0;  // The master before the present fail-over.
  FailOver now_;
  std::vector<FailOver> fail_overs_;
};

std::optional<Arguments> ReadArguments(int argc, char** argv) {
  const char* const seed = getenv("HOLDFAST_TEST_SEED");
  Arguments arguments = {
      .fail_overs = argc > 1 ? atoi(argv[1]) : 0,
      .seed = seed != nullptr ? strtoull(seed, nullptr, 10) : std::random_device()()};
  for (int i = 2; i < argc; ++i) {
    const std::string_view word = argv[i];
    if (word == "--advised") {
      arguments.settings.down_after = 5s;
      arguments.settings.max_ttl = 30s;
    } else if (word == "--min-replicas") {
      arguments.settings.needs_replica = true;
    } else if (word == "--seed" && i + 1 < argc) {
      arguments.seed = strtoull(argv[++i], nullptr, 10);
    } else {
      return std::nullopt;
    }
  }
  if (arguments.fail_overs < 1 || arguments.fail_overs > 1'000) return std::nullopt;
  return arguments;
}

int RunIfPermitted(const Arguments& arguments) {
  const SentinelSettings& settings = arguments.settings;
  printf("%s; min-replicas-to-write %d, down-after %d s, max_ttl %d s; seed %" PRIu64 "\n",
         ServerProgram().c_str(), settings.needs_replica ? 1 : 0,
         static_cast<int>(settings.down_after.count()), static_cast<int>(settings.max_ttl.count()),
         arguments.seed);
  std::string why = LeaveNetwork();
  if (why.empty()) {
    SentinelSite site(settings, arguments.seed, why);
    if (why.empty()) return Run(arguments, site).Do() ? EXIT_SUCCESS : EXIT_FAILURE;
  }
  return SkipRun(why);
}

}  // namespace
}  // namespace sentinel_run

int RunSentinel(int argc, char** argv) {
  const auto arguments = sentinel_run::ReadArguments(argc, argv);
  return arguments ? sentinel_run::RunIfPermitted(*arguments) : kWrongUsage;
}

}  // namespace holdfast::testing
