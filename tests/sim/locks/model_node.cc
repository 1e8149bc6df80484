#include "sim/locks/model_node.h"

#include "core/replies.h"

namespace holdfast::core {
namespace {

constexpr std::int64_t kStartUs = 1'700'000'000'000'000;
// This nonce has the mark of a client that keeps shadows up to date (E7).
constexpr std::string_view kStrayNonce = "e71cdddddddddddddddddddddddddddd";

}  // namespace

ModelNode::ModelNode(Stage& stage, LuaRunner& lua, int index, bool durable, std::string tag)
    : stage_(stage),
      world_(stage.world),
      index_(index),
      name_("n" + std::to_string(index)),
      node_(lua, static_cast<std::uint64_t>(index)),
      tag_(std::move(tag)),
      durable_(durable),
      clock_offset_(world_.random().Between(milliseconds(0), milliseconds(2'000))),
      clock_rate_(1 + (world_.random().Below(3) - 1) * 0.01),
      eviction_random_(stage.shape.evictions.seed, 1 + index) {
  // The runs have few holders. With these limits, two of them are on pages, and often share one.
  lua.ReplaceInScripts({{"MAX_HOLDERS_WITHOUT_PAGES = 8", "MAX_HOLDERS_WITHOUT_PAGES = 1"},
                        {"PAGE_COUNT = 64", "PAGE_COUNT = 2"}});
  const std::chrono::microseconds clock_error =
      index == 0 ? stage.shape.node_clock_error : std::chrono::hours(0);
  SetStartTime(kStartUs + clock_error.count());
  const bool evicts_at_first = index == 0 || eviction_random_.Chance(85);
  if (evicts_at_first && !stage.shape.evictions.policy_changes) {
    policy_ = stage.shape.evictions.policy;
  }
  if (stage.shape.jobs || stage.shape.has_one_wrong_clock()) clock_offset_ %= milliseconds(20);
  clock_offset_ += clock_error;
  if (stage.shape.exact_clocks()) clock_rate_ = 1;
  node_.redis().SetPublisher(
      [this](std::string_view channel, std::string_view text) { return Publish(channel, text); });
  node_.redis().SetRefuser(
      [this](std::string_view command, Words arguments) { return RefusalOf(command, arguments); });
}

// A server drops the subscribers of a channel that the ACL no longer allows.
void ModelNode::Refuse(const Refusal& refusal, nanoseconds pause) {
  refusal_ = refusal;
  refuses_until_ = world_.now() + pause;
  for (Subscriber* const each : std::vector(subscribers_)) {
    if (RefusesChannel(each->channel())) each->Break();
  }
}

std::string_view ModelNode::RefusalOf(std::string_view command, Words arguments) {
  if (command == "EVAL") refused_ = hindered_wrapper_ = false;
  const std::string_view error = IsRefusing() ? (*refusal_)(command, arguments) : "";
  refused_ = refused_ || !error.empty();
  ever_denied_ = ever_denied_ || error.starts_with("ERR");
  if (error.empty()) return error;
  if (command == "HGETALL") stage_.may_block = true;
  // A release that may delete its lock, but not write the guard, leaves the shadow behind (E8).
  if (command == "HSET" && error.starts_with("ERR")) stage_.may_block = true;
  const bool is_about_queue = command.starts_with('Z');
  if (command != "HGETALL" && !is_about_queue) hindered_wrapper_ = true;
  return error;
}

void ModelNode::AddStrayPlaces() {
  for (const auto& [key, entry] : node_.redis().Live(UnixUs())) {
    const auto* const queue = std::get_if<RedisModel::SortedSet>(&entry.value);
    if (queue == nullptr) continue;
    const auto last =
        *std::ranges::max_element(*queue, {}, [](const auto& place) { return place.second; });
    Ask({"ZADD", key, std::to_string(last.second),
         std::string(kStrayNonce) + last.first.substr(kNonceDigits)});
  }
}

int ModelNode::CountLivePlaces() {
  int count = 0;
  const std::string pass = GuardField("pass");
  for (const auto& [key, entry] : node_.redis().Live(UnixUs())) {
    const auto* const queue = std::get_if<RedisModel::SortedSet>(&entry.value);
    if (queue == nullptr) continue;
    for (const auto& [place, ticket] : *queue) {
      if (place.find(":" + pass) == place.npos || place.starts_with("way:")) continue;
      const std::string client = place.substr(kNonceDigits + 1, 16);
      count += Publish(tag_ + "holdfast:to:" + client, "") > 0 ? 1 : 0;
    }
  }
  return count;
}

std::int64_t ModelNode::Publish(std::string_view channel, std::string_view text) {
  if (!text.empty()) told_[std::string(text.substr(0, text.find(':')))] = world_.now();
  if (!text.empty()) notices_.emplace_back(text);
  std::int64_t heard = 0;
  for (Subscriber* const each : subscribers_) {
    if (each->channel() != channel) continue;
    if (!text.empty()) each->Hear(text);
    ++heard;
  }
  return heard;
}

std::int64_t ModelNode::UnixUs() const {
  const auto mine = static_cast<double>(world_.now().time_since_epoch().count()) * clock_rate_;
  return kStartUs + (static_cast<std::int64_t>(mine) + clock_offset_.count()) / 1000;
}

// Redis truncates both instants to seconds, so the uptime may be up to one second too high.
std::int64_t ModelNode::UptimeS() const {
  return std::max<std::int64_t>(UnixUs() / 1'000'000 - started_us_ / 1'000'000, 0);
}

void ModelNode::SetStartTime(std::int64_t unix_us) {
  started_us_ = unix_us;
  node_.redis().SetStartTime(unix_us - unix_us % 1'000'000);
}

HandshakeResult ModelNode::Greet(TimePoint sent, unsigned life) {
  LuaNode& server = ServerOf(life);
  for (const Script* script :
       {&kAcquireScript,      &kAcquireAllScript,  &kFinaliseScript,     &kExtendScript,
        &kReleaseScript,      &kInspectScript,     &kAdmitScript,        &kOpenScript,
        &kFireScript,         &kWithdrawScript,    &kEndedScript,        &kWaitScript,
        &kLeaveScript,        &kPresentScript,     &kShareAcquireScript, &kShareExtendScript,
        &kShareReleaseScript, &kShareResizeScript, &kWantScript,         &kRepairScript}) {
    const bool needs_wrapper = policy_ != Policy::kNoEviction && script->wrapped != nullptr;
    server.Load(needs_wrapper ? *script->wrapped : *script);
  }
  HandshakeResult greeting;
  greeting.clock_offset_ms = UnixUs() / 1000 + 1 - FloorMs(sent);
  greeting.unix_ms = UnixUs() / 1000;
  greeting.info.run_id = server.redis().run_id();
  greeting.info.uptime_s = UptimeS();
  greeting.info.flushed = server.redis().flushed();
  greeting.info.evicted = server.redis().evicted();
  greeting.info.maxmemory_policy = NameOf(policy_);
  greeting.info.cluster = !tag_.empty();
  if (&server == &node_) greeting.info.promotion_offset = promoted_;
  if (is_restarted_) greeting.info.has_replicated = false;
  greeting.info.replica = replica_;
  greeting.durable = durable_;
  // Clients use both ways to find queues. A random number of its own would change all other ones.
  greeting.denies_exists = (stage_.shape.max_ttl.count() + life) % 3 == 0;
  greeting.min_replicas = 1;
  const bool shorter = life > 0 && stage_.shape.successor == Successor::kShorterLag;
  greeting.overlap = stage_.shape.overlap() / (shorter ? 100 : 1);
  return greeting;
}

Reply ModelNode::RunScript(std::span<const Request> joined, LuaNode& server) {
  const Request& first = joined.front();
  const std::vector<std::string_view> keys = KeysOfCall(joined);
  std::string hashes;
  const std::vector<std::string_view> arguments = ArgumentsOfCall(joined, hashes);
  const Shadowed before = NoteShadowed(server);
  const bool may_get_small_table = stage_.shape.evictions.has_small_tables &&
                                   first.script == &kAdmitScript && !ShadowsOn(server).are_on();
  for (const Request& request : joined) NoteUnwrapped(request, server);
  Reply reply;
  if (first.with_text) {
    server.Eval(first.sent_script(), keys, arguments, UnixUs(), reply);
  } else {
    server.EvalSha(first.sent_script().sha1, keys, arguments, UnixUs(), reply);
  }
  CheckShadows(joined, before, server);
  CheckFullServer(first, reply.root());
  if (!reply.root().is_error()) CheckSweep(first, server);
  if (may_get_small_table && ShadowsOn(server).are_on()) ShrinkNewTable(server);
  return reply;
}

Reply ModelNode::Execute(const Request& request, bool connected, unsigned life) {
  LuaNode& server = ServerOf(life);
  ++calls_;
  if (AnswersErrors()) return Error();
  const bool may_shut_or_open = request.script == &kAdmitScript || request.script == &kOpenScript;
  const bool was_closed = may_shut_or_open && IsClosed();
  EvictSome(server);
  const Before before = NoteBefore(request, server);
  Reply reply = RunScript({&request, 1}, server);
  CheckEvictedLock(request, reply.root(), before, server);
  Check(request, reply.root(), connected, server);
  CheckCounter(request, reply.root(), before, server);
  CheckRepair(request, reply.root(), before, server);
  CheckQueueEntry(request, reply.root());
  if (stage_.at_script) stage_.at_script(index_, request, reply.root());
  NoteRemoval(request, before, server);
  if (request.script == &kLeaveScript && reply.root().text().find(':') == kNonceDigits) {
    notices_.emplace_back(reply.root().text());
    // The client cannot hear this reply, just as it may miss a published notice.
    if (!connected) told_[notices_.back().substr(0, kNonceDigits)] = world_.now();
  }
  CheckNotices(request, server);
  if (may_shut_or_open && &server == &node_ && was_closed != IsClosed()) {
    if (!was_closed) tokens_when_shut_ = {stage_.tokens.history(), stage_.tokens.largest()};
    if (was_closed && request.script == &kOpenScript) CheckOpening(request);
  }
  EvictSome(server);
  return reply;
}

std::vector<Reply> ModelNode::Execute(std::span<const Request> joined, bool connected,
                                      unsigned life) {
  if (joined.size() == 1) return {Execute(joined.front(), connected, life)};
  ++calls_;
  if (AnswersErrors()) return std::vector<Reply>(joined.size(), Error());
  LuaNode& server = ServerOf(life);
  EvictSome(server);
  std::vector<Before> before;
  for (const Request& request : joined) before.push_back(NoteBefore(request, server));
  const Reply reply = RunScript(joined, server);
  notices_.clear();  // A later joined call may have undone what a notice announced.
  const ReplyView all = reply.root();
  std::vector<Reply> replies(joined.size());
  for (std::size_t i = 0; i < joined.size(); ++i) {
    AddCopy(replies[i], Reply::kNone, all.is_error() ? all : all.at(i));
    CheckEvictedLock(joined[i], replies[i].root(), before[i], server);
    Check(joined[i], replies[i].root(), connected, server);
    CheckCounter(joined[i], replies[i].root(), before[i], server);
    CheckRepair(joined[i], replies[i].root(), before[i], server);
    NoteRemoval(joined[i], before[i], server);
  }
  EvictSome(server);
  return replies;
}

void ModelNode::ForgetScripts() { node_.ForgetScripts(); }

void ModelNode::ForgetScriptsOfJobs() {
  ForgetScripts();
  for (const Script* script : kHandshakeScripts) {
    node_.Load(*script);
    if (script->wrapped != nullptr) node_.Load(*script->wrapped);
  }
}

Reply ModelNode::Error() const {
  Reply reply;
  reply.AddText(Reply::kNone, ReplyType::kError, error_);
  return reply;
}

void ModelNode::Install(std::string_view fingerprint, milliseconds max_ttl) {
  const Request admit = {
      .script = &kAdmitScript,
      .with_text = true,
      .keys = {GuardKeyOf(tag_)},
      .arguments = AdmitArguments({{"run_id", Identity()},
                                   {"fingerprint", fingerprint},
                                   {"max_ttl_ms", std::to_string(max_ttl.count())},
                                   {"uptime_s", std::to_string(UptimeS())},
                                   {"is_declared_new", "1"},
                                   {"durability", durable_ ? "1" : "0"},
                                   {"client_now", std::to_string(UnixUs() / 1000)},
                                   {"overlap_ms", std::to_string(stage_.shape.overlap().count())},
                                   {"is_overlap_exact", "1"}})};
  Greet(world_.now(), life_);
  Execute(admit, true, life_);
  const auto set_largest_counter = [&](std::int64_t counter) {
    Ask({"HSET", GuardKeyOf(tag_), "hwm", std::to_string(counter)});
  };
  // No floor that comes from a clock reaches these tokens, so only the counters keep them rising.
  if (stage_.shape.no_hints) set_largest_counter(2 * kStartUs);
  // The node has given out tokens of the right time, before its clock went wrong.
  if (stage_.shape.node_clock_error.count() < 0) set_largest_counter(kStartUs);
}

void ModelNode::Stop(Loss loss) {
  up_ = false;
  NextLife();
  switch (loss) {
    case Loss::kNothing:
      return node_.Restart();
    case Loss::kSinceSave:
      return ForgetSinceSave();
    case Loss::kEverything:
      return node_.RestartEmpty();
  }
}

template <class Replace>
void ModelNode::NoteRevived(Replace replace) {
  std::set<std::string, std::less<>> left;
  for (const Lock& lock : locks()) left.emplace(lock.nonce);
  replace();
  for (const Lock& lock : locks()) {
    if (!left.contains(lock.nonce)) revived_.emplace(lock.nonce);
  }
}

void ModelNode::ForgetSinceSave() {
  NoteRevived([this] { node_.RestartFrom(saved_); });
}

void ModelNode::FallBack() {
  NextLife();
  promoted_ = std::to_string(life_);
  LoseWritesSinceSave();
}

void ModelNode::LoseWritesSinceSave() {
  NoteRevived([this] { node_.redis().Copy(saved_); });
}

void ModelNode::EvictAll() {
  forgot_ = true;
  revoked_.clear();
  while (!node_.redis().entries().empty()) {
    node_.redis().Evict(std::string(node_.redis().entries().begin()->first));
  }
}

void ModelNode::SwitchServers() {
  NextLife();
  NoteRevived([this] { std::swap(node_.redis(), spare_); });
}

void ModelNode::MoveToOldServer(Loss loss) {
  Stop(loss);
  up_ = true;
  SetStartTime(kStartUs);
}

void ModelNode::MoveToRestoredServer(std::int64_t started_us) {
  MoveToOldServer(Loss::kSinceSave);
  SetStartTime(started_us);
}

void ModelNode::ForceQuarantine() {
  Ask({"HSET", GuardKeyOf(tag_), "run_id", "quarantine", "copied", "1", "pass", ""});
}

void ModelNode::DeleteAll() {
  forgot_ = true;
  revoked_.clear();
  node_.redis().Copy(RedisModel::Entries());
}

void ModelNode::Migrate() {
  NextLife();
  node_.Restart();
}

}  // namespace holdfast::core
