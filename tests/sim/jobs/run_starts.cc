#include "sim/jobs/run_starts.h"

#include "absl/strings/str_split.h"
#include "lock/core/run_outcome.h"
#include "scripts/scripts.h"

namespace holdfast::core {
namespace {

// Positions among the arguments of fire.lua and ended.lua.
constexpr std::size_t kNonceArgument = 0;
constexpr std::size_t kTimeOfFire = 1;
constexpr std::size_t kOutcomeOfEnded = 2;

// Returns the number in the argument "recover:most:number:time" of fire.lua, if there is one.
std::optional<int> MarkIn(std::span<const std::string> arguments) {
  for (const std::string& argument : arguments) {
    if (!argument.starts_with("recover:")) continue;
    const std::vector<std::string> fields = absl::StrSplit(argument, ':');
    return std::stoi(fields.at(2));
  }
  return std::nullopt;
}

}  // namespace

RunStarts::Start& RunStarts::Add(Start start) {
  Expect(ValidHolder() == nullptr, "a run starts beside a valid holder");
  const auto is_own_work = [&start](const Start& other) {
    return other.owner == start.owner && other.state == Start::State::kWorking;
  };
  Expect(std::ranges::none_of(starts_, is_own_work), "a host starts a run beside its own");
  Expect(starts_.empty() || starts_.back().run <= start.run, "a run starts after a later one");
  const auto earlier = std::ranges::count(starts_, start.run, &Start::run);
  Expect(earlier <= setup_.most_recoveries, "a run starts too often");
  Expect(start.number <= setup_.most_recoveries, "the number of a recovery exceeds the limit");
  if (const Start* const previous = LastOf(start.run)) CheckRepeat(*previous, start);
  return starts_.emplace_back(std::move(start));
}

void RunStarts::CheckRepeat(const Start& previous, const Start& start) const {
  Expect(previous.number && start.number, "a run is repeated without the option");
  Expect(start.number > previous.number, "the number of a recovery does not grow");
  Expect(start.fence == 0 || start.fence > previous.fence, "a recovery's token does not grow");
  const bool may_take_result_back = may_have_lost_locks || !previous.was_stored_under_lock;
  if (previous.is_corrected && may_take_result_back) return;
  Expect(!previous.is_final, "a run is repeated after its result");
}

void RunStarts::Finish(Start& start, std::string result) {
  start.state = Start::State::kFinished;
  start.result = std::move(result);
  finished_.insert(start.run);
}

void RunStarts::Observe(int node, const Script& script, std::span<const std::string> arguments,
                        std::string_view reply) {
  if (&script == &kFireScript && (reply == "FIRED" || reply == "UNSURE")) OnRunRecord(arguments);
  if (&script == &kEndedScript && reply == "NOTED") OnEnd(node, arguments);
}

void RunStarts::OnRunRecord(std::span<const std::string> arguments) {
  const JobTime run = floor<std::chrono::seconds>(ParseJobTime(arguments[kTimeOfFire]));
  const std::optional<int> number = MarkIn(arguments);
  if (!number) unmarked_.insert(run);
  int& highest = highest_numbers_[run];
  Expect(may_skip_numbers || number <= highest + 1, "a recovery is used up without need");
  highest = std::max(highest, number.value_or(0));
  if (!starts_.empty() && starts_.back().nonce != arguments[kNonceArgument]) {
    starts_.back().is_overtaken = true;
  }
}

// A result is final even after the lock has expired, as long as no other attempt was faster.
void RunStarts::OnEnd(int node, std::span<const std::string> arguments) {
  Start* const start = Find(arguments[kNonceArgument]);
  if (start == nullptr) return;
  if (arguments[kOutcomeOfEnded] == kOutcomeLost && start->result != kOutcomeMaxHold) {
    start->is_corrected = true;
    // The lock cannot have expired yet, so it was gone before, as after an eviction.
    if (setup_.now() < start->valid_until) start->was_stored_under_lock = false;
    return;
  }
  if (start->state != Start::State::kFinished) return;
  start->has_result.set(node);
  if (start->has_result.count() < setup_.quorum || start->is_overtaken) return;
  start->is_final = true;
  if (setup_.now() < start->valid_until) start->was_stored_under_lock = true;
}

RunStarts::Start* RunStarts::Find(std::string_view nonce) {
  const auto found = std::ranges::find(starts_, nonce, &Start::nonce);
  return found == starts_.end() ? nullptr : &*found;
}

const RunStarts::Start* RunStarts::LastOf(JobTime run) const {
  const auto found = std::ranges::find_last(starts_, run, &Start::run);
  return found.empty() ? nullptr : &found.front();
}

const RunStarts::Start* RunStarts::ValidHolder() const {
  const auto found = std::ranges::find_if(starts_, [this](const Start& start) {
    return start.state == Start::State::kWorking && setup_.now() < start.valid_until;
  });
  return found == starts_.end() ? nullptr : &*found;
}

int RunStarts::HighestNumberOf(JobTime run) const {
  const auto found = highest_numbers_.find(run);
  return found == highest_numbers_.end() ? 0 : found->second;
}

bool RunStarts::IsLatestAndMarked(JobTime run) const {
  return !unmarked_.contains(run) && highest_numbers_.upper_bound(run) == highest_numbers_.end();
}

void RunStarts::Expect(bool good, const char* otherwise) const {
  if (!good) setup_.fail(otherwise);
}

}  // namespace holdfast::core
