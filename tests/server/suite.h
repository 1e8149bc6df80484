// The headers that the tests on real servers have in common.
#ifndef HOLDFAST_TESTS_SERVER_SUITE_H_
#define HOLDFAST_TESTS_SERVER_SUITE_H_

#include <asio/awaitable.hpp>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#include <asio/experimental/deferred.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>
#include <future>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "holdfast/client.h"
#include "holdfast/credentials.h"
#include "holdfast/endpoint.h"
#include "holdfast/errors.h"
#include "holdfast/observer.h"
#include "holdfast/redis_errors.h"
#include "holdfast/sync/atomize.h"
#include "holdfast/sync/cache.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/leader.h"
#include "holdfast/sync/mutex.h"
#include "holdfast/sync/redis.h"
#include "holdfast/sync/run_once.h"
#include "holdfast/sync/scheduler.h"
#include "net/clock.h"
#include "net/tls.h"
#include "scripts/scripts.h"
#include "support/certificates.h"
#include "support/clients.h"
#include "support/eventually.h"
#include "support/fake_node.h"
#include "support/fault_proxy.h"
#include "support/googletest.h"
#include "support/process.h"
#include "support/proxy.h"
#include "support/redis_cluster.h"
#include "support/redis_server.h"
#include "support/scripted_peer.h"
#include "support/server_setup.h"
#include "support/server_states.h"
#include "support/sharding_proxy.h"
#include "support/socket.h"
#include "support/status_matchers.h"
#include "support/temp_dir.h"

#endif  // HOLDFAST_TESTS_SERVER_SUITE_H_
