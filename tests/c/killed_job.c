// Starts a run of the job "job" with one recovery, prints its fencing token, and is killed.
// Arguments: the configuration, and the scheduled time in ms since 1970.
#define _POSIX_C_SOURCE 200809L  // NOLINT(bugprone-reserved-identifier)
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "holdfast/c.h"

int main(int argc, char** argv) {
  if (argc != 3) return EXIT_FAILURE;
  holdfast_options options = HOLDFAST_OPTIONS_INIT;
  options.once_at_ms = strtoll(argv[2], nullptr, 10);
  options.recoveries = 1;

  const char* const name = "job";
  holdfast_client* client = nullptr;
  holdfast_lock lock = 0;
  holdfast_error* error = holdfast_open(argv[1], &client);
  if (!error) error = holdfast_acquire(client, &name, nullptr, 1, &options, &lock);
  if (error) {
    puts(holdfast_error_message(error));
    return EXIT_FAILURE;
  }
  printf("%" PRIu64, holdfast_fence(client, lock, nullptr, 0));
  fflush(stdout);
  raise(SIGKILL);
}
