// Users' functions that report their errors in a std::expected.
#include <expected>

#include "holdfast/cache.h"
#include "holdfast/co_schedule.h"
#include "server/lock/async_runs.h"

namespace holdfast::testing::expected_test {
namespace {

template <class T>
using OrStatus = std::expected<T, absl::Status>;
using OrText = std::expected<void, std::string>;

class ExpectedTest : public AsyncRuns {
 protected:
  std::string Outcome(const std::string& job) const {
    return other_.InspectJob(job).value().job.runs.at(0).outcome;
  }

  const RunOnceOptions now_ = {.instant = std::chrono::system_clock::now(), .apart = 1s};
  const std::unexpected<absl::Status> mine_{absl::NotFoundError("mine")};
};

template <class Result>
asio::awaitable<Result> Yield(Result result) {
  co_return result;
}

TEST_F(ExpectedTest, WithAStatusItCountsAsAStatusOr) {
  const auto same = Atomize(other_, "a", [](auto result) { return result; });
  const absl::StatusOr<std::unique_ptr<int>> value =
      same(OrStatus<std::unique_ptr<int>>(std::make_unique<int>(7)));
  EXPECT_EQ(*value.value(), 7);
  EXPECT_EQ(same(OrStatus<int>(mine_)).status(), mine_.error());
  EXPECT_EQ(same(OrStatus<void>()), absl::OkStatus());
  EXPECT_EQ(same(OrStatus<void>(mine_)), mine_.error());
  EXPECT_EQ(same(mine_), mine_.error());
  EXPECT_EQ(GetInnerLockError(same(OrStatus<void>(std::unexpect, HeldByOtherError("b")))),
            HeldByOtherError("b"));

  const auto awaited = CoAtomize(*client_, "a", Yield<OrStatus<int>>);
  const absl::StatusOr<int> number = Await(Spawn(awaited(7)));
  EXPECT_EQ(number.value(), 7);
  EXPECT_EQ(Await(Spawn(awaited(mine_))).status(), mine_.error());
}

TEST_F(ExpectedTest, ALossReplacesOnlyASuccess) {
  const auto lose = Atomize(other_, "a", {.wait = kPatience}, [&](auto result) {
    EXPECT_TRUE(nodes_.AwaitKey("lock:a"));
    Steal("a");
    return result;
  });
  EXPECT_THAT(lose(OrText()), FailsAs(IsLost));
  EXPECT_EQ(lose(OrText(std::unexpect, "mine")).value().error(), "mine");
  EXPECT_EQ(lose(OrStatus<void>(mine_)), mine_.error());
}

TEST_F(ExpectedTest, AnErrorIsAFailureInTheHistory) {
  EXPECT_THAT(RunOnce(other_, "fine", now_, [] { return OrText(); }), IsOk());
  EXPECT_EQ(Outcome("fine"), "ok");
  EXPECT_EQ(RunOnce(other_, "status", now_, [&] { return OrStatus<void>(mine_); }), mine_.error());
  EXPECT_EQ(Outcome("status"), "NOT_FOUND");
  const OrText failed(std::unexpect, "secret");
  EXPECT_EQ(RunOnce(other_, "text", now_, [&] { return failed; }).value(), failed);
  EXPECT_EQ(Outcome("text"), "UNKNOWN");
  EXPECT_EQ(RunOnce(other_, "bare", now_, [] { return std::unexpected(5); }).value().error(), 5);
  EXPECT_EQ(Outcome("bare"), "UNKNOWN");
  EXPECT_EQ(Await(Spawn(CoRunOnce(*client_, "co", now_, [&] { return Yield(failed); }))).value(),
            failed);
  EXPECT_EQ(Outcome("co"), "UNKNOWN");
}

TEST_F(ExpectedTest, ComputationsCodecsAndCredentials) {
  nodes_[0].Command({"ACL", "SETUSER", "ann", "on", ">secret", "~*", "&*", "+@all"});
  const auto login = [](const Endpoint&) -> OrStatus<Credentials> {
    return Credentials{.username = "ann", .password = "secret"};
  };
  const auto redis = BlockingRedis::Create({.url = nodes_[0].url(), .credentials = login}).value();
  const CacheCodec codec = {.encode = [](std::string_view value) { return std::string(value); },
                            .decode = [&](std::string_view stored) -> OrStatus<std::string> {
                              if (stored == "bad") return mine_;
                              return std::string(stored);
                            }};
  const auto cache = BlockingCache::Create(other_, redis, {.codec = codec}).value();
  EXPECT_EQ(cache.GetOrCompute("a", {}, [&] { return OrStatus<std::string>(mine_); }).status(),
            mine_.error());
  EXPECT_EQ(cache.GetOrCompute("a", {}, [] { return OrStatus<std::string>("bad"); }).value(),
            "bad");
  EXPECT_THAT(cache.Get("a"), StatusIs(absl::StatusCode::kNotFound));
  EXPECT_THAT(nodes_[0].Command({"CLIENT", "LIST"}), HasSubstr("user=ann"));

  const auto fail = [&](Cache::Done done) { done(mine_); };
  EXPECT_EQ(Await(cache.async().GetOrCompute("b", {}, fail, asio::use_future)).status(),
            mine_.error());
}

TEST_F(ExpectedTest, AStoredFunctionStillReturnsAStatusOr) {
  const CacheCodec codec = {
      .decode = [this](std::string_view) { return OrStatus<std::string>(mine_); }};
  const absl::StatusOr<std::string> decoded = Atomize(other_, "a", codec.decode)("stored");
  EXPECT_EQ(decoded.status(), mine_.error());

  const CredentialsProvider provider = [this](const Endpoint&) {
    return OrStatus<Credentials>(mine_);
  };
  static_assert(std::same_as<decltype(provider({})), absl::StatusOr<Credentials>>);
  EXPECT_EQ(provider({}).status(), mine_.error());
  EXPECT_FALSE(CredentialsProvider(std::function<absl::StatusOr<Credentials>(const Endpoint&)>()));
}

TEST_F(ExpectedTest, AStoredExceptionKeepsItsText) {
  const auto error = std::make_exception_ptr(std::runtime_error("disk full"));
  EXPECT_EQ(detail::FailureOf(detail::ToResult(std::unexpected(error))).message(), "disk full");
}

}  // namespace
}  // namespace holdfast::testing::expected_test
