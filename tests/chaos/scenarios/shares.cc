// Processes read, write, downgrade and take permits: at first with each client host cut off from
// other nodes, then without cuts, and at last with cuts that come and go, while nodes and processes
// are killed and stopped. judge.h says what must hold.
//
//   chaos shares NODES SECONDS [--seed S]
//
// Exit 0: no violation; 77: this machine does not permit the networks that it takes.
#include "chaos/suite.h"

namespace holdfast::testing {
namespace shares_run {
namespace {

// Each client host is cut off from other nodes, so that each has a bare quorum of its own. A
// semaphore that counts holders on each node hands out too many permits then.

// For a site with as many client hosts as nodes.
class Cuts : public Mischief {
 public:
  // The first cuts are made at once, and do not move before Step is called.
  Cuts(Site& site, std::uint64_t seed) : Mischief(seed), site_(site) { Cut(minority()); }

  // The cuts move, with pauses: only a client that reaches more than a bare quorum can open a node
  // that lost its data.
  void Step() override {
    if (next_ == 0) next_ = After(1'000, 2'000);
    if (BootTime() < next_) return;
    cut_ ? Heal() : Cut(Draw(1, minority()));
    next_ = cut_ ? After(2'000, 6'000) : After(1'000, 2'000);
  }

  void Heal() override { Cut(0); }

 private:
  int minority() const { return (site_.size() - 1) / 2; }

  void Cut(int nodes_of_each) {
    const int turn = Draw(0, site_.size() - 1);
    for (int client = 0; client < site_.size(); ++client) {
      for (int node = 0; node < site_.size(); ++node) {
        const bool cut = (client + node + turn) % site_.size() < nodes_of_each;
        site_.network().way(site_.ClientHost(client), node).cut = cut;
        site_.network().way(node, site_.ClientHost(client)).cut = cut;
      }
    }
    cut_ = nodes_of_each > 0;
    if (cut_) Count("times each client host was cut off from other nodes");
  }

  Site& site_;
  bool cut_ = false;
  std::int64_t next_ = 0;
};

constexpr int kProcesses = 10;
constexpr int kHoldsPerSecond = 5'000;  // Far more than the processes can take.

using Mischiefs = std::vector<Mischief*>;

class Run {
 public:
  Run(const RunOptions& options, Site& site)
      : options_(options),
        site_(site),
        ledger_(options.seconds * kHoldsPerSecond),
        shift_({.options = {.nodes = site.urls(),
                            .max_ttl = 1s,
                            .connect_timeout = 800ms,
                            .command_timeout = 800ms},
                .seed = options.seed}),
        crew_(ledger_) {}

  bool Do() {
    if (const Inside host(site_.client_host(0)); !Install(shift_.options)) {
      return false;
    }
    // The cuts start before any caller queues. For some seconds after a cut, nodes hand locks to
    // unreachable callers, and a short run would see little else.
    Cuts cuts(site_, options_.seed + 3);
    StartClients();
    NodeFaults nodes(site_, options_.seed + 1, true);
    ClientFaults clients(crew_, options_.seed + 2);
    Period cut = Pass(40, {});
    // A busy host needs longer for the same evidence.
    const std::int64_t deadline = cut.until + std::chrono::nanoseconds(1min).count();
    while (cut.until < deadline && !Shortfalls(cut).empty()) cut.until = Pass(5, {}).until;
    cuts.Heal();
    const Period calm = Pass(15, {});
    const Mischiefs all = {&cuts, &nodes, &clients};
    const std::int64_t troubled = Pass(45, all).from;
    End(all);
    PrintShareFigures("cuts", ledger_, cut);
    PrintShareFigures("no cuts", ledger_, calm);
    PrintShareFigures("cuts and faults", ledger_, {troubled, BootTime()});
    const std::string shortfalls = Shortfalls(cut);
    fputs(shortfalls.c_str(), stdout);
    return Judge() && shortfalls.empty();
  }

 private:
  void StartClients() {
    for (int number = 0; number < kProcesses; ++number) {
      crew_.AddWorker([this, number] {
        const Inside host(site_.client_host(number));
        return Fork([&] { return WorkOnShares(number, shift_, ledger_); });
      });
    }
  }

  // Lets so many percent of the run's time pass.
  Period Pass(int percent, const Mischiefs& mischiefs) {
    const std::int64_t start = BootTime();
    const std::int64_t end = start + std::int64_t{10'000'000} * percent * options_.seconds;
    while (BootTime() < end) {
      crew_.Step();
      for (Mischief* mischief : mischiefs) mischief->Step();
      Yield();
    }
    return {start, BootTime()};
  }

  void End(const Mischiefs& mischiefs) {
    ledger_.Close();
    for (Mischief* mischief : mischiefs) mischief->Heal();
    crew_.Join();
    for (const Mischief* mischief : mischiefs) {
      for (const auto& [kind, count] : mischief->counts()) printf("%4d %s\n", count, kind.c_str());
    }
  }

  // Returns a line for each thing that happened too rarely for a fault to show.
  std::string Shortfalls(Period with_cuts) const {
    std::string lines;
    for (int name = 0; name < std::ssize(kShareUses); ++name) AddShortfalls(name, with_cuts, lines);
    return lines;
  }

  void AddShortfalls(int name, Period with_cuts, std::string& lines) const {
    const ShareUse& use = kShareUses[name];
    const ShareFigures all = FiguresOf(HoldsOf(ledger_, name));
    const ShareFigures cut = FiguresOf(HoldsOf(ledger_, name, with_cuts));
    const auto expect = [&](const char* what, int seen, int least) {
      if (seen >= least) return;
      lines += "FAILED: " + LockName(name) + ": only " + std::to_string(seen) + " " + what +
               ", but the run needs " + std::to_string(least) + " to prove anything\n";
    };
    expect("holds", all.granted, options_.seconds / 2);
    if (!use.queues) return;  // Callers that poll are promised no turn.
    // On a busy machine, a short run may never have all of many permits out.
    const int permits = options_.seconds < 20 ? std::min(use.permits, 2) : use.permits;
    expect("holders at once", all.most_at_once, use.readers ? 2 : permits);
    expect("holds under the cuts", cut.granted, options_.seconds / 2);
    if (use.readers || use.permits > 0) expect("at once under the cuts", cut.most_at_once, 2);
    if (use.readers) expect("writers under the cuts", cut.writers, 1 + options_.seconds / 10);
    if (use.readers) expect("downgrades", all.downgrades, 1);
  }

  bool Judge() const {
    std::vector<std::string> violations;
    for (int name = 0; name < std::ssize(kShareUses); ++name) {
      for (const auto& text : ShareViolations(HoldsOf(ledger_, name), kShareUses[name].permits)) {
        violations.push_back(LockName(name) + ": " + text);
      }
    }
    for (const std::string& failure : crew_.failures()) printf("FAILED: %s\n", failure.c_str());
    PrintViolations(violations);
    return violations.empty() && crew_.failures().empty();
  }

  const RunOptions options_;
  Site& site_;
  Ledger ledger_;
  const Shift shift_;
  Crew crew_;
};

}  // namespace
}  // namespace shares_run

int RunShares(const RunOptions& options) {
  std::string why = LeaveNetwork();
  if (!why.empty()) return SkipRun(why);
  Site site(options.servers, options.seed, why, options.servers);
  if (!why.empty()) return SkipRun(why);
  return shares_run::Run(options, site).Do() ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace holdfast::testing
