// Hosts on a private user-space network whose paths can be cut or degraded.
#ifndef HOLDFAST_TESTS_CHAOS_NETWORK_H_
#define HOLDFAST_TESTS_CHAOS_NETWORK_H_

#include <queue>

#include "chaos/namespaces.h"

namespace holdfast::testing {

// Carries packets from TUN device to TUN device: late, in another order, or not at all.

inline constexpr int kMostHosts = 12;

// One direction of the path between two hosts, kept in shared memory.
struct Way {
  std::atomic<bool> cut = false;
  std::atomic<int> loss_percent = 0;
  std::atomic<int> delay_us = 0;    // The base delay of each packet.
  std::atomic<int> jitter_us = 0;   // The maximum random extra delay.
  std::atomic<bool> mixed = false;  // A packet may overtake those before it.
};

struct Ways {
  std::array<std::array<Way, kMostHosts>, kMostHosts> from_to;
  std::atomic<std::uint64_t> carried = 0;
  std::atomic<std::uint64_t> dropped = 0;
  std::atomic<std::uint64_t> overtaken = 0;
};

class Carrier {
 public:
  // Host i has the device `tuns[i]`, and an address that ends with i + 1.
  Carrier(std::vector<int> tuns, Ways& ways, std::uint64_t seed);

  [[noreturn]] void Run();

 private:
  using Time = std::chrono::steady_clock::time_point;
  using Bytes = std::vector<char>;
  struct Packet {
    Time due;
    std::uint64_t number;
    int to;
    Bytes bytes;
    bool operator>(const Packet& other) const {
      return due != other.due ? due > other.due : number > other.number;
    }
  };

  void AwaitWork() const;
  void ReadFrom(int from);
  void Accept(int from, const char* bytes, std::size_t size);
  Time DueTime(const Way& way, Time& last);
  void Deliver();
  int Draw(int bound) { return static_cast<int>(random_() % static_cast<unsigned>(bound)); }

  const std::vector<int> tuns_;
  Ways& ways_;
  std::mt19937 random_;
  std::priority_queue<Packet, std::vector<Packet>, std::greater<>> waiting_;
  // When each way's last packet is due.
  std::array<std::array<Time, kMostHosts>, kMostHosts> last_{};
  std::uint64_t number_ = 0;
};

class Network {
 public:
  // Call LeaveNetwork first. On failure, `why` gets the reason. The process that carries the
  // packets dies with the calling thread.
  Network(int hosts, std::uint64_t seed, std::string& why);
  ~Network();
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  const NetworkNamespace& host(int host) const { return hosts_[static_cast<std::size_t>(host)]; }
  Way& way(int from, int to) { return ways_->from_to[from][to]; }
  const Ways& ways() const { return *ways_; }

 private:
  std::vector<NetworkNamespace> hosts_;
  Ways* ways_;
  pid_t carrier_ = -1;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_NETWORK_H_
