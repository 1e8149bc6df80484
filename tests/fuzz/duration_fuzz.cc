// Fuzzes durations. The parser accepts exactly the documented form, and printing never overstates a
// duration.
#include "base/text.h"
#include "base/time.h"
#include "fuzz/check.h"
#include "holdfast/options.h"

namespace holdfast::fuzz::duration_fuzz {
namespace {

// Removes the unit from the end of `text` and returns its milliseconds, or 0 if there is no unit.
std::int64_t TakeUnit(std::string_view& text) {
  struct Unit {
    std::string_view name;
    std::int64_t ms;
  };
  // "ms" is asked for first, as it ends with an s as well.
  constexpr Unit kUnits[] = {{"ms", 1},        {"s", 1'000},      {"m", 60'000},
                             {"h", 3'600'000}, {"d", 86'400'000}, {"w", 604'800'000}};
  for (const Unit& unit : kUnits) {
    if (!text.ends_with(unit.name)) continue;
    text.remove_suffix(unit.name.size());
    return unit.ms;
  }
  return 0;
}

// What the documentation says, read another way than the library does. Counts no further than a
// little beyond a year, so that nothing overflows.
std::optional<milliseconds> Expected(std::string_view text) {
  if (text.empty()) return std::nullopt;
  constexpr std::int64_t kTooMuch = 2 * kWaitForever.count();
  std::int64_t total = 0;
  while (!text.empty()) {
    const std::int64_t unit = TakeUnit(text);
    const std::size_t start = text.find_last_not_of("0123456789") + 1;
    if (unit == 0 || start == text.size()) return std::nullopt;
    std::int64_t part = 0;
    for (const char c : text.substr(start)) part = std::min(part * 10 + (c - '0') * unit, kTooMuch);
    total = std::min(total + part, kTooMuch);
    text = text.substr(0, start);
  }
  if (milliseconds(total) > kWaitForever) return std::nullopt;
  return milliseconds(total);
}

void CheckParse(std::string_view text) {
  const auto parsed = core::ParseDuration(text);
  const auto expected = Expected(text);
  Check(parsed.ok() == expected.has_value(), "digits and units, up to a year, and nothing else",
        text);
  if (parsed.ok()) return Check(*parsed == *expected, "a duration is what it says", text);
  Check(parsed.status().code() == absl::StatusCode::kInvalidArgument, "the argument is wrong");
  CheckMessage(parsed.status());
}

double Number(std::string_view& text) {
  double value = -1;
  const auto end = std::from_chars(text.data(), text.data() + text.size(), value).ptr;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return value;
}

// Milliseconds of "2 min 5 s"; `step` is what the last of the units is.
double Sum(std::string_view text, double& step) {
  struct Unit {
    std::string_view name;
    double ms;
    double step;
  };
  // Fractional seconds are shown in tenths.
  constexpr Unit kUnits[] = {{" ms", 1, 1},
                             {" min", 60'000, 60'000},
                             {" s", 1'000, 1'000},
                             {" h", 3'600'000, 3'600'000},
                             {" d", 86'400'000, 86'400'000}};
  double sum = 0;
  const bool mixed = text.find(' ') != text.rfind(' ');
  while (!text.empty()) {
    const double number = Number(text);
    Check(number >= 0, "a number in front of each unit");
    bool known = false;
    for (const Unit& unit : kUnits) {
      if (known || !text.starts_with(unit.name)) continue;
      text.remove_prefix(unit.name.size());
      sum += number * unit.ms;
      step = unit.name == " s" && !mixed ? 100 : unit.step;
      known = true;
    }
    Check(known, "only known units");
    if (text.starts_with(' ')) text.remove_prefix(1);
  }
  return sum;
}

// The program shows what is left of a lease: it may be cut, but never says that there is more.
void CheckFormat(milliseconds duration) {
  const std::string text = core::FormatDuration(duration);
  Check(IsPrintable(text) && text.size() < 40, "a short text", text);
  if (duration.count() < 0 || duration > kWaitForever) return;
  const auto ms = static_cast<double>(duration.count());
  double step = 0;
  const double shown = Sum(text, step);
  Check(shown < ms + 0.001 && ms < shown + step + 0.001, "cut at its last unit", text);
}

}  // namespace

void Run(std::string_view input) {
  CheckParse(input);
  std::int64_t number = 0;
  // An empty input may have no address.
  if (!input.empty()) {
    std::memcpy(&number, input.data(), std::min(input.size(), sizeof number));
  }
  // Random numbers are large; those of interest are not.
  const std::int64_t small = number % (2 * kWaitForever.count());
  for (const std::int64_t ms : {number, small, small % 100'000}) {
    CheckFormat(milliseconds(ms));
  }
  if (small < 0) return;
  for (const char* const unit : {"ms", "s", "m", "h", "d", "w"}) {
    CheckParse(std::to_string(small) + unit);
  }
}

}  // namespace holdfast::fuzz::duration_fuzz
