// Certificate files that change while a client runs.
#include "net/suite.h"

namespace holdfast::net::tls_rotation_test {
namespace {

// An authority with a server that demands one of its client certificates.
struct Generation {
  const testing::CertificateAuthority authority;
  const testing::Certificate server = authority.Issue({.names = {"a.example"}});
  const testing::Certificate client = authority.Issue({});
};

class TlsRotationTest : public ::testing::Test {
 protected:
  // The paths are relative to a directory that the process then leaves.
  TlsRotationTest() {
    Install(old_);
    const auto before = std::filesystem::current_path();
    std::filesystem::current_path(dir_.path());
    context_ =
        TlsContext::Create({.ca_file = "ca", .certificate_file = "crt", .key_file = "key"}).value();
    std::filesystem::current_path(before);
  }

  void Install(const Generation& generation) const {
    dir_.Write("ca", generation.authority.pem());
    dir_.Write("crt", generation.client.certificate);
    dir_.Write("key", generation.client.key);
  }

  // Returns the error of a new session.
  std::string Connect(const Generation& server, const Generation& accepted) const {
    TlsPeer peer(server.server, {.client_ca = accepted.authority.pem()});
    TlsSession session(*context_, "a.example");
    Handshake(session, peer);
    return session.error();
  }

  const testing::TempDir dir_;
  const Generation old_, new_;
  std::shared_ptr<const TlsContext> context_;
};

TEST_F(TlsRotationTest, NewSessionsUseTheNewFilesAndOpenOnesGoOn) {
  TlsPeer peer(old_.server);
  TlsSession open(*context_, "a.example");
  Install(new_);
  EXPECT_EQ(Connect(new_, new_), "");
  EXPECT_EQ(Connect(old_, new_), "its certificate is signed by an unknown authority");
  dir_.Write("crt", old_.client.certificate);
  dir_.Write("key", old_.client.key);
  EXPECT_EQ(Connect(new_, old_), "");
  Handshake(open, peer);
  EXPECT_EQ(open.error(), "");
}

TEST_F(TlsRotationTest, UnusableFilesLeaveTheLastGoodOnesAndExplainAFailure) {
  const std::string cases[][3] = {
      {"key", new_.client.key, "key\" does not belong to certificate_file"},
      {"key", new_.client.key.substr(0, 120), "key\" has no usable private key"},
      {"crt", "", "crt\" is empty"},
      {"ca", new_.authority.pem().substr(0, 200), "ca\" has a damaged certificate"},
      {"ca", "removed", "ca\" cannot be read: No such file"}};
  for (const auto& [file, text, problem] : cases) {
    Install(old_);
    dir_.Write(file, text);
    if (text == "removed") std::filesystem::remove(dir_.File(file));
    EXPECT_EQ(Connect(old_, old_), "") << problem;
    EXPECT_THAT(Connect(old_, new_),
                AllOf(HasSubstr("authority that it does not know; the client still uses"),
                      HasSubstr(problem), Not(HasSubstr(new_.client.key.substr(70, 16)))));
  }
  Install(old_);
  EXPECT_THAT(Connect(new_, new_), Not(HasSubstr("still uses")));
}

TEST_F(TlsRotationTest, ThreadsConnectWhileTheFilesAreRewritten) {
  const testing::Certificate clients[] = {old_.client, old_.authority.Issue({})};
  std::vector<std::jthread> threads;
  for (const testing::Certificate& client : clients) {
    threads.emplace_back([&] {
      for (int i = 0; i < 20; ++i) {
        dir_.Write("crt", client.certificate);
        dir_.Write("key", client.key);
        EXPECT_EQ(Connect(old_, old_), "");
      }
    });
  }
}

}  // namespace
}  // namespace holdfast::net::tls_rotation_test
