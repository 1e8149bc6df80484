// In steady state the core allocates nothing for a lock, in the engine or in encoding commands and
// reading replies. Retrying a refused attempt allocates nothing either.
#include "core/suite.h"

namespace {

std::size_t allocations = 0;

}  // namespace

// With these replacements, the static analyzer reports leaks in the matchers of other tests.
#ifndef __clang_analyzer__
void* operator new(std::size_t size) {
  ++allocations;
  if (void* memory = std::malloc(size)) return memory;
  throw std::bad_alloc();
}
// A sanitizer supplies its own nothrow operator new, which would bypass the replacement above.
void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
  ++allocations;
  return std::malloc(size);
}
void* operator new(std::size_t size, std::align_val_t alignment) {
  ++allocations;
  void* memory = nullptr;
  if (posix_memalign(&memory, static_cast<std::size_t>(alignment), size) == 0) return memory;
  throw std::bad_alloc();
}
void operator delete(void* memory, std::align_val_t) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t, std::align_val_t) noexcept { std::free(memory); }
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }
#endif

namespace holdfast::core::allocation_test {
namespace {

constexpr int kNodes = 3;

// Nodes that grant and release all, each behind a pipeline as a connection has it.
class GrantingNodes : public Transport, public Randomness, public WallClock {
 public:
  static constexpr std::string_view kAdmit =
      "*9\r\n$5\r\nSTATE\r\n$4\r\n4711\r\n:0\r\n:0\r\n$1\r\n0\r\n:0\r\n$2\r\n42\r\n$1\r\n0\r\n"
      "$0\r\n\r\n";
  static constexpr std::string_view kGrant = ":1\r\n";
  static constexpr std::string_view kDelete = ":-1\r\n";
  static constexpr std::string_view kBusy =
      "*5\r\n$4\r\nBUSY\r\n:5000\r\n$26\r\nanother.host.example:12345\r\n:1\r\n:1\r\n";

  void Answer(std::string_view answer, Engine& engine, TimePoint now) {
    engine.SendPending(now);
    for (int node = 0; node < kNodes; ++node) {
      Link& link = links_[node];
      link.node = node;
      link.engine = &engine;
      link.now = now;
      if (link.pipeline.StartWrite().empty()) continue;
      link.pipeline.FinishWrite();
      ASSERT_TRUE(link.pipeline.Receive(answer, link));
    }
  }

 private:
  struct Link : Pipeline::Receiver {
    void OnReply(Tag tag, ReplyView reply) override { engine->OnNodeReply(node, tag, reply, now); }
    void OnNoReply(Tag) override {}

    Pipeline pipeline;
    Engine* engine = nullptr;
    int node = 0;
    TimePoint now;
  };

  bool Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool,
            TimePoint now) override {
    links_[node].pipeline.Call(tags, call, now);
    return true;
  }
  void Fill(std::span<std::byte> bytes) override {
    for (std::byte& byte : bytes) byte = static_cast<std::byte>(++random_);
  }

  std::int64_t UnixMicros() override { return 1; }

  std::array<Link, kNodes> links_;
  unsigned random_ = 0;
};

// A thousand pairs of acquire and release, once the first ones have made room.
void ExpectNone(const std::vector<std::string>& tags) {
  GrantingNodes nodes;
  EngineOptions options;
  options.admission.nodes = {"a", "b", "c"};
  options.admission.tags = tags;
  options.admission.quorum = 2;
  options.owner = "somebody.with.a.long.name.example:12345";
  TimePoint now{std::chrono::seconds(1000)};
  Engine engine(options, nodes, nodes, nodes, now);
  for (int node = 0; node < kNodes; ++node) {
    engine.OnNodeReady(node, {.info = {.run_id = std::to_string(node), .cluster = !tags.empty()}},
                       now);
  }
  nodes.Answer(GrantingNodes::kAdmit, engine, now);
  const std::vector<std::string> names = {"a.name.that.does.not.fit.into.a.short.string"};
  const AcquireOptions wanted;
  LeaseId held;
  int pairs = 0;
  // The callbacks are made beforehand, so that their allocations do not count against the engine.
  std::vector<StatusDone> done;
  for (int i = 0; i < 1100; ++i) {
    done.emplace_back([&pairs](const absl::Status& status) { pairs += status.ok(); });
  }
  const auto run = [&](int count) {
    for (int i = 0; i < count; ++i) {
      now += milliseconds(1);
      engine.Acquire(
          1, names, wanted,
          [&held](Engine&, absl::StatusOr<LeaseId> id) { held = id.value_or(LeaseId()); }, now);
      nodes.Answer(GrantingNodes::kGrant, engine, now);
      engine.Release(held, std::move(done[static_cast<std::size_t>(pairs)]), now);
      nodes.Answer(GrantingNodes::kDelete, engine, now);
    }
  };
  run(100);
  const std::size_t before = allocations;
  run(1000);
  EXPECT_EQ(allocations - before, 0U);
  EXPECT_EQ(pairs, 1100);
}

TEST(AllocationTest, PairOfAcquireAndReleaseNeedsNone) { ExpectNone({}); }

TEST(AllocationTest, SeatsOfAClusterNeedNoneEither) { ExpectNone({"{54h}", "{fjl}", "{1x3}"}); }

// A caller waits for a lock that others hold: attempt after attempt, each undone and forgotten.
TEST(AllocationTest, RefusedAttemptsNeedNone) {
  GrantingNodes nodes;
  TimePoint now{std::chrono::seconds(1000)};
  Engine engine(EngineHarness::OptionsFor(kNodes), nodes, nodes, nodes, now);
  for (int node = 0; node < kNodes; ++node) {
    engine.OnNodeReady(node, {.info = {.run_id = std::to_string(node)}}, now);
  }
  nodes.Answer(GrantingNodes::kAdmit, engine, now);
  const std::vector<std::string> names = {"a.name.that.does.not.fit.into.a.short.string"};
  const AcquireOptions patient = {.wait = kWaitForever};
  engine.Acquire(1, names, patient, [](Engine&, const absl::StatusOr<LeaseId>&) {}, now);
  const auto refuse = [&](int times) {
    for (int i = 0; i < times; ++i) {
      nodes.Answer(GrantingNodes::kBusy, engine, now);
      nodes.Answer(GrantingNodes::kDelete, engine, now);
      now += std::chrono::seconds(1);
      engine.OnTimer(now);
    }
  };
  refuse(100);
  const std::size_t before = allocations;
  refuse(1000);
  EXPECT_EQ(allocations - before, 0U);
  EXPECT_EQ(engine.GetStats().attempts, 1101U);
  engine.CancelAll(now);
}

}  // namespace
}  // namespace holdfast::core::allocation_test
