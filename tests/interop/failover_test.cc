// With only minTtl, the holders of all interfaces survive a planned failover of a managed service.
#include <atomic>
#include <future>
#include <latch>

#include "holdfast/sync.h"
#include "holdfast/sync/cache.h"
#include "support/clients.h"
#include "support/managed_service.h"
#include "support/process.h"
#include "support/status_matchers.h"

namespace holdfast::testing::failover_test {
namespace {

// Each holds a lock until the file `stop` exists, and fails if it has lost the lock.
constexpr char kNode[] = R"(tar -xf "$PACKAGES"/holdfast-*.tgz && exec node -e '
  const fs = require("fs"), { setTimeout } = require("timers/promises");
  const locks = require("./package").open();
  console.log("ready");
  (async () => {
    while (!fs.existsSync("start")) await setTimeout(20);
    await locks.using("node", {wait: Infinity}, async () => {
      while (!fs.existsSync("stop")) await setTimeout(20);
    });
    await locks.close();
  })();')";
constexpr char kPython[] = R"(/usr/bin/python3 -m zipfile -e "$PACKAGES"/*.whl . &&
exec /usr/bin/python3 -c '
import math, os, time, holdfast
with holdfast.Client() as locks:
    print("ready", flush=True)
    while not os.path.exists("start"): time.sleep(0.02)
    with locks.lock("python", wait=math.inf):
        while not os.path.exists("stop"): time.sleep(0.02)')";
constexpr char kShell[] = R"(echo ready; until [ -e start ]; do sleep 0.02; done
  exec "$PROGRAM" run shell -- sh -c 'until [ -e stop ]; do sleep 0.02; done')";

class MinTtlFailoverTest : public ::testing::Test {
 protected:
  MinTtlFailoverTest() {
    setenv("HOLDFAST_NODES", UrlWithTimeout(service_.address().url()).c_str(), 1);
    setenv("HOLDFAST_MIN_TTL", "30s", 1);
  }
  ~MinTtlFailoverTest() override {
    for (const char* name : {"HOLDFAST_NODES", "HOLDFAST_MIN_TTL"}) unsetenv(name);
  }

  Process Start(const std::string& script) const {
    Words variables = {"PACKAGES=" HOLDFAST_BINDINGS, "PROGRAM=" HOLDFAST_PROGRAM};
    for (const char* name : {"HOLDFAST_NODES", "HOLDFAST_MIN_TTL"}) {
      variables.push_back(std::string(name) + "=" + getenv(name));
    }
    return Process({"sh", "-c", "cd \"$0\" && " + script, dir_.path()}, variables);
  }

  // Returns the moment at which each lock expires, by the server's clock.
  std::map<std::string, std::string> Expiries() {
    std::map<std::string, std::string> expiries;
    std::istringstream keys(service_.master().Command({"KEYS", "lock:*"}));
    for (std::string key; std::getline(keys, key);) {
      expiries[key] = service_.master().Command({"PEXPIRETIME", key});
    }
    return expiries;
  }

  using Words = std::vector<std::string>;

  ManagedService service_{{"--rename-command", "CONFIG", ""}};
  TempDir dir_;
};

TEST_F(MinTtlFailoverTest, AllHoldersKeepTheirLocks) {
  ASSERT_EQ(Start("exec $PROGRAM init --new-installation").Wait().exit_status, 0);
  Process programs[] = {Start(kNode), Start(kPython), Start(kShell)};
  for (Process& program : programs) ASSERT_TRUE(program.WaitForOutput("ready"));
  const BlockingClient client = BlockingClient::Create(ConfigFromEnvironment()->locks).value();
  const BlockingCache cache = BlockingCache::Create(client, {.prefix = "price:"}).value();
  ASSERT_THAT(client.Acquire("first", {.wait = kPatience}), IsOk());

  dir_.Write("start", "");
  std::latch stop(1);
  std::atomic<std::size_t> working = 0;
  const auto work = [&] {
    ++working;
    stop.wait();
  };
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  Mutex mutex(client, "mutex");
  Leader leader(client, "leader");
  std::stop_source resign;
  const std::function<absl::Status()> holders[] = {
      Atomize(client, {.channel = "atomize"}, work),
      [&] { return RunOnce(client, "job", {.instant = now}, work); },
      [&] {
        mutex.lock();
        work();
        mutex.unlock();
        return mutex.status();
      },
      [&] {
        const auto lead = [&](const Term& term) {
          work();
          EXPECT_FALSE(term.stop().stop_requested());
          resign.request_stop();
        };
        return leader.Run(lead, resign.get_token());
      },
      [&] {
        const auto compute = [&] {
          work();
          return std::string("42");
        };
        return cache.GetOrCompute("EUR", {}, compute).status();
      }};
  std::vector<std::future<absl::Status>> results;
  for (const auto& holder : holders) results.push_back(std::async(std::launch::async, holder));
  const std::size_t count = std::size(programs) + std::size(holders);
  EXPECT_TRUE(Eventually([&] { return Expiries().size() == count; }));
  // The cache writes its claim after it has the lock, and stores no value if that write fails.
  EXPECT_TRUE(Eventually([&] { return working == std::size(holders); }));

  // The new master extends no lock for 12 s, which is longer than each default TTL.
  service_.FailOver();
  const auto at_failover = Expiries();
  const auto are_all_extended = [&] {
    const auto is_extended = [&](const auto& lock) {
      return lock.second > at_failover.at(lock.first);
    };
    return std::ranges::count_if(Expiries(), is_extended) == static_cast<std::ptrdiff_t>(count);
  };
  EXPECT_TRUE(Eventually(are_all_extended, 2 * kPatience));

  stop.count_down();
  dir_.Write("stop", "");
  for (auto& result : results) EXPECT_THAT(result.get(), IsOk());
  EXPECT_EQ(service_.master().Command({"GET", "price:EUR"}), "42");
  for (Process& program : programs) {
    const Finished end = program.Wait();
    EXPECT_EQ(end.exit_status, 0) << end;
  }
}

}  // namespace
}  // namespace holdfast::testing::failover_test
