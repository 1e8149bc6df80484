#include "cli/locks/key_nodes.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cli/connect.h"
#include "holdfast/endpoint.h"
#include "holdfast/redis_errors.h"
#include "holdfast/redis_options.h"
#include "lock/core/nodes/one_slot.h"
#include "lock/core/nodes/quorum.h"
#include "lock/core/nodes/seats.h"

namespace holdfast::cli {
namespace {

absl::StatusOr<KeyNode> OpenNode(const asio::any_io_executor& executor,
                                 const ClientOptions& options, const std::string& url) {
  const auto endpoint = ParseUrl(url);
  if (!endpoint.ok()) return endpoint.status();
  RedisOptions made = RedisOptionsOf(options);
  made.server = *endpoint;
  made.offline_queue = false;  // So that a command does not wait for a server that is down.
  const auto tried = std::make_shared<bool>(false);
  made.on_event = [tried](const ConnectionEvent& event) {
    if (event.kind != ConnectionEvent::Kind::kConnect) *tried = true;
  };
  auto redis = Redis::Create(executor, std::move(made));
  if (!redis.ok()) return redis.status();
  KeyNode node{.name = endpoint->name(), .tag = "", .redis = *std::move(redis)};
  node.tried = tried;
  return node;
}

absl::StatusOr<Redis> OpenCluster(const asio::any_io_executor& executor,
                                  const ClientOptions& options,
                                  const std::vector<std::string>& urls) {
  RedisOptions made = RedisOptionsOf(options);
  made.cluster = urls;
  return Redis::Create(executor, std::move(made));
}

// The nodes and clusters of `options` that have one vote each.
absl::StatusOr<KeyNodeGroup> OpenVoters(const asio::any_io_executor& executor,
                                        const ClientOptions& options) {
  KeyNodeGroup group;
  for (const std::string& url : options.nodes) {
    auto node = OpenNode(executor, options, url);
    if (!node.ok()) return node.status();
    group.nodes.push_back(*std::move(node));
  }
  const std::string tag = core::SeatTags(1, 1).front().front();
  for (const std::vector<std::string>& urls : options.clusters) {
    auto redis = OpenCluster(executor, options, urls);
    if (!redis.ok()) return redis.status();
    const std::string name = absl::StrCat(tag, "@", ParseUrl(urls.front())->name());
    group.nodes.push_back({.name = name, .tag = tag, .redis = *std::move(redis)});
  }
  group.quorum = core::QuorumSize(static_cast<int>(group.nodes.size()), options.tolerate_forgetful);
  return group;
}

// The seats of a single cluster.
absl::StatusOr<std::vector<KeyNodeGroup>> OpenSeats(const asio::any_io_executor& executor,
                                                    const ClientOptions& options) {
  const auto redis = OpenCluster(executor, options, options.clusters.front());
  if (!redis.ok()) return redis.status();
  std::vector<KeyNodeGroup> groups;
  for (const std::vector<std::string>& tags : core::SeatTags(options.seats, options.groups)) {
    KeyNodeGroup& group = groups.emplace_back();
    group.quorum = core::QuorumSize(options.seats, options.tolerate_forgetful);
    for (const std::string& tag : tags) {
      group.nodes.push_back({.name = tag, .tag = tag, .redis = *redis});
    }
  }
  return groups;
}

// Returns whether the node needs all keys in one slot.
bool WantsOneSlot(const absl::Status& status) {
  const auto error = GetRedisError(status);
  return error && core::IsCrossSlot(absl::StrCat(error->code, " ", error->message));
}

// Returns a handler that notes a failure of the node.
auto Noting(KeyNode& node, KeyNodes::OnReply done) {
  return [&node, done = std::move(done)](const absl::StatusOr<Reply>& reply) {
    if (!reply.ok() && node.failure.ok()) node.failure = reply.status();
    done(reply.ok() ? *reply : Reply());
  };
}

// The arguments are those of SCAN.
constexpr char kScanKeys[] = "return redis.call('SCAN', unpack(ARGV))";

}  // namespace

std::string EscapedGlob(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (absl::StrContains("*?[]\\", c)) escaped += '\\';
    escaped += c;
  }
  return escaped;
}

absl::StatusOr<KeyNodes> KeyNodes::Open(const CommonOptions& options) {
  auto made = MakeClientOptions(options);
  if (!made.ok()) return made.status();
  KeyNodes nodes;
  auto client = OpenClient(nodes.io_->get_executor(), options, *made);
  if (!client.ok()) return client.status();
  nodes.client_ = *std::move(client);
  const absl::Status status = nodes.Connect(*made);
  if (!status.ok()) return status;
  nodes.FindTags();
  nodes.FindVoters();
  return nodes;
}

absl::Status KeyNodes::Connect(const ClientOptions& options) {
  prefix_ = options.key_prefix;
  if (options.nodes.empty() && options.clusters.size() == 1) {
    auto seats = OpenSeats(io_->get_executor(), options);
    if (!seats.ok()) return seats.status();
    groups_ = *std::move(seats);
    return absl::OkStatus();
  }
  auto voters = OpenVoters(io_->get_executor(), options);
  if (!voters.ok()) return voters.status();
  groups_.push_back(*std::move(voters));
  return absl::OkStatus();
}

// An independent node may be a service that shards its keys (docs/protocol.md, One slot). It
// refuses the keys of different slots, as it does with those of a lock client.
void KeyNodes::FindTags() {
  static const Script nothing("return 0");
  RunUntil([&] {
    return std::all_of(groups_.front().nodes.begin(), groups_.front().nodes.end(),
                       [](const KeyNode& node) { return node.tried == nullptr || *node.tried; });
  });
  std::size_t waiting = 0;
  for (KeyNodeGroup& group : groups_) {
    for (KeyNode& node : group.nodes) {
      ++waiting;
      Ask(node, nothing, ProbeKeys(node), {}, [&](const Reply&) {
        --waiting;
        if (!GetRedisError(node.failure)) return;
        if (WantsOneSlot(node.failure)) node.tag = core::kOneSlotTag;
        node.failure = absl::OkStatus();  // Whether the node can be read shows later.
      });
    }
  }
  RunUntil([&] { return waiting == 0; });
}

void KeyNodes::FindVoters() {
  bool done = false;
  client_->Nodes([&](absl::StatusOr<std::vector<NodeStatus>> statuses) {
    done = true;
    if (!statuses.ok()) return;
    auto status = statuses->begin();
    for (KeyNodeGroup& group : groups_) {
      for (KeyNode& node : group.nodes) node.status = std::move(*status++);
    }
  });
  RunUntil([&] { return done; });
}

holdfast::Arguments KeyNodes::ProbeKeys(const KeyNode& node) const {
  holdfast::Arguments keys;
  if (!node.tag.empty()) return keys.Add(node.tag + prefix_);
  for (const auto tag : core::kWitnessTags) keys.Add("holdfast:" + std::string(tag));
  return keys;
}

holdfast::Arguments KeyNodes::KeysOf(const KeyNode& node,
                                     const std::vector<std::string>& names) const {
  std::vector<std::string> keys;
  keys.reserve(names.size());
  for (const std::string& name : names) keys.push_back(absl::StrCat(node.tag, prefix_, name));
  return holdfast::Arguments(keys);
}

// A command without a key would go to any node of a cluster. A script finds the owner of the seat
// by its key.
void KeyNodes::Scan(KeyNode& node, const std::string& cursor, const std::string& pattern, int count,
                    OnReply done) const {
  static const Script script(kScanKeys);
  const holdfast::Arguments arguments = {cursor, "MATCH", pattern, "COUNT", count};
  if (node.tag.empty()) {
    return Ask(node, holdfast::Command("SCAN").AddAll(arguments.words()), std::move(done));
  }
  Ask(node, script, KeysOf(node, {""}), arguments, std::move(done));
}

void KeyNodes::Ask(KeyNode& node, holdfast::Command command, OnReply done) {
  if (!node.failure.ok()) return done({});
  node.redis.Execute(std::move(command), Noting(node, std::move(done)));
}

void KeyNodes::Ask(KeyNode& node, const Script& script, const holdfast::Arguments& keys,
                   const holdfast::Arguments& arguments, OnReply done) {
  if (!node.failure.ok()) return done({});
  node.redis.Run(script, keys, arguments, Noting(node, std::move(done)));
}

void KeyNodes::Refresh() {
  FindVoters();
  for (KeyNodeGroup& group : groups_) {
    for (KeyNode& node : group.nodes) {
      const Vote vote = node.status.vote;
      if (vote != Vote::kDown && vote != Vote::kNoAnswer) node.failure = absl::OkStatus();
    }
  }
}

KeyNodeGroup& KeyNodes::GroupOf(const std::string& name) {
  const int group = core::SeatGroupOf(name, static_cast<int>(groups_.size()));
  return groups_[static_cast<std::size_t>(group)];
}

void KeyNodes::RunUntil(const std::function<bool()>& done) {
  io_->restart();
  while (!done() && io_->run_one() > 0) {
  }
}

void KeyNodes::RunFor(std::chrono::milliseconds time) {
  io_->restart();
  io_->run_for(time);
}

}  // namespace holdfast::cli
