// The clients and nodes of a transcript (transcript_test.cc): real engines, and the real scripts on
// the model of Redis. A request stays on its way until the transcript delivers it.
#ifndef HOLDFAST_TESTS_CORE_LOCK_TRANSCRIPT_STAGE_H_
#define HOLDFAST_TESTS_CORE_LOCK_TRANSCRIPT_STAGE_H_

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "core/suite.h"
#include "testing/model/lua_runner.h"

namespace holdfast::core::transcript {

using Texts = std::vector<std::string>;

inline std::string NodeName(int node) { return absl::StrCat("n", node + 1); }

// All clocks show the same time. It is small, so that fencing tokens are short.
inline constexpr TimePoint kStart{100s};

inline std::int64_t MicrosOf(TimePoint time) { return time.time_since_epoch() / 1us; }

// What has happened, with short names in place of random IDs.
class Log {
 public:
  void Add(const std::string& line) { text_ += std::exchange(heading_, "") + line + "\n"; }
  // Precedes the next line, unless another heading replaces it before then.
  void SetHeading(std::string heading) { heading_ = std::move(heading); }
  // Consecutive equal requests to several nodes share a line.
  void AddRequest(const std::string& client, int node, const std::string& request) {
    const std::string previous = RequestLine();
    const bool is_same =
        client == sender_ && request == request_ && heading_.empty() && text_.ends_with(previous);
    if (is_same) {
      text_.resize(text_.size() - previous.size());
    } else {
      recipients_.clear();
    }
    sender_ = client;
    request_ = request;
    recipients_.push_back(NodeName(node));
    text_ += std::exchange(heading_, "") + RequestLine();
  }
  void SetAlias(const std::string& id, const std::string& alias) { aliases_.emplace(id, alias); }
  bool HasAlias(const std::string& id) const { return aliases_.contains(id); }
  std::string Take() { return absl::StrReplaceAll(std::exchange(text_, ""), aliases_); }

 private:
  std::string RequestLine() const {
    return absl::StrCat(sender_, " -> ", absl::StrJoin(recipients_, " "), ": ", request_, "\n");
  }

  std::string text_;
  std::string heading_;
  std::map<std::string, std::string> aliases_;
  std::string sender_;
  std::string request_;
  Texts recipients_;
};

struct Request {
  Tag tag = 0;
  const Script* script = nullptr;
  Texts keys;
  Texts arguments;
};

// Returns the names of the script's arguments, as its first comment explains them.
inline Texts ArgumentNames(const Script& script) {
  const std::map<std::string_view, std::string> names = {
      {"acquire", "nonce ttl deadline pass fence new_counter owner"},
      {"acquire_all", "nonce ttl deadline pass fence retention owner"},
      {"ended", "nonce retention outcome ago"},
      {"extend", "nonce ttl deadline config"},
      {"finalise", "nonce retention granted_fence fence granted_fence fence"},
      {"fire", "nonce time window fence retention owner catch_up_to option option"},
      {"leave", "nonce retention pass next_fence entry mode fence"},
      {"open", "run_id fingerprint seen_till floor young"},
      {"present", "client owner"},
      {"release", "nonce call fence fence"},
      {"repair",
       "ttl deadline pass config retention owner locks nonce next_fence limit slot entry pause "
       "fence"},
      {"wait",
       "nonce ttl deadline pass fence new_counter owner client ticket previous_entry polled"},
      {"waive", "client_now was_open fingerprint"},
      {"watch", "overlap timeout buffer action found_id"},
      {"withdraw", "nonce retention"}};
  return absl::StrSplit(names.at(script.name), ' ');
}

// Leaves out Holdfast's own keys, and the arguments that are empty or 0.
inline std::string Describe(const Request& request) {
  std::string text(request.script->name);
  for (const std::string& key : request.keys) {
    if (!key.starts_with("holdfast:")) text += " " + key;
  }
  const bool are_named = request.script == &kAdmitScript;  // Each value follows its name.
  const Texts& arguments = request.arguments;
  for (std::size_t i = 0; i < arguments.size(); i += are_named ? 2 : 1) {
    const std::string name = are_named ? arguments[i] : ArgumentNames(*request.script).at(i);
    const std::string& value = arguments.at(are_named ? i + 1 : i);
    if (!value.empty() && value != "0") absl::StrAppend(&text, " ", name, "=", value);
  }
  return text;
}

// A client that holds one lock at a time.
class Player final : public Transport, public Randomness, public WallClock, public Observer {
 public:
  Player(std::string name, EngineOptions options, const TimePoint& now, Log& log)
      : name_(std::move(name)),
        now_(now),
        log_(log),
        engine_(WithOwnSettings(std::move(options)), *this, *this, *this, now) {}

  const std::string& name() const { return name_; }
  Engine& engine() { return engine_; }
  std::deque<Request>& requests_to(int node) { return requests_[node]; }
  const std::string& channel_on(int node) { return channels_[node]; }
  // Returns whether a subscription was on its way to the node.
  bool TakeSubscription(int node) { return new_subscriptions_.erase(node) > 0; }

  void Acquire(const std::string& locks, const AcquireOptions& options) {
    locks_ = absl::StrSplit(locks, ',');
    options_ = options;
    const auto done = [this](Engine& engine, const absl::StatusOr<LeaseId>& lease) {
      if (!lease.ok()) return Say(absl::StrCat("fails: ", GetFailure(lease.status())->summary));
      lease_ = *lease;
      Say(absl::StrCat("holds the lock, with the fencing token ", engine.fence(lease_)));
    };
    engine_.Acquire(/*call_id=*/0, locks_, options_, done, now_);
  }
  void Extend() { engine_.Extend(lease_, options_.ttl, SayResult("has extended the lock"), now_); }
  void Release() { engine_.Release(lease_, SayResult("has released the lock"), now_); }

 private:
  EngineOptions WithOwnSettings(EngineOptions options) {
    options.owner = name_;
    options.observer = this;
    return options;
  }
  void Say(const std::string& text) { log_.Add(name_ + " " + text); }
  StatusDone SayResult(const char* success) {
    return [this, success](const absl::Status& status) {
      Say(status.ok() ? success : absl::StrCat("fails: ", GetFailure(status)->summary));
    };
  }

  bool Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool /*urgent*/,
            TimePoint) override {
    if (tags.size() != 1) throw std::logic_error("transcripts have no joined calls");
    const Texts words = WordsOf(call);
    const auto keys = words.begin() + 3;  // They follow EVALSHA, the hash and their number.
    const auto arguments = keys + std::stoi(words.at(2));
    const Request request = {
        tags.front(), &call.script(), {keys, arguments}, {arguments, words.end()}};
    const bool is_attempt = request.script == &kAcquireScript ||
                            request.script == &kAcquireAllScript || request.script == &kWaitScript;
    if (is_attempt || request.script == &kFireScript) NameNonce(request.arguments.front());
    log_.AddRequest(name_, node, Describe(request));
    requests_[node].push_back(request);
    return true;
  }
  // The nonces of alice's attempts are A1, A2 and so on.
  void NameNonce(const std::string& nonce) {
    if (log_.HasAlias(nonce)) return;
    ++attempt_count_;
    log_.SetAlias(nonce, absl::StrCat(absl::AsciiStrToUpper(name_.substr(0, 1)), attempt_count_));
  }

  void Listen(int node, const std::string& channel) override {
    if (std::exchange(channels_[node], channel) == channel) return;
    log_.SetAlias(channel.substr(channel.rfind(':') + 1), name_);
    log_.AddRequest(name_, node, "SUBSCRIBE " + channel);
    new_subscriptions_.insert(node);
  }

  void Fill(std::span<std::byte> bytes) override {
    for (std::byte& byte : bytes) byte = static_cast<std::byte>(random_());
  }
  std::int64_t UnixMicros() override { return MicrosOf(now_); }

  void OnLost(const LockEvent&, std::string_view /*why*/) override { Say("has lost the lock"); }
  void OnNodeUp(std::string_view node) override {
    Say("sees that " + std::string(node) + " votes");
  }
  void OnNodeRefused(std::string_view node, std::string_view /*why*/) override {
    Say("sees that " + std::string(node) + " cannot be used");
  }
  void OnNodeQuarantined(std::string_view node, std::string_view /*why*/,
                         milliseconds left) override {
    Say("sees that " + std::string(node) + " is in quarantine for " + FormatDuration(left));
  }

  const std::string name_;
  const TimePoint& now_;
  Log& log_;
  std::mt19937 random_{static_cast<unsigned>(name_.front())};
  std::map<int, std::deque<Request>> requests_;
  std::map<int, std::string> channels_;
  std::set<int> new_subscriptions_;
  int attempt_count_ = 0;
  Texts locks_;
  AcquireOptions options_;
  LeaseId lease_;
  Engine engine_;
};

class Stage {
 public:
  // The nodes are set up, and have no locks.
  explicit Stage(int node_count) : options_(EngineHarness::OptionsFor(node_count)) {
    options_.admission.fingerprint = "F";
    for (int node = 0; node < node_count; ++node) {
      options_.admission.nodes[node] = NodeName(node);
      nodes_.emplace_back(lua_, node + 1)
          .redis()
          .SetPublisher([this, node](std::string_view channel, std::string_view text) {
            return Publish(node, channel, text);
          });
      NameServer(node);
    }
    options_.admission.new_installation = true;
    Connect("installer");
    Settle();
    players_.clear();
    options_.admission.new_installation = false;
    log_.Take();
  }

  Log& log() { return log_; }
  int node_count() const { return static_cast<int>(nodes_.size()); }
  Player& player(const std::string& name) { return players_.at(name); }

  void Connect(const std::string& name) { Connect(name, options_); }

  void ConnectDisposable(const std::string& name, const std::string& fingerprint) {
    EngineOptions options = options_;
    options.admission.disposability = Disposability::kDeclared;
    options.admission.fingerprint = fingerprint;
    Connect(name, options);
  }

  // Lets the node execute what the player has sent so far. Returns false if that is nothing.
  bool Deliver(Player& player, int node) {
    const bool subscribes = player.TakeSubscription(node);
    if (subscribes) player.engine().OnListening(node, true, now_);
    const std::deque<Request> requests = std::exchange(player.requests_to(node), {});
    for (const Request& request : requests) Execute(request, player, node);
    return subscribes || !requests.empty();
  }

  void SendPending() {
    for (auto& [name, player] : players_) player.engine().SendPending(now_);
  }

  // Delivers all requests, and those that follow from them.
  void Settle() {
    for (bool has_delivered = true; has_delivered;) {
      has_delivered = false;
      SendPending();
      for (auto& [name, player] : players_) {
        for (int node = 0; node < node_count(); ++node) has_delivered |= Deliver(player, node);
      }
    }
  }

  // Lets time pass, and settles after each timer.
  void Advance(milliseconds time) {
    const TimePoint end = now_ + time;
    while (NextTimer() <= end) {
      now_ = std::max(now_, NextTimer());
      log_.SetHeading(absl::StrCat("at ", FloorMs(now_), " ms:\n"));
      for (auto& [name, player] : players_) player.engine().OnTimer(now_);
      Settle();
    }
    log_.SetHeading("");
    now_ = end;
  }

  // The server loses all data, and its clients reconnect at once. Nothing may be on its way there.
  void Restart(int node) {
    nodes_[node].RestartEmpty();
    nodes_[node].redis().SetStartTime(MicrosOf(now_));
    NameServer(node);
    for (auto& [name, player] : players_) {
      player.engine().OnNodeDown(node, {.reason = "connection reset", .reconnects = true}, now_);
      ConnectTo(node, player);
    }
  }

  // Gives the server one replica, which acknowledges all the time, or from now on no longer does.
  void SetReplica(int node, bool is_silent) {
    replicated_nodes_.set(node);
    const TimePoint heard_until = is_silent ? now_ : kNever;
    nodes_[node].redis().SetReplicationInfo([this, heard_until] {
      const auto lag_s = (now_ - std::min(now_, heard_until)) / 1s;
      return absl::StrCat("role:master\r\nslave0:ip=::1,port=1,state=online,offset=1,lag=", lag_s,
                          "\r\nmaster_replid:a1\r\n");
    });
  }

  // The server's replica is no longer listed, and the server has written this much since it was.
  void RemoveReplica(int node, std::int64_t written_bytes) {
    nodes_[node].redis().SetReplicationInfo([written_bytes] {
      return absl::StrCat("role:master\r\nmaster_replid:a1\r\nmaster_repl_offset:", written_bytes,
                          "\r\n");
    });
  }

  void ShowCounters() {
    for (int node = 0; node < node_count(); ++node) {
      std::string text;
      for (const auto& [key, entry] : nodes_[node].redis().Live(MicrosOf(now_))) {
        if (!key.starts_with("holdfast:fence:")) continue;
        absl::StrAppend(&text, " ", key, " = ", std::get<std::string>(entry.value));
      }
      log_.Add(NodeName(node) + (text.empty() ? " has no counter" : " has" + text));
    }
  }

  void ShowEntries() {
    for (int node = 0; node < node_count(); ++node) {
      for (const auto& [key, entry] : nodes_[node].redis().Live(MicrosOf(now_))) {
        if (!key.starts_with("holdfast:fired:")) continue;
        const std::string& lines = std::get<std::string>(entry.value);
        log_.Add(absl::StrCat(NodeName(node), " has ", key, " = ",
                              absl::StrReplaceAll(lines, {{"\t", "\\t"}, {"\n", "\n    "}})));
      }
    }
  }

  void ShowLocks() {
    for (int node = 0; node < node_count(); ++node) {
      std::string text;
      for (const auto& [key, entry] : nodes_[node].redis().Live(MicrosOf(now_))) {
        if (key.starts_with("holdfast:")) continue;
        absl::StrAppend(&text, " ", key, " = ", std::get<std::string>(entry.value), " for ",
                        entry.expires_ms - FloorMs(now_), " ms");
      }
      log_.Add(NodeName(node) + (text.empty() ? " has no lock" : " has" + text));
    }
  }

 private:
  struct Notification {
    Player* player;
    std::string text;
  };

  void Connect(const std::string& name, const EngineOptions& options) {
    Player& player = players_.try_emplace(name, name, options, now_, log_).first->second;
    for (int node = 0; node < node_count(); ++node) ConnectTo(node, player);
  }

  void NameServer(int node) {
    ++server_count_;
    log_.SetAlias(nodes_[node].redis().run_id(), absl::StrCat("run", server_count_));
  }

  void ConnectTo(int node, Player& player) {
    const RedisModel& redis = nodes_[node].redis();
    HandshakeResult handshake;
    handshake.unix_ms = FloorMs(now_);
    handshake.info.run_id = redis.run_id();
    handshake.info.uptime_s = (MicrosOf(now_) - redis.start_time_us()) / 1'000'000;
    handshake.info.maxmemory_policy = "noeviction";
    handshake.info.shows_promotions = true;
    if (replicated_nodes_.test(node)) {
      handshake.info.replication_id = "a1";
      handshake.overlap = 12s;
    }
    player.engine().OnNodeReady(node, handshake, now_);
  }

  void Execute(const Request& request, Player& player, int node) {
    const std::vector<std::string_view> keys(request.keys.begin(), request.keys.end());
    const std::vector<std::string_view> arguments(request.arguments.begin(),
                                                  request.arguments.end());
    Reply reply;
    nodes_[node].Eval(*request.script, keys, arguments, MicrosOf(now_), reply);
    log_.Add(absl::StrCat(NodeName(node), " -> ", player.name(), ": ", Show(reply.root())));
    player.engine().OnNodeReply(node, request.tag, reply.root(), now_);
    for (const auto& [listener, text] : std::exchange(notifications_, {})) {
      log_.Add(absl::StrCat(NodeName(node), " -> ", listener->name(), ": notification ", text));
      listener->engine().OnNotification(node, text, now_);
    }
  }

  // Returns the number of subscribers. An empty text only counts them.
  std::int64_t Publish(int node, std::string_view channel, std::string_view text) {
    for (auto& [name, player] : players_) {
      if (player.channel_on(node) != channel) continue;
      if (!text.empty()) notifications_.push_back({&player, std::string(text)});
      return 1;
    }
    return 0;
  }

  TimePoint NextTimer() {
    TimePoint next = kNever;
    for (auto& [name, player] : players_) next = std::min(next, player.engine().next_timer());
    return next;
  }

  TimePoint now_ = kStart;
  EngineOptions options_;
  Log log_;
  LuaRunner lua_;
  std::deque<LuaNode> nodes_;
  NodeSet replicated_nodes_;
  int server_count_ = 0;
  std::map<std::string, Player> players_;
  std::vector<Notification> notifications_;
};

}  // namespace holdfast::core::transcript

#endif  // HOLDFAST_TESTS_CORE_LOCK_TRANSCRIPT_STAGE_H_
