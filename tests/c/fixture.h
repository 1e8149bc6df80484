// A client of the C interface, through its shared library, on real servers.
#ifndef HOLDFAST_TESTS_C_FIXTURE_H_
#define HOLDFAST_TESTS_C_FIXTURE_H_

#include <poll.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "holdfast/c.h"
#include "support/clients.h"
#include "support/eventually.h"
#include "support/googletest.h"

namespace holdfast::testing::c_test {

using Words = std::vector<const char*>;
using Settings = std::vector<std::pair<int64_t holdfast_options::*, int64_t>>;
using O = holdfast_options;

struct Result {
  explicit Result(holdfast_error* error)
      : code(holdfast_error_code(error)),
        message(holdfast_error_message(error)),
        holder(holdfast_error_holder(error)),
        remaining_ms(holdfast_error_remaining_ms(error)),
        outcome(holdfast_error_outcome(error)) {
    holdfast_error_free(error);
  }
  friend std::ostream& operator<<(std::ostream& os, const Result& result) {
    return os << result.code << ": " << result.message;
  }

  holdfast_code code;
  std::string message;
  std::string holder;
  int64_t remaining_ms;
  std::string outcome;
};

MATCHER_P(Is, code, "") { return arg.code == code; }
MATCHER_P2(Says, code, text, "") {
  return arg.code == code && arg.message.find(text) != std::string::npos;
}

inline O OptionsOf(const Settings& settings) {
  O options = HOLDFAST_OPTIONS_INIT;
  for (const auto& [field, value] : settings) options.*field = value;
  return options;
}

class CInterfaceTest : public ::testing::Test {
 protected:
  CInterfaceTest() {
    Open(nodes_, "owner: alice");
    holdfast_queue_new(&queue_);
  }
  ~CInterfaceTest() override {
    holdfast_free(client_);
    holdfast_queue_free(queue_);
  }

  static std::string ConfigOf(const Nodes& nodes, const std::string& more = "") {
    std::string config = "nodes: [" + absl::StrJoin(nodes.urls(), ", ") + "]\n";
    if (more.find("commandTimeout") == more.npos) {
      config += "commandTimeout: " + std::to_string(kPatientTimeout.count()) + "s\n";
    }
    return config + more;
  }
  void Open(const Nodes& nodes, const std::string& more) {
    holdfast_free(client_);
    ASSERT_THAT(Result(holdfast_open(ConfigOf(nodes, more).c_str(), &client_)), Is(HOLDFAST_OK));
  }
  void OpenWithQueue(const std::string& config, bool asks_password) {
    holdfast_free(client_);
    ASSERT_THAT(
        Result(holdfast_open_with(config.c_str(), nullptr, queue_, asks_password, &client_)),
        Is(HOLDFAST_OK));
  }

  // These set `lock_`.
  Result Acquire(const Words& names, const Settings& settings = {}) {
    const O options = OptionsOf(settings);
    return Result(holdfast_acquire(client_, names.data(), nullptr, names.size(), &options, &lock_));
  }
  Result Start(const char* name, uint64_t tag, const Settings& settings = {}) {
    const O options = OptionsOf(settings);
    return Result(
        holdfast_start_acquire(client_, &name, nullptr, 1, &options, queue_, tag, &lock_));
  }
  Result Release(holdfast_lock lock, const char* outcome = nullptr) {
    return Result(holdfast_release(client_, lock, outcome));
  }

  // Passes over notices that it does not wait for.
  Result Next(holdfast_event_type type, uint64_t tag) {
    while (true) {
      holdfast_event event;
      EXPECT_EQ(holdfast_queue_next(queue_, kPatience.count(), &event), nullptr);
      Result result(event.error);
      if (event.type == HOLDFAST_EVENT_NOTICE && type != event.type) continue;
      EXPECT_EQ(std::pair(event.type, event.tag), std::pair(type, tag)) << result;
      return result;
    }
  }
  bool HasEvent(int timeout_ms) const {
    pollfd readable = {holdfast_queue_fd(queue_), POLLIN, 0};
    return poll(&readable, 1, timeout_ms) == 1;
  }

  Nodes nodes_{3};
  holdfast_client* client_ = nullptr;
  holdfast_queue* queue_ = nullptr;
  holdfast_lock lock_ = 0;
};

}  // namespace holdfast::testing::c_test

#endif  // HOLDFAST_TESTS_C_FIXTURE_H_
