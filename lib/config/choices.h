// Reads the keys whose value is one of a few words. The configuration and jobs files share them.
#ifndef HOLDFAST_CONFIG_CHOICES_H_
#define HOLDFAST_CONFIG_CHOICES_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "config/reader.h"
#include "holdfast/options.h"

namespace holdfast::config {

// Reads a word that stands for a value of an option.
template <class Value>
Reading ToChoice(Value& to, std::vector<std::pair<std::string, Value>> choices) {
  return [&to, choices = std::move(choices)](const ConfigValue& value, ConfigReader& reader) {
    std::string allowed;
    for (const auto& [word, meaning] : choices) {
      if (value.kind == ConfigValue::kText && value.text == word) {
        to = meaning;
        return;
      }
      absl::StrAppend(&allowed, allowed.empty() ? "" : ", ", word);
    }
    reader.Report(value, "must be one of " + allowed);
  };
}

inline Reading ToMissed(Missed& to) {
  return ToChoice<Missed>(
      to, {{"none", Missed::kNone}, {"latest", Missed::kLatest}, {"all", Missed::kAll}});
}

inline Reading ToUnknown(Unknown& to) {
  return ToChoice<Unknown>(to, {{"skip", Unknown::kSkip}, {"run", Unknown::kRun}});
}

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_CHOICES_H_
