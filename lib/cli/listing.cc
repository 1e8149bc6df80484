#include "cli/listing.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/time.h"
#include "cli/holders.h"
#include "cli/report.h"
#include "cli/verdict.h"

namespace holdfast::cli {
namespace {

std::string FormatTime(const std::tm& time, const char* format) {
  char text[32];
  return {text, std::strftime(text, sizeof text, format, &time)};
}

std::time_t SecondsOf(const LockVerdict& lock) {
  return std::chrono::duration_cast<std::chrono::seconds>(lock.since->time_since_epoch()).count();
}

}  // namespace

void AddPattern(CLI::App& app, std::string& pattern) {
  app.add_option("PATTERN", pattern,
                 "Lock names to show. * matches any text, ? matches any character, and [ab] "
                 "matches a or b (default: all)")
      ->check([](const std::string& text) { return text.empty() ? "must not be empty" : ""; }, "",
              "");
}

std::vector<std::string> LockHeadings() {
  return {"NAME", "HOLDER", "SINCE", "LEFT", "FENCE", "NOTE"};
}

std::vector<std::string> LockRow(const LockVerdict& lock) {
  const std::string holder = lock.holder.empty() ? "(no name)" : Printable(lock.holder);
  std::string note = lock.holders > 0 ? OwnersText(lock) : NoteOf(lock);
  if (lock.without_spare) note = absl::StrCat("no node to spare", note.empty() ? "" : "; ", note);
  return {
      Printable(lock.name), lock.state == LockVerdict::State::kHeld ? holder : "-", SinceText(lock),
      LeftText(lock),       lock.fence == 0 ? "-" : absl::StrCat(lock.fence),       note};
}

std::string SinceText(const LockVerdict& lock) {
  if (!lock.since) return "-";
  const std::time_t seconds = SecondsOf(lock);
  std::tm time{};
  localtime_r(&seconds, &time);
  return FormatTime(time, "%Y-%m-%d %H:%M:%S");
}

std::string LeftText(const LockVerdict& lock) {
  return lock.remaining ? core::FormatDuration(*lock.remaining) : "never ends";
}

nlohmann::ordered_json LockAsJson(const LockVerdict& lock) {
  nlohmann::ordered_json json = {{"name", lock.name},       {"state", StateName(lock.state)},
                                 {"holder", nullptr},       {"since", nullptr},
                                 {"remaining_ms", nullptr}, {"fence", nullptr},
                                 {"note", NoteOf(lock)}};
  if (lock.state == LockVerdict::State::kHeld) json["holder"] = lock.holder;
  if (lock.remaining) json["remaining_ms"] = lock.remaining->count();
  if (lock.fence != 0) json["fence"] = lock.fence;
  AddHoldersToJson(lock, json);
  if (!lock.since) return json;
  const std::time_t seconds = SecondsOf(lock);
  std::tm time{};
  gmtime_r(&seconds, &time);
  json["since"] = FormatTime(time, "%Y-%m-%dT%H:%M:%SZ");
  return json;
}

absl::StatusOr<LockPage> SurveyLocks(const BlockingClient& client, const std::string& pattern,
                                     const std::function<bool(std::vector<LockVerdict>)>& take) {
  const LockCursor cursor(pattern);
  while (true) {
    absl::StatusOr<LockPage> page = client.ListLocks(cursor);
    if (!page.ok() || page->done || !take(std::exchange(page->locks, {}))) return page;
  }
}

std::chrono::milliseconds PauseAfter(std::chrono::steady_clock::time_point start,
                                     std::chrono::milliseconds usual) {
  const auto took = std::chrono::steady_clock::now() - start;
  return std::max(usual, std::chrono::ceil<std::chrono::milliseconds>(4 * took));
}

}  // namespace holdfast::cli
