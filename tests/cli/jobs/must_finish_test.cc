// Three schedulers finish every run of a job, although their hosts keep crashing and stopping.
#include "cli/crash.h"
#include "cli/jobs/scheduler.h"

namespace holdfast::testing::must_finish_test {
namespace {

constexpr int kHosts = 3;
constexpr int kTimes = 200;
constexpr int kTimesBetweenFaults = 6;
// `missed: all` catches up on only 100 runs, so a job that is this far behind is left alone.
constexpr absl::Duration kLongestBacklog = absl::Seconds(30);

// A start that finds the file `trap` hangs until the test ends its host. The last two recoveries
// never do, which leaves a spare one for a lock that a busy host loses.
constexpr char kScript[] = R"(exec 9>exclusive
flock -n 9 || echo $HOLDFAST_INSTANT >>overlaps
echo $HOLDFAST_INSTANT $HOLDFAST_RECOVERY $HOLDFAST_FENCE $(date +%s%3N) >>starts
if [ $HOLDFAST_RECOVERY -lt 2 ] && rm trap 2>/dev/null; then
  echo $HOST >victim.new; mv victim.new victim
  exec sleep 600
fi
echo $HOLDFAST_INSTANT >>finished
)";

absl::Time TimeOfText(const std::string& text) {
  absl::Time time;
  EXPECT_TRUE(absl::ParseTime(absl::RFC3339_sec, text, &time, nullptr)) << text;
  return time;
}

struct JobStart {
  absl::Time planned;
  int recovery = 0;
  std::uint64_t fence = 0;
  absl::Time began;
};

struct Fault {
  bool is_crash = false;  // Otherwise, the scheduler is stopped.
  absl::Time at;
  std::size_t start = 0;  // The index of the interrupted start.
};

class MustFinishTest : public SchedulerProgramTest {
 protected:
  void SetUp() override { env_ = {"HOLDFAST_NODES=" + PatientUrls(nodes_)}; }

  void Boot(int host) {
    const std::string line = absl::StrCat("HOST=", host, " exec \"$@\" >>log 2>&1");
    schedulers_[host] = StartHost({"--stop-timeout", "100ms"}, line).pid();
  }

  // Ends the host whose start hangs, and restarts it. With `again`, the recovery hangs too.
  void InterruptTrappedStart(bool is_crash, bool again) {
    ASSERT_TRUE(Appears("victim")) << Read("log");
    const int host = ReadNumber(folder_.File("victim"));
    std::filesystem::remove(folder_.File("victim"));
    if (again) folder_.Write("trap", "");
    faults_.push_back({is_crash, absl::Now(), Starts().size() - 1});
    ++faults_of_host_[host];
    if (is_crash) {
      Crash(schedulers_[host]);
    } else {
      SendSignal(schedulers_[host], SIGTERM);
    }
    ASSERT_TRUE(Eventually([&] { return !Running(schedulers_[host]); })) << Read("log");
    Boot(host);
  }

  std::vector<JobStart> Starts() const {
    std::vector<JobStart> starts;
    std::istringstream lines(Read("starts"));
    std::string planned;
    JobStart start;
    std::int64_t began = 0;
    while (lines >> planned >> start.recovery >> start.fence >> began) {
      start.planned = TimeOfText(planned);
      start.began = absl::FromUnixMillis(began);
      starts.push_back(start);
    }
    return starts;
  }

  std::set<absl::Time> FinishedTimes() const {
    std::set<absl::Time> times;
    std::istringstream lines(Read("finished"));
    for (std::string planned; lines >> planned;) times.insert(TimeOfText(planned));
    return times;
  }
  bool AwaitFinished(int count) const {
    return Eventually([&] { return Count(Read("finished"), "\n") >= count; }, 2 * kPatience);
  }

  void PrintDelays(bool of_crashes, const std::vector<JobStart>& starts) const {
    std::vector<absl::Duration> delays;
    for (const Fault& fault : faults_) {
      if (fault.is_crash != of_crashes) continue;
      delays.push_back(starts.at(fault.start + 1).began - fault.at);
    }
    ASSERT_THAT(delays, Not(IsEmpty()));
    std::ranges::sort(delays);
    std::cout << delays.size() << (of_crashes ? " crashes" : " stops")
              << ", recovered after a median of "
              << absl::ToInt64Milliseconds(delays[delays.size() / 2]) << " ms, and at most "
              << absl::ToInt64Milliseconds(delays.back()) << " ms\n";
  }

  Nodes nodes_{3};
  std::array<pid_t, kHosts> schedulers_ = {};
  std::array<int, kHosts> faults_of_host_ = {};
  std::vector<Fault> faults_;
};

TEST_F(MustFinishTest, EveryTimeFinishesWhileHostsCrashAndStop) {
  const std::string keys = "recoveries: 3, overlap: queue, missed: all, ttl: 3s";
  WriteJob(kScript, keys);
  for (int host = 0; host < kHosts; ++host) Boot(host);
  for (int round = 1; round * kTimesBetweenFaults < kTimes; ++round) {
    ASSERT_TRUE(AwaitFinished(round * kTimesBetweenFaults)) << Read("log");
    if (absl::Now() - *FinishedTimes().rbegin() > kLongestBacklog) continue;
    folder_.Write("trap", "");
    const bool is_crash = round % 2 == 1;
    const bool twice = round % 3 == 0;
    ASSERT_NO_FATAL_FAILURE(InterruptTrappedStart(is_crash, twice));
    if (!twice) continue;
    ASSERT_NO_FATAL_FAILURE(InterruptTrappedStart(!is_crash, /*again=*/false));
  }
  // The run of the last fault may be a later one than these.
  const absl::Time last = std::max(*FinishedTimes().begin() + absl::Seconds(kTimes - 1),
                                   Starts().at(faults_.back().start).planned);
  ASSERT_TRUE(Eventually([&] { return *FinishedTimes().rbegin() >= last; })) << Read("log");

  const std::set<absl::Time> finished = FinishedTimes();
  const std::vector<JobStart> starts = Starts();
  for (absl::Time time = starts.front().planned; time <= last; time += absl::Seconds(1)) {
    EXPECT_TRUE(finished.contains(time)) << time;
  }
  EXPECT_EQ(Read("overlaps"), "");
  for (std::size_t i = 1; i < starts.size(); ++i) {
    const JobStart& before = starts[i - 1];
    const JobStart& start = starts[i];
    EXPECT_GT(start.fence, before.fence) << start.planned;
    EXPECT_GT(std::tie(start.planned, start.recovery), std::tie(before.planned, before.recovery));
    EXPECT_LE(start.recovery, 3) << start.planned;
  }
  std::cout << keys << ": " << finished.size() << " times, " << starts.size()
            << " starts, faults of each host: " << absl::StrJoin(faults_of_host_, ", ") << "\n";
  PrintDelays(/*of_crashes=*/true, starts);
  PrintDelays(/*of_crashes=*/false, starts);
  if (HasFailure()) std::cout << Read("log");
}

}  // namespace
}  // namespace holdfast::testing::must_finish_test
