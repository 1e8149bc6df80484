// A resource that locks protect and that checks fencing tokens. The store runs the library's own
// script on a server that is not a lock node. The stored value counts the writes.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_CHECKS_FENCED_STORE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_CHECKS_FENCED_STORE_H_

#include "support/standard.h"
#include "testing/model/lua_runner.h"

namespace holdfast::core {

class FencedStore {
 public:
  explicit FencedStore(LuaRunner& lua) : server_(lua, 0) {}

  // Fences off smaller tokens and returns the value. Returns nullopt if `token` is stale.
  std::optional<std::int64_t> Open(std::int64_t token);

  // Writes `seen` + 1, unless `token` is stale. Returns the violation, or "".
  std::string Write(std::int64_t token, std::int64_t seen);

  // Resets the store when the token sequence restarts.
  void Forget();

  std::int64_t writes() const { return writes_; }
  std::int64_t refused() const { return refused_; }

 private:
  bool Set(std::int64_t token, std::int64_t value);
  std::int64_t Number(std::string_view key);

  LuaNode server_;
  Reply reply_;
  std::int64_t fence_ = 0;   // The largest token of an accepted write.
  std::int64_t writes_ = 0;  // Accepted writes.
  std::int64_t refused_ = 0;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_CHECKS_FENCED_STORE_H_
