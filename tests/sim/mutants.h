// Deliberate faults, one for each rule in docs/internals, which prove that the checks can fail. A
// program that links holdfast_core_mutants can switch the faults on at run time.
#ifndef HOLDFAST_TESTS_SIM_MUTANTS_H_
#define HOLDFAST_TESTS_SIM_MUTANTS_H_

#include <span>
#include <string_view>

#include "scripts/scripts.h"

namespace holdfast::mutants {

struct Mutant {
  std::string_view name;
  std::string_view description;  // Which rule the mutant breaks, and how.
  // The fault is in the inputs of lib/lock/core, not in lib/, so the simulator injects it.
  bool environment = false;
};

std::span<const Mutant> All();

inline constexpr int kNone = -1;
extern int selected;  // Position in All(), or kNone.
inline bool On(int index) { return selected == index; }

// Enables only the mutant `name`, or none for "". Returns false if there is no such mutant.
bool Select(std::string_view name);

// Returns the script as the selected mutant changes it, or else the original.
const core::Script& ScriptOf(const core::Script& script);

}  // namespace holdfast::mutants

#endif  // HOLDFAST_TESTS_SIM_MUTANTS_H_
