#include "cli/schedule/known_jobs.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "cli/locks/listing.h"
#include "holdfast/reply.h"
#include "holdfast/script.h"
#include "lock/core/key_set.h"
#include "lock/core/limits.h"
#include "lock/core/scripts/scripts.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

constexpr int kScannedKeys = 500;
constexpr std::size_t kJobsAtOnce = 100;

// For each pair of keys, answers the runs of a job, and who has its lock.
constexpr char kReadRuns[] = R"lua(
local answers = {}
for i = 1, #KEYS, 2 do
  local runs, lock = redis.pcall('GET', KEYS[i]), redis.pcall('GETRANGE', KEYS[i + 1], '0', '31')
  answers[i] = type(runs) == 'string' and runs or ''
  answers[i + 1] = type(lock) == 'string' and lock or ''
end
return answers
)lua";

std::string RunsPrefixOn(const KeyNode& node, const KeyNodes& nodes) {
  return absl::StrCat(node.tag, core::ToAbsl(core::kRunsPrefix), nodes.prefix());
}

// Reads a line of the runs (lib/lock/core/scripts/fire.lua). The owner may have colons.
std::optional<KnownRun> ReadRun(std::string_view line) {
  const std::vector<std::string> fields =
      absl::StrSplit(core::ToAbsl(line), absl::MaxSplits(':', 6));
  if (fields.size() != 7) return std::nullopt;
  const auto time = [&](std::size_t i) {
    return KnownRun::Time(milliseconds(core::ParseNumber<std::int64_t>(fields[i]).value_or(0)));
  };
  KnownRun run{.token = fields[1], .planned = time(0), .began = time(3)};
  if (!fields[4].empty()) run.ended = time(4);
  run.how_ended = fields[5];
  run.owner = fields[6];
  run.fence = core::ParseNumber<std::uint64_t>(fields[2]).value_or(0);
  return run;
}

// Joins what the nodes of a group say of a job.
class JobSum {
 public:
  void Add(std::string_view runs, std::string_view holder) {
    ++answers_;
    for (const absl::string_view line :
         absl::StrSplit(core::ToAbsl(runs), '\n', absl::SkipEmpty())) {
      if (const auto run = ReadRun(core::ToStd(line))) Add(*run);
    }
    if (!holder.empty()) ++holders_[std::string(holder)];
  }

  KnownJob Result(const std::string& name, const KeyNodeGroup& group) {
    KnownJob job{.name = name};
    const int silent = static_cast<int>(group.nodes.size()) - answers_;
    for (auto& [key, run] : runs_) {
      if (run.nodes + silent < group.quorum) continue;
      if (run.how_ended == "paused") {
        job.paused_since = run.began;
        job.paused_by = run.owner;
      } else if (!run.token.empty()) {
        job.runs.push_back(std::move(run));
      }
    }
    std::sort(job.runs.begin(), job.runs.end(),
              [](const KnownRun& a, const KnownRun& b) { return a.planned > b.planned; });
    job.running = !job.runs.empty() && holders_.contains(job.runs.front().token);
    return job;
  }

 private:
  void Add(const KnownRun& run) {
    // Nodes paused a job at slightly different times.
    KnownRun& known =
        runs_.try_emplace({run.token, run.token.empty() ? run.how_ended : ""}, run).first->second;
    ++known.nodes;
    if (run.ended && !known.ended) {
      known.ended = run.ended;
      known.how_ended = run.how_ended;
    }
  }

  int answers_ = 0;
  std::map<std::pair<std::string, std::string>, KnownRun> runs_;
  std::map<std::string, int> holders_;
};

// Asks all nodes of the group for these jobs.
std::vector<KnownJob> ReadFrom(KeyNodes& nodes, KeyNodeGroup& group,
                               const std::vector<std::string>& names) {
  static const Script script(kReadRuns);
  std::vector<JobSum> sums(names.size());
  std::size_t waiting = group.nodes.size();
  for (KeyNode& node : group.nodes) {
    std::vector<std::string> keys;
    for (const std::string& name : names) {
      keys.push_back(RunsPrefixOn(node, nodes) + name);
      keys.push_back(absl::StrCat(node.tag, nodes.prefix(), name));
    }
    KeyNodes::Ask(node, script, holdfast::Arguments(keys), {}, [&](const Reply& reply) {
      --waiting;
      if (!reply.is_array()) return;
      for (std::size_t i = 0; i < names.size(); ++i) {
        sums[i].Add(reply[2 * i].text(), reply[2 * i + 1].text());
      }
    });
  }
  nodes.RunUntil([&] { return waiting == 0; });
  std::vector<KnownJob> jobs;
  for (std::size_t i = 0; i < names.size(); ++i) jobs.push_back(sums[i].Result(names[i], group));
  return jobs;
}

}  // namespace

std::vector<std::string> FindJobs(KeyNodes& nodes) {
  std::set<std::string> names;
  for (KeyNodeGroup& group : nodes.groups()) {
    for (KeyNode& node : group.nodes) {
      const std::string prefix = RunsPrefixOn(node, nodes);
      std::string cursor = "0";
      do {
        bool answered = false;
        nodes.Scan(node, cursor, EscapedGlob(prefix) + "*", kScannedKeys, [&](const Reply& page) {
          answered = true;
          cursor = page.is_array() ? page[0].text() : "0";
          for (const Reply& key : page[1]) names.emplace(key.text().substr(prefix.size()));
        });
        nodes.RunUntil([&] { return answered; });
      } while (cursor != "0");
    }
  }
  return {names.begin(), names.end()};
}

std::vector<KnownJob> ReadKnownJobs(KeyNodes& nodes, const std::vector<std::string>& names) {
  std::map<KeyNodeGroup*, std::vector<std::string>> by_group;
  for (const std::string& name : names) by_group[&nodes.GroupOf(name)].push_back(name);
  std::map<std::string, KnownJob> found;
  for (const auto& [group, all] : by_group) {
    for (std::size_t i = 0; i < all.size(); i += kJobsAtOnce) {
      const auto begin = all.begin() + static_cast<std::ptrdiff_t>(i);
      const auto end =
          all.begin() + static_cast<std::ptrdiff_t>(std::min(all.size(), i + kJobsAtOnce));
      for (KnownJob& job : ReadFrom(nodes, *group, {begin, end})) {
        found.emplace(job.name, std::move(job));
      }
    }
  }
  std::vector<KnownJob> jobs;
  for (const std::string& name : names) jobs.push_back(found.at(name));
  return jobs;
}

absl::StatusOr<bool> SetPaused(KeyNodes& nodes, const std::string& name, bool paused,
                               const std::string& who) {
  static const Script script{std::string(core::kPauseScript.text)};
  KeyNodeGroup& group = nodes.GroupOf(name);
  std::size_t waiting = group.nodes.size();
  int answers = 0, changed = 0;
  for (KeyNode& node : group.nodes) {
    const std::vector<std::string> keys = {RunsPrefixOn(node, nodes) + name};
    const std::vector<std::string> arguments = {paused ? "pause" : "resume",
                                                absl::StrCat(core::kRunsRetention.count()), who};
    KeyNodes::Ask(node, script, holdfast::Arguments(keys), holdfast::Arguments(arguments),
                  [&](const Reply& reply) {
                    --waiting;
                    answers += reply.is_integer() ? 1 : 0;
                    changed += reply.integer() == 1 ? 1 : 0;
                  });
  }
  nodes.RunUntil([&] { return waiting == 0; });
  if (answers < group.quorum) {
    return absl::UnavailableError(absl::StrCat(answers, " of ", group.nodes.size(),
                                               " nodes did so, and ", group.quorum,
                                               " are needed: try again"));
  }
  return changed > 0;
}

}  // namespace holdfast::cli
