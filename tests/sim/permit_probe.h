// Takes all permits at once, to see that the trouble has used up none of them.
#ifndef HOLDFAST_TESTS_SIM_PERMIT_PROBE_H_
#define HOLDFAST_TESTS_SIM_PERMIT_PROBE_H_

#include <set>
#include <string>
#include <vector>

#include "lock/core/engine/engine.h"
#include "model_client.h"
#include "stage.h"

namespace holdfast::core {

class PermitProbe {
 public:
  explicit PermitProbe(ModelClient& client)
      : client_(client),
        stage_(client.stage()),
        options_{.ttl = milliseconds(500), .wait = milliseconds(5'000)} {
    options_.auto_extend = true;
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

#endif  // HOLDFAST_TESTS_SIM_PERMIT_PROBE_H_
