#include "cli/bench/benchmark.h"

#include <signal.h>

#include <algorithm>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "asio/error_code.hpp"
#include "base/status.h"
#include "base/time.h"
#include "cli/bench/load.h"
#include "cli/bench/result.h"
#include "cli/common/admin_client.h"
#include "cli/common/connect.h"
#include "cli/common/exit_codes.h"
#include "cli/common/logins.h"
#include "cli/common/report.h"
#include "holdfast/detail/admin_calls.h"
#include "lock/core/share.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

std::vector<std::string> NamesFor(const std::string& name, int count) {
  std::vector<std::string> names;
  for (int i = 1; i <= count; ++i) names.push_back(absl::StrCat(name, "-", i));
  return names;
}

std::vector<BenchRun> RunsOf(const BenchPlan& bench, milliseconds max_ttl) {
  const milliseconds ttl = bench.ttl.value_or(std::min(AcquireOptions().ttl, max_ttl));
  const int cores = static_cast<int>(std::max(std::thread::hardware_concurrency(), 1U));
  const auto plan = [&](int clients, std::vector<std::string> names) {
    const int threads = bench.threads == 0 ? cores : bench.threads;
    return LoadPlan{.clients = clients,
                    .threads = std::min(threads, clients),
                    .names = std::move(names),
                    .ttl = ttl,
                    .hold = bench.hold,
                    .rate = bench.rate,
                    .in_bursts = false,
                    .sharing = bench.sharing};
  };
  const std::string who = bench.sharing.shared ? " reader" : " client";
  std::vector<BenchRun> runs = {{"one_client", "1" + who, plan(1, {"one"})}};
  if (bench.clients == 1) return runs;
  const int names = bench.names == 0 ? bench.clients : bench.names;
  const std::string all = absl::StrCat(bench.clients, who, "s, ");
  runs.push_back({"own_locks",
                  all + (bench.names == 0 ? "each its own lock"
                                          : absl::StrCat(names, names == 1 ? " lock" : " locks")),
                  plan(bench.clients, NamesFor("own", names))});
  // One client alone, or one holder at a time, is little work for a server.
  const bool spares = !bench.full && bench.rate == 0;
  runs.back().plan.in_bursts = spares && names > 1;
  const int permits = bench.sharing.max_holders;
  BenchRun same = {"same_lock", all + "the same lock", plan(bench.clients, {"same"})};
  same.plan.in_bursts = spares && (bench.sharing.shared || permits > 1);
  if (permits > 1) same.title = absl::StrCat(all, "the same ", permits, " permits");
  if (bench.sharing.shared) {
    runs.push_back({"readers", same.title, same.plan});
    // Readers alone exclude nobody, so there would be nothing to check.
    same.title = core::HoldersText(bench.clients - 1, 0) + " and 1 writer";
    same.plan.names = {"mixed"};
    same.plan.with_writer = true;
  }
  runs.push_back(std::move(same));
  return runs;
}

// Finds out before the first run whether the system grants what the largest run needs.
absl::Status CheckResources(const LoadPlan& plan, std::size_t nodes) {
  const absl::Status status = ReserveDescriptors(plan.clients, plan.threads, nodes);
  return status.ok() ? Load(plan).StartThreads() : status;
}

// Returns the quarantined nodes of a group that will have a quorum only with them.
std::vector<NodeVote> AwaitedNodes(const AdminClient& admin) {
  std::vector<NodeVote> awaited;
  int seen = 0, ready = 0;
  for (const NodeStatus& node : admin.Nodes()) {
    if (node.ready) ++ready;
    if (node.vote == Vote::kQuarantined) {
      awaited.push_back({node.node, node.vote, node.reason, {}, node.cause});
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
  for (const std::string& line : MissingLines(awaited)) PrintStderr("waiting to start: " + line);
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

absl::Status Benchmark::Run() {
  ASSIGN_OR_RETURN(const auto admin, AdminClient::Open(options_, AdminClient::Access::kWrite));
  ClientOptions made = admin.options;
  made.key_prefix += absl::StrCat("bench-", absl::Hex(std::random_device()()), ":");
  std::vector<BenchRun> runs = RunsOf(plan_, made.max_ttl);
  absl::Status status = CheckResources(runs.back().plan, admin.Nodes().size());
  if (!status.ok()) return status;
  AwaitEndOfQuarantine(admin, stopwatch_);
  result_.nodes = AskFacts(admin);
  result_.quorum = admin.quorum();
  result_.cores = std::thread::hardware_concurrency();
  result_.started = std::chrono::system_clock::now();
  const auto start = std::chrono::steady_clock::now();
  for (BenchRun& run : runs) {
    if (!status.ok() || stopwatch_.signal() != 0) break;
    try {
      status = Measure(made, run);
    } catch (...) {  // The keys must be removed all the same.
      status = StatusOfException();
    }
    detail::AdminCalls::Purge(admin.client, made.key_prefix, run.plan.names);
    if (run.result.acquired > 0) result_.runs.push_back(std::move(run));
  }
  result_.took = std::chrono::steady_clock::now() - start;
  if (status.ok() && stopwatch_.signal() == 0 && result_.runs.empty()) {
    return absl::DeadlineExceededError("no lock was acquired in time; use a longer --duration");
  }
  return status;
}

absl::Status Benchmark::Measure(const ClientOptions& options, BenchRun& run) {
  ClientOptions shared = options;
  ShareLogins(shared);
  auto load = Load::Connect(run.plan, [&](asio::any_io_executor executor) {
    return OpenClient(std::move(executor), options_, shared);
  });
  if (!load.ok()) return load.status();
  const auto start = std::chrono::steady_clock::now(), end = start + plan_.duration;
  (*load)->Start();
  for (auto next = start; next < end && stopwatch_.signal() == 0 && (*load)->status().ok();) {
    next = std::min<std::chrono::steady_clock::time_point>(next + std::chrono::seconds(1), end);
    stopwatch_.Wait(next);
    if (plan_.progress) {
      PrintStderr(
          absl::StrCat(run.title, ": ", (*load)->acquired(), " locks after ",
                       core::FormatDuration(std::chrono::round<milliseconds>(next - start))));
    }
  }
  run.result = (*load)->Finish();
  return (*load)->status();
}

}  // namespace holdfast::cli
