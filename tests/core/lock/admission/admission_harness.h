// Nodes with guards, and an Admission that asks about them, on a clock that the test moves.
#ifndef HOLDFAST_TESTS_CORE_LOCK_ADMISSION_ADMISSION_HARNESS_H_
#define HOLDFAST_TESTS_CORE_LOCK_ADMISSION_ADMISSION_HARNESS_H_

#include "core/suite.h"

namespace holdfast::core {

using VotingState = Admission::VotingState;

// What a node's guard says, and how the node behaves.
struct Guard {
  bool open = true;
  TimePoint till{};  // By the clock of the test.
  std::int64_t mark = 0;
  bool young = false;
  bool silent = false;
  bool failing = false;
  std::string cause = "restart";
};

class AdmissionHarness {
 public:
  explicit AdmissionHarness(AdmissionOptions options)
      : guards(options.nodes.size()), admission(std::move(options)) {}
  AdmissionHarness(int nodes, int quorum) : AdmissionHarness(OptionsFor(nodes, quorum)) {}

  static AdmissionOptions OptionsFor(int nodes, int quorum) {
    AdmissionOptions options;
    options.quorum = quorum;
    options.max_ttl = 30s;
    options.fingerprint = "ours";
    for (int node = 0; node < nodes; ++node) options.nodes.push_back("n" + std::to_string(node));
    return options;
  }
  static HandshakeResult GreetingOf(int node) {
    return {.info = {.run_id = "run" + std::to_string(node),
                     .uptime_s = 100,
                     .maxmemory_policy = "noeviction"}};
  }

  void Connect(int node) { Connect(node, GreetingOf(node)); }
  void Connect(int node, const HandshakeResult& greeting) {
    admission.OnConnected(node, greeting, now);
  }
  void ConnectAll() {
    for (std::size_t node = 0; node < guards.size(); ++node) Connect(static_cast<int>(node));
  }

  Admission::Request Next(int node) { return admission.TakeNextRequest(node, now); }
  std::vector<std::string> ArgumentsOf(int node, Admission::Request request) const {
    ScriptCall call(request == Admission::Request::kOpen ? kOpenScript : kAdmitScript, false);
    admission.WriteRequest(node, request, unix_ms, now, call);
    return Separate(call, 1).at(0).arguments;
  }
  // Returns the arguments of admit.lua by their names.
  std::map<std::string, std::string> AdmitArgumentsOf(
      int node, Admission::Request request = Admission::Request::kAdmit) const {
    return ByName(ArgumentsOf(node, request));
  }
  void Answer(int node, std::initializer_list<std::string_view> texts) {
    SetArray(reply_, texts);
    admission.OnAnswer(node, reply_.root(), now);
  }
  void AnswerState(int node) {
    const Guard& guard = guards[node];
    const std::int64_t left = std::chrono::ceil<milliseconds>(guard.till - now).count();
    Answer(node, {"STATE", guard.open ? "4711" : "",
                  ":" + std::to_string(std::max<std::int64_t>(left, 0)),
                  ":" + std::to_string(guard.mark), guard.young ? "1" : "0", ":0", "42",
                  std::to_string(guard.till.time_since_epoch().count()), guard.cause});
  }
  // Connects the node and answers its first request.
  void Admit(int node) {
    Connect(node);
    EXPECT_EQ(Next(node), Admission::Request::kAdmit);
    AnswerState(node);
  }

  // Delivers questions and answers until `end`. Each answer takes `way`.
  void RunUntil(TimePoint end, milliseconds way = 1ms) {
    for (int steps = 0; now < end; ++steps) {
      ASSERT_LT(steps, 100'000) << "it asks without end";
      const auto asked = AskAll();
      now += way;
      for (const auto& [node, request] : asked) AnswerAs(node, request);
      if (asked.empty()) now = std::max(now, std::min(end, admission.next_timer()));
    }
  }

  std::vector<Guard> guards;
  Admission admission;
  TimePoint now{1000s};
  std::int64_t unix_ms = 5'000;  // Our wall clock.
  // One entry per opened node: "node floor young".
  std::vector<std::string> opened;

 private:
  std::vector<std::pair<int, Admission::Request>> AskAll() {
    std::vector<std::pair<int, Admission::Request>> asked;
    for (std::size_t i = 0; i < guards.size(); ++i) {
      const int node = static_cast<int>(i);
      const Admission::Request request = Next(node);
      if (request == Admission::Request::kOpen) NoteOpening(node);
      if (request != Admission::Request::kNone && !guards[i].silent) {
        asked.emplace_back(node, request);
      }
    }
    return asked;
  }

  void NoteOpening(int node) {
    const std::vector<std::string> arguments = ArgumentsOf(node, Admission::Request::kOpen);
    opened.push_back(std::to_string(node) + " " + arguments.at(3) + " " + arguments.at(4));
    guards[node].mark = std::stoll(arguments.at(3));
    guards[node].young = arguments.at(4) != "0";
  }

  void AnswerAs(int node, Admission::Request request) {
    if (guards[node].failing) return admission.OnNoAnswer(node, {Vote::kError, "LOADING"}, now);
    if (request == Admission::Request::kOpen) guards[node].open = true;
    AnswerState(node);
  }

  Reply reply_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_CORE_LOCK_ADMISSION_ADMISSION_HARNESS_H_
