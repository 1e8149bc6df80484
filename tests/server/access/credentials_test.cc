// Logins that change while clients run.
#include <asio/local/stream_protocol.hpp>

#include "server/suite.h"

namespace holdfast::testing::credentials_test {
namespace {

// A provider that the test controls.
class Vault : public std::enable_shared_from_this<Vault> {
 public:
  void Set(absl::StatusOr<Credentials> result, std::chrono::milliseconds lifetime = 1h) {
    const std::lock_guard lock(mutex_);
    result_ = std::move(result);
    lifetime_ = lifetime;
  }

  CredentialsProvider provider() {
    return [self = shared_from_this()](const Endpoint&) {
      ++self->calls;
      self->hangs.wait(true);
      const std::lock_guard lock(self->mutex_);
      absl::StatusOr<Credentials> result = self->result_;
      if (result.ok()) result->expiry = std::chrono::system_clock::now() + self->lifetime_;
      return result;
    };
  }

  bool IsAskedAgain() {
    return Eventually([this, before = calls.load()] { return calls > before + 1; });
  }

  std::atomic<int> calls = 0;
  std::atomic<bool> hangs = false;

 private:
  std::mutex mutex_;
  absl::StatusOr<Credentials> result_ = Credentials{"ann", "one"};
  std::chrono::milliseconds lifetime_ = 1h;
};

class CredentialsTest : public ::testing::Test {
 protected:
  ~CredentialsTest() override {
    vault_->hangs = false;
    vault_->hangs.notify_all();
  }

  BlockingClient Connect(ClientStart start = kAwaitAllServers) const {
    return NewClient({.nodes = {server_.url()}, .credentials = vault_->provider()}, start);
  }
  void Cut() { server_.Command({"CLIENT", "KILL", "USER", "ann"}); }
  bool ComesToHave(int connections, const std::string& user) {
    return Eventually([&] {
      const std::string list = server_.Command({"CLIENT", "LIST"});
      int count = 0;
      for (auto at = list.find("user=" + user); at != list.npos; ++count) {
        at = list.find("user=" + user, at + 1);
      }
      return count == connections;
    });
  }
  static absl::Status Lock(const BlockingClient& client) {
    auto lock = client.Acquire("a", {.wait = kPatience});
    return lock.ok() ? lock->Release() : lock.status();
  }

  const ServerSetup setup_ = {.password = "admin",
                              .acl_users = {"ann on >one ~* &* +@all", "bob on >two ~* &* +@all"},
                              .unix_socket = true};
  RedisServer server_{setup_};
  const std::shared_ptr<Vault> vault_ = std::make_shared<Vault>();
};

TEST_F(CredentialsTest, OneFetchServesAllConnections) {
  const BlockingClient client = Connect();
  const BlockingRedis redis = client.redis().value();
  const auto subscription = redis.Subscribe("news", [](const Message&) {});
  const auto watch = redis.WatchKeys({"k"});
  EXPECT_TRUE(Lock(client).ok() && subscription.ok() && watch.ok());
  Cut();
  EXPECT_THAT(Lock(client), IsOk());
  EXPECT_EQ(vault_->calls, 1);
}

TEST_F(CredentialsTest, ARefusalIsFollowedByAFetch) {
  const BlockingClient client = Connect();
  EXPECT_THAT(Lock(client), IsOk());
  server_.Command({"ACL", "SETUSER", "ann", "resetpass", ">new"});
  vault_->Set(Credentials{"ann", "new"});
  Cut();
  EXPECT_THAT(Lock(client), IsOk());
  EXPECT_EQ(vault_->calls, 2);
}

TEST_F(CredentialsTest, ACallerWaitsForAProviderThatLagsBehindTheServer) {
  const BlockingClient client = Connect();
  EXPECT_THAT(Lock(client), IsOk());
  server_.Command({"ACL", "SETUSER", "ann", "resetpass", ">new"});
  Cut();
  EXPECT_TRUE(Eventually([&] { return vault_->calls > 1; }));
  EXPECT_THAT(client.Acquire("a"), FailsAs(IsNoQuorum));
  vault_->Set(Credentials{"ann", "new"});
  EXPECT_TRUE(Eventually([&] { return Lock(client).ok(); }));
}

TEST_F(CredentialsTest, OpenConnectionsLogInAgainAndSubscriptionsAreReplaced) {
  vault_->Set(Credentials{"ann", "one"}, 400ms);
  const BlockingClient client = Connect();
  const BlockingRedis redis = client.redis().value();
  std::atomic<int> gaps = 0;
  const auto subscription = redis.Subscribe("news", {[](const Message&) {}, [&] { ++gaps; }});
  const auto id = redis.Execute({"CLIENT", "ID"});
  EXPECT_TRUE(ComesToHave(3, "ann"));

  // A login that the server does not know yet changes nothing.
  vault_->Set(Credentials{"bob", "early"}, 400ms);
  EXPECT_TRUE(
      Eventually([&] { return server_.Command({"ACL", "LOG"}).find("bob") != std::string::npos; }));
  EXPECT_TRUE(vault_->IsAskedAgain() && ComesToHave(3, "ann") && gaps == 0);

  server_.Command({"ACL", "SETUSER", "bob", ">early"});
  EXPECT_TRUE(ComesToHave(3, "bob") && Eventually([&] { return gaps == 1; }));
  EXPECT_EQ(redis.Execute({"CLIENT", "ID"}).value().integer(), id.value().integer());
  EXPECT_EQ(server_.Command({"PUBLISH", "news", "x"}), "1");
}

TEST_F(CredentialsTest, AWaiterWhoseSubscriptionIsBeingReplacedKeepsItsTurn) {
  const TempDir dir;
  const std::string path = dir.File("socket");
  std::filesystem::create_symlink(server_.socket_path(), path);
  vault_->Set(Credentials{"ann", "one"}, 400ms);
  const BlockingClient waiter = NewClient({.nodes = {"unix://" + path},
                                           .connect_timeout = 1h,
                                           .membership = "m",
                                           .credentials = vault_->provider()});
  const BlockingClient holder = NewClient({.nodes = {server_.url(":admin@")}, .membership = "m"});
  BlockingLock held =
      holder.Acquire("a", {.ttl = 30s, .wait = kPatience, .gives_way = false, .auto_extend = true})
          .value();
  auto turn = std::async(std::launch::async,
                         [&] { return waiter.Acquire("a", {.ttl = 30s, .wait = 2 * kPatience}); });
  EXPECT_TRUE(
      Eventually([&] { return server_.Command({"ZCARD", "holdfast:wait:lock:a"}) == "1"; }));

  // The server accepts the new login, but the next connection gets stuck before it subscribes.
  std::filesystem::remove(path);
  asio::io_context io;
  asio::local::stream_protocol::acceptor silent(io, path.c_str());
  vault_->Set(Credentials{"bob", "two"}, 400ms);
  silent.async_wait(asio::socket_base::wait_read, [](asio::error_code) {});
  EXPECT_EQ(io.run_for(kPatience), 1);
  EXPECT_THAT(held.Release(), IsOk());
  EXPECT_THAT(holder.Acquire("a"), FailsAs(IsHeldByOther));
  EXPECT_THAT(turn.get(), IsOk());  // By its next poll.
}

TEST_F(CredentialsTest, TheLastGoodLoginOutlastsABadProvider) {
  vault_->Set(Credentials{"ann", "one"}, 400ms);
  const BlockingClient client = Connect();
  EXPECT_THAT(Lock(client), IsOk());
  for (const absl::StatusOr<Credentials>& bad :
       {absl::StatusOr<Credentials>(absl::NotFoundError("gone")),
        absl::StatusOr<Credentials>(Credentials{"ann", "wrong"})}) {
    vault_->Set(bad, 400ms);
    EXPECT_TRUE(vault_->IsAskedAgain());
    Cut();
    EXPECT_THAT(Lock(client), IsOk());
  }
  const int calls = vault_->calls;
  vault_->hangs = true;
  EXPECT_TRUE(Eventually([&] { return vault_->calls > calls; }));
  Cut();
  EXPECT_THAT(Lock(client), IsOk());
}

TEST_F(CredentialsTest, WithoutAnyGoodLoginAWaitEndsAtOnce) {
  const std::pair<CredentialsProvider, const char*> cases[] = {
      {[](const Endpoint&) { return Credentials{"ann", "s3cret"}; }, "WRONGPASS"},
      {[](const Endpoint&) { return absl::NotFoundError("no vault"); },
       "no password is available: no vault"},
      {[](const Endpoint&) -> Credentials { throw std::runtime_error("s3cret"); }, "exception"},
  };
  for (const auto& [provider, error] : cases) {
    const BlockingClient client =
        NewClient({.nodes = {server_.url()}, .credentials = provider}, kNoWait);
    EXPECT_THAT(client.Acquire("a", {.wait = kWaitForever}),
                StatusIs(absl::StatusCode::kPermissionDenied,
                         AllOf(HasSubstr(error), Not(HasSubstr("s3cret")))));
  }
}

TEST_F(CredentialsTest, AFirstFetchMayTakeLongerThanAConnectionAttempt) {
  vault_->hangs = true;
  const BlockingClient client = NewClient(
      {.nodes = {server_.url()}, .connect_timeout = 500ms, .credentials = vault_->provider()},
      kNoWait);
  EXPECT_TRUE(Eventually([&] {
    return client.Nodes().value().front().reason.starts_with("the password was not fetched");
  }));
  vault_->hangs = false;
  vault_->hangs.notify_all();
  EXPECT_THAT(Lock(client), IsOk());
  EXPECT_EQ(vault_->calls, 1);
}

TEST_F(CredentialsTest, AFullServerSaysSoDuringAFetch) {
  server_.Command({"CONFIG", "SET", "maxclients", "1"});
  vault_->hangs = true;
  const BlockingClient client = Connect(kNoWait);
  EXPECT_TRUE(Eventually([&] {
    return client.Nodes().value().front().reason.starts_with("ERR max number of clients");
  }));
}

TEST_F(CredentialsTest, OneFetchServesAWholeCluster) {
  RedisCluster cluster(
      3, 0, {.node_timeout_ms = 60'000, .password = "admin", .acl_users = setup_.acl_users});
  const BlockingClient client = NewClient(
      {.clusters = {cluster.urls()}, .new_installation = true, .credentials = vault_->provider()});
  EXPECT_THAT(Lock(client), IsOk());
  for (const char* key : {"a", "b", "c"}) {
    EXPECT_THAT(client.redis().value().Execute({"SET", key, "v"}), IsOk());
  }
  EXPECT_EQ(vault_->calls, 1);
}

}  // namespace
}  // namespace holdfast::testing::credentials_test
