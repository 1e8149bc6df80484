// Reaps the children of the wrapper. It adopts orphans as process 1 of a container, and as a child
// subreaper.
#ifndef HOLDFAST_CLI_RUN_ORPHANS_H_
#define HOLDFAST_CLI_RUN_ORPHANS_H_

#include <memory>

#include "asio/io_context.hpp"
#include "asio/signal_set.hpp"

namespace holdfast::cli {

// Reaps all children that end, for as long as it lives.
class Orphans {
 public:
  explicit Orphans(asio::io_context& io);

  // Reaps those that have ended by now.
  static void Reap();

 private:
  void Wait();

  asio::signal_set ended_;
  // Expires with this object, for a handler that is already queued then.
  std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_ORPHANS_H_
