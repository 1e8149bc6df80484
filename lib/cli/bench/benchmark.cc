#include "cli/bench/benchmark.h"

#include <signal.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "asio/error_code.hpp"
#include "base/status.h"
#include "base/time.h"
#include "cli/bench/load.h"
#include "cli/bench/resources.h"
#include "cli/bench/result.h"
#include "cli/bench/servers.h"
#include "cli/bench/text.h"
#include "cli/common/admin_client.h"
#include "cli/common/connect.h"
#include "cli/common/exit_codes.h"
#include "cli/common/logins.h"
#include "cli/common/report.h"
#include "holdfast/detail/admin_calls.h"
#include "holdfast/detail/ttl.h"
#include "lock/core/failure.h"
#include "lock/core/share.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

std::vector<std::string> NamesFor(const std::string& name, int count) {
  std::vector<std::string> names;
  for (int i = 1; i <= count; ++i) names.push_back(absl::StrCat(name, "-", i));
  return names;
}

LoadPlan LoadOf(const BenchPlan& bench, milliseconds ttl, int clients,
                std::vector<std::string> names) {
  const int cores = static_cast<int>(std::max(std::thread::hardware_concurrency(), 1U));
  const int connections = bench.connections == 0 ? clients : std::min(bench.connections, clients);
  return {.clients = clients,
          .connections = connections,
          .threads = std::min(bench.threads == 0 ? cores : bench.threads, connections),
          .names = std::move(names),
          .duration = bench.duration,
          .ttl = ttl,
          .may_extend = !bench.ttl,
          .hold = bench.hold,
          .rate = bench.rate,
          .has_random_arrivals = bench.has_random_arrivals,
          .sharing = bench.sharing};
}

// Returns "8 clients", or "64 readers on 2 connections".
std::string ClientsText(const LoadPlan& plan) {
  const std::string clients = CountOf(plan.clients, plan.sharing.shared ? "reader" : "client");
  if (plan.connections == plan.clients) return clients;
  return absl::StrCat(clients, " on ", CountOf(plan.connections, "connection"));
}

std::vector<BenchRun> RunsOf(const BenchPlan& bench, const ClientOptions& client) {
  milliseconds ttl = bench.ttl.value_or(std::min(AcquireOptions().ttl, client.max_ttl));
  // A shorter hold is not extended automatically, and so is not subject to `minTtl`.
  if (!bench.ttl && bench.hold > ttl / 3) {
    ttl = detail::ResolveTtl({.ttl = ttl, .min_ttl = client.min_ttl});
  }
  LoadPlan alone = LoadOf(bench, ttl, 1, {"one"});
  alone.is_requested_workload = bench.clients == 1;
  std::vector<BenchRun> runs = {{"one_client", ClientsText(alone), alone}};
  if (bench.clients == 1) {
    if (bench.names > 1) {
      runs.front().plan.names = NamesFor("one", bench.names);
      runs.front().title += ", " + CountOf(bench.names, "lock");
    }
    return runs;
  }

  const int names = bench.names == 0 ? bench.clients : bench.names;
  LoadPlan own = LoadOf(bench, ttl, bench.clients, NamesFor("own", names));
  own.is_requested_workload = true;
  const std::string all = ClientsText(own) + ", ";
  const bool has_lock_per_client = names == bench.clients && !own.SharesNames();
  const std::string locks = has_lock_per_client ? "each its own lock" : CountOf(names, "lock");
  runs.push_back({"own_locks", all + locks, own});

  BenchRun same = {"same_lock", all + "the same lock", LoadOf(bench, ttl, bench.clients, {"same"})};
  const int permits = bench.sharing.max_holders;
  if (permits > 1) same.title = absl::StrCat(all, "the same ", permits, " permits");
  if (bench.sharing.shared) {
    runs.push_back({"readers", same.title, same.plan});
    // Readers alone exclude nobody, so there would be nothing to check.
    same.title = core::HoldersText(bench.clients - 1, 0) + " and 1 writer";
    same.plan.names = {"mixed"};
    same.plan.with_writer = true;
  }
  runs.push_back(std::move(same));

  const bool may_pause = !bench.full && bench.rate == 0;
  for (BenchRun& run : runs) run.plan.in_bursts = may_pause && run.plan.IsHeavy();
  return runs;
}

// A short or slow run does not get to all the names of --names, and its title must not claim so.
void NameUsedLocks(BenchRun& run) {
  const std::size_t names = run.plan.names.size();
  if (names == 1 || run.result.names_used == names) return;
  run.title =
      absl::StrCat(ClientsText(run.plan), ", ", Grouped(static_cast<double>(run.result.names_used)),
                   " of ", CountOf(names, "lock"), " used");
}

// Finds out before the first run whether the system grants what the largest run needs.
absl::Status CheckResources(const LoadPlan& plan, std::size_t nodes) {
  const absl::Status status = ReserveDescriptors(plan.connections, plan.threads, nodes);
  return status.ok() ? Load(plan).StartThreads() : status;
}

// Returns the quarantined nodes of a group that will have a quorum only with them.
std::vector<NodeVote> AwaitedNodes(const AdminClient& admin) {
  std::vector<NodeVote> awaited;
  int seen = 0, ready = 0;
  for (const NodeStatus& node : admin.Nodes()) {
    if (node.ready) ++ready;
    if (node.vote == Vote::kQuarantined) {
      awaited.push_back(VoteOf(node));
    }
    if (++seen % admin.group_size() != 0) continue;
    if (ready < admin.quorum() && ready + std::ssize(awaited) >= admin.quorum()) break;
    awaited.clear();
    ready = 0;
  }
  return awaited;
}

// Servers that are down are not awaited: the first lock reports them.
void AwaitEndOfQuarantine(const AdminClient& admin, Stopwatch& stopwatch) {
  constexpr milliseconds kPause{100};
  std::vector<NodeVote> awaited = AwaitedNodes(admin);
  if (!awaited.empty()) {
    PrintStderr("waiting to start: " + absl::StrJoin(MissingLines(awaited), "\n    ") +
                RemedyLines(core::RemediesOf(awaited)));
  }
  while (!awaited.empty() && stopwatch.signal() == 0) {
    stopwatch.Wait(std::chrono::steady_clock::now() + kPause);
    awaited = AwaitedNodes(admin);
  }
}

}  // namespace

Stopwatch::Stopwatch() : signals_(io_), timer_(io_) {
  signals_.Catch({SIGINT, SIGTERM, SIGHUP});
  signals_.OnSignal([this](int signal) {
    signal_ = signal;
    timer_.cancel();
  });
}

void Stopwatch::Wait(std::chrono::steady_clock::time_point until) {
  bool over = signal_ != 0;
  if (over) return;
  timer_.expires_at(until);
  timer_.async_wait([&](const asio::error_code&) { over = true; });
  while (!over) io_.run_one();
}

bool Stopwatch::IsInterrupted() {
  io_.poll();
  return signal_ != 0;
}

absl::Status Benchmark::Run() {
  ASSIGN_OR_RETURN(const auto admin, AdminClient::Open(options_, AdminClient::Access::kWrite));
  ClientOptions made = admin.options;
  made.key_prefix += absl::StrCat("bench-", absl::Hex(std::random_device()()), ":");
  std::vector<BenchRun> runs = RunsOf(plan_, made);
  absl::Status status = CheckResources(runs.back().plan, admin.Nodes().size());
  if (!status.ok()) return status;
  AwaitEndOfQuarantine(admin, stopwatch_);
  result_.nodes = AskFacts(admin, [this] { return stopwatch_.IsInterrupted(); });
  result_.quorum = admin.quorum();
  result_.cores = std::thread::hardware_concurrency();
  result_.has_private_servers = options_.private_servers;
  result_.started = std::chrono::system_clock::now();
  const auto start = std::chrono::steady_clock::now();
  for (BenchRun& run : runs) {
    if (!status.ok() || stopwatch_.IsInterrupted()) break;
    try {
      status = Measure(admin, made, run);
    } catch (...) {  // The keys must be removed all the same.
      status = StatusOfException();
    }
    detail::AdminCalls::Purge(admin.client, made.key_prefix, run.plan.names);
    if (!status.ok()) {
      result_.failed_run = run.title;
      result_.failure = Brief(status);
      status = About(run.title, status);
    } else if (run.result.measured.count() > 0) {  // A signal may come during the first warm-up.
      NameUsedLocks(run);
      result_.runs.push_back(std::move(run));
    }
  }
  result_.was_interrupted = stopwatch_.signal() != 0;
  result_.took = std::chrono::steady_clock::now() - start;
  return status;
}

absl::Status Benchmark::Measure(const AdminClient& admin, const ClientOptions& options,
                                BenchRun& run) {
  ClientOptions shared = options;
  ShareLogins(shared);
  const auto open_client = [&](asio::any_io_executor executor, std::shared_ptr<Observer> observer) {
    ClientOptions observed = shared;
    observed.observer = std::move(observer);
    return OpenClient(std::move(executor), options_, std::move(observed));
  };
  if (plan_.progress) PrintStderr(run.title + ": connecting");
  const auto is_interrupted = [this] { return stopwatch_.IsInterrupted(); };
  auto connected = Load::Connect(run.plan, open_client, is_interrupted);
  if (is_interrupted()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto load, std::move(connected));
  std::map<std::string, std::string> unresponsive = AskUnresponsiveNodes(admin, is_interrupted);
  if (is_interrupted()) return absl::OkStatus();
  const CpuTimes cpu_before = AskCpuTimes(admin);
  const auto start = load->Start();
  const auto end = start + plan_.duration;
  for (auto next = start; next < end && stopwatch_.signal() == 0 && load->status().ok();) {
    next = std::min<std::chrono::steady_clock::time_point>(next + std::chrono::seconds(1), end);
    stopwatch_.Wait(next);
    if (plan_.progress) {
      PrintStderr(
          absl::StrCat(run.title, ": ", load->acquired(), " locks after ",
                       core::FormatDuration(std::chrono::round<milliseconds>(next - start))));
    }
  }
  RETURN_IF_ERROR(load->status());
  run.result = load->Finish();
  run.unavailable_nodes = load->unavailable_nodes();
  run.polling_cause = load->polling_cause();
  // Read before the connections close, which is work for the servers too.
  run.server_cpu = CpuTimeBetween(cpu_before, AskCpuTimes(admin));
  // The clients report a silent server only after a timeout, which a short run does not reach.
  if (!is_interrupted()) unresponsive.merge(AskUnresponsiveNodes(admin, is_interrupted));
  run.unavailable_nodes.merge(unresponsive);
  return load->status();
}

}  // namespace holdfast::cli
