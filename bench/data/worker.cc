// The main program of holdfast_bench_data and holdfast_bench_hiredis:
//   PROGRAM CALL CALLERS VALUE_BYTES PORT [async] [cluster] [sleeping]
// It prints {} when it is ready, and then runs a turn for each line of standard input:
//   time MILLISECONDS
//   count CALLS
// It answers with a line of JSON: calls, seconds, cpu (the seconds of all threads) and kept_bytes
// (by how much the allocated memory has grown).
#include <malloc.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <iostream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "data/load.h"
#include "load/die.h"

namespace holdfast::bench {
namespace {

std::vector<std::string> NumberedKeys(const std::string& prefix) {
  std::vector<std::string> keys;
  for (std::size_t i = 0; i < kKeyCount; ++i) keys.push_back(prefix + std::to_string(i));
  return keys;
}

Workload ReadWorkload(const std::vector<std::string>& words) {
  if (words.size() < 4) Die("too few arguments; bench/data/worker.cc lists them");
  return {.call = words[0],
          .callers = std::stoi(words[1]),
          .port = std::stoi(words[3]),
          .is_async = std::ranges::contains(words, "async"),
          .is_cluster = std::ranges::contains(words, "cluster"),
          .busy_poll = !std::ranges::contains(words, "sleeping"),
          .value = std::string(std::stoul(words[2]), 'v'),
          .read_keys = NumberedKeys("read:"),
          .written_keys = NumberedKeys("write:")};
}

Turn ReadTurn(const std::string& order, std::size_t number) {
  if (order == "time") return Turn(std::chrono::milliseconds(number));
  if (order == "count") return Turn(number);
  Die("unknown order '" + order + "'");
}

std::int64_t AllocatedBytes() {
  const struct mallinfo2 info = mallinfo2();
  return static_cast<std::int64_t>(info.uordblks + info.hblkhd);
}

// Callgrind finds this function by its name (driver/measures/counts.py).
[[gnu::noinline]] void MeasureTurn(const Load& load, const std::string& order, std::size_t number) {
  const std::int64_t bytes_before = AllocatedBytes();
  const std::clock_t cpu_before = std::clock();
  const Clock::time_point start = Clock::now();
  Turn turn = ReadTurn(order, number);
  load(turn);
  const std::chrono::duration<double> seconds = Clock::now() - start;
  const double cpu = static_cast<double>(std::clock() - cpu_before) / CLOCKS_PER_SEC;
  std::cout << "{\"calls\": " << turn.calls() << ", \"seconds\": " << seconds.count()
            << ", \"cpu\": " << cpu << ", \"kept_bytes\": " << AllocatedBytes() - bytes_before
            << "}" << std::endl;
}

int Main(const std::vector<std::string>& words) {
  const Workload workload = ReadWorkload(words);
  const Load load = MakeLoad(workload);
  std::cout << "{}" << std::endl;
  std::string order;
  std::size_t number = 0;
  while (std::cin >> order >> number) MeasureTurn(load, order, number);
  return 0;
}

}  // namespace

Load OnThreads(int callers, BlockingCall call) {
  return [callers, call = std::move(call)](Turn& turn) {
    const auto repeat = [&](int caller) {
      while (const auto key = turn.NextKey()) call(caller, *key);
    };
    std::vector<std::jthread> others;
    for (int caller = 1; caller < callers; ++caller) others.emplace_back(repeat, caller);
    repeat(0);
  };
}

void Expect(bool is_right) {
  if (!is_right) Die("a call returned a wrong result");
}

}  // namespace holdfast::bench

int main(int argc, char** argv) { return holdfast::bench::Main({argv + 1, argv + argc}); }
