// The result of `holdfast bench` as a page.
#ifndef HOLDFAST_CLI_BENCH_PAGE_H_
#define HOLDFAST_CLI_BENCH_PAGE_H_

#include <string>

#include "cli/bench/check.h"
#include "cli/bench/result.h"

namespace holdfast::cli {

// Returns an HTML document that needs nothing else.
std::string AsPage(const BenchResult& result, const CheckResult& check);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_PAGE_H_
