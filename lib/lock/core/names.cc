#include "holdfast/names.h"

#include <algorithm>
#include <iterator>

namespace holdfast {

Names::Names(std::vector<std::string> names)
    : names_(std::make_move_iterator(names.begin()), std::make_move_iterator(names.end())) {
  Normalize();
}

void Names::Assign(std::initializer_list<std::string_view> names) {
  names_.reserve(names.size());
  for (const std::string_view name : names) names_.emplace_back(name);
  Normalize();
}

void Names::Normalize() {
  if (names_.size() < 2) return;
  std::ranges::sort(names_);
  names_.erase(std::ranges::unique(names_).begin(), names_.end());
}

}  // namespace holdfast
