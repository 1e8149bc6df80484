#include "sim/locks/model_client.h"

#include "core/separate.h"

namespace holdfast::core {
namespace {

std::string FirstOf(std::string_view names) {
  return std::string(names.substr(0, names.find(',')));
}

// Each lease has as many keys and arguments as the others, behind the common ones.
std::vector<AskedAlone> SeparateShares(const ScriptCall& call, std::size_t calls) {
  const AskedAlone all = std::move(Separate(call, 1).front());
  const auto keys = std::span(all.keys).subspan(1);
  const auto own = std::span(all.arguments).subspan(kCommonShareArguments);
  const auto common = std::span(all.arguments).first(kCommonShareArguments);
  std::vector<AskedAlone> each(
      calls, {.keys = {all.keys.front()}, .arguments = {common.begin(), common.end()}, .own = {}});
  for (std::size_t i = 0; i < keys.size(); ++i) {
    each[i * calls / keys.size()].keys.push_back(keys[i]);
  }
  for (std::size_t i = 0; i < own.size(); ++i) {
    AskedAlone& alone = each[i * calls / own.size()];
    alone.arguments.push_back(own[i]);
    alone.own.push_back(own[i]);
  }
  return each;
}

// Some scripts and wrappers read keys only if the call declares them. Each request keeps its own
// queue, because a broken connection may deliver only some requests of a call.
void AddDeclaredKeys(const ScriptCall& call, std::span<Request> requests) {
  const Script* const declaring[] = {&kAcquireScript, &kReleaseScript, &kWaitScript, &kLeaveScript};
  if (std::ranges::count(declaring, &call.script()) == 0) return;
  const std::vector<std::string> words = WordsOf(call);
  const auto keys = std::span(words).subspan(3, std::stoul(words.at(2)));
  const auto declared = keys.subspan(KeysOfLocks(call, words));
  const bool has_queue_keys =
      !declared.empty() && declared.front().find(kQueuePrefix) != std::string::npos;
  for (std::size_t i = 0; i < requests.size(); ++i) {
    if (has_queue_keys) {
      requests[i].queue_key = declared[i];
    } else {
      requests[i].declared.assign(declared.begin(), declared.end());
    }
  }
}

void AddBuckets(const ScriptCall& call, std::span<Request> requests) {
  constexpr std::size_t kHashDigits = 7;
  const std::vector<std::string> buckets = BucketArgumentsOf(call);
  if (buckets.empty()) return;
  const std::string hashes = buckets.back().substr(requests.front().keys.front().size());
  const std::size_t locks_per_request = (buckets.size() - 1) / requests.size();
  for (std::size_t i = 0; i + 1 < buckets.size(); ++i) {
    Request& request = requests[i / locks_per_request];
    request.bucket_fields.push_back(buckets[i]);
    request.bucket_hashes += hashes.substr(i * kHashDigits, kHashDigits);
  }
}

}  // namespace

ModelClient::ModelClient(Stage& stage, const EngineOptions& options, std::int64_t unix_us)
    : DigestingObserver(stage.digest, stage.world),
      stage_(stage),
      world_(stage.world),
      name_(options.owner),
      fencing_(options.fencing),
      quorum_(options.admission.quorum),
      max_ttl_(options.admission.max_ttl),
      wall_offset_us_(unix_us - BootMicros()),
      keys_(stage),
      engine_(Observed(options, *this), *this, *this, *this, world_.now()) {
  Connect();
  ScheduleWake();
}

void ModelClient::Connect() {
  const int count = engine_.node_count();
  if (stage_.shape.scene == Scene::kOneServerTwice) doubled_ = 0;
  for (int i = 0; i < count; ++i) {
    ModelNode& node = *stage_.nodes[(doubled_ == i ? i + 1 : i) % count];
    links_.push_back(std::make_unique<ModelLink>(stage_, *this, node, i));
  }
}

bool ModelClient::IsDoubled(int node) const {
  return doubled_ && (node == *doubled_ || node == (*doubled_ + 1) % engine_.node_count());
}

void ModelClient::MoveName(bool given, bool home) {
  const int next = (*doubled_ + 1) % engine_.node_count();
  const int name = given ? *doubled_ : next;
  const int server = given == home ? *doubled_ : next;
  links_[name]->MoveTo(*stage_.nodes[server]);
  if (!ears_.empty()) ears_[static_cast<std::size_t>(name)]->MoveTo(*stage_.nodes[server]);
  keys_.LetAllExpire();  // The new server knows nothing of the old server's keys.
}

void ModelClient::LeadNamesHome() {
  if (!doubled_) return;
  for (const bool given : {true, false}) MoveName(given, true);
}

void ModelClient::Exclude(int seat) {
  excluded_ = seat;
  Do([this, seat] {
    engine_.OnExclusionChanged(seat, Exclusion{.server = "far", .reason = "excluded"}, now());
  });
}

void ModelClient::Do(std::function<void()> what) {
  if (dead_) return;
  inbox_.push_back(std::move(what));
  if (!busy_ && world_.now() >= asleep_until_) Work(false);
}

void ModelClient::Sleep(nanoseconds pause) {
  const TimePoint until = std::max(asleep_until_, world_.now() + pause);
  if (stage_.mistake == Mistake::kMonotonicClock) {
    behind_ += until - std::max(asleep_until_, world_.now());
    for (const auto& notice : at_suspension_) notice();
  }
  asleep_until_ = until;
  world_.At(asleep_until_, [this] {
    if (dead_ || world_.now() < asleep_until_) return;
    woke_ = world_.now();
    Work(true);
  });
}

void ModelClient::Die() {
  for (const auto& link : links_) link->Break({Vote::kDown, "the process ended"});
  for (const auto& ear : ears_) ear->End();
  dead_ = true;
  for (const auto& end : at_death_) end();
}

void ModelClient::BreakLock(const std::vector<std::string>& names, const std::string& token) {
  stage_.taken_over.insert(token.substr(0, kNonceDigits));
  Do([this, names, token] {
    engine_.Release(engine_.Attach(names, token, now()), nullptr, now());
  });
}

std::uint64_t ModelClient::BeginCall(nanoseconds limit, bool once) {
  calls_[++last_call_] = {now() + limit, once};
  asked_ = false;
  others_ = others_ || engine_.has_pending();
  attempt_.reset();
  return last_call_;
}

void ModelClient::EndCall(std::uint64_t call) {
  Record("ended", name_, call);
  const auto found = calls_.find(call);
  if (found == calls_.end()) {
    return stage_.findings.Add(Checker::kLiveness, "a call ended twice");
  }
  stage_.findings.Expect(now() <= std::max(found->second.deadline, woke_ - behind_),
                         Checker::kLiveness, "a call ended late");
  calls_.erase(found);
  others_ = others_ || engine_.has_pending();
}

void ModelClient::OnConnected(int node, const HandshakeResult& greeting) {
  const auto channel = [&] { return listens() ? std::string(ears_[node]->channel()) : ""; };
  const std::string old_channel = channel();
  const int discards = discards_;
  engine_.OnNodeReady(node, greeting, now());
  if (node == excluded_) return;
  stage_.findings.Expect(discards_ > discards && (!listens() || channel() != old_channel),
                         Checker::kExclusion, "a copy of this process would use the same names");
  engine_.SendPending(now());
  // The client may owe this server a release under the server's other name.
  if (!IsDoubled(node)) keys_.CheckNewConnection(*stage_.nodes[node], *links_[node]);
}

// A call may now wait for the reconnect (rule 13), also if rule 16 replaces its attempt. Its
// deadline is still checked.
void ModelClient::OnDisconnected() {
  for (auto& [number, call] : calls_) call.once = false;
}

void ModelClient::OnRedirectedGrant(Tag tag, ReplyView grant) {
  if (!stage_.shape.seats || stage_.mistake != Mistake::kRedirectCountedTwice) return;
  for (std::size_t node = 0; node < links_.size(); ++node) {
    if (!links_[node]->AnswerOtherwise(tag)) continue;
    return engine_.OnNodeReply(static_cast<int>(node), tag, grant, now());
  }
}

void ModelClient::OnAnswered(int node, const ModelLink::Unanswered& command, const Reply* reply) {
  deciding_ -= Decides(*command.script) ? 1 : 0;
  if (!command.extended.empty() && reply != nullptr) {
    keys_.OnExtendReply(command.extended, node, reply->root());
  }
  if (!IsAcquire(command.script)) return;
  Votes& votes = votes_[command.tag];
  --votes.pending;
  if (reply == nullptr) return;
  // A request that was executed twice also counts as granted.
  const bool again = reply->root().at(0).text() == "OWN";
  votes.granted += again || IsNewGrant(reply->root()) ? 1 : 0;
}

void ModelClient::OnExtended(const LockEvent& lock, nanoseconds valid_for, bool automatic) {
  Record("extended", lock, valid_for, automatic);
  if (automatic) auto_extension_failed_.erase({FirstOf(lock.name), lock.fence});
}

void ModelClient::OnExtendFailed(const LockEvent& lock, const absl::Status& why, bool automatic) {
  Record("not extended", lock, why, automatic);
  if (!automatic) return;
  auto_extension_failed_[{FirstOf(lock.name), lock.fence}] = now();
}

void ModelClient::ExpectRest() {
  if (dead_) return;
  const auto expect = [this](bool good, const char* otherwise) {
    stage_.findings.Expect(good, Checker::kNothingLeft, otherwise);
  };
  expect(engine_.rounds_in_use() == 0, "a round never ended");
  expect(engine_.leases_in_use() == 0, "a lease was never freed");
  expect(engine_.leftover() == Leftover::kNothing, "a release never ended");
  expect(calls_.empty(), "a call never ended");
  expect(engine_.GetStats().held == 0, "the statistics say that a lock is held");
  expect(engine_.GetStats().waiting == 0, "the statistics say that somebody waits");
  engine_.AfterStartup(
      [this](const std::vector<NodeStatus>& nodes) {
        for (const NodeStatus& node : nodes) {
          const bool left_out = links_[&node - nodes.data()]->left_out();
          if (node.ready || left_out || !node.excluded_server.empty()) continue;
          stage_.findings.Add(Checker::kLiveness,
                              name_ + " still does without " + node.node + ": " + node.reason);
        }
      },
      now());
}

void ModelClient::Work(bool woken) {
  busy_ = true;
  const bool timers_first = woken && world_.random().Chance(50);
  if (timers_first) engine_.OnTimer(now());
  while (!inbox_.empty()) {
    const auto what = std::move(inbox_.front());
    inbox_.pop_front();
    what();
  }
  engine_.OnTimer(now());
  busy_ = false;
  if (engine_.has_pending()) AskSoon();
  CheckIdle();
  CheckDecided();
  ScheduleWake();
}

void ModelClient::AskSoon() {
  if (std::exchange(asking_, true)) return;
  world_.At(world_.now(), [this] {
    Do([this] {
      asking_ = false;
      engine_.SendPending(now());
      others_ = false;
    });
  });
}

void ModelClient::CheckIdle() {
  const bool idle = engine_.rounds_in_use() == 0 && engine_.leases_in_use() == 0;
  if (idle && !idle_) keys_.CheckIdle(name_);
  idle_ = idle;
}

// Rule 2: a single attempt ends with its last answer at the latest. Other calls' requests may hide
// a violation, but not forever.
void ModelClient::CheckDecided() {
  if (calls_.size() != 1 || !calls_.begin()->second.once || engine_.has_pending()) return;
  if (attempt_) {
    const Votes& votes = votes_[*attempt_];
    stage_.findings.Expect(votes.granted + votes.pending >= quorum_, Checker::kLiveness,
                           "an attempt goes on that cannot succeed any more");
  }
  if (deciding_ > 0 || !asked_) return;
  stage_.findings.Add(Checker::kLiveness, name_ + " waits for an answer that nobody owes it");
}

void ModelClient::ScheduleWake() {
  const TimePoint next = engine_.next_timer();
  if (next >= wake_at_) return;
  wake_at_ = next;
  world_.At(next == kNever ? next : next + behind_, [this, next] {
    if (wake_at_ == next) wake_at_ = kNever;
    Do([] {});
  });
}

std::vector<Request> ModelClient::RequestsOf(std::span<const Tag> tags,
                                             const ScriptCall& call) const {
  std::vector<Request> requests;
  const auto separate = IsShareCall(&call.script()) ? SeparateShares : Separate;
  for (AskedAlone& asked : separate(call, tags.size())) {
    requests.push_back({.tag = tags[requests.size()],
                        .script = &call.script(),
                        .with_text = call.with_text(),
                        .keys = std::move(asked.keys),
                        .arguments = std::move(asked.arguments),
                        .sent = world_.now(),
                        .deadline = world_.now() + ModelLink::kCommandTimeout + KeyWatch::kSlack,
                        .own = std::move(asked.own),
                        .joined = !requests.empty(),
                        .is_wrapped = call.is_wrapped()});
    ShortenRetention(requests.back());
  }
  AddDeclaredKeys(call, requests);
  AddBuckets(call, requests);
  return requests;
}

bool ModelClient::Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
                       TimePoint) {
  if (digests()) {
    std::string bytes;
    call.AppendTo(bytes);
    Record("sent", name_, node, urgent, bytes);
  }
  const std::vector<Request> requests = RequestsOf(tags, call);
  const bool is_about_guard = &call.script() == &kAdmitScript || &call.script() == &kOpenScript;
  stage_.findings.Expect(node != excluded_ || is_about_guard, Checker::kExclusion,
                         "a request about locks went to an excluded seat");
  const bool acquire = IsAcquire(&call.script());
  for (const Request& request : requests) {
    keys_.OnRequest(request);
    if (acquire) stage_.tokens.Begin(request.nonce());
  }
  if (&call.script() == &kOpenScript && stage_.at_opening) stage_.at_opening(*this, node);
  if (!links_[node]->Send(requests, urgent)) return false;
  stage_.happenings.joined += requests.size() - 1;
  if (&call.script() == &kOpenScript) HoldUpTheOpening(node);
  if (&call.script() == &kRepairScript && at_repair_) at_repair_(node);
  if (&call.script() == &kExtendScript && at_extension_) at_extension_(requests.front().nonce());
  if (!Decides(call.script())) return true;
  // A job's check may be answered while its attempt still waits for a reconnect.
  asked_ = asked_ || (IsAskedByTheCall() && &call.script() != &kFireScript);
  deciding_ += static_cast<int>(requests.size());
  for (const Request& request : requests) {
    if (acquire) NoteAsked(request.tag, request.nonce());
  }
  return true;
}

void ModelClient::NoteAsked(Tag tag, const std::string& nonce) {
  attempt_ = IsAskedByTheCall() ? std::optional(tag) : std::nullopt;
  Votes& votes = votes_[tag];
  if (votes.nonce != nonce) votes = {nonce};
  ++votes.pending;
}

// The first calls are for all nodes, in their order.
void ModelClient::Listen(int node, const std::string& channel) {
  Record("listens", node, channel);
  if (node == std::ssize(ears_)) {
    ears_.push_back(std::make_unique<ModelEar>(stage_, *this, links_[node]->node(), node));
  }
  if (node != excluded_) ears_[static_cast<std::size_t>(node)]->Listen(channel);
}

// Delays the run's first open request, so that it arrives during a later quarantine of the node.
void ModelClient::HoldUpTheOpening(int node) {
  if (stage_.shape.scene != Scene::kLateOpening || stage_.held_up_node || world_.healed()) return;
  stage_.held_up_node = node;
  links_[node]->HoldUp(world_.random().Between(milliseconds(900), milliseconds(1'500)));
}

// As if counters were left alone for an hour. Calls that send no retention keep the usual one.
void ModelClient::ShortenRetention(Request& request) const {
  if (stage_.shape.retention.count() == 0) return;
  const auto shorten = [&](std::size_t argument) {
    std::string& retention = request.arguments.at(argument);
    if (NumberAt(retention, 0) > 0) retention = std::to_string(stage_.shape.retention.count());
  };
  if (IsPlainAcquire(request.script)) shorten(5);
  if (IsShareCall(request.script)) shorten(4);
  if (request.script == &kFinaliseScript || request.script == &kReleaseScript) shorten(1);
}

}  // namespace holdfast::core
