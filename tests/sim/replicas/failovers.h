// Scenes in which a replica is promoted. No lock may get two holders, and no job may run twice.
#ifndef HOLDFAST_TESTS_SIM_REPLICAS_FAILOVERS_H_
#define HOLDFAST_TESTS_SIM_REPLICAS_FAILOVERS_H_

#include "sim/replicas/stage.h"

namespace holdfast::core::replica_sim {

// Each public function but the constructor is a scene.
class Failovers {
 public:
  explicit Failovers(Stage& stage) : stage_(stage), site_(stage.site), settings_(stage.settings) {}

  // Most replicas fall silent together, and one of them is promoted. The address goes on leading
  // some clients to the old master.
  void Partition();
  // Nobody may be connected while the old master drops its silent replicas from its list.
  void PartitionWithCronAlone();
  void PartitionWithFrozenClients();
  // The clients have known the master without replicas. The new master may restart, which hides its
  // promotion.
  void PartitionFromYoungReplicas();
  void PartitionOfCluster();
  // The old master keeps enough replicas for its min-replicas-to-write, which breaks F1. Once it
  // has dropped the others from its list, it seems to satisfy F1.
  void TooFewMinReplicas();
  // The master satisfies F1 when the clients connect, and no longer when it is cut off.
  void LoweredMinReplicas();
  // The old master drops the silent replicas long before the default of repl-timeout (F14).
  void PartitionUnderLoad();
  void PartitionWithShortTimeout();
  // A client that the old master has only refused must not begin a second quarantine when it comes
  // to the new master, but one with `lost-replicas` must (F19).
  void HealedPartition();
  // The old master must refuse for an hour, and no longer (F16).
  void PartitionOfAnHour();
  // With `lost-replicas` acknowledged, the checks must find two holders and a doubled run.
  void PartitionWithoutWatch();

  // The promoted replica closes its connection, and the address moves. Old connections stay.
  void Promotion();
  void PromotionWithFrozenClients();
  // There are too many clients for each to get a turn to look in time.
  void PromotionWithCrowd();
  // The only client of the old master misses its turns to look.
  void PromotionDuringSleep();
  // The address moves just after one look, and the client freezes during the next.
  void FreezeDuringLook();
  // For some clients, the address moves up to max_ttl - TTL later.
  void LateAddress();

  // The master and all other replicas are lost. The survivor's guard remembers them.
  void LoneSurvivor();
  // The new master follows the old one again, before its quarantine has ended.
  void UndoneFailover();

  // Clients cannot be safe in these setups, and must refuse them.
  void HidingProxy();
  void DisjointNodeFilters();
  // The same clients must get locks once all masters but one have become replicas.
  void NameWithSeveralMasters();

 private:
  Service& service() { return *stage_.service; }
  Server& old_master() { return stage_.first_master(); }

  void AddOldUsers(milliseconds ttl);
  void AddFrozenUsers();
  void StartCronOnBothSides(seconds period);
  void Settle();
  void ForgetAcknowledgments();
  std::string QuarantineEndOfNewMaster();

  void CutOffMajority();
  void CutOff(int replicas);
  void PromoteBehindCut();
  void PlayPartition();
  void PromoteInReach();
  void PlayPromotion(nanoseconds address_lag);
  void LeadRivalsToNewMaster();
  void MoveWholeAddress();
  void AwaitNewMaster();
  void Recover();

  Stage& stage_;
  Site& site_;
  Settings& settings_;
  Server* new_master_ = nullptr;
  bool restarts_new_master_ = false;
};

}  // namespace holdfast::core::replica_sim

#endif  // HOLDFAST_TESTS_SIM_REPLICAS_FAILOVERS_H_
