#include "load/worker.h"

#include <time.h>

#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <sstream>
#include <string>

#include "load/allocations.h"
#include "load/busy_lock.h"
#include "load/cache_misses.h"
#include "load/contender.h"
#include "load/contestant.h"
#include "load/die.h"
#include "load/holder.h"
#include "load/limit.h"
#include "load/ring.h"

namespace holdfast::bench {
namespace {

// Writes the answer to `order`, whose first word has been read. Returns false for an unknown order.
using Handler =
    std::function<bool(const std::string& word, std::istream& order, std::ostream& answer)>;

double CpuSeconds() {
  timespec time;
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) * 1e-9;
}

int ReadNumber(std::istream& order) {
  int number = 0;
  if (!(order >> number)) Die("a number is missing in an order");
  return number;
}

void WriteNanoseconds(std::ostream& answer, const char* name, const Durations& durations) {
  answer << ", \"" << name << "\": [";
  const char* separator = "";
  for (Clock::duration duration : durations) {
    answer << separator << std::chrono::nanoseconds(duration).count();
    separator = ", ";
  }
  answer << "]";
}

template <class Work>
void Measure(std::ostream& answer, Work work) {
  const std::uint64_t allocations = AllocationsOfThisThread();
  const double cpu = CpuSeconds();
  const Clock::time_point start = Clock::now();
  work();
  const std::chrono::duration<double> seconds = Clock::now() - start;
  answer << "{\"seconds\": " << seconds.count() << ", \"cpu\": " << CpuSeconds() - cpu
         << ", \"allocations\": " << AllocationsOfThisThread() - allocations;
}

void Pairs(Contestant& contestant, std::istream& order, std::ostream& answer) {
  const int in_flight = ReadNumber(order);
  const int count = ReadNumber(order);
  Times times;
  times.acquires.reserve(static_cast<std::size_t>(count));
  times.pairs.reserve(static_cast<std::size_t>(count));
  contestant.Prepare(in_flight);
  Measure(answer, [&] { contestant.RunPairs(in_flight, count, times); });
  WriteNanoseconds(answer, "acquires", times.acquires);
  WriteNanoseconds(answer, "pairs", times.pairs);
  answer << "}";
}

bool HandlePairs(Contestant& contestant, const std::string& word, std::istream& order,
                 std::ostream& answer) {
  if (word == "pairs") {
    Pairs(contestant, order, answer);
  } else if (word == "drain") {
    contestant.Drain();
    answer << "{}";
  } else {
    return false;
  }
  return true;
}

Handler HandlerOf(std::shared_ptr<Contestant> contestant) {
  contestant->Drain();  // Connects, and takes no lock: others may be about to do the same.
  return [contestant](const std::string& word, std::istream& order, std::ostream& answer) {
    return HandlePairs(*contestant, word, order, answer);
  };
}

Handler AsyncHandler(const Setup& setup) {
  const std::shared_ptr<VersatileContestant> client = MakeAsync(setup);
  return [client, handle_pairs = HandlerOf(client)](const std::string& word, std::istream& order,
                                                    std::ostream& answer) {
    if (word == "operation") {
      client->SetOperation({.names = ReadNumber(order),
                            .permits = ReadNumber(order),
                            .is_reader = ReadNumber(order) != 0,
                            .extensions = ReadNumber(order)});
    } else if (word == "occupy") {
      client->Occupy(ReadNumber(order));
    } else {
      return handle_pairs(word, order, answer);
    }
    answer << "{}";
    return true;
  };
}

Handler CacheHandler(const Setup& setup) {
  auto misses = std::make_shared<CacheMisses>(setup);
  return [misses](const std::string& word, std::istream& order, std::ostream& answer) {
    if (word != "miss") return false;
    answer << "{\"computations\": " << misses->MissTogether(ReadNumber(order)) << "}";
    return true;
  };
}

Handler LimitHandler(const Setup& setup, Limit::Protocol protocol) {
  auto limit = std::make_shared<Limit>(setup, protocol);
  return [limit](const std::string& word, std::istream& order, std::ostream& answer) {
    if (word != "acquire" && word != "release") return HandlePairs(*limit, word, order, answer);
    const int names = ReadNumber(order);
    word == "acquire" ? limit->AcquireAll(names) : limit->ReleaseAll(names);
    answer << "{}";
    return true;
  };
}

void WriteContention(std::ostream& answer, const Contention& contention) {
  answer << "{\"failed\": " << contention.failed << ", \"holds\": [";
  const char* separator = "";
  const auto instant = [](Clock::time_point time) {
    return std::chrono::nanoseconds(time.time_since_epoch()).count();
  };
  for (const Contention::Hold& hold : contention.holds) {
    answer << separator << "[" << instant(hold.asked) << ", " << instant(hold.acquired) << ", "
           << instant(hold.released) << ", " << hold.slot << ", " << hold.name << "]";
    separator = ", ";
  }
  answer << "]}";
}

template <class Contending>
Handler ContenderHandler(const std::shared_ptr<Contending>& contender) {
  return [contender](const std::string& word, std::istream& order, std::ostream& answer) {
    if (word != "contend") return false;
    const std::chrono::seconds seconds(ReadNumber(order));
    const std::chrono::microseconds hold(ReadNumber(order));
    WriteContention(answer, contender->Contend(Clock::now() + seconds, hold));
    return true;
  };
}

Handler ScatteredHandler(const Setup& setup) {
  auto contender = std::make_shared<Contender>(setup, AcquireOptions());
  return [contender](const std::string& word, std::istream& order, std::ostream& answer) {
    if (word != "contend") return false;
    const std::chrono::seconds seconds(ReadNumber(order));
    const std::chrono::microseconds hold(ReadNumber(order));
    const int names = ReadNumber(order);
    WriteContention(answer, contender->Contend(Clock::now() + seconds, hold, names));
    return true;
  };
}

Handler BusyLockHandler(const Setup& setup, BusyLock::Calls calls) {
  auto lock = std::make_shared<BusyLock>(setup, calls);
  return [lock](const std::string& word, std::istream& order, std::ostream& answer) {
    if (word != "compete") return false;
    const int threads = ReadNumber(order);
    const std::chrono::seconds seconds(ReadNumber(order));
    const std::chrono::microseconds hold(ReadNumber(order));
    WriteContention(answer, lock->Compete(threads, Clock::now() + seconds, hold));
    return true;
  };
}

Handler HolderHandler(const Setup& setup) {
  return [setup, crowd = std::shared_ptr<Crowd>(), hoard = std::shared_ptr<Hoard>()](
             const std::string& word, std::istream& order, std::ostream& answer) mutable {
    const int count = ReadNumber(order);
    if (word == "crowd") {
      crowd = std::make_shared<Crowd>(setup, count);
      answer << "{}";
    } else if (word == "hoard") {
      hoard = std::make_shared<Hoard>(setup, count);
      answer << "{}";
    } else if (word == "once") {
      UseNamesOnce(setup, count);
      answer << "{}";
    } else if (word == "stay") {
      const CrowdLoad load = crowd->WaitFor(std::chrono::seconds(count));
      answer << "{\"cpu_share\": " << load.cpu_share << ", \"grown_bytes\": " << load.grown_bytes
             << "}";
    } else if (word == "hold") {
      const HoldingLoad load = HoldMany(setup, count, std::chrono::seconds(ReadNumber(order)));
      answer << "{\"cpu_share\": " << load.cpu_share << ", \"lost\": " << load.lost
             << ", \"bytes_per_lock\": " << load.bytes_per_lock << "}";
    } else if (word == "wait") {
      answer << "{\"bytes_per_waiter\": " << BytesPerWaiter(setup, count) << "}";
    } else {
      return false;
    }
    return true;
  };
}

Handler MakeHandler(std::string_view kind, const Setup& setup) {
  const auto contender = [&](const AcquireOptions& options) {
    return ContenderHandler(std::make_shared<Contender>(setup, options));
  };
  if (kind == "limit") return LimitHandler(setup, Limit::Protocol::kHoldfast);
  if (kind == "plain") return LimitHandler(setup, Limit::Protocol::kPlain);
  if (kind == "async") return AsyncHandler(setup);
  if (kind == "blocking") return HandlerOf(MakeBlocking(setup, Calls::kOwnName));
  if (kind == "scoped") return HandlerOf(MakeBlocking(setup, Calls::kScoped));
  if (kind == "hot") return HandlerOf(MakeBlocking(setup, Calls::kOneName));
  if (kind == "atomize") return HandlerOf(MakeBlocking(setup, Calls::kAtomize));
  if (kind == "background") return HandlerOf(MakeBlocking(setup, Calls::kAtomizeInBackground));
  if (kind == "contender") return contender({});
  if (kind == "pausing") {
    Setup pausing = setup;
    pausing.pause_for_pollers = PauseForPollers::kAlways;
    return MakeHandler("contender", pausing);
  }
  if (kind == "permit") return contender({.max_holders = 4});
  if (kind == "polling") return contender({.fair = false});
  if (kind == "scattered") return ScatteredHandler(setup);
  if (kind == "busy") return BusyLockHandler(setup, BusyLock::Calls::kAtomize);
  if (kind == "sharing") return BusyLockHandler(setup, BusyLock::Calls::kSharedGrant);
  if (kind == "ring") return ContenderHandler(std::make_shared<Ring>(setup));
  if (kind == "holder") return HolderHandler(setup);
  if (kind == "cache") return CacheHandler(setup);
  Die("unknown kind of worker '" + std::string(kind) + "'");
}

}  // namespace

int RunWorker(std::string_view kind, const Setup& setup) {
  const Handler handle = MakeHandler(kind, setup);
  std::cout << "{}" << std::endl;
  std::string line;
  while (std::getline(std::cin, line)) {
    std::istringstream order(line);
    std::ostringstream answer;
    std::string word;
    order >> word;
    if (!handle(word, order, answer)) Die("unknown order '" + line + "'");
    std::cout << answer.str() << std::endl;
  }
  return 0;
}

}  // namespace holdfast::bench
