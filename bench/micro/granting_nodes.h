// In-memory nodes that grant and confirm everything, each behind a pipeline as in a connection.
#ifndef HOLDFAST_BENCH_MICRO_GRANTING_NODES_H_
#define HOLDFAST_BENCH_MICRO_GRANTING_NODES_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lock/core/engine/engine.h"
#include "redis/core/pipeline.h"
#include "redis/core/script_call.h"

namespace holdfast::bench {

class GrantingNodes final : public core::Transport,
                            public core::Randomness,
                            public core::WallClock {
 public:
  explicit GrantingNodes(int nodes);

  core::Engine& engine() { return engine_; }
  core::TimePoint now() const { return now_; }

  // Advances the clock and fires the due timers.
  void Advance(core::nanoseconds by);

  // Answers all requests of the engine and returns their number.
  int AnswerAll();

 private:
  struct Link final : core::Pipeline::Receiver {
    void OnReply(core::Tag tag, core::ReplyView reply) override {
      --nodes->unanswered_;
      nodes->engine_.OnNodeReply(node, tag, reply, nodes->now_);
    }
    void OnNoReply(core::Tag) override {}

    core::Pipeline pipeline;
    std::string answers;  // The replies to pending requests.
    std::string answering;
    GrantingNodes* nodes = nullptr;
    int node = 0;
  };

  static core::EngineOptions OptionsFor(int nodes);
  bool Send(int node, std::span<const core::Tag> tags, const core::ScriptCall& call, bool urgent,
            core::TimePoint now) override;
  void Fill(std::span<std::byte> bytes) override;
  std::int64_t UnixMicros() override { return 1; }

  core::TimePoint now_{std::chrono::seconds(1000)};
  std::vector<Link> links_;
  unsigned random_ = 0;
  int unanswered_ = 0;
  core::Engine engine_;
};

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_MICRO_GRANTING_NODES_H_
