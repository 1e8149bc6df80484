// Takes one permit of a semaphore without blocking. docs/reference/c.md says how to compile it.
#include <holdfast/c.h>
#include <poll.h>
#include <stdio.h>

enum { kAcquire = 1, kRelease = 2 };  // Tags: any numbers of yours.

int main(void) {
  holdfast_client* client = NULL;
  holdfast_queue* queue = NULL;
  holdfast_error* error = holdfast_open("nodes: [redis://a, redis://b, redis://c]", &client);
  if (!error) error = holdfast_queue_new(&queue);

  const char* name = "gpus";
  holdfast_options options = HOLDFAST_OPTIONS_INIT;
  options.wait_ms = HOLDFAST_WAIT_FOREVER;  // holdfast_cancel ends the wait.
  options.max_holders = 4;                  // A semaphore with four permits.
  holdfast_lock lock = 0;
  if (!error) {
    error = holdfast_start_acquire(client, &name, NULL, 1, &options, queue, kAcquire, &lock);
  }

  for (int released = 0; !error && !released;) {
    struct pollfd watched = {.fd = holdfast_queue_fd(queue), .events = POLLIN};
    poll(&watched, 1, -1);  // Add your own descriptors.
    holdfast_event event;
    error = holdfast_queue_next(queue, 0, &event);
    if (event.type == HOLDFAST_EVENT_NOTICE) {
      fprintf(stderr, "%s\n", holdfast_error_message(event.error));
      holdfast_error_free(event.error);
    } else if (event.error) {
      error = event.error;  // A call has failed, or the lock is lost: stop the work.
    } else if (event.tag == kAcquire) {
      printf("using GPU %d\n", holdfast_slot(client, lock));
      error = holdfast_start_release(client, lock, NULL, queue, kRelease);
    }
    released = event.tag == kRelease;
  }

  const int failed = error != NULL;
  if (failed) fprintf(stderr, "%s\n", holdfast_error_message(error));
  holdfast_error_free(error);
  holdfast_free(client);
  holdfast_queue_free(queue);
  return failed;
}
