#include "support/process.h"

#include <sys/prctl.h>

#include "cli/common/process.h"

namespace holdfast::testing {
namespace {

thread_local Finished last_finished;

void ReadSome(const Fd& from, std::string& to) {
  std::array<char, 4096> buffer;
  for (;;) {
    const ssize_t n = read(from.get(), buffer.data(), buffer.size());
    if (n <= 0) return;
    to.append(buffer.data(), static_cast<std::size_t>(n));
  }
}

// Runs before main() in every program that links these helpers.
[[maybe_unused]] const bool streams_are_open = (cli::OccupyStandardStreams(), true);

std::vector<char*> Pointers(const std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (const std::string& string : strings) pointers.push_back(const_cast<char*>(string.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

// The environment without the variables that `changes` sets, then `changes`.
std::vector<std::string> MergedEnvironment(const std::vector<std::string>& changes) {
  std::vector<std::string> merged = changes;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view current = *entry;
    const std::string_view name = current.substr(0, current.find('=') + 1);
    bool changed = false;
    for (const std::string& change : changes) changed |= change.starts_with(name);
    if (!changed) merged.emplace_back(current);
  }
  return merged;
}

// Only async-signal-safe calls from here on: the program may have threads.
[[noreturn]] void BecomeChild(char* const* argv, char* const* env, const Streams& streams,
                              pid_t parent) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(127);  // The parent died before the line above.
  const int null = open("/dev/null", O_RDWR);
  dup2(streams.in >= 0 ? streams.in : null, STDIN_FILENO);
  dup2(streams.out >= 0 ? streams.out : null, STDOUT_FILENO);
  dup2(streams.err >= 0 ? streams.err : null, STDERR_FILENO);
  close_range(STDERR_FILENO + 1, ~0U, 0);  // What the test's own parent left open.
  execvpe(argv[0], argv, env);
  _exit(127);
}

}  // namespace

std::ostream& operator<<(std::ostream& os, const Finished& finished) {
  return os << "exit status " << finished.exit_status << ", signal " << finished.signal
            << "\nstdout: " << finished.out << "\nstderr: " << finished.err;
}

Process::Process(const std::vector<std::string>& argv, const std::vector<std::string>& env,
                 const std::string& input) {
  Pipe in = MakePipe();
  Pipe out = MakePipe();
  Pipe err = MakePipe();
  pid_ = Spawn(argv, {in.read.get(), out.write.get(), err.write.get()}, env);
  // Short inputs only: they fit the pipe, so nobody waits.
  if (write(in.write.get(), input.data(), input.size()) < 0) abort();
  out_ = std::move(out.read);
  err_ = std::move(err.read);
  fcntl(out_.get(), F_SETFL, O_NONBLOCK);
  fcntl(err_.get(), F_SETFL, O_NONBLOCK);
}

Process::~Process() {
  if (Ended()) return;
  Signal(SIGKILL);
  waitpid(pid_, nullptr, 0);
}

void Process::Signal(int signal) const {
  if (pid_ > 0) kill(pid_, signal);
}

bool Process::WaitForOutput(const std::string& text, std::chrono::milliseconds deadline) {
  const auto seen = [&] { return result_.out.find(text) != std::string::npos; };
  Eventually(
      [&] {
        const bool ended = Ended();
        ReadWhatIsThere();
        return seen() || ended;
      },
      deadline);
  return seen();
}

Finished Process::Wait(std::chrono::milliseconds deadline) {
  const bool in_time = Eventually(
      [this] {
        ReadWhatIsThere();
        return Ended();
      },
      deadline);
  if (!in_time) {
    Signal(SIGKILL);
    Eventually([this] { return Ended(); });
    result_.err += "\n[killed by the test: did not end in time]";
  }
  ReadWhatIsThere();
  last_finished = result_;
  return result_;
}

bool Process::Ended() {
  if (ended_) return true;
  int status = 0;
  if (waitpid(pid_, &status, WNOHANG) != pid_) return false;
  ended_ = true;
  if (WIFEXITED(status)) result_.exit_status = WEXITSTATUS(status);
  if (WIFSIGNALED(status)) result_.signal = WTERMSIG(status);
  return true;
}

void Process::ReadWhatIsThere() {
  ReadSome(out_, result_.out);
  ReadSome(err_, result_.err);
}

const Finished& LastFinished() { return last_finished; }

bool Running(pid_t pid) {
  std::ifstream stat("/proc/" + std::to_string(pid) + "/stat");
  std::string line;
  if (!std::getline(stat, line)) return false;
  const char state = line[line.rfind(')') + 2];
  return state != 'Z' && state != 'X';
}

pid_t Spawn(const std::vector<std::string>& argv, const Streams& streams,
            const std::vector<std::string>& env) {
  const std::vector<std::string> environment = MergedEnvironment(env);
  const std::vector<char*> argv_pointers = Pointers(argv);
  const std::vector<char*> env_pointers = Pointers(environment);
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child < 0) {
    perror("fork");
    abort();
  }
  if (child == 0) BecomeChild(argv_pointers.data(), env_pointers.data(), streams, parent);
  return child;
}

}  // namespace holdfast::testing
