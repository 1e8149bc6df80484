// What a node checks of the requests that reach it, and of its own answers.
#include "jobs/core/run_entries.h"
#include "sim/locks/model_node.h"

namespace holdfast::core {

void ModelNode::FailOver() {
  old_.emplace(Old{.node = node_, .life = life_});
  NextLife();
  ForgetSinceSave();
  if (stage_.shape.successor != Successor::kRestarted) promoted_ = std::to_string(life_);
  for (const Lock& lock : locks()) revived_.emplace(lock.nonce);
}

void ModelNode::Follow(const ModelNode& master) {
  CopyData(master);
  replica_ = true;
}

void ModelNode::BeMaster(const ModelNode& master) {
  CopyData(master);
  replica_ = false;
  promoted_ = std::to_string(life_);
}

// Clients that released a lock on the master do not know that this node has a copy.
void ModelNode::CopyData(const ModelNode& master) {
  NextLife();
  node_.redis().Copy(master.node_.redis());
  for (const Lock& lock : locks()) revived_.emplace(lock.nonce);
}

// The node will be shut for a while.
void ModelNode::NextLife() {
  BreakSubscriptions();
  ++life_;
  forgot_ = true;
  revoked_.clear();
}

std::string ModelNode::Identity() const {
  const std::string& run_id = node_.redis().run_id();
  return promoted_.empty() ? run_id : run_id + ":" + promoted_;
}

void ModelNode::SetClockBack(nanoseconds by) {
  StepClock(-by);
  for (const Lock& lock : locks()) revived_.emplace(lock.nonce);
}

// Replicas have copies of the node's data and may take its place.
void ModelNode::BeFollowed() { node_.redis().SetFollowed(true); }

void ModelNode::Start() {
  up_ = true;
  SetStartTime(UnixUs());
}

void ModelNode::DeleteLock(const std::string& key) {
  stage_.may_block = true;
  Ask({"DEL", key});
}

void ModelNode::SetLock(std::string_view name, std::string_view value, milliseconds ttl) {
  const std::string key = tag_ + std::string(kKeyPrefix) + std::string(name);
  Ask({"SET", key, value, "PX", Digits(ttl.count()).view()});
}

bool ModelNode::is_shut() {
  return GuardField("run_id") != Identity() || GuardField("pass").empty() || replica_;
}

bool ModelNode::is_new() {
  const auto young = ParseNumber<std::int64_t>(GuardField("young"));
  return is_shut() || young.value_or(0) > UnixUs() / 1000;
}

// A node that missed a downgrade has the reader as a writer.
bool ModelNode::Holds(std::string_view name, std::string_view nonce, Role role) {
  const std::string key = tag_ + std::string(kKeyPrefix) + std::string(name);
  return std::ranges::any_of(LocksOn(node_), [&](const Lock& lock) {
    return lock.key == key && lock.nonce == nonce && lock.slot == role.slot &&
           !(lock.shared && role.writes());
  });
}

bool ModelNode::LacksEndOf(std::string_view nonce) {
  if (released_unwrapped_.contains(std::string(nonce))) return false;
  const std::string key = tag_ + std::string(kRunRecordsPrefix) + std::string(kKeyPrefix) + "job";
  const RunEntries runs = RunEntries::Parse(TextOrShadowOf(key));
  return std::ranges::any_of(
      runs.lines(), [&](const RunEntry& run) { return run.nonce == nonce && run.ended.empty(); });
}

std::int64_t ModelNode::Knows(std::string_view name) {
  KeySet keys;
  const std::string text(name);
  keys.Assign(std::span(&text, 1), kKeyPrefix, std::span(&tag_, 1));
  const auto counter = ParseNumber<std::int64_t>(Ask({"GET", keys.counter(0, 0)}));
  const auto mark = ParseNumber<std::int64_t>(GuardField("hwm"));
  return std::max(counter.value_or(0), mark.value_or(0));
}

std::string ModelNode::Ask(const std::vector<std::string_view>& command) {
  Reply reply;
  node_.redis().Execute(command, UnixUs(), reply);
  return std::string(reply.root().text());
}

std::vector<ModelNode::Lock> ModelNode::locks() {
  node_.redis().Live(UnixUs());
  return LocksOn(node_);
}

std::vector<ModelNode::Lock> ModelNode::LocksOn(const LuaNode& server) const {
  const std::string prefix = tag_ + std::string(kKeyPrefix);
  const std::int64_t now_ms = UnixUs() / 1000;
  std::vector<Lock> locks;
  for (const auto& [key, entry] : server.redis().entries()) {
    if (!key.starts_with(prefix) || entry.expires_ms < now_ms) continue;
    if (const auto* value = std::get_if<std::string>(&entry.value)) {
      locks.push_back(WriterOf(key, *value, entry.expires_ms - now_ms));
      continue;
    }
    for (const auto& [nonce, holder] : std::get<RedisModel::Hash>(entry.value)) {
      const std::int64_t rest_ms = NumberAt(holder, 1) - now_ms;
      if (nonce.size() != kNonceDigits || rest_ms < 0) continue;
      stage_.findings.Expect(now_ms + rest_ms <= entry.expires_ms, Checker::kProtocol,
                             "a key expires before one of its holders");
      locks.push_back(SharerOf(key, nonce, holder));
    }
  }
  if (stage_.shape.evicts()) AddEvictedLocks(server, locks);
  return locks;
}

void ModelNode::Fail(std::string_view what, const Request& request) const {
  stage_.findings.Add(Checker::kProtocol, std::string(request.script->name) + " on " + name_ +
                                              ": " + std::string(what));
}

void ModelNode::Check(const Request& request, ReplyView reply, bool connected, LuaNode& server) {
  if (reply.is_error()) {
    if (!reply.text().starts_with("NOSCRIPT") && !refused_) Fail(reply.text(), request);
    return;
  }
  if (stage_.shape.trusts_failovers()) CheckTrust(request, reply);
  if (request.releases() && reply.text() == "LATE") {
    if (!request.has_release_deadline()) Fail("late without a deadline", request);
    return;
  }
  if (request.finishes() && reply.integer() == -1) {
    CheckInTime(request);
    CheckKeptTime(request);
  }
  if (IsShareCall(request.script)) CheckHolders(request, reply, server);
  // The client is to release the lock by handing it over.
  const bool kept = reply.integer() == -2 || reply.integer() == -3;
  if (request.releases() && !kept) {
    if (request.revokes() && &server == &node_) revoked_.insert(request.nonce());
    // Another client may release a taken-over lock before all of the first client's requests
    // arrive.
    if (!stage_.taken_over.contains(request.nonce())) released_.insert(request.nonce());
    // What was queued under another name of the server is released under that name.
    const bool other_name =
        !request.place_left().empty() && stage_.shape.scene == Scene::kOneServerTwice;
    const bool its_turn = !KnowsPlace(request) && ToldLately(request.nonce(), milliseconds(1));
    const bool left_shadow = released_unwrapped_.contains(request.nonce());
    if (LocksOf(request, server) > 0 && !other_name && !its_turn && !left_shadow) {
      Fail("released, and still there", request);
    }
  }
  if (request.script == &kAdmitScript && ByName(request.arguments).at("reconfigures") == "1") {
    OnReconfigured(reply);
  }
  if (reply.text() == "EXTENDED") {
    if (IsRefusing() && refusal_->refuses_all_writes()) Fail("confirmed without a write", request);
    CheckInTime(request);
    if (IsTokenOfKeptLock(request.nonce())) {
      CheckKeptTime(request);
    } else if (&server == &node_) {
      CheckTtl(request);
    }
  }
  if (!IsAcquire(request.script)) return;
  if (!IsPlainAcquire(request.script)) asked_for_[request.nonce()] = request.ttl();
  CheckGrant(request, reply, server);
  if (!connected || !IsNewGrant(reply)) return;
  // A release owed under a name that has moved arrives on a different connection.
  if (stage_.shape.scene == Scene::kOneServerTwice) return;
  if (released_.contains(request.nonce())) Fail("overtaken by its release", request);
}

// A release by token does not know the attempt's place, and may give it its turn. Nor does the
// release of a grant to a forgotten attempt, because a place includes the ttl.
bool ModelNode::KnowsPlace(const Request& release) const {
  if (release.revokes()) return false;
  if (release.place_left().empty()) return release.script != &kShareReleaseScript;
  const auto asked = asked_for_.find(release.nonce());
  return asked == asked_for_.end() || asked->second.count() == NumberAt(release.place_left(), 2);
}

// A grant covers all of the locks or none. A duplicated request is exempt, because one of its locks
// may be gone.
void ModelNode::CheckGrant(const Request& request, ReplyView reply, LuaNode& server) {
  if (stage_.shape.duplicates) return;
  // A repair may overtake the acquire request of a broken connection.
  if (repaired_.contains(request.nonce()) && !IsNewGrant(reply)) return;
  if (reply.at(0).text() == "OWN") {
    // A client with two names for one server asks that server twice. Vote counting keeps this safe.
    if (stage_.shape.scene != Scene::kOneServerTwice) Fail("sent twice", request);
    return;
  }
  const bool granted = IsNewGrant(reply);
  // A node that refuses DEL keeps the first locks of a failed attempt until its release (rule 4).
  if (!granted && refused_ && request.script == &kAcquireAllScript) return;
  const int names = static_cast<int>(request.keys.size() - 1) / 2;
  if (LocksOf(request, server) != (granted ? names : 0)) Fail("granted in part", request);
  if (!granted) return;
  if (static_cast<int>(reply.size()) !=
      (names == 1 && !IsShareCall(request.script) ? 0 : 1 + names)) {
    Fail("not as many tokens as names", request);
  }
  if (replica_) Fail("granted by a replica", request);
  if (&server == &node_ && GuardField("run_id") != Identity()) {
    Fail("granted by one that was admitted as another", request);
  }
  CheckInTime(request);
  if (&server == &node_) CheckTtl(request);
}

// An operator who reconfigures nodes while old clients run must persist the change. Otherwise a
// node could readmit those clients with a different max_ttl.
void ModelNode::OnReconfigured(ReplyView reply) {
  if (reply.at(0).text() != "STATE") return;
  forgot_ = true;
  Save();
}

// Once the node has forgotten a lock, it waits for no longer than its configuration says.
void ModelNode::CheckTtl(const Request& request) {
  constexpr std::string_view kName = " max_ttl=";
  const std::string fingerprint = GuardField("fingerprint");
  const std::size_t at = fingerprint.find(kName);
  if (at == std::string::npos) return Fail("by one without a configuration", request);
  const std::string_view from = std::string_view(fingerprint).substr(at + kName.size());
  const auto longest = ParseNumber<std::int64_t>(from.substr(0, from.find(' ')));
  if (request.ttl().count() > longest.value_or(0)) {
    Fail("for longer than a quarantine lasts", request);
  }
}

// K3, K4: whatever expiry the holder of a kept lock sets, it is not before the kept time.
void ModelNode::CheckKeptTime(const Request& request) const {
  const auto found = stage_.leases.find(request.nonce());
  if (found == stage_.leases.end() || stage_.taken_over.contains(request.nonce())) return;
  const Stage::Lease& lease = found->second;
  if (request.sent > lease.kept_since && request.sent + request.ttl() < lease.kept_until) {
    Fail("for less than the kept time", request);
  }
}

bool ModelNode::IsClosed() { return GuardField("pass").empty() && has_guard(); }

// A floor is safe only if it was read after the quarantine ended. The node has a history only if
// enough other nodes vouch for it that one of them must know each token. (A node may have vouched
// before losing its own data.)
void ModelNode::CheckOpening(const Request& request) {
  if (stage_.shape.clocks_step) return;
  const auto age = static_cast<double>((world_.now() - request.sent).count()) * clock_rate_;
  const std::int64_t sent_ms = (UnixUs() - static_cast<std::int64_t>(age) / 1000) / 1000 + 1;
  const auto till = ParseNumber<std::int64_t>(GuardField("till"));
  if (sent_ms < till.value_or(0)) Fail("asked before its quarantine was over", request);
  if (is_new()) return;
  const auto grown = std::count_if(stage_.nodes.begin(), stage_.nodes.end(), [&](const auto& node) {
    return node.get() != this && (node->forgot_ || !node->is_new());
  });
  if (grown < stage_.shape.nodes - stage_.shape.quorum + 1) {
    Fail("opened as one with a history, on too few words", request);
  }
  // Others will rely on this node. Checking that here finds far more than waiting for a low token.
  if (tokens_when_shut_.history != stage_.tokens.history()) return;
  for (const auto& [name, token] : tokens_when_shut_.largest) {
    if (Knows(name) < token) Fail("opened as one with a history, but lacks a token", request);
  }
}

void ModelNode::CheckInTime(const Request& request) const {
  if (stage_.shape.clocks_step || world_.now() <= request.deadline) return;
  Fail("took effect too late", request);
}

int ModelNode::LocksOf(const Request& request, LuaNode& server) const {
  return static_cast<int>(std::ranges::count_if(LocksOn(server), [&](const Lock& lock) {
    return lock.nonce == request.nonce() && std::ranges::count(request.keys, lock.key) > 0;
  }));
}

// Q6: a waiter would sleep, although nobody can give it the lock.
void ModelNode::CheckQueueEntry(const Request& request, ReplyView reply) const {
  constexpr std::size_t kQueuePosition = 5;
  const bool is_queued = reply.at(0).text() == "BUSY" && reply.at(kQueuePosition).integer() > 0;
  if (is_queued && IsRefusing() && refusal_->denies_handovers()) {
    Fail("queued without the permissions for a handover", request);
  }
}

// A hand-over is a grant, and what a notice says is true.
void ModelNode::CheckNotices(const Request& request, LuaNode& server) {
  for (const std::string& notice : std::exchange(notices_, {})) {
    const std::int64_t counter = NumberAt(notice, 1);
    if (counter == 0) continue;
    if (&server == &node_ && is_shut()) Fail("handed over by a node that is shut", request);
    const auto is_told = [&](const Lock& lock) { return notice.starts_with(lock.nonce); };
    if (std::ranges::none_of(LocksOn(server), is_told)) Fail("a notice without a key", request);
    const bool has_fence = request.releases() && request.keys.size() == 3;
    if (has_fence && counter <= NumberAt(request.arguments.back(), 0)) {
      Fail("handed over below the fence of the release", request);
    }
  }
}

// S1: the key ends with its last holder. S4, S5: a slot has one holder, and a claim confirms
// nothing. S6: permits from before a resize count, too.
void ModelNode::CheckHolders(const Request& request, ReplyView reply, LuaNode& server) {
  const std::string& key = request.keys.at(1);
  const auto entry = server.redis().entries().find(key);
  if (entry == server.redis().entries().end()) return;
  std::set<int> slots;
  int holders = 0;
  int readers = 0;
  std::int64_t longest_ms = 0;
  for (const Lock& lock : LocksOn(server)) {
    if (lock.key != key) continue;
    ++holders;
    readers += lock.slot == 0 ? 1 : 0;
    if (lock.slot > 0 && !slots.insert(lock.slot).second) Fail("two have one slot", request);
    const bool confirmed = reply.text() == "EXTENDED" && lock.nonce == request.nonce();
    const bool has_slot = lock.slot == (lock.shared ? request.slot() : 0);
    if (confirmed && !has_slot) Fail("confirmed without the slot", request);
    longest_ms = std::max(longest_ms, lock.rest_ms);
  }
  if (readers > 0 && readers < holders) Fail("readers and permits share a key", request);
  // An interrupted script may leave a summary that counts too many holders, until the key expires.
  stage_.findings.Expect(
      ever_denied_ || entry->second.expires_ms <= UnixUs() / 1000 + longest_ms + 1,
      Checker::kNothingLeft, "a key outlives its holders");
  stage_.findings.Expect(reply.at(0).text() != "SLOT" || holders <= request.limit(),
                         Checker::kPermits, "a node grants a permit although all are out");
}

}  // namespace holdfast::core
