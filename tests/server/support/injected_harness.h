// Conversations in which one step fails, again and again with the next one.
#ifndef HOLDFAST_TESTS_SERVER_SUPPORT_INJECTED_HARNESS_H_
#define HOLDFAST_TESTS_SERVER_SUPPORT_INJECTED_HARNESS_H_

#include "server/suite.h"

namespace holdfast::testing {

// A silent or refusing server makes the client wait out its timeout, so these faults get a short
// timeout. Other faults get a long timeout, so that a busy machine does not change the result.
inline std::chrono::milliseconds TimeoutFor(StepFault fault) {
  const bool waits = fault == StepFault::kSilence || fault == StepFault::kRefused;
  return std::chrono::milliseconds(waits ? 200 : 5'000);
}

// What a busy machine may add.
inline constexpr std::chrono::milliseconds kSlack{5'000};

// Runs `call`, checks that it ends by the deadline, and heals the proxy.
template <class Call>
auto InTime(FaultProxy& proxy, StepFault fault, Call call) {
  const auto start = std::chrono::steady_clock::now();
  auto result = call();
  EXPECT_THAT(std::chrono::steady_clock::now() - start, ::testing::Le(TimeoutFor(fault) + kSlack));
  proxy.Heal();
  return result;
}

// Waits for `condition` and keeps healing the proxy, because the fault may fire during the wait.
inline bool InTheEnd(FaultProxy& proxy, const std::function<bool()>& condition,
                     std::chrono::milliseconds deadline = kPatience) {
  const auto healed = [&] {
    proxy.Heal();
    return condition();
  };
  return Eventually(healed, deadline);
}

// What a client was told of a counter that it increments.
struct CounterTally {
  int executed = 0;
  int maybe = 0;  // Increments whose outcome is unknown.

  void Add(const absl::Status& status, int increments = 1) {
    if (status.ok()) executed += increments;
    if (MayHaveBeenExecuted(status)) maybe += increments;
    EXPECT_EQ(status.ok() + MayHaveBeenExecuted(status) + WasNotSent(status) +
                  GetRedisError(status).has_value(),
              1)
        << status << ": none of what is documented, or more than one";
  }
  // `value` is the reply to GET.
  void Check(const std::string& value) const {
    const int count = std::atoi(value.c_str());  // 0 for "(nil)".
    EXPECT_THAT(count, ::testing::AllOf(::testing::Ge(executed), ::testing::Le(executed + maybe)));
  }
};

// Checks that a destroyed client leaves no connection open.
inline void ExpectNoConnection(const FaultProxy& proxy) {
  EXPECT_TRUE(Eventually([&] { return proxy.open_connections() == 0; }));
}

// Calls `converse` for step 1, 2, 3 …, until it reports that the fault did not fire. Several steps
// run in parallel, because they mostly wait. Returns how often the fault fired.
inline int AtEachStep(const std::function<bool(int step)>& converse) {
  std::atomic<int> next = 1;
  std::atomic<int> fired = 0;
  std::atomic<bool> done = false;
  const auto work = [&] {
    while (!done) {
      const int step = next++;
      SCOPED_TRACE("step " + std::to_string(step));
      if (converse(step)) {
        ++fired;
      } else {
        done = true;
      }
      if (::testing::Test::HasFailure()) done = true;
    }
  };
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) threads.emplace_back(work);
  for (std::thread& thread : threads) thread.join();
  return fired;
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SERVER_SUPPORT_INJECTED_HARNESS_H_
