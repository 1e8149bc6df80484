// A process with the real engine and connection. It takes one lock again and again.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_CLIENT_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_CLIENT_H_

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "sim/hosts/process.h"
#include "sim/sentinel/network.h"

namespace holdfast::core::sentinel_sim {

class GroupClient final : public Process, private LeaseObserver {
 public:
  GroupClient(Site& site, Group& group, int number, std::vector<Sentinel*> listed);

  ServerLink& link() { return *link_; }  // The present one, or the last one.
  GroupLocator& locator() { return *locator_; }

  // From now on, a new job is due each second, and this client tries to run it.
  void RunJobs();

  std::string wanted = "a";  // The name of the next lock. While it is empty, the client is idle.
  int holds = 0;
  int connections = 0;
  bool keeps_holding = false;  // It extends its next lock, and does not release it soon.
  // Is called once, when the Sentinels have next named the server for a new link.
  Action at_located;

 private:
  struct JobCall {
    std::vector<std::string> names;
    AcquireOptions options;
  };

  void Start();
  void RunJob();
  void AcquireAfter(nanoseconds pause);
  void Acquire();
  void Hold(LeaseId id);
  void Release();

  bool OnValidity(TimePoint valid_until, TimePoint lost_at) override;
  void OnLost() override {}  // The holder may go on until the validity ends.

  Site& site_;
  Group& group_;
  const std::shared_ptr<GroupLocator> locator_;
  std::shared_ptr<ServerLink> link_;
  std::deque<JobCall> job_calls_;
  std::vector<std::string> names_;
  AcquireOptions options_;
  LeaseId lease_;
};

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_CLIENT_H_
