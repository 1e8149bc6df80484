#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/post.hpp>
#include <atomic>
#include <cstdlib>
#include <exception>
#include <memory>
#include <new>
#include <optional>
#include <thread>
#include <utility>

#include "base/status.h"
#include "holdfast/client.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/redis.h"
#include "lock/client_state.h"
#include "lock/connector.h"
#include "lock/lock_state.h"
#include "net/fork.h"
#include "net/io_thread.h"

namespace holdfast {
namespace {

// The longest time for which exit(3) waits for releases that run in the background.
constexpr std::chrono::seconds kMaxWaitAtExit{1};

// Counts the releases that run in the background, so that an atexit handler can wait for them. A
// client's destructor would wait too, but exit(3) does not destroy local or leaked clients.
std::atomic<int>& PendingReleases() {
  static net::PerProcess<std::atomic<int>> count;
  return count.Get([] { return std::atomic<int>(0); });
}

std::atomic<bool> is_process_exiting = false;

void AwaitPendingReleases() {
  is_process_exiting = true;
  const core::TimePoint deadline = net::Now() + kMaxWaitAtExit;
  while (PendingReleases() > 0 && net::Now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

}  // namespace

absl::Status detail::CheckMayBlock(const BlockingClient& client) {
  return client.thread_->CheckCaller();
}

absl::Status detail::Finish(BlockingLock& lock, bool in_background) noexcept {
  return Finish(lock, in_background, [] {});
}

absl::Status detail::Finish(BlockingLock& lock, bool in_background,
                            absl::FunctionRef<void()> on_start) noexcept try {
  // A lost lock needs no background release, because its Finish() returns at once (rule 7).
  if (in_background && !is_process_exiting && lock.valid_for().count() > 0) return absl::OkStatus();
  const auto start = [&](auto handler) {
    // This comes first, because the caller may return as soon as `handler` is called.
    on_start();
    lock.lock_->Finish(std::move(handler));
  };
  return lock.thread_->Await<absl::Status>(start, IoLoop::Kind::kRelease);
} catch (const std::exception&) {
  return absl::ResourceExhaustedError("no memory to wait for the release");
}

// Makes the exit of the process wait for the release that this lock's destructor will start.
void BlockingLock::TrackRelease() noexcept try {
  static std::atomic<bool> has_exit_handler = false;
  const bool had_exit_handler = has_exit_handler.exchange(true);
  if (!had_exit_handler) static_cast<void>(std::atexit(AwaitPendingReleases));
  // The count also falls if a client that has failed drops the callback without calling it.
  const auto uncount = [](std::atomic<int>* count) { --*count; };
  std::unique_ptr<std::atomic<int>, decltype(uncount)> counted(&PendingReleases(), uncount);
  ++*counted;
  lock_->parts_.state->on_released() = [counted = std::move(counted)](const absl::Status&) {};
} catch (const std::bad_alloc&) {
  return;  // The release matters more than the wait for it.
}

BlockingLock::BlockingLock(std::shared_ptr<detail::IoThread> thread, Lock&& lock)
    : thread_(std::move(thread)), lock_(std::make_unique<Lock>(std::move(lock))) {}

BlockingLock::BlockingLock(BlockingLock&& other) noexcept = default;

BlockingLock::~BlockingLock() { LetGo(); }

BlockingLock& BlockingLock::operator=(BlockingLock&& other) noexcept {
  if (this == &other) return *this;
  LetGo();
  // The old lock must go before the old thread, because ~IoThread() waits for the last lock.
  lock_ = std::move(other.lock_);
  thread_ = std::move(other.thread_);
  return *this;
}

// If the lock is still held, passes it to the I/O thread, which releases it in the background.
void BlockingLock::LetGo() noexcept {
  if (thread_ == nullptr || lock_->ended()) return;
  if (!thread_->loop()->forked()) TrackRelease();
  thread_->LetGo(std::move(*lock_));
}

const std::string& BlockingLock::name() const { return lock_->name(); }
std::span<const std::string> BlockingLock::names() const { return lock_->names(); }
std::uint64_t BlockingLock::fence() const { return lock_->fence(); }
std::span<const std::uint64_t> BlockingLock::fences() const { return lock_->fences(); }
int BlockingLock::slot() const { return lock_->slot(); }
bool BlockingLock::may_repeat() const { return lock_->may_repeat(); }
int BlockingLock::recovery() const { return lock_->recovery(); }
bool BlockingLock::shared() const { return lock_->shared(); }
bool BlockingLock::kept() const { return lock_->kept(); }
std::string_view BlockingLock::token() const { return lock_->token(); }
std::chrono::nanoseconds BlockingLock::valid_for() const { return lock_->valid_for(); }
std::stop_token BlockingLock::lost() const { return lock_->lost(); }
void BlockingLock::NotRun() noexcept { lock_->NotRun(); }
void BlockingLock::SetOutcome(std::string_view how) { lock_->SetOutcome(how); }

std::string BlockingLock::Detach() {
  std::string token = lock_->Detach();
  thread_->RequestTurn();
  return token;
}

absl::Status BlockingLock::Extend(std::chrono::milliseconds ttl) {
  return thread_->Await<absl::Status>(
      [this, ttl](auto handler) { lock_->Extend(ttl, std::move(handler)); });
}

absl::Status BlockingLock::Downgrade() {
  return thread_->Await<absl::Status>(
      [this](auto handler) { lock_->Downgrade(std::move(handler)); });
}

absl::Status BlockingLock::Release() {
  return thread_->Await<absl::Status>([this](auto handler) { lock_->Release(std::move(handler)); },
                                      detail::IoLoop::Kind::kRelease);
}

absl::Status BlockingLock::Finish() {
  return thread_->Await<absl::Status>([this](auto handler) { lock_->Finish(std::move(handler)); },
                                      detail::IoLoop::Kind::kRelease);
}

absl::StatusOr<BlockingClient> BlockingClient::Create(ClientOptions options) {
  ASSIGN_OR_RETURN(auto thread, detail::IoThread::Start(options.busy_poll));
  ASSIGN_OR_RETURN(auto client, Client::Create(thread->io().get_executor(), std::move(options)));
  detail::ClientState& state = detail::ClientAccess::StateOf(client);
  if (const auto& connector = state.options().connector) {
    connector->OnClient(state.handle(), /*has_thread=*/true);
  }
  // The copies of the BlockingClient share `client`, and each also owns the thread. So this runs in
  // the destructor of the last copy, while the thread still exists.
  const auto on_last_copy = [io_thread = thread.get()](const Client* last) {
    io_thread->EndCallbackCalls();
    delete last;
  };
  std::shared_ptr<const Client> shared(new Client(std::move(client)), on_last_copy);
  return BlockingClient(std::move(thread), std::move(shared));
}

template <class Start>
absl::StatusOr<BlockingLock> BlockingClient::AwaitLock(const std::stop_token& cancel,
                                                       Start start) const {
  // The cancellation signal is allocated only if `cancel` can be stopped, which is rare.
  const auto signal =
      cancel.stop_possible() ? std::make_shared<asio::cancellation_signal>() : nullptr;
  auto emit = [thread = signal ? thread_ : nullptr, signal] {
    // The signal is not thread-safe, so it is emitted inside the event loop.
    asio::post(thread->io(), [signal] { signal->emit(asio::cancellation_type::terminal); });
  };
  // This callback is registered only after the acquisition has started, so that there is something
  // to cancel. If a stop was requested earlier, it runs at once.
  std::optional<std::stop_callback<decltype(emit)>> on_cancel;
  auto lock = thread_->Await<absl::StatusOr<Lock>>([&](auto handler) {
    if (signal == nullptr) {
      start(std::move(handler));
      return;
    }
    start(asio::bind_cancellation_slot(signal->slot(), handler));
    on_cancel.emplace(cancel, emit);
  });
  if (!lock.ok()) return lock.status();
  Recheck(lock);  // Turns the lock into an error if it has expired before this thread woke up.
  if (!lock.ok()) return lock.status();
  return BlockingLock(thread_, *std::move(lock));
}

absl::StatusOr<BlockingLock> BlockingClient::Acquire(const Names& names, AcquireOptions options,
                                                     std::stop_token cancel) const {
  return AwaitLock(cancel,
                   [&](auto handler) { client_->Acquire(names, options, std::move(handler)); });
}

absl::StatusOr<BlockingLock> BlockingClient::TakeOver(const Names& names, std::string_view token,
                                                      AcquireOptions options,
                                                      const std::stop_token& cancel) const {
  return AwaitLock(
      cancel, [&](auto handler) { client_->TakeOver(names, token, options, std::move(handler)); });
}

absl::StatusOr<std::chrono::nanoseconds> BlockingClient::ExtendByToken(
    const Names& names, std::string_view token, std::chrono::milliseconds ttl) const {
  return thread_->Await<absl::StatusOr<std::chrono::nanoseconds>>(
      [&](auto handler) { client_->ExtendByToken(names, token, ttl, std::move(handler)); });
}

absl::Status BlockingClient::ReleaseByToken(const Names& names, std::string_view token) const {
  return thread_->Await<absl::Status>(
      [&](auto handler) { client_->ReleaseByToken(names, token, std::move(handler)); });
}

absl::Status BlockingClient::Resize(std::string_view name, int max_holders) const {
  return thread_->Await<absl::Status>(
      [&](auto handler) { client_->Resize(name, max_holders, std::move(handler)); });
}

const detail::ClientState& detail::ClientAccess::StateOf(const BlockingClient& client) {
  return client.client_->state();
}

const Client& detail::ClientAccess::Async(const BlockingClient& client) {
  client.thread_->Stay();
  return *client.client_;
}

absl::StatusOr<std::vector<NodeStatus>> BlockingClient::Nodes() const {
  return thread_->Await<absl::StatusOr<std::vector<NodeStatus>>>(
      [&](auto handler) { client_->Nodes(std::move(handler)); });
}

absl::StatusOr<Stats> BlockingClient::GetStats() const {
  return thread_->Await<absl::StatusOr<Stats>>(
      [&](auto handler) { client_->GetStats(std::move(handler)); });
}

absl::StatusOr<std::vector<NodeVote>> BlockingClient::Probe() const {
  return thread_->Await<absl::StatusOr<std::vector<NodeVote>>>(
      [&](auto handler) { client_->Probe(std::move(handler)); });
}

absl::StatusOr<BlockingRedis> BlockingClient::redis() const {
  ASSIGN_OR_RETURN(auto redis, client_->redis());
  return BlockingRedis(thread_->NewHandle(), std::move(redis));
}

void BlockingClient::Close() const {
  client_->Close();
  thread_->RequestTurn();
}

absl::StatusOr<std::vector<NodeStatus>> BlockingClient::Reconfigure() const {
  return thread_->Await<absl::StatusOr<std::vector<NodeStatus>>>(
      [&](auto handler) { client_->Reconfigure(std::move(handler)); });
}

}  // namespace holdfast
