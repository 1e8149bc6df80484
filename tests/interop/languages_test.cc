// C++, Node, Python and the program increment a counter that nothing but their lock protects.
#include <iostream>

#include "absl/strings/str_join.h"
#include "support/clients.h"
#include "support/googletest.h"
#include "support/process.h"

namespace holdfast::testing::languages_test {
namespace {

// Each worker notes in `ledger` that it has entered, with the counter that it has read. It writes
// the counter, and notes that it leaves. All workers end when the file `stop` exists.
constexpr char kNode[] = R"(tar -xf "$PACKAGES"/holdfast-*.tgz && exec node -e '
  const fs = require("fs"), locks = require("./package").open();
  (async () => {
    while (!fs.existsSync("stop")) await locks.using("counter", {wait: Infinity}, async (lock) => {
      const count = Number(await fs.promises.readFile("counter", "utf8"));
      fs.appendFileSync("ledger", `node ${lock.fence} ${count} `);
      await fs.promises.writeFile("counter", `${count + 1}\n`);
      fs.appendFileSync("ledger", "leaves\n");
    });
  })();')";
constexpr char kPython[] = R"(/usr/bin/python3 -m zipfile -e "$PACKAGES"/*.whl . &&
exec /usr/bin/python3 -c '
import math, pathlib, holdfast
locks, counter, ledger = holdfast.Client(), pathlib.Path("counter"), open("ledger", "a")
while not pathlib.Path("stop").exists():
    with locks.lock("counter", wait=math.inf) as lock:
        count = int(counter.read_text())
        print("python", lock.fence, count, end=" ", file=ledger, flush=True)
        counter.write_text(f"{count + 1}\n")
        print("leaves", file=ledger, flush=True)')";
constexpr char kShell[] = R"(until [ -e stop ]; do
  "$PROGRAM" run counter -- sh -ec 'read -r count <counter
    printf "shell $HOLDFAST_FENCE $count " >>ledger
    echo $((count + 1)) >counter
    echo leaves >>ledger' || exit
done)";

class LanguagesTest : public ::testing::Test {
 protected:
  Process Start(const std::string& script) const {
    return Process({"sh", "-c", "cd \"$0\" && " + script, dir_.path()},
                   {"HOLDFAST_NODES=" + absl::StrJoin(nodes_.urls(), ","),
                    "PACKAGES=" HOLDFAST_BINDINGS, "PROGRAM=" HOLDFAST_PROGRAM});
  }

  void CountInCpp(const BlockingClient& client, const std::stop_token& stop) const {
    while (true) {
      const auto lock =
          client.Acquire("counter", {.wait = kWaitForever, .auto_extend = true}, stop);
      if (!lock.ok()) break;
      int count = -1;
      std::ifstream(dir_.File("counter")) >> count;
      std::ofstream ledger(dir_.File("ledger"), std::ios::app);
      ledger << "c++ " << lock->fence() << " " << count << " " << std::flush;
      std::ofstream(dir_.File("counter")) << count + 1 << "\n";
      ledger << "leaves" << std::endl;
    }
  }

  // Checks the complete entries of the ledger, and returns the turns of each worker from `first`
  // on.
  std::map<std::string, int> Turns(int first) {
    std::map<std::string, int> turns;
    std::ifstream ledger(dir_.File("ledger"));
    std::string who, leaves;
    std::uint64_t fence = 0, last_fence = 0;
    int count = 0;
    for (entries_ = 0; ledger >> who >> fence >> count >> leaves && !ledger.eof(); ++entries_) {
      EXPECT_TRUE(leaves == "leaves" && count == entries_) << who << " overlaps at " << entries_;
      EXPECT_GT(fence, std::exchange(last_fence, fence)) << who;
      if (entries_ >= first) ++turns[who];
    }
    return turns;
  }

  bool AllHaveTurnsFrom(int first) {
    const auto enough = [](const auto& worker) { return worker.second >= 25; };
    const auto done = [&] { return std::ranges::count_if(Turns(first), enough) == 4; };
    return Eventually([&] { return done() || HasFailure(); }, 4 * kPatience);
  }

  Nodes nodes_{3};
  TempDir dir_;
  int entries_ = 0;
};

TEST_F(LanguagesTest, ShareOneLockWhileAServerIsKilled) {
  dir_.Write("counter", "0\n");
  Process workers[] = {Start(kNode), Start(kPython), Start(kShell)};
  const BlockingClient client = NewClient(nodes_);
  {
    const std::jthread cpp([&](const std::stop_token& stop) { CountInCpp(client, stop); });
    EXPECT_TRUE(AllHaveTurnsFrom(0));
    nodes_[0].Kill();
    Turns(0);
    EXPECT_TRUE(AllHaveTurnsFrom(entries_));
  }
  dir_.Write("stop", "");
  for (Process& worker : workers) {
    const Finished end = worker.Wait();
    EXPECT_EQ(end.exit_status, 0) << end;
  }
  std::cout << "turns: " << ::testing::PrintToString(Turns(0)) << "\n";
  int counter = 0;
  std::ifstream(dir_.File("counter")) >> counter;
  EXPECT_EQ(counter, entries_);
}

}  // namespace
}  // namespace holdfast::testing::languages_test
