// Mistakes that the compiler must report, for tests/package/mistakes. Each line that ends with
// "warns: TEXT" must get a warning with that text, and no other line may get one.
#include <holdfast/co_atomize.h>
#include <holdfast/co_schedule.h>
#include <holdfast/sync.h>

#include <functional>
#include <future>
#include <memory>
#include <optional>

// The result of a coroutine of another library.
struct Task {
  struct promise_type;
};

// An optional value that coroutines can use, as folly::Optional is.
struct OptionalSeat : std::optional<int> {
  struct promise_type;
};

struct Shop {
  asio::awaitable<void> Ship() const;
  asio::awaitable<void> Restock(int count) noexcept;
  int Count() const;
};

constexpr auto kChannel = [](int order) { return std::to_string(order); };
constexpr auto kPlain = [](int order) { return order; };
constexpr auto kJob = [] {};

asio::awaitable<int> Ship(int order);
asio::awaitable<void> Report();
Task OtherTask(const holdfast::Held& held);

using holdfast::Atomize;
using holdfast::CoAtomize;
using holdfast::CoRunOnce;
using holdfast::RunOnce;

void PassCoroutines(const holdfast::BlockingClient& client) {
  const auto lambda = [](const holdfast::Held&) -> asio::awaitable<void> { co_return; };
  const std::function<asio::awaitable<int>(int)> wrapped = Ship;
  const auto of_lambda = Atomize(client, {}, lambda);                  // warns: CoAtomize
  const auto of_function = Atomize(client, {}, Ship);                  // warns: CoAtomize
  const auto of_wrapped = Atomize(client, {}, wrapped);                // warns: CoAtomize
  const auto of_other_library = Atomize(client, {}, OtherTask);        // warns: CoAtomize
  const auto of_member = Atomize(client, {}, &Shop::Ship);             // warns: CoAtomize
  const auto of_mutable_member = Atomize(client, {}, &Shop::Restock);  // warns: CoAtomize
  const auto of_reference = Atomize(client, {}, std::ref(lambda));     // warns: CoAtomize
  const auto with_channel = Atomize(client, kChannel, {}, Ship);       // warns: boost_asio.h
  const holdfast::AtomizeOptions section;
  const auto with_section = Atomize(client, kChannel, section, Ship);  // warns: CoAtomize

  const auto generic = Atomize(client, {}, [](auto order) { return Ship(order); });
  generic(42).IgnoreError();  // warns: CoAtomize
  const auto member = Atomize(client, {}, std::mem_fn(&Shop::Ship));
  member(Shop()).IgnoreError();  // warns: CoAtomize

  const auto generic_job = [](const auto&) { return Report(); };
  RunOnce(client, "a", {}, Report).IgnoreError();         // warns: CoRunOnce
  RunOnce(client, "a", {}, lambda).IgnoreError();         // warns: CoRunOnce
  RunOnce(client, "a", {}, OtherTask, {}).IgnoreError();  // warns: CoRunOnce
  RunOnce(client, "a", {}, generic_job).IgnoreError();    // warns: CoRunOnce
}

void OmitTheCall(const holdfast::BlockingClient& client, const holdfast::Client& async) {
  Atomize(client, {}, kPlain);            // warns: call the result
  Atomize(client, kChannel, {}, kPlain);  // warns: call the result
  CoAtomize(async, {}, Ship);             // warns: await the result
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
  Atomize(client, kChannel, {}, kPlain).CancelledBy({})(42).IgnoreError();
  Atomize(client, {}, [](auto order) { return order; })(42).IgnoreError();
  Atomize(client, {}, &Shop::Count)(Shop()).IgnoreError();
  Atomize(client, {}, [owned = std::make_unique<int>()] { return *owned; })().IgnoreError();
  Atomize(client, {}, [] { return std::future<int>(); })().IgnoreError();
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

struct Invoice;
Invoice WriteInvoice();

auto WrapAFunctionWithAnIncompleteResult(const holdfast::BlockingClient& client) {
  return Atomize(client, {}, WriteInvoice);
}

#ifdef WITH_ERRORS
// Each call has its own type of function, and so gets its own error.
void PassCoroutinesThatCannotCompile(holdfast::Scheduler& scheduler, holdfast::Leader& leader,
                                     const holdfast::CronTimes& times) {
  scheduler.Add("a", times, [] { return Report(); }).IgnoreError();
  leader.Run([](const holdfast::Term&) { return Report(); }).IgnoreError();
  leader.Start([] { return Task(); }).IgnoreError();
}
#endif
