// Writes the sources of lib/ with deliberate faults in them, each behind a condition, and a table
// of these:
//   mutate SOURCE_DIRECTORY LUA_DIRECTORY OUTPUT_DIRECTORY NAME.mutant...
// LUA_DIRECTORY has the whole scripts and parts that scripts/cmake/assemble_lua.cmake has written.
// A mutant is a text: lines that start with "# " say which rule it breaks; then come hunks, each
// with a line "--- lib/..." that names a file, the lines of it that are replaced behind a '-', and
// those that replace them behind a '+'. What is replaced are whole statements that nothing behind
// them refers to, and occur in the file once: a mutant whose lines are gone fails the build.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <iostream>
#include <map>
#include <ranges>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

using Lines = std::vector<std::string>;

struct Hunk {
  std::string file;
  Lines minus;
  Lines plus;
};

struct Mutant {
  std::string name;
  std::string description;
  std::vector<Hunk> hunks;
};

// Some lines of a file, and what mutants, by number, have in their place.
struct Place {
  Lines minus;
  std::map<int, Lines> plus;
};
using Places = std::map<std::size_t, Place>;  // By the first line.

[[noreturn]] void Fail(const std::string& why) {
  std::cerr << "mutate: " << why << "\n";
  std::exit(1);
}

Lines ReadLines(const std::filesystem::path& path) {
  std::ifstream file(path);
  if (!file) Fail("cannot read " + path.string());
  Lines lines;
  for (std::string line; std::getline(file, line);) lines.push_back(line);
  return lines;
}

// Leaves a file that has not changed as old as it was, so that it is not compiled again.
void Write(const std::filesystem::path& path, const std::string& text) {
  std::stringstream old;
  old << std::ifstream(path).rdbuf();
  if (std::filesystem::exists(path) && old.str() == text) return;
  if (!(std::ofstream(path) << text).flush()) Fail("cannot write " + path.string());
}

std::string Joined(const Lines& lines) {
  std::string text;
  for (const std::string& line : lines) text += line + "\n";
  return text;
}

Mutant ReadMutant(const std::filesystem::path& path) {
  Mutant mutant = {path.stem(), "", {}};
  for (const std::string& line : ReadLines(path)) {
    const auto where = [&] { return path.string() + ": " + line + ": "; };
    if (line.empty()) continue;
    if (line.starts_with("# ") && mutant.hunks.empty()) {
      mutant.description += (mutant.description.empty() ? "" : " ") + line.substr(2);
    } else if (line.starts_with("--- lib/")) {
      mutant.hunks.push_back({line.substr(4), {}, {}});
    } else if (mutant.hunks.empty() || (line.front() != '-' && line.front() != '+')) {
      Fail(where() + "is neither \"# \", \"--- lib/\", '-' nor '+'");
    } else {
      Hunk& hunk = mutant.hunks.back();
      if (line.front() == '-' && !hunk.plus.empty()) Fail(where() + "a '-' behind a '+'");
      (line.front() == '-' ? hunk.minus : hunk.plus).push_back(line.substr(1));
    }
  }
  if (mutant.description.empty()) Fail(path.string() + " does not say which rule it breaks");
  return mutant;
}

// Returns the position of the hunk's old lines, which must occur exactly once in `lines`.
std::size_t Find(const Lines& lines, const Hunk& hunk, const std::string& mutant) {
  const Lines& needle = hunk.minus;
  const auto where = [&] { return mutant + ".mutant, " + hunk.file; };
  if (needle.empty()) Fail(where() + ": a hunk without '-'");
  const auto found = std::search(lines.begin(), lines.end(), needle.begin(), needle.end());
  if (found == lines.end()) Fail(where() + " does not have these lines:\n" + Joined(needle));
  if (std::search(found + 1, lines.end(), needle.begin(), needle.end()) != lines.end()) {
    Fail(where() + " has these lines more than once:\n" + Joined(needle));
  }
  return static_cast<std::size_t>(found - lines.begin());
}

void Add(Places& places, std::size_t line, const Hunk& hunk, int number, const std::string& name) {
  Place& place = places.try_emplace(line, Place{hunk.minus, {}}).first->second;
  if (place.minus != hunk.minus || !place.plus.emplace(number, hunk.plus).second) {
    Fail(name + ".mutant, " + hunk.file + ": another hunk replaces some of these lines:\n" +
         Joined(hunk.minus));
  }
}

void CheckOverlaps(const Places& places, const std::string& file) {
  for (auto next = places.begin(); next != places.end();) {
    const auto place = next++;
    if (next == places.end() || place->first + place->second.minus.size() <= next->first) continue;
    Fail(file + ": mutants replace some of these lines, and not others:\n" +
         Joined(place->second.minus));
  }
}

std::string InCpp(const Place& place) {
  std::string text;
  for (const auto& [number, plus] : place.plus) {
    text +=
        (text.empty() ? "if (::holdfast::mutants::On(" : "} else if (::holdfast::mutants::On(") +
        std::to_string(number) + ")) {\n" + Joined(plus);
  }
  return text + "} else {\n" + Joined(place.minus) + "}\n";
}

// Returns the C++ file with the conditions of InCpp() at each place.
std::string Replaced(const Lines& lines, const Places& places) {
  std::string text;
  for (std::size_t i = 0; i < lines.size();) {
    const auto place = places.find(i);
    text += place == places.end() ? lines[i] + "\n" : InCpp(place->second);
    i += place == places.end() ? 1 : place->second.minus.size();
  }
  return text;
}

void WriteCore(const std::vector<Mutant>& mutants, const std::filesystem::path& source,
               const std::filesystem::path& output) {
  std::map<std::string, Places> files;
  for (std::size_t m = 0; m < mutants.size(); ++m) {
    for (const Hunk& hunk : mutants[m].hunks) {
      if (!hunk.file.ends_with(".cc")) continue;
      const Lines lines = ReadLines(source / hunk.file);
      Add(files[hunk.file], Find(lines, hunk, mutants[m].name), hunk, static_cast<int>(m),
          mutants[m].name);
    }
  }
  for (const auto& [file, places] : files) {
    CheckOverlaps(places, file);
    const std::string head =
        "// Made from " + file + " by mutate.\n#include <map>\n#include " + "\"sim/mutants.h\"\n";
    Write(output / std::filesystem::path(file).filename(),
          head + Replaced(ReadLines(source / file), places));
  }
}

// A line of a whole script.
struct ScriptLine {
  std::string script_name;
  std::size_t index;
};
// Where each line of the Lua sources stands in the scripts, by its file and its index there.
using LineUses = std::multimap<std::pair<std::string, std::size_t>, ScriptLine>;

// Follows the origins that begin the pieces of a whole script, such as --[[lock/acquire.lua:12]].
void AddUses(const std::filesystem::path& path, const std::string& script_name, LineUses& uses) {
  constexpr std::string_view kOriginStart = "--[[";
  std::pair<std::string, std::size_t> origin;
  std::size_t index = 0;
  Lines lines = ReadLines(path);
  lines.pop_back();  // This line only states the hash.
  for (const std::string& line : lines) {
    if (line.starts_with(kOriginStart)) {
      const std::size_t colon = line.find(':');
      origin.first = "lib/scripts/" + line.substr(0, colon).substr(kOriginStart.size());
      origin.second = std::stoul(line.substr(colon + 1)) - 1;
    }
    uses.emplace(origin, ScriptLine{script_name, index++});
    ++origin.second;
  }
}

LineUses FindUses(const std::filesystem::path& lua) {
  LineUses uses;
  for (const auto& file : std::filesystem::directory_iterator(lua)) {
    if (file.is_regular_file()) AddUses(file, file.path().stem(), uses);
  }
  for (const auto& file : std::filesystem::directory_iterator(lua / "wrapped")) {
    AddUses(file, "wrapped " + file.path().stem().string(), uses);
  }
  return uses;
}

// Returns the new lines of a hunk, with the whole part in place of each `-- include`.
std::string NewLua(const Hunk& hunk, const std::filesystem::path& lua) {
  constexpr std::string_view kInclude = "-- include ";
  std::string text;
  for (const std::string& line : hunk.plus) {
    const std::size_t start = line.find(kInclude);
    if (start == line.npos) {
      text += line + "\n";
    } else {
      text += Joined(ReadLines(lua / "parts" / (line.substr(start + kInclude.size()) + ".lua")));
    }
  }
  return text;
}

// Returns the initializers of the mutant's ScriptEdits (table.h). A hunk changes all scripts that
// include its file, with and without their wrappers.
std::string Edits(const Mutant& mutant, int number, const LineUses& uses,
                  const std::filesystem::path& source, const std::filesystem::path& lua) {
  std::map<std::string, Places> scripts;
  for (const Hunk& hunk : mutant.hunks) {
    if (!hunk.file.ends_with(".lua")) continue;
    const std::size_t start = Find(ReadLines(source / hunk.file), hunk, mutant.name);
    const auto where = [&] { return mutant.name + ".mutant, " + hunk.file; };
    if (Joined(hunk.minus).contains("-- include ")) Fail(where() + ": a hunk replaces an include");
    const auto [first, end] = uses.equal_range({hunk.file, start});
    if (first == end) Fail(where() + ": no script includes this file");
    const Hunk whole = {hunk.file, hunk.minus, {NewLua(hunk, lua)}};
    for (const ScriptLine& use : std::ranges::subrange(first, end) | std::views::values) {
      Add(scripts[use.script_name], use.index, whole, number, mutant.name);
    }
  }
  std::stringstream code;
  for (const auto& [name, places] : scripts) {
    CheckOverlaps(places, name);
    for (const auto& [index, place] : places | std::views::reverse) {
      code << "    {" << number << ", " << std::quoted(name) << ", " << index << ", "
           << place.minus.size() << ", R\"lua(" << place.plus.at(number).front() << ")lua\"},\n";
    }
  }
  return code.str();
}

std::string Table(const std::vector<Mutant>& mutants, const std::filesystem::path& source,
                  const std::filesystem::path& lua) {
  std::stringstream list;
  const LineUses uses = FindUses(lua);
  std::string edits;
  for (std::size_t m = 0; m < mutants.size(); ++m) {
    const Mutant& mutant = mutants[m];
    list << "    {" << std::quoted(mutant.name) << ", " << std::quoted(mutant.description) << ", "
         << (mutant.hunks.empty() ? "true" : "false") << "},\n";
    edits += Edits(mutant, static_cast<int>(m), uses, source, lua);
  }
  return "// Made by mutate.\n#include \"sim/mutants/table.h\"\n\nnamespace holdfast::mutants {\n"
         "namespace {\nconst Mutant list[] = {\n" +
         list.str() + "};\nconst ScriptEdit edits[] = {\n" + edits +
         "};\n}  // namespace\nconst std::span<const Mutant> kMutants = list;\n"
         "const std::span<const ScriptEdit> kScriptEdits = edits;\n"
         "}  // namespace holdfast::mutants\n";
}

}  // namespace

int main(int count, char** words) {
  if (count < 5) {
    Fail("usage: mutate SOURCE_DIRECTORY LUA_DIRECTORY OUTPUT_DIRECTORY NAME.mutant...");
  }
  std::vector<Mutant> mutants;
  for (int i = 4; i < count; ++i) mutants.push_back(ReadMutant(words[i]));
  std::ranges::sort(mutants, {}, &Mutant::name);
  WriteCore(mutants, words[1], words[3]);
  Write(std::filesystem::path(words[3]) / "table.cc", Table(mutants, words[1], words[2]));
}
