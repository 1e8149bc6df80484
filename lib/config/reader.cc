#include "config/reader.h"

#include <algorithm>
#include <cmath>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/text.h"
#include "base/time.h"
#include "redis/core/limits.h"

namespace holdfast::config {
namespace {

using std::chrono::milliseconds;

std::string NoDuration(const Row& row) {
  return absl::StrCat("must be a duration from ", TimeBounds(row),
                      ", such as 500ms, 10s, 2m, 1h, 1d or 2w");
}

// Offers only the readings of `number` that `row` would accept.
std::string MissingUnit(std::int64_t number, const Row& row) {
  const auto fits = [&row](std::int64_t time) { return time >= row.low && time <= row.high; };
  std::vector<std::string> readings;
  if (fits(number)) readings.push_back(absl::StrCat(number, "ms for milliseconds"));
  if (fits(number * 1'000)) readings.push_back(absl::StrCat(number, "s for seconds"));
  if (readings.empty()) return "needs a unit, and " + NoDuration(row);
  return "needs a unit: write " + absl::StrJoin(readings, ", or ");
}

// Sets the target of a row. Each function returns what is wrong with the value, or "".
struct Setter {
  const ConfigValue& value;
  const Row& row;
  bool needs_unit = false;

  std::string operator()(std::string* to) const {
    if (value.kind == ConfigValue::kNull) return "has no value";
    if (value.kind != ConfigValue::kText) return "must be a text";
    if (row.low == kWord && !core::CheckClientName(value.text).ok()) {
      return "must be printable ASCII without spaces";
    }
    const bool plain = std::ranges::none_of(value.text, absl::ascii_iscntrl);
    if (row.high != 0 && (std::ssize(value.text) > row.high || !plain)) {
      return absl::StrCat("must be a text of at most ", row.high,
                          " bytes without control characters");
    }
    *to = value.text;
    return "";
  }

  // A list, or a single text.
  std::string operator()(std::vector<std::string>* to) const {
    const bool is_list = value.kind == ConfigValue::kList;
    for (const ConfigValue& item : is_list ? value.children : std::vector{value}) {
      std::string problem = Setter{item, row}(&to->emplace_back());
      if (!problem.empty()) return problem;
    }
    return "";
  }

  std::string operator()(bool* to) const {
    const std::optional<bool> flag = FlagOf(value);
    if (value.quoted || !flag) return "must be true or false";
    *to = *flag;
    return "";
  }

  // All real numbers among the options are shares with these bounds.
  std::string operator()(double* to) const {
    const double number = core::ParseNumber<double>(value.text).value_or(-1);
    if (!(number >= 0 && number <= 0.5)) return "must be a number from 0 to 0.5";
    *to = number;
    return "";
  }

  // A whole number.
  template <class Number>
  std::string operator()(Number* to) const {
    const auto number = WholeNumber(value);
    if (!number || *number < row.low || *number > row.high) {
      return absl::StrCat("must be a whole number from ", row.low, " to ", row.high);
    }
    *to = static_cast<Number>(*number);
    return "";
  }

  // A text with a unit, or a number of milliseconds. 0 may always say that what is off stays off.
  std::string operator()(milliseconds* to) const {
    const auto number = WholeNumber(value);
    if (needs_unit && number.value_or(0) != 0) return MissingUnit(*number, row);
    const auto time = number ? milliseconds(*number) : core::ParseDuration(value.text);
    const bool stays_off = number == 0 && to->count() == 0;
    if (!time.ok() || time->count() > row.high || (time->count() < row.low && !stays_off)) {
      return NoDuration(row);
    }
    *to = *time;
    return "";
  }

  // No variable: the setting has no effect.
  std::string operator()(const auto& /*other*/) const { return ""; }
};

// Returns the key that was probably meant by `unknown`, or "". It begins with the same letter, so
// it does not say the opposite, as `enableX` and `disableX` do.
std::string NearestKey(const std::string& unknown, const Table& table) {
  std::string nearest;
  std::size_t fewest = std::string::npos;
  if (unknown.size() > 40) return "";  // Comparing takes time by the product of the sizes.
  for (const Row& row : table) {
    if ((unknown[0] | ' ') != (row.key[0] | ' ')) continue;
    const std::string key = absl::AsciiStrToLower(core::ToAbsl(row.key));
    const std::size_t typos = core::EditDistance(absl::AsciiStrToLower(unknown), key);
    if (typos >= fewest || 3 * typos > std::max(key.size(), unknown.size())) continue;
    fewest = typos;
    nearest = row.key;
  }
  return nearest;
}

// Whether `entry` turns TLS on or has a certificate, at any depth.
bool AsksForTls(const ConfigValue& entry) {
  const bool is_set = entry.kind > ConfigValue::kText || !entry.text.empty();
  if (entry.key == "tls" || entry.key == "ssl") return is_set && FlagOf(entry) != false;
  constexpr std::string_view kCertificateKeys[] = {"ca", "caFile", "cert", "certFile"};
  if (std::ranges::contains(kCertificateKeys, entry.key)) return is_set;
  return std::ranges::any_of(entry.children, AsksForTls);
}

// `socket` is read later, so it would turn TLS off again.
void CheckSocketKeepsTls(const ConfigValue& map, ConfigReader& reader) {
  if (!map.Has("tls") || !map.Has("socket") || reader.overrides().replaces_servers) return;
  const ConfigValue* const inner = map.Find("socket")->Find("tls");
  if (inner == nullptr || FlagOf(*inner) != false || !AsksForTls(*map.Find("tls"))) return;
  reader.Report(*inner, "is false in `socket`, but turned on beside it: remove one of the two");
}

}  // namespace

std::optional<std::int64_t> WholeNumber(const ConfigValue& value) {
  std::string word = value.text.substr(0, value.text.find("//"));
  absl::StripAsciiWhitespace(&word);
  const auto number = core::ParseNumber<double>(word);
  constexpr double kMost = 1e15;  // Up to here a double has all whole numbers.
  if (!number || !(std::abs(*number) < kMost) || *number != std::trunc(*number)) return {};
  return static_cast<std::int64_t>(*number);
}

std::optional<bool> FlagOf(const ConfigValue& value) {
  const std::string& text = value.text;
  if (text == "true" || text == "True" || text == "TRUE") return true;
  if (text == "false" || text == "False" || text == "FALSE") return false;
  return std::nullopt;
}

Table Join(std::initializer_list<Table> tables) {
  Table all;
  for (const Table& table : tables) all.append_range(table);
  return all;
}

Table Alike(std::initializer_list<std::string_view> keys, const decltype(Row::to)& to) {
  Table table;
  for (const std::string_view key : keys) table.push_back({key, to});
  return table;
}

Reading Refuse(std::string why, std::string_view accepted) {
  return [why = std::move(why), accepted](const ConfigValue& value, ConfigReader& reader) {
    if (accepted == "false" && FlagOf(value) == false) return;
    if (accepted.empty() || value.text != accepted) reader.Report(value, why);
  };
}

Reading Opposite(bool& option) {
  return [&option](const ConfigValue& value, ConfigReader& reader) {
    bool opposite = !option;
    reader.Put(value, {"", &opposite});
    option = !opposite;
  };
}

void Skip(const ConfigValue&, ConfigReader&) {}

Reading WithUnit(const Row& row) {
  return [row](const ConfigValue& time, ConfigReader& reader) {
    const std::int64_t number = WholeNumber(time).value_or(0);
    if (number != 0) return reader.Report(time, MissingUnit(number, row));
    reader.Put(time, row);
  };
}

void CheckQuotes(const ConfigValue& value, ConfigReader& reader) {
  constexpr std::string_view kMarks[] = {"\u2018", "\u2019", "\u201C", "\u201D", "\u201E"};
  for (const ConfigValue& item : value.children) CheckQuotes(item, reader);
  const auto is_first = [&value](std::string_view mark) { return value.text.starts_with(mark); };
  if (!value.is_in_file() || value.quoted || std::ranges::none_of(kMarks, is_first)) return;
  reader.Report(
      value, "curly quotation marks would become part of the keys of locks",
      {"To keep existing locks, which have these marks, put plain quotes around the whole value",
       "To drop the marks, stop all clients of this configuration, and write plain quotes"});
}

std::string TimeBounds(const Row& row) {
  return absl::StrCat(absl::FormatDuration(absl::Milliseconds(row.low)), " to ",
                      absl::FormatDuration(absl::Milliseconds(row.high)));
}

ConfigReader::ConfigReader(std::string name, bool of_other_tool, FileOrigin origin,
                           Overrides overrides)
    : name_(std::move(name)),
      of_other_tool_(of_other_tool),
      origin_(std::move(origin)),
      overrides_(overrides) {}

void ConfigReader::Read(const ConfigValue* map, const std::string& what, const Table& table,
                        const core::Remedies& remedies) {
  if (map == nullptr) return;
  if (map->kind != ConfigValue::kMap) return Report(*map, "must be a map of keys and values");
  CheckSocketKeepsTls(*map, *this);
  for (const Row& row : table) {
    const ConfigValue* const value = map->Find(row.key);
    if (value == nullptr) continue;
    const bool blank = value->text.empty() && value->kind <= ConfigValue::kText;
    const bool unset = blank || (row.key == "port" && value->text == "0");
    if (of_other_tool_ && unset) continue;
    Put(*value, row);
    if (row.key == "host" || row.key == "port" || row.key == "path" || row.key == "url") {
      has_read_address_ = true;
    }
  }
  for (const ConfigValue& entry : map->children) {
    const auto row =
        std::ranges::find_if(table, [&](const Row& known) { return known.key == entry.key; });
    if (row == table.end()) {
      const std::string meant = NearestKey(entry.key, table);
      const std::string unknown = "unknown key " + ShownEntry(entry);
      if (meant.empty()) {
        return Report({.line = entry.line}, absl::StrCat(unknown, " in ", what), remedies);
      }
      return Report({.line = entry.line}, absl::StrCat(unknown, " (did you mean '", meant, "'?)"));
    }
    if (row->to.index() == 0) NoticeUnusedKey(entry);
  }
}

void ConfigReader::NoticeUnusedKey(const ConfigValue& entry) {
  if (!ignored_tls_ && AsksForTls(entry)) ignored_tls_ = entry;
  const std::string key = "'" + entry.key + "'";
  if (overrides_.consumer != Consumer::kPackages) return Notice(entry, key + " has no effect");
  if (unused_keys_.empty()) line_of_unused_keys_ = entry.line;
  if (!std::ranges::contains(unused_keys_, key)) unused_keys_.push_back(key);
}

std::string ConfigReader::AtLine(int line, const std::string& text) const {
  return absl::StrCat(name_, ":", line, ": ", text);
}

std::vector<std::string> ConfigReader::notices() const {
  std::vector<std::string> all = notices_;
  if (unused_keys_.empty()) return all;
  const char* const verb = unused_keys_.size() == 1 ? " has" : " have";
  all.push_back(AtLine(line_of_unused_keys_, core::Joined(unused_keys_) + verb + " no effect"));
  return all;
}

void ConfigReader::Notice(const ConfigValue& value, const std::string& text) {
  std::string notice = AtLine(value.line, text);
  // Joined tables may have a key twice.
  if (notices_.empty() || notices_.back() != notice) notices_.push_back(std::move(notice));
}

void ConfigReader::Put(const ConfigValue& value, const Row& row) {
  if (const auto* const read = std::get_if<Reading>(&row.to)) return (*read)(value, *this);
  if (const auto* const table = std::get_if<Table>(&row.to)) {
    return Read(&value, std::string(row.key), *table);
  }
  const bool needs_unit = !of_other_tool_ && !overrides_.numbers_are_milliseconds;
  const std::string problem = std::visit(Setter{value, row, needs_unit}, row.to);
  if (!problem.empty()) Report(value, problem);
}

void ConfigReader::PutOwnSetting(const ConfigValue& value, const Row& row) {
  const bool is_time = std::holds_alternative<milliseconds*>(row.to);
  if (is_time && !overrides_.numbers_are_milliseconds) return WithUnit(row)(value, *this);
  Put(value, row);
}

void ConfigReader::Report(const ConfigValue& value, const std::string& why,
                          const core::Remedies& remedies) {
  if (!status_.ok() && value.line >= line_) return;
  line_ = value.line;
  const std::string key = value.key.empty() ? "" : ShownKey(value.key) + ": ";
  status_ = core::WithRemedies(ConfigError(name_, key + why, line_), remedies);
}

void ConfigReader::Report(const ConfigValue& value, const absl::Status& status) {
  if (status.ok() || (!status_.ok() && value.line >= line_)) return;
  line_ = value.line;
  status_ = ConfigError(name_, status, line_);
}

}  // namespace holdfast::config
