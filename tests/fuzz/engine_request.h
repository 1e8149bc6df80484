// What a call of a script asks for, in the same terms for writers, readers and permits.
#ifndef HOLDFAST_TESTS_FUZZ_ENGINE_REQUEST_H_
#define HOLDFAST_TESTS_FUZZ_ENGINE_REQUEST_H_

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::fuzz {

struct Request {
  // The name of the script that does the same for a writer outside queues, if there is one.
  std::string_view verb;
  bool shares = false;
  std::string nonce;  // Empty if the request is not about a lease.
  std::string pass;
  std::chrono::milliseconds ttl{0};
  std::int64_t hint = 0;
  int limit = 0;
  int slot = 0;
};

inline Request ReadRequest(std::string_view script, const std::vector<std::string>& arguments) {
  Request request;
  request.shares = script.starts_with("share_");
  std::string_view& verb = request.verb = script.substr(request.shares ? 6 : 0);
  if (verb == "wait" || verb == "acquire_all") verb = "acquire";
  if (verb == "leave") verb = "release";
  const bool lasts = verb == "acquire" || verb == "extend";
  if (!lasts && verb != "finalise" && verb != "release") return request;
  request.nonce = arguments[request.shares ? 7 : 0];
  if (lasts) request.ttl = std::chrono::milliseconds(std::stoll(arguments[request.shares ? 0 : 1]));
  if (verb == "acquire") {
    request.pass = arguments[request.shares ? 2 : 3];
    request.hint = std::stoll(arguments[request.shares ? 8 : 4]);
  }
  if (!request.shares) return request;
  request.limit = std::stoi(arguments[9]);
  request.slot = std::abs(std::stoi(arguments[10]));
  if (verb == "extend" && request.limit > 0 && request.ttl.count() == 0) verb = "align";
  return request;
}

}  // namespace holdfast::fuzz

#endif  // HOLDFAST_TESTS_FUZZ_ENGINE_REQUEST_H_
