// Takes a lock that nobody else wants, to see whether a client can.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_PROBE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_PROBE_H_

#include "sim/locks/model_client.h"

namespace holdfast::core {

// The probe may try more than once, because the client may not know yet that nodes were flushed.
inline void Probe(ModelClient& client, bool must_succeed) {
  Stage& stage = client.stage();
  struct Wanted {
    std::vector<std::string> names;
    AcquireOptions options;
  };
  // The quarantine of a seat includes the node timeout. Its end takes one more poll of the guards,
  // or two if the node's clock is slow, because the first poll then finds it still running.
  const milliseconds node_timeout = stage.shape.seats ? stage.shape.node_timeout : milliseconds(0);
  const milliseconds slack =
      std::max(milliseconds(1'800), node_timeout + 2 * kGuardPollInterval + milliseconds(400));
  const auto wanted = std::make_shared<Wanted>(Wanted{{"of " + client.name()},
                                                      {.ttl = milliseconds(400),
                                                       .wait = stage.shape.max_ttl + slack,
                                                       .fair = stage.shape.queues,
                                                       .auto_extend = false}});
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
  const auto wanted = std::make_shared<Wanted>(Wanted{{"job"},
                                                      {.ttl = milliseconds(400),
                                                       .wait = milliseconds(1'000),
                                                       .auto_extend = false,
                                                       .firing = firing}});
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

// Takes all permits at once, to see that the trouble has used up none of them.
class PermitProbe {
 public:
  explicit PermitProbe(ModelClient& client)
      : client_(client),
        stage_(client.stage()),
        options_{.ttl = milliseconds(500), .wait = milliseconds(5'000)} {
    options_.fair = stage_.shape.queues;
    options_.max_holders = stage_.shape.permits;
    const bool disputed = stage_.shape.resizes || stage_.shape.other_limits;
    client_.Do([this, disputed] { disputed ? Resize(3) : Acquire(); });
  }

 private:
  // The client may yet have to learn that nodes were flushed.
  void Resize(int tries) {
    const auto done = [this, tries](const absl::Status& status) {
      if (!status.ok() && tries == 1) return Fail("no resize: " + status.ToString());
      stage_.world.After(milliseconds(status.ok() ? 0 : 2'000), [this, tries, ok = status.ok()] {
        client_.Do([this, tries, ok] { ok ? Acquire() : Resize(tries - 1); });
      });
    };
    client_.engine().Resize(names_.front(), options_.max_holders, done, client_.now());
  }

  void Acquire() {
    const auto done = [this](Engine& engine, const absl::StatusOr<LeaseId>& id) {
      if (!id.ok()) return Fail("a free permit cannot be had: " + id.status().ToString());
      stage_.findings.Expect(slots_.insert(engine.share(*id).slot).second, Checker::kExclusion,
                             "one client got the same permit twice");
      held_.push_back(*id);
      if (std::ssize(held_) == options_.max_holders) client_.Do([this] { Release(); });
    };
    for (int i = 0; i < options_.max_holders; ++i) {
      client_.engine().Acquire(0, names_, options_, done, client_.now());
    }
  }

  void Release() {
    for (const LeaseId id : held_) client_.engine().Release(id, nullptr, client_.now());
  }

  void Fail(const std::string& text) { stage_.findings.Add(Checker::kLiveness, text); }

  ModelClient& client_;
  Stage& stage_;
  const std::vector<std::string> names_ = {"a"};
  AcquireOptions options_;
  std::vector<LeaseId> held_;
  std::set<int> slots_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_PROBE_H_
