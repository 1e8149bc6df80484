// Mistakes that the compiler must report, for tests/package/mistakes. Each line that ends with
// "warns: TEXT" must get a warning with that text, and no other line may get one. With WITH_ERRORS,
// each line that ends with "fails: TEXT" must cause one error with that text.
#include <holdfast/co_atomize.h>
#include <holdfast/co_schedule.h>
#include <holdfast/co_scheduler.h>
#include <holdfast/sync.h>

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <system_error>
#include <variant>
#include <vector>

// The result of a coroutine of another library.
struct Task {
  struct promise_type;
};

// An optional value that coroutines can use, as folly::Optional is.
struct OptionalSeat : std::optional<int> {
  struct promise_type;
};

struct StartedOnPurpose {
  std::future<int> upload;
};

struct Shop {
  asio::awaitable<void> Ship() const;
  int Count() const;
};

constexpr auto kChannel = [](int order) { return std::to_string(order); };
constexpr auto kPlain = [](int order) { return order; };
constexpr auto kJob = [] {};

asio::awaitable<int> Ship(int order);
asio::awaitable<void> Report();
Task OtherTask(const holdfast::Held& held);

using namespace std::chrono_literals;

using holdfast::Atomize;
using holdfast::CoAtomize;
using holdfast::CoRunOnce;
using holdfast::RunOnce;

void OmitTheCall(const holdfast::BlockingClient& client, const holdfast::Client& async) {
  Atomize(client, {}, kPlain);            // warns: call the result
  Atomize(client, "a", kPlain);           // warns: call the result
  Atomize(client, kChannel, {}, kPlain);  // warns: call the result
  CoAtomize(async, {}, Ship);             // warns: await the result
  CoAtomize(async, "a", Ship);            // warns: await the result
  CoAtomize(async, kChannel, {}, Ship);   // warns: await the result
  CoRunOnce(async, "a", {}, Report);      // warns: nodiscard
  const auto blocking = Atomize(client, {}, kPlain);
  blocking.CancelledBy({});  // warns: call the result
  const auto awaited = CoAtomize(async, {}, Ship);
  awaited(42);  // warns: nodiscard
}

asio::awaitable<void> MakeNoMistake(const holdfast::BlockingClient& client,
                                    const holdfast::Client& async) {
  Atomize(client, {}, kJob)().IgnoreError();
  Atomize(client, {"a"}, kJob)().IgnoreError();
  Atomize(client, {"a", "b"}, kJob)().IgnoreError();
  Atomize(client, {{"a", "b"}}, kJob)().IgnoreError();
  Atomize(client, holdfast::Config().atomize, kJob)().IgnoreError();
  Atomize(client, kChannel, {}, kPlain).CancelledBy({})(42).IgnoreError();
  Atomize(client, {}, [](auto order) { return order; })(42).IgnoreError();
  Atomize(client, {}, &Shop::Count)(Shop()).IgnoreError();
  Atomize(client, {}, [owned = std::make_unique<int>()] { return *owned; })().IgnoreError();
  Atomize(client, {}, [] { return StartedOnPurpose(); })().IgnoreError();
  Atomize(client, {}, [] { return std::vector<std::string>(); })().IgnoreError();
  Atomize(client, {}, [] { return OptionalSeat(); })().IgnoreError();
  Atomize(client, {}, [](auto) { return OptionalSeat(); })(42).IgnoreError();
  Atomize(client, kChannel, holdfast::Config().atomize, kPlain)(42).IgnoreError();
  RunOnce(client, "a", {}, [] { return OptionalSeat(); }).IgnoreError();
  RunOnce(client, "a", {}, kJob).IgnoreError();
  holdfast::Leader(client, "a").Run(kJob).IgnoreError();
  const auto ship = CoAtomize(async, {}, Ship);
  (co_await ship(42)).IgnoreError();
  const holdfast::Config config;
  const auto ship_each = CoAtomize(async, kChannel, config.atomize, Ship);
  (co_await ship_each(42)).IgnoreError();
  (co_await CoRunOnce(async, "a", {}, Report)).IgnoreError();
}

void DiscardALock(const holdfast::BlockingClient& client) {
  client.Acquire("a");  // warns: nodiscard
}

// What a new user writes without reading the headers.
void GuessRight(const holdfast::BlockingClient& client, holdfast::Scheduler& scheduler,
                holdfast::CronTimes times, holdfast::LeaderOptions options) {
  holdfast::BlockingClient::Create({.nodes = {"redis://a", "redis://b"}}).IgnoreError();
  client.Acquire(std::string_view("a")).IgnoreError();
  client.Acquire({"a", "b"}).IgnoreError();
  client.Acquire(std::vector<std::string>{"a", "b"}).IgnoreError();
  const auto pass_on = [](std::unique_ptr<int> owned) { return owned; };
  Atomize(client, {"a", "b"}, pass_on)(std::make_unique<int>()).IgnoreError();
  holdfast::Mutex mutex(client, "a");
  const std::unique_lock writing(mutex, 1.5s);
  holdfast::SharedMutex shared(client, "b");
  const std::shared_lock reading(shared, std::chrono::system_clock::now() + 1s);
  scheduler.Add("a", times, kJob).IgnoreError();
  scheduler.Add("b", std::ref(times), kJob).IgnoreError();
  const holdfast::Leader with_options(client, "a", options);
  const holdfast::Leader with_braces(client, "b", {.ttl = 5s});
}

struct Invoice;
Invoice WriteInvoice();

auto WrapAFunctionWithAnIncompleteResult(const holdfast::BlockingClient& client) {
  return Atomize(client, {}, WriteInvoice);
}

#ifdef WITH_ERRORS
// Each call has its own type of function, and so gets its own error.
void PassCoroutines(holdfast::Scheduler& scheduler, holdfast::Leader& leader,
                    const holdfast::CronTimes& times) {
  const auto job = [] { return Report(); };
  const auto term = [](const holdfast::Term&) { return Report(); };
  scheduler.Add("a", times, job).IgnoreError();       // fails: CoScheduler.*CoLeader
  leader.Run(term).IgnoreError();                     // fails: CoScheduler.*CoLeader
  leader.Start([] { return Task(); }).IgnoreError();  // fails: CoScheduler.*CoLeader
}

void PassCoroutines(const holdfast::BlockingClient& client) {
  const auto generic = [](auto order) { return Ship(order); };
  const auto checked = [] { return absl::StatusOr<asio::awaitable<void>>(Report()); };
  Atomize(client, {}, Ship)(42).IgnoreError();               // fails: CoAtomize.*CoRunOnce
  Atomize(client, kChannel, {}, generic)(42).IgnoreError();  // fails: CoAtomize.*CoRunOnce
  Atomize(client, {}, &Shop::Ship)(Shop()).IgnoreError();    // fails: CoAtomize.*CoRunOnce
  Atomize(client, {}, checked)().IgnoreError();              // fails: CoAtomize.*CoRunOnce
  RunOnce(client, "a", {}, Report).IgnoreError();            // fails: CoAtomize.*CoRunOnce
  RunOnce(client, "a", {}, OtherTask, {}).IgnoreError();     // fails: CoAtomize.*CoRunOnce
}

void PassAJobWithAParameter(const holdfast::BlockingClient& client) {
  RunOnce(client, "a", {}, kPlain).IgnoreError();  // fails: must take no arguments
}

std::future<int> Upload();
std::shared_future<void> UploadShared();
absl::StatusOr<std::vector<std::future<int>>> UploadAll();
asio::awaitable<std::future<int>> CoUpload();

void PassFutures(const holdfast::BlockingClient& client, const holdfast::Client& async) {
  Atomize(client, {}, Upload)().IgnoreError();              // fails: call its get()
  Atomize(client, {}, UploadAll)().IgnoreError();           // fails: call its get()
  RunOnce(client, "a", {}, UploadShared).IgnoreError();     // fails: call its get()
  holdfast::Leader(client, "a").Run(Upload).IgnoreError();  // fails: call its get()
  const auto run = CoRunOnce(async, "a", {}, CoUpload);     // fails: await it inside
}

bool TryBackup();
std::error_code RemoveFiles();
absl::StatusOr<std::error_code> TryToRemove();
std::optional<absl::Status> MaybeFail();
asio::awaitable<std::variant<absl::Status, std::monostate>> WorkOrTimeOut();
asio::awaitable<void> CoCount(int);

void PassJobs(holdfast::Scheduler& scheduler, holdfast::CoScheduler& co_scheduler,
              const holdfast::CronTimes& times) {
  scheduler.Add("a", times, UploadAll).IgnoreError();         // fails: call its get()
  co_scheduler.Add("a", times, CoUpload).IgnoreError();       // fails: await it inside
  scheduler.Add("a", times, TryBackup).IgnoreError();         // fails: false may mean
  scheduler.Add("a", times, RemoveFiles).IgnoreError();       // fails: would count as a success
  scheduler.Add("a", times, MaybeFail).IgnoreError();         // fails: would count as a success
  scheduler.Add("a", times, TryToRemove).IgnoreError();       // fails: would count as a success
  co_scheduler.Add("a", times, WorkOrTimeOut).IgnoreError();  // fails: would count as a success
  scheduler.Add("a", times, kPlain).IgnoreError();            // fails: must take no arguments
  co_scheduler.Add("a", times, CoCount).IgnoreError();        // fails: must take no arguments
  co_scheduler.Add("a", times, kJob).IgnoreError();           // fails: use holdfast::Scheduler
}

void GuessWrong(const absl::StatusOr<holdfast::BlockingClient>& created) {
  const holdfast::BlockingClient& client = *created;
  Atomize(created, "a", kJob);                        // fails: then pass .client
  Atomize(created, kChannel, {.wait = 60s}, kPlain);  // fails: then pass .client
  Atomize(client, "a", 60s, kJob);                    // fails: name the limit
  Atomize(client, kPlain, kPlain)(42).IgnoreError();  // fails: must return a string
  RunOnce(client, "a", kJob);                         // fails: pass the scheduled time
  const holdfast::Leader leader(client, "a", kJob);   // fails: to leader.Run()
}

void GuessASchedule(holdfast::Scheduler& scheduler, holdfast::CoScheduler& co_scheduler) {
  const auto unchecked = holdfast::CronTimes::Every(30s);
  scheduler.Add("a", "0 3 * * *", kJob).IgnoreError();  // fails: then pass .times
  scheduler.Add("a", unchecked, kJob).IgnoreError();    // fails: then pass .times
  co_scheduler.Add("a", 30s, Report).IgnoreError();     // fails: then pass .times
}
#endif
