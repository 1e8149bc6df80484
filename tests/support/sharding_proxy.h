// A service that spreads its keys over several servers behind one address, as managed ones do.
#ifndef HOLDFAST_TESTS_SUPPORT_SHARDING_PROXY_H_
#define HOLDFAST_TESTS_SUPPORT_SHARDING_PROXY_H_

#include "support/scripted_peer.h"

namespace holdfast::testing {

// Sits in front of one real server that is not in cluster mode. Refuses a script whose keys span
// several hash slots, with the error text of such services, and forwards all other commands.
class ShardingProxy {
 public:
  explicit ShardingProxy(std::uint16_t target_port, bool sharded = true)
      : target_port_(target_port), sharded_(sharded) {}

  std::string url() const { return peer_.url(); }

  // Simulates adding a second server to the service.
  void Shard() { sharded_ = true; }
  // Makes INFO show the same run_id for any server. Scripts still see the real one.
  void HideRunId() { hides_run_id_ = true; }

 private:
  Answer Serve(const Received& received);
  Answer Forward(const Received& received);

  const std::uint16_t target_port_;
  std::atomic<bool> sharded_;
  std::atomic<bool> hides_run_id_ = false;
  std::map<int, TcpClient> targets_;  // By client connection. Used on the peer's thread only.
  ScriptedPeer peer_{[this](const Received& received) { return Serve(received); }};
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_SHARDING_PROXY_H_
