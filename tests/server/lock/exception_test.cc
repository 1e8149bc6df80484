// An exception inside the library's work, here an observer's, ends the client: nobody may rely on
// what it left undone.
#include "server/suite.h"

namespace holdfast::testing::exception_test {
namespace {

struct Thrower final : Observer {
  void OnAcquired(const LockEvent& lock, std::chrono::nanoseconds, int) override {
    if (lock.name == "bad") throw std::runtime_error("from the observer");
  }
  void OnExtended(const LockEvent& lock, std::chrono::nanoseconds, bool) override {
    if (lock.name == "bad") throw std::runtime_error("from the observer");
  }
};

class ExceptionTest : public ::testing::Test {
 protected:
  using Result = std::optional<absl::StatusOr<Lock>>;

  void Start(const std::string& name, Result& result, AcquireOptions options = {}) {
    client_->Acquire(name, options,
                     [&result](absl::StatusOr<Lock> lock) { result.emplace(std::move(lock)); });
  }
  // Runs the loop until there is a result.
  void Run(const Result& result) {
    io_.restart();
    while (!result && io_.run_one_for(10s) > 0) continue;
    ASSERT_TRUE(result);
  }

  Nodes nodes_{3};
  asio::io_context io_;
  absl::StatusOr<Client> client_ = Client::Create(
      io_.get_executor(), {.nodes = nodes_.urls(), .observer = std::make_shared<Thrower>()});
};

TEST_F(ExceptionTest, EndsTheClientAndItsLocks) {
  ASSERT_THAT(client_, IsOk());
  Result held, waiting, bad;
  Start("good", held, {.ttl = 20s, .auto_extend = true});
  Run(held);
  ASSERT_THAT(*held, IsOk());
  Lock lock = **std::move(held);
  const std::stop_token lost = lock.lost();
  Start("good", waiting, {.wait = 30s});
  Start("bad", bad);
  EXPECT_THROW(Run(bad), std::runtime_error);
  EXPECT_TRUE(lost.stop_requested());
  EXPECT_EQ(lock.valid_for().count(), 0);

  Run(waiting);
  EXPECT_TRUE(absl::IsCancelled(waiting->status())) << waiting->status();
  Run(bad);
  EXPECT_FALSE(bad->ok());
  Result late;
  Start("other", late, {.wait = kWaitForever});
  Run(late);
  EXPECT_TRUE(IsMisconfigured(late->status())) << late->status();
}

TEST_F(ExceptionTest, EndsAnExtensionByToken) {
  const std::string token = NewClient(nodes_).Acquire("bad", {.ttl = 30s}).value().Detach();
  std::optional<absl::Status> extended;
  client_->ExtendByToken("bad", token, 30s, [&](auto result) { extended = result.status(); });
  EXPECT_THROW(io_.run_for(kPatience), std::runtime_error);
  io_.restart();
  while (!extended && io_.run_one_for(kPatience) > 0) continue;
  EXPECT_TRUE(absl::IsCancelled(extended.value())) << *extended;
}

}  // namespace
}  // namespace holdfast::testing::exception_test
