#include "support/loopback_server.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/eventfd.h>

namespace holdfast::testing {

LoopbackServer::LoopbackServer(Port port) : wake_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  // Another process may take the port first.
  for (int attempt = 0; listen(listener_.get(), 64) != 0; ++attempt) {
    if (attempt == 20) abort();
    listener_ = BindLoopback(port == Port::kReserved ? FreePort() : 0);
  }
  port_ = PortOf(listener_);
}

void LoopbackServer::Stop() {
  Do([this] { ending_ = true; });
  thread_.join();
}

void LoopbackServer::Do(std::function<void()> task) {
  std::unique_lock lock(mutex_);
  tasks_.push_back(std::move(task));
  const int number = ++asked_;
  if (eventfd_write(wake_.get(), 1) != 0) abort();
  done_changed_.wait(lock, [this, number] { return done_ >= number; });
}

void LoopbackServer::RunTasks() {
  eventfd_t ignored;
  eventfd_read(wake_.get(), &ignored);
  const std::lock_guard lock(mutex_);
  for (const auto& task : tasks_) task();
  done_ += static_cast<int>(tasks_.size());
  tasks_.clear();
  done_changed_.notify_all();
}

void LoopbackServer::Run() {
  while (!ending_) {
    std::vector<pollfd> polled = {{wake_.get(), POLLIN, 0}};
    if (!refusing_ && Accepts()) polled.push_back({listener_.get(), POLLIN, 0});
    AddSockets(polled);
    poll(polled.data(), polled.size(), -1);
    RunTasks();
    Fd client(Accepts() ? accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK)
                        : -1);
    if (client.is_open()) {
      const int on = 1;
      setsockopt(client.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
      OnAccepted(std::move(client));
    }
    Serve();
  }
}

// The port stays taken, or a server that another test starts would get our client. To listen again
// beside the remains of earlier connections, the socket needs address reuse.
void LoopbackServer::SetRefusing(bool refusing) {
  if (std::exchange(refusing_, refusing) == refusing) return;
  const int reuse = refusing ? 0 : 1;
  setsockopt(listener_.get(), SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse);
  if ((refusing ? shutdown(listener_.get(), SHUT_RDWR) : listen(listener_.get(), 64)) != 0) abort();
}

}  // namespace holdfast::testing
