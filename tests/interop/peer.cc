#include "interop/peer.h"

#include "support/googletest.h"
#include "support/process.h"

namespace holdfast::testing {
namespace {

// Missing modules are an error, because a silently skipped test proves nothing.
void CheckModules() {
  if (std::filesystem::exists(HOLDFAST_PEER_MODULES "/node_modules/ioredis")) return;
  fprintf(stderr, "Node's modules are missing in %s: scripts/test --all installs them\n",
          HOLDFAST_PEER_MODULES);
  abort();
}

}  // namespace

std::ostream& operator<<(std::ostream& os, const PeerAnswer& answer) {
  return os << answer.json.dump();
}

std::ostream& operator<<(std::ostream& os, const Library& library) {
  for (const char c : library.name) os << (c == '-' ? '_' : c);
  return os;
}

Peer::Peer(const Words& argv) {
  signal(SIGPIPE, SIG_IGN);  // A process that ended is found out when it does not answer.
  Pipe in = MakePipe();
  Pipe out = MakePipe();
  pid_ = Spawn(argv, {in.read.get(), out.write.get(), STDERR_FILENO});
  in_ = std::move(in.write);
  out_ = std::move(out.read);
  fcntl(out_.get(), F_SETFL, O_NONBLOCK);
}

Peer::~Peer() {
  in_.Close();
  kill(pid_, SIGKILL);
  waitpid(pid_, nullptr, 0);
}

void Peer::Start(const Json& request) const {
  const std::string line = request.dump() + "\n";
  if (write(in_.get(), line.data(), line.size()) != static_cast<ssize_t>(line.size())) {
    ADD_FAILURE() << "the process takes no requests";
  }
}

PeerAnswer Peer::Await(milliseconds deadline) {
  bool ended = false;
  const auto read_some = [&] {
    std::array<char, 4096> buffer;
    const ssize_t n = read(out_.get(), buffer.data(), buffer.size());
    if (n > 0) read_.append(buffer.data(), static_cast<std::size_t>(n));
    ended = n == 0;
    return ended || read_.find('\n') != std::string::npos;
  };
  const bool answered = Eventually(read_some, deadline) && !ended;
  EXPECT_TRUE(answered) << (ended ? "the process has ended" : "no answer in time");
  if (!answered) return {{{"ok", false}}};
  const std::size_t end = read_.find('\n');
  const std::string line = read_.substr(0, end);
  read_.erase(0, end + 1);
  return {Json::parse(line)};
}

PeerAnswer Peer::Ask(const Json& request) {
  Start(request);
  return Await();
}

PeerAnswer Peer::Acquire(const Words& names, milliseconds ttl, milliseconds wait) {
  return Ask({{"do", "acquire"}, {"names", names}, {"ttl", ttl.count()}, {"wait", wait.count()}});
}

void Peer::StartAcquire(const Words& names, milliseconds ttl) const {
  Start({{"do", "acquire"},
         {"names", names},
         {"ttl", ttl.count()},
         {"wait", milliseconds(kPatience).count()}});
}

PeerAnswer Peer::Extend(const Words& names, milliseconds ttl) {
  return Ask({{"do", "extend"}, {"names", names}, {"ttl", ttl.count()}});
}

PeerAnswer Peer::Release(const Words& names) { return Ask({{"do", "release"}, {"names", names}}); }

Words TheirArgv(const Library& library, const Words& urls, int db) {
  const std::string scripts = HOLDFAST_PEER_SCRIPTS;
  // Only Debian's own python3 finds Debian's packages.
  if (!library.many) return {"/usr/bin/python3", scripts + "/peer.py", urls.at(0)};
  CheckModules();
  Words argv = {"node", scripts + "/peer.mjs", HOLDFAST_PEER_MODULES, library.name,
                std::to_string(db)};
  argv.insert(argv.end(), urls.begin(), urls.end());
  return argv;
}

Words OurArgv(const Words& urls, const std::string& key_prefix) {
  Words argv = {HOLDFAST_PEER, key_prefix};
  argv.insert(argv.end(), urls.begin(), urls.end());
  return argv;
}

}  // namespace holdfast::testing
