// Shrinks a failing run.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_SHRINK_H_
#define HOLDFAST_TESTS_SIM_LOCKS_SHRINK_H_

#include "sim/locks/run.h"

namespace holdfast::core {

// Removes faults and time as long as `run` still fails. Any finding counts, since one cause can
// have many symptoms.
Plan Shrink(Plan plan, const std::function<Outcome(const Plan&)>& run);

// The command-line options that reproduce `plan`: "--seed 7 --length 812 --without 1-4,6".
std::string OptionsOf(const Plan& plan);

// Parses a list such as "1-4,6". Returns false if the list is malformed.
bool ReadNumbers(const std::string& text, std::set<int>& numbers);

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_SHRINK_H_
