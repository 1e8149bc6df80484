// What mutate writes beside the mutated files.
#ifndef HOLDFAST_TESTS_SIM_MUTANTS_TABLE_H_
#define HOLDFAST_TESTS_SIM_MUTANTS_TABLE_H_

#include <cstddef>
#include <span>
#include <string_view>

#include "sim/mutants.h"

namespace holdfast::mutants {

// Replaces some lines of one script. Whole texts would take long to compile.
struct ScriptEdit {
  int mutant;
  std::string_view script_name;
  std::size_t first_line;  // Counted from 0.
  std::size_t line_count;
  std::string_view inserted;
};

extern const std::span<const Mutant> kMutants;
// These are sorted by mutant. The edits of one script go from its last line to its first.
extern const std::span<const ScriptEdit> kScriptEdits;

}  // namespace holdfast::mutants

#endif  // HOLDFAST_TESTS_SIM_MUTANTS_TABLE_H_
