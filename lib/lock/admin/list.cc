// Client::ListLocks: scans the nodes for names, and reads the keys of each page of names.
#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "base/status.h"
#include "base/time.h"
#include "holdfast/detail/admin_calls.h"
#include "lock/admin/lock_verdict.h"
#include "lock/admin/operation.h"
#include "lock/core/scripts/scripts.h"

namespace holdfast::admin {
namespace {

// Without a key prefix, the protocol's own keys look like locks.
bool IsProtocolKey(std::string_view key) {
  return key == core::kGuardKey || key == core::kWaitsKey ||
         key.starts_with(core::kRevokedPrefix) || key.starts_with(core::kCounterPrefix) ||
         key.starts_with(core::kRunsPrefix) || key.starts_with(core::kJobPrefix) ||
         key.starts_with(core::kQueuePrefix) || key.starts_with(core::kWaitingPrefix) ||
         key.starts_with(core::kPausePrefix) || key.starts_with(core::kLimitPrefix) ||
         key.starts_with(core::kWantedPrefix);
}

// Works ahead of the caller, with one scan and two reads in flight on each node. So an extension of
// a lock waits behind three short scripts at most.
class Lister final : public Operation {
 public:
  Lister(detail::ClientState& client, std::string pattern,
         std::optional<std::chrono::milliseconds> limit)
      : Operation(client), pattern_(std::move(pattern)), limit_(limit) {}

  void Next(detail::AdminCalls::Done<LockPage> done) {
    if (caller_) return done(absl::FailedPreconditionError("another call is using this cursor"));
    caller_ = std::move(done);
    Advance();
  }

 private:
  static constexpr int kMostReads = 2;
  static constexpr std::size_t kMostPagesAhead = 4;
  static constexpr std::size_t kMostLocksAhead = 1'000;
  static constexpr std::size_t kMostRemembered = 900'000;  // Their table then has 9 MB.

  struct Batch {
    NamePage page;
    bool remembered = false;  // The names are in `seen_`, so no other scan reports them.
  };

  void Advance() {
    const bool finished = !can_scan() && scanning_ == 0 && unread_.empty() && reads_ == 0;
    const auto took = std::chrono::steady_clock::now() - start_;
    if (!finished && limit_ && std::chrono::floor<std::chrono::milliseconds>(took) >= *limit_) {
      if (!caller_) return;
      return std::exchange(caller_, nullptr)(absl::DeadlineExceededError(
          "scanning the servers' keys takes more than " + core::FormatDuration(*limit_)));
    }
    if (caller_ && (finished || !locks_.empty())) std::exchange(caller_, nullptr)(TakePage());
    while (reads_ < kMostReads && !unread_.empty() && locks_.size() < kMostLocksAhead) Read();
    // Nothing else limits scans that find no new names, so they need a caller who waits.
    while ((caller_ || reads_ > 0) && can_scan() && unread_.size() < kMostPagesAhead) {
      ++scanning_;
      ScanNext(prefix(), pattern_, [this](NamePage page) {
        --scanning_;
        OnScanned(std::move(page));
        Advance();
      });
    }
  }

  absl::StatusOr<LockPage> TakePage() {
    if (!locks_.empty()) return LockPage{.locks = std::exchange(locks_, {})};
    RETURN_IF_ERROR(CheckAnswers(pattern_));
    return LockPage{.done = true, .missing = Missing()};
  }

  // Remembers the 64-bit hashes of the first names, so that these names are read only once.
  void OnScanned(NamePage page) {
    const bool remember = seen_.size() < kMostRemembered;
    std::erase_if(page.names, [&](const std::string& name) {
      const std::size_t hash = absl::HashOf(page.group, name);
      const bool seen = remember ? !seen_.insert(hash).second : seen_.contains(hash);
      return seen || IsProtocolKey(prefix() + name);
    });
    if (!page.names.empty()) unread_.push_back({std::move(page), remember});
  }

  void Read() {
    Batch batch = std::move(unread_.front());
    unread_.pop_front();
    const int group = batch.page.group;
    core::Query query = {&core::kListScript};
    for (const std::string& name : batch.page.names) query.keys.push_back(prefix() + name);
    const std::string queues = std::string(core::kQueuePrefix) + prefix();
    for (const std::string& name : batch.page.names) query.keys.push_back(queues + name);
    ++reads_;
    Send(group, std::move(query),
         [this, batch = std::move(batch)](const core::QueryResult& result) mutable {
           --reads_;
           OnRead(std::move(batch), result);
           Advance();
         });
  }

  void OnRead(Batch batch, const core::QueryResult& result) {
    std::vector<std::string>& names = batch.page.names;
    std::size_t read = names.size();  // A reply may have room for only the first names.
    for (const core::QueryAnswer& answer : result.nodes) {
      if (answer.reply.size() >= 2) read = std::min(read, answer.reply.size() / 2);
    }
    for (std::size_t i = 0; i < read && !result.nodes.empty(); ++i) {
      const std::vector<LockKey> keys = ReadKeys(result, i);
      // Of the scans that find a name which is not remembered, that of the first node counts.
      const auto exists = [](const LockKey& key) { return key.exists(); };
      const int earlier = batch.remembered ? 0 : batch.page.node;
      if (std::any_of(keys.begin(), keys.begin() + earlier, exists)) continue;
      LockVerdict lock = DecideHolder(std::move(names[i]), keys, result.quorum);
      for (const core::QueryAnswer& answer : result.nodes) {
        const Reply lengths = answer.reply[answer.reply.size() - 1];
        lock.queue_length = std::max(lock.queue_length, CountIn(lengths[i]));
      }
      if (!lock.claims.empty()) locks_.push_back(std::move(lock));
    }
    names.erase(names.begin(), names.begin() + static_cast<std::ptrdiff_t>(read));
    if (!names.empty()) unread_.push_front(std::move(batch));
  }

  const std::string pattern_;
  const std::optional<std::chrono::milliseconds> limit_;
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  detail::AdminCalls::Done<LockPage> caller_;
  absl::flat_hash_set<std::size_t> seen_;
  int scanning_ = 0;
  std::deque<Batch> unread_;
  int reads_ = 0;
  std::vector<LockVerdict> locks_;  // For the next page.
};

}  // namespace
}  // namespace holdfast::admin

namespace holdfast::detail {

struct LockListing {
  std::string pattern;
  std::optional<std::chrono::milliseconds> limit;
  std::weak_ptr<ClientState> client = {};
  std::shared_ptr<admin::Lister> lister = {};  // Null before the first call.
};

void AdminCalls::ListLocks(ClientState& client, const LockCursor& cursor, Done<LockPage> done) {
  if (absl::Status status = client.CheckOpen(); !status.ok()) return done(std::move(status));
  LockListing& listing = *cursor.listing_;
  if (listing.lister == nullptr) {
    listing.client = client.weak_from_this();
    listing.lister = std::make_shared<admin::Lister>(client, listing.pattern, listing.limit);
  } else if (listing.client.lock().get() != &client) {
    return done(
        absl::InvalidArgumentError("this cursor belongs to another client: make a new one"));
  }
  listing.lister->Post(0, [&lister = *listing.lister, done = std::move(done)](auto&&...) mutable {
    lister.Next(std::move(done));
  });
}

}  // namespace holdfast::detail

holdfast::LockCursor::LockCursor(std::string pattern)
    : LockCursor(std::move(pattern), std::nullopt) {}

holdfast::LockCursor::LockCursor(std::string pattern,
                                 std::optional<std::chrono::milliseconds> limit)
    : listing_(
          std::make_shared<detail::LockListing>(detail::LockListing{std::move(pattern), limit})) {}
