// Processes that pass a turn on by messages, without any lock: nothing on these nodes is quicker.
#ifndef HOLDFAST_BENCH_LOAD_RING_H_
#define HOLDFAST_BENCH_LOAD_RING_H_

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "hiredis/hiredis.h"
#include "load/contender.h"
#include "load/setup.h"

namespace holdfast::bench {

class Ring {
 public:
  // Takes the next place in the ring.
  explicit Ring(const Setup& setup);

  // Repeatedly keeps the turn for `hold` and passes it on, until `end`. A turn begins when a quorum
  // of nodes has announced it.
  Contention Contend(Clock::time_point end, std::chrono::microseconds hold);

 private:
  struct Free {
    void operator()(redisContext* context) const { redisFree(context); }
  };
  using Connection = std::unique_ptr<redisContext, Free>;

  static Connection Connect(const std::string& url);
  static long long Ask(const Connection& connection, const char* command);
  bool Await(Clock::time_point end);
  void Read(redisContext& connection);
  void PassOn();

  std::vector<Connection> commands_;
  std::vector<Connection> messages_;
  long long place_ = 0;
  long long size_ = 0;
  long long turn_ = 0;
  std::size_t heard_ = 0;  // How many nodes have told of this turn.
};

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_RING_H_
