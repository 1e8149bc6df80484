// JoinPrometheusTexts: merges texts in the format of Prometheus by metric family.
#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "holdfast/stats.h"

namespace holdfast {
namespace {

bool IsPlainNameCharacter(char c) { return absl::ascii_isalnum(c) || c == '_' || c == ':'; }

// Returns the name as a comment must have it: in quotes, unless it is valid without them.
std::string QuotedIfNeeded(const std::string& name) {
  const bool is_plain =
      !absl::ascii_isdigit(name.front()) && std::ranges::all_of(name, IsPlainNameCharacter);
  return is_plain ? name : absl::StrCat("\"", name, "\"");
}

struct MetricSeries {
  std::string name;
  std::string labels;  // In a form that is equal for equal series.
};

// Reads one line from left to right. Blanks may stand between all of its parts.
class MetricLine {
 public:
  explicit MetricLine(std::string_view line) : rest_(line) {}

  std::string_view Rest() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t"), rest_.size()));
    return rest_;
  }

  bool Skip(char sign) {
    if (!Rest().starts_with(sign)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  // Returns a name without its quotes, if it has any. Empty if no name follows.
  std::string Name() { return Rest().starts_with('"') ? Quoted().value_or("") : PlainName(); }

  std::string TakeUntilBlank() {
    const std::string_view rest = Rest();
    return Take(std::min(rest.find_first_of(" \t"), rest.size()));
  }

  // Reads `name{label="value"}`, or `{"name",label="value"}`. Returns nullopt if it is malformed.
  std::optional<MetricSeries> Series() {
    MetricSeries series = {.name = PlainName(), .labels = ""};
    std::map<std::string, std::string> labels;
    const bool has_braces = Skip('{');
    while (has_braces && !Skip('}')) {
      if (!ReadItemInBraces(series.name, labels)) return std::nullopt;
      if (!Skip(',') && !Rest().starts_with('}')) return std::nullopt;
    }
    if (series.name.empty()) return std::nullopt;
    for (const auto& [name, value] : labels) {
      // To Prometheus, an empty label is no label.
      if (!value.empty()) absl::StrAppend(&series.labels, "\"", name, "\"=\"", value, "\"");
    }
    return series;
  }

 private:
  std::string PlainName() {
    if (Rest().empty() || absl::ascii_isdigit(rest_[0])) return "";
    const auto end = std::ranges::find_if_not(rest_, IsPlainNameCharacter);
    return Take(static_cast<std::size_t>(end - rest_.begin()));
  }

  // Reads a label, or the quoted name of a metric that has none yet. Returns false for anything
  // else.
  bool ReadItemInBraces(std::string& metric, std::map<std::string, std::string>& labels) {
    const bool is_quoted = Rest().starts_with('"');
    std::string name = Name();
    if (name.empty()) return false;
    if (Skip('=')) {
      const std::optional<std::string> value = Quoted();
      return value && labels.emplace(std::move(name), *value).second;
    }
    if (!is_quoted || !metric.empty()) return false;
    metric = std::move(name);
    return true;
  }

  std::string Take(std::size_t bytes) {
    std::string taken(rest_.substr(0, bytes));
    rest_.remove_prefix(bytes);
    return taken;
  }

  std::optional<std::string> Quoted() {
    if (!Skip('"')) return std::nullopt;
    for (std::size_t i = 0; i < rest_.size(); ++i) {
      if (rest_[i] == '"') return Take(i + 1).substr(0, i);
      if (rest_[i] != '\\') continue;
      ++i;
      if (rest_.find_first_of(R"(\"n)", i) != i) break;
    }
    return std::nullopt;
  }

  std::string_view rest_;
};

class MetricPage {
 public:
  // Returns what is wrong with the line, or null.
  const char* Add(std::string_view text) {
    MetricLine line(text);
    if (line.Rest().empty()) return nullptr;
    return line.Skip('#') ? AddComment(line) : AddSample(line);
  }

  std::string Text() const {
    std::string text;
    for (const std::string& name : order_) {
      const Family& family = families_.at(name);
      const std::string shown = QuotedIfNeeded(name);
      if (!family.help.empty()) absl::StrAppend(&text, "# HELP ", shown, " ", family.help, "\n");
      if (!family.type.empty()) absl::StrAppend(&text, "# TYPE ", shown, " ", family.type, "\n");
      text += family.samples;
    }
    return text;
  }

 private:
  struct Family {
    std::string help;
    std::string type;
    std::string samples;
  };

  Family& Named(const std::string& name) {
    if (!families_.contains(name)) order_.push_back(name);
    return families_[name];
  }

  // Summaries and histograms have samples whose names end in _sum, _count and _bucket.
  Family& FamilyOf(const std::string& sample) {
    for (const std::string_view suffix : {"_sum", "_count", "_bucket"}) {
      if (!sample.ends_with(suffix) || families_.contains(sample)) continue;
      const auto found = families_.find(sample.substr(0, sample.size() - suffix.size()));
      if (found == families_.end()) continue;
      Family& family = found->second;
      if (family.type == "summary" || family.type == "histogram") return family;
    }
    return Named(sample);
  }

  const char* AddComment(MetricLine& line) {
    const std::string keyword = line.TakeUntilBlank();
    const std::string name = line.Name();
    if (name.empty() || (keyword != "HELP" && keyword != "TYPE")) return nullptr;
    Family& family = Named(name);
    if (keyword == "HELP") {
      if (family.help.empty()) family.help = line.Rest();
      return nullptr;
    }
    const std::string type = line.TakeUntilBlank();
    if (family.type.empty()) family.type = type;
    return family.type == type ? nullptr
                               : "the metric already has another type; rename one of them";
  }

  const char* AddSample(MetricLine& line) {
    const std::string_view text = line.Rest();
    const std::optional<MetricSeries> series = line.Series();
    double value = 0;
    if (!series || !absl::SimpleAtod(line.TakeUntilBlank(), &value)) {
      return R"(expected name{label="value",...} number, with no label twice, and with \, " and )"
             "newlines escaped in values";
    }
    if (!series_.insert(absl::StrCat("\"", series->name, "\"", series->labels)).second) {
      return R"(the series occurs twice; give each text its own labels, such as client="billing")";
    }
    absl::StrAppend(&FamilyOf(series->name).samples, core::ToAbsl(text), "\n");
    return nullptr;
  }

  std::map<std::string, Family> families_;
  std::vector<std::string> order_;  // Of the families' first lines.
  std::set<std::string> series_;
};

}  // namespace

absl::StatusOr<std::string> JoinPrometheusTexts(const std::vector<std::string>& texts) {
  MetricPage page;
  for (std::size_t i = 0; i < texts.size(); ++i) {
    for (const absl::string_view line : absl::StrSplit(texts[i], '\n')) {
      const char* const problem = page.Add(core::ToStd(line));
      if (problem == nullptr) continue;
      return core::InvalidArgument(absl::StrCat("metrics text ", i + 1, " of ", texts.size(), ", '",
                                                core::Printable(core::ToStd(line)),
                                                "': ", problem));
    }
  }
  return page.Text();
}

}  // namespace holdfast
