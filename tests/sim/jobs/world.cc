#include "sim/jobs/world.h"

#include "absl/strings/str_join.h"
#include "core/admit_arguments.h"
#include "lock/core/admission/guard_state.h"
#include "lock/core/key_set.h"
#include "redis/core/reply.h"

namespace holdfast::core::job_sim {
namespace {

std::vector<std::string_view> Views(const std::vector<std::string>& words) {
  return {words.begin(), words.end()};
}

// Whether the engine sends this script through Engine::Run.
bool IsQueryScript(const Script* script) {
  return script == &kJobScript || script == &kHeartbeatScript;
}

// Whether a server with shadows answers SHUT to a client that has not learned of them (E1).
bool IsRefusedUnwrapped(const Script* script) {
  return script == &kAcquireScript || script == &kExtendScript || script == &kFireScript ||
         script == &kJobScript;
}

// Returns the query as a server gets it from the engine.
Query AsSent(Query query, bool is_wrapped) {
  if (IsQueryScript(query.script)) {
    if (is_wrapped) query.keys.emplace_back(kGuardKey);
    query.arguments.emplace_back();  // The hash tag.
  }
  const bool takes_buckets = query.script == &kAcquireScript || query.script == &kExtendScript ||
                             query.script == &kReleaseScript;
  if (is_wrapped && takes_buckets) {
    query.arguments.insert(query.arguments.end(),
                           {"", ""});  // The wrapper finds the bucket itself.
  }
  if (is_wrapped) query.script = query.script->wrapped;
  return query;
}

}  // namespace

struct World::Round {
  Query query;
  QueryDone done;
  QueryResult result;
  int pending = 0;
};

std::string Show(JobTime time) {
  char text[40];
  snprintf(text, sizeof text, "%.3f", static_cast<double>((time - kEpoch).count()) / 1e3);
  return text;
}

void World::AddServers(int count, bool as_new) {
  for (int i = 0; i < count; ++i) {
    Server& server = servers.emplace_back(Server{LuaNode(lua_, i + 1), Between(0ms, 400ms)});
    if (!as_new) continue;
    RedisModel& redis = server.node.redis();
    redis.Copy({{std::string(kGuardKey), {RedisModel::Hash{{"new", redis.run_id()}}}}});
  }
}

void World::RestartServer(int node, Restart how) {
  constexpr const char* kHow[] = {"restarts empty", "restarts from a snapshot",
                                  "is replaced by an older, empty server", "is flushed"};
  Say(absl::StrCat("server ", node), kHow[static_cast<int>(how)]);
  Server& server = servers[node];
  server.evictor.OnGuardLost();
  if (how != Restart::kFromSnapshot) server.snapshot.clear();
  if (how == Restart::kFlush) return server.node.redis().Flush();
  server.node.RestartFrom(server.snapshot);
  server.started = how == Restart::kOlderEmptyServer ? now_ - 1h : now_;
}

void World::Refuse(int node, Refusal refusal) {
  std::string commands = refusal.commands.empty() ? " any command" : "";
  for (const std::string_view command : refusal.commands) commands.append(" ").append(command);
  Say(absl::StrCat("server ", node), "answers ", refusal.percent, " % of", commands, " with ",
      std::string(refusal.error), " until ", Show(refusal.till));
  servers[node].refusal = std::move(refusal);
}

void World::SetPolicy(int node, Policy policy) {
  Say(absl::StrCat("server ", node), "has the policy ", NameOf(policy));
  servers[node].evictor.policy = policy;
}

void World::EvictGuard(int node) {
  Server& server = servers[node];
  const auto keys = server.evictor.EvictGuard(server.node.redis(), eviction_random);
  Say(absl::StrCat("server ", node), "evicts ", absl::StrJoin(keys, " "));
}

void World::LockAsOtherProgram(int node, std::string_view key) {
  Say(absl::StrCat("server ", node), "has another program's lock");
  const std::vector<std::string_view> command = {"SET", key, "other"};
  Reply reply;
  servers[node].node.redis().Execute(command, ClockUs(node), reply);
}

void World::EvictSome(int node) {
  Server& server = servers[node];
  const auto keys = server.evictor.EvictSome(server.node.redis(), eviction_random);
  if (!keys.empty()) Say(absl::StrCat("server ", node), "evicts ", absl::StrJoin(keys, " "));
}

std::int64_t World::ClockUs(int node) const {
  return (now_ + servers[node].skew).time_since_epoch().count() * 1000;
}

holdfast::Reply World::Peek(int node, const Query& query) const {
  RedisModel copy = servers[node].node.redis();
  const Query sent = AsSent(query, HasShadows(copy));
  Reply reply;
  lua_.Run(*sent.script, Views(sent.keys), Views(sent.arguments), copy, ClockUs(node), reply);
  return detail::ReplyAccess::Copy(reply.root());
}

JobNode World::PeekJob(int node, const std::string& job) const {
  const RedisModel& redis = servers[node].node.redis();
  JobNode seen;
  if (HasShadows(redis)) {
    seen.Update({.reply = Peek(node, ReadJobQuery(job))});
    return seen;
  }
  const std::string* entries = redis.Peek(std::string(kRunRecordsPrefix) + job, 0);
  const std::string* record = redis.Peek(std::string(kJobPrefix) + job, 0);
  if (entries != nullptr) seen.entries_text = *entries;
  if (record != nullptr) seen.state_text = *record;
  return seen;
}

JobState World::Record(const std::string& job) const {
  JobState state;
  for (int node = 0; node < size(); ++node) {
    const std::string text = PeekJob(node, job).state_text;
    if (!text.empty()) state.Merge(JobState::Parse(text));
  }
  return state;
}

Heartbeats World::AllHeartbeats() const {
  QueryResult result = {.quorum = quorum()};
  for (int node = 0; node < size(); ++node) {
    result.nodes.push_back({.reply = Peek(node, HeartbeatQuery(""))});
  }
  return Heartbeats(result);
}

void World::After(Process& process, milliseconds delay, Action action) {
  At(now_ + delay, [this, &process, action = std::move(action)]() mutable {
    if (!process.alive) return;
    if (now_ >= process.stalled_till) return action();
    After(process, process.stalled_till - now_, std::move(action));
  });
}

void World::Stall(Process& process, milliseconds length) {
  process.stalled_till = std::max(process.stalled_till, now_ + length);
  Say(process.name, "stalls until ", Show(process.stalled_till));
}

void World::RunUntil(JobTime end) {
  while (finding_.empty() && !events_.empty() && events_.begin()->first <= end) {
    auto event = events_.extract(events_.begin());
    now_ = event.key();
    event.mapped()();
  }
  now_ = std::max(now_, end);
}

void World::Fail(const std::string& text) {
  if (!finding_.empty()) return;
  finding_ = text;
  Say("FOUND", text);
}

void World::Transmit(Action arrive) {
  if (random.Chance(lost_percent)) return;
  const milliseconds most = !random.Chance(late_percent) ? 8ms : random.Chance(70) ? 600ms : 7s;
  At(now_ + Between(1ms, most), std::move(arrive));
}

void World::Send(Process& process, Query query, QueryDone done) {
  const auto round = std::make_shared<Round>(Round{std::move(query), std::move(done), {quorum()}});
  const auto finish = [round] {
    if (round->done) std::exchange(round->done, nullptr)(std::move(round->result));
  };
  for (int i = 0; i < size(); ++i) {
    round->result.nodes.push_back(
        {.reason = "no answer", .status = {absl::StrCat("server ", i), "", true, {}, "", {}, ""}});
    if (!round->query.nodes.test(i)) continue;
    ++round->pending;
    process.requests.push_back(now_);
    // A stalled process sends nothing.
    After(process, 0ms, [this, &process, round, finish, i] {
      After(process, kTimeout, finish);
      Transmit([this, &process, round, finish, i, sent = now_] {
        if (now_ < servers[i].down_till) return;
        const holdfast::Reply reply = Serve(process, i, round->query, sent);
        Transmit([this, &process, round, finish, i, reply, refused = process.sessions[i].refused] {
          if (!round->done) return;
          round->result.nodes[i].reply = reply;
          if (refused) round->result.nodes[i].status.vote = Vote::kError;
          if (--round->pending == 0) After(process, 0ms, finish);
        });
      });
    });
  }
  if (round->pending == 0) After(process, 0ms, finish);
}

holdfast::Reply World::Serve(Process& process, int node, const Query& query, JobTime sent) {
  Server& server = servers[node];
  Process::Session& session = process.sessions[node];
  if (NeedsAdmission(session, node)) Admit(process, node);
  const bool has_shadows = HasShadows(server.node.redis());
  const bool is_exempt = has_shadows && !sends_all_unwrapped && !IsRefusedUnwrapped(query.script);
  const bool is_wrapped = session.uses_wrappers || is_exempt;
  Query call = AsSent(query, is_wrapped);
  for (std::string& argument : call.arguments) {
    if (argument == "$pass") argument = session.pass;
    if (argument == "$config") argument = session.config;
    if (argument == "$deadline") argument = Digits(sent + server.skew + kTimeout);
  }
  const int earlier_refusals = server.refusals;
  holdfast::Reply reply = Eval(node, *call.script, call.keys, call.arguments);
  const bool has_failed = server.refusals != earlier_refusals;
  if (has_shadows && is_wrapped && !has_failed) server.evictor.OnProtectedCall(query, reply);
  if (on_script) on_script(node, query, reply);
  EvictSome(node);
  if (reply[0].text() == "SHUT") {
    session.run_id.clear();
    if (IsQueryScript(query.script)) return {};
  }
  const bool may_be_undone = has_shadows && !is_wrapped;
  if (query.script == &kWithdrawScript && !reply.is_nil() && !may_be_undone) {
    CheckWithdrawal(node, query);
  }
  return reply;
}

void World::CheckWithdrawal(int node, const Query& withdrawal) {
  const std::string& job = withdrawal.keys[1];
  const std::string& nonce = withdrawal.arguments[0];
  if (PeekJob(node, job).entries_text.find(nonce) != std::string::npos) {
    Fail("a withdrawal is confirmed, but its mark stays");
  }
}

bool World::NeedsAdmission(Process::Session& session, int node) const {
  const Server& server = servers[node];
  if (session.run_id != server.node.redis().run_id()) return true;
  if (session.pass.empty() && now_ >= session.opens) return true;
  if (now_ < session.policy_read_at + kPolicyReadInterval) return false;
  session.policy_read_at = now_;
  return session.policy != server.evictor.policy;
}

void World::Admit(Process& process, int node) {
  const Server& server = servers[node];
  const std::string& run_id = server.node.redis().run_id();
  const std::vector<std::string> keys = {std::string(kGuardKey)};
  // As in Redis, this is a difference of whole seconds, so it may be rounded up.
  const auto uptime =
      floor<std::chrono::seconds>(now_) - floor<std::chrono::seconds>(server.started);
  const Policy policy = server.evictor.policy;
  const bool may_evict = policy != Policy::kNoEviction;
  const std::vector<std::string> arguments =
      AdmitArguments({{"run_id", run_id},
                      {"fingerprint", "fingerprint"},
                      {"max_ttl_ms", Digits(max_ttl)},
                      {"uptime_s", absl::StrCat(uptime.count())},
                      {"client_now", Digits(now_ + process.skew)},
                      {"may_evict", may_evict ? "1" : "0"}});
  holdfast::Reply state = Eval(node, kAdmitScript, keys, arguments);
  const bool has_shadows = state[GuardReply::kHasShadows].text() == "1";
  if (!state.is_nil() && state[1].text().empty() && state[2].integer() == 0) {
    state = Eval(node, kOpenScript, keys,
                 {run_id, "fingerprint", std::string(state[7].text()), "0", "0"});
    if (!state.is_nil()) Say(process.name, "opens server ", node);
  }
  Process::Session& session = process.sessions[node];
  if (state.is_nil()) {
    session = {.refused = true, .uses_wrappers = may_evict || session.uses_wrappers};
    return;
  }
  session = {.run_id = run_id,
             .pass = std::string(state[GuardReply::kPass].text()),
             .config = std::string(state[GuardReply::kConfigId].text()),
             .opens = now_ + milliseconds(state[GuardReply::kQuarantineLeftMs].integer()),
             .uses_wrappers = may_evict || has_shadows,
             .policy = policy,
             .policy_read_at = now_};
}

holdfast::Reply World::Eval(int node, const Script& script, const std::vector<std::string>& keys,
                            const std::vector<std::string>& arguments) {
  Server& server = servers[node];
  const Refusal& refusal = server.refusal;
  const int earlier_refusals = server.refusals;
  // A real server does not change its mind during a script, and wrappers rely on that (E4). Plain
  // scripts must cope even with a server that does.
  const bool is_consistent = script.name.starts_with("wrapped ");
  const bool refuses_all_along =
      is_consistent && now_ < refusal.till && random.Chance(refusal.percent);
  server.node.redis().SetRefuser([&](std::string_view command, Words words) {
    if (command == "ACL" && refusal.error.find("NOPERM") != std::string_view::npos) {
      command = words.front();
    }
    if (now_ >= refusal.till) return std::string_view();
    const bool named =
        refusal.commands.empty() || std::ranges::count(refusal.commands, command) > 0;
    const bool refuses =
        named && (is_consistent ? refuses_all_along : random.Chance(refusal.percent));
    if (!refuses) return std::string_view();
    ++server.refusals;
    return refusal.error;
  });
  Reply reply;
  server.node.Eval(script, Views(keys), Views(arguments), ClockUs(node), reply);
  server.node.redis().SetRefuser(nullptr);
  if (!reply.root().is_error()) return detail::ReplyAccess::Copy(reply.root());
  if (server.refusals == earlier_refusals) {
    Fail("a script failed: " + std::string(reply.root().text()));
  }
  return {};
}

}  // namespace holdfast::core::job_sim
