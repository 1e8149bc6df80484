#include "sim/mutants.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>

#include "table.h"

namespace holdfast::mutants {
namespace {

class MutatedScript {
 public:
  MutatedScript(const core::Script& intact, const ScriptEdit& edit)
      : sha1_(std::to_string(edit.mutant) + "-" + std::string(intact.name)), text_(intact.text) {
    if (text_.size() != edit.intact_size) {
      std::fprintf(stderr, "mutate and embed.cmake disagree on the script %s\n", sha1_.c_str());
      std::abort();
    }
    text_.replace(edit.start, edit.removed_size, edit.inserted);
    script_ = {.name = intact.name, .sha1 = sha1_, .text = text_};
  }
  MutatedScript(const MutatedScript&) = delete;
  MutatedScript& operator=(const MutatedScript&) = delete;

  const core::Script& script() const { return script_; }

 private:
  std::string sha1_;  // This is fake, but unique.
  std::string text_;
  core::Script script_;
};

}  // namespace

int selected = kNone;

std::span<const Mutant> All() { return kMutants; }

bool Select(std::string_view name) {
  const auto found = std::find_if(kMutants.begin(), kMutants.end(),
                                  [name](const Mutant& mutant) { return mutant.name == name; });
  const bool known = found != kMutants.end();
  selected = known ? static_cast<int>(found - kMutants.begin()) : kNone;
  return known || name.empty();
}

const core::Script& ScriptOf(const core::Script& script) {
  static std::map<const ScriptEdit*, MutatedScript> mutated;
  const auto first = std::ranges::lower_bound(kScriptEdits, selected, {}, &ScriptEdit::mutant);
  const auto end = std::ranges::upper_bound(kScriptEdits, selected, {}, &ScriptEdit::mutant);
  for (const ScriptEdit& edit : std::span(first, end)) {
    if (edit.script_name != script.name) continue;
    return mutated.try_emplace(&edit, script, edit).first->second.script();
  }
  return script;
}

}  // namespace holdfast::mutants
