// The engine of the locks against nodes that answer anything, or nothing, at any time: no lock is
// held without a quorum of grants, every call ends by its deadline, and nothing is left behind.
//
// An input is three digits (nodes, forgetful ones, World::Kind) and then what happens, a letter
// each, with spaces where it is easier to read:
//
//   u0 d0        node 0 connects, or its connection breaks
//   g0 G0 b0     node 0 answers its oldest command well, with another counter and slot, or badly
//   =0[…]        it answers this (reply_text.h)
//   e02          it answers the error of that number
//   *            all nodes answer everything well
//   a3 A3        acquire one name, or two, with the options of that number
//   l3 L3        the same as a reader
//   p23          one of 2 permits, with the options of number 3
//   D z2 K2      downgrade; resize to 2; attach the permit of slot 2, or with 0 a reader
//   c x3 r q f k i   cancel, extend, release, release in the background, forget, attach, inspect
//   >3 <3        time passes, or the process is stopped for that time
//   +            the next thing happens in the same turn as the one after it
//   w v s R      the witnesses agree, or do not; when settled; reconfigure
//   F T          the next commands are not taken; the holder is told otherwise; or no longer
#include "fuzz/check.h"
#include "fuzz/engine_world.h"
#include "fuzz/reply_text.h"

namespace holdfast::fuzz::engine_fuzz {
namespace {

constexpr std::array<AcquireOptions, 8> kOptions = {{
    {.auto_extend = false},
    {.wait = milliseconds(1'000), .auto_extend = false},
    {.ttl = milliseconds(300),
     .wait = milliseconds(3'000),
     .max_attempts = 3,
     .auto_extend = false},
    {.ttl = milliseconds(1'000)},
    {.ttl = milliseconds(2'000), .max_hold = milliseconds(3'000)},
    {.ttl = milliseconds(10), .auto_extend = false},
    {.ttl = milliseconds(30'000), .wait = milliseconds(10), .auto_extend = false},
    {.ttl = milliseconds(50),
     .wait = milliseconds(500),
     .retry_jitter = milliseconds(0),
     .auto_extend = false},
}};

constexpr std::array<milliseconds, 8> kTimes = {
    {milliseconds(1), milliseconds(5), milliseconds(30), milliseconds(200), milliseconds(700),
     milliseconds(2'000), milliseconds(9'000), milliseconds(35'000)}};

constexpr std::array<milliseconds, 4> kTtls = {
    {milliseconds(10), milliseconds(400), milliseconds(5'000), milliseconds(30'000)}};

constexpr std::array<std::string_view, 10> kErrors = {
    "NOSCRIPT No matching script. Please use EVAL.",
    "NOAUTH Authentication required.",
    "NOPERM this user has no permissions to run the 'evalsha' command",
    "LOADING Redis is loading the dataset in memory",
    "READONLY You can't write against a read only replica.",
    "MOVED 1 127.0.0.1:6381",
    "ASK 1 127.0.0.1:6381",
    "CLUSTERDOWN The cluster is down",
    "OOM command not allowed when used memory > 'maxmemory'.",
    "BUSY Redis is busy running a script."};

// Digits select by their value, to keep inputs readable. Other bytes wrap around.
template <class List>
const auto& Pick(const List& list, unsigned char byte) {
  return list[static_cast<unsigned char>(byte - '0') % list.size()];
}

int TakeNumber(std::string_view& text, int bound) {
  return static_cast<unsigned char>(TakeByte(text) - '0') % bound;
}

void AnswerError(World& world, int node, std::string_view error) {
  core::Reply reply;
  reply.AddText(core::Reply::kNone, core::ReplyType::kError, error);
  world.Answer(node, reply.root());
}

void AnswerText(World& world, int node, std::string_view& text) {
  core::Reply reply;
  if (TakeElement(text, reply)) world.Answer(node, reply.root());
}

// What happens to a node.
void StepOfNode(World& world, char what, std::string_view& rest) {
  const int node = TakeNumber(rest, world.nodes());
  switch (what) {
    case 'u':
      return world.Up(node);
    case 'd':
      return world.Down(node);
    case 'g':
      return world.AnswerWell(node, 0);
    case 'G':
      return world.AnswerWell(node, 1 + node);
    case 'b':
      return world.AnswerBadly(node);
    case 'e':
      return AnswerError(world, node, Pick(kErrors, TakeByte(rest)));
    default:
      return AnswerText(world, node, rest);
  }
}

int TakePermits(std::string_view& text) {
  const int permits = TakeNumber(text, 10);
  return permits == 0 ? kMaxPermits : permits;
}

void AcquireShare(World& world, char what, std::string_view& rest) {
  const int permits = what == 'p' ? TakePermits(rest) : 0;
  AcquireOptions options = Pick(kOptions, TakeByte(rest));
  options.shared = permits == 0;
  options.max_holders = permits;
  world.Acquire(what == 'L' ? 2 : 1, options);
}

// What the user does.
void StepOfUser(World& world, char what, std::string_view& rest) {
  switch (what) {
    case 'a':
    case 'A':
      return world.Acquire(what == 'a' ? 1 : 2, Pick(kOptions, TakeByte(rest)));
    case 'l':
    case 'L':
    case 'p':
      return AcquireShare(world, what, rest);
    case 'D':
      return world.Downgrade();
    case 'z':
      return world.Resize(TakePermits(rest));
    case 'K':
      return world.Attach(core::TokenSuffix(TakeNumber(rest, 10)));
    case 'c':
      return world.Cancel();
    case 'x':
      return world.Extend(Pick(kTtls, TakeByte(rest)));
    case 'r':
    case 'q':
      return world.Release(what == 'r');
    case 'f':
      return world.Forget();
    case 'k':
      return world.Attach("");
    case 'i':
      return world.Inspect();
    case 's':
      return world.AfterStartup();
    case 'R':
      return world.Reconfigure();
    default:
      return;
  }
}

void Step(World& world, char what, std::string_view& rest) {
  switch (what) {
    case '*':
      return world.AnswerAll();
    case '>':
      return world.Advance(Pick(kTimes, TakeByte(rest)));
    case '<':
      return world.Freeze(Pick(kTimes, TakeByte(rest)));
    case 'w':
    case 'v':
      return world.SetWitnesses(what == 'w');
    case '+':
      return world.GoOn();
    case 'F':
      return world.set_full(!world.full());
    case 'T':
      return world.set_told_otherwise(!world.told_otherwise());
    default:
      break;
  }
  constexpr std::string_view kOfNode = "udgGbe=";
  if (kOfNode.find(what) != std::string_view::npos) return StepOfNode(world, what, rest);
  StepOfUser(world, what, rest);
}

}  // namespace

void Run(std::string_view input) {
  const int nodes = 1 + (TakeNumber(input, 7) + 6) % 7;  // '1' to '7' as they are.
  const int forgetful = TakeNumber(input, 3);
  World world(nodes, forgetful, static_cast<World::Kind>(TakeNumber(input, 5)));
  while (!input.empty()) {
    const char what = static_cast<char>(TakeByte(input));
    Step(world, what, input);
    if (what != '+') world.EndTurn();
    world.CheckAll();
  }
  world.Finish();
}

}  // namespace holdfast::fuzz::engine_fuzz
