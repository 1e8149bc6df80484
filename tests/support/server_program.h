// The servers that the tests run on: Redis, or Valkey.
#ifndef HOLDFAST_TESTS_SUPPORT_SERVER_PROGRAM_H_
#define HOLDFAST_TESTS_SUPPORT_SERVER_PROGRAM_H_

#include <string>

namespace holdfast::testing {

// redis-server, or what HOLDFAST_TEST_SERVER names: "valkey-server", or a path to one.
std::string ServerProgram();

// The matching command-line client: redis-cli or valkey-cli.
std::string ServerCli();

// The value of `field` in an INFO reply; empty if the field is absent.
std::string FieldOf(const std::string& info, const std::string& field);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_SERVER_PROGRAM_H_
