// Finds out whether a host name leads to several masters, on which two clients could get the same
// lock (docs/internals/failover.md, Host names).
#ifndef HOLDFAST_LOCK_CORE_CONNECTIONS_NAME_CHECK_H_
#define HOLDFAST_LOCK_CORE_CONNECTIONS_NAME_CHECK_H_

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/environment.h"
#include "lock/core/connections/address_look.h"

namespace holdfast::core {

inline constexpr milliseconds kLongestWaitForAddresses{250};

// A *survey* reads INFO at all IP addresses of the name at the same time. The first survey follows
// the first handshake with a master. It is repeated only if it finds several masters, so a failover
// never makes a running client refuse its server. It must be owned by a std::shared_ptr.
class NameCheck final : public std::enable_shared_from_this<NameCheck> {
 public:
  struct Finding {
    bool has_several_masters() const { return masters.size() > 1; }

    std::vector<std::string> masters;    // One address for each.
    std::vector<std::string> unchecked;  // Addresses, each with the reason.
  };
  using OnFinding = std::function<void(const Finding&)>;

  struct Io {
    std::unique_ptr<Alarm> alarm;
    // Makes a link to this IP address. If that is empty, the link resolves the name.
    std::function<std::shared_ptr<LinkBase>(LinkBase::Owner&, const std::string&)> make_link;
    std::function<Endpoint(Endpoint)> with_login;  // Adds the login that works at present.
  };

  NameCheck(Io io, milliseconds longest_wait) : io_(std::move(io)), longest_wait_(longest_wait) {}

  // Reports a handshake with the master that has this `info`. Calls `on_finding` once, which is
  // inside this call unless the first survey is under way. Until the next handshake, calls it again
  // whenever has_several_masters() changes.
  void OnHandshake(const Endpoint& endpoint, const LinkBase& link, const ServerInfo& info,
                   OnFinding on_finding);
  void Stop();

 private:
  enum class State { kIdle, kWaiting, kReported, kStopped };

  struct Server {
    std::string address;
    absl::StatusOr<ServerInfo> info = absl::UnavailableError("it has not replied yet");
    bool is_pending = true;
    InfoRequest request;
  };

  // Asks the addresses that `link` has found, except its own, which has answered with `info`.
  void StartSurvey(const LinkBase& link, const absl::StatusOr<ServerInfo>& info);
  void ResolveAgain();
  void StartWait();
  void OnProgress(bool is_wait_over);
  Finding CompareServers() const;
  // Runs `action` after `pause`, unless the state has changed by then.
  void SetAlarm(milliseconds pause, std::function<void()> action);

  const Io io_;
  const milliseconds longest_wait_;
  State state_ = State::kIdle;
  Endpoint endpoint_;
  OnFinding on_finding_;
  Finding finding_;  // As it was last reported.
  bool had_several_masters_ = false;
  InfoRequest request_by_name_;
  std::deque<Server> servers_;  // Of the latest survey.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_CONNECTIONS_NAME_CHECK_H_
