// Writes the sources of lib/ with deliberate faults in them, each behind a condition, and a table
// of these:
//   mutate SOURCE_DIRECTORY OUTPUT_DIRECTORY NAME.mutant...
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
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

using Lines = std::vector<std::string>;

constexpr char kScripts[] = "lib/scripts";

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

// Returns the file with each place replaced by the result of `as_text`.
template <class AsText>
std::string Replaced(const Lines& lines, const Places& places, AsText as_text) {
  std::string text;
  for (std::size_t i = 0; i < lines.size();) {
    const auto place = places.find(i);
    text += place == places.end() ? lines[i] + "\n" : as_text(place->second);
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
          head + Replaced(ReadLines(source / file), places, InCpp));
  }
}

// As lib/scripts/embed.cmake does it.
std::string WithoutCommentLines(const std::string& script) {
  std::istringstream lines(script);
  std::string text;
  for (std::string line; std::getline(lines, line);) {
    line.erase(0, line.find_first_not_of(' '));
    if (!line.starts_with("--")) text += line;
    text += "\n";
  }
  return text;
}

// The Lua files, by their names. The paths start at the source directory.
struct LuaFiles {
  std::map<std::string, std::string> scripts;
  std::map<std::string, std::string> wrappers;
  std::map<std::string, std::string> parts;
};

LuaFiles FindLuaFiles(const std::filesystem::path& source) {
  LuaFiles files;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(source / kScripts)) {
    const std::filesystem::path path = entry.path().lexically_relative(source);
    if (path.extension() != ".lua") continue;
    const std::string folder = path.parent_path().filename();
    if (folder == "parts") {
      files.parts[path.stem()] = path;
    } else if (folder == "eviction") {
      files.wrappers[path.stem()] = path;
    } else {
      files.scripts[path.stem()] = path;
    }
  }
  return files;
}

// Puts a script together as lib/scripts/embed.cmake does, but with a mutant's hunks.
class Assembler {
 public:
  Assembler(const std::filesystem::path& source, const LuaFiles& lua, const Mutant& mutant,
            std::string script_file)
      : source_(source), lua_(lua), mutant_(mutant), script_file_(std::move(script_file)) {}

  // `file` is that of the script or of its wrapper.
  std::string Assemble(const std::string& file) { return WithoutCommentLines(Expand(file)); }
  // The files that the text consists of.
  const std::set<std::string>& files() const { return files_; }

 private:
  std::string Expand(const std::string& file) {
    files_.insert(file);
    const Lines lines = ReadLines(source_ / file);
    Places places;
    for (const Hunk& hunk : mutant_.hunks) {
      if (hunk.file != file) continue;
      Add(places, Find(lines, hunk, mutant_.name), hunk, 0, mutant_.name);
    }
    CheckOverlaps(places, file);
    std::string text = Replaced(
        lines, places, [&](const Place& place) { return Joined(place.plus.begin()->second); });
    constexpr std::string_view kInclude = "-- include ";
    for (std::size_t at = text.find(kInclude); at != std::string::npos; at = text.find(kInclude)) {
      const std::size_t end = text.find('\n', at);
      const std::string name = text.substr(at + kInclude.size(), end - at - kInclude.size());
      const std::string& included = name == "WRAPPED_SCRIPT" ? script_file_ : lua_.parts.at(name);
      text.replace(at, end + 1 - at, "\n" + Expand(included));
    }
    return text;
  }

  const std::filesystem::path& source_;
  const LuaFiles& lua_;
  const Mutant& mutant_;
  const std::string script_file_;
  std::set<std::string> files_;
};

// A script without any mutant, alone or inside its wrapper.
struct IntactScript {
  std::string script_file;
  std::string outer_file;  // The wrapper, or else the script again.
  std::string text = {};
  std::set<std::string> files = {};
};
using IntactScripts = std::map<std::string, IntactScript>;  // By Script::name.

// Returns the names in the wrapper's line "-- Wraps: a, b".
Lines WrappedBy(const std::filesystem::path& wrapper) {
  constexpr std::string_view kWraps = "-- Wraps: ";
  Lines names;
  for (std::string line : ReadLines(wrapper)) {
    if (!line.starts_with(kWraps)) continue;
    std::erase(line, ',');
    std::istringstream words(line.substr(kWraps.size()));
    for (std::string name; words >> name;) names.push_back(name);
  }
  return names;
}

IntactScripts ReadScripts(const std::filesystem::path& source, const LuaFiles& lua) {
  IntactScripts scripts;
  for (const auto& [name, file] : lua.scripts) {
    scripts[name] = {.script_file = file, .outer_file = file};
  }
  for (const auto& [wrapper, file] : lua.wrappers) {
    for (const std::string& name : WrappedBy(source / file)) {
      scripts["wrapped " + name] = {.script_file = lua.scripts.at(name), .outer_file = file};
    }
  }
  const Mutant no_mutant;
  for (auto& [name, script] : scripts) {
    Assembler assembler(source, lua, no_mutant, script.script_file);
    script.text = assembler.Assemble(script.outer_file);
    script.files = assembler.files();
  }
  return scripts;
}

// Returns the initializer of a ScriptEdit (table.h).
std::string Edit(int number, const std::string& name, std::string_view intact,
                 std::string_view mutated) {
  const std::size_t intact_size = intact.size();
  std::size_t start = 0;
  while (!intact.empty() && mutated.starts_with(intact.front())) {
    intact.remove_prefix(1);
    mutated.remove_prefix(1);
    ++start;
  }
  while (!intact.empty() && mutated.ends_with(intact.back())) {
    intact.remove_suffix(1);
    mutated.remove_suffix(1);
  }
  std::stringstream code;
  code << "    {" << number << ", " << std::quoted(name) << ", " << intact_size << ", " << start
       << ", " << intact.size() << ", R\"lua(" << mutated << ")lua\"},\n";
  return code.str();
}

// A hunk changes all scripts that include its file, with and without their wrappers.
std::string Edits(const Mutant& mutant, int number, const IntactScripts& scripts,
                  const std::filesystem::path& source, const LuaFiles& lua) {
  const auto in_lua = [](const Hunk& hunk) { return hunk.file.ends_with(".lua"); };
  if (std::ranges::none_of(mutant.hunks, in_lua)) return "";
  std::string code;
  for (const auto& [name, script] : scripts) {
    const std::set<std::string>& files = script.files;
    const auto is_included = [&files](const Hunk& hunk) { return files.contains(hunk.file); };
    if (std::ranges::none_of(mutant.hunks, is_included)) continue;
    Assembler assembler(source, lua, mutant, script.script_file);
    const std::string text = assembler.Assemble(script.outer_file);
    if (text != script.text) code += Edit(number, name, script.text, text);
  }
  if (code.empty()) Fail(mutant.name + ".mutant changes no script");
  return code;
}

std::string Table(const std::vector<Mutant>& mutants, const std::filesystem::path& source) {
  std::stringstream list;
  const LuaFiles lua = FindLuaFiles(source);
  const IntactScripts scripts = ReadScripts(source, lua);
  std::string edits;
  for (std::size_t m = 0; m < mutants.size(); ++m) {
    const Mutant& mutant = mutants[m];
    list << "    {" << std::quoted(mutant.name) << ", " << std::quoted(mutant.description) << ", "
         << (mutant.hunks.empty() ? "true" : "false") << "},\n";
    edits += Edits(mutant, static_cast<int>(m), scripts, source, lua);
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
  if (count < 4) Fail("usage: mutate SOURCE_DIRECTORY OUTPUT_DIRECTORY NAME.mutant...");
  std::vector<Mutant> mutants;
  for (int i = 3; i < count; ++i) mutants.push_back(ReadMutant(words[i]));
  std::ranges::sort(mutants, {}, &Mutant::name);
  WriteCore(mutants, words[1], words[2]);
  Write(std::filesystem::path(words[2]) / "table.cc", Table(mutants, words[1]));
}
