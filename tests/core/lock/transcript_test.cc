// Replays each file in docs/internals/transcripts, and compares all requests and replies with those
// in the file. With HOLDFAST_TEST_REWRITE=1, it writes them into the file instead.
//
// A line that begins with "# " is a comment, and one with "$ " is a command. The other lines are
// the output of the command before them. The commands are:
//
//   nodes COUNT                    The first command. The nodes are set up, and have no locks.
//   connect CLIENT                 Its requests are on their way from then on.
//   disposable CLIENT FINGERPRINT  Connects with `disposable=true`. The nodes' fingerprint is F.
//   start CLIENT...                Connects and settles, without output.
//   acquire CLIENT LOCK [WAIT]     For 10 s. LOCK may be a,b for two names. WAIT is like 5s.
//   run CLIENT JOB RECOVERIES      Asks for the job's run of the time 105 s, and does not wait.
//   extend CLIENT, release CLIENT
//   deliver CLIENT NODE...         These nodes execute what the client has sent, and reply.
//   settle                         Delivers everything, until nobody sends anything.
//   advance TIME                   Lets time pass, and settles after each timer.
//   restart NODE                   The server loses its data, and the clients reconnect.
//   replica NODE online|silent     The server has a replica, which acknowledges or does not.
//   unlist NODE MEGABYTES          The server writes that much, and no longer lists its replica.
//   locks                          Shows the locks on each node.
//   entries                        Shows the jobs' run records and cutoffs on each node.
//   counters                       Shows the fencing counters on each node.
#include "core/lock/transcript_stage.h"

namespace holdfast::core::transcript {
namespace {

int NodeNumber(const std::string& name) { return std::stoi(name.substr(1)) - 1; }

void Play(Stage& stage, const std::string& command, const Texts& words) {
  if (command == "connect") {
    stage.Connect(words.at(0));
  } else if (command == "disposable") {
    stage.ConnectDisposable(words.at(0), words.at(1));
  } else if (command == "start") {
    for (const std::string& client : words) stage.Connect(client);
    stage.Settle();
    stage.log().Take();
  } else if (command == "acquire") {
    const milliseconds wait = words.size() > 2 ? ParseDuration(words[2]).value() : 0ms;
    stage.player(words.at(0))
        .Acquire(words.at(1), {.ttl = 10s, .wait = wait, .auto_extend = false});
  } else if (command == "run") {
    const Firing run = {.instant = Firing::Time(105s), .recoveries = std::stoi(words.at(2))};
    stage.player(words.at(0))
        .Acquire(words.at(1), {.ttl = 10s, .auto_extend = false, .firing = run});
  } else if (command == "extend") {
    stage.player(words.at(0)).Extend();
  } else if (command == "release") {
    stage.player(words.at(0)).Release();
  } else if (command == "deliver") {
    Player& player = stage.player(words.at(0));
    for (const std::string& node : std::span(words).subspan(1)) {
      stage.Deliver(player, NodeNumber(node));
    }
  } else if (command == "settle") {
    stage.Settle();
  } else if (command == "advance") {
    stage.Advance(ParseDuration(words.at(0)).value());
  } else if (command == "restart") {
    stage.Restart(NodeNumber(words.at(0)));
  } else if (command == "replica") {
    stage.SetReplica(NodeNumber(words.at(0)), /*is_silent=*/words.at(1) == "silent");
  } else if (command == "unlist") {
    stage.RemoveReplica(NodeNumber(words.at(0)), std::stoll(words.at(1)) << 20);
  } else if (command == "locks") {
    stage.ShowLocks();
  } else if (command == "entries") {
    stage.ShowEntries();
  } else if (command == "counters") {
    stage.ShowCounters();
  } else {
    throw std::invalid_argument("unknown command: " + command);
  }
  stage.SendPending();
}

// Returns the transcript with the output that its commands have now.
std::string Replay(const std::string& transcript) {
  std::optional<Stage> stage;
  std::string result;
  std::istringstream lines(transcript);
  for (std::string line; std::getline(lines, line);) {
    if (line.empty() || line.starts_with('#')) result += line + "\n";
    if (!line.starts_with("$ ")) continue;
    result += line + "\n";
    Texts words = absl::StrSplit(line.substr(2), ' ');
    const std::string command = words.front();
    words.erase(words.begin());
    if (command == "nodes") {
      stage.emplace(std::stoi(words.at(0)));
      continue;
    }
    Play(stage.value(), command, words);
    result += stage->log().Take();
  }
  return result;
}

TEST(TranscriptTest, EachFileHasWhatTheEngineAndTheScriptsDo) {
  int count = 0;
  for (const auto& file : std::filesystem::directory_iterator(HOLDFAST_TRANSCRIPTS)) {
    SCOPED_TRACE(file.path());
    std::stringstream expected;
    expected << std::ifstream(file.path()).rdbuf();
    const std::string found = Replay(expected.str());
    if (std::getenv("HOLDFAST_TEST_REWRITE") != nullptr) {
      std::ofstream(file.path()) << found;
    } else {
      EXPECT_EQ(found, expected.str());
    }
    ++count;
  }
  EXPECT_GT(count, 0);
}

}  // namespace
}  // namespace holdfast::core::transcript
