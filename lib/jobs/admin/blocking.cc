// The calls of BlockingClient for jobs. Most wait for the Client call of the same name.
#include "holdfast/client.h"
#include "holdfast/sync/client.h"
#include "net/io_thread.h"

namespace holdfast {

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

void detail::JobCalls::SyncJob(const BlockingClient& client, std::string_view name) {
  const auto start = [&](auto handler) {
    SyncJob(*client.client_, std::string(name), /*ran=*/nullptr, std::move(handler));
  };
  client.thread_->Await<absl::Status>(start).IgnoreError();
}

absl::Status detail::JobCalls::RecordIfRefused(const BlockingClient& client, std::string_view name,
                                               const Firing& run, const absl::Status& result) {
  // Any other error is the function's own, or says that this thread must not wait for the client.
  if (!GetFailure(result) || absl::IsCancelled(result)) return result;
  const auto start = [&](auto handler) {
    RecordIfRefused(*client.client_, std::string(name), run, result, std::move(handler));
  };
  return client.thread_->Await<absl::Status>(start);
}

absl::StatusOr<RestartCheck> BlockingClient::CheckRestart(
    const RestartCheckOptions& options) const {
  return thread_->Await<absl::StatusOr<RestartCheck>>(
      [&](auto handler) { client_->CheckRestart(options, std::move(handler)); });
}

void detail::JobCalls::StartSyncJob(const BlockingClient& client, const std::string& name,
                                    Completion<absl::Status> done) {
  client.thread_->StartWithCallback(std::move(done), [&](auto handler) {
    SyncJob(*client.client_, name, /*ran=*/nullptr, std::move(handler));
  });
}

void detail::JobCalls::StartRecordIfRefused(const BlockingClient& client, const std::string& name,
                                            const Firing& run, const absl::Status& result,
                                            Completion<absl::Status> done) {
  client.thread_->StartWithCallback(std::move(done), [&](auto handler) {
    RecordIfRefused(*client.client_, name, run, result, std::move(handler));
  });
}

}  // namespace holdfast
