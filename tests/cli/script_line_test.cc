// The line of the shell guide that locks a whole script keeps the options of the script's shell.
#include "cli/manual.h"

namespace holdfast::testing::manual {
namespace {

class ScriptLineTest : public ProgramTest {
 protected:
  // Writes `script`, which has the guide's line between `first_line` and `rest`.
  void WriteScript(const std::string& first_line, const std::string& rest) const {
    const std::string line = Part(Read("docs/shell.md"), "[ \"${LOCKED-}\"", "\n");
    const std::string path = dir_.Write("script", first_line + "\n" + line + "\n" + rest + "\n");
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  }

  Finished RunLine(const std::string& line) const {
    const Words env = {PathWithProgram(), Env().front()};
    return Process({"sh", "-c", "cd " + dir_.path() + " && " + line}, env).Wait();
  }

  TempDir dir_;
};

TEST_F(ScriptLineTest, TheScriptStopsAtItsFirstFailure) {
  const std::pair<std::string, std::string> starts[] = {
      {"#!/bin/sh -e", "./script"},
      {"#!/bin/bash -eu", "./script"},
      {"#!/bin/sh", "sh -e script"},
      {"#!/bin/sh", "bash -e script"},
      {"#!/bin/sh\nset -e", "sh script"},
      {"#!/bin/bash\nset -euo pipefail; IFS=$'\\n\\t'", "./script"},
      {"#!/bin/sh", "bash -ec '. \"$0\"' ./script"}};
  for (const auto& [first_line, start] : starts) {
    WriteScript(first_line, "echo $HOLDFAST_NAME; false; echo went on");
    const Finished end = RunLine(start);
    EXPECT_EQ(end.out, "deploy\n") << first_line << ", " << start << end;
    EXPECT_EQ(end.exit_status, 1) << first_line << ", " << start << end;
  }
}

TEST_F(ScriptLineTest, TheOptionsAndArgumentsAreThoseOfAScriptWithoutTheLine) {
  const std::string report = "echo \"$- $# $1\"; set +o";
  WriteScript("#!/bin/sh", report);
  dir_.Write("plain", report);
  for (const std::string shell : {"sh", "sh -eufxC", "bash", "bash -Eeuxo pipefail"}) {
    const Finished end = RunLine(shell + " script '-a b' c");
    EXPECT_EQ(end.out, RunLine(shell + " plain '-a b' c").out) << shell << end;
  }
}

TEST(ScriptLine, TheTutorialHasTheLineOfTheGuide) {
  const std::string line = Part(Read("docs/shell.md"), "[ \"${LOCKED-}\"", "\n");
  EXPECT_THAT(Read("docs/tutorial.md"), HasSubstr(line));
}

}  // namespace
}  // namespace holdfast::testing::manual
