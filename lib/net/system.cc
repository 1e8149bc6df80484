#include "net/system.h"

#include <dlfcn.h>
#include <link.h>
#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <system_error>

namespace holdfast::net {
namespace {

struct FileClose {
  void operator()(std::FILE* file) const { std::fclose(file); }
};

absl::Status Unreadable() { return absl::ErrnoToStatus(errno, "cannot be read"); }

}  // namespace

bool ScopedSignalMask::DelaysHandler() const {
  sigset_t pending;
  sigpending(&pending);
  for (int number = 1; number < NSIG; ++number) {
    if (sigismember(&pending, number) != 1 || sigismember(&before_, number) == 1) continue;
    struct sigaction action{};
    sigaction(number, nullptr, &action);
    if (action.sa_handler != SIG_DFL && action.sa_handler != SIG_IGN) return true;
  }
  return false;
}

void KeepCodeLoaded() {
#if defined(__GLIBC__)  // musl never unloads a library.
  static constinit std::atomic<bool> is_kept = false;
  if (is_kept.exchange(true)) return;
  Dl_info symbol;
  link_map* library = nullptr;
  if (dladdr1(&is_kept, &symbol, reinterpret_cast<void**>(&library), RTLD_DL_LINKMAP) == 0) return;
  const bool is_main_program = library->l_name[0] == '\0';
  if (!is_main_program) dlopen(library->l_name, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
#endif
}

std::string AbsolutePath(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error || path.empty() ? path : absolute.string();
}

absl::Status ReadRegularFile(const std::string& path, std::size_t most, std::string& text) {
  struct stat info{};
  if (stat(path.c_str(), &info) != 0) return Unreadable();
  // A pipe, for example, might never end, and cannot be read twice.
  if (!S_ISREG(info.st_mode)) return absl::InvalidArgumentError("is not a file");
  const std::unique_ptr<std::FILE, FileClose> file(std::fopen(path.c_str(), "re"));
  // The size is that of the open file, because the path may have been replaced meanwhile.
  if (file == nullptr || fstat(fileno(file.get()), &info) != 0) return Unreadable();
  text.resize(std::min(static_cast<std::size_t>(info.st_size), most));
  text.resize(std::fread(text.data(), 1, text.size(), file.get()));
  return std::ferror(file.get()) == 0 ? absl::OkStatus() : Unreadable();
}

}  // namespace holdfast::net
