// Makes a test of each case in transcripts/*.txt. transcript.sh runs it, and describes the format.
#include "cli/program.h"

namespace holdfast::testing::transcript_test {
namespace {

class Transcript : public ::testing::Test {
 public:
  Transcript(std::string file, int line, int servers, Durability durability)
      : file_(std::move(file)), line_(line), nodes_(servers, durability) {}

  void TestBody() override {
    Words env = {"PROGRAM=" HOLDFAST_PROGRAM, "SERVER=" + ServerProgram(),
                 "SERVER_CLI=" + ServerCli(), "HOLDFAST_NODES=" + PatientUrls(nodes_),
                 absl::StrCat("DEAD=127.0.0.1:", FreePort())};
    Words argv = {"bash", HOLDFAST_SOURCE_DIR "/tests/cli/transcript.sh", file_,
                  std::to_string(line_), folder_.path()};
    for (const auto& node : nodes_) argv.push_back(std::to_string(node->port()));
    const Finished end = Process(argv, env).Wait(10 * kPatience);
    EXPECT_EQ(end.exit_status, 0) << end.out << end.err;
  }

 private:
  const std::string file_;
  const int line_;
  Nodes nodes_;
  TempDir folder_;
};

void RegisterCases(const std::filesystem::path& path) {
  const std::string suite = "Transcript_" + path.stem().string();
  std::ifstream file(path);
  int number = 0;
  for (std::string line; std::getline(file, line);) {
    ++number;
    if (!line.starts_with("== ")) continue;
    const std::size_t end = line.find(" (");
    const int servers = end == line.npos ? 0 : std::stoi(line.substr(end + 2));
    const auto durability = line.ends_with(", no AOF)") ? Durability::kNone : Durability::kAlways;
    ::testing::RegisterTest(suite.c_str(), line.substr(3, end - 3).c_str(), nullptr, nullptr,
                            path.c_str(), number,
                            [=] { return new Transcript(path, number, servers, durability); });
  }
}

[[maybe_unused]] const bool registered = [] {
  const char* const folder = HOLDFAST_SOURCE_DIR "/tests/cli/transcripts";
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    if (entry.path().extension() == ".txt") RegisterCases(entry.path());
  }
  return true;
}();

TEST(TranscriptRunner, FailsUnlessEachExpectationHolds) {
  const TempDir folder;
  const auto status_of = [&](const std::string& lines) {
    const std::string file =
        folder.Write("case.txt", "== Case\n$ echo \"a+$1\"; echo b >&2\n" + lines);
    return Process(
               {"bash", HOLDFAST_SOURCE_DIR "/tests/cli/transcript.sh", file, "1", folder.path()},
               {"PROGRAM=" HOLDFAST_PROGRAM})
        .Wait()
        .exit_status;
  };
  EXPECT_EQ(status_of("| 1 => a...1\na+{{[0-9]}}\nout: ^${TEXT}\nerr: b\nnever: c"), 0);
  for (const char* const wrong :
       {"[1]", "a", "a+\na+", "out: b", "out: a.", "out: ^+", "err: a", "never: a", "never: b",
        "never: {{(}}", "no out", "no err", "out: ${UNSET}", "out: ${TEXT}", "| 1\n| 2\na+1",
        "$ false | true"}) {
    EXPECT_EQ(status_of(wrong), 1) << wrong;
  }
}

}  // namespace
}  // namespace holdfast::testing::transcript_test
