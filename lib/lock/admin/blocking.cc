// The administrative calls of BlockingClient. Most wait for the Client call of the same name.
#include "holdfast/client.h"
#include "holdfast/sync/client.h"
#include "lock/admin/operation.h"
#include "net/io_thread.h"
#include "scripts/scripts.h"

namespace holdfast {

absl::StatusOr<Inspection> BlockingClient::Inspect(std::string_view name) const {
  return thread_->Await<absl::StatusOr<Inspection>>(
      [&](auto handler) { client_->Inspect(name, std::move(handler)); });
}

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

void detail::AdminCalls::Purge(const BlockingClient& client, const std::string& key_prefix,
                               const std::vector<std::string>& names) {
  constexpr std::size_t kMaxKeysPerQuery = 600;
  ClientState& state = ClientAccess::StateOf(*client.client_);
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
