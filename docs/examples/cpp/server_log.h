// The library writes no log. This observer says why a call waits, as on a new or restarted server.
#ifndef HOLDFAST_EXAMPLES_SERVER_LOG_H_
#define HOLDFAST_EXAMPLES_SERVER_LOG_H_

#include <holdfast/observer.h>
#include <holdfast/options.h>

#include <chrono>
#include <iostream>
#include <memory>
#include <string_view>

class ServerLog : public holdfast::Observer {
 public:
  void OnNodeQuarantined(std::string_view server, std::string_view why,
                         std::chrono::milliseconds /*votes_in*/) override {
    Log(server, why);
  }
  void OnNodeDown(std::string_view server, std::string_view why) override { Log(server, why); }
  void OnNodeRefused(std::string_view server, std::string_view why) override { Log(server, why); }
  void OnNodeWarning(std::string_view server, std::string_view what) override { Log(server, what); }

 private:
  static void Log(std::string_view server, std::string_view text) {
    std::cerr << server << ": " << text << "\n";
  }
};

inline holdfast::ClientOptions WithServerLog(holdfast::ClientOptions options) {
  options.observer = std::make_shared<ServerLog>();
  return options;
}

#endif  // HOLDFAST_EXAMPLES_SERVER_LOG_H_
