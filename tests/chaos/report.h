// What a chaos run has to say of its locks.
#ifndef HOLDFAST_TESTS_CHAOS_REPORT_H_
#define HOLDFAST_TESTS_CHAOS_REPORT_H_

#include "chaos/ledger.h"

namespace holdfast::testing {

// How many locks were taken, and how their tokens came about.
void PrintAcquisitions(Ledger& ledger, double seconds);

// Prints the first violations, and their total number on the last line.
void PrintViolations(const std::vector<std::string>& violations);

// Splits a text into lines.
std::vector<std::string> Lines(const std::string& text);

// The figures of a chaos run with several holders.

// A part of a run, by BootTime. By default all of it.
struct Period {
  std::int64_t from = 0;
  std::int64_t until = std::numeric_limits<std::int64_t>::max();
};

// The holds of `name` that began in the period.
std::vector<Hold> HoldsOf(const Ledger& ledger, int name, Period period = {});

struct ShareFigures {
  int granted = 0;
  int writers = 0;
  int downgrades = 0;
  int most_at_once = 0;
  // Waits are in nanoseconds and include calls that got no lock.
  std::int64_t median_wait = 0;
  std::int64_t longest_wait = 0;
  std::int64_t longest_wait_to_write = 0;
};
ShareFigures FiguresOf(const std::vector<Hold>& holds);

// A table with a line for each of kShareUses.
void PrintShareFigures(const char* title, const Ledger& ledger, Period period);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_REPORT_H_
