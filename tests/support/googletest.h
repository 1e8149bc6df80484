// GoogleTest and its common matchers, for all suites.
#ifndef HOLDFAST_TESTS_SUPPORT_GOOGLETEST_H_
#define HOLDFAST_TESTS_SUPPORT_GOOGLETEST_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "support/standard.h"

namespace holdfast {

using ::testing::AllOf;
using ::testing::AnyOf;
using ::testing::Contains;
using ::testing::ContainsRegex;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::Ge;
using ::testing::Gt;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::IsSupersetOf;
using ::testing::Le;
using ::testing::Lt;
using ::testing::MatchesRegex;
using ::testing::Not;
using ::testing::Optional;
using ::testing::Pair;
using ::testing::SizeIs;
using ::testing::StartsWith;
using ::testing::UnorderedElementsAre;

}  // namespace holdfast

#endif  // HOLDFAST_TESTS_SUPPORT_GOOGLETEST_H_
