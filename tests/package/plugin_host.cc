// Runs a plugin and unloads it. Fails if its code is gone, because a thread of Holdfast still runs
// it.
#include <dlfcn.h>

#include <thread>

int main(int, char** argv) {
  void* const plugin = dlopen(argv[1], RTLD_NOW);
  if (plugin == nullptr) return 2;
  const auto work = reinterpret_cast<int (*)()>(dlsym(plugin, "Work"));
  int failed = 1;
  // A library stays loaded while a living thread has thread-local objects of it.
  std::thread([&] { failed = work(); }).join();
  if (failed != 0) return 3;
  dlclose(plugin);
  return dlopen(argv[1], RTLD_NOW | RTLD_NOLOAD) == nullptr ? 1 : 0;
}
