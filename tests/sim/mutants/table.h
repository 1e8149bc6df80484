// What mutate writes beside the mutated files.
#ifndef HOLDFAST_TESTS_SIM_MUTANTS_TABLE_H_
#define HOLDFAST_TESTS_SIM_MUTANTS_TABLE_H_

#include <span>

#include "lock/core/scripts/scripts.h"
#include "sim/mutants.h"

namespace holdfast::mutants {

struct MutatedScript {
  int mutant;
  core::Script script;  // Has a fake but unique SHA-1.
};

extern const std::span<const Mutant> kMutants;
extern const std::span<const MutatedScript> kMutatedScripts;

}  // namespace holdfast::mutants

#endif  // HOLDFAST_TESTS_SIM_MUTANTS_TABLE_H_
