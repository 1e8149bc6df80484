// The simulated I/O below the product's NodeConnection and MasterLocator.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_NETWORK_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_NETWORK_H_

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/environment.h"
#include "core/fake_link.h"
#include "sim/sentinel/group.h"

namespace holdfast::core::sentinel_sim {

class HostAlarm final : public Alarm {
 public:
  HostAlarm(Site& site, Host& host) : site_(site), host_(host) {}

  TimePoint Now() const override { return site_.now(); }
  void Set(nanoseconds pause, Action action) override {
    due_ = Now() + pause;
    site_.After(host_, pause, [this, setting = ++settings_, action = std::move(action)] {
      if (setting == settings_) action();
    });
  }
  void Cancel() override { ++settings_; }
  nanoseconds remaining() const override { return due_ - Now(); }
  void Post(Action action) override { site_.After(host_, 0ms, std::move(action)); }

 private:
  Site& site_;
  Host& host_;
  TimePoint due_;
  int settings_ = 0;
};

class GroupLocator final : public MasterLocator {
 public:
  GroupLocator(Site& site, Group& group, Host& host)
      : MasterLocator({.host = "group"}, {}, group.sentinels.size(),
                      std::make_unique<HostAlarm>(site, host)),
        site_(site),
        group_(group),
        host_(host) {}

 private:
  void AskSentinel(std::size_t index, bool, TimePoint deadline, Answered done) override {
    const auto answer_once = [once = std::make_shared<Answered>(std::move(done))](auto answer) {
      if (*once) std::exchange(*once, nullptr)(std::move(answer));
    };
    Sentinel& sentinel = group_.sentinels[index];
    site_.Send(host_, sentinel.host, [this, &sentinel, answer_once] {
      site_.Send(sentinel.host, host_, std::bind_front(answer_once, group_.ViewOf(sentinel)));
    });
    // A request fails early if the connection to its Sentinel times out, or has already done so.
    const auto timeout =
        std::clamp<nanoseconds>(deadline - site_.now(), 0ms, site_.settings.timeout);
    site_.After(host_, host_.Reaches(sentinel.host) ? timeout : site_.UpTo(timeout),
                [answer_once] { answer_once(absl::UnavailableError("silent")); });
  }

  Site& site_;
  Group& group_;
  Host& host_;
};

class ServerLink final : public FakeLink {
 public:
  ServerLink(Owner& owner, Site& site, Group& group, Host& host)
      : FakeLink(owner, site.settings.timeout), site_(site), group_(group), host_(host) {}

  Server& server() { return group_.servers.at(endpoint_.port); }

 private:
  void Start(const Endpoint& endpoint, std::optional<LoginOptions>) override {
    endpoint_ = endpoint;
    host_.Do([this, self = shared_from_this()] {
      life_ = server().life;
      connect_deadline_ = site_.now() + site_.settings.timeout;
      site_.After(host_, site_.settings.timeout, [self] {
        if (!self->ready) self->Fail({Vote::kNoAnswer, "cannot connect"});
      });
      if (!ended) Open();
      ScheduleFlush();
    });
  }

  void ScheduleFlush() override {
    const auto self = shared_from_this();
    const int number = sent_++;
    site_.After(host_, command_timeout_, [this, self, number] {
      if (answered_ <= number) Fail({Vote::kNoAnswer, "no answer"});
    });
    site_.Send(host_, server().host, [this, self, number, commands = TakeCommands()] {
      if (server().up && server().life == life_ && executed_ == number) Execute(commands);
    });
  }

  void Execute(const std::vector<CommandWords>& commands) {
    std::vector<std::string> replies;
    for (const CommandWords& command : commands) {
      replies.push_back(group_.Execute(server(), command));
    }
    const int number = executed_++;
    site_.Send(server().host, host_, [this, self = shared_from_this(), number, replies] {
      if (answered_ != number) return;
      ++answered_;
      for (const std::string& reply : replies) Receive(reply);
    });
  }

  Site& site_;
  Group& group_;
  Host& host_;
  int life_ = 0;
  // Writes are numbered. After a lost message, the stream delivers nothing more.
  int sent_ = 0;
  int executed_ = 0;
  int answered_ = 0;
};

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_NETWORK_H_
