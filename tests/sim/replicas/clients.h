// The processes that use the service. Each has the real engine and connection.
#ifndef HOLDFAST_TESTS_SIM_REPLICAS_CLIENTS_H_
#define HOLDFAST_TESTS_SIM_REPLICAS_CLIENTS_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/hosts/process.h"
#include "sim/replicas/service.h"

namespace holdfast::core::replica_sim {

class ServiceClient : public Process {
 public:
  // Runs `holdfast reconfigure`.
  void Reconfigure();

  int connections = 0;  // Without those of looks.

 protected:
  ServiceClient(Site& site, Service& service, const std::string& name, Side side);
  ~ServiceClient() = default;

  // The server of the present connection, or of the last one.
  Server& server() { return link_->server(); }

  Site& site_;
  Service& service_;

 private:
  using ServiceLink = HostLink<Service, Server>;

  std::shared_ptr<ServiceLink> NewLink(LinkBase::Owner& owner);
  std::shared_ptr<NameCheck> NewNameCheck();
  void Listen(int node, const std::string& channel) override;
  void CheckSubscription();

  std::shared_ptr<ServiceLink> link_;
  // The subscription has a connection of its own, which stays for as long as its server answers.
  std::string channel_;
  Server* subscribed_at_ = nullptr;
};

// How a User takes its lock.
struct Habit {
  enum class Extension { kNone, kAutomatic, kFrequent };

  std::string name = {};  // While it is empty, the user is idle.
  milliseconds ttl{0};
  milliseconds longest_hold{0};
  milliseconds longest_pause{1'000};
  Extension extension = Extension::kNone;
  milliseconds wait{0};  // In the lock's queue.
  // The process is suspended in each pause, like a cloud function between its calls.
  bool sleeps = false;
};

// A long-lived process that takes a lock again and again.
class User final : public ServiceClient, private LeaseObserver {
 public:
  User(Site& site, Service& service, const std::string& name, Side side, Habit first_habit);

  // Ends the present hold, if there is one.
  void Release();

  Habit habit;
  int holds = 0;

 private:
  void Pause();
  void Sleep();
  void Acquire();
  void Hold(LeaseId id);
  void ExtendSoon();
  // Like After(), but does nothing if the present hold has ended by then.
  void WhileHeldAfter(nanoseconds pause, Action action);

  bool OnValidity(TimePoint valid_until, TimePoint lost_at) override;
  void OnLost() override;

  std::vector<std::string> names_;
  AcquireOptions options_ = {.auto_extend = false};
  std::optional<LeaseId> lease_;
  int releases_ = 0;
  TimePoint valid_until_;
};

// A process that cron starts. It runs the job for one scheduled time, unless another has, and
// exits.
class CronRun final : public ServiceClient {
 public:
  CronRun(Site& site, Service& service, Side side, std::int64_t scheduled_ms);

 private:
  void Run();

  const std::vector<std::string> names_ = {"job"};
  AcquireOptions options_ = {.auto_extend = false};
};

}  // namespace holdfast::core::replica_sim

#endif  // HOLDFAST_TESTS_SIM_REPLICAS_CLIENTS_H_
