#include "load/limit_commands.h"

#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <thread>
#include <vector>

#include "base/text.h"
#include "load/die.h"
#include "load/setup.h"
#include "redis/core/resp.h"
#include "scripts/scripts.h"

namespace holdfast::bench {
namespace {

constexpr std::string_view kNonce = "00000000000000000000000000000000";
constexpr std::string_view kPass = "pass56789012345*";
static_assert(kPass.size() == kPassSize);
constexpr std::string_view kFence = "1000000000000000";  // As many digits as Unix time in µs.
constexpr std::string_view kCounterRule = "if-overtaken";
constexpr std::string_view kUsualRelease = "usual";
constexpr std::string_view kAcquired = ":";
constexpr std::string_view kReleased = ":-1\r\n";
constexpr std::string_view kCompareAndDelete =
    R"(if redis.call("get",KEYS[1])==ARGV[1] then return redis.call("del",KEYS[1]) end return 0)";
constexpr std::string_view kCompareAndDeleteSha1 = "651ba4bfce377c22ec858c01b83a7514ce0b14e1";

std::string EncodeArguments(const std::vector<std::string_view>& arguments) {
  std::string bytes;
  core::AppendArguments(bytes, arguments);
  return bytes;
}

std::string Encode(const std::vector<std::string_view>& arguments) {
  std::string bytes;
  core::AppendCommand(bytes, arguments);
  return bytes;
}

// The reply is a bulk string of 40 digits.
void Load(int fd, std::string_view text, std::string_view sha1) {
  const std::string command = Encode({"SCRIPT", "LOAD", text});
  Must(send(fd, command.data(), command.size(), MSG_NOSIGNAL), "send");
  char reply[sizeof("$40\r\n") - 1 + 40 + 2];
  const ssize_t size = Must(recv(fd, reply, sizeof(reply), MSG_WAITALL), "recv");
  const std::string_view answer(reply, static_cast<std::size_t>(size));
  if (answer.substr(5, 40) != sha1) Die("a server did not load the scripts");
}

std::string DeadlineInAnHour() {
  const auto time = std::chrono::system_clock::now().time_since_epoch() + std::chrono::hours(1);
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(time).count());
}

LimitCommand MakeCommand(const core::Script& script, const std::vector<std::string_view>& keys,
                         const std::vector<std::string_view>& arguments, std::string_view fence,
                         std::string_view reply, std::size_t reply_size) {
  std::string bytes = EncodeArguments(arguments);
  const std::size_t nonce_at = bytes.find(kNonce);
  const std::size_t pass_at = bytes.find(kPass);
  const std::size_t fence_at = bytes.find(kFence);
  return {script.sha1,      EncodeArguments(keys),
          std::move(bytes), EncodeArguments({kNonce, fence}),
          nonce_at,         pass_at,
          fence_at,         reply,
          reply_size};
}

LimitCommand MakePlainCommand(const std::vector<std::string_view>& words, std::string_view reply) {
  const std::string bytes = Encode(words);
  return {{},    {},          bytes, {}, bytes.find(kNonce), std::string::npos, std::string::npos,
          reply, reply.size()};
}

// Where the nonce starts: behind its length, as the first of a call's own arguments.
constexpr std::size_t kOwnNonceAt = 5;
// Where the fence or hint starts, as the second of a call's own arguments.
constexpr std::size_t kOwnFenceAt = kOwnNonceAt + kNonce.size() + 2 + 5;

}  // namespace

std::array<LimitCommand, 2> MakeLimitCommands(int number, bool fencing) {
  const std::string key = "lock:" + NameOf(number);
  const std::string counter = "holdfast:fence:" + key;
  const std::string deadline = DeadlineInAnHour();
  const std::string_view fence = fencing ? kFence : "0";
  LimitCommand release =
      MakeCommand(core::kReleaseScript, {key, counter}, {kNonce, kUsualRelease, fence}, fence,
                  kReleased, kReleased.size());
  release.queue_key = EncodeArguments({"holdfast:wait:" + key});
  return {MakeCommand(core::kAcquireScript, {key, counter},
                      {kNonce, "10000", deadline, kPass, fence, kCounterRule, "host:12345"}, fence,
                      kAcquired, kAcquired.size() + fence.size() + 2),
          std::move(release)};
}

std::array<LimitCommand, 2> MakePlainCommands(int number) {
  const std::string key = "lock:" + NameOf(number);
  return {MakePlainCommand({"SET", key, kNonce, "NX", "PX", "10000"}, "+OK\r\n"),
          MakePlainCommand({"EVALSHA", kCompareAndDeleteSha1, "1", key, kNonce}, ":1\r\n")};
}

std::size_t ArgumentsOf(const LimitCommand& command) {
  return command.pass_at == std::string::npos ? 3 : 7;
}

void AppendCall(std::string& out, const LimitCommand& command, std::size_t calls,
                std::string_view keys, std::string_view arguments) {
  const std::size_t keys_of_each = command.queue_key.empty() ? 2 : 3;
  const std::size_t key_count = 1 + keys_of_each * calls;
  const core::Digits digits(static_cast<std::int64_t>(key_count));
  const std::string_view head[] = {"EVALSHA", command.script, digits.view(), "holdfast:guard"};
  const std::size_t argument_count = ArgumentsOf(command) + kOwnArguments * (calls - 1);
  core::AppendCount(out, 3 + key_count + argument_count);
  core::AppendArguments(out, head);
  out.append(keys).append(arguments);
}

void LimitNumbers::WriteInto(std::array<LimitCommand, 2>& commands) {
  char nonce[kNonce.size() + 1];
  std::snprintf(nonce, sizeof(nonce), "%032llx", static_cast<unsigned long long>(next_nonce_++));
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto micros = std::chrono::duration_cast<std::chrono::microseconds>(now).count();
  last_proposed_fence_ = std::max<std::int64_t>(last_proposed_fence_ + 1, micros);
  const core::Digits fence(last_proposed_fence_);
  for (LimitCommand& command : commands) {
    command.arguments.replace(command.nonce_at, kNonce.size(), nonce, kNonce.size());
    if (command.own.empty()) continue;
    command.own.replace(kOwnNonceAt, kNonce.size(), nonce, kNonce.size());
    if (command.fence_at == std::string::npos) continue;
    command.arguments.replace(command.fence_at, kFence.size(), fence.view());
    command.own.replace(kOwnFenceAt, kFence.size(), fence.view());
  }
}

void LoadScripts(int fd) {
  Load(fd, core::kAcquireScript.Text(), core::kAcquireScript.sha1);
  Load(fd, core::kReleaseScript.Text(), core::kReleaseScript.sha1);
  Load(fd, kCompareAndDelete, kCompareAndDeleteSha1);
}

std::string AwaitPass(int fd) {
  const std::string command = Encode({"HGET", "holdfast:guard", "pass"});
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  while (std::chrono::steady_clock::now() < deadline) {
    Must(send(fd, command.data(), command.size(), MSG_NOSIGNAL), "send");
    char reply[64];
    const ssize_t size = Must(recv(fd, reply, sizeof(reply), 0), "recv");
    const std::string_view answer(reply, static_cast<std::size_t>(size));
    if (answer.starts_with("$16\r\n")) return std::string(answer.substr(5, kPass.size()));
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  Die("no client was admitted to a server");
}

}  // namespace holdfast::bench
