// Cache::GetMany, which reads its keys in parts whose replies fit.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/text.h"
#include "cache/bounded_reads.h"
#include "cache/state.h"
#include "holdfast/cache.h"
#include "redis/core/errors.h"
#include "redis/core/slots.h"

namespace holdfast {
namespace {

// One call of GetMany. It sends all parts together, and splits those that were too large for
// another round. Keeps itself alive until the end.
class ManyValuesRead : public std::enable_shared_from_this<ManyValuesRead> {
 public:
  using Values = std::vector<std::optional<std::string>>;
  using Done = detail::Completion<absl::StatusOr<Values>>;

  ManyValuesRead(detail::CachePointer cache, const Keys& keys)
      : cache_(std::move(cache)), keys_(keys.list()), values_(keys_.size()) {}

  void Start(Done done) {
    const RedisOptions& options = cache_->redis_options();
    is_split_by_slot_ = !options.cluster.empty() || cache_->scripts->needs_one_slot;
    std::map<std::uint16_t, Part> by_slot;
    for (std::size_t i = 0; i < keys_.size(); ++i) {
      by_slot[is_split_by_slot_ ? core::SlotOf(cache_->KeyOf(keys_[i])) : 0].push_back(i);
    }
    const std::size_t most_keys = std::min(detail::kMostKeysOfRead, options.max_reply_elements);
    parts_.clear();
    for (const auto& [slot, part] : by_slot) AddParts(part, most_keys);
    ReadParts(std::move(done));
  }

 private:
  using Part = std::vector<std::size_t>;  // Indices into `keys_` and `values_`.

  void AddParts(const Part& whole, std::size_t most_keys) {
    for (std::size_t i = 0; i < whole.size(); ++i) {
      if (i % most_keys == 0) parts_.emplace_back();
      parts_.back().push_back(whole[i]);
    }
  }

  void ReadParts(Done done) {
    if (parts_.empty()) return done(std::move(values_));
    Batch reads;
    for (const Part& part : parts_) {
      Command mget("MGET");
      for (const std::size_t i : part) mget.Add(cache_->KeyOf(keys_[i]));
      reads.Add(std::move(mget));
    }
    auto on_replies = [self = shared_from_this(),
                       done = std::move(done)](const detail::BoundedReplies& replies) mutable {
      self->OnReplies(replies, std::move(done));
    };
    detail::ReadBounded(cache_, std::move(reads), std::move(on_replies));
  }

  void OnReplies(const detail::BoundedReplies& replies, Done done) {
    if (!is_split_by_slot_ && detail::ErrorCodeOf(replies.status()) == "CROSSSLOT") {
      cache_->scripts->needs_one_slot = true;
      return Start(std::move(done));
    }
    if (!replies.ok()) return done(replies.status());
    const std::vector<Part> sent = std::exchange(parts_, {});
    for (std::size_t i = 0; i < sent.size(); ++i) {
      const absl::Status status = TakeReply(sent[i], (*replies)[i]);
      if (!status.ok()) return done(status);
    }
    ReadParts(std::move(done));
  }

  absl::Status TakeReply(const Part& part, const detail::BoundedReply& read) {
    if (read.oversized_element && *read.oversized_element < part.size()) {
      const std::string& key = keys_[part[*read.oversized_element]];
      return detail::TooLargeToRead(*cache_, "the value of " + core::Printable(key));
    }
    if (read.parts > 1 && read.parts <= part.size()) {
      AddParts(part, part.size() / read.parts);
      return absl::OkStatus();
    }
    if (read.reply.size() != part.size()) {
      return absl::InternalError("MGET: not as many values as keys");
    }
    auto position = part.begin();
    for (const Reply& value : read.reply) {
      const std::size_t i = *position++;
      ASSIGN_OR_RETURN(values_[i], cache_->Decode(keys_[i], value));
    }
    return absl::OkStatus();
  }

  const detail::CachePointer cache_;
  const std::vector<std::string> keys_;
  Values values_;
  bool is_split_by_slot_ = false;
  std::vector<Part> parts_;  // The keys that are still to be read.
};

}  // namespace

Cache::Call<ManyValuesRead::Values> Cache::MakeGetMany(const Keys& keys) const {
  return [read = std::make_shared<ManyValuesRead>(state_, keys)](ManyValuesRead::Done done) {
    read->Start(std::move(done));
  };
}

}  // namespace holdfast
