// A process with the real engine and connection. It takes one lock again and again.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_CLIENT_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_CLIENT_H_

#include <memory>
#include <string>
#include <vector>

#include "lock/core/engine/engine.h"
#include "lock/core/nodes/node_connection.h"
#include "sim/sentinel/network.h"

namespace holdfast::core::sentinel_sim {

class GroupClient final : public NodeConnection::Listener,
                          private Transport,
                          private Randomness,
                          private WallClock,
                          private LeaseObserver {
 public:
  GroupClient(Site& site, Group& group, int number);

  Host& host() { return host_; }
  ServerLink& link() { return *link_; }  // The present one, or the last one.

  std::string wanted = "a";  // The name of the next lock. While it is empty, the client is idle.
  int holds = 0;
  // Is called once, when the Sentinels have next named the server for a new link.
  Action at_located;

 private:
  void Connect();
  void Work();
  void After(nanoseconds pause, void (GroupClient::*act)());
  void Acquire();
  void Hold(LeaseId id);
  void Release();

  bool Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
            TimePoint now) override;
  void ShortenBackoff(int, TimePoint until) override { connection_->ShortenBackoff(until); }
  void OnReady(int node, const HandshakeResult& greeting) override;
  void OnDown(int node, NodeProblem problem) override;
  void OnReply(int node, Tag tag, ReplyView reply) override;
  void OnNoReply(int node, Tag tag) override;
  void OnEvictionPolicyChanged(int node, const std::string& policy) override;
  std::uint64_t Random() override { return site_.random.Next(); }
  bool OnValidity(TimePoint valid_until, TimePoint lost_at) override;
  void OnLost() override {}  // The holder may go on until the validity ends.
  void Fill(std::span<std::byte> bytes) override { site_.random.FillWords(bytes); }
  std::int64_t UnixMicros() override { return site_.UnixUs(); }

  Site& site_;
  Group& group_;
  Host host_;
  std::shared_ptr<ServerLink> link_;
  std::shared_ptr<NodeConnection> connection_;
  Engine engine_;
  TimePoint wake_at_ = kNever;
  std::vector<std::string> names_;
  AcquireOptions options_;
  LeaseId lease_;
};

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_CLIENT_H_
