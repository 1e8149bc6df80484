// Whether the holds of one name are what readers, writers and permits promise.
#ifndef HOLDFAST_TESTS_CHAOS_SHARE_JUDGE_H_
#define HOLDFAST_TESTS_CHAOS_SHARE_JUDGE_H_

#include <string>
#include <vector>

#include "chaos/ledger.h"

namespace holdfast::testing {

// Never more than `permits` holders, two on a slot, or a writer beside anybody. A fence is above
// those of all earlier holders that its holder excludes, and of all that had the lock before it was
// asked for. `permits` is 0 for readers and writers.
std::vector<std::string> ShareViolations(std::vector<Hold> holds, int permits);

int MostAtOnce(std::vector<Hold> holds);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_SHARE_JUDGE_H_
