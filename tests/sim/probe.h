// Takes a lock that nobody else wants, to see whether a client can.
#ifndef HOLDFAST_TESTS_SIM_PROBE_H_
#define HOLDFAST_TESTS_SIM_PROBE_H_

#include <memory>
#include <string>
#include <vector>

#include "lock/core/engine/engine.h"
#include "model_client.h"
#include "stage.h"

namespace holdfast::core {

// The probe may try more than once, because the client may not know yet that nodes were flushed.
inline void Probe(ModelClient& client, bool must_succeed) {
  Stage& stage = client.stage();
  struct Wanted {
    std::vector<std::string> names;
    AcquireOptions options;
  };
  const auto wanted =
      std::make_shared<Wanted>(Wanted{{"of " + client.name()},
                                      {.ttl = milliseconds(400),
                                       .wait = stage.shape.max_ttl + milliseconds(1'800),
                                       .fair = stage.shape.queues}});
  const auto release = [&client, &stage, must_succeed, wanted](Engine& engine,
                                                               absl::StatusOr<LeaseId> id) {
    if (id.ok()) return engine.Release(*id, nullptr, client.now());
    if (!must_succeed) return;
    stage.findings.Add(Checker::kLiveness, "a free lock cannot be had: " + id.status().ToString());
  };
  client.Do([&client, wanted, release] {
    client.engine().Acquire(0, wanted->names, wanted->options, release, client.now());
  });
}

// Tries to run the job for the latest instant. The attempt must succeed if the job has not run for
// that instant and no client or node has lost state.
inline void ProbeJob(ModelClient& client, bool must_succeed) {
  Stage& stage = client.stage();
  struct Wanted {
    std::vector<std::string> names;
    AcquireOptions options;
  };
  const Firing firing = {.instant = Firing::Time(milliseconds(stage.last_run))};
  const auto wanted = std::make_shared<Wanted>(
      Wanted{{"job"}, {.ttl = milliseconds(400), .wait = milliseconds(1'000), .firing = firing}});
  const auto check = [&client, &stage, must_succeed, wanted](Engine& engine,
                                                             absl::StatusOr<LeaseId> id) {
    const bool ran = stage.runs.contains(stage.last_run);
    const bool left_out = stage.last_run <= stage.caught_up_to;  // A new job may skip the instant.
    stage.findings.Expect(!id.ok() || !ran, Checker::kFirings, "a job could run once more");
    if (id.ok()) return engine.Release(*id, nullptr, client.now());
    stage.findings.Expect(ran || left_out || !must_succeed || !IsAlreadyRun(id.status()),
                          Checker::kFirings, "nobody has run a job, and nobody can");
  };
  client.Do([&client, wanted, check] {
    client.engine().Acquire(0, wanted->names, wanted->options, check, client.now());
  });
}

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_PROBE_H_
