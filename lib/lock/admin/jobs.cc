// Client::ListJobs, InspectJob, PauseJob and ResumeJob.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "holdfast/detail/admin_calls.h"
#include "lock/admin/judge.h"
#include "lock/admin/operation.h"
#include "lock/core/failure.h"
#include "lock/core/scripts/scripts.h"

namespace holdfast::admin {
namespace {

// A line of a job's runs, and the number of nodes that have the line.
struct RunLine {
  JobRecord::Run run;
  std::string nonce;  // Of the run's lock. Empty for a line that is no run, such as a pause.
  int nodes = 0;
};

// Parses a line that scripts/fire.lua describes. The owner may contain colons.
std::optional<RunLine> ParseRunLine(absl::string_view text) {
  const std::vector<std::string> fields = absl::StrSplit(text, absl::MaxSplits(':', 6));
  if (fields.size() != 7) return std::nullopt;
  const auto time = [&](std::size_t i) {
    return JobRecord::Time(
        core::milliseconds(core::ParseNumber<std::int64_t>(fields[i]).value_or(0)));
  };
  RunLine line = {{.planned = time(0), .began = time(3), .outcome = fields[5], .owner = fields[6]},
                  fields[1]};
  if (!fields[4].empty()) line.run.ended = time(4);
  line.run.fence = core::ParseNumber<std::uint64_t>(fields[2]).value_or(0);
  return line;
}

// Returns the lines that a quorum of nodes has or may have, the latest first.
std::vector<RunLine> AgreedLines(const core::QueryResult& result) {
  std::map<std::string, RunLine> lines;
  int silent = 0;
  for (const core::QueryAnswer& answer : result.nodes) {
    silent += answer.reply.is_array() ? 0 : 1;
    const Reply runs = answer.reply[2];
    for (const absl::string_view text : absl::StrSplit(core::ToAbsl(runs.text()), '\n')) {
      const std::optional<RunLine> line = ParseRunLine(text);
      if (!line) continue;
      // The times of a pause differ from node to node, so they cannot identify the line.
      const std::string& id = line->nonce.empty() ? line->run.outcome : line->nonce;
      RunLine& known = lines.try_emplace(id, *line).first->second;
      ++known.nodes;
      if (!line->run.ended || known.run.ended) continue;
      known.run.ended = line->run.ended;
      known.run.outcome = line->run.outcome;
    }
  }
  std::vector<RunLine> agreed;
  for (auto& [id, line] : lines) {
    if (line.nodes + silent >= result.quorum) agreed.push_back(std::move(line));
  }
  std::sort(agreed.begin(), agreed.end(),
            [](const RunLine& a, const RunLine& b) { return a.run.planned > b.run.planned; });
  return agreed;
}

// Whether the grant with this nonce holds the lock, or may hold it on the silent nodes.
bool MayHold(const LockVerdict& lock, const std::string& nonce, int quorum) {
  return std::any_of(lock.claims.begin(), lock.claims.end(), [&](const LockVerdict::Claim& claim) {
    return claim.id == GrantId(nonce) && claim.nodes + lock.silent_nodes >= quorum;
  });
}

void FillJob(const core::QueryResult& result, JobRecord& job) {
  const LockVerdict lock = JudgeLock(job.name, ReadKeys(result), result.quorum);
  for (RunLine& line : AgreedLines(result)) {
    if (line.nonce.empty() && line.run.outcome == "paused") {
      job.paused_since = line.run.began;
      job.paused_by = line.run.owner;
    } else if (!line.nonce.empty()) {
      if (job.runs.empty()) job.running = MayHold(lock, line.nonce, result.quorum);
      job.runs.push_back(std::move(line.run));
    }
  }
}

std::string RunsKey(const detail::ClientState& client, const std::string& name) {
  return std::string(core::kRunsPrefix) + client.options().key_prefix + name;
}

class JobReader final : public Operation {
 public:
  JobReader(detail::ClientState& client, detail::AdminCalls::Done<JobList> done)
      : Operation(client), done_(std::move(done)) {}

  void ReadAll() {
    if (!can_scan()) return Read(names_);
    ScanNext(RunsKey(client(), ""), "*", [this](const NamePage& page) {
      names_.insert(page.names.begin(), page.names.end());
      ReadAll();
    });
  }

  // Only for the strand.
  void Read(const std::set<std::string>& names) {
    for (const std::string& name : names) jobs_.push_back({.name = name});
    Advance();
  }

 private:
  static constexpr std::size_t kMostReads = 32;

  void Advance() {
    for (; asked_ < jobs_.size() && asked_ - answered_ < kMostReads; ++asked_) {
      JobRecord& job = jobs_[asked_];
      Send(client().GroupOf(job.name),
           {&core::kRunsScript, {prefix() + job.name, RunsKey(client(), job.name)}},
           [this, &job](const core::QueryResult& result) {
             FillJob(result, job);
             ++answered_;
             Advance();
           });
    }
    if (answered_ < jobs_.size()) return;
    if (absl::Status status = CheckAnswers("jobs"); !status.ok()) return done_(std::move(status));
    done_(JobList{std::move(jobs_), Missing()});
  }

  detail::AdminCalls::Done<JobList> done_;
  std::set<std::string> names_;
  std::vector<JobRecord> jobs_;
  std::size_t asked_ = 0;
  std::size_t answered_ = 0;
};

// Returns whether a node has changed the job's state.
absl::StatusOr<bool> PauseResult(const std::string& name, const core::QueryResult& result) {
  Failure failure = {.kind = Failure::Kind::kNoQuorum};
  int answers = 0;
  bool changed = false;
  for (const core::QueryAnswer& answer : result.nodes) {
    answers += answer.reply.is_integer() ? 1 : 0;
    changed = changed || answer.reply.integer() == 1;
    failure.votes.push_back({answer.status.node, answer.vote, answer.reason});
  }
  if (answers > 0 && answers >= result.quorum) return changed;
  failure.summary = absl::StrCat(answers, " of ", result.nodes.size(), " nodes did so, and ",
                                 result.quorum, " are needed: try again");
  return core::MakeFailure(name, failure);
}

}  // namespace
}  // namespace holdfast::admin

namespace holdfast::detail {

void AdminCalls::ListJobs(ClientState& client, Done<JobList> done) {
  if (absl::Status status = client.CheckOpen(); !status.ok()) return done(std::move(status));
  std::make_shared<admin::JobReader>(client, std::move(done))->ReadAll();
}

void AdminCalls::InspectJob(ClientState& client, const std::string& name,
                            Done<JobInspection> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok()) status = client.CheckOpen();
  if (!status.ok()) return done(std::move(status));
  const auto reader = std::make_shared<admin::JobReader>(
      client, [done = std::move(done)](absl::StatusOr<JobList> list) mutable {
        if (!list.ok()) return done(list.status());
        done(JobInspection{std::move(list->jobs.front()), std::move(list->missing)});
      });
  reader->Post(0, [&job_reader = *reader, name](auto&&...) { job_reader.Read({name}); });
}

void AdminCalls::SetPaused(ClientState& client, const std::string& name, bool paused,
                           const std::string& by, Done<bool> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok() && by.find('\n') != by.npos) {
    status = absl::InvalidArgumentError("the name of who pauses or resumes a job must be one line");
  }
  if (status.ok()) status = client.CheckWritable();
  if (!status.ok()) return done(std::move(status));
  core::Query query = {&core::kPauseScript,
                       {admin::RunsKey(client, name)},
                       {paused ? "pause" : "resume", absl::StrCat(core::kRunsRetention.count()),
                        by.substr(0, core::kMaxOwnerBytes)}};
  std::make_shared<admin::Operation>(client)->Send(
      client.GroupOf(name), std::move(query),
      [name, done = std::move(done)](const core::QueryResult& result) mutable {
        done(admin::PauseResult(name, result));
      });
}

}  // namespace holdfast::detail
