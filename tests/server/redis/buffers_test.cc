// The memory that a connection keeps after a large value.
#include <malloc.h>

#include "server/redis/harness.h"

namespace holdfast::testing::buffers_test {
namespace {

constexpr std::size_t kValueBytes = std::size_t{20} << 20;

std::size_t AllocatedBytes() {
  const struct mallinfo2 heap = mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

// Small commands go on meanwhile, as in a service.
void ExpectToFreeLargeBuffers(const BlockingRedis& redis) {
  ASSERT_THAT(redis.Execute({"PING"}), IsOk());
  const std::size_t before = AllocatedBytes();
  for (int round = 0; round < 2; ++round) {
    ASSERT_THAT(redis.Execute({"SET", "a", std::string(kValueBytes, 'x')}), IsOk());
    EXPECT_EQ(redis.Execute({"GET", "a"}).value().text().size(), kValueBytes);
    EXPECT_TRUE(Eventually([&] {
      EXPECT_THAT(redis.Execute({"PING"}), IsOk());
      return AllocatedBytes() < before + kValueBytes / 20;
    }));
  }
}

TEST(LargeBuffersTest, AreFreed) {
  const RedisServer server(Durability::kNone);
  ExpectToFreeLargeBuffers(NewRedis(server.url()));
}

TEST(LargeBuffersTest, AreFreedWithTls) {
  const TempDir dir;
  const CertificateAuthority authority;
  const CertificateFiles files = WriteTo(dir, "node", authority.Issue({.ips = {"127.0.0.1"}}));
  const RedisServer server(ServerSetup{.durability = Durability::kNone,
                                       .tls_certificate_file = files.certificate,
                                       .tls_key_file = files.key,
                                       .tls_ca_file = authority.WriteTo(dir)});
  ExpectToFreeLargeBuffers(NewRedis({.url = server.tls_url(), .tls = {.ca = authority.pem()}}));
}

}  // namespace
}  // namespace holdfast::testing::buffers_test
