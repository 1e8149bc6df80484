// One connection's conversation.
#include "core/suite.h"

namespace holdfast::core::pipeline_test {
namespace {

const TimePoint kNow{100s};

constexpr std::string_view kScriptText = "return 1";
constexpr Script kScript = {"name", "0123456789012345678901234567890123456789", &kScriptText};
constexpr std::string_view kCall = "*4\r\n$4\r\nEVAL\r\n$8\r\nreturn 1\r\n$1\r\n1\r\n$1\r\nk\r\n";

// Writes down what it is told, and then does as the test says.
class Recorder : public Pipeline::Receiver {
 public:
  std::vector<std::string> heard;
  std::function<void(Tag)> then = [](Tag) {};
  bool pauses_pushes = false;

  void OnReply(Tag tag, ReplyView reply) override {
    heard.push_back(std::to_string(tag) + " " + Show(reply));
    then(tag);
  }
  void OnPush(ReplyView push) override { heard.push_back("push " + Show(push)); }
  bool ShouldPausePushes() override { return pauses_pushes; }
  void OnNoReply(Tag tag) override {
    heard.push_back(std::to_string(tag) + " no reply");
    then(tag);
  }
};

class PipelineTest : public ::testing::Test {
 protected:
  void Push(std::string_view command, Tag tag, TimePoint deadline = kNever) {
    pipeline_.Command(tag, {&command, 1}, deadline);
  }
  static std::string Bytes(std::string_view command) {
    std::string bytes;
    AppendCommand(bytes, {&command, 1});
    return bytes;
  }
  void Call(std::initializer_list<Tag> tags, TimePoint deadline = kNever) {
    CallOn(pipeline_, tags, deadline);
  }
  static void CallOn(Pipeline& pipeline, std::initializer_list<Tag> tags, TimePoint deadline) {
    ScriptCall call(kScript, true);
    call.Key("k");
    pipeline.Call(std::span(tags.begin(), tags.size()), call, deadline);
  }
  bool Receive(std::string_view bytes) { return pipeline_.Receive(bytes, recorder_); }

  Pipeline pipeline_;
  Recorder recorder_;
};

TEST_F(PipelineTest, RepliesAnswerCommandsInTheOrderTheyWereSent) {
  for (const Tag tag : {7, 3, 9}) Push("c", tag);
  EXPECT_TRUE(Receive("+a\r\n+b\r\n+"));
  EXPECT_THAT(recorder_.heard, ElementsAre("7 +a", "3 +b"));
  EXPECT_EQ(pipeline_.unanswered(), 1U);
  EXPECT_TRUE(Receive("c\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("7 +a", "3 +b", "9 +c"));
  EXPECT_EQ(pipeline_.unanswered(), 0U);
}

TEST_F(PipelineTest, PausedPushesFollowInTheirOrder) {
  pipeline_.ExpectPushes();
  recorder_.pauses_pushes = true;
  EXPECT_TRUE(Receive("+a\r\n+b\r\n+c\r\n+"));
  EXPECT_THAT(recorder_.heard, ElementsAre("push +a"));
  EXPECT_TRUE(Receive(""));
  EXPECT_THAT(recorder_.heard, ElementsAre("push +a", "push +b"));
  recorder_.pauses_pushes = false;
  EXPECT_TRUE(Receive("d\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("push +a", "push +b", "push +c", "push +d"));
}

class PipelineBuffersTest : public PipelineTest {
 protected:
  static constexpr std::size_t kLarge = 1'000'000;

  PipelineBuffersTest() { pipeline_.set_limits({.bytes = 2 * kLarge}); }

  void Exchange(std::size_t command_bytes, std::size_t reply_bytes) {
    Push(std::string(command_bytes, 'c'), 1);
    pipeline_.StartWrite();
    pipeline_.FinishWrite();
    EXPECT_TRUE(Receive("+" + std::string(reply_bytes, 'r') + "\r\n"));
  }
};

TEST_F(PipelineBuffersTest, LargeMessagesKeepThemAndSmallOnesDoNot) {
  for (const auto& [command_bytes, reply_bytes] :
       {std::pair<std::size_t, std::size_t>(kLarge, 1), {1, kLarge}}) {
    for (int period = 0; period < 3; ++period) {
      Exchange(command_bytes, reply_bytes);
      EXPECT_FALSE(pipeline_.FreeIdleBuffers());
    }
    Exchange(100, 100);
    EXPECT_TRUE(pipeline_.has_large_buffers());
    EXPECT_TRUE(pipeline_.FreeIdleBuffers());
    EXPECT_FALSE(pipeline_.has_large_buffers());
  }
}

TEST_F(PipelineBuffersTest, FreeingThemLosesNoByteAndNoCommand) {
  Exchange(kLarge, 1);
  recorder_.heard.clear();
  EXPECT_FALSE(pipeline_.FreeIdleBuffers());
  Push("first", 2);
  pipeline_.StartWrite();
  EXPECT_FALSE(pipeline_.FreeIdleBuffers()) << "a write is under way";
  pipeline_.FinishWrite();
  EXPECT_TRUE(Receive("+par"));
  EXPECT_FALSE(pipeline_.FreeIdleBuffers()) << "a reply is partly read";
  EXPECT_TRUE(Receive("t\r\n"));
  Push("second", 3);
  EXPECT_TRUE(pipeline_.FreeIdleBuffers());
  EXPECT_EQ(pipeline_.StartWrite(), Bytes("second"));
  EXPECT_TRUE(Receive("+ok\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("2 +part", "3 +ok"));
}

TEST_F(PipelineTest, WritesInOnePieceWhatWasPushed) {
  EXPECT_EQ(pipeline_.StartWrite(), "");
  Push("one ", 1);
  Push("two", 2);
  EXPECT_EQ(pipeline_.StartWrite(), Bytes("one ") + Bytes("two"));
}

TEST_F(PipelineTest, WhatIsPushedDuringAWriteWaitsForTheNext) {
  Push("first", 1);
  const std::string_view first = pipeline_.StartWrite();
  Push(std::string(10'000, 'x'), 2);
  EXPECT_EQ(first, Bytes("first")) << "the bytes under way must not move";
  EXPECT_EQ(pipeline_.StartWrite(), "") << "one write at a time";
  pipeline_.FinishWrite();
  EXPECT_EQ(pipeline_.StartWrite(), Bytes(std::string(10'000, 'x')));
  pipeline_.FinishWrite();
  EXPECT_EQ(pipeline_.StartWrite(), "");
}

TEST_F(PipelineTest, DeadlineIsTheOldestUnansweredCommands) {
  EXPECT_EQ(pipeline_.deadline(), kNever);
  Push("a", 1, kNow + 1s);
  Push("b", 2, kNow + 2s);
  EXPECT_EQ(pipeline_.deadline(), kNow + 1s);
  Receive("+a\r\n");
  EXPECT_EQ(pipeline_.deadline(), kNow + 2s);
  Receive("+b\r\n");
  EXPECT_EQ(pipeline_.deadline(), kNever);
}

TEST_F(PipelineTest, ReplyToNoCommandIsAProtocolError) {
  Push("a", 1);
  EXPECT_FALSE(Receive("+a\r\n+b\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("1 +a"));
  EXPECT_THAT(pipeline_.error(), HasSubstr("a reply to no command"));
}

TEST_F(PipelineTest, BrokenStreamIsAProtocolErrorBehindTheRepliesBeforeIt) {
  Push("a", 1);
  Push("b", 2);
  EXPECT_FALSE(Receive("+a\r\n?\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("1 +a"));
  EXPECT_THAT(pipeline_.error(), HasSubstr("protocol error"));
  EXPECT_EQ(pipeline_.unanswered(), 1U) << "still to be abandoned";
  EXPECT_FALSE(Receive("+b\r\n"));
}

TEST_F(PipelineTest, LimitsHoldForTheStream) {
  Pipeline small(ReplyLimits{.bytes = 10, .elements = 2});
  small.Add("PING", kNever);
  EXPECT_FALSE(small.Receive("*3\r\n", recorder_));
  EXPECT_THAT(small.error(), HasSubstr("an array of 3 elements"));
}

TEST_F(PipelineTest, ReceiverMayPushCommandsWhileItIsCalled) {
  recorder_.then = [this](Tag tag) {
    for (Tag i = 0; tag < 100 && i < 20; ++i) Push("more", 100 + i);  // The queue has to grow.
  };
  Push("a", 1);
  Push("b", 2);
  EXPECT_TRUE(Receive("+a\r\n+b\r\n:100\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("1 +a", "2 +b", "100 :100"));
  EXPECT_EQ(pipeline_.unanswered(), 39U);
}

TEST_F(PipelineTest, AbandonTellsOfEachUnansweredCommandInOrder) {
  for (const Tag tag : {4, 5, 6}) Push("c", tag, kNow);
  Receive("+a\r\n");
  recorder_.heard.clear();
  pipeline_.Abandon(recorder_);
  EXPECT_THAT(recorder_.heard, ElementsAre("5 no reply", "6 no reply"));
  EXPECT_EQ(pipeline_.deadline(), kNever);
}

TEST_F(PipelineTest, AbandonEndsAlsoWhenTheReceiverAlwaysSendsAgain) {
  recorder_.then = [this](Tag tag) { Push("again", tag + 10); };
  Push("a", 1);
  Push("b", 2);
  pipeline_.Abandon(recorder_);
  EXPECT_THAT(recorder_.heard, ElementsAre("1 no reply", "2 no reply"));
}

TEST_F(PipelineTest, WhatComesUnaskedIsAPushWhereSuchAreExpected) {
  pipeline_.ExpectPushes();
  Push("a", 1);
  EXPECT_TRUE(Receive("+a\r\n+b\r\n"));
  EXPECT_TRUE(Receive(":3\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("1 +a", "push +b", "push :3"));
}

TEST_F(PipelineTest, NewLimitsHoldForTheRepliesToCome) {
  for (const Tag tag : {1, 2}) Push("c", tag);
  EXPECT_TRUE(Receive("*3\r\n:1\r\n:2\r\n:3\r\n"));
  pipeline_.set_limits({.bytes = 10, .elements = 2});
  EXPECT_FALSE(Receive("*3\r\n:1\r\n:2\r\n:3\r\n"));
  EXPECT_THAT(pipeline_.error(), HasSubstr("at most 2 are allowed"));
}

// --- Calls of scripts ---------------------------------------------------------------------------

TEST_F(PipelineTest, CallsKeepTheirPlaceAmongOtherCommands) {
  Push("PING ", 1);
  Call({2});
  Push("PING ", 3);
  Call({4, 5});
  EXPECT_EQ(pipeline_.StartWrite(),
            Bytes("PING ") + std::string(kCall) + Bytes("PING ") + std::string(kCall));
  EXPECT_TRUE(Receive("+1\r\n*1\r\n+2\r\n+3\r\n*2\r\n+4\r\n+5\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("1 +1", "2 [+2]", "3 +3", "4 +4", "5 +5"));
}

TEST_F(PipelineTest, CallDuringAWriteWaitsForTheNext) {
  Call({1});
  const std::string_view first = pipeline_.StartWrite();
  Call({2, 3});
  EXPECT_EQ(pipeline_.StartWrite(), "") << "one write at a time";
  EXPECT_EQ(first, kCall) << "the bytes under way must not move";
  pipeline_.FinishWrite();
  EXPECT_EQ(pipeline_.StartWrite(), kCall);
}

TEST_F(PipelineTest, EachTagOfACallCountsAndHasItsDeadline) {
  Call({1, 2, 3}, kNow + 1s);
  Call({4}, kNow + 2s);
  EXPECT_EQ(pipeline_.unanswered(), 4U) << "also before it is written";
  EXPECT_EQ(pipeline_.deadline(), kNow + 1s);
  std::vector<std::size_t> left;
  recorder_.then = [&](Tag) { left.push_back(pipeline_.unanswered()); };
  EXPECT_TRUE(Receive("*3\r\n+a\r\n+b\r\n"));
  EXPECT_EQ(pipeline_.unanswered(), 4U) << "half a reply answers nothing";
  EXPECT_TRUE(Receive("+c\r\n"));
  EXPECT_THAT(left, ElementsAre(3, 2, 1));
  EXPECT_EQ(pipeline_.deadline(), kNow + 2s);
}

TEST_F(PipelineTest, AnErrorIsTheAnswerToEachTag) {
  Call({1, 2, 3});
  Push("PING", 4);
  EXPECT_TRUE(Receive("-NOSCRIPT x\r\n+d\r\n"));
  EXPECT_THAT(recorder_.heard,
              ElementsAre("1 -NOSCRIPT x", "2 -NOSCRIPT x", "3 -NOSCRIPT x", "4 +d"));
}

TEST_F(PipelineTest, EachTagGetsItsAnswer) {
  Call({1, 2, 3});
  EXPECT_TRUE(Receive("*3\r\n*2\r\n$2\r\nOK\r\n:5\r\n-ERR x\r\n*1\r\n$4\r\nSHUT\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("1 ['OK' :5]", "2 -ERR x", "3 ['SHUT']"));
}

// Even if a server breaks the scripts' contract, no call may hang or get another call's answer.
TEST_F(PipelineTest, AnswersThatAreNotAsManyAsTheTagsAreNone) {
  Call({1, 2, 3});
  Call({4, 5});
  Call({6, 7});
  Call({8, 9});
  Push("PING", 10);
  EXPECT_TRUE(Receive("*1\r\n+a\r\n+b\r\n*0\r\n*3\r\n+c\r\n+d\r\n+e\r\n+f\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("1 nil", "2 nil", "3 nil", "4 nil", "5 nil", "6 nil",
                                           "7 nil", "8 nil", "9 nil", "10 +f"));
  EXPECT_EQ(pipeline_.unanswered(), 0U);
}

TEST_F(PipelineTest, ReceiverMayTakeTheAnswersOfACallTogether) {
  struct Taker final : Recorder {
    void OnAnswers(Pipeline::Answers& answers) override {
      heard.push_back("from " + std::to_string(answers.first()));
      answers.ForEach([this](Tag tag, ReplyView reply) { OnReply(tag, reply); });
    }
  };
  Taker taker;
  Call({3, 1});
  Call({2});
  EXPECT_TRUE(pipeline_.Receive("*2\r\n+a\r\n+b\r\n+c\r\n", taker));
  EXPECT_THAT(taker.heard, ElementsAre("from 3", "3 +a", "1 +b", "2 +c"));
}

TEST_F(PipelineTest, AbandonTellsOfEachTagOfACall) {
  Call({1, 2, 3});
  pipeline_.Abandon(recorder_);
  EXPECT_THAT(recorder_.heard, ElementsAre("1 no reply", "2 no reply", "3 no reply"));
  EXPECT_EQ(pipeline_.unanswered(), 0U);
}

TEST_F(PipelineTest, AnEarlierDeadlineWaitsForOlderCommands) {
  Push("a", 1, kNow + 2s);
  Push("b", 2, kNow + 1s);
  EXPECT_EQ(pipeline_.deadline(), kNow + 2s);
  Receive("+a\r\n");
  EXPECT_EQ(pipeline_.deadline(), kNow + 1s);
}

TEST_F(PipelineTest, ASkippedCommandGetsNoReply) {
  Push("a", 1);
  Push("b", 2);
  pipeline_.SkipCommand();
  EXPECT_TRUE(Receive("+b\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("2 +b"));
}

TEST_F(PipelineTest, AssertsThatACallHasATag) {
  if (!kAssertions) return;
  EXPECT_THROW(Call({}), BrokenInvariant);
}

TEST_F(PipelineTest, AssertsThatASkippedCommandHasOneTag) {
  if (!kAssertions) return;
  EXPECT_THROW(pipeline_.SkipCommand(), BrokenInvariant);
  Call({1, 2});
  EXPECT_THROW(pipeline_.SkipCommand(), BrokenInvariant);
}

TEST_F(PipelineTest, AssertsThatAnUpcomingTagBelongsToTheReply) {
  if (!kAssertions) return;
  struct Reader final : Recorder {
    void OnAnswers(Pipeline::Answers& answers) override {
      EXPECT_EQ(answers.upcoming(1), 2U);
      answers.upcoming(2);
    }
  };
  Reader reader;
  Call({1, 2});
  Call({3});
  EXPECT_THROW(pipeline_.Receive("*2\r\n+a\r\n+b\r\n", reader), BrokenInvariant);
}

// The first answer may show that the connection is unusable.
TEST_F(PipelineTest, ReceiverMayAbandonWhileTheTagsOfACallAreAnswered) {
  for (const char* reply : {"*3\r\n+a\r\n+b\r\n+c\r\n", "-x\r\n", "*1\r\n+a\r\n", "+a\r\n"}) {
    Pipeline pipeline;
    Recorder recorder;
    std::vector<Tag> told;
    recorder.then = [&](Tag tag) {
      told.push_back(tag);
      if (tag == 1) pipeline.Abandon(recorder);
    };
    CallOn(pipeline, {1, 2, 3}, kNow);
    pipeline.Command(4, std::array<std::string_view, 1>{"PING"}, kNow);
    EXPECT_TRUE(pipeline.Receive(reply, recorder));
    EXPECT_THAT(told, ElementsAre(1, 2, 3, 4)) << reply;
    EXPECT_THAT(recorder.heard,
                ElementsAre(HasSubstr("1 "), "2 no reply", "3 no reply", "4 no reply"))
        << reply;
    EXPECT_EQ(pipeline.deadline(), kNever);
  }
}

TEST_F(PipelineTest, ReceiverMayCallWhileTheTagsOfACallAreAnswered) {
  recorder_.then = [this](Tag tag) {
    for (Tag i = 0; tag < 100 && i < 20; ++i) Call({100 * tag + i});  // The queue has to grow.
  };
  Call({1, 2});
  EXPECT_TRUE(Receive("*2\r\n+a\r\n+b\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("1 +a", "2 +b"));
  EXPECT_EQ(pipeline_.unanswered(), 40U);
  EXPECT_TRUE(Receive("+c\r\n"));
  EXPECT_THAT(recorder_.heard, ElementsAre("1 +a", "2 +b", "100 +c"));
}

}  // namespace
}  // namespace holdfast::core::pipeline_test
