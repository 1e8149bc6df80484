#include "sim/mutants.h"

#include <algorithm>
#include <map>
#include <string>

#include "table.h"

namespace holdfast::mutants {
namespace {

// Returns the position at which the line with this index begins.
std::size_t StartOfLine(std::string_view text, std::size_t index) {
  std::size_t start = 0;
  for (std::size_t line = 0; line < index; ++line) start = text.find('\n', start) + 1;
  return start;
}

class MutatedScript {
 public:
  MutatedScript(const core::Script& intact, std::span<const ScriptEdit> edits)
      : sha1_(std::to_string(selected) + "-" + std::string(intact.name)), text_(intact.Text()) {
    for (const ScriptEdit& edit : edits) {
      if (edit.script_name != intact.name) continue;
      const std::size_t start = StartOfLine(text_, edit.first_line);
      const std::size_t end = StartOfLine(text_, edit.first_line + edit.line_count);
      text_.replace(start, end - start, edit.inserted);
    }
    piece_ = text_;
    script_ = {.name = intact.name, .sha1 = sha1_, .pieces = &piece_};
  }
  MutatedScript(const MutatedScript&) = delete;
  MutatedScript& operator=(const MutatedScript&) = delete;

  const core::Script& script() const { return script_; }

 private:
  std::string sha1_;  // This is fake, but unique.
  std::string text_;
  std::string_view piece_;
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
  const auto edits = std::ranges::equal_range(kScriptEdits, selected, {}, &ScriptEdit::mutant);
  const auto edit = std::ranges::find(edits, script.name, &ScriptEdit::script_name);
  if (edit == edits.end()) return script;
  return mutated.try_emplace(&*edit, script, edits).first->second.script();
}

}  // namespace holdfast::mutants
