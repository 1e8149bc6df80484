// The simulated I/O below the product's NodeConnection.
#ifndef HOLDFAST_TESTS_SIM_HOSTS_NETWORK_H_
#define HOLDFAST_TESTS_SIM_HOSTS_NETWORK_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/environment.h"
#include "core/fake_link.h"
#include "sim/hosts/site.h"

namespace holdfast::core::host_sim {

class HostAlarm final : public Alarm {
 public:
  HostAlarm(BasicSite& site, Host& host) : site_(site), host_(host) {}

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
  BasicSite& site_;
  Host& host_;
  TimePoint due_;
  int settings_ = 0;
};

// A connection to one of `Servers`, which must have Accept() and Execute().
template <class Servers, class Server>
class HostLink final : public FakeLink {
 public:
  HostLink(Owner& owner, BasicSite& site, Servers& servers, Host& host, milliseconds timeout)
      : FakeLink(owner, timeout), site_(site), servers_(servers), host_(host) {}

  Server& server() { return *server_; }
  // Makes the link connect to this server, wherever its endpoint leads.
  void PinTo(Server& server) { server_ = &server; }

 private:
  void Start(const Endpoint& endpoint, std::optional<LoginOptions> login) override {
    endpoint_ = endpoint;
    logs_in_ = login.has_value();
    if (server_ == nullptr) server_ = &servers_.Accept(host_, endpoint, logs_in_);
    own_address = server_->host.name;
    host_.Do([this, self = shared_from_this()] {
      life_ = server_->life;
      connect_deadline_ = site_.now() + command_timeout_;
      site_.After(host_, command_timeout_, [self] {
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
    site_.Send(host_, server_->host, [this, self, number, commands = TakeCommands()] {
      if (server_->up && server_->life == life_ && executed_ == number) Execute(commands);
    });
  }

  void Execute(const std::vector<CommandWords>& commands) {
    std::vector<std::string> replies;
    for (const CommandWords& command : commands) {
      replies.push_back(servers_.Execute(*server_, command));
    }
    const int number = executed_++;
    site_.Send(server_->host, host_, [this, self = shared_from_this(), number, replies] {
      if (answered_ != number) return;
      ++answered_;
      // A process that resumes runs its timers before it reads, so a handshake cannot outlast a
      // freeze.
      if (!ready && site_.now() >= connect_deadline_) Fail({Vote::kNoAnswer, "cannot connect"});
      for (const std::string& reply : replies) Receive(reply);
      if (logs_in_ && !ready && !ended) FinishLogin();
    });
  }

  // A login is one round trip without commands.
  void FinishLogin() {
    ready = true;
    LogIn();
  }

  BasicSite& site_;
  Servers& servers_;
  Host& host_;
  Server* server_ = nullptr;
  bool logs_in_ = false;
  int life_ = 0;
  // Writes are numbered. After a lost message, the stream delivers nothing more.
  int sent_ = 0;
  int executed_ = 0;
  int answered_ = 0;
};

}  // namespace holdfast::core::host_sim

#endif  // HOLDFAST_TESTS_SIM_HOSTS_NETWORK_H_
