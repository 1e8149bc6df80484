// The headers that the simulator's tests have in common.
#ifndef HOLDFAST_TESTS_SIM_SUITE_H_
#define HOLDFAST_TESTS_SIM_SUITE_H_

#include "core/admit_arguments.h"
#include "core/replies.h"
#include "core/seed.h"
#include "lock/core/admission/fingerprint.h"
#include "scripts/scripts.h"
#include "sim/random_words.h"
#include "sim/twins.h"
#include "support/googletest.h"
#include "testing/model/lua_runner.h"

#endif  // HOLDFAST_TESTS_SIM_SUITE_H_
