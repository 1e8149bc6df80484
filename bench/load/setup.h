// The servers that a load runs against.
#ifndef HOLDFAST_BENCH_LOAD_SETUP_H_
#define HOLDFAST_BENCH_LOAD_SETUP_H_

#include <string>
#include <string_view>
#include <vector>

#include "holdfast/options.h"

namespace holdfast::bench {

struct Setup {
  std::vector<std::string> urls;
  bool fencing = true;
  bool cluster = false;  // The urls are nodes of one cluster, whose seats vote.
  // Use a longer timeout than the default, so that a server short of CPU time does not fail the
  // run.
  bool patient = true;
  bool busy_poll = true;
  PauseForPollers pause_for_pollers = PauseForPollers::kAuto;
};

// The same configuration for all, also where a node is behind a proxy.
ClientOptions OptionsFor(const Setup& setup);

// The name of a free lock. The contestants take turns, so they all use the same names.
std::string NameOf(int number);

// URL,URL,…
std::vector<std::string> SplitUrls(std::string_view urls);

// Returns the port of redis://127.0.0.1:PORT.
int PortOf(const std::string& url);

// A blocking connection to a port of this machine.
int ConnectTo(int port);

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_SETUP_H_
