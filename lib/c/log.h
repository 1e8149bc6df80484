// What a program should log about the servers, in lines of text.
#ifndef HOLDFAST_C_LOG_H_
#define HOLDFAST_C_LOG_H_

#include <set>
#include <string>
#include <string_view>

#include "base/text.h"
#include "holdfast/errors.h"
#include "holdfast/observer.h"

namespace holdfast::c {

// Writes a line for each change, and none for a state that lasts.
class Log : public Observer {
 public:
  void OnAcquired(const LockEvent&, std::chrono::nanoseconds, int) override { waits_ = false; }
  void OnAttemptFailed(const LockEvent&, const absl::Status& why) override {
    if (!IsNoQuorum(why) || waits_) return;
    waits_ = true;
    Write("waiting for the servers: " + std::string(why.message()));
  }

  void OnRepairEnded(const LockEvent& lock, std::string_view why) override {
    WriteAbout(core::Printable(lock.name), ": ", why);
  }

  void OnNodeUp(std::string_view node) override {
    if (missing_.erase(std::string(node)) > 0) WriteAbout(node, " votes again", "");
  }
  void OnNodeDown(std::string_view node, std::string_view why) override {
    if (missing_.emplace(node).second) WriteAbout(node, " cannot be used: ", why);
  }
  void OnNodeRefused(std::string_view node, std::string_view why) override {
    if (missing_.emplace(node).second) WriteAbout(node, " must not vote: ", why);
  }
  void OnNodeWarning(std::string_view node, std::string_view what) override {
    WriteAbout(node, ": ", what);
  }

 private:
  virtual void Write(std::string line) = 0;
  void WriteAbout(std::string_view subject, std::string_view state, std::string_view why) {
    Write(std::string(subject).append(state).append(why));
  }

  bool waits_ = false;
  std::set<std::string> missing_;
};

}  // namespace holdfast::c

#endif  // HOLDFAST_C_LOG_H_
