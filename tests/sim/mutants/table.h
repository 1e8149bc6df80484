// What mutate writes beside the mutated files.
#ifndef HOLDFAST_TESTS_SIM_MUTANTS_TABLE_H_
#define HOLDFAST_TESTS_SIM_MUTANTS_TABLE_H_

#include <cstddef>
#include <span>
#include <string_view>

#include "sim/mutants.h"

namespace holdfast::mutants {

// How a mutant changes the text of one script. Whole texts would take long to compile.
struct ScriptEdit {
  int mutant;
  std::string_view script_name;
  std::size_t intact_size;  // The length of the text that the edit applies to.
  std::size_t start;
  std::size_t removed_size;
  std::string_view inserted;
};

extern const std::span<const Mutant> kMutants;
extern const std::span<const ScriptEdit> kScriptEdits;  // Sorted by mutant.

}  // namespace holdfast::mutants

#endif  // HOLDFAST_TESTS_SIM_MUTANTS_TABLE_H_
