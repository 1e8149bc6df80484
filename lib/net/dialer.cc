#include "net/dialer.h"

#include <fcntl.h>
#include <netdb.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <asio/error.hpp>
#include <asio/ip/address.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/local/stream_protocol.hpp>
#include <asio/post.hpp>
#include <atomic>
#include <cerrno>
#include <span>
#include <system_error>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "holdfast/detail/checked_mutex.h"
#include "net/fork.h"
#include "net/system.h"

namespace holdfast::net {
namespace {

// If the server is slow to accept, a unix socket refuses at once, while TCP would wait.
constexpr core::milliseconds kBacklogPause{10};

// Longer than the pause between two tries. It also limits the age of a late answer.
constexpr core::milliseconds kKeepLateLookup{5'000};

}  // namespace

// The thread and the resolver share this object. The last of them closes the descriptor.
struct Resolver::Lookup {
  std::string host;
  std::uint16_t port = 0;
  int event = -1;
  std::atomic<bool> finished = false;  // Set after the thread has written the members below.
  std::string error;
  Addresses addresses;

  ~Lookup() {
    if (event >= 0) close(event);
  }

  void Run() {
    const ForkGuard guard(ForkGuard::kLookup);
    addrinfo hints = {};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_ADDRCONFIG;
    addrinfo* found = nullptr;
    const int code = getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found);
    if (code != 0) error = gai_strerror(code);
    if (code != 0 && is_static_program) {
      error += " (the static program asks only /etc/hosts and the servers in /etc/resolv.conf)";
    }
    for (addrinfo* info = found; info != nullptr; info = info->ai_next) {
      asio::ip::tcp::endpoint address;
      if (info->ai_addrlen > address.capacity()) continue;
      address.resize(info->ai_addrlen);
      __builtin_memcpy(address.data(), info->ai_addr, info->ai_addrlen);
      if (!std::ranges::contains(addresses, address)) addresses.push_back(address);
    }
    if (found != nullptr) freeaddrinfo(found);
    finished.store(true);
    const std::uint64_t one = 1;
    if (write(event, &one, sizeof one) < 0) return;  // Cannot fail: the counter is empty.
  }
};

class Resolver::LateLookups {
 public:
  static LateLookups& OfProcess() {
    static PerProcess<LateLookups> late;
    return late.Get([] { return LateLookups(); });
  }

  void Add(std::shared_ptr<Lookup> lookup) {
    const detail::MutexLock lock(mutex_);
    entries_.push_back({std::move(lookup), Now() + kKeepLateLookup});
  }

  // Returns null if there is none.
  std::shared_ptr<Lookup> Take(const std::string& host, std::uint16_t port) {
    const detail::MutexLock lock(mutex_);
    std::erase_if(entries_, [](const Entry& entry) { return entry.until < Now(); });
    const auto found = std::ranges::find_if(entries_, [&](const Entry& entry) {
      return entry.lookup->host == host && entry.lookup->port == port;
    });
    if (found == entries_.end()) return nullptr;
    std::shared_ptr<Lookup> lookup = std::move(found->lookup);
    entries_.erase(found);
    return lookup;
  }

 private:
  struct Entry {
    std::shared_ptr<Lookup> lookup;
    core::TimePoint until;
  };

  detail::CheckedMutex mutex_;
  std::vector<Entry> entries_ ABSL_GUARDED_BY(mutex_);
};

void Resolver::Resolve(const std::string& host, std::uint16_t port, Done done) {
  core::Assert(!ready_.is_open(), "a resolver makes one look-up at a time");
  asio::error_code not_numeric;
  const auto address = asio::ip::make_address(host, not_numeric);
  if (!not_numeric) return done("", {asio::ip::tcp::endpoint(address, port)});

  std::shared_ptr<Lookup> lookup = LateLookups::OfProcess().Take(host, port);
  const bool is_new = lookup == nullptr;
  if (is_new) {
    lookup = std::make_shared<Lookup>();
    lookup->host = host;
    lookup->port = port;
    lookup->event = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  }
  const int ours = lookup->event < 0 ? -1 : fcntl(lookup->event, F_DUPFD_CLOEXEC, 0);
  if (ours < 0) return done(std::generic_category().message(errno), {});
  ready_.assign(ours);
  ready_.async_wait(asio::posix::stream_descriptor::wait_read,
                    [this, lookup, done = std::move(done)](asio::error_code error) mutable {
                      if (error || !lookup->finished.load()) return;
                      Cancel();
                      done(lookup->error, lookup->addresses);
                    });
  try {
    if (is_new) StartThread("holdfast-dns", [lookup] { lookup->Run(); }).detach();
    lookup_ = lookup;
  } catch (const std::system_error&) {
    // No thread is available. The connect timeout ends this try, and the next try may succeed.
  }
}

void Resolver::LeaveForNextTry() {
  if (lookup_) LateLookups::OfProcess().Add(lookup_);
  Cancel();
}

void Resolver::Cancel() {
  lookup_ = nullptr;
  asio::error_code ignored;
  ready_.close(ignored);
}

std::string ErrorText(const asio::error_code& error) {
  if (error == asio::error::eof) return "the server closed the connection";
  return error.message();
}

Dialer::Dialer(const asio::any_io_executor& executor, core::milliseconds timeout,
               AddressChoice choice, Shortcut shortcut)
    : timeout_(timeout),
      choice_(std::move(choice)),
      shortcut_(std::move(shortcut)),
      resolver_(executor),
      socket_(executor),
      timer_(executor),
      backlog_timer_(executor) {}

void Dialer::Dial(const Endpoint& endpoint, Done done) {
  core::Assert(!started_, "each try has a new dialer");
  started_ = true;
  done_ = std::move(done);
  if (shortcut_) {
    asio::post(timer_.get_executor(), [self = shared_from_this(), endpoint] {
      if (self->done_) self->TakeShortcut(endpoint);
    });
    return;
  }
  deadline_ = Now() + timeout_;
  SetTimer(timeout_);
  if (!endpoint.unix_socket.empty()) {
    addresses_.push_back(asio::local::stream_protocol::endpoint(endpoint.unix_socket));
    TryAddress(0);
    return;
  }
  resolver_.Resolve(
      choice_.only.empty() ? endpoint.host : choice_.only, endpoint.port,
      [self = shared_from_this()](const std::string& error, const Resolver::Addresses& addresses) {
        if (self->done_) self->OnAddresses(error, addresses);
      });
}

void Dialer::Cancel() {
  done_ = nullptr;
  asio::error_code ignored;
  socket_.close(ignored);
  resolver_.Cancel();
  timer_.cancel();
  backlog_timer_.cancel();
}

void Dialer::TakeShortcut(const Endpoint& endpoint) {
  absl::StatusOr<UniqueFd> socket = shortcut_(endpoint);
  if (!socket.ok()) return Finish(std::string(socket.status().message()));
  Done done = std::exchange(done_, nullptr);
  done("", *std::move(socket));
}

void Dialer::OnAddresses(const std::string& error, const Resolver::Addresses& addresses) {
  if (!error.empty()) return Finish("cannot resolve its name: " + error);
  resolved_ = addresses;
  std::ranges::stable_partition(resolved_, [this](const auto& each) { return IsPreferred(each); });
  addresses_.assign_range(resolved_);
  TryAddress(0);
}

bool Dialer::IsPreferred(const asio::ip::tcp::endpoint& address) const {
  return !std::ranges::contains(choice_.last, address.address().to_string());
}

void Dialer::TryAddress(std::size_t index) {
  core::Assert(index <= addresses_.size(), "no address follows the last one");
  if (index == addresses_.size()) return Finish("cannot connect: " + ErrorText(last_error_));
  // An address that does not answer must leave some time for the other addresses.
  const auto left = static_cast<std::int64_t>(addresses_.size() - index);
  SetTimer(std::max<core::nanoseconds>((deadline_ - Now()) / left, core::milliseconds(1)));
  Connect(index);
}

void Dialer::Connect(std::size_t index) {
  last_error_ = OpenSocket(addresses_[index]);
  if (last_error_) return TryAddress(index + 1);
  socket_.async_connect(addresses_[index],
                        [self = shared_from_this(), index](asio::error_code error) {
                          if (self->done_) {
                            self->OnConnect(index, error);
                          }
                        });
}

void Dialer::OnConnect(std::size_t index, asio::error_code error) {
  if (!error) socket_.non_blocking(true, error);
  if (!error && !resolved_.empty()) {
    const asio::ip::tcp::endpoint& connected = resolved_[index];
    const auto failed = std::span(resolved_).first(index);
    dialed_ = {.address = connected.address().to_string(),
               .has_more = index + 1 < resolved_.size() && IsPreferred(resolved_[index + 1]),
               .has_skipped = std::ranges::contains(failed, connected.protocol(),
                                                    &asio::ip::tcp::endpoint::protocol)};
    for (const auto& each : resolved_) dialed_.all_addresses.push_back(each.address().to_string());
  }
  if (!error) return Finish("");
  if (error == asio::error::no_buffer_space) return WaitForBacklog(index);
  last_error_ = error == asio::error::operation_aborted ? asio::error::timed_out : error;
  TryAddress(index + 1);
}

asio::error_code Dialer::OpenSocket(const Address& address) {
  asio::error_code error;
  socket_.close(error);
  socket_.open(address.protocol(), error);
  // Programs that run under a lock must not inherit the connection of the lock.
  if (!error) fcntl(socket_.native_handle(), F_SETFD, FD_CLOEXEC);
  return error;
}

void Dialer::WaitForBacklog(std::size_t index) {
  backlog_timer_.expires_after(kBacklogPause);
  backlog_timer_.async_wait([self = shared_from_this(), index](asio::error_code error) {
    if (!error && self->done_) self->Connect(index);
  });
}

void Dialer::SetTimer(core::nanoseconds pause) {
  timer_due_ = Now() + pause;
  timer_.expires_after(pause);
  timer_.async_wait([self = shared_from_this()](asio::error_code error) {
    if (!error && self->done_) self->OnTimer();
  });
}

void Dialer::OnTimer() {
  // The timer may have been set again while its handler was queued.
  if (Now() < timer_due_) return SetTimer(timer_due_ - Now());
  if (Now() >= deadline_) {
    resolver_.LeaveForNextTry();
    return Finish(TimeoutReason());
  }
  asio::error_code ignored;
  socket_.cancel(ignored);  // OnConnect() then tries the next address.
  SetTimer(deadline_ - Now());
}

std::string Dialer::TimeoutReason() const {
  const std::string time = core::FormatDuration(timeout_);
  if (addresses_.empty()) return "its name could not be resolved within " + time;
  return "no connection within " + time;
}

// Releases the socket from Asio, whose loop would watch it otherwise.
void Dialer::Finish(std::string problem) {
  core::Assert(done_ != nullptr, "a dialer finishes once, and not after Cancel()");
  Done done = std::exchange(done_, nullptr);
  UniqueFd socket;
  asio::error_code error;
  if (problem.empty()) socket.Reset(socket_.release(error));
  if (error) problem = "cannot connect: " + ErrorText(error);
  Cancel();
  done(std::move(problem), std::move(socket));
}

}  // namespace holdfast::net
