#include "lock/core/connections/name_check.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"

namespace holdfast::core {
namespace {

constexpr milliseconds kPauseBetweenSurveys{1'000};
// If an alarm is later than this, the process was stopped.
constexpr milliseconds kUsualAlarmDelay{50};

bool IsIpv6Address(const std::string& address) { return address.contains(':'); }

}  // namespace

void NameCheck::OnHandshake(const Endpoint& endpoint, const LinkBase& link, const ServerInfo& info,
                            OnFinding on_finding) {
  endpoint_ = endpoint;
  on_finding_ = std::move(on_finding);
  if (state_ == State::kReported) {
    on_finding_(finding_);
  } else if (state_ == State::kIdle) {
    state_ = State::kWaiting;
    if (link.all_addresses().size() > 1) StartWait();
    StartSurvey(link, info);
  }
}

void NameCheck::Stop() {
  state_ = State::kStopped;
  io_.alarm->Cancel();
  request_by_name_.Stop();
  for (Server& server : servers_) server.request.Stop();
}

void NameCheck::StartWait() {
  const TimePoint due = io_.alarm->Now() + longest_wait_;
  SetAlarm(longest_wait_, [this, due] {
    // A stopped process has given the other addresses no chance to answer.
    if (io_.alarm->Now() > due + kUsualAlarmDelay) return StartWait();
    OnProgress(/*is_wait_over=*/true);
  });
}

void NameCheck::ResolveAgain() {
  request_by_name_.Start(io_.make_link(request_by_name_, ""), io_.with_login(endpoint_),
                         std::bind_front(&NameCheck::StartSurvey, this));
}

void NameCheck::StartSurvey(const LinkBase& link, const absl::StatusOr<ServerInfo>& info) {
  servers_.clear();
  for (const std::string& address : link.all_addresses()) {
    Server& server = servers_.emplace_back();
    server.address = address;
    server.is_pending = address != link.address();
    if (!server.is_pending) server.info = info;
  }
  if (servers_.size() < 2) return OnProgress(/*is_wait_over=*/false);
  for (Server& server : servers_) {
    if (!server.is_pending) continue;
    const auto on_info = [this, &server](const LinkBase&, const absl::StatusOr<ServerInfo>& reply) {
      server.info = reply;
      server.is_pending = false;
      OnProgress(/*is_wait_over=*/false);
    };
    server.request.Start(io_.make_link(server.request, server.address), io_.with_login(endpoint_),
                         on_info);
  }
}

void NameCheck::OnProgress(bool is_wait_over) {
  const bool is_complete = std::ranges::none_of(servers_, &Server::is_pending);
  const bool is_first = state_ == State::kWaiting;
  if (is_first && !is_complete && !is_wait_over) return;
  state_ = State::kReported;

  const Finding found = CompareServers();
  // A late answer can show a second master. Only a complete survey can show that it is gone.
  const bool is_certain = found.has_several_masters() || (is_complete && !found.masters.empty());
  const bool differs = found.has_several_masters() != finding_.has_several_masters();
  const bool is_news = is_first || (is_certain && differs);
  if (is_news) finding_ = found;
  if (found.has_several_masters()) had_several_masters_ = true;

  // The second master may only be restarting, so the surveys go on while an address is silent.
  const bool is_all_clear = found.masters.size() == 1 && found.unchecked.empty();
  if (is_complete && had_several_masters_ && !is_all_clear) {
    SetAlarm(kPauseBetweenSurveys, [this] { ResolveAgain(); });
  }
  if (is_news) on_finding_(finding_);
}

NameCheck::Finding NameCheck::CompareServers() const {
  Finding found;
  std::set<std::string> run_ids;
  for (const Server& server : servers_) {
    // Many servers listen on IPv4 only, although their name has an IPv6 address too.
    const auto answers_in_family = [&server](const Server& other) {
      return other.info.ok() && IsIpv6Address(other.address) == IsIpv6Address(server.address);
    };
    if (server.info.ok()) {
      const bool is_master = !server.info->replica && !server.info->sentinel;
      if (is_master && run_ids.insert(server.info->run_id).second) {
        found.masters.push_back(server.address);
      }
    } else if (std::ranges::any_of(servers_, answers_in_family)) {
      found.unchecked.push_back(
          absl::StrCat(server.address, " (", server.info.status().message(), ")"));
    }
  }
  return found;
}

void NameCheck::SetAlarm(milliseconds pause, std::function<void()> action) {
  io_.alarm->Set(pause, [weak = weak_from_this(), state = state_, action = std::move(action)] {
    const auto self = weak.lock();
    if (self && self->state_ == state) action();
  });
}

}  // namespace holdfast::core
