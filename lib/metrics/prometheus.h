// The text format of Prometheus.
#ifndef HOLDFAST_METRICS_PROMETHEUS_H_
#define HOLDFAST_METRICS_PROMETHEUS_H_

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "base/text.h"

namespace holdfast::core {

// Returns name="value". Invalid UTF-8 becomes \xNN. A literal \x becomes \x5cx, so that two values
// never share a series.
std::string MetricLabel(std::string_view name, std::string_view value);

// Writes metrics whose names begin with "holdfast_", and whose samples all have `labels`.
class MetricWriter {
 public:
  explicit MetricWriter(std::string_view labels) : labels_(ValidUtf8(labels, R"(\\x)")) {}

  // Starts a metric, whose samples must follow.
  void Metric(std::string_view name, std::string_view type, std::string_view help) {
    name_ = "holdfast_";
    name_ += name;
    Append({"# HELP ", name_, " ", help, "\n# TYPE ", name_, " ", type, "\n"});
  }

  // Writes a sample of the metric, with its name and `suffix`.
  void Sample(std::string_view suffix, std::string_view label, std::string_view value) {
    Append({name_, suffix});
    if (!labels_.empty() || !label.empty()) {
      Append({"{", labels_, labels_.empty() || label.empty() ? "" : ",", label, "}"});
    }
    Append({" ", value, "\n"});
  }

  void Sample(std::string_view suffix, std::string_view label, std::uint64_t value) {
    Sample(suffix, label, std::to_string(value));
  }

  void Counter(std::string_view name, std::string_view help, std::uint64_t value) {
    Metric(name, "counter", help);
    Sample("", "", value);
  }

  void Gauge(std::string_view name, std::string_view help, std::uint64_t value) {
    Metric(name, "gauge", help);
    Sample("", "", value);
  }

  std::string Take() { return std::move(text_); }

 private:
  void Append(std::initializer_list<std::string_view> pieces) {
    for (const std::string_view piece : pieces) text_ += piece;
  }

  std::string labels_;
  std::string name_;
  std::string text_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_METRICS_PROMETHEUS_H_
