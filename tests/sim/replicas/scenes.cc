#include "sim/replicas/scenes.h"

#include "sim/replicas/failovers.h"
#include "sim/replicas/keepers.h"
#include "sim/replicas/outages.h"

namespace holdfast::core::replica_sim {
namespace {

template <class Director, void (Director::*kScene)()>
void Direct(Stage& stage) {
  (Director(stage).*kScene)();
}

struct NamedScene {
  const char* name;
  void (*play)(Stage&);
};
constexpr NamedScene kAllScenes[] = {
    {"partition", &Direct<Failovers, &Failovers::Partition>},
    {"partition with cron alone", &Direct<Failovers, &Failovers::PartitionWithCronAlone>},
    {"partition with frozen clients", &Direct<Failovers, &Failovers::PartitionWithFrozenClients>},
    {"partition from young replicas", &Direct<Failovers, &Failovers::PartitionFromYoungReplicas>},
    {"partition of a cluster", &Direct<Failovers, &Failovers::PartitionOfCluster>},
    {"min-replicas-to-write too low", &Direct<Failovers, &Failovers::TooFewMinReplicas>},
    {"partition of an hour", &Direct<Failovers, &Failovers::PartitionOfAnHour>},
    {"partition without the watch", &Direct<Failovers, &Failovers::PartitionWithoutWatch>},
    {"promotion", &Direct<Failovers, &Failovers::Promotion>},
    {"promotion with frozen clients", &Direct<Failovers, &Failovers::PromotionWithFrozenClients>},
    {"promotion with a crowd", &Direct<Failovers, &Failovers::PromotionWithCrowd>},
    {"promotion during a sleep", &Direct<Failovers, &Failovers::PromotionDuringSleep>},
    {"freeze during a look", &Direct<Failovers, &Failovers::FreezeDuringLook>},
    {"address that moves late", &Direct<Failovers, &Failovers::LateAddress>},
    {"lone survivor", &Direct<Failovers, &Failovers::LoneSurvivor>},
    {"undone failover", &Direct<Failovers, &Failovers::UndoneFailover>},
    {"proxy that hides failovers", &Direct<Failovers, &Failovers::HidingProxy>},
    {"disjoint node filters", &Direct<Failovers, &Failovers::DisjointNodeFilters>},
    {"name with several masters", &Direct<Failovers, &Failovers::NameWithSeveralMasters>},
    {"healthy replicas", &Direct<Outages, &Outages::None>},
    {"restart of replicas", &Direct<Outages, &Outages::Restart>},
    {"short stall", &Direct<Outages, &Outages::ShortStall>},
    {"outage of a minority", &Direct<Outages, &Outages::DistantMinority>},
    {"passing replica", &Direct<Outages, &Outages::PassingReplica>},
    {"address that leads nowhere", &Direct<Outages, &Outages::FailedLooks>},
    {"outage without the watch", &Direct<Outages, &Outages::WithoutWatch>},
    {"min-replicas-to-write suffices", &Direct<Outages, &Outages::EnoughMinReplicas>},
    {"long stall", &Direct<Outages, &Outages::LongStall>},
    {"removed replicas", &Direct<Outages, &Outages::RemovedReplicas>},
    {"restart of a master that refuses", &Direct<Outages, &Outages::RestartOfMaster>},
    {"the hour of looks", &Direct<Outages, &Outages::HourOfLooks>},
    {"kept lock on a lone server", &Direct<Keepers, &Keepers::LoneServer>},
    {"kept lock with missing replicas", &Direct<Keepers, &Keepers::MissingReplicas>},
    {"min-replicas-to-write is lowered", &Direct<Failovers, &Failovers::LoweredMinReplicas>},
    {"partition under load", &Direct<Failovers, &Failovers::PartitionUnderLoad>},
    {"partition with a short timeout", &Direct<Failovers, &Failovers::PartitionWithShortTimeout>},
    {"healed partition", &Direct<Failovers, &Failovers::HealedPartition>}};
static_assert(std::size(kAllScenes) == kScenes);

}  // namespace

Outcome Play(const Plan& plan, LuaRunner& lua, Happenings& happenings, std::FILE* trace) {
  const NamedScene& scene = kAllScenes[plan.seed % kScenes];
  Site site(plan.seed, happenings, trace);
  Stage stage(site, lua);
  return site.Play(scene.name, [&] { scene.play(stage); });
}

}  // namespace holdfast::core::replica_sim
