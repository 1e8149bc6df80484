// Tests how early a holder is warned of the end of its lock, for each cause of loss.
#include "server/suite.h"

namespace holdfast::testing::loss_lead_test {
namespace {

using core::TimePoint;
using std::chrono::duration_cast;

// A server in a network of its own, from which a test can cut it off.

// The network is a namespace that ends with the server, and so is the cable to it: nothing is left
// on the machine, however the test ends. Needs root and iproute2.
class FarNode {
 public:
  static bool Possible() {
    return geteuid() == 0 && Run({"unshare", "--net", "ip", "link", "show"});
  }

  // `good()` tells whether it could be set up.
  FarNode() {
    pid_ = Spawn({"unshare", "--net", ServerProgram(), "--port", "6379", "--protected-mode", "no",
                  "--dir", dir_.path(), "--appendonly", "yes", "--appendfsync", "always", "--save",
                  "", "--logfile", dir_.File("log")},
                 {});
    // The range is reserved for network benchmarks (RFC 2544), so it clashes with no real address.
    std::random_device random;
    const unsigned net = random() % (2 * 256 * 64) * 4;
    const std::string block =
        "198." + std::to_string(18 + net / 65536) + "." + std::to_string(net / 256 % 256) + ".";
    address_ = block + std::to_string(net % 256 + 2);
    const std::string near = "hf" + std::to_string(pid_);
    good_ =
        Eventually([this] { return HasOwnNetwork(); }) &&
        Run({"ip", "link", "add", near, "type", "veth", "peer", "name", "cable", "netns",
             std::to_string(pid_)}) &&
        Run({"ip", "addr", "add", block + std::to_string(net % 256 + 1) + "/30", "dev", near}) &&
        Run({"ip", "link", "set", near, "up"}) &&
        There({"ip", "addr", "add", address_ + "/30", "dev", "cable"}) &&
        There({"ip", "link", "set", "cable", "up"});
  }
  ~FarNode() {
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  FarNode(const FarNode&) = delete;
  FarNode& operator=(const FarNode&) = delete;

  bool good() const { return good_; }
  std::string url() const { return "redis://" + address_; }

  // Silently drops all packets in both directions from now on.
  bool CutOff() { return There({"ip", "link", "set", "cable", "down"}); }

 private:
  static bool Run(const std::vector<std::string>& argv) {
    return Process(argv).Wait().exit_status == 0;
  }

  bool There(std::vector<std::string> argv) const {
    argv.insert(argv.begin(), {"nsenter", "--net", "--target", std::to_string(pid_)});
    return Run(argv);
  }

  bool HasOwnNetwork() const { return NetworkOf(std::to_string(pid_)) != NetworkOf("self"); }

  static std::string NetworkOf(const std::string& process) {
    char name[64] = {};
    const ssize_t size = readlink(("/proc/" + process + "/ns/net").c_str(), name, sizeof name);
    return size < 0 ? "" : std::string(name, static_cast<std::size_t>(size));
  }

  TempDir dir_;
  pid_t pid_ = -1;
  std::string address_;
  bool good_ = false;
};

constexpr AcquireOptions kKept{.ttl = 4s, .auto_extend = true};

// Records when the loss was reported, and when the lock would have expired.
class Watch {
 public:
  explicit Watch(const BlockingLock& lock)
      : lock_(lock), on_loss_(lock.lost(), [this] { told_ = net::Now(); }) {}

  // Waits for the loss. The clock is read first, so that the expiry is never overestimated.
  bool AwaitLoss() {
    return Eventually([this] {
      const TimePoint now = net::Now();
      const nanoseconds left = lock_.valid_for();
      if (left > 0s) valid_until_ = now + left;
      return told_.load() != TimePoint::max();
    });
  }

  void ExpectLead(const char* what) const {
    const auto lead = duration_cast<milliseconds>(valid_until_ - told_.load());
    std::printf("[ lead     ] %s: told %d ms before the end\n", what,
                static_cast<int>(lead.count()));
    ::testing::Test::RecordProperty("lead_ms", static_cast<int>(lead.count()));
    EXPECT_THAT(lead, Gt(0ms)) << what;
    EXPECT_EQ(lock_.valid_for(), 0s);
  }

 private:
  const BlockingLock& lock_;
  TimePoint valid_until_;
  std::atomic<TimePoint> told_ = TimePoint::max();
  const std::stop_callback<std::function<void()>> on_loss_;
};

void ExpectLeadAfter(const BlockingClient& client, const char* what,
                     const std::function<void()>& misfortune) {
  auto lock = client.Acquire("a", kKept);
  ASSERT_THAT(lock, IsOk());
  Watch watch(*lock);
  // Wait for an extension, so that the expiry under test is not the first lease's.
  ASSERT_TRUE(Eventually([&] { return client.GetStats()->auto_extended > 0; }));
  misfortune();
  ASSERT_TRUE(watch.AwaitLoss());
  watch.ExpectLead(what);
}

class LossLeadTest : public ::testing::Test {
 protected:
  void OnMajority(const std::function<void(RedisServer&)>& action) {
    for (int i = 0; i < 2; ++i) action(nodes_[i]);
  }

  Nodes nodes_{3};
  BlockingClient client_ = NewClient(nodes_);
};

TEST_F(LossLeadTest, MajorityKilled) {
  ExpectLeadAfter(client_, "majority killed",
                  [this] { OnMajority([](RedisServer& node) { node.Kill(); }); });
}

TEST_F(LossLeadTest, MajorityStopped) {
  const BlockingClient client = NewImpatientClient({.nodes = nodes_.urls()});
  ExpectLeadAfter(client, "majority stopped",
                  [this] { OnMajority([](RedisServer& node) { node.Stop(); }); });
}

// Noticed by the next extension, at the latest.
TEST_F(LossLeadTest, KeyDeletedOnAMajority) {
  ExpectLeadAfter(client_, "key deleted on a majority", [this] {
    OnMajority([](RedisServer& node) { node.Command({"DEL", "lock:a"}); });
  });
}

TEST(LossLead, MajorityPartitioned) {
  if (!FarNode::Possible()) GTEST_SKIP() << "needs root, for networks of its own";
  std::vector<std::unique_ptr<FarNode>> nodes;
  ClientOptions options{.new_installation = true};
  for (int i = 0; i < 3; ++i) {
    nodes.push_back(std::make_unique<FarNode>());
    ASSERT_TRUE(nodes.back()->good());
    options.nodes.push_back(nodes.back()->url());
  }
  const BlockingClient client = NewImpatientClient(options);
  ExpectLeadAfter(client, "majority partitioned", [&] {
    for (int i = 0; i < 2; ++i) ASSERT_TRUE(nodes[i]->CutOff());
  });
}

// What a holder in another process saw of its lock.
struct Sight {
  std::atomic<bool> held = false;
  std::atomic<bool> resumed = false;  // Set by the process that resumes the holder.
  std::atomic<bool> claimed = false;  // The lock claimed to be valid after the resume.
  std::atomic<TimePoint> told = TimePoint::max();
};

int HoldAndLook(const std::vector<std::string>& urls, Sight& sight) {
  auto lock = NewClient({.nodes = urls}).Acquire("a", {.ttl = 1s, .auto_extend = true});
  if (!lock.ok()) return 1;
  const std::stop_callback on_loss(lock->lost(), [&] { sight.told = net::Now(); });
  sight.held = true;
  const bool ended = Eventually([&] {
    // Read `resumed` first, so that a validity from before the stop is not counted.
    const bool resumed = sight.resumed;
    if (lock->valid_for() > 0s && resumed) sight.claimed = true;
    return sight.told.load() != TimePoint::max();
  });
  return ended && lock->valid_for() == 0s ? 0 : 1;
}

// No timer fires in a stopped process, which must notice the loss as soon as it resumes.
TEST(LossLead, ProcessStoppedPastTheTtl) {
  Nodes nodes(3);
  void* memory =
      mmap(nullptr, sizeof(Sight), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  ASSERT_NE(memory, MAP_FAILED);
  Sight& sight = *new (memory) Sight;
  const pid_t holder = fork();
  if (holder == 0) _exit(HoldAndLook(nodes.urls(), sight));
  EXPECT_TRUE(Eventually([&] { return sight.held.load(); }));
  kill(holder, SIGSTOP);
  waitpid(holder, nullptr, WUNTRACED);
  EXPECT_TRUE(nodes.AwaitNoKey("lock:a"));
  const TimePoint resumed = net::Now();
  sight.resumed = true;
  kill(holder, SIGCONT);
  int status = -1;
  waitpid(holder, &status, 0);
  EXPECT_EQ(status, 0);
  EXPECT_FALSE(sight.claimed);
  const auto late = duration_cast<milliseconds>(sight.told.load() - resumed);
  std::printf("[ lead     ] process stopped past the ttl: told %d ms after it was resumed\n",
              static_cast<int>(late.count()));
  EXPECT_LT(late, 5s);
  munmap(memory, sizeof(Sight));
}

}  // namespace
}  // namespace holdfast::testing::loss_lead_test
