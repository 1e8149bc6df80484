#include "cli/locks/survey.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "cli/locks/lock_keys.h"
#include "holdfast/reply.h"
#include "holdfast/script.h"
#include "lock/core/key_set.h"
#include "lock/core/nodes/quorum.h"

namespace holdfast::cli {
namespace {

// How many keys a node looks at for one command, which then takes less than a millisecond.
constexpr int kPageKeys = 200;

// How many pages of a node are read at one time.
constexpr int kPagesAtOnce = 4;

// Answers the numbers of the keys that do not exist.
constexpr char kFindAbsent[] = R"lua(
local absent = {}
if redis.call('EXISTS', unpack(KEYS)) == #KEYS then
  return absent
end
for i, key in ipairs(KEYS) do
  if redis.call('EXISTS', key) == 0 then
    absent[#absent + 1] = i
  end
end
return absent
)lua";

// Without a prefix, the protocol's own keys look like locks.
bool IsOwnKey(std::string_view key) {
  return key == core::kGuardKey || key == core::kWaitsKey ||
         key.starts_with(core::kCounterPrefix) || key.starts_with(core::kRunsPrefix) ||
         key.starts_with(core::kQueuePrefix) || key.starts_with(core::kWaitingPrefix) ||
         key.starts_with(core::kWayPrefix) || key.starts_with(core::kLimitPrefix) ||
         key.starts_with(core::kWantedPrefix);
}

// What the surveys of a group's nodes share.
class SurveyedGroup {
 public:
  SurveyedGroup(KeyNodes& nodes, KeyNodeGroup& group, const LockPage& take)
      : nodes_(nodes), group_(group), take_(take) {}

  KeyNodes& nodes() const { return nodes_; }
  KeyNodeGroup& group() const { return group_; }
  bool wanted() const { return wanted_; }

  void Take(const std::vector<ListedLock>& locks) {
    if (wanted_ && !locks.empty()) wanted_ = take_(locks);
  }

  // Remembers up to a million names that were found, so that no node is asked for them again. Their
  // hashes have 64 bits, so that two names do not have the same one.
  void NoteFound(const std::string& name) {
    if (found_.size() < 1'000'000) found_.insert(absl::HashOf(name));
  }
  bool IsFound(const std::string& name) const { return found_.contains(absl::HashOf(name)); }

 private:
  KeyNodes& nodes_;
  KeyNodeGroup& group_;
  const LockPage& take_;
  bool wanted_ = true;
  absl::flat_hash_set<std::size_t> found_;
};

// Finds the locks of one node, page by page. A lock that an earlier node also has is left to the
// survey of that node.
class NodeSurvey {
 public:
  NodeSurvey(SurveyedGroup& shared, std::size_t index, const std::string& pattern)
      : shared_(shared),
        nodes_(shared.nodes()),
        group_(shared.group()),
        node_(group_.nodes[index]),
        index_(index),
        pattern_(EscapedGlob(node_.tag + nodes_.prefix()) + pattern) {}

  void Start() { Scan(); }
  bool done() const { return !scanning_ && pages_ == 0; }

 private:
  using Names = std::vector<std::string>;
  static constexpr auto kListed = LockKeys::Listed::kFew;

  void Scan() {
    scanning_ = true;
    nodes_.Scan(node_, cursor_, pattern_, kPageKeys, [this](const Reply& page) { OnPage(page); });
  }

  void OnPage(const Reply& page) {
    scanning_ = false;
    cursor_ = page.is_array() ? page[0].text() : "0";
    ++pages_;
    if (cursor_ != "0" && pages_ < kPagesAtOnce) Scan();
    Sift(NewNamesIn(page[1]), index_);
  }

  void FinishPage() {
    --pages_;
    if (cursor_ != "0" && !scanning_) Scan();
  }

  Names NewNamesIn(const Reply& keys) const {
    Names names;
    for (const Reply& key : keys) {
      const std::string_view untagged = key.text().substr(node_.tag.size());
      std::string name(untagged.substr(nodes_.prefix().size()));
      if (!IsOwnKey(untagged) && !shared_.IsFound(name)) names.push_back(std::move(name));
    }
    return names;
  }

  // Keeps the names that none of the first `earlier` nodes has, and reads their keys.
  void Sift(const Names& names, std::size_t earlier) {
    static const Script script(kFindAbsent);
    if (names.empty()) return FinishPage();
    if (earlier == 0) return ReadSome(names);
    KeyNode& other = group_.nodes[earlier - 1];
    KeyNodes::Ask(other, script, nodes_.KeysOf(other, names), {},
                  [this, names, earlier](const Reply& absent) {
                    // A node that has failed may have none.
                    Sift(absent.is_array() ? Selected(names, absent) : names, earlier - 1);
                  });
  }

  static Names Selected(const Names& names, const Reply& numbers) {
    Names selected;
    for (const Reply& number : numbers) {
      selected.push_back(names[static_cast<std::size_t>(number.integer() - 1)]);
    }
    return selected;
  }

  // Asking a quorum is usually enough to find the holder. All nodes are asked about the remaining
  // names, and about readers and permits, because each holder may have a different quorum.
  void ReadSome(const Names& names) {
    for (const std::string& name : names) shared_.NoteFound(name);
    LockKeys::Read(
        nodes_, group_, names, group_.quorum, kListed, [this, names](const LockKeys& keys) {
          std::vector<ListedLock> held;
          Names others;
          for (std::size_t i = 0; i < names.size(); ++i) {
            auto lock = JudgeKeys(names[i], keys.Of(i), group_.quorum);
            if (lock && lock->state == Verdict::State::kHeld && lock->holders.count == 0) {
              held.push_back(*std::move(lock));
            } else {
              others.push_back(names[i]);
            }
          }
          shared_.Take(held);
          others.empty() ? FinishPage() : ReadAll(others);
        });
  }

  void ReadAll(const Names& names) {
    LockKeys::Read(nodes_, group_, names, core::kMaxNodes, kListed,
                   [this, names](const LockKeys& keys) {
                     std::vector<ListedLock> locks;
                     for (std::size_t i = 0; i < names.size(); ++i) {
                       auto lock = JudgeKeys(names[i], keys.Of(i), group_.quorum);
                       if (lock) locks.push_back(*std::move(lock));
                     }
                     shared_.Take(locks);
                     FinishPage();
                   });
  }

  SurveyedGroup& shared_;
  KeyNodes& nodes_;
  KeyNodeGroup& group_;
  KeyNode& node_;
  const std::size_t index_;
  const std::string pattern_;
  std::string cursor_ = "0";
  bool scanning_ = false;
  int pages_ = 0;  // Whose locks are being read.
};

}  // namespace

bool SurveyLocks(KeyNodes& nodes, const std::string& pattern, const LockPage& take) {
  for (KeyNodeGroup& group : nodes.groups()) {
    SurveyedGroup shared(nodes, group, take);
    std::deque<NodeSurvey> surveys;
    const auto done = [&] {
      return !shared.wanted() || std::all_of(surveys.begin(), surveys.end(),
                                             [](const auto& each) { return each.done(); });
    };
    // The first node has nearly all locks, so that little is left for the others, all at once.
    for (std::size_t i = 0; i < group.nodes.size(); ++i) {
      surveys.emplace_back(shared, i, pattern).Start();
      if (i == 0) nodes.RunUntil(done);
    }
    nodes.RunUntil(done);
    if (!shared.wanted()) return false;
  }
  return true;
}

std::chrono::milliseconds PauseAfter(std::chrono::steady_clock::time_point start,
                                     std::chrono::milliseconds usual) {
  const auto took = std::chrono::steady_clock::now() - start;
  return std::max(usual, std::chrono::ceil<std::chrono::milliseconds>(4 * took));
}

}  // namespace holdfast::cli
