// A worker with a scheduled job, a leader's task and metrics, on the servers in HOLDFAST_NODES. Run
// it on several hosts: each run of the job takes place on one host, and one host leads.
//
//   worker 127.0.0.1 9464
//
// The worker serves its metrics over HTTP on this address and port, and exits on SIGINT or SIGTERM.
#include <holdfast/sync.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <iostream>
#include <string>
#include <thread>

#include "server_log.h"

using namespace std::chrono_literals;

void Log(const std::string& line) { std::cout << line + "\n" << std::flush; }

void Sweep(const holdfast::JobRun& run) {
  Log("sweeping, with the fencing token " + std::to_string(run.fence()));
}

void Lead(const holdfast::Term& term) {
  Log("leading, in term " + std::to_string(term.fence()));
  while (!term.stop().stop_requested()) std::this_thread::sleep_for(100ms);  // The leader's work.
  Log("no longer leading");
}

absl::StatusOr<std::string> Metrics(const holdfast::BlockingClient& client,
                                    const holdfast::Scheduler& scheduler,
                                    const holdfast::Leader& leader) {
  const auto stats = client.GetStats();
  if (!stats.ok()) return stats.status();
  return holdfast::JoinPrometheusTexts({holdfast::PrometheusText(*stats),
                                        holdfast::PrometheusText(scheduler.GetStats()),
                                        holdfast::PrometheusText(leader.GetStats())});
}

// Listen() and Respond() stand in for the HTTP library of your service.
absl::StatusOr<int> Listen(const char* host, const char* port) {
  const std::string failure = std::string("cannot listen on ") + host + ":" + port;
  addrinfo* address = nullptr;
  if (const int error = getaddrinfo(host, port, nullptr, &address)) {
    return absl::InvalidArgumentError(failure + ": " + gai_strerror(error));
  }
  const int server = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
  const timeval second = {.tv_sec = 1, .tv_usec = 0};  // For accept(), and for each connection.
  setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &second, sizeof second);
  setsockopt(server, SOL_SOCKET, SO_SNDTIMEO, &second, sizeof second);
  setsockopt(server, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const bool bound = bind(server, address->ai_addr, address->ai_addrlen) == 0;
  freeaddrinfo(address);
  if (!bound || listen(server, 16) != 0) return absl::ErrnoToStatus(errno, failure);
  return server;
}

void Respond(int peer, const absl::StatusOr<std::string>& page) {
  const std::string reply =
      page.ok() ? "HTTP/1.0 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\n\r\n" + *page
                : "HTTP/1.0 500 Internal Server Error\r\n\r\n" + page.status().ToString();
  char request[8192];
  if (recv(peer, request, sizeof request, 0) > 0) {
    send(peer, reply.data(), reply.size(), MSG_NOSIGNAL);
  }
  close(peer);
}

absl::Status Run(const char* host, const char* port) {
  const absl::StatusOr<int> server = Listen(host, port);
  if (!server.ok()) return server.status();

  // Blocked signals stay pending for sigtimedwait() below. Holdfast's threads never take them.
  sigset_t stop_signals;
  sigemptyset(&stop_signals);
  sigaddset(&stop_signals, SIGINT);
  sigaddset(&stop_signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop_signals, nullptr);

  const auto config = holdfast::ConfigFromEnvironment();
  if (!config.ok()) return config.status();
  const auto client = holdfast::BlockingClient::Create(WithServerLog(config->locks));
  if (!client.ok()) return client.status();

  const auto log_notice = [](auto /*job*/, std::string_view text) { Log(std::string(text)); };
  holdfast::Scheduler scheduler(*client, {.on_notice = log_notice});
  holdfast::Leader leader(*client, "worker");
  absl::Status status = scheduler.Add("sweep", holdfast::CronTimes::Every(2s).value(), Sweep);
  if (status.ok()) status = scheduler.Start();
  if (status.ok()) status = leader.Start(Lead);

  const timespec no_wait = {};
  while (status.ok() && leader.running() && sigtimedwait(&stop_signals, nullptr, &no_wait) < 0) {
    const int peer = accept(*server, nullptr, nullptr);
    if (peer >= 0) Respond(peer, Metrics(*client, scheduler, leader));
  }
  status.Update(leader.Stop());     // Another host leads at once.
  status.Update(scheduler.Stop());  // Waits for a run that is in progress.
  return status;
}

int main(int argc, char** argv) {
  const absl::Status status =
      argc == 3 ? Run(argv[1], argv[2]) : absl::InvalidArgumentError("usage: worker ADDRESS PORT");
  if (!status.ok()) std::cerr << status.message() << "\n";
  return status.ok() ? 0 : 1;
}
