// The names of a chaos run with several holders, and how each is used.
#ifndef HOLDFAST_TESTS_CHAOS_SHARE_USE_H_
#define HOLDFAST_TESTS_CHAOS_SHARE_USE_H_

#include <array>

namespace holdfast::testing {

struct ShareUse {
  const char* title = "";
  int permits = 0;
  bool readers = false;
  bool queues = true;
};

// By the number of the name. The exclusive lock shows what the faults cost any lock.
inline constexpr std::array<ShareUse, 6> kShareUses = {{
    {.title = "exclusive"},
    {.title = "readers, writers", .readers = true},
    {.title = "the same, polling", .readers = true, .queues = false},
    {.title = "2 permits", .permits = 2},
    {.title = "the same, polling", .permits = 2, .queues = false},
    {.title = "4 permits", .permits = 4},
}};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_SHARE_USE_H_
