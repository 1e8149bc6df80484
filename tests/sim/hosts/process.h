// A process on a simulated host, which joins the real engine to the real connection of one node.
#ifndef HOLDFAST_TESTS_SIM_HOSTS_PROCESS_H_
#define HOLDFAST_TESTS_SIM_HOSTS_PROCESS_H_

#include <memory>
#include <string>

#include "lock/core/connections/node_connection.h"
#include "lock/core/engine/engine.h"
#include "sim/hosts/network.h"
#include "sim/hosts/server.h"

namespace holdfast::core::host_sim {

// The options of an engine with one node. `timeout` is for connections and commands.
EngineOptions OptionsForOneNode(milliseconds max_ttl, milliseconds timeout);

class Process : public NodeConnection::Listener,
                private Transport,
                private Randomness,
                private WallClock {
 public:
  Host& host() { return host_; }

 protected:
  using MakeLink = decltype(NodeConnection::Io::make_link);

  Process(BasicSite& site, CalledScripts& scripts, const std::string& name, EngineOptions options);
  ~Process() = default;

  void Connect(std::shared_ptr<Locator> locator, MakeLink make_link,
               std::shared_ptr<NameCheck> name_check = nullptr);
  // Closes the connection and stops the engine.
  void Exit();
  // Lets the engine do what is due. This must follow each call of the engine.
  void Work();
  // Calls `action`, and then Work().
  void After(nanoseconds pause, Action action);
  void Say(const std::string& what) { basic_site_.Say(host_.name, what); }

  Engine& engine() { return engine_; }
  NodeConnection& connection() { return *connection_; }

 private:
  bool Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
            TimePoint now) override;
  void ShortenBackoff(int, TimePoint until) override { connection_->ShortenBackoff(until); }
  void Look(int) override { connection_->Look(); }
  void Reconnect(int, NodeProblem problem) override { connection_->Reconnect(std::move(problem)); }
  void OnReady(int node, const HandshakeResult& greeting) override;
  void OnDown(int node, NodeProblem problem) override;
  void OnReply(int node, Tag tag, ReplyView reply) override;
  void OnNoReply(int node, Tag tag) override;
  void OnEvictionPolicyChanged(int node, const std::string& policy) override;
  void OnOtherMaster(int node, const ServerInfo& info) override;
  std::uint64_t Random() override { return basic_site_.random.Next(); }
  void Fill(std::span<std::byte> bytes) override { basic_site_.random.FillWords(bytes); }
  std::int64_t UnixMicros() override { return basic_site_.UnixUs(); }

  BasicSite& basic_site_;
  CalledScripts& scripts_;
  Host host_;
  const std::string tag_;
  const milliseconds timeout_;
  std::shared_ptr<NodeConnection> connection_;
  Engine engine_;
  TimePoint wake_at_ = kNever;
  bool has_exited_ = false;
};

}  // namespace holdfast::core::host_sim

#endif  // HOLDFAST_TESTS_SIM_HOSTS_PROCESS_H_
