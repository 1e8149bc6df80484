// The administrative calls of BlockingClient. Most wait for the Client call of the same name.
#include "holdfast/client.h"
#include "holdfast/sync/client.h"
#include "lock/admin/operation.h"
#include "net/io_thread.h"
#include "scripts/scripts.h"

namespace holdfast {

absl::StatusOr<LockPage> BlockingClient::ListLocks(const LockCursor& cursor) const {
  auto page = thread_->Await<absl::StatusOr<LockPage>>(
      [&](auto handler) { client_->ListLocks(cursor, std::move(handler)); });
  thread_->RequestTurn();  // Lets the I/O thread read ahead while the caller handles this page.
  return page;
}

absl::StatusOr<BreakPlan> BlockingClient::PrepareBreak(std::string_view name) const {
  return thread_->Await<absl::StatusOr<BreakPlan>>(
      [&](auto handler) { client_->PrepareBreak(name, std::move(handler)); });
}

absl::StatusOr<BreakResult> BlockingClient::Break(const BreakPlan& plan) const {
  return thread_->Await<absl::StatusOr<BreakResult>>(
      [&](auto handler) { client_->Break(plan, std::move(handler)); });
}

absl::StatusOr<JobList> BlockingClient::ListJobs() const {
  return thread_->Await<absl::StatusOr<JobList>>(
      [&](auto handler) { client_->ListJobs(std::move(handler)); });
}

absl::StatusOr<JobInspection> BlockingClient::InspectJob(std::string_view name) const {
  return thread_->Await<absl::StatusOr<JobInspection>>(
      [&](auto handler) { client_->InspectJob(name, std::move(handler)); });
}

absl::StatusOr<bool> BlockingClient::PauseJob(std::string_view name, std::string_view by) const {
  return thread_->Await<absl::StatusOr<bool>>(
      [&](auto handler) { client_->PauseJob(name, by, std::move(handler)); });
}

absl::StatusOr<bool> BlockingClient::ResumeJob(std::string_view name, std::string_view by) const {
  return thread_->Await<absl::StatusOr<bool>>(
      [&](auto handler) { client_->ResumeJob(name, by, std::move(handler)); });
}

absl::StatusOr<bool> BlockingClient::ResetJob(std::string_view name) const {
  return thread_->Await<absl::StatusOr<bool>>(
      [&](auto handler) { client_->ResetJob(name, std::move(handler)); });
}

absl::StatusOr<bool> BlockingClient::RetireJob(std::string_view name) const {
  return thread_->Await<absl::StatusOr<bool>>(
      [&](auto handler) { client_->RetireJob(name, std::move(handler)); });
}

absl::StatusOr<bool> BlockingClient::AcknowledgeJob(std::string_view name,
                                                    std::string_view by) const {
  return thread_->Await<absl::StatusOr<bool>>(
      [&](auto handler) { client_->AcknowledgeJob(name, by, std::move(handler)); });
}

absl::StatusOr<JobList> BlockingClient::SyncJobs() const {
  return thread_->Await<absl::StatusOr<JobList>>(
      [&](auto handler) { client_->SyncJobs(std::move(handler)); });
}

void detail::AdminCalls::SyncJob(const BlockingClient& client, std::string_view name) {
  const auto start = [&](auto handler) {
    SyncJob(*client.client_, std::string(name), std::nullopt, "", std::move(handler));
  };
  client.thread_->Await<absl::Status>(start).IgnoreError();
}

absl::Status detail::AdminCalls::RecordIfRefused(const BlockingClient& client,
                                                 std::string_view name, const Firing& run,
                                                 const absl::Status& result) {
  // Any other error is the function's own, or says that this thread must not wait for the client.
  if (!GetFailure(result) || absl::IsCancelled(result)) return result;
  const auto start = [&](auto handler) {
    RecordIfRefused(*client.client_, std::string(name), run, result, std::move(handler));
  };
  return client.thread_->Await<absl::Status>(start);
}

const detail::ClientState& detail::AdminCalls::StateOf(const BlockingClient& client) {
  return client.client_->state();
}

const Client& detail::AdminCalls::Async(const BlockingClient& client) {
  client.thread_->Stay();
  return *client.client_;
}

absl::StatusOr<RestartCheck> BlockingClient::CheckRestart(
    const RestartCheckOptions& options) const {
  return thread_->Await<absl::StatusOr<RestartCheck>>(
      [&](auto handler) { client_->CheckRestart(options, std::move(handler)); });
}

void detail::AdminCalls::Purge(const BlockingClient& client, const std::string& key_prefix,
                               const std::vector<std::string>& names) {
  constexpr std::size_t kMaxKeysPerQuery = 600;
  ClientState& state = client.client_->state();
  const auto operation = std::make_shared<admin::Operation>(state);
  std::map<int, std::vector<std::string>> keys_by_group;
  const auto delete_keys = [&](int group) {
    const absl::Status status = client.thread_->Await<absl::Status>([&](auto handler) {
      std::vector<std::string> keys = std::exchange(keys_by_group[group], {});
      operation->Send(group, {&core::kPurgeScript, std::move(keys)},
                      [handler](auto&&) { handler(absl::OkStatus()); });
    });
    status.IgnoreError();
  };
  for (const std::string& name : names) {
    const int group = state.GroupOf(name);
    for (const std::string_view kind :
         {core::kCounterPrefix, core::kPermitLimitPrefix, core::kQueuePrefix}) {
      keys_by_group[group].push_back(std::string(kind).append(key_prefix).append(name));
    }
    if (keys_by_group[group].size() >= kMaxKeysPerQuery) delete_keys(group);
  }
  for (const auto& [group, remaining_keys] : keys_by_group) {
    if (!remaining_keys.empty()) delete_keys(group);
  }
}

}  // namespace holdfast
