// Checks the ledger against the guarantees of a lock.
#ifndef HOLDFAST_TESTS_CHAOS_JUDGES_JUDGE_H_
#define HOLDFAST_TESTS_CHAOS_JUDGES_JUDGE_H_

#include "chaos/ledger.h"

namespace holdfast::testing {

// The guarantee to check. If node clocks step, two clients may hold a lock at once, but tokens are
// still unique and increasing.
enum class Promise { kExclusive, kTokens };

// Checks for each name that holds do not overlap, tokens strictly increase from hold to hold, the
// counter lost no update, and the fenced value never went back. A broken lock may overlap with
// later holds, but only for its ttl. Returns the violations as text. The ledger must be complete.
std::vector<std::string> Violations(Ledger& ledger, Promise promise = Promise::kExclusive);

// Returns the `keys` that a node should not have long after the last client has ended.
std::vector<std::string> LeftBehind(const std::vector<std::string>& keys);

// Whether the holds of one name are what readers, writers and permits promise.

// Checks that there are at most `permits` holders, no two holders share a slot, and a writer is
// alone. A fence must exceed the fences of all earlier conflicting holders, and of all holders that
// had the lock before the request. `permits` is 0 for readers and writers.
std::vector<std::string> ShareViolations(std::vector<Hold> holds, int permits);

int MostAtOnce(std::vector<Hold> holds);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_JUDGES_JUDGE_H_
