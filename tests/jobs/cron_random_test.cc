// The times of jobs against a slow walk through all minutes or days.
#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "jobs/cron_texts.h"
#include "support/googletest.h"

namespace holdfast::testing::cron_random_test {
namespace {

constexpr std::uint32_t kSeed = 20'270'328;

// A field whose numbers are known without a parser.
struct RandomField {
  std::string text;
  std::set<int> numbers;
  bool has_star = false;
  std::function<bool(absl::CivilDay)> marked = [](absl::CivilDay) { return false; };
};

int Pick(std::mt19937& random, int low, int high) {
  return low + static_cast<int>(random() % static_cast<std::uint32_t>(high - low + 1));
}

RandomField Star(std::mt19937& random, int low, int high) {
  const int step = random() % 2 == 0 ? 1 : Pick(random, 1, high - low);
  RandomField field = {step == 1 ? "*" : "*/" + std::to_string(step), {}, true};
  for (int i = low; i <= high; i += step) field.numbers.insert(i);
  return field;
}

RandomField Everything(const char* text, int low, int high) {
  RandomField field = {text, {}, true};
  for (int i = low; i <= high; ++i) field.numbers.insert(i);
  return field;
}

// Ranges wrap if their end is lower. The step of an item such as `5/3` goes on to the field's end.
RandomField List(std::mt19937& random, int low, int high) {
  RandomField field;
  for (int items = Pick(random, 1, 3); items > 0; --items) {
    const int first = Pick(random, low, high);
    // Two kinds of items are left out, because they can be read in two ways.
    const bool is_open = random() % 4 == 0 && high != 6;
    const int last = is_open ? high : Pick(random, low, high);
    const int step = last < first && high == 31 ? 1 : Pick(random, 1, 5);
    absl::StrAppend(&field.text, field.text.empty() ? "" : ",", first,
                    is_open ? "" : absl::StrCat("-", last), "/", step);
    for (int value = first, walked = 0;; value = value == high ? low : value + 1) {
      if (walked++ % step == 0) field.numbers.insert(value);
      if (value == last) break;
    }
  }
  return field;
}

// These are minute, hour, day of month, month and day of week.
using RandomFields = std::array<RandomField, 5>;

RandomFields MakeFields(std::mt19937& random) {
  const auto any = [&](std::uint32_t stars_of_4, int low, int high) {
    return random() % 4 < stars_of_4 ? Star(random, low, high) : List(random, low, high);
  };
  return {any(1, 0, 59), any(1, 0, 23), any(3, 1, 31), Everything("*", 1, 12), any(3, 0, 6)};
}

std::string Joined(const RandomFields& fields) {
  std::string text;
  for (const RandomField& field : fields) text += field.text + " ";
  return text;
}

int Weekday(absl::CivilDay day) {
  return static_cast<int>((day - absl::CivilDay(1899, 12, 31)) % 7);  // That was a Sunday.
}

bool MatchesDay(const RandomFields& fields, absl::CivilDay at) {
  const auto& [minute, hour, day, month, weekday] = fields;
  if (!month.numbers.contains(at.month())) return false;
  const bool by_day = day.numbers.contains(at.day()) || day.marked(at);
  const bool by_week = weekday.numbers.contains(Weekday(at)) || weekday.marked(at);
  return !day.has_star && !weekday.has_star ? by_day || by_week : by_day && by_week;
}

bool Matches(const RandomFields& fields, absl::CivilMinute at) {
  return fields[0].numbers.contains(at.minute()) && fields[1].numbers.contains(at.hour()) &&
         MatchesDay(fields, absl::CivilDay(at));
}

// What the clocks of a place show in each minute around a change.
struct Clocks {
  const char* zone;
  sys_seconds start;
  std::vector<absl::CivilMinute> shown;
};

Clocks Watch(const char* zone, const char* day) {
  absl::TimeZone place;
  EXPECT_TRUE(absl::LoadTimeZone(zone, &place)) << zone;
  Clocks clocks = {zone, At(std::string(day) + " 00:00") - 48h, {}};
  for (int i = 0; i < 5 * 24 * 60; ++i) {
    const absl::Time time = ToAbslTime(clocks.start + std::chrono::minutes(i));
    clocks.shown.emplace_back(place.At(time).cs);
  }
  EXPECT_NE(clocks.shown.back() - clocks.shown.front(), 5 * 24 * 60 - 1) << "no change in " << zone;
  return clocks;
}

std::vector<Clocks> WatchAll() {
  return {Watch("Europe/Berlin", "2027-03-28"),       Watch("Europe/Berlin", "2027-10-31"),
          Watch("America/New_York", "2027-03-14"),    Watch("America/New_York", "2027-11-07"),
          Watch("Australia/Lord_Howe", "2027-04-03"), Watch("Australia/Lord_Howe", "2027-10-02"),
          Watch("Antarctica/Troll", "2027-03-28"),    Watch("Antarctica/Troll", "2027-10-31"),
          Watch("America/Santiago", "2027-04-04"),    Watch("America/Santiago", "2027-09-05"),
          Watch("Asia/Beirut", "2027-03-27"),         Watch("Asia/Beirut", "2027-10-30"),
          Watch("America/St_Johns", "2006-10-29"),    Watch("Pacific/Apia", "2011-12-30")};
}

// Runs cron(8)'s rule minute by minute: jobs by real time look at the clocks, and all others at
// each time that the clocks reach or pass for the first time.
std::vector<sys_seconds> SlowDue(const RandomFields& fields, const Clocks& clocks) {
  const bool by_real_time = fields[0].has_star || fields[1].has_star;
  std::vector<sys_seconds> due;
  absl::CivilMinute latest = clocks.shown[0];
  for (std::size_t i = 1; i < clocks.shown.size(); ++i) {
    bool is_due = by_real_time && Matches(fields, clocks.shown[i]);
    while (!by_real_time && latest < clocks.shown[i]) is_due |= Matches(fields, ++latest);
    if (is_due) due.push_back(clocks.start + std::chrono::minutes(i));
  }
  return due;
}

void ExpectSameAsSlow(const RandomFields& fields, const Clocks& clocks, std::mt19937& random) {
  SCOPED_TRACE(Joined(fields) + "in " + clocks.zone);
  const std::vector<sys_seconds> due = SlowDue(fields, clocks);
  const CronTimes times = MustParse(Joined(fields), clocks.zone);
  sys_seconds at = clocks.start;
  for (const sys_seconds expected : due) {
    at = times.After(at);
    ASSERT_EQ(Text(at), Text(expected));
  }
  ASSERT_GE(times.After(at), clocks.start + std::chrono::minutes(clocks.shown.size()));
  for (int i = 0; i < 20 && !due.empty(); ++i) {
    const auto span = static_cast<std::uint32_t>((due.back() - clocks.start).count());
    at = clocks.start + std::chrono::seconds(random() % span);
    ASSERT_EQ(Text(times.After(at)), Text(*std::upper_bound(due.begin(), due.end(), at)))
        << "after " << Text(at);
  }
}

TEST(CronRandomTest, AfterFindsWhatAWalkByMinutesFinds) {
  SCOPED_TRACE("seed " + std::to_string(kSeed));
  std::mt19937 random(kSeed);
  for (const Clocks& clocks : WatchAll()) {
    for (int i = 0; i < 100 && !HasFatalFailure(); ++i) {
      ExpectSameAsSlow(MakeFields(random), clocks, random);
    }
  }
}

// Whether no day from Monday to Friday of its month is nearer to `target` than `day` is.
bool IsNearestWorkday(absl::CivilDay day, absl::CivilDay target) {
  for (const int distance : {0, -1, 1, -2, 2}) {
    const absl::CivilDay near = target + distance;
    if (near.month() == target.month() && Weekday(near) % 6 != 0) return near == day;
  }
  return false;
}

RandomField MarkedDay(std::mt19937& random) {
  const int n = Pick(random, 1, 30);
  const std::array<RandomField, 4> forms = {{
      {"L", {}, false, [](absl::CivilDay day) { return (day + 1).day() == 1; }},
      {absl::StrCat("L-", n),
       {},
       false,
       [n](absl::CivilDay day) { return day + n + 1 == absl::CivilMonth(day) + 1; }},
      {"LW",
       {},
       false,
       [](absl::CivilDay day) {
         return IsNearestWorkday(day, absl::CivilDay(absl::CivilMonth(day) + 1) - 1);
       }},
      {absl::StrCat(n, "W"),
       {},
       false,
       [n](absl::CivilDay day) {
         const absl::CivilDay target(day.year(), day.month(), n);
         return target.month() == day.month() && IsNearestWorkday(day, target);
       }},
  }};
  return forms[random() % forms.size()];
}

RandomField MarkedWeekday(std::mt19937& random) {
  constexpr std::array<const char*, 8> kNames = {"sun",   "Monday", "TUE",      "wednesday",
                                                 "thurs", "fri",    "SATURDAY", "sunday"};
  const int weekday = Pick(random, 0, 7), nth = Pick(random, 0, 5);
  const std::string name =
      random() % 2 == 0 ? kNames[static_cast<std::size_t>(weekday)] : std::to_string(weekday);
  return {nth == 0 ? name + "L" : absl::StrCat(name, "#", nth), {}, false, [=](absl::CivilDay day) {
            const auto in_month = [&](int weeks) {
              return (day + 7 * weeks).month() == day.month();
            };
            return Weekday(day) == weekday % 7 &&
                   (nth == 0 ? !in_month(1) : in_month(1 - nth) && !in_month(-nth));
          }};
}

// Returns `?`, a star, a list, `marked`, or `marked` at the end of a list.
RandomField AnyDays(std::mt19937& random, int low, int high, const RandomField& marked) {
  const int kind = Pick(random, 0, 5);
  if (kind == 0) return Everything("?", low, high);
  if (kind == 1) return Star(random, low, high);
  if (kind > 3) return marked;
  RandomField list = List(random, low, high);
  if (kind == 2) return list;
  return {list.text + "," + marked.text, list.numbers, false, marked.marked};
}

// Compares the first due days. The 28 years from 2001 on have every kind of month.
void ExpectSameDaysAsSlow(const RandomFields& fields, int& refused) {
  SCOPED_TRACE(Joined(fields));
  const auto times = CronTimes::Parse(Joined(fields));
  const absl::CivilDay start(2001);
  const sys_seconds midnight = At("2001-01-01 00:00");
  sys_seconds at = midnight - 1s;
  int found = 0;
  for (absl::CivilDay day = start; day.year() < 2029 && found < 30; ++day) {
    if (!MatchesDay(fields, day)) continue;
    ASSERT_TRUE(times.ok()) << times.status();
    at = times->After(at);
    ASSERT_EQ(Text(at), Text(midnight + std::chrono::days(day - start)));
    ++found;
  }
  ASSERT_EQ(times.ok(), found > 0);
  refused += found == 0 ? 1 : 0;
}

TEST(CronRandomTest, AfterFindsWhatAWalkByDaysFinds) {
  SCOPED_TRACE("seed " + std::to_string(kSeed));
  std::mt19937 random(kSeed);
  const RandomField zero = {"0", {0}};
  int refused = 0;
  for (int i = 0; i < 1'000 && !HasFatalFailure(); ++i) {
    ExpectSameDaysAsSlow({zero, zero, AnyDays(random, 1, 31, MarkedDay(random)),
                          i % 2 == 0 ? Star(random, 1, 12) : List(random, 1, 12),
                          AnyDays(random, 0, 6, MarkedWeekday(random))},
                         refused);
  }
  EXPECT_GT(refused, 0) << "no schedule that never comes was tried";
}

// Any time from `time` up to the next due time has the same next due time.
void ExpectMonotone(const CronTimes& times, sys_seconds time, std::mt19937_64& random) {
  const sys_seconds due = times.After(time);
  ASSERT_GT(due, time);
  const auto between =
      std::chrono::seconds(random() % static_cast<std::uint64_t>((due - time).count()));
  ASSERT_EQ(times.After(time + between), due) << Text(time) << " + " << between.count() << " s";
  ASSERT_EQ(times.After(due - 1s), due) << Text(time);
  ASSERT_GT(times.After(due), due) << Text(time);
}

TEST(CronRandomTest, AfterIsMonotoneInAllCenturies) {
  SCOPED_TRACE("seed " + std::to_string(kSeed));
  std::mt19937 random(kSeed);
  std::mt19937_64 far(kSeed);
  const sys_seconds first = At("0001-01-01 00:00");
  const auto span = static_cast<std::uint64_t>((At("9950-01-01 00:00") - first).count());
  for (const char* zone :
       {"UTC", "Europe/Berlin", "America/Juneau", "Asia/Manila", "Africa/Monrovia",
        "Africa/Casablanca", "Australia/Lord_Howe", "Pacific/Kwajalein"}) {
    for (int i = 0; i < 1'000 && !HasFatalFailure(); ++i) {
      const std::string fields = Joined(MakeFields(random));
      SCOPED_TRACE(fields + "in " + zone);
      const CronTimes times = MustParse(fields, zone);
      ExpectMonotone(times, first + std::chrono::seconds(far() % span), far);
      ExpectMonotone(times, At("1840-01-01 00:00") + std::chrono::seconds(far() % 8'000'000'000),
                     far);
    }
  }
}

}  // namespace
}  // namespace holdfast::testing::cron_random_test
