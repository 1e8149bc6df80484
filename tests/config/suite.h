// The headers that the tests of configuration have in common.
#ifndef HOLDFAST_TESTS_CONFIG_SUITE_H_
#define HOLDFAST_TESTS_CONFIG_SUITE_H_

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "config/expect.h"
#include "support/googletest.h"
#include "support/status_matchers.h"
#include "support/temp_dir.h"

#endif  // HOLDFAST_TESTS_CONFIG_SUITE_H_
