// The failovers of a node whose clients trust them, and the checks of rules F9 and F10.
#include "absl/algorithm/container.h"
#include "lock/core/admission/failover_cost.h"
#include "sim/locks/model_node.h"

namespace holdfast::core {
namespace {

// Returns the least time that a node, whose clock may be fast, takes for `time`.
nanoseconds AtLeast(nanoseconds time) { return time * 98 / 100; }

}  // namespace

void ModelNode::PromoteReplica() {
  // A restart that no client has seen is a lost write. Only a replica that is no older than the
  // restart makes up for it, until the pause that it has caused is over.
  if (GuardField("run_id") != Identity()) {
    unadmitted_masters_.push_back(Identity());
  } else if (GuardField("cause") != "failover") {
    hides_restart_ = false;
  }
  NextLife();
  node_.Restart();
  promoted_ = std::to_string(life_);
  is_restarted_ = false;
  if (!hides_restart_) SetStartTime(UnixUs() - std::chrono::microseconds(1h).count());
  grants_from_ = std::max(grants_from_, world_.now() + AtLeast(kTrustedFailoverPause));
}

void ModelNode::RestartFromSnapshot() {
  Stop(Loss::kSinceSave);
  Start();
  promoted_ = std::to_string(life_);
  is_restarted_ = true;
  hides_restart_ = true;
}

void ModelNode::PromoteReplicaBesideMaster() {
  spare_ = node_.redis();
  spare_promoted_ = promoted_;
  PromoteReplica();
}

void ModelNode::ReturnToOldMaster() {
  const bool has_client_seen_replica = GuardField("run_id") == Identity();
  SwitchServers();
  promoted_ = spare_promoted_;
  grants_from_ = kLongAgo;
  if (has_client_seen_replica) ExpectFullQuarantine();
}

void ModelNode::ExpectFullQuarantine() {
  grants_from_ = world_.now() + AtLeast(stage_.shape.max_ttl);
}

void ModelNode::CheckTrust(const Request& request, ReplyView reply) {
  if (IsAcquire(request.script) && IsNewGrant(reply) && world_.now() < grants_from_) {
    Fail("granted too soon after a failover or a loss", request);
  }
  const bool is_paused = GuardField("cause") == "failover";
  if (request.script == &kAdmitScript && is_paused && is_restarted_) {
    Fail("took a restart for a failover", request);
  }
  if (request.script == &kAdmitScript &&
      absl::c_linear_search(unadmitted_masters_, ByName(request.arguments).at("other_server_id"))) {
    is_quarantine_due_ = true;
  }
  if (stage_.shape.loss_amid_trust != LossAmidTrust::kNone || is_quarantine_due_) return;

  if (request.script == &kFireScript && reply.at(0).text() == "FORGOT") {
    Fail("refused a run after a trusted failover", request);
  }
  if (request.script != &kAdmitScript || reply.at(GuardReply::kKind).text() != "STATE") return;
  constexpr milliseconds kClockDifferences{100};
  const milliseconds left(NumberAt(reply.at(GuardReply::kQuarantineEnd).text(), 0) -
                          reply.at(GuardReply::kNodeUnixMs).integer());
  if (left > kTrustedFailoverPause + kClockDifferences) {
    Fail("began a full quarantine after a trusted failover", request);
  }
}

}  // namespace holdfast::core
