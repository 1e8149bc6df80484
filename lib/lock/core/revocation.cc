#include "lock/core/revocation.h"

#include <string>

#include "base/status.h"

namespace holdfast::core {
namespace {

constexpr char kRevocationPayloadUrl[] = "holdfast/revocation";

}  // namespace

void MarkAsGone(absl::Status& loss, Revocation why) {
  const char digit = static_cast<char>('0' + static_cast<int>(why));
  SetTextPayload(loss, kRevocationPayloadUrl, std::string(1, digit));
}

std::optional<Revocation> WhyGone(const absl::Status& status) {
  const auto payload = status.GetPayload(kRevocationPayloadUrl);
  if (!payload.has_value()) return std::nullopt;
  const char digit = (*payload)[0];
  return static_cast<Revocation>(digit - '0');
}

}  // namespace holdfast::core
