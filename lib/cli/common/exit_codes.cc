#include "cli/common/exit_codes.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <exception>
#include <new>
#include <optional>
#include <string>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "holdfast/errors.h"
#include "holdfast/redis_errors.h"

namespace holdfast::cli {
namespace {

constexpr char kPayload[] = "holdfast.cli/exit-code";

struct Meaning {
  int code;
  const char* kind;
  const char* text;
};

constexpr std::array kMeanings = {
    Meaning{kExitOk, "ok", "success (run and elect exit with the status of their command)"},
    Meaning{kExitFlaws, "flaws", "a check or a job's run has failed; inspect -q: the lock is held"},
    Meaning{kExitUsage, "usage", "invalid command line, such as a bad option, lock name or TTL"},
    Meaning{kExitNoQuorum, "no_quorum",
            "too few servers are reachable and ready, or they refuse a job's run"},
    Meaning{kExitInternal, "internal", "internal error"},
    Meaning{kExitSystem, "system", "the operating system reported an error"},
    Meaning{kExitLost, "lost", "the lock was lost (run stops its command if it can)"},
    Meaning{kExitNotObtained, "not_obtained",
            "the lock was not acquired in time (change this code with -E)"},
    Meaning{kExitDenied, "denied",
            "the servers rejected the credentials, or ACL permissions are missing"},
    Meaning{kExitConfig, "config",
            "the configuration is missing, invalid, or rejected by the servers"},
    Meaning{kExitCannotExecute, "cannot_execute", "run: the command cannot be executed"},
    Meaning{kExitNotFound, "not_found", "run: the command was not found"},
    Meaning{kExitSignal, "signal", "terminated by signal n"},
};

std::optional<int> ExplicitCode(const absl::Status& status) {
  const auto payload = status.GetPayload(kPayload);
  if (!payload.has_value()) return std::nullopt;
  return std::atoi(std::string(*payload).c_str());
}

}  // namespace

absl::Status WithExitCode(absl::Status status, int code) {
  core::SetTextPayload(status, kPayload, absl::StrCat(code));
  return status;
}

int ExitCodeOf(const absl::Status& status) {
  if (const auto code = ExplicitCode(status)) return *code;
  if (IsMisconfigured(status)) return kExitConfig;
  if (IsRunRefused(status)) return kExitNoQuorum;
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return kExitOk;
    case absl::StatusCode::kInvalidArgument:
      return kExitUsage;
    case absl::StatusCode::kUnavailable:
      return kExitNoQuorum;
    case absl::StatusCode::kFailedPrecondition:
      return kExitLost;
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
      return kExitNotObtained;
    case absl::StatusCode::kPermissionDenied:
      return kExitDenied;
    case absl::StatusCode::kResourceExhausted:
      return GetRedisError(status) ? kExitInternal : kExitSystem;
    default:
      return kExitInternal;
  }
}

absl::Status StatusOfException() {
  try {
    throw;
  } catch (const std::bad_alloc&) {
    return absl::ResourceExhaustedError("out of memory; check the limit (ulimit -v)");
  } catch (const std::system_error& error) {
    const int code = error.code().value();
    const bool refused = code == EAGAIN || code == ENOMEM || code == EMFILE || code == ENFILE;
    if (!refused) return absl::InternalError(absl::StrCat("unexpected error: ", error.what()));
    return absl::ResourceExhaustedError(
        absl::StrCat("the system refuses a thread, a file or memory: ", error.what(),
                     "; check the limits (ulimit -a)"));
  } catch (const std::exception& error) {
    return absl::InternalError(absl::StrCat("unexpected error: ", error.what()));
  } catch (...) {
    return absl::InternalError("unexpected error");
  }
}

int ExitCodeOf(std::span<const NodeStatus> nodes, std::size_t needed) {
  const auto count = [&](Vote vote) {
    return static_cast<std::size_t>(std::ranges::count(nodes, vote, &NodeStatus::vote));
  };
  const std::size_t not_denied = nodes.size() - count(Vote::kDenied);
  if (not_denied < needed) return kExitDenied;
  return not_denied - count(Vote::kRefused) < needed ? kExitConfig : kExitNoQuorum;
}

std::string ExitKind(int code) {
  const auto* found = std::ranges::find_if(
      kMeanings, [code](const Meaning& meaning) { return meaning.code == code; });
  if (found != kMeanings.end()) return found->kind;
  return code > kExitSignal ? "signal" : "other";
}

std::string ExitCodeHelp() {
  std::string text = "Exit codes:\n";
  for (const Meaning& meaning : kMeanings) {
    absl::StrAppend(&text, "  ", meaning.code, meaning.code == kExitSignal ? "+n" : "", "\t",
                    meaning.text, "\n");
  }
  return text;
}

}  // namespace holdfast::cli
