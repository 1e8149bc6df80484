// The parts that scripts/bench puts together:
//   holdfast_bench [GOOGLE-BENCHMARK-OPTION...]
//       the core by itself; where HOLDFAST_BENCH_NODES names servers (URL URL,URL,URL: sets of
//       nodes), also pairs on them; where HOLDFAST_BENCH_CLUSTER does, on its seats
//   holdfast_bench worker KIND URL,URL HOW   (load/worker.h)
//       HOW is fenced, lean, seats (of the cluster that the URLs name), impatient (with the
//       library's own timeout), sleeping (without busy polling), or fresh, waited or service
//       (Habit in load/setup.h). Join several with +.
//   holdfast_bench proxy PORT                (load/delay_proxy.h)
#include <signal.h>
#include <sys/prctl.h>

#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_split.h"
#include "benchmark/benchmark.h"
#include "cli/common/process.h"
#include "load/delay_proxy.h"
#include "load/die.h"
#include "load/setup.h"
#include "load/worker.h"
#include "micro/register.h"

namespace holdfast::bench {
namespace {

Setup ReadSetup(std::string_view urls, const std::string& how) {
  Setup setup = {.urls = SplitUrls(urls)};
  for (const absl::string_view word : absl::StrSplit(how, '+')) {
    if (word == "lean") {
      setup.fencing = false;
    } else if (word == "seats") {
      setup.cluster = true;
    } else if (word == "impatient") {
      setup.patient = false;
    } else if (word == "sleeping") {
      setup.busy_poll = false;
    } else if (word == "fresh") {
      setup.habit = Habit::kFresh;
    } else if (word == "waited") {
      setup.habit = Habit::kWaited;
    } else if (word == "service") {
      setup.habit = Habit::kService;
    } else if (word != "fenced") {
      Die("unknown word '" + std::string(word) + "'; bench/main.cc lists the known ones");
    }
  }
  return setup;
}

int Main(int argc, char** argv) {
  const std::vector<std::string_view> words(argv + 1, argv + argc);
  if (words.size() == 4 && words[0] == "worker") {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    return RunWorker(words[1], ReadSetup(words[2], std::string(words[3])));
  }
  if (words.size() == 2 && words[0] == "proxy") {
    return RunDelayProxy(PortOf(":" + std::string(words[1])));
  }
  benchmark::Initialize(&argc, argv);
  if (benchmark::ReportUnrecognizedArguments(argc, argv)) return 64;
  RegisterPairs();
  benchmark::RunSpecifiedBenchmarks();
  return 0;
}

}  // namespace
}  // namespace holdfast::bench

int main(int argc, char** argv) {
  holdfast::cli::OccupyStandardStreams();
  return holdfast::bench::Main(argc, argv);
}
