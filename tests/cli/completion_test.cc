// The completions of the shells offer what --help shows.
#include <string>
#include <utility>
#include <vector>

#include "cli/manual.h"

namespace holdfast::testing::manual {
namespace {

using ::testing::HasSubstr;

// Returns bash's completions at the end of `line`, or a note if bash defers to readline.
Set OfferedByBash(const std::string& line, const std::string& more = "", const Words& env = {}) {
  const std::string script = more + R"(
      compopt() { echo "readline: $2"; }
      source "$0"
      COMP_LINE=$1 COMP_POINT=${#1}
      read -ra COMP_WORDS <<<"$1"
      [[ $1 != *' ' ]] || COMP_WORDS+=('')
      COMP_CWORD=$(( ${#COMP_WORDS[@]} - 1 ))
      function=$(complete -p holdfast | sed 's/.* -F \([^ ]*\) .*/\1/')
      "$function"
      printf '%s\n' "${COMPREPLY[@]}")";
  const Finished end =
      Process({"bash", "-c", script, PathOf("scripts/completion/holdfast.bash"), line}, env).Wait();
  EXPECT_EQ(end.err, "") << line;
  return Matches(end.out, "([^\n]+)\n");
}

TEST(Completion, OfBashHasTheOptionsOfHelp) {
  for (const auto& [command, text] : AllHelp()) {
    EXPECT_EQ(OfferedByBash("holdfast " + command + (command.empty() ? "-" : " -")),
              OptionsIn(text))
        << command;
  }
}

TEST(Completion, OfBashHasCommandsAndValues) {
  const std::vector<std::pair<std::string, Set>> cases = {
      {"holdfast ru", {"run"}},
      {"holdfast re", {"release", "reconfigure", "resize"}},
      {"holdfast nodes ", {"up", "status", "down"}},
      {"holdfast jobs ", {"history", "run", "pause", "resume"}},
      {"holdfast run --overlap ", {"skip", "queue", "allow"}},
      {"holdfast run ", {}},
      {"holdfast run --on-", {"--on-lost"}},
      {"holdfast run --on-lost ", {"term", "kill", "ignore"}},
      {"holdfast run --on-lost =", {"term", "kill", "ignore"}},
      {"holdfast run --on-lost = k", {"kill"}},
      {"holdfast run --config ", {"readline: default"}},
      {"holdfast nodes up --dir ", {"readline: dirnames"}},
  };
  for (const auto& [line, offered] : cases) EXPECT_EQ(OfferedByBash(line), offered) << line;
}

class CompletionOfNames : public ProgramTest {};

TEST_F(CompletionOfNames, OffersLocksThatAreHeld) {
  for (const std::string name : {"order:1", "order:2", "report"}) {
    EXPECT_EQ(Run({"acquire", "--ttl", "30s", name}).exit_status, 0);
  }
  Words env = Env();
  env.push_back(PathWithProgram());
  for (const std::string command : {"inspect", "release", "extend --json"}) {
    const std::string line = "holdfast " + command + " ";
    EXPECT_EQ(OfferedByBash(line, "", env), (Set{"order:1", "order:2", "report"})) << command;
    EXPECT_EQ(OfferedByBash(line + "re", "", env), Set{"report"}) << command;
    EXPECT_EQ(OfferedByBash(line + "order:", "", env), (Set{"1", "2"})) << "behind the colon";
  }
  EXPECT_EQ(OfferedByBash("holdfast inspect --owner ", "", env), Set{});
  for (const auto& node : nodes_) node->Kill();
  EXPECT_EQ(OfferedByBash("holdfast inspect ", "", env), Set{});
}

TEST(Completion, OfBashLeavesTheCommandToItsOwn) {
  const std::string package = "_command_offset() { echo \"word $1\"; }";
  EXPECT_EQ(OfferedByBash("holdfast run -n a -- ls --on", package), Set{"word 5"});
  EXPECT_EQ(OfferedByBash("holdfast run -- -x -- ls --on", package), Set{"word 5"});
  EXPECT_EQ(OfferedByBash("holdfast run a -- mkfif"), (Set{"readline: default", "mkfifo"}));
  EXPECT_EQ(OfferedByBash("holdfast run a -- mkfifo --on"), Set{"readline: default"});
}

TEST(Completion, OfZshHasTheOptionsOfHelp) {
  const std::string script =
      "compdef() { :; }; . \"$0\"; _holdfast_options \"$1\"; printf '\\n%s' \"${specs[@]}\"";
  const std::string shell = IsInstalled("zsh") ? "zsh" : "bash";
  for (const auto& [command, text] : AllHelp()) {
    const Finished end =
        Process({shell, "-c", script, PathOf("scripts/completion/holdfast.zsh"), command}).Wait();
    EXPECT_EQ(end.err, "") << command;
    EXPECT_EQ(Matches(end.out, "\n(?:\\([^)]*\\))?\\*?(--?[A-Za-z-]+)"), OptionsIn(text))
        << command;
  }
}

TEST(Completion, OfZshKnowsTheCommand) {
  if (!IsInstalled("zsh")) GTEST_SKIP() << "zsh is not installed";
  const auto offered = [](const std::string& line) {
    const std::string script = R"(
        compdef() { :; }
        _arguments() { print -l -- $argv; }
        _normal() { print command $words; }
        source $0
        words=(${(s: :)1})
        CURRENT=$#words
        _holdfast)";
    const Finished end =
        Process({"zsh", "-f", "-c", script, PathOf("scripts/completion/holdfast.zsh"), line})
            .Wait();
    EXPECT_EQ(end.err, "") << line;
    return end.out;
  };
  EXPECT_THAT(offered("holdfast r"), HasSubstr("_describe command"));
  EXPECT_THAT(offered("holdfast nodes u"), HasSubstr("_describe command"));
  EXPECT_THAT(offered("holdfast nodes up -"), HasSubstr("--count"));
  EXPECT_THAT(offered("holdfast jobs h"), HasSubstr("_describe command"));
  EXPECT_THAT(offered("holdfast jobs -"), HasSubstr("--file"));
  EXPECT_THAT(offered("holdfast jobs run -"), HasSubstr("--file"));
  EXPECT_THAT(offered("holdfast run -"), HasSubstr("(term kill ignore)"));
  EXPECT_EQ(offered("holdfast run -n a -- ls --on"), "command ls --on\n");
  EXPECT_EQ(offered("holdfast run -- -x -- ls --on"), "command ls --on\n");
}

}  // namespace
}  // namespace holdfast::testing::manual
