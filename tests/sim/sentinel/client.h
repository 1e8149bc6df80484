// A process with the real engine, which takes one lock of a Sentinel group again and again.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_CLIENT_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_CLIENT_H_

#include <string>
#include <vector>

#include "lock/core/engine/engine.h"
#include "sim/sentinel/connection.h"

namespace holdfast::core::sentinel_sim {

class GroupClient final : private Randomness, private WallClock, private LeaseObserver {
 public:
  GroupClient(Site& site, Group& group, int number);

  Host& host() { return host_; }
  GroupConnection& connection() { return connection_; }

  std::string wanted = "a";  // The name of the next lock. While it is empty, the client is idle.
  int holds = 0;

 private:
  void Work();
  void After(nanoseconds pause, void (GroupClient::*act)());
  void Acquire();
  void Hold(LeaseId id);
  void Release();

  bool OnValidity(TimePoint valid_until, TimePoint lost_at) override;
  void OnLost() override {}  // The holder may go on until the validity ends.
  void Fill(std::span<std::byte> bytes) override { site_.random.Fill(bytes); }
  std::int64_t UnixMicros() override { return site_.UnixUs(); }

  Site& site_;
  Host host_;
  GroupConnection connection_;
  Engine engine_;
  TimePoint wake_at_ = kNever;
  std::vector<std::string> names_;
  AcquireOptions options_;
  LeaseId lease_;
};

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_CLIENT_H_
