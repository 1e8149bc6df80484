// `holdfast schedule` with a crontab. The expected results follow crontab(5).
#include "cli/program.h"

namespace holdfast::testing::crontab_test {
namespace {

// A local time. Sunday is weekday 0.
struct Clock {
  int minute, hour, day, month, weekday, days_left;
};
using Rule = std::function<bool(const Clock&)>;

Rule Daily(int hour, int minute, const Rule& day = [](const Clock&) { return true; }) {
  return [=](const Clock& t) { return t.hour == hour && t.minute == minute && day(t); };
}

Rule Weekday(int weekday) {
  return [=](const Clock& t) { return t.weekday == weekday; };
}

bool Always(const Clock&) { return true; }

// Tries each minute.
absl::Time FirstAfter(absl::Time time, const absl::TimeZone& zone, const Rule& rule) {
  for (std::int64_t minute = absl::ToUnixSeconds(time) / 60 + 1;; ++minute) {
    time = absl::FromUnixSeconds(minute * 60);
    const std::tm t = absl::ToTM(time, zone);
    const absl::CivilDay last = absl::CivilDay(absl::ToCivilMonth(time, zone) + 1) - 1;
    if (rule({t.tm_min, t.tm_hour, t.tm_mday, t.tm_mon + 1, t.tm_wday, last.day() - t.tm_mday})) {
      return time;
    }
  }
}

class CrontabTest : public ::testing::Test {
 protected:
  Finished CheckFile(const std::string& path, const std::string& format, const std::string& zone) {
    before_ = absl::Now();
    return RunAlone({"schedule", "--check", "--verbose", "--json", "--format", format, path},
                    {"TZ=" + zone});
  }

  Finished Check(const std::string& text, const std::string& format = "auto",
                 const std::string& host_zone = "UTC") {
    std::ofstream(file_) << text;
    return CheckFile(file_, format, host_zone);
  }

  void Keep(const Finished& end) {
    ASSERT_EQ(end.exit_status, 0) << end;
    const Json file = Json::parse(end.out);
    jobs_ = file["jobs"];
    warnings_ = file["warnings"].get<Words>();
    // The samples have the programs and users of other hosts.
    std::erase_if(warnings_, [](const std::string& warning) {
      return absl::StrContains(warning, "this host cannot start");
    });
  }

  void Load(const std::string& sample, const std::string& format = "auto") {
    Keep(CheckFile(HOLDFAST_SOURCE_DIR "/tests/cli/jobs/crontabs/" + sample, format, "UTC"));
  }

  // Returns the value of `key` of each job.
  Json All(const char* key) const {
    Json values = Json::array();
    for (const Json& job : jobs_) values.push_back(job[key]);
    return values;
  }

  Words NamesIn(const std::string& text) {
    Keep(Check(text));
    return All("name").get<Words>();
  }

  // Expects these lines for the shell, each due when its rule says.
  void ExpectJobs(const std::vector<std::pair<std::string, Rule>>& expected) const {
    ASSERT_EQ(jobs_.size(), expected.size());
    for (std::size_t i = 0; i < expected.size(); ++i) {
      const auto& [line, rule] = expected[i];
      EXPECT_EQ(jobs_[i]["command"][2], line);
      absl::TimeZone zone;
      ASSERT_TRUE(absl::LoadTimeZone(jobs_[i]["zone"].get<std::string>(), &zone));
      std::vector<absl::Time> next;
      for (const std::string& text : jobs_[i]["next"].get<Words>()) {
        ASSERT_TRUE(absl::ParseTime(absl::RFC3339_sec, text, &next.emplace_back(), nullptr));
      }
      // A time may pass while the program starts.
      absl::Time first = FirstAfter(before_, zone, rule);
      while (first < next.at(0) && first <= absl::Now()) first = FirstAfter(first, zone, rule);
      const absl::Time second = FirstAfter(first, zone, rule);
      EXPECT_THAT(next, ElementsAre(first, second, FirstAfter(second, zone, rule))) << line;
    }
  }

  TempDir folder_;
  const std::string file_ = folder_.File("crontab");
  absl::Time before_;
  Json jobs_;
  Words warnings_;
};

TEST_F(CrontabTest, TheMainSystemCrontab) {
  Load("system", "system-crontab");
  const std::string unless = "test -x /usr/sbin/anacron || { cd / && run-parts --report /etc/cron.";
  ExpectJobs({{"cd / && run-parts --report /etc/cron.hourly",
               [](const Clock& t) { return t.minute == 17; }},
              {unless + "daily; }", Daily(6, 25)},
              {unless + "weekly; }", Daily(6, 47, Weekday(0))}});
  EXPECT_EQ(All("user"), Json({"root", "root", "root"}));
  EXPECT_EQ(jobs_[2]["env"]["PATH"],
            "/usr/local/sbin:/usr/local/bin:/sbin:/bin:/usr/sbin:/usr/bin");
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(CrontabTest, LinesOfPackages) {
  Load("packages", "system-crontab");
  ExpectJobs(
      {{"test -x /usr/bin/certbot -a \\! -d /run/systemd/system && certbot -q renew",
        [](const Clock& t) { return t.minute == 0 && t.hour % 12 == 0; }},
       {"[ -x /usr/lib/php/sessionclean ] && /usr/lib/php/sessionclean",
        [](const Clock& t) { return t.minute % 30 == 9; }},
       {"if [ $(date +%d) -le 7 ]; then /usr/share/mdadm/checkarray --cron; fi",
        Daily(0, 57, Weekday(0))},
       {"command -v sa1 > /dev/null && sa1 1 1", [](const Clock& t) { return t.minute % 10 == 5; }},
       {"/srv/app/bin/rotate", Daily(0, 0)}});
  EXPECT_EQ(All("user"), Json({"root", "www-data", "root", "root", "deploy"}));
  // Names must never change: hosts with different names for a job would each run it.
  EXPECT_EQ(All("name"), Json({"certbot-b95105e5", "sessionclean-98eba291", "checkarray-f53637e0",
                               "sa1-f6283fb0", "rotate-08cd9b9a"}));
}

TEST_F(CrontabTest, LinesOfFrameworks) {
  Load("frameworks");
  ExpectJobs(
      {{"cd /srv/shop && php artisan schedule:run >> /dev/null 2>&1", Always},
       {"/usr/bin/php8.2 /srv/store/bin/magento cron:run 2>&1 | grep -v \"Ran jobs\" >> "
        "/srv/cron.log",
        Always},
       {"/bin/bash -l -c 'cd /srv/blog && RAILS_ENV=production bundle exec rake feeds:fetch'",
        [](const Clock& t) { return t.hour == 4 && t.minute % 20 == 0; }}});
  EXPECT_EQ(All("name"), Json({"artisan-47b37b53", "magento-fa9a9bb1", "rake-d5d4d102"}));
  EXPECT_EQ(All("dir"), Json({"~", "~", "~"}));
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(CrontabTest, VariablesApplyToLaterLines) {
  Load("variables");
  ExpectJobs({{"./before", Daily(1, 0)},
              {"echo $PLAIN \"${SPACED}\" ~", Daily(2, 0)},
              {"./after &>/dev/null", Daily(3, 0)}});
  Json env = {{"SHELL", "/bin/sh"}};
  EXPECT_EQ(jobs_[0]["env"], env);
  env.update({{"PLAIN", "one two"},
              {"SPACED", "three"},
              {"DOUBLE", "  kept  "},
              {"SINGLE", "say \"hi\""},
              {"EMPTY", ""},
              {"BARE", ""},
              {"ODD NAME", "a=b"}});
  EXPECT_EQ(jobs_[1]["env"], env);
  env.update({{"PLAIN", "changed"}, {"SHELL", "/bin/bash"}});
  EXPECT_EQ(jobs_[2]["env"], env);
  EXPECT_EQ(jobs_[1]["command"][0], "/bin/sh");
  EXPECT_EQ(jobs_[2]["command"][0], "/bin/bash");
}

TEST_F(CrontabTest, APercentSignBeginsTheInput) {
  Load("percent");
  ExpectJobs({{"mail -s \"It's 10pm\" joe",
               Daily(22, 0, [](const Clock& t) { return t.weekday % 6 != 0; })},
              {"tar cf /backup/$(date +%F).tar /srv", Daily(4, 0)},
              {"cat", Daily(5, 0)},
              {"cat ", Daily(6, 0)},
              {"printf 'a\\tb' # a comment is part of the command", Daily(7, 0)}});
  EXPECT_EQ(All("input"),
            Json({"Joe,\n\nWhere are your kids?\n", nullptr, "50% done\\n\n", nullptr, nullptr}));
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(CrontabTest, OnlyCronTzSetsTheZone) {
  Load("zones");
  ExpectJobs(
      {{"./in-utc", Daily(9, 30)}, {"./in-tokyo", Daily(9, 30)}, {"./in-new-york", Daily(9, 30)}});
  EXPECT_EQ(All("zone"), Json({"UTC", "Asia/Tokyo", "America/New_York"}));
  EXPECT_EQ(jobs_[2]["env"]["TZ"], "Europe/Berlin");
  EXPECT_EQ(Check("@daily ./a\n", "auto", "Europe/London").exit_status, 78);
  Keep(Check("CRON_TZ=UTC\n@daily ./a\n", "auto", "Europe/London"));
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(CrontabTest, NicknamesAndWhatHasNoMeaningForAFleet) {
  Load("nicknames");
  EXPECT_THAT(warnings_, ElementsAre(MatchesRegex(".*:1: MAILTO has no effect.*onFailure.*")));
  ASSERT_EQ(jobs_.size(), 6U);
  EXPECT_THAT(jobs_[5]["next"][0].get<std::string>(), HasSubstr("-01-01T00:00:00"));
  jobs_.erase(5);  // Trying each minute of three years would take seconds.
  ExpectJobs({{"./hourly", [](const Clock& t) { return t.minute == 0; }},
              {"./daily", Daily(0, 0)},
              {"./midnight", Daily(0, 0)},
              {"./weekly", Daily(0, 0, Weekday(0))},
              {"./monthly", Daily(0, 0, [](const Clock& t) { return t.day == 1; })}});
}

TEST_F(CrontabTest, ListsRangesStepsAndNames) {
  Load("fields");
  ExpectJobs(
      {{"./every-other-hour", [](const Clock& t) { return t.minute == 23 && t.hour % 2 == 0; }},
       {"./sunday", Daily(4, 5, Weekday(0))},
       {"./either-day",
        Daily(4, 30, [](const Clock& t) { return t.day == 1 || t.day == 15 || t.weekday == 5; })},
       {"./both-days",
        Daily(0, 0, [](const Clock& t) { return t.day % 2 == 1 && t.weekday == 1; })},
       {"./first-quarter", [](const Clock& t) {
          const bool hour = (t.hour >= 8 && t.hour <= 10) || t.hour == 14;
          return t.minute == 0 && hour && t.month <= 3 && t.weekday % 6 != 0;
        }}});
}

TEST_F(CrontabTest, FormsOfOtherSchedulers) {
  Load("extensions");
  ExpectJobs({{"./last-day", Daily(23, 0, [](const Clock& t) { return t.days_left == 0; })},
              {"./last-friday",
               Daily(18, 0, [](const Clock& t) { return t.weekday == 5 && t.days_left < 7; })},
              {"./second-monday",
               Daily(9, 0, [](const Clock& t) { return t.weekday == 1 && (t.day - 1) / 7 == 1; })},
              {"./at-night",
               [](const Clock& t) { return t.minute % 20 == 0 && (t.hour >= 22 || t.hour <= 1); }},
              {"./saturday", Daily(12, 0, Weekday(6))},
              {"./interval", [](const Clock& t) { return t.minute == 0 && t.hour % 2 == 0; }}});
}

TEST_F(CrontabTest, CommentsSetNamesAndKeys) {
  Load("settings");
  ExpectJobs(
      {{"./backup.sh", Daily(2, 0)}, {"./sync.sh", Daily(4, 0)}, {"./sync.sh", Daily(16, 0)}});
  EXPECT_EQ(All("name"), Json({"backup", "sync.sh-ec10adf2", "sync.sh-b1a70822"}));
  EXPECT_EQ(All("timeout_ms"), Json({3'600'000, 600'000, 600'000}));
  EXPECT_EQ(All("overlap"), Json({"skip", "allow", "allow"}));
  EXPECT_EQ(All("enabled"), Json({true, true, true}));
  EXPECT_EQ(All("retries"), Json({2, 0, 0}));
  EXPECT_EQ(jobs_[0]["on_failure"], Json({"/bin/sh", "-c", "./page.sh 'no backup'"}));
}

TEST_F(CrontabTest, NamesSurviveEdits) {
  const Words names = NamesIn("0 1 * * * ./a\n0 2 * * * ./b\n0 3 * * * ./b\n");
  ASSERT_EQ(names.size(), 3U);
  EXPECT_THAT(NamesIn("X=1\n0\t3 * * * ./b \n0 2 * * * ./b\n# c\n@hourly ./a\n"),
              ElementsAre(names[2], names[1], names[0]));
  EXPECT_THAT(NamesIn("# holdfast: name=new\n@daily ./a\n@hourly ./a\n"),
              ElementsAre("new", names[0]));
  const Words alike = NamesIn("DB=x\n@daily ./a\nDB=y\n@daily ./a\n@daily ./a\n");
  ASSERT_EQ(alike.size(), 3U);
  EXPECT_EQ(alike[2], alike[1] + "-2");
  EXPECT_THAT(NamesIn("DB=y\n@daily ./a\nDB=x\n@daily ./a\n"), ElementsAre(alike[1], alike[0]));
  EXPECT_THAT(NamesIn("@daily PASS='my hunter2 x' ./a\n"), ElementsAre(MatchesRegex("job-.{8}")));
}

TEST_F(CrontabTest, ALineThatMayNameAUserNeedsAFormat) {
  const std::string text = "@daily ./a\n@daily root ./b\n";
  const Finished end = Check(text);
  EXPECT_EQ(end.exit_status, 78);
  EXPECT_THAT(end.out, MatchesRegex(".*:2: .*--format system-crontab.*--format crontab.*"));
  Keep(Check(text, "crontab"));
  EXPECT_EQ(jobs_[1]["command"][2], "root ./b");
  EXPECT_THAT(Check(text, "system-crontab").out, HasSubstr(":1: a system crontab has a user"));
  EXPECT_THAT(Check(text, "yaml").out, HasSubstr(":1: not YAML"));
  EXPECT_EQ(Check(text, "cron").exit_status, 64);
}

TEST_F(CrontabTest, WhatIsProbablyMeantOtherwiseGetsAWarning) {
  const std::pair<std::string, std::string> doubts[] = {
      {"@daily no-such-user ./a", "--format system-crontab"},
      {"@daily date +%F", "for a percent sign, write \\%"},
      {"@daily ls\xC2\xA0-l", "no-break space"},
      {"@daily echo a\\\\b", "Debian's cron passes only one backslash"},
      {"@daily -n ./a", "-n has no effect"},
      {"PATH=$PATH:/opt\n@daily ./a", "not expanded"},
      {"A=b # c\n@daily ./a", "part of the value"},
      {"TZ=Asia/Tokyo\n@daily ./a", "add CRON_TZ=Asia/Tokyo"},
      {"cron_tz=Asia/Tokyo\n@daily ./a", "did you mean CRON_TZ?"},
      {"RANDOM_DELAY=10\n@daily ./a", "spread="},
      {"# holdfast: name=c\n#@daily ./a\n@daily ./b", ":3: the settings of line 1 do not apply"},
      {"0 9 * * mon fri /bin/true", "'fri' is not part of the times"},
      {"@daily ./a\nCRON_TZ=Asia/Tokyo\nA=b", ":2: the line has no effect"},
      {"CRONTZ=Asia/Tokyo\n@daily ./a", "did you mean CRON_TZ?"},
      {"# holdfst: size=2\n@daily ./a", "begin it with # holdfast:"},
      {"PATH=/nothing\n@daily cat a b", ":2: 'cat' is not in the PATH that this file sets"},
      {"MAILTO=\n", "there are no jobs"},
      {"0 0 31 2 * ./a", "never comes, so the job is disabled"},
      {"*/90 1,2-9/48 * * * ./a", "means \"*/60 1,2-9/24 * * *\""},
      {"LOGNAME=a\n@daily ./a", "LOGNAME is ignored"},
  };
  for (const auto& [text, warning] : doubts) {
    Keep(Check(text));
    EXPECT_THAT(warnings_, ElementsAre(HasSubstr(warning))) << text;
  }
}

TEST_F(CrontabTest, WhatOnlyResemblesAMistakeGetsNoWarning) {
  for (const char* text :
       {"# holdfast: name=c\n#@daily ./a\n\n@daily ./b",
        "# holdfast: name=c\n#@daily ./a\n# holdfast: name=d\n@daily ./b",
        "0 9 * * mon monitor --all", "# holdfast: name=a\n@every 1h 7z a", "CRON_ID=1\n@daily ./a",
        "# holdfast runs these\n@daily ./a", "PATH=/nothing\n@daily echo a"}) {
    Keep(Check(text));
    EXPECT_THAT(warnings_, IsEmpty()) << text;
  }
}

TEST_F(CrontabTest, MistakesAreNamedWithTheirLine) {
  const std::pair<std::string, std::string> mistakes[] = {
      {"\n61 * * * * ./a", ":2: cron times"},
      {"* * * * ./a", ":1: a job needs five time fields and a command"},
      {"0 0 12 * * ? ./a", ":1: the line has more than five time fields"},
      {"0 0 12 ? * MON-FRI ./a", ":1: the line has more than five time fields"},
      {"0 9 * * mon - fri /bin/true", ":1: a range or a list of times has no blanks"},
      {"0 9 * * 1 ,5 /bin/true", ":1: a range or a list of times has no blanks"},
      {"@daily %a", ":1: the job has no command"},
      {"@daily ./a \\\n  --all", ":1: the line ends with a backslash"},
      {"@daily -q ./a", ":1: options before the command"},
      {"export A=b\n@daily ./a", ":1: a variable is set without export"},
      {"m h dom mon dow command\n@daily ./a", ":1: not a line of a crontab"},
      {"A=\"b\n@daily ./a", ":1: A: the closing quotation mark is missing"},
      {"A=\"b\" # c\n@daily ./a", ":1: A: the line goes on"},
      {"SHELL=/bin/bash -l\n@daily ./a", ":1: SHELL: must be a program"},
      {"CRON_TZ=Mars\n@daily ./a", ":1: CRON_TZ: time zone"},
      {"@every 1h 30m ./a", ":1: the line can be read in two ways: '30m'"},
      {"@every 1h 30 min ./a", ":1: the line can be read in two ways: '30'"},
      {"0 0 32 2 * ./a", ":1: cron times"},
      {"# holdfast: timout=1h\n@daily ./a", ":1: unknown key 'timout' (did you mean 'timeout'?)"},
      {"# holdfast: ttl=5000\n@daily ./a", ":1: ttl: needs a unit"},
      {"# holdfast: name=a b\n@daily ./a", ":1: a holdfast comment has key=value pairs"},
      {"# holdfast: name= timeout=1h\n@daily ./a", ":1: a holdfast comment has key=value pairs"},
      {"# holdfast: name=a, ttl=5s\n@daily ./a", ":1: a holdfast comment has key=value pairs"},
      {"# holdfast: name=a name=b\n@daily ./a", ":1: key 'name' is given twice"},
      {"# holdfast: name=a\n\n@daily ./a", ":1: a holdfast comment must stand directly above"},
      {"@daily ./a\n# holdfast: name=a", ":2: a holdfast comment must stand directly above"},
      {"@daily ./a # holdfast: name=a", ":1: a holdfast comment must stand on a line of its own"},
      {"# holdfast-defaults: name=a\n@daily ./a", ":1: unknown key 'name' in the defaults"},
      {"#holdfast: name=a\n@daily ./a\n#holdfast: name=a\n@daily ./b", ":3: name: is given twice"},
      {"@daily echo K\xF6ln", ":1: a character that is not UTF-8; save the file as UTF-8"},
      {"@daily ./a\n# b\r@daily ./b\n", ":2: a carriage return"},
      {"# a\r@daily ./b\r", ":1: a carriage return"},
      {"# holdfast: name=K\xF6ln\n@daily ./a", ":1: a character that is not UTF-8"},
      {std::string("\xFF\xFE@\0d\0", 6), ":1: a character that is not UTF-8"},
      {std::string("#\0a\0", 4), ":1: a null byte; save the file as UTF-8"},
      {"@daily ./a\n\u00a0@daily ./b", ":2: a no-break space"},
      {"@daily\u00a0./a", ":1: a no-break space"},
      {"@daily \u00a0./a", ":1: a no-break space"},
      {"CRON_TZ\u00a0=Asia/Tokyo\n@daily ./a", ":1: a no-break space"},
      {"A = \u00a0b\n@daily ./a", ":1: a no-break space"},
      {"#\u00a0holdfast: name=a\n@daily ./a", ":1: a no-break space"},
      {"# holdfast: name=a\u00a0\n@daily ./a", ":1: a no-break space"},
      {"# holdfast: name=a\n#\u00a0@daily ./a\n@daily ./b", ":2: a no-break space"},
      {"@daily ./a\nCRON_TZ\ufeff=Asia/Tokyo\n@daily ./b", ":2: a byte order mark"},
  };
  for (const auto& [text, problem] : mistakes) {
    const Finished end = Check(text);
    EXPECT_EQ(end.exit_status, 78) << text;
    EXPECT_THAT(end.out, HasSubstr(problem)) << text;
  }
}

TEST_F(CrontabTest, JoinedFilesMayEachBeginWithAByteOrderMark) {
  const Finished end = Check("\ufeff@daily ./a\n\ufeff# holdfast: name=second\n@daily ./b\n");
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("second"));
}

TEST_F(CrontabTest, ProseMayHaveANoBreakSpaceEvenBelowSettings) {
  const Finished end = Check("# holdfast: name=report\n# Taille 10\u00a0Go\n@daily ./a\n");
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("report"));
}

TEST_F(CrontabTest, ItDoesNotMatterHowTheFileWasSaved) {
  const std::string text = "A = b\n# holdfast: timeout=1h\n30 4 1 jan * ./a\n@yearly ./b\n";
  const auto with = [&](const char* from, const char* to) {
    return absl::StrReplaceAll(text, {{from, to}});
  };
  const auto understood = [&](const std::string& saved) {
    Keep(Check(saved));
    return Json({All("name"), All("command"), All("env"), All("timeout_ms"), warnings_});
  };
  const Json expected = understood(text);
  for (const std::string& saved :
       {with("\n", "\r\n"), with("\n", " \t\n  "), with(" ", "\t"), "# Attention\u00a0!\n" + text,
        with("jan", "JAN"), with("yearly", "YEARLY"), with("# holdfast", "#Holdfast"),
        "\xEF\xBB\xBF" + text, "# K\xF6ln\n" + text, text.substr(0, text.size() - 1)}) {
    EXPECT_EQ(understood(saved), expected) << saved;
  }
}

}  // namespace
}  // namespace holdfast::testing::crontab_test
