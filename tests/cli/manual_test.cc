// The man page and the reference agree with --help.
#include "cli/manual.h"

namespace holdfast::testing::manual {
namespace {

TEST(Manual, GeneratedFilesAreCurrent) {
  // The script starts the program for each page of help, which is slow under a sanitizer.
  const Finished end =
      Process({PathOf("scripts/reference.py"), "--check", HOLDFAST_PROGRAM}).Wait(4 * kPatience);
  EXPECT_EQ(end.exit_status, 0) << end;
}

TEST(Manual, NamesTheExitStatusesOfHelp) {
  Set statuses;
  for (const auto& [command, text] : AllHelp()) statuses.merge(Matches(text, "\n  ([0-9+n]+)\t"));
  EXPECT_THAT(statuses, IsSupersetOf({"0", "75", "128+n"}));
  EXPECT_EQ(Matches(Part(Page(), ".SH \"EXIT STATUS\"", "\n.SH"), "\n\\.TP\n\\.B ([^\n]+)"),
            statuses);
}

TEST(Manual, DescribesCommandsWithoutTheirListsOfOptions) {
  const std::string commands = Part(Page(), ".SH COMMANDS", "\n.SH");
  EXPECT_THAT(commands, ::testing::HasSubstr("Releases the lock"));
  EXPECT_THAT(commands, ::testing::Not(::testing::HasSubstr("-h,--help")));
}

TEST(Manual, HelpOfACommandIsShortAndHasAnExample) {
  Help help;
  Collect({}, help);
  help.erase("");
  for (const auto& [command, text] : help) {
    EXPECT_LE(std::ranges::count(text, '\n'), command == "run" ? 52 : 36) << text;
    EXPECT_TRUE(Matches(text, "([^\n]{81})").empty()) << text;
    EXPECT_THAT(Part(text, "\nExample", "\n\n"), ::testing::HasSubstr("holdfast " + command));
  }
  EXPECT_THAT(help["schedule"],
              ::testing::HasSubstr("\n  jobs:\n    nightly-report:\n      cron:"));
}

TEST(Manual, HelpBeginsWithTheFirstStepsAndRanksTheCommands) {
  const std::string text = RunAlone({"--help"}).out;
  const Words in_order = {"export HOLDFAST_NODES=", "holdfast init",  "0 3 * * * ",
                          "Everyday commands:",     "Cron commands:", "Setup commands:",
                          "More commands:",         "Help topics"};
  std::size_t at = 0;
  for (const std::string& part : in_order) {
    at = text.find(part, at);
    ASSERT_NE(at, text.npos) << part << "\n" << text;
  }
  for (const std::string& command :
       Matches(RunAlone({"help", "index"}).out, "command[|][|](\\w+)")) {
    const std::string entry = "\n  " + command + "  ";
    EXPECT_NE(text.find(entry), text.npos) << command;
    EXPECT_EQ(text.find(entry), text.rfind(entry)) << command;
  }
}

TEST(Manual, HelpShowsTheUsualOptionsFirst) {
  const auto options_under = [](const std::string& topic, const std::string& title) {
    return Matches(Part(RunAlone({"help", topic}).out, title, "\n\n"), "\n  (?:-.,)?(--[a-z-]+)");
  };
  EXPECT_EQ(options_under("run", "Usual options:"),
            (Set{"--nonblock", "--wait", "--ttl", "--max-hold", "--once-per", "--unknown"}));
  EXPECT_THAT(options_under("run", "More options:"), IsSupersetOf({"--grace", "--help"}));
  EXPECT_EQ(options_under("servers", "Usual options:"),
            (Set{"--nodes", "--config", "--password-file", "--key-prefix", "--owner"}));
  EXPECT_THAT(options_under("servers", "More options:"), IsSupersetOf({"--cluster", "--seats"}));
  EXPECT_EQ(options_under("times", "Options that"),
            (Set{"--ttl", "--max-ttl", "--max-hold", "--keep", "--keep-for", "--once-per"}));
}

// Terminals without UTF-8 would show something else.
TEST(Manual, HelpHasOnlyAscii) {
  for (const auto& [command, text] : AllHelp()) {
    EXPECT_TRUE(std::all_of(text.begin(), text.end(), [](unsigned char c) { return c < 0x80; }))
        << command << "\n"
        << text;
  }
}

TEST(Manual, IsFormattedWithoutWarnings) {
  if (!IsInstalled("groff")) GTEST_SKIP() << "groff is not installed";
  const Finished end =
      Process({"groff", "-man", "-ww", "-z", "-Tutf8", PathOf("docs/holdfast.1")}).Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(end.err, "");
}

}  // namespace
}  // namespace holdfast::testing::manual
