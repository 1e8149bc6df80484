#include "schedule/plan.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace holdfast::detail {
namespace {

using std::chrono::seconds;
using std::chrono::sys_seconds;

// The nodes refuse instants that are older than this.
constexpr seconds kOldest = std::chrono::hours(31 * 24);

constexpr std::size_t kMostMissed = 100;

constexpr seconds kMissedAfter{60};

// Returns the last `most` planned times up to `end`. The search window grows step by step, because
// a job may be due each second, or not for months.
std::vector<sys_seconds> LastTimes(const CronTimes& times, sys_seconds end, std::size_t most) {
  std::vector<sys_seconds> last;
  for (seconds back{60}; last.size() < most; back *= 4) {
    back = std::min(back, kOldest);
    last.clear();
    for (sys_seconds time = end - back; (time = times.After(time)) <= end;) last.push_back(time);
    if (back == kOldest) break;
  }
  if (last.size() > most) last.erase(last.begin(), last.end() - static_cast<std::ptrdiff_t>(most));
  return last;
}

}  // namespace

seconds DelayOf(std::string_view job, seconds spread) {
  if (spread.count() <= 0) return seconds(0);
  std::uint64_t hash = 0xCBF2'9CE4'8422'2325;  // FNV-1a
  for (const char c : job) {
    hash = (hash ^ static_cast<unsigned char>(c)) * 0x0000'0100'0000'01B3;
  }
  return seconds(hash % static_cast<std::uint64_t>(spread.count()));
}

JobPlan::JobPlan(std::string_view job, CronTimes times, seconds spread, Missed missed,
                 sys_seconds now)
    : times_(std::move(times)),
      delay_(DelayOf(job, spread)),
      missed_(missed),
      // A job that is due in this very second is not late.
      seen_(now - delay_ - seconds(1)) {}

DueRuns JobPlan::Take(sys_seconds now) {
  if (!std::exchange(started_, true) && missed_ != Missed::kNone) {
    DueRuns missed = MissedBefore(seen_);
    if (!missed.planned.empty()) return missed;
  }
  const sys_seconds end = now - delay_;
  seen_ = std::clamp(seen_, end - kOldest, end);
  DueRuns due;
  const std::size_t most = missed_ == Missed::kAll ? kMostMissed : 1;
  for (sys_seconds time; (time = times_.After(seen_)) <= end; seen_ = time) {
    if (due.planned.size() == most) {
      due.planned.erase(due.planned.begin());
      ++due.left_out;
    }
    due.planned.push_back(time);
  }
  if (missed_ == Missed::kNone && !due.planned.empty() && due.planned[0] < end - kMissedAfter) {
    due.planned.clear();
    ++due.left_out;
  }
  return due;
}

DueRuns JobPlan::MissedBefore(sys_seconds start) const {
  DueRuns missed;
  missed.planned = LastTimes(times_, start, missed_ == Missed::kAll ? kMostMissed : 1);
  if (!missed.planned.empty()) missed.catch_up_to = missed.planned.back();
  return missed;
}

sys_seconds JobPlan::next() const { return started_ ? NextAfter(seen_) : seen_; }

sys_seconds JobPlan::NextAfter(sys_seconds planned) const {
  const sys_seconds next = times_.After(planned);
  return next == sys_seconds::max() ? next : next + delay_;
}

}  // namespace holdfast::detail
