// Takes a lock, extends it, and holds it until it is lost. It does so on a thread with musl's
// default stack, because the blocking calls do the I/O on the caller's thread.
#include <holdfast/c.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void ExitOnError(holdfast_error* error) {
  if (error == NULL) return;
  printf("%s\n", holdfast_error_message(error));
  exit(1);
}

static void PrintDefaultStackSize(void) {
  pthread_attr_t defaults;
  size_t size = 0;
  pthread_attr_init(&defaults);
  pthread_attr_getstacksize(&defaults, &size);
  printf("stacks of %zu KiB\n", size / 1024);
}

static void* HoldUntilLost(void* config_path) {
  holdfast_client* client = NULL;
  ExitOnError(holdfast_open_file(config_path, &client));

  const char* name = "held";
  holdfast_lock lock = 0;
  ExitOnError(holdfast_acquire(client, &name, NULL, 1, NULL, &lock));
  printf("taken\n");
  ExitOnError(holdfast_extend(client, lock, 6000));
  printf("extended\n");

  while (holdfast_valid_ms(client, lock) > 0) usleep(10000);
  holdfast_error* error = holdfast_release(client, lock, NULL);
  if (holdfast_error_code(error) == HOLDFAST_LOST) printf("lost\n");
  holdfast_error_free(error);
  holdfast_free(client);
  return NULL;
}

int main(int argc, char** argv) {
  if (argc != 2) return 64;
  setlinebuf(stdout);
  PrintDefaultStackSize();
  pthread_t thread;
  if (pthread_create(&thread, NULL, HoldUntilLost, argv[1]) != 0) return 1;
  return pthread_join(thread, NULL);
}
