// The listener and the thread of the proxies and scripted servers.
#ifndef HOLDFAST_TESTS_SUPPORT_LOOPBACK_SERVER_H_
#define HOLDFAST_TESTS_SUPPORT_LOOPBACK_SERVER_H_

#include <condition_variable>

#include "support/socket.h"

namespace holdfast::testing {

// A subclass calls Start() at the end of its constructor, and Stop() in its destructor.
class LoopbackServer {
 public:
  std::uint16_t port() const { return port_; }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  std::string url() const { return "redis://" + address(); }

 protected:
  // A server that refuses connections for a while needs a reserved port.
  enum class Port { kAny, kReserved };

  explicit LoopbackServer(Port port);
  virtual ~LoopbackServer() = default;

  void Start() {
    thread_ = std::thread([this] { Run(); });
  }
  void Stop();

  // Runs `task` on the server's thread, and waits for it.
  void Do(std::function<void()> task);

  // The rest is called on the server's thread. Serve() follows each event and each task.
  virtual void AddSockets(std::vector<pollfd>& polled) const = 0;
  virtual void Serve() = 0;
  virtual void OnAccepted(Fd client) = 0;
  virtual bool Accepts() const { return true; }  // Otherwise connections wait in the kernel.
  void SetRefusing(bool refusing);

 private:
  void Run();
  void RunTasks();

  Fd wake_;
  Fd listener_;
  std::uint16_t port_ = 0;
  bool refusing_ = false;
  bool ending_ = false;

  std::mutex mutex_;
  std::condition_variable done_changed_;
  std::vector<std::function<void()>> tasks_;  // Guarded by mutex_, as are the next two.
  int asked_ = 0;
  int done_ = 0;

  std::thread thread_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_LOOPBACK_SERVER_H_
