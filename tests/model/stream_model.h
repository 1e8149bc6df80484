// Why each attempt has a nonce of its own, and each node one ordered stream of requests (rules 4
// and 5 of docs/internals/locks.md): a model to be searched. One client tries twice to take a lock,
// another one once, on three nodes with a quorum of two. No key ever expires here, and any attempt
// may be given up at any time.
//
// Invariants:
//   OneHolder   two clients do not hold the lock at the same time
//   NoKeyLeft   once all that was tried is over and all requests have arrived, there is no key
//
// An attempt may ignore any answer, which models late and lost answers.
#ifndef HOLDFAST_TESTS_MODEL_STREAM_MODEL_H_
#define HOLDFAST_TESTS_MODEL_STREAM_MODEL_H_

#include "search.h"

namespace holdfast::model {

// What the model of nonces and streams remembers.

inline constexpr int kStreamNodes = 3;
inline constexpr int kStreamQuorum = 2;

// 0 and 1 are one client's, one after the other; 2 is the other client's.
inline constexpr int kTries = 3;

enum class TryPhase : std::uint8_t { kIdle, kAsked, kHolds, kOver };

enum class Request : std::uint8_t {
  kNotSent,
  kUnderWay,
  kLeft,  // In the buffer of a connection that is not there any more.
  kDone,  // Executed, lost or too late.
};

// The requests of one try to one node.
struct Exchange {
  Request acquire = Request::kNotSent;
  Request release = Request::kNotSent;
  bool granted = false;
};

struct Try {
  TryPhase phase = TryPhase::kIdle;
  std::array<Exchange, kStreamNodes> exchanges;
};

struct StreamState {
  std::array<std::uint8_t, kStreamNodes> keys = {};  // The nonce that is there; 0: none.
  std::array<Try, kTries> tries;
};

Words Pack(const StreamState& state);
StreamState UnpackStream(const Words& words);
// A request is under way as long as it may still be executed.
bool IsUnderWay(Request request);
bool IsQuiet(const StreamState& state);
std::string Text(const StreamState& state);

inline constexpr std::string_view kOneHolder = "OneHolder";
inline constexpr std::string_view kNoKeyLeft = "NoKeyLeft";

enum class Order {
  kAny,         // Each request may overtake each other one.
  kStream,      // A node executes a client's requests in the order in which they were sent.
  kBreaksOnce,  // The same, but an acquire may be left in the buffer of a connection that broke;
                // then the release is executed on the next connection.
  kBreaks,      // The same, and the release is repeated until the acquire's deadline is over.
};

struct StreamOptions {
  Order order = Order::kStream;
  bool fresh_nonce = true;  // If false, the second try reuses the first try's nonce.
  bool keys_left = true;    // Whether NoKeyLeft is asked for.
};

struct StreamStep {
  enum class Kind : std::uint8_t {
    kStart,
    kAsk,
    kAcquire,
    kLose,
    kBreak,
    kWin,
    kGiveUp,
    kRelease,
    kExecuteRelease
  };
  Kind kind;
  std::uint8_t attempt = 0;
  std::uint8_t node = 0;
};

class StreamModel {
 public:
  using Step = StreamStep;
  using Moves = std::vector<Move<Step>>;

  explicit StreamModel(const StreamOptions& options) : options_(options) {}

  void Start(Moves* moves) const;
  void Next(const Words& words, Moves* moves) const;
  Words Canonical(const Words& words) const;
  // All three attempts are over.
  bool IsGoal(const Words& words) const;

  std::string Describe(const Words& words) const;
  std::string Describe(const Words& from, const Move<Step>& move) const;

 private:
  using Kind = StreamStep::Kind;

  void Ask(const StreamState& state, int t, Moves* moves) const;
  void Acquire(const StreamState& state, int t, int n, Moves* moves) const;
  void Lose(const StreamState& state, int t, int n, Moves* moves) const;
  void Break(const StreamState& state, int t, int n, Moves* moves) const;
  void Win(const StreamState& state, int t, Moves* moves) const;
  void End(const StreamState& state, int t, Moves* moves) const;
  void Release(const StreamState& state, int t, int n, Moves* moves) const;

  std::uint8_t NonceOf(int t) const;
  bool IsTurnOf(const StreamState& state, int t, int n) const;
  void Add(Kind kind, int t, int n, const StreamState& to, Moves* moves) const;

  StreamOptions options_;
};

}  // namespace holdfast::model

#endif  // HOLDFAST_TESTS_MODEL_STREAM_MODEL_H_
