#include "cli/bench/plan.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <ratio>

#include "base/assert.h"

namespace holdfast::cli {
namespace {

// A single client without a hold time usually exceeds this rate.
constexpr double kHarmlessRate = 1'000;

constexpr std::chrono::milliseconds kShortestBurst{50};
constexpr int kBurstsPerPeriod = 10;
// In a round, each client gets its lock once. The first round of a burst is its warm-up.
constexpr int kRoundsPerBurst = 5;

constexpr std::uint64_t kCallsPerCheckpoint = 64;
constexpr std::uint64_t kSeedOfGaps = 1;
constexpr std::uint64_t kSeedOfNames = 2;

// The generator is SplitMix64, because it can compute any of its numbers without the earlier ones.
std::uint64_t RandomBits(std::uint64_t seed, std::uint64_t index) {
  std::uint64_t bits = seed + (index + 1) * 0x9e3779b97f4a7c15U;
  bits = (bits ^ (bits >> 30U)) * 0xbf58476d1ce4e5b9U;
  bits = (bits ^ (bits >> 27U)) * 0x94d049bb133111ebU;
  return bits ^ (bits >> 31U);
}

// Returns the exponentially distributed gap after a call, whose mean is 1.
double RandomGapAfter(std::uint64_t index) {
  const std::uint64_t bits = RandomBits(kSeedOfGaps, index);
  const double below_one = std::ldexp(static_cast<double>(bits >> 11U), -53);
  return -std::log1p(-below_one);
}

double SumOfRandomGaps(std::uint64_t first, std::uint64_t end) {
  double sum = 0;
  for (std::uint64_t index = first; index < end; ++index) sum += RandomGapAfter(index);
  return sum;
}

}  // namespace

int LoadPlan::HoldersPerName() const {
  if (with_writer) return clients - 1;
  return sharing.shared ? clients : std::max(sharing.max_holders, 1);
}

int LoadPlan::MostHolders() const {
  const std::int64_t places = std::ssize(names) * HoldersPerName();
  return static_cast<int>(std::min<std::int64_t>(clients, places));
}

bool LoadPlan::SharesNames() const {
  return clients > 1 && (has_random_arrivals || std::ssize(names) < clients);
}

bool LoadPlan::MayWait() const {
  return IsContended() || (has_random_arrivals && HoldersPerName() < clients);
}

double LoadPlan::MostPerSecond() const {
  if (hold.count() == 0) return std::numeric_limits<double>::infinity();
  using Seconds = std::chrono::duration<double>;
  // A lock that expires goes to the next client before the hold is over.
  const Seconds turn = may_extend ? hold : std::min(hold, ttl);
  return std::min(MostHolders() / turn.count(), clients / Seconds(hold).count());
}

bool LoadPlan::IsHeavy() const { return MostHolders() > 1 && MostPerSecond() > kHarmlessRate; }

std::size_t LoadPlan::NameOf(int client, std::uint64_t call) const {
  const auto step = static_cast<std::size_t>(clients);
  if (has_random_arrivals) {
    // If the names took turns, the calls for each of them would be almost evenly spaced.
    return RandomBits(kSeedOfNames, call * step + static_cast<std::size_t>(client)) % names.size();
  }
  const std::size_t first = static_cast<std::size_t>(client) % names.size();
  const std::size_t own_names = (names.size() - first + step - 1) / step;
  return first + call % own_names * step;
}

Arrivals::Arrivals(const LoadPlan& plan)
    : clients_(plan.clients), rate_(plan.rate), is_random_(plan.has_random_arrivals) {}

Arrivals::Time Arrivals::DueAt(int client, std::uint64_t call) {
  return DueAfter(static_cast<double>(call) * clients_ + client);
}

Arrivals::Time Arrivals::DueAfter(double earlier_calls) {
  core::Assert(rate_ > 0, "only calls with a rate are due");
  const double gaps =
      is_random_ ? RandomGapsBefore(static_cast<std::uint64_t>(earlier_calls)) : earlier_calls;
  return std::chrono::round<Time>(std::chrono::duration<double>(gaps / rate_));
}

double Arrivals::RandomGapsBefore(std::uint64_t index) {
  const std::uint64_t checkpoint = index / kCallsPerCheckpoint;
  while (checkpoints_.size() <= checkpoint) {
    const std::uint64_t end = checkpoints_.size() * kCallsPerCheckpoint;
    checkpoints_.push_back(checkpoints_.back() + SumOfRandomGaps(end - kCallsPerCheckpoint, end));
  }
  return checkpoints_[checkpoint] + SumOfRandomGaps(checkpoint * kCallsPerCheckpoint, index);
}

Bursts::Bursts(const LoadPlan& plan, Time cycle) {
  using Tenths = std::chrono::duration<std::int64_t, std::deci>;
  const int turns = (plan.clients + plan.MostHolders() - 1) / plan.MostHolders();
  const Time needed = kRoundsPerBurst * turns * (plan.hold + cycle);
  // With a period of whole seconds, --compare can tell the bursts apart in the counts per second.
  length_ = needed <= kShortestBurst ? kShortestBurst : Time(std::chrono::ceil<Tenths>(needed));
  warm_up_ = std::min<Time>(length_ / kRoundsPerBurst, Time(plan.duration) / 2);
}

Bursts::Time Bursts::period() const { return kBurstsPerPeriod * length_; }

Bursts::Time Bursts::NextTurn(Time time) const {
  if (length_ == Time::zero()) return time;
  const Time into_period = time % period();
  return into_period < length_ ? time : time - into_period + period();
}

Bursts::Time Bursts::MeasuredUntil(Time time) const {
  core::Assert(time >= Time::zero(), "times count from the start of the run");
  if (length_ == Time::zero()) return time;
  const Time in_earlier_bursts = time / period() * (length_ - warm_up_);
  return in_earlier_bursts + std::clamp(time % period(), warm_up_, length_) - warm_up_;
}

bool Bursts::IsWarmUp(Time wait, Time time) const {
  if (length_ == Time::zero()) return false;
  const Time into_period = time % period();
  return into_period < warm_up_ && wait <= into_period;
}

}  // namespace holdfast::cli
