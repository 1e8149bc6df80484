// Client::ListLocks: scans the nodes for names, and reads the keys of each page of names.
#include <algorithm>
#include <chrono>
#include <cstdint>  // The hash tables of Abseil 20220623 lack this include.
#include <deque>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "base/glob.h"
#include "base/status.h"
#include "base/time.h"
#include "holdfast/detail/admin_calls.h"
#include "lock/admin/lock_verdict.h"
#include "lock/admin/operation.h"
#include "lock/admin/takeover_index.h"
#include "lock/core/limits.h"
#include "scripts/scripts.h"

namespace holdfast::admin {
namespace {

// The reply of list.lua has a pair of elements (KeyReply) for each lock that fitted into it, and
// one last element with the lengths of these locks' queues.
std::size_t LockCountIn(const Reply& reply) { return reply.size() / KeyReply::kSize; }
Reply QueueLengthsIn(const Reply& reply) { return reply[reply.size() - 1]; }

using PageCallback = absl::AnyInvocable<void(absl::StatusOr<LockPage>)>;

// Produces the pages of one listing. A scan finds a batch of names on one node, and a read then
// fetches the keys of these names from all nodes. A pattern that is just one name needs no scan.
//
// The Lister works ahead of its caller, but with at most one scan and two reads in flight on each
// node. So a request to extend a lock never waits behind more than three of these short scripts.
class Lister final : public Operation {
 public:
  Lister(detail::ClientState& client, std::string pattern,
         std::optional<std::chrono::milliseconds> limit, std::shared_ptr<TakeoverIndex> takeovers)
      : Operation(client),
        pattern_(std::move(pattern)),
        time_limit_(limit),
        takeovers_(std::move(takeovers)) {
    const std::optional<std::string> name = core::LiteralOfGlob(pattern_);
    is_one_name_ = name && core::CheckName(*name).ok();
    if (!is_one_name_) return;
    // Like a scan, this also finds a key that is not in the group of its name.
    for (int group = 0; group < client.group_count(); ++group) {
      QueueNames({.group = group, .names = {*name}});
    }
  }

  // Passes the next page to `done` as soon as there is one. Only one call may wait at a time.
  void Next(PageCallback done) {
    waiting_caller_ = std::move(done);
    Advance();
  }

 private:
  static constexpr int kMaxReadsInFlight = 2;
  // The work ahead of the caller pauses when `unread_batches_` or `locks_` reaches its limit.
  static constexpr std::size_t kMaxUnreadBatches = 4;
  static constexpr std::size_t kMaxBufferedLocks = 1'000;
  // The limit for `name_hashes_`, which then takes 9 MB.
  static constexpr std::size_t kMaxNameHashes = 900'000;

  // Names that a scan has found, and whose keys have yet to be read.
  struct Batch {
    NamePage page;
    // Whether the names were added to `name_hashes_`, so that the scans of other nodes skip them.
    bool is_deduplicated = false;
  };

  bool needs_scan() const { return !is_one_name_ && can_scan(); }

  // Answers the waiting caller if that is possible, and starts further reads and scans.
  void Advance() {
    const bool is_finished =
        !needs_scan() && scans_in_flight_ == 0 && unread_batches_.empty() && reads_in_flight_ == 0;
    const auto elapsed = std::chrono::floor<std::chrono::milliseconds>(
        std::chrono::steady_clock::now() - started_at_);
    if (!is_finished && time_limit_ && elapsed >= *time_limit_) {
      if (!waiting_caller_) return;
      auto done = std::exchange(waiting_caller_, nullptr);
      done(absl::DeadlineExceededError("scanning the servers' keys takes more than " +
                                       core::FormatDuration(*time_limit_)));
      return;
    }
    if (waiting_caller_ && (is_finished || !locks_.empty())) {
      auto done = std::exchange(waiting_caller_, nullptr);
      done(TakePage());
    }
    while (reads_in_flight_ < kMaxReadsInFlight && !unread_batches_.empty() &&
           locks_.size() < kMaxBufferedLocks) {
      ReadNextBatch();
    }
    // Scans that find no new names fill no buffer, so no limit would stop them. Therefore scans
    // start only while a caller waits or a read is in flight.
    while ((waiting_caller_ || reads_in_flight_ > 0) && needs_scan() &&
           unread_batches_.size() < kMaxUnreadBatches) {
      ++scans_in_flight_;
      ScanNext(Scanned::kLocks, pattern_, [this](NamePage page) {
        --scans_in_flight_;
        QueueNames(std::move(page));
        Advance();
      });
    }
  }

  absl::StatusOr<LockPage> TakePage() {
    if (!locks_.empty()) return LockPage{.locks = std::exchange(locks_, {})};
    RETURN_IF_ERROR(CheckQuorumAnswered(pattern_));
    return LockPage{.done = true, .missing = MissingNodes()};
  }

  // Queues the names of a page for reading, except those that another scan has found before. To
  // recognize these, it keeps 64-bit hashes of the names, until `name_hashes_` is full.
  void QueueNames(NamePage page) {
    const bool has_room = name_hashes_.size() < kMaxNameHashes;
    std::erase_if(page.names, [&](const std::string& name) {
      const std::size_t hash = absl::HashOf(page.group, name);
      bool is_duplicate = false;
      if (has_room) {
        is_duplicate = !name_hashes_.insert(hash).second;
      } else {
        is_duplicate = name_hashes_.contains(hash);
      }
      return is_duplicate || core::IsProtocolKey(key_prefix() + name);
    });
    if (!page.names.empty()) {
      unread_batches_.push_back({.page = std::move(page), .is_deduplicated = has_room});
    }
  }

  void ReadNextBatch() {
    Batch batch = std::move(unread_batches_.front());
    unread_batches_.pop_front();
    const int group = batch.page.group;
    core::Query query = {&core::kListScript};
    for (const std::string& name : batch.page.names) query.keys.push_back(key_prefix() + name);
    const std::string queue_prefix = std::string(core::kQueuePrefix) + key_prefix();
    for (const std::string& name : batch.page.names) query.keys.push_back(queue_prefix + name);
    ++reads_in_flight_;
    Send(group, std::move(query),
         [this, batch = std::move(batch)](const core::QueryResult& result) mutable {
           --reads_in_flight_;
           OnRead(std::move(batch), result);
           Advance();
         });
  }

  void OnRead(Batch batch, const core::QueryResult& result) {
    std::vector<std::string>& names = batch.page.names;
    // A reply may have room for only the first locks. The other names are read again later.
    std::size_t read_count = names.size();
    for (const core::QueryAnswer& answer : result.nodes) {
      const std::size_t lock_count = LockCountIn(answer.reply);
      if (lock_count > 0) read_count = std::min(read_count, lock_count);
    }
    for (std::size_t i = 0; i < read_count && !result.nodes.empty(); ++i) {
      const std::vector<LockKey> keys = ReadKeys(result, i);
      if (!batch.is_deduplicated) {
        // The scan of every node that has this key finds the name again. To list the lock only
        // once, only the scan of the first such node counts.
        const auto exists = [](const LockKey& key) { return key.exists(); };
        if (std::any_of(keys.begin(), keys.begin() + batch.page.node, exists)) continue;
      }
      LockVerdict lock = DecideHolder(std::move(names[i]), keys, result.quorum);
      for (const core::QueryAnswer& answer : result.nodes) {
        const Reply queue_lengths = QueueLengthsIn(answer.reply);
        lock.queue_length = std::max(lock.queue_length, ToCount(queue_lengths[i]));
      }
      takeovers_->AddHolders(lock.name, keys);
      if (!lock.claims.empty()) locks_.push_back(std::move(lock));
    }
    names.erase(names.begin(), names.begin() + static_cast<std::ptrdiff_t>(read_count));
    if (!names.empty()) unread_batches_.push_front(std::move(batch));
  }

  const std::string pattern_;
  const std::optional<std::chrono::milliseconds> time_limit_;
  const std::shared_ptr<TakeoverIndex> takeovers_;
  const std::chrono::steady_clock::time_point started_at_ = std::chrono::steady_clock::now();
  bool is_one_name_ = false;
  // Null unless a call of Next() waits for a page.
  PageCallback waiting_caller_;
  absl::flat_hash_set<std::size_t> name_hashes_;
  int scans_in_flight_ = 0;
  std::deque<Batch> unread_batches_;
  int reads_in_flight_ = 0;
  std::vector<LockVerdict> locks_;  // The locks that the next page will contain.
};

// Passes on the pages of a Lister, and adds `takeover_of` to the takeover locks. One whose lock has
// not been read yet is held back until the end. If that lock is still unknown then, and may have
// been overlooked, a second Lister searches all names for it.
class NamingLister final : public Operation {
 public:
  using Done = detail::AdminDone<LockPage>;

  NamingLister(detail::ClientState& client, const std::string& pattern,
               std::optional<std::chrono::milliseconds> limit)
      : Operation(client),
        lists_all_names_(pattern == "*"),
        lister_(std::make_shared<Lister>(client, pattern, limit, takeovers_)),
        searcher_(std::make_shared<Lister>(client, "*", limit, takeovers_)) {}

  void Next(Done done) {
    if (waiting_caller_) {
      done(absl::FailedPreconditionError("another call is using this cursor"));
      return;
    }
    waiting_caller_ = std::move(done);
    Ask(*lister_, &NamingLister::OnPage);
  }

 private:
  // The request is posted, so that a run of pages that are ready does not grow the stack.
  void Ask(Lister& lister, void (NamingLister::*step)(absl::StatusOr<LockPage>)) {
    Post(/*group=*/0, [this, &lister, step](auto&&...) {
      lister.Next([this, self = shared_from_this(), step](absl::StatusOr<LockPage> page) {
        (this->*step)(std::move(page));
      });
    });
  }

  void OnPage(absl::StatusOr<LockPage> page) {
    const bool has_ended = !page.ok() || page->done;
    if (!has_ended) {
      takeovers_->NameOrHoldBack(page->locks);
      if (page->locks.empty()) {
        Ask(*lister_, &NamingLister::OnPage);
        return;
      }
    } else if (takeovers_->holds_locks_back()) {
      // The Lister reports its end again when it is next asked.
      const bool has_seen_all = lists_all_names_ && !takeovers_->has_overflowed();
      if (has_seen_all || !page.ok()) {
        Answer(LockPage{.locks = takeovers_->TakeHeldBack()});
      } else {
        OnSearched(LockPage());
      }
      return;
    }
    Answer(std::move(page));
  }

  // A search that fails only leaves takeover locks unnamed. The ACL may deny other names.
  void OnSearched(absl::StatusOr<LockPage> page) {
    if (page.ok() && !page->done && takeovers_->lacks_names()) {
      Ask(*searcher_, &NamingLister::OnSearched);
      return;
    }
    Answer(LockPage{.locks = takeovers_->TakeHeldBack()});
  }

  void Answer(absl::StatusOr<LockPage> page) {
    auto done = std::exchange(waiting_caller_, nullptr);
    done(std::move(page));
  }

  const bool lists_all_names_;
  const std::shared_ptr<TakeoverIndex> takeovers_ = std::make_shared<TakeoverIndex>();
  const std::shared_ptr<Lister> lister_;
  const std::shared_ptr<Lister> searcher_;
  Done waiting_caller_;  // Null unless a call of Next() waits for a page.
};

}  // namespace
}  // namespace holdfast::admin

namespace holdfast::detail {

// The state behind a LockCursor.
struct LockListing {
  std::string pattern;
  std::optional<std::chrono::milliseconds> limit;
  std::weak_ptr<ClientState> client = {};
  std::shared_ptr<admin::NamingLister> lister = {};  // Created by the first call of ListLocks().
};

void AdminCalls::ListLocks(ClientState& client, const LockCursor& cursor,
                           AdminDone<LockPage> done) {
  if (core::CompleteIfError(client.CheckOpen(), done)) return;
  LockListing& listing = *cursor.listing_;
  if (listing.lister == nullptr) {
    listing.client = client.weak_from_this();
    listing.lister = std::make_shared<admin::NamingLister>(client, listing.pattern, listing.limit);
  } else if (listing.client.lock().get() != &client) {
    done(absl::InvalidArgumentError("this cursor belongs to another client: make a new one"));
    return;
  }
  listing.lister->Post(/*group=*/0, [&lister = *listing.lister, done = std::move(done)](
                                        auto&&...) mutable { lister.Next(std::move(done)); });
}

}  // namespace holdfast::detail

holdfast::LockCursor::LockCursor(std::string pattern)
    : LockCursor(std::move(pattern), std::nullopt) {}

holdfast::LockCursor::LockCursor(std::string pattern,
                                 std::optional<std::chrono::milliseconds> limit)
    : listing_(
          std::make_shared<detail::LockListing>(detail::LockListing{std::move(pattern), limit})) {}
