// Keeps the scheduler on the same servers as its runs, each of which reads the
// configuration again.
#ifndef HOLDFAST_CLI_SCHEDULE_SETTINGS_WATCH_H_
#define HOLDFAST_CLI_SCHEDULE_SETTINGS_WATCH_H_

#include <string>

#include "asio/steady_timer.hpp"
#include "cli/app.h"
#include "cli/session.h"
#include "holdfast/options.h"
#include "schedule/scheduler_io.h"

namespace holdfast::cli {

class SettingsWatch {
 public:
  SettingsWatch(Session& session, detail::SchedulerIo& driver, CommonOptions common);

  // Reads the configuration now, and again every few seconds. Reconnects if it has changed, or with
  // `always`, which also loads renewed certificates.
  void Check(bool always);
  void Stop();

 private:
  absl::Status Apply(bool always);
  void CheckLater();

  Session& session_;
  detail::SchedulerIo& driver_;
  CommonOptions common_;
  asio::steady_timer timer_;
  std::string error_;  // The last one that was logged.
  bool stopped_ = false;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_SCHEDULE_SETTINGS_WATCH_H_
