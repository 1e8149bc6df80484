// Processes of the library and of the program take locks while everything goes wrong: nodes, their
// network, their clocks, and the processes themselves. Never two holders of a name at once, each
// token larger than the one before it, no update lost, nothing left behind.
//
//   chaos nodes NODES SECONDS [--seed S] [--clock-steps]
//
// With --clock-steps the wall clocks of nodes are set while they run; then two may well hold a lock
// at once, and the rest has to hold all the same. Prints what was done and what came of it. Exit 0:
// no violation; 77: this machine does not permit the networks that it takes.
#include "chaos/suite.h"

namespace holdfast::testing {
namespace nodes_run {
namespace {

// Faults that cut the paths between clients and nodes, or drop, delay or reorder packets.

// Several faults can be active at once. Each fault affects one or all client hosts, and one or all
// nodes.
class NetworkFaults final : public Mischief {
 public:
  NetworkFaults(Site& site, std::uint64_t seed);

  void Step() override;
  void Heal() override;

 private:
  struct Pair {
    int client;  // The index of a client host.
    int node;
  };
  struct Fault {
    std::int64_t until;
    std::vector<Pair> pairs;
  };

  std::vector<Pair> DrawPairs();
  bool Taken(const Pair& pair) const;
  std::string Spoil(const std::vector<Pair>& pairs);
  void Mend(const std::vector<Pair>& pairs);
  void Quicken(Way& way);

  Site& site_;
  std::vector<Fault> faults_;
  std::int64_t next_ = 0;
};

constexpr std::size_t kMostAtOnce = 4;

NetworkFaults::NetworkFaults(Site& site, std::uint64_t seed) : Mischief(seed), site_(site) {
  Heal();
}

void NetworkFaults::Step() {
  const std::int64_t now = BootTime();
  std::erase_if(faults_, [&](const Fault& fault) {
    if (now < fault.until) return false;
    Mend(fault.pairs);
    return true;
  });
  if (now < next_ || faults_.size() == kMostAtOnce) return;
  const std::vector<Pair> pairs = DrawPairs();
  if (pairs.empty()) return;
  Count(Spoil(pairs));
  faults_.push_back({After(50, 2000), pairs});
  next_ = After(0, 1000);
}

void NetworkFaults::Heal() {
  faults_.clear();
  for (int client = 0; client < kClientHosts; ++client) {
    for (int node = 0; node < site_.size(); ++node) Mend({{site_.ClientHost(client), node}});
  }
}

// At times one client host loses all nodes, or all client hosts one node.
std::vector<NetworkFaults::Pair> NetworkFaults::DrawPairs() {
  const int one_client = site_.ClientHost(Draw(0, kClientHosts - 1));
  const int one_node = Draw(0, site_.size() - 1);
  const int extent = Draw(0, 9);
  std::vector<Pair> pairs;
  for (int client = 0; client < kClientHosts; ++client) {
    for (int node = 0; node < site_.size(); ++node) {
      const Pair pair = {site_.ClientHost(client), node};
      const bool is_one = pair.client == one_client && node == one_node;
      const bool meant =
          is_one || (extent == 0 && pair.client == one_client) || (extent == 1 && node == one_node);
      if (meant && !Taken(pair)) pairs.push_back(pair);
    }
  }
  return pairs;
}

bool NetworkFaults::Taken(const Pair& pair) const {
  const auto same = [&](const Pair& other) {
    return other.client == pair.client && other.node == pair.node;
  };
  return std::any_of(faults_.begin(), faults_.end(), [&](const Fault& fault) {
    return std::any_of(fault.pairs.begin(), fault.pairs.end(), same);
  });
}

std::string NetworkFaults::Spoil(const std::vector<Pair>& pairs) {
  const int kind = Draw(0, 5);
  const int loss = Draw(5, 50);
  const int delay = Draw(5'000, 100'000);
  for (const auto& [client, node] : pairs) {
    Way& there = site_.network().way(client, node);
    Way& back = site_.network().way(node, client);
    if (kind == 0 || kind == 1) there.cut = true;
    if (kind == 0 || kind == 2) back.cut = true;
    for (Way* way : {&there, &back}) {
      if (kind == 3) way->loss_percent = loss;
      if (kind == 4) way->delay_us = delay;
      if (kind == 4 || kind == 5) way->jitter_us = delay;
      if (kind == 5) way->mixed = true;
    }
  }
  static constexpr std::array kKinds = {
      "ways cut",       "ways to nodes cut", "ways from nodes cut",
      "ways with loss", "slow ways",         "ways that mix up packets"};
  return kKinds.at(kind);
}

void NetworkFaults::Mend(const std::vector<Pair>& pairs) {
  for (const auto& [client, node] : pairs) {
    Quicken(site_.network().way(client, node));
    Quicken(site_.network().way(node, client));
  }
}

// Restores the conditions of a local network.
void NetworkFaults::Quicken(Way& way) {
  way.cut = false;
  way.loss_percent = 0;
  way.delay_us = 50;
  way.jitter_us = 100;
  way.mixed = false;
}

// Wall clocks of nodes that are set, forwards and back, while the nodes run.
class ClockSteps : public Mischief {
 public:
  ClockSteps(Site& site, std::uint64_t seed) : Mischief(seed), site_(site) {}

  void Step() override {
    if (BootTime() < next_) return;
    next_ = After(0, 400);
    const int kind = Draw(0, 9);
    if (kind < 4) return Set(-Draw(1, 500), "clocks set back by up to 500 ms");
    if (kind < 9) return Set(Draw(1, 2'000), "clocks set forward by up to 2 s");
    Set(864'000'000, "clocks set forward by ten days");
  }

  // The clocks are not restored, because restoring them would be another step.
  void Heal() override { next_ = INT64_MAX; }

 private:
  void Set(std::int64_t ms, const char* what) {
    site_.clock(Draw(0, site_.size() - 1)).Step(ms * 1'000'000);
    Count(what);
  }

  Site& site_;
  std::int64_t next_ = 0;
};

constexpr int kScripts = 2;
constexpr int kRuns = 3;

// Far more than the processes can take.
constexpr int kHoldsPerSecond = 5'000;

// If no client gets a lock for this long, something hangs.
constexpr std::int64_t kStalled = 60'000'000'000;

// Process pauses and an overloaded machine may delay a one-second call by this much.
constexpr std::int64_t kTooLate = 10'000'000'000;

constexpr std::int64_t kHour = 3'600'000'000'000;

constexpr int kFaultsPerMinute = 20;
constexpr int kAcquisitionsPerMinute = 1'200;

using Mischiefs = std::vector<std::unique_ptr<Mischief>>;

ClientOptions OptionsFor(const Site& site) {
  return {.nodes = site.urls(),
          .max_ttl = 1s,
          .connect_timeout = 800ms,
          .command_timeout = 800ms,
          .trust_persistence = true};
}

bool InstallFromInside(const Site& site, const ClientOptions& options) {
  const Inside host(site.client_host(0));
  return Install(options);
}

class Run {
 public:
  Run(const RunOptions& options, Site& site)
      : options_(options),
        site_(site),
        ledger_(options.seconds * kHoldsPerSecond),
        shift_({.options = OptionsFor(site),
                .seed = options.seed,
                .store = site.store(),
                .clocks_apart = kHour,
                .breaks = true}),
        random_(options.seed),
        program_clock_(-kHour),
        crew_(ledger_) {}

  int Do() {
    if (!InstallFromInside(site_, shift_.options)) return EXIT_FAILURE;
    const std::int64_t start = BootTime();
    StartClients();
    StartMischief();
    const bool progress = MakeTrouble(start);
    const double seconds = static_cast<double>(BootTime() - start) / 1e9;
    EndAll();
    PrintAll(seconds);
    if (!progress) printf("FAILED: nobody got a lock for a minute\n");
    const bool good = Judge();
    return progress && good ? EXIT_SUCCESS : EXIT_FAILURE;
  }

 private:
  void StartClients() {
    for (int number = 0; number < kWorkers; ++number) {
      crew_.AddWorker([this, number] {
        const Inside host(site_.client_host(number));
        return Fork([&] { return Work(number, shift_, ledger_); });
      });
    }
    std::vector<std::string> environment = ProgramEnvironment(shift_);
    for (const std::string& variable : program_clock_.environment()) {
      environment.push_back(variable);
    }
    for (int i = 0; i < kScripts; ++i) {
      crew_.AddWorker([this, i, environment] {
        const Inside host(site_.client_host(i));
        return Fork([&] { return WorkByProgram(kFirstScript + i, shift_, environment, ledger_); });
      });
    }
    for (int i = 0; i < kRuns; ++i) {
      crew_.AddRun([this, i, environment] {
        const Inside host(site_.client_host(i));
        return StartRun(kFirstRun + i, shift_, environment, random_, ledger_);
      });
    }
  }

  void StartMischief() {
    const std::uint64_t seed = options_.seed;
    mischiefs_.push_back(std::make_unique<NodeFaults>(site_, seed + 1, !options_.clock_steps));
    mischiefs_.push_back(std::make_unique<NetworkFaults>(site_, seed + 2));
    mischiefs_.push_back(std::make_unique<ClientFaults>(crew_, seed + 3));
    if (options_.clock_steps) mischiefs_.push_back(std::make_unique<ClockSteps>(site_, seed + 4));
  }

  // Returns false if the clients stop making progress.
  bool MakeTrouble(std::int64_t start) {
    int seen = 0;
    std::int64_t last_progress = BootTime();
    while (!ledger_.over() && GoesOn(start, ledger_.size(), kAcquisitionsPerMinute, options_)) {
      crew_.Step();
      for (const auto& mischief : mischiefs_) mischief->Step();
      Yield();
      if (ledger_.size() > seen) last_progress = BootTime();
      seen = ledger_.size();
      if (BootTime() - last_progress > kStalled) return false;
    }
    return true;
  }

  void EndAll() {
    ledger_.Close();
    for (const auto& mischief : mischiefs_) mischief->Heal();
    crew_.Join();
    Store store(site_.store());
    for (int name = 0; name < kNames; ++name) ledger_.stored(name).found = store.TokenOf(name);
  }

  int PrintFaults() const {
    int faults = 0;
    for (const auto& mischief : mischiefs_) {
      for (const auto& [kind, count] : mischief->counts()) {
        printf("%4d %s\n", count, kind.c_str());
        faults += count;
      }
    }
    printf("%d faults\n", faults);
    return faults;
  }

  void PrintAll(double seconds) {
    PrintAcquisitions(ledger_, seconds);
    printf("runs of the program, by exit status:");
    for (const auto& [status, count] : crew_.statuses()) printf(" %d: %d", status, count);
    const Ways& ways = site_.network().ways();
    printf("\npackets: %" PRIu64 " carried, %" PRIu64 " lost, %" PRIu64 " overtook others\n",
           ways.carried.load(), ways.dropped.load(), ways.overtaken.load());
  }

  // Abandoned locks expire after their ttl, by clocks that may have been set back.
  std::vector<std::string> AwaitNothingLeft(int node) {
    std::vector<std::string> left;
    Eventually(
        [&] {
          left = LeftBehind(Lines(site_.Command(node, {"KEYS", "*"})));
          return left.empty();
        },
        Patience());
    return left;
  }

  std::chrono::milliseconds Patience() const {
    return options_.clock_steps ? kPatience : 3 * shift_.options.max_ttl;
  }

  bool Judge() {
    const bool exclusive = !options_.clock_steps;
    std::vector<std::string> violations =
        Violations(ledger_, exclusive ? Promise::kExclusive : Promise::kTokens);
    for (int node = 0; node < site_.size(); ++node) {
      for (const std::string& key : AwaitNothingLeft(node)) {
        violations.push_back("left behind on node " + std::to_string(node) + ": " + key);
      }
    }
    if (ledger_.lateness() > kTooLate) violations.emplace_back("a call did not end in time");
    bool good = violations.empty();
    good &= DidEnough("faults", PrintFaults(), kFaultsPerMinute, options_);
    good &= DidEnough("acquisitions", ledger_.size(), kAcquisitionsPerMinute, options_);
    for (const std::string& failure : crew_.failures()) printf("FAILED: %s\n", failure.c_str());
    PrintViolations(violations);
    return good && crew_.failures().empty();
  }

  const RunOptions options_;
  Site& site_;
  Ledger ledger_;
  const Shift shift_;
  std::mt19937_64 random_;
  const ClockFile program_clock_;
  Crew crew_;
  Mischiefs mischiefs_;
};

}  // namespace
}  // namespace nodes_run

int RunNodes(const RunOptions& options) {
  std::string why = LeaveNetwork();
  if (!why.empty()) return SkipRun(why);
  Site site(options.servers, options.seed, why);
  if (!why.empty()) return SkipRun(why);
  return nodes_run::Run(options, site).Do();
}

}  // namespace holdfast::testing
