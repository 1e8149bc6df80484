#include "cli/run/output_relay.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cli/common/process.h"
#include "cli/run/watchdog.h"
#include "net/output.h"

namespace holdfast::cli {
namespace {

// The descriptors of the relay, in the order that KeepOnly() is given.
enum RelayFile { kRelayControl = kFirstKept, kOutPipe, kErrPipe, kRealOut, kRealErr, kTailFile };

// A longer line is split, so that the memory is bounded.
constexpr std::size_t kLongestRelayedLine = std::size_t{64} * 1024;

struct stat InfoOfStream(int fd) {
  struct stat info{};
  fstat(fd, &info);
  return info;
}

bool CanReopenStream(int fd) {
  const mode_t mode = InfoOfStream(fd).st_mode;
  if (S_ISSOCK(mode) || S_ISREG(mode)) return false;
  return access(absl::StrCat("/proc/self/fd/", fd).c_str(), W_OK) == 0;
}

bool IsStdoutSameAsStderr() {
  const struct stat out = InfoOfStream(STDOUT_FILENO);
  const struct stat err = InfoOfStream(STDERR_FILENO);
  return out.st_dev == err.st_dev && out.st_ino == err.st_ino;
}

class StreamCopier {
 public:
  StreamCopier(const OutputRelay::Options& options, int from, int to)
      : prefix_(options.prefix),
        passes_errors_on_(options.passes_errors_on),
        from_(from),
        to_(to) {}

  void KeepTailIn(int file) { tail_.emplace(file, from_); }

  // Returns -1 after the end of the input.
  int from() const { return from_; }

  // Copies up to `most` bytes of what can be read now.
  void Copy(ssize_t most = 1) {
    std::array<char, kLongestRelayedLine> buffer;
    for (ssize_t size = 0; most > 0 && from_ >= 0; most -= size) {
      size = tail_ ? tail_->ReadAndNote(buffer) : read(from_, buffer.data(), buffer.size());
      if (size < 0) return;
      rest_.append(buffer.data(), size);
      Write(/*unfinished_too=*/size == 0);
      if (size == 0 || (has_failed_ && passes_errors_on_)) Close();
    }
  }

  // Bounded by the size of the pipe, because a background process may never stop writing.
  void Flush() {
    Copy(fcntl(from_, F_GETPIPE_SZ));
    Write(/*unfinished_too=*/true);
  }

 private:
  // The reader of this stream must see its end, even if the other stream stays open.
  void Close() {
    close(std::exchange(from_, -1));
    close(to_);
  }

  void Send(std::string_view text) {
    if (!net::WriteAll(to_, text)) has_failed_ = true;
  }

  void Write(bool unfinished_too) {
    if (prefix_.empty()) {
      WriteUnchanged();
    } else {
      WriteLines(unfinished_too);
    }
  }

  // Pipes keep a write of up to PIPE_BUF bytes apart from the output of other jobs. So both of the
  // following functions write batches of whole lines.
  void WriteUnchanged() {
    std::string_view rest = rest_;
    while (rest.size() > PIPE_BUF) {
      std::size_t line_end = rest.rfind('\n', PIPE_BUF - 1);
      if (line_end == rest.npos) line_end = rest.find('\n');  // Files keep a longer line whole too.
      if (line_end == rest.npos) break;
      Send(rest.substr(0, line_end + 1));
      rest.remove_prefix(line_end + 1);
    }
    Send(rest);
    rest_.clear();
  }

  void WriteLines(bool unfinished_too) {
    std::string batch;
    std::string_view rest = rest_;
    while (!rest.empty()) {
      std::size_t size = std::min(rest.find('\n'), rest.size());
      if (size > kLongestRelayedLine) {
        size = kLongestRelayedLine;
        // Keeps a character of UTF-8 whole.
        for (int i = 0; i < 3 && (rest[size] & 0xC0) == 0x80; ++i) --size;
      } else if (size == rest.size() && !unfinished_too) {
        break;
      }
      if (batch.size() + prefix_.size() + size >= PIPE_BUF) Send(std::exchange(batch, {}));
      batch.append(prefix_).append(rest.substr(0, size)).push_back('\n');
      rest.remove_prefix(size);
      if (rest.starts_with('\n')) rest.remove_prefix(1);
    }
    Send(batch);
    rest_.erase(0, rest_.size() - rest.size());
  }

  const std::string& prefix_;
  const bool passes_errors_on_;
  int from_;
  const int to_;
  bool has_failed_ = false;
  std::string rest_;
  std::optional<OutputTail> tail_;
};

// All signals are blocked. The relay ends when the last writer has closed the pipes.
[[noreturn]] void BeRelay(const OutputRelay::Options& options) {
  prctl(PR_SET_NAME, "job-output");
  StreamCopier out(options, kOutPipe, kRealOut);
  StreamCopier err(options, kErrPipe, kRealErr);
  if (options.keeps_tail) err.KeepTailIn(kTailFile);
  for (const int pipe : {kOutPipe, kErrPipe}) fcntl(pipe, F_SETFL, O_NONBLOCK);
  for (int control = kRelayControl; out.from() >= 0 || err.from() >= 0;) {
    pollfd ready[] = {{out.from(), POLLIN, 0}, {err.from(), POLLIN, 0}, {control, POLLIN, 0}};
    poll(ready, 3, -1);
    if (ready[0].revents != 0) out.Copy();
    if (ready[1].revents != 0) err.Copy();
    if (ready[2].revents == 0) continue;
    char request = 0;
    if (read(kRelayControl, &request, 1) != 1) control = -1;
    out.Flush();
    err.Flush();
    if (control >= 0) send(control, &request, 1, MSG_DONTWAIT | MSG_NOSIGNAL);
  }
  _exit(0);
}

}  // namespace

bool NeedsPipesForLog(const ChildPlan& plan) {
  return plan.identity || !CanReopenStream(STDOUT_FILENO) || !CanReopenStream(STDERR_FILENO);
}

bool NeedsPipesForCaller(const ChildPlan& plan) {
  const mode_t out = InfoOfStream(STDOUT_FILENO).st_mode;
  if (S_ISREG(out)) return false;
  return plan.identity || S_ISSOCK(out) || S_ISSOCK(InfoOfStream(STDERR_FILENO).st_mode);
}

absl::StatusOr<OutputRelay> OutputRelay::Start(const Options& options) {
  int control[2] = {-1, -1}, out[2] = {-1, -1}, err[2] = {-1, -1};
  const bool made = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, control) == 0 &&
                    pipe2(out, O_CLOEXEC) == 0 && pipe2(err, O_CLOEXEC) == 0;
  const net::UniqueFd its_control(control[0]), its_out(out[0]), its_err(err[0]);
  OutputRelay relay;
  relay.control_.Reset(control[1]);
  relay.out_.Reset(out[1]);
  relay.err_.Reset(err[1]);
  if (!options.copies_stdout()) relay.out_.Reset();
  // Only a single pipe keeps the order of the lines of both streams.
  relay.shares_pipe_ = options.prefix.empty() && !options.keeps_tail && IsStdoutSameAsStderr();
  relay.tail_file_.Reset(memfd_create("output", MFD_CLOEXEC));
  const int tail_file = relay.tail_file_.get();
  if (options.keeps_tail) relay.tail_.emplace(tail_file, relay.err_.get());
  const pid_t pid = made && tail_file >= 0 ? ForkWithSignalsBlocked() : -1;
  if (pid < 0) return SystemError("cannot start the process that passes on the job's output");
  if (pid > 0) return relay;
  if (!KeepOnly({control[0], out[0], err[0], STDOUT_FILENO, STDERR_FILENO, tail_file})) _exit(1);
  BeRelay(options);
}

void OutputRelay::Attach(ChildPlan& plan) const {
  plan.out = shares_pipe_ ? err_.get() : out_.get();
  plan.err = err_.get();
  if (!plan.identity) return;
  // Otherwise another user cannot open /dev/stdout and /dev/stderr.
  for (const int pipe : {plan.out, plan.err}) {
    if (pipe >= 0) fchmod(pipe, 0622);
  }
}

int OutputRelay::Flush() const {
  char byte = 0;
  while (recv(control_.get(), &byte, 1, MSG_DONTWAIT) > 0) {
  }
  send(control_.get(), &byte, 1, MSG_DONTWAIT | MSG_NOSIGNAL);
  return control_.get();
}

}  // namespace holdfast::cli
