#include "sim/sentinel/connection.h"

#include <set>
#include <utility>

#include "core/separate.h"
#include "lock/core/nodes/group_rules.h"
#include "redis/core/errors.h"

namespace holdfast::core::sentinel_sim {

GroupConnection::GroupConnection(Site& site, Group& group, Host& host, Engine& engine, Action work)
    : site_(site), group_(group), host_(host), engine_(engine), work_(std::move(work)) {
  site_.After(host_, site_.UpTo(100ms), [this] { Start(); });
  RecheckLater();
}

// F6. Whoever asks, a connection to another server than the named one ends.
void GroupConnection::Locate(Located done) {
  struct Poll {
    MasterVote vote;
    Located done;
    std::set<const Sentinel*> answered = {};
  };
  const auto poll =
      std::make_shared<Poll>(Poll{MasterVote("group", group_.sentinels.size()), std::move(done)});
  for (Sentinel& sentinel : group_.sentinels) {
    const auto count = [this, poll, &sentinel](const absl::StatusOr<GroupView>& answer) {
      if (!poll->done || !poll->answered.insert(&sentinel).second) return;
      poll->vote.Add(answer);
      const auto result = poll->vote.Result();
      if (!result) return;
      if (result->ok() && link_ && link_->server != &group_.ServerAt((*result)->master)) {
        End({Vote::kDown, "the Sentinels name another master"});
      }
      std::exchange(poll->done, nullptr)(*result);
    };
    site_.Send(host_, sentinel.host, [this, &sentinel, count] {
      site_.Send(sentinel.host, host_, [count, view = group_.ViewOf(sentinel)] { count(view); });
    });
    // A request fails early if the connection to its Sentinel times out, or has already done so.
    const nanoseconds timeout = site_.settings.timeout;
    site_.After(host_, host_.Reaches(sentinel.host) ? timeout : site_.UpTo(timeout),
                [count] { count(absl::UnavailableError("silent")); });
  }
}

void GroupConnection::Recheck() {
  if (std::exchange(rechecking_, true)) return;
  Locate([this](const auto&) { rechecking_ = false; });
}

void GroupConnection::RecheckLater() {
  if (site_.mistake == Mistake::kSentinelsNotAskedAgain) return;
  site_.After(host_, 2s, [this] {
    Recheck();
    RecheckLater();
  });
}

void GroupConnection::Start() {
  Locate([this](const absl::StatusOr<GroupView>& view) {
    if (!view.ok()) return OnProblem({Vote::kDown, std::string(view.status().message())});
    if (at_located) std::exchange(at_located, nullptr)();
    host_.Do([this, named = *view] { Connect(named); });
  });
}

void GroupConnection::Connect(const GroupView& view) {
  Server& server = group_.ServerAt(view.master);
  const LinkPtr link = link_ = std::make_shared<Link>(Link{&server, server.life});
  EndAfter(link, site_.settings.timeout, "cannot connect", [link] { return !link->heartbeat; });
  site_.Send(host_, server.host, [this, link, view, &server, opened = site_.now()] {
    if (!server.up || server.life != link->life) return;
    Greeting greeting = group_.Greet(server, opened);
    greeting.group = view;
    site_.Send(server.host, host_, [=, this] { OnGreeting(link, greeting, opened); });
  });
}

void GroupConnection::OnGreeting(const LinkPtr& link, const Greeting& greeting, TimePoint opened) {
  if (!link->open) return;
  if (greeting.info.replica) return End({Vote::kDown, "it is a replica"});
  if (site_.mistake == Mistake::kMasterNotConfirmed) return OnReady(link, greeting, opened);
  Locate([=, this](const absl::StatusOr<GroupView>& view) {
    if (!link->open) return;
    if (!view.ok()) return End({Vote::kDown, std::string(view.status().message())});
    OnReady(link, greeting, opened);
  });
}

void GroupConnection::OnReady(const LinkPtr& link, const Greeting& greeting, TimePoint opened) {
  const std::string refusal = GroupRefusal(greeting);  // F8
  if (!refusal.empty()) return End({Vote::kRefused, refusal});
  site_.Say(host_.name, "is connected to " + greeting.server);
  link->heartbeat.emplace(GroupTimeout(greeting), opened);  // F7
  Greeting admitted = greeting;
  admitted.overlap = GroupOverlap(greeting);
  engine_.OnNodeReady(0, admitted, site_.now());
  Beat(link);
  work_();
}

void GroupConnection::End(const NodeProblem& problem) {
  if (!link_ || !std::exchange(link_->open, false)) return;
  const auto unanswered = std::exchange(link_->unanswered, {});
  OnProblem(problem);
  for (const std::vector<Tag>& tags : unanswered) {
    for (const Tag tag : tags) engine_.OnNodeNoReply(0, tag, site_.now());
  }
  work_();
}

void GroupConnection::OnProblem(const NodeProblem& problem) {
  site_.Say(host_.name, "has no connection: " + problem.reason);
  engine_.OnNodeDown(0, problem, site_.now());
  site_.After(host_, site_.UpTo(300ms), [this] { Start(); });
}

void GroupConnection::EndAfter(const LinkPtr& link, nanoseconds pause, const char* why,
                               std::function<bool()> due) {
  site_.After(host_, pause, [this, link, why, due = std::move(due)] {
    if (link->open && due()) End({Vote::kDown, why});
  });
}

// Ends a stale connection later, because this may be inside a call of the engine.
bool GroupConnection::IsFresh(const LinkPtr& link) {
  if (!link->heartbeat->IsStale(site_.now())) return true;
  EndAfter(link, 0ms, "silent for too long", [] { return true; });
  return false;
}

void GroupConnection::Beat(const LinkPtr& link) {
  if (!link->open || !IsFresh(link)) return;
  if (site_.now() >= link->heartbeat->due()) Ask(link, {}, nullptr);
  site_.After(host_, link->heartbeat->due() - site_.now(), [this, link] { Beat(link); });
}

bool GroupConnection::Send(int, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
                           TimePoint) {
  if (!link_->open || (!urgent && !IsFresh(link_))) return false;
  Ask(link_, {tags.begin(), tags.end()},
      [this, server = link_->server, script = &call.script(), words = WordsOf(call)] {
        return group_.Execute(*server, *script, words);
      });
  return true;
}

// A heartbeat has no tags, and nothing to execute.
void GroupConnection::Ask(const LinkPtr& link, std::vector<Tag> tags,
                          std::function<Reply()> execute) {
  const int number = link->sent++;
  link->heartbeat->OnSent(site_.now(), 1);
  link->unanswered.push_back(std::move(tags));
  EndAfter(link, link->heartbeat->Bound(site_.settings.timeout), "no answer",
           [link, number] { return link->answered <= number; });
  Host& server = link->server->host;
  site_.Send(host_, server, [this, link, number, &server, execute = std::move(execute)] {
    if (link->server->life != link->life || link->executed != number) return;
    ++link->executed;
    site_.Send(server, host_, [this, link, number, reply = execute ? execute() : Reply()] {
      if (link->open && link->answered == number) OnReply(link, reply);
    });
  });
}

void GroupConnection::OnReply(const LinkPtr& link, const Reply& whole) {
  const std::vector<Tag> tags = std::move(link->unanswered.front());
  link->unanswered.pop_front();
  ++link->answered;
  if (IsFresh(link)) link->heartbeat->OnReply();
  for (std::size_t i = 0; i < tags.size(); ++i) {
    const ReplyView reply = whole.root();
    if (reply.is_error() && LacksReplicas(reply.text())) Recheck();
    if (!IsFresh(link)) {
      engine_.OnNodeNoReply(0, tags[i], site_.now());
      continue;
    }
    const bool joined = tags.size() > 1 && !reply.is_error();
    engine_.OnNodeReply(0, tags[i], joined ? reply.at(i) : reply, site_.now());
  }
  work_();
}

}  // namespace holdfast::core::sentinel_sim
