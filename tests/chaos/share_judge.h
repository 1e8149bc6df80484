// Whether the holds of one name are what readers, writers and permits promise.
#ifndef HOLDFAST_TESTS_CHAOS_SHARE_JUDGE_H_
#define HOLDFAST_TESTS_CHAOS_SHARE_JUDGE_H_

#include <string>
#include <vector>

#include "chaos/ledger.h"

namespace holdfast::testing {

// Checks that there are at most `permits` holders, no two holders share a slot, and a writer is
// alone. A fence must exceed the fences of all earlier conflicting holders, and of all holders that
// had the lock before the request. `permits` is 0 for readers and writers.
std::vector<std::string> ShareViolations(std::vector<Hold> holds, int permits);

int MostAtOnce(std::vector<Hold> holds);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_SHARE_JUDGE_H_
