// The simulated I/O below the product's MasterLocator.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_NETWORK_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_NETWORK_H_

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "sim/hosts/network.h"
#include "sim/sentinel/group.h"

namespace holdfast::core::sentinel_sim {

using ServerLink = HostLink<Group, Server>;

class GroupLocator final : public MasterLocator {
 public:
  // `listed` has the Sentinels that the client knows.
  GroupLocator(Site& site, Group& group, Host& host, std::vector<Sentinel*> listed)
      : MasterLocator({.host = "group"}, {}, listed.size(),
                      std::make_unique<HostAlarm>(site, host)),
        site_(site),
        group_(group),
        host_(host),
        listed_(std::move(listed)) {}

  Action after_round_is_sent;  // Is called once.

 private:
  void AskSentinel(std::size_t index, bool, TimePoint deadline, Answered done) override {
    const auto answer_once = [once = std::make_shared<Answered>(std::move(done))](auto answer) {
      if (*once) std::exchange(*once, nullptr)(std::move(answer));
    };
    Sentinel& sentinel = *listed_[index];
    site_.Send(host_, sentinel.host, [this, &sentinel, answer_once] {
      site_.Send(sentinel.host, host_, std::bind_front(answer_once, group_.ViewOf(sentinel)));
    });
    // A request fails early if the connection to its Sentinel times out, or has already done so.
    const auto timeout =
        std::clamp<nanoseconds>(deadline - site_.now(), 0ms, site_.settings.timeout);
    site_.After(host_, host_.Reaches(sentinel.host) ? timeout : site_.UpTo(timeout),
                [answer_once] { answer_once(absl::UnavailableError("silent")); });
    if (index + 1 == listed_.size() && after_round_is_sent) {
      std::exchange(after_round_is_sent, nullptr)();
    }
  }

  Site& site_;
  Group& group_;
  Host& host_;
  const std::vector<Sentinel*> listed_;
};

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_NETWORK_H_
