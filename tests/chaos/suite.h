// The headers that the chaos scenarios and their parts have in common.
#ifndef HOLDFAST_TESTS_CHAOS_SUITE_H_
#define HOLDFAST_TESTS_CHAOS_SUITE_H_

#include <sys/resource.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "chaos/client_faults.h"
#include "chaos/crew.h"
#include "chaos/judges/judge.h"
#include "chaos/ledger.h"
#include "chaos/mischief.h"
#include "chaos/namespaces.h"
#include "chaos/node_faults.h"
#include "chaos/program.h"
#include "chaos/report.h"
#include "chaos/run_options.h"
#include "chaos/scenarios/scenarios.h"
#include "chaos/share_worker.h"
#include "chaos/shared_memory.h"
#include "chaos/site.h"
#include "chaos/store.h"
#include "chaos/wall_clock.h"
#include "chaos/worker.h"
#include "holdfast/errors.h"
#include "holdfast/fenced_set.h"
#include "holdfast/sync/client.h"
#include "support/clients.h"
#include "support/eventually.h"
#include "support/process.h"
#include "support/redis_cluster.h"
#include "support/redis_server.h"
#include "support/server_setup.h"
#include "support/standard.h"
#include "support/temp_dir.h"

#endif  // HOLDFAST_TESTS_CHAOS_SUITE_H_
