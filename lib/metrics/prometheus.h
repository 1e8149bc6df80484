// Labels in the text format of Prometheus.
#ifndef HOLDFAST_METRICS_PROMETHEUS_H_
#define HOLDFAST_METRICS_PROMETHEUS_H_

#include <string>
#include <string_view>

namespace holdfast::core {

// Returns name="value". Invalid UTF-8 becomes \xNN. A literal \x becomes \x5cx, so that two values
// never share a series.
std::string MetricLabel(std::string_view name, std::string_view value);

}  // namespace holdfast::core

#endif  // HOLDFAST_METRICS_PROMETHEUS_H_
