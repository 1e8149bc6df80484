#include "sim/locks/scenes/waiting_line.h"

namespace holdfast::core {
namespace {

constexpr milliseconds kLongestTurn{250};
// Clients know the nodes' clocks only so well, and a request takes its time.
constexpr milliseconds kTicketSlack{25};
constexpr milliseconds kSubscribing{90};
// A few splits of the votes may come before a turn, and a subscription.
constexpr milliseconds kLongestStall{200};
constexpr milliseconds kPollingPause{40};

}  // namespace

WaitingLine::WaitingLine(Stage& stage, const ModelClients& clients)
    : stage_(stage), world_(stage.world), line_(stage.shape.line), random_(world_.NewStream()) {
  if (line_ == Line::kLongHold) first_hold_ = milliseconds(30'000) + UpTo(milliseconds(20'000));
  if (line_ == Line::kQuitter) first_hold_ = milliseconds(4'000);
  for (const auto& client : clients) {
    Caller& caller = callers_.emplace_back(Caller{.client = *client});
    if (callers_.size() == 1) {
      After(milliseconds(100), caller, &WaitingLine::Acquire);
    } else if (callers_.size() == 2 && line_ == Line::kQuitter) {
      After(milliseconds(150), caller, &WaitingLine::Quit);
    } else if (callers_.size() == 2 && line_ == Line::kPoller) {
      latecomer_ = &caller;
      After(milliseconds(200), caller, &WaitingLine::TryOnce);
    } else {
      After(milliseconds(150) + UpTo(milliseconds(400)), caller, &WaitingLine::Acquire);
    }
    if (line_ == Line::kBrokenEars) {
      After(UpTo(stage.shape.trouble), caller, &WaitingLine::BreakEars);
    }
  }
}

void WaitingLine::After(nanoseconds pause, Caller& caller, void (WaitingLine::*act)(Caller&)) {
  world_.After(pause, [this, &caller, act] {
    caller.client.Do([this, &caller, act] { (this->*act)(caller); });
  });
}

void WaitingLine::Say(const Caller& caller, const std::string& what) const {
  if (stage_.trace.on()) stage_.trace.Say(caller.client.name(), what + " as " + caller.role.Text());
}

AcquireOptions WaitingLine::Options(const Caller& caller) {
  const Shape& shape = stage_.shape;
  AcquireOptions options = {.ttl = shape.max_ttl, .wait = milliseconds(60'000)};
  // Q1: only a caller that polls, as it does without its subscriptions, may cause a pause.
  options.gives_way = line_ != Line::kPollingWriter && line_ != Line::kBrokenEars;
  options.retry_delay = milliseconds(1'000);  // A fallback to polling shows as a stall.
  options.retry_jitter = milliseconds(0);
  if (line_ == Line::kPollingWriter) {
    options.shared = &caller != &callers_.back();
    options.fair = options.shared && random_.Chance(50);
    options.retry_delay = kPollingPause;
    // By then, the readers that the writer met are gone.
    if (!options.shared) options.wait = kLongestTurn + 6 * kPollingPause;
  } else if (line_ == Line::kPoller) {
    options.fair = &caller != &callers_.back();
    options.shared = !options.fair && shape.reader_percent > 0;
    options.retry_delay = kPollingPause;
    if (!options.fair) options.wait = milliseconds(12'000);  // The queue pauses every 9 s.
  } else if (!Opens(caller)) {
    const int kind = random_.Below(100);
    options.shared = kind < shape.reader_percent;
    if (kind >= 100 - shape.permit_percent) options.max_holders = shape.permits;
  }
  return options;
}

void WaitingLine::Acquire(Caller& caller) {
  if (world_.healed()) return;
  ++caller.calls;
  caller.options = Options(caller);
  caller.role = Role::Of(caller.options);
  caller.waits = true;
  caller.asked = world_.now();
  caller.placed = std::max(caller.placed,
                           caller.asked + (caller.client.listens() ? kTicketSlack : kSubscribing));
  Say(caller, "waits");
  WatchForStall();
  const auto done = [this, &caller](Engine&, const absl::StatusOr<LeaseId>& id) {
    if (id.ok()) return Hold(caller, *id);
    // A caller that polls gets its turn from keys that may be evicted (E2).
    if (!caller.options.fair && stage_.has_evicted_queue) {
      caller.waits = false;
      return After(nanoseconds(0), caller, &WaitingLine::Acquire);
    }
    stage_.findings.Add(Checker::kTurns,
                        caller.role.Text() + " starves: " + id.status().ToString());
  };
  caller.client.engine().Acquire(0, names_, caller.options, done, caller.client.now());
}

void WaitingLine::Hold(Caller& caller, LeaseId id) {
  ++stage_.happenings.turns;
  caller.id = id;
  caller.role.slot = caller.client.engine().share(id).slot;
  caller.waits = false;
  caller.holds = true;
  caller.served = world_.now();
  Say(caller, "holds");
  const std::string wrong =
      stage_.beliefs.Begin(&caller, names_.front(), kNever, world_.now(), caller.role);
  if (!wrong.empty()) stage_.findings.Add(Checker::kExclusion, wrong);
  CheckOrder(caller);
  WatchForStall();
  After(Opens(caller) ? first_hold_ : UpTo(kLongestTurn), caller, &WaitingLine::Release);
}

void WaitingLine::Release(Caller& caller) {
  Say(caller, "releases");
  Engine& engine = caller.client.engine();
  stage_.CheckHeldOnQuorum(names_.front(), engine.token(caller.id), caller.role);
  CheckSlot(caller);
  stage_.beliefs.End(&caller);
  caller.holds = false;
  engine.Release(caller.id, nullptr, caller.client.now());
  WatchForStall();
  After(UpTo(milliseconds(60)), caller, &WaitingLine::Acquire);
  // Q5: after the poller's turn, the queue pauses again, and the lock is free.
  if (latecomer_ != nullptr && !caller.options.fair) {
    After(kTicketSlack, *std::exchange(latecomer_, nullptr), &WaitingLine::Acquire);
  }
}

// A client's first call always uses the queue. After this one, its next call tries without it.
void WaitingLine::TryOnce(Caller& caller) {
  caller.options = {.ttl = stage_.shape.max_ttl, .auto_extend = false};
  const auto done = [&caller](Engine& engine, const absl::StatusOr<LeaseId>& id) {
    if (id.ok()) engine.Release(*id, nullptr, caller.client.now());
  };
  caller.client.engine().Acquire(0, names_, caller.options, done, caller.client.now());
}

// The caller is cut off for longer than a release is owed, and is back before its turn comes.
void WaitingLine::Quit(Caller& caller) {
  if (world_.healed()) return;
  caller.options = Options(caller);
  caller.options.wait = milliseconds(300);
  const auto done = [this](Engine&, const absl::StatusOr<LeaseId>& id) {
    stage_.findings.Expect(!id.ok(), Checker::kExclusion,
                           "somebody holds the lock beside a writer");
  };
  caller.client.engine().Acquire(0, names_, caller.options, done, caller.client.now());
  world_.After(milliseconds(200), [this, &caller] {
    for (int node = 0; node < stage_.shape.nodes; ++node) {
      caller.client.link(node).Block(milliseconds(1'500));
    }
  });
  // As after a release that the nodes have refused for too long.
  world_.After(milliseconds(1'000), [this] {
    for (const auto& node : stage_.nodes) node->AddStrayPlaces();
  });
}

void WaitingLine::BreakEars(Caller& caller) {
  Say(caller, "loses subscriptions");
  for (int node = 0; node < stage_.shape.nodes; ++node) {
    if (random_.Chance(70)) caller.client.BreakEar(node);
  }
  caller.placed = world_.now() + kSubscribing;
  WatchForStall();
}

// Callers that are served together may be notified in any order.
void WaitingLine::CheckOrder(const Caller& served) {
  if (!served.options.fair || stage_.has_evicted_queue) return;
  for (const Caller& other : callers_) {
    if (!other.waits || !other.options.fair || other.placed >= served.asked) continue;
    if (HasRoomFor(other)) continue;
    stage_.findings.Add(Checker::kTurns, served.client.name() + ", " + served.role.Text() +
                                             ", overtakes " + other.client.name() + ", " +
                                             other.role.Text());
  }
}

// S5: a node that has granted another slot hears of it soon, unless its notice was lost.
void WaitingLine::CheckSlot(Caller& caller) {
  if (line_ == Line::kBrokenEars || world_.now() < caller.served + kTicketSlack) return;
  const std::string_view nonce = caller.client.engine().token(caller.id);
  for (const auto& node : stage_.nodes) {
    if (node->ToldLately(nonce, kTicketSlack)) continue;
    for (const ModelNode::Lock& lock : node->locks()) {
      stage_.findings.Expect(lock.nonce != nonce || std::abs(lock.slot) == caller.role.slot,
                             Checker::kPermits, "a permit takes up a second slot");
    }
  }
}

bool WaitingLine::HasRoomFor(const Caller& caller) const {
  int holders = 0;
  for (const Caller& other : callers_) {
    if (other.holds && other.role.Excludes(caller.role)) return false;
    holders += other.holds ? 1 : 0;
  }
  return caller.options.max_holders == 0 || holders < caller.options.max_holders;
}

// Whether there is room for all that may be the first in the queue.
bool WaitingLine::IsStalled() const {
  TimePoint first = kNever;
  for (const Caller& caller : callers_) {
    if (caller.waits) first = std::min(first, caller.asked + kTicketSlack);
  }
  return first != kNever && std::all_of(callers_.begin(), callers_.end(), [&](const Caller& each) {
           return !each.waits || each.asked > first || HasRoomFor(each);
         });
}

void WaitingLine::WatchForStall() {
  const int changes = ++changes_;
  if (line_ == Line::kPollingWriter || line_ == Line::kPoller || !IsStalled()) return;
  world_.After(kLongestStall, [this, changes] {
    stage_.findings.Expect(changes != changes_ || stage_.has_evicted_queue, Checker::kTurns,
                           "there is room for the first in the queue, and it goes on waiting");
  });
}

}  // namespace holdfast::core
