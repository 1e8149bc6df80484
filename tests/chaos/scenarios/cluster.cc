// Sixteen processes take locks of one cluster while masters of its seats are killed, stopped and
// replaced, and slots move: never two holders of a name at once, and each token larger than the one
// before it.
//
//   chaos cluster MASTERS SECONDS [--seed S]
//
// Each master has a replica. Whether the cluster serves with a master missing is random. The
// program prints each fault, how long the contended lock was unavailable, and how long seats did
// not vote. The exit status is 0 if there was no violation.
#include "chaos/cluster_trouble.h"
#include "chaos/suite.h"

namespace holdfast::testing {
namespace cluster_run {
namespace {

// Tracks which seats of a cluster vote, through a client that only observes.

// A time for which a seat did not vote.
struct Silence {
  std::string seat = {};
  bool quarantined = false;  // True: the seat's server could not vote yet. False: no server.
  std::int64_t from = 0;     // BootTime
  std::int64_t until = 0;
};

// Polls continuously on its own thread.
class SeatWatch {
 public:
  explicit SeatWatch(const ClientOptions& options);
  ~SeatWatch();
  SeatWatch(const SeatWatch&) = delete;
  SeatWatch& operator=(const SeatWatch&) = delete;

  // Whether the last poll came after `since` and found all seats voting.
  bool AllVoteSince(std::int64_t since) const;

  // All silences seen so far, including ongoing silences.
  std::vector<Silence> silences() const;

  // Why seats do not vote, in words.
  std::string Reasons() const;

 private:
  void Look();
  void Note(std::int64_t now, const NodeStatus& seat);

  BlockingClient client_;
  mutable std::mutex mutex_;
  std::int64_t looked_ = 0;
  std::map<std::string, Silence> open_;
  std::map<std::string, std::string> reasons_;
  std::vector<Silence> past_;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

SeatWatch::SeatWatch(const ClientOptions& options)
    : client_(NewImpatientClient(options, kNoWait)), thread_([this] {
        while (!stopping_) {
          Look();
          Yield();
        }
      }) {}

SeatWatch::~SeatWatch() {
  stopping_ = true;
  thread_.join();
}

void SeatWatch::Look() {
  const std::int64_t asked = BootTime();
  const auto seats = client_.Nodes();
  if (!seats.ok()) return;
  const std::int64_t now = BootTime();
  const std::lock_guard guard(mutex_);
  for (const NodeStatus& seat : *seats) Note(now, seat);
  looked_ = asked;
}

void SeatWatch::Note(std::int64_t now, const NodeStatus& seat) {
  const bool quarantined = seat.votes_in.has_value();
  const auto open = open_.find(seat.node);
  if (open != open_.end()) {
    open->second.until = now;
    if (!seat.ready && open->second.quarantined == quarantined) return;
    past_.push_back(open->second);
    open_.erase(open);
    reasons_.erase(seat.node);
  }
  if (seat.ready) return;
  open_[seat.node] = {seat.node, quarantined, now, now};
  reasons_[seat.node] = seat.reason;
}

bool SeatWatch::AllVoteSince(std::int64_t since) const {
  const std::lock_guard guard(mutex_);
  return looked_ > since && open_.empty();
}

std::vector<Silence> SeatWatch::silences() const {
  const std::lock_guard guard(mutex_);
  std::vector<Silence> all = past_;
  for (const auto& [seat, silence] : open_) all.push_back(silence);
  return all;
}

std::string SeatWatch::Reasons() const {
  const std::lock_guard guard(mutex_);
  std::string text;
  for (const auto& [seat, reason] : reasons_) text += "  " + seat + ": " + reason + "\n";
  return text;
}

constexpr int kSeats = 3;
constexpr int kNodeTimeoutMs = 1000;

// Far more than the processes can take.
constexpr int kHoldsPerSecond = 5'000;

constexpr int kTroublesPerMinute = 4;
constexpr int kAcquisitionsPerMinute = 15'000;

ClientOptions OptionsFor(const RedisCluster& cluster) {
  return {.clusters = {cluster.urls()},
          .seats = kSeats,
          .max_ttl = 2s,
          .connect_timeout = 500ms,
          .command_timeout = 500ms};
}

double Seconds(std::int64_t nanoseconds) { return static_cast<double>(nanoseconds) / 1e9; }

// The times at which the contended name was acquired.
std::vector<std::int64_t> HotTimes(const Ledger& ledger) {
  std::vector<std::int64_t> times;
  for (const Hold& hold : ledger.holds()) {
    if (RoleOf(hold.name) == Role::kHot) times.push_back(hold.from);
  }
  std::sort(times.begin(), times.end());
  return times;
}

// The longest interval between `from` and `until` that contains none of `times`.
std::int64_t LongestGap(const std::vector<std::int64_t>& times, std::int64_t from,
                        std::int64_t until) {
  std::int64_t longest = 0;
  std::int64_t last = from;
  for (auto at = std::lower_bound(times.begin(), times.end(), from);
       at != times.end() && *at < until; ++at) {
    longest = std::max(longest, *at - last);
    last = *at;
  }
  return std::max(longest, until - last);
}

void PrintSilences(const std::vector<Silence>& silences, const Trouble& trouble) {
  std::map<std::string, std::pair<double, double>> sums;
  for (const Silence& silence : silences) {
    const std::int64_t from = std::max(silence.from, trouble.from);
    const std::int64_t until = std::min(silence.until, trouble.until);
    if (until <= from) continue;
    auto& [away, quarantined] = sums[silence.seat];
    (silence.quarantined ? quarantined : away) += Seconds(until - from);
  }
  for (const auto& [seat, sum] : sums) {
    printf(
        "           seat %s had no server that served it for %.1f s, and was in quarantine for "
        "%.1f s\n",
        seat.c_str(), sum.first, sum.second);
  }
  if (sums.empty()) printf("           all seats went on voting\n");
}

// Everything between one fault and the next is attributed to the earlier fault.
void PrintTroubles(const ClusterTrouble& trouble, const Ledger& ledger,
                   const std::vector<Silence>& silences, std::int64_t start, std::int64_t end) {
  const std::vector<std::int64_t> times = HotTimes(ledger);
  const std::vector<Trouble>& all = trouble.troubles();
  for (std::size_t i = 0; i < all.size(); ++i) {
    const std::int64_t until = i + 1 < all.size() ? all[i + 1].from : end;
    printf("at %5.1f s: seat%s: %s\n", Seconds(all[i].from - start), all[i].seats.c_str(),
           all[i].what.c_str());
    printf("           longest time without an acquisition of the lock that all want: %.0f ms\n",
           Seconds(LongestGap(times, all[i].from, until)) * 1000);
    PrintSilences(silences, all[i]);
  }
  printf(
      "%zu troubles; the lock that all want was acquired %zu times, and for at most %.0f ms by "
      "nobody\n",
      all.size(), times.size(), Seconds(LongestGap(times, start, end)) * 1000);
}

// False when the seats do not all vote again.
bool MakeTrouble(ClusterTrouble& trouble, const Ledger& ledger, std::int64_t start,
                 const RunOptions& run) {
  while (GoesOn(start, ledger.size(), kAcquisitionsPerMinute, run)) {
    if (!trouble.Strike()) return false;
    trouble.Rest();
  }
  return true;
}

int Run(const RunOptions& run) {
  const bool full_coverage = std::mt19937_64(run.seed)() % 2 == 0;
  printf("each master has a replica; %d seats; cluster-require-full-coverage %s\n", kSeats,
         full_coverage ? "yes" : "no");
  RedisCluster cluster(run.servers, 1,
                       {.node_timeout_ms = kNodeTimeoutMs, .require_full_coverage = full_coverage});
  Ledger ledger(run.seconds * kHoldsPerSecond);
  const ClientOptions options = OptionsFor(cluster);
  if (!Install(options)) return EXIT_FAILURE;

  const std::int64_t start = BootTime();
  const std::vector<pid_t> workers = StartWorkers({.options = options, .seed = run.seed}, ledger);
  SeatWatch watch(options);
  ClusterTrouble trouble(
      cluster, kNodeTimeoutMs, workers,
      [&](std::int64_t since) { return watch.AllVoteSince(since); }, run.seed);
  const bool calm = MakeTrouble(trouble, ledger, start, run);
  const std::int64_t end = BootTime();
  ledger.Close();
  const bool joined = Join(workers);

  PrintTroubles(trouble, ledger, watch.silences(), start, end);
  PrintAcquisitions(ledger, Seconds(end - start));
  if (!calm) printf("FAILED: a seat does not vote again:\n%s", watch.Reasons().c_str());
  if (!joined) printf("FAILED: a worker did not end well\n");
  const auto troubles = static_cast<int>(trouble.troubles().size());
  bool enough = DidEnough("troubles", troubles, kTroublesPerMinute, run);
  enough &= DidEnough("acquisitions", ledger.size(), kAcquisitionsPerMinute, run);
  const std::vector<std::string> violations = Violations(ledger);
  PrintViolations(violations);
  return calm && joined && enough && violations.empty() ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace
}  // namespace cluster_run

int RunCluster(const RunOptions& options) { return cluster_run::Run(options); }

}  // namespace holdfast::testing
