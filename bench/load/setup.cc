#include "load/setup.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>

#include "base/text.h"
#include "holdfast/errors.h"
#include "load/die.h"

namespace holdfast::bench {

ClientOptions OptionsFor(const Setup& setup) {
  ClientOptions options;
  if (setup.cluster) {
    options.clusters = {setup.urls};
  } else {
    options.nodes = setup.urls;
  }
  options.fencing = setup.fencing;
  options.busy_poll = setup.busy_poll;
  options.pause_for_pollers = setup.pause_for_pollers;
  options.new_installation = true;
  options.membership = "bench";
  options.owner = "bench:" + std::to_string(getpid());  // The host's name would change byte counts.
  if (setup.patient) options.command_timeout = std::chrono::seconds(15);
  return options;
}

std::string NameOf(int number) { return "free:" + std::to_string(number); }

void NextName(Habit habit, std::string& name) {
  constexpr int kCallsPerSharedName = 32;
  constexpr int kSharedNames = 4;
  // The numbers all have the same length, so that the counts of bytes are steady.
  static std::atomic<std::int64_t> next = (std::int64_t{10'000'000} + getpid()) * 1'000'000'000;
  if (habit == Habit::kSameNames) return;
  const std::int64_t number = next++;
  if (habit == Habit::kService && number % kCallsPerSharedName == 0) {
    name.assign("shared:").append(core::Digits(number / kCallsPerSharedName % kSharedNames).view());
  } else {
    name.assign("new:").append(core::Digits(number).view());
  }
}

AcquireOptions AcquireOptionsFor(Habit habit) {
  if (habit == Habit::kSameNames) return {};
  return {.wait = std::chrono::minutes(1)};
}

std::string NameToWaitFor() { return "busy:" + std::to_string(getpid()); }

bool HasQueued(const absl::Status& status) {
  const auto failure = GetFailure(status);
  if (!failure) Die("a call for a held lock was not refused");
  return failure->queue_position > 0;
}

std::vector<std::string> SplitUrls(std::string_view urls) {
  std::vector<std::string> list;
  while (!urls.empty()) {
    const std::size_t end = std::min(urls.find(','), urls.size());
    list.emplace_back(urls.substr(0, end));
    urls.remove_prefix(std::min(end + 1, urls.size()));
  }
  return list;
}

int PortOf(const std::string& url) {
  const auto port = core::ParseNumber<int>(url.substr(url.rfind(':') + 1));
  if (!port) Die("no port in the URL '" + url + "'");
  return *port;
}

int ConnectTo(int port) {
  const int fd = Must(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), "socket");
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<in_port_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  Must(connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)),
       "cannot connect to port " + std::to_string(port));
  const int on = 1;
  Must(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)), "TCP_NODELAY");
  return fd;
}

}  // namespace holdfast::bench
